/** `rollcall troubleshoot A B` through a client agent whose server runs Consul. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { CONSUL_1_16 } from "../harness/consul-1.16.ts";
import { eventually, Program, ROLLCALL, run } from "../harness/programs.ts";

test.for([
  ["1.8", "consul", "127.0.53.11", "127.0.53.12"],
  ["1.16", CONSUL_1_16, "127.0.53.13", "127.0.53.14"],
] as const)(
  "names each fault with a server of Consul %s",
  async ([, consul, server, client], { skip }) => {
    if (consul === undefined) return skip();
    const directory = mkdtempSync(join(tmpdir(), "rollcall-troubleshoot-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    const at = (address: string) => [
      `-node=n${address.slice(-2)}`,
      `-bind=${address}`,
      `-client=${address}`,
    ];
    await using _server = new Program([consul, "agent", "-dev", ...at(server)]);
    const send = (path: string, body: object, method = "PUT"): Promise<Response> =>
      eventually(
        path,
        () => fetch(`http://${server}:8500/v1/${path}`, { method, body: JSON.stringify(body) }),
        ({ ok }) => ok,
      );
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
    await using _client = new Program([
      ROLLCALL,
      "agent",
      `-data-dir=${directory}`,
      `-retry-join=${server}`,
      ...at(client),
    ]);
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
  },
);
