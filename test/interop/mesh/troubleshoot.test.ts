/**
 * `rollcall troubleshoot A B` through a client agent with a server of either program, and the
 * commands that it advises.
 *
 * @module-tag extended
 */
import { readdirSync, readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { COMMANDS } from "../../../src/mesh/troubleshoot/advised-commands.ts";
import { eventually, Program, ROLLCALL, run, startCluster, tagsOf } from "../harness/index.ts";
import { startMeshAgent, waitForMesh } from "./mesh-agent.ts";
import { PASSING, put, untilResponse } from "./mesh-client.ts";

for (const program of ["rollcall", "consul-1.16"] as const) {
  test(`names each fault with a server of ${program}`, { tags: tagsOf(program) }, async () => {
    await using cluster = await startCluster({
      servers: [program],
      clients: ["rollcall"],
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
    await expectAnswer('"registration" step fails');
    await register("api", {}, "critical");
    await expectAnswer('Outside the mesh, web cannot reach api: the "instances" step fails');
    await sidecar("web");
    await expectAnswer('"sidecar" step fails');
    await sidecar("api");
    await expectAnswer('"route" step fails');
    await sidecar("web", [{ DestinationName: "api", LocalBindPort: 9191 }]);
    await expectAnswer('"instances" step fails');
    await register("api");
    expect((await expectAnswer("Nothing in the mesh")).code).toBe(0);
    await send(
      "connect/intentions",
      { SourceName: "web", DestinationName: "api", Action: "deny" },
      "POST",
    );
    expect((await expectAnswer('"intention" step fails')).code).toBe(2);
  });
}

describe("the advice of troubleshoot", () => {
  const argvOf = (advice: string, host: string): readonly string[] => {
    const words = /`rollcall ([^`]*)`/.exec(advice)?.[1]?.split(" ") ?? [];
    const end = words.findIndex((word) => word.startsWith("-"));
    return [
      ROLLCALL,
      ...words.toSpliced(end < 0 ? words.length : end, 0, `-http-addr=${host}:8500`),
    ];
  };
  async function startWithSidecars() {
    const agent = await startMeshAgent();
    const Upstreams = [
      { DestinationName: "vault", LocalBindAddress: agent.address, LocalBindPort: 9191 },
    ];
    for (const [Name, Proxy] of Object.entries({ cart: { Upstreams }, vault: {} })) {
      const Connect = { SidecarService: { Checks: PASSING, Proxy } };
      await put(agent, "agent/service/register", {
        Name,
        Address: agent.address,
        Port: 80,
        Connect,
      });
    }
    return agent;
  }

  test("allows a source, whichever intention denies it", async () => {
    await using agent = await startWithSidecars();
    const ask = async () =>
      (await agent.request("/v1/connect/troubleshoot?source=cart&destination=vault")).body;
    const entry = (Name: string, source: string) => () =>
      put(agent, "config", {
        Kind: "service-intentions",
        Name,
        Sources: [{ Name: source, Action: "deny" }],
      });
    const body = JSON.stringify({ SourceName: "cart", DestinationName: "vault", Action: "deny" });
    const withId = () => agent.request("/v1/connect/intentions", { method: "POST", body });
    for (const deny of [entry("vault", "cart"), entry("vault", "*"), withId, entry("*", "*")]) {
      await deny();
      const answer = await eventually("an intention denies", ask, (text) =>
        text.includes("To allow it"),
      );
      const advice = answer.slice(answer.indexOf("To allow it"));
      expect(await run(argvOf(advice, agent.address))).toMatchObject({ code: 0, stderr: "" });
      expect(await ask()).toContain("Nothing in the mesh");
      await agent.request("/v1/config/service-intentions/vault", { method: "DELETE" });
    }
  });

  test("has only commands that work", { tags: "envoy" }, async () => {
    const folder = new URL("../../../src/mesh/troubleshoot/", import.meta.url);
    const withCommands = readdirSync(folder).filter((name) =>
      readFileSync(new URL(name, folder), "utf8").includes("`rollcall "),
    );
    expect(withCommands).toEqual(["advised-commands.ts"]);
    await using agent = await startWithSidecars();
    const host = agent.address;
    await agent.request("/v1/peering/token", { method: "POST", body: '{"PeerName":"east"}' });
    const envoys: Program[] = [];
    // Tests add only addresses, since they cannot use the default ones.
    const startProxy = async (advice: string, port: number, ...addresses: readonly string[]) => {
      envoys.push(
        new Program([...argvOf(advice, host), `-admin-bind=${host}:${port}`, ...addresses]),
      );
      await untilResponse("200 LIVE", { host, port, path: "/ready" });
    };
    const succeeds = async (advice: string, ...addresses: readonly string[]) =>
      expect(await run([...argvOf(advice, host), ...addresses]), advice).toMatchObject({ code: 0 });
    const runs: Record<keyof typeof COMMANDS, () => Promise<unknown>> = {
      listServices: () => succeeds(COMMANDS.listServices()),
      listMembers: () => succeeds(COMMANDS.listMembers()),
      listDatacenters: () => succeeds(COMMANDS.listDatacenters()),
      listPeers: () => succeeds(COMMANDS.listPeers()),
      readPeer: () => succeeds(COMMANDS.readPeer("east")),
      allow: () => succeeds(COMMANDS.allow("cart", "vault")),
      readIntentions: () => succeeds(COMMANDS.readIntentions("vault")),
      readAuthority: () => succeeds(COMMANDS.readAuthority()),
      startSidecar: () => startProxy(COMMANDS.startSidecar("cart-sidecar-proxy"), 19_000),
      startMeshGateway: () =>
        startProxy(COMMANDS.startMeshGateway(), 19_001, `-address=${host}:8443`),
      examineProxy: () =>
        succeeds(COMMANDS.examineProxy("vault"), `-envoy-admin-endpoint=${host}:19000`),
    };
    for (const runOne of Object.values(runs)) await runOne();
    await Promise.all(envoys.map((envoy) => envoy.kill("SIGTERM")));
  });
});
