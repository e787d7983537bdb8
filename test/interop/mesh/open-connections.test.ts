/**
 * What changes of the mesh do to the open connections of real Envoys. `web` calls `db` (TCP) and
 * `api` (HTTP).
 *
 * @module-tag envoy
 * @module-tag extended
 */
import { once } from "node:events";
import { createServer as createHttpServer, type ServerResponse } from "node:http";
import { connect, createServer, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { eventually, startCluster, type AgentProcess } from "../harness/index.ts";
import { startEnvoy } from "./envoy-process.ts";
import { waitForMesh } from "./mesh-agent.ts";
import { identityOf, PASSING, put, request, untilResponse } from "./mesh-client.ts";

const SERVICES = {
  db: { Port: 5000, proxyPort: 21_000, adminPort: 19_000, upstreamPort: 9000 },
  api: { Port: 5001, proxyPort: 21_001, adminPort: 19_001, upstreamPort: 9001 },
  web: { Port: 5002, proxyPort: 21_002, adminPort: 19_002 },
  vault: { Port: 5000, proxyPort: 21_003, adminPort: 19_003 },
} as const;
type Name = keyof typeof SERVICES;
const PROXIES = ["db", "api", "web"] as const;

/** Reports whether the service responds on a connection. */
const echoes = (socket: Socket): Promise<boolean> =>
  new Promise((resolve) => {
    if (socket.destroyed) return resolve(false);
    const onClose = (): void => resolve(false);
    socket
      .once("close", onClose)
      .once("data", () => resolve(Boolean(socket.off("close", onClose))));
    socket.write("ping");
  });

async function untilOpen(open: () => Socket): Promise<Socket> {
  const attempt = async () => {
    const socket = open().on("error", () => {});
    return (await echoes(socket)) ? socket : undefined;
  };
  return (await eventually("the service responds", attempt, Boolean)) as Socket;
}

// The tests build on each other, in this order.
describe("Envoy", () => {
  const echo = createServer((socket) => socket.on("error", () => {}).pipe(socket));
  const api = createHttpServer(({ url }, response) => {
    if (url === "/slow") api.emit("slow", response);
    else response.end();
  });
  let agent: AgentProcess;
  let ofFailover: AgentProcess;
  let host = "";
  const write = (entry: object) => put(agent, "config", entry);
  const readAdmin = (name: Name, path: string) =>
    request({ host, port: SERVICES[name].adminPort, path });
  const openDb = () => connect(SERVICES.db.upstreamPort, host);
  const toApi = (path: string) => ({ host, port: SERVICES.api.upstreamPort, path });

  /** Allows only these sources, and waits until the proxy has the rules. */
  async function allow(Name: Name, names: readonly string[]): Promise<void> {
    const Sources = [
      ...names.map((one) => ({ Name: one, Action: "allow" })),
      { Name: "*", Action: "deny" },
    ];
    await write({ Kind: "service-intentions", Name, Sources });
    await eventually(
      `${Name} allows ${names.join()}`,
      async () =>
        (await readAdmin(Name, "/config_dump?resource=ecds_filters")).match(/(?<=\(\?i:)\w+/g),
      (found) => [...new Set(found)].toSorted().join() === names.toSorted().join(),
    );
  }
  /** Returns how often each proxy has replaced or removed a listener. */
  const countReplacements = () =>
    Promise.all(
      PROXIES.map((name) => readAdmin(name, "/stats?filter=listener_(modified|removed)")),
    );
  async function untilDraining(name: Name, change: () => Promise<void>): Promise<void> {
    const read = () => readAdmin(name, "/stats?filter=listener_modified");
    const before = await read();
    await change();
    await eventually(`${name} replaces a listener`, read, (after) => after !== before);
  }

  async function startSidecar(
    Name: Name,
    drainTimeS: number | "default",
    Upstreams: readonly object[] = [],
  ) {
    const { Port, proxyPort, adminPort } = SERVICES[Name];
    const Proxy = { LocalServiceAddress: host, Upstreams };
    const SidecarService = { Port: proxyPort, Checks: PASSING, Proxy };
    await put(agent, "agent/service/register", {
      Name,
      Address: host,
      Port,
      Connect: { SidecarService },
    });
    // Only a check that was updated keeps its status across a restart.
    await put(agent, `agent/check/pass/service:${Name}-sidecar-proxy`, {});
    startEnvoy(host, adminPort, [`-sidecar-for=${Name}`], { drainTimeS });
  }

  /**
   * Runs a change while `web` has an open connection and a slow request, and sends further ones.
   * None of them may fail.
   */
  async function expectUndisturbed(change: () => Promise<void>): Promise<void> {
    const open = await untilOpen(openDb);
    const arrived = once(api, "slow");
    const slow = request(toApi("/slow"));
    const [response] = (await arrived) as [ServerResponse];
    const results = new Set<string>();
    const sendMore = async (): Promise<void> => {
      const socket = openDb().on("error", () => {});
      results.add(`db ${await echoes(socket)}`).add(`api ${await request(toApi("/"))}`);
      socket.destroy();
    };
    let isChanged = false;
    const isDone = (): boolean => isChanged;
    await Promise.all([
      change().finally(() => (isChanged = true)),
      eventually("the change ends", sendMore, isDone),
    ]);
    await sendMore();
    response.end("late");
    expect([await echoes(open), await slow, ...results]).toEqual([
      true,
      "200 late",
      "db true",
      "api 200",
    ]);
    open.destroy();
  }

  beforeAll(async () => {
    const flags = [
      "-hcl=connect { enabled = true } ports { grpc = 8502 }",
      '-hcl=primary_datacenter = "dc1"',
    ];
    const own = await startCluster({ flags });
    ofFailover = (await startCluster({ dc: "dc2", joinWan: own, flags })).agent("dc2-s1");
    agent = own.agent("s1");
    host = agent.address;
    await waitForMesh(agent);
    echo.listen(SERVICES.db.Port, host);
    // Envoy could reuse a connection in the instant in which the server closes it.
    api.keepAliveTimeout = 0;
    api.listen(SERVICES.api.Port, host);
    await write({
      Kind: "service-defaults",
      Name: "api",
      Protocol: "http",
      LocalRequestTimeoutMs: 3_600_000,
    });
    const Failover = { "*": { Datacenters: ["dc2"] } };
    await write({ Kind: "service-resolver", Name: "db", Failover });
    await write({ Kind: "service-resolver", Name: "api", Failover, RequestTimeout: "1h" });
    const isKnown = ({ status }: { status: number }): boolean => status === 200;
    await eventually("dc1 reaches dc2", () => agent.request("/v1/catalog/nodes?dc=dc2"), isKnown);
    const upstreams = (["db", "api"] as const).map((name) => ({
      DestinationName: name,
      LocalBindAddress: host,
      LocalBindPort: SERVICES[name].upstreamPort,
    }));
    for (const name of ["db", "api"] as const) await startSidecar(name, "default");
    await Promise.all([allow("db", ["web", "other"]), allow("api", ["web", "other"])]);
    await startSidecar("web", "default", upstreams);
    await untilResponse("200", toApi("/"));
    await untilDraining("web", () => allow("web", ["web"]));
  });
  afterAll(() => void [echo.close(), api.close()]);

  test("serves an allowed client while another source loses its access", () =>
    expectUndisturbed(async () => {
      for (const name of ["db", "api"] as const) {
        await untilDraining(name, () => allow(name, ["web"]));
      }
    }));

  test("serves an allowed client while access logs are enabled", () =>
    expectUndisturbed(async () => {
      await write({
        Kind: "proxy-defaults",
        Name: "global",
        AccessLogs: { Enabled: true, Type: "file", Path: "/dev/null" },
      });
      for (const name of PROXIES) {
        const read = () =>
          readAdmin(name, "/config_dump?resource=dynamic_listeners&mask=active_state");
        await eventually(`${name} logs`, read, (text) => text.includes("FileAccessLog"));
      }
    }));

  test("replaces no listener for a new source, the loss of a failover datacenter, and a restart of the agent", async () => {
    const before = await countReplacements();
    await expectUndisturbed(async () => {
      await Promise.all([allow("db", ["web", "new"]), allow("api", ["web", "new"])]);
      const readSerials = async (name: Name) =>
        (await readAdmin(name, "/certs")).match(/"serial_number".*/g) ?? [];
      const serials = new Set((await Promise.all(PROXIES.map(readSerials))).flat());
      await ofFailover.kill("SIGKILL");
      await agent.kill("SIGKILL");
      agent.start();
      await waitForMesh(agent);
      for (const name of PROXIES) {
        const isNew = (all: readonly string[]): boolean => all.some((one) => !serials.has(one));
        await eventually(
          `${name} has a certificate from the new agent`,
          () => readSerials(name),
          isNew,
        );
      }
      // Listeners wait until Envoy has acknowledged certificates and rules, so two more changes
      // follow.
      for (const added of [["a"], ["a", "b"]]) {
        await Promise.all(PROXIES.map((name) => allow(name, ["web", "new", ...added])));
      }
    });
    expect(await countReplacements()).toEqual(before);
  });

  test("closes the connections of a denied source after the drain time, by default 10 minutes", async () => {
    expect(await readAdmin("db", "/server_info")).toContain('"drain_time": "600s"');
    await write({
      Kind: "service-intentions",
      Name: "vault",
      Sources: [{ Name: "*", Action: "deny" }],
    });
    await startSidecar("vault", 1);
    await untilResponse("200 LIVE", { host, port: SERVICES.vault.adminPort, path: "/ready" });
    await allow("vault", ["web"]);
    const identity = await identityOf(agent, "web");
    const open = await untilOpen(() =>
      connectTls({ ...identity, host, port: SERVICES.vault.proxyPort }),
    );
    // The intentions are those of the start again.
    await allow("vault", []);
    await eventually("the connection closes", async () => open.destroyed, Boolean);
  });
});
