/** `rollcall troubleshoot A B` through a client agent whose server runs Consul. */
import { expect, test } from "vitest";
import { eventually, ROLLCALL, run, startCluster, tagsOf } from "../harness/index.ts";
import { waitForMesh } from "./mesh-agent.ts";

for (const consul of ["consul-1.8", "consul-1.16"] as const)
  test(`names each fault with a server of ${consul}`, { tags: tagsOf(consul) }, async () => {
    await using cluster = await startCluster({
      servers: [consul],
      clients: 1,
      flags: ["-hcl=connect { enabled = true }"],
    });
    const [server, client] = [cluster.agent("s1"), cluster.agent("c1").address];
    await waitForMesh(server);
    const send = async (path: string, json: object, method = "PUT"): Promise<void> => {
      const { status, body } = await server.request(`/v1/${path}`, {
        method,
        body: JSON.stringify(json),
      });
      expect(status, body).toBe(200);
    };
    const register = (Service: string, more = {}, Status = "passing") => {
      const Check = { CheckID: Service, Name: "TCP", ServiceID: Service, Status };
      return send("catalog/register", {
        Node: "n1",
        Address: "10.0.0.1",
        Service: { Service, Port: 80, ...more },
        Check,
      });
    };
    const sidecar = (name: string, Upstreams: readonly object[] = []) =>
      register(`${name}-proxy`, {
        Kind: "connect-proxy",
        Proxy: { DestinationServiceName: name, DestinationServiceID: name, Upstreams },
      });
    await register("web");
    const expectAnswer = (part: string) =>
      eventually(
        part,
        () => run([ROLLCALL, "troubleshoot", `-http-addr=${client}:8500`, "web", "api"]),
        ({ stdout }) => stdout.includes(part),
      );
    await expectAnswer('"registration" fails');
    await register("api", {}, "critical");
    await expectAnswer('"sidecar" fails');
    await Promise.all([sidecar("web"), sidecar("api")]);
    await expectAnswer('"route" fails');
    await sidecar("web", [{ DestinationName: "api", LocalBindPort: 9191 }]);
    await expectAnswer('"instances" fails');
    await register("api");
    expect((await expectAnswer("Nothing in the mesh")).code).toBe(0);
    await send(
      "connect/intentions",
      { SourceName: "web", DestinationName: "api", Action: "deny" },
      "POST",
    );
    expect((await expectAnswer('"intention" fails')).code).toBe(2);
  });
