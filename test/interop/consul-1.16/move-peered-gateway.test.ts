/**
 * A cluster of Consul 1.16.4 with an API gateway and two peerings becomes Rollcall, one agent at a
 * time. It dials the peer `east`, and the peer `west` dials it; both stay Consul. The gateway leads
 * to `web`, whose sidecar reaches `db` through the mesh gateway of `east`.
 *
 * @module-tag consul-1_16
 * @module-tag envoy
 */
import { createServer, get } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { DisposableScope } from "../../../src/platform/index.ts";
import { eventually, nextAddress, Program, PROGRAMS, startDevAgent } from "../harness/index.ts";
import { request, send, TOKEN } from "./move-workload.ts";
import { CLIENTS, MovingCluster, SERVERS } from "./moving-cluster.ts";

const PEERS = { east: nextAddress(), west: nextAddress() } as const;
const [LOCAL_PORT, PEERED_PORT] = [8080, 8090];
const SETTINGS = `disable_update_check = true
  acl { enabled = true default_policy = "deny" tokens { initial_management = "${TOKEN}" agent = "${TOKEN}" } }`;
/** A TTL check would be critical after a restart of its agent. */
const checksAt = (host: string) => [{ Name: "up", TCP: `${host}:8500`, Interval: "1s" }];
/** Consul 1.16 would drop the filter. */
const NEWEST_ROUTE = {
  Kind: "http-route",
  Name: "newest",
  Rules: [{ Filters: { TimeoutFilter: { RequestTimeout: "1s" } } }],
};

/** Repeats a request while there is no leader. */
const sendSoon = <T>(...args: Parameters<typeof send>): Promise<T> =>
  eventually(
    args[2],
    () => send<T>(...args),
    () => true,
  );
const write = (host: string, entry: object) => sendSoon(host, "PUT", "/v1/config", entry);

const fetchText = (host: string, port: number, path = "/"): Promise<string> =>
  new Promise((resolve) => {
    const sent = get({ host, port, path, agent: false, timeout: 10_000 }, (response) => {
      let body = "";
      response.on("data", (chunk: Buffer) => (body += chunk.toString()));
      response.on("close", () => resolve(`${response.statusCode} ${body}`));
    });
    sent.on("timeout", () => sent.destroy()).on("error", ({ message }) => resolve(message));
  });

const until = (what: string, read: () => Promise<string>, expected: string) =>
  eventually(
    `${what}: ${expected}`,
    () => sleep(200).then(read),
    (text) => text === expected,
  );

function startEnvoy(host: string, adminPort: number, ...flags: readonly string[]): Program {
  const agent = [`-http-addr=${host}:8500`, `-grpc-addr=${host}:8502`, `-token=${TOKEN}`];
  const own = [`-admin-bind=${host}:${adminPort}`, "-ignore-envoy-compatibility", ...flags];
  return new Program([
    PROGRAMS["consul-1.16"],
    "connect",
    "envoy",
    ...agent,
    ...own,
    "--",
    "--concurrency",
    "1",
  ]);
}

/** Runs a service that responds with its name and the path, and its sidecar. */
async function startService(
  scope: DisposableScope,
  host: string,
  Name: string,
  Upstreams: readonly object[] = [],
): Promise<void> {
  const server = createServer(({ url }, response) => response.end(`${Name} ${url}`));
  server.listen(5000, host);
  scope.defer(() => void server.close());
  const Connect = {
    SidecarService: { Checks: checksAt(host), Proxy: { LocalServiceAddress: host, Upstreams } },
  };
  await send(host, "PUT", "/v1/agent/service/register", {
    Name,
    Address: host,
    Port: 5000,
    Connect,
  });
  scope.use(startEnvoy(host, 19_000, `-sidecar-for=${Name}`));
}

const exportTo = (host: string, peers: readonly string[], ...names: readonly string[]) =>
  write(host, {
    Kind: "exported-services",
    Name: "default",
    Services: names.map((Name) => ({ Name, Consumers: peers.map((Peer) => ({ Peer })) })),
  });

/** Changes a service in one cluster, and waits until another one has imported the change. */
async function expectImport(from: string, to: string, peer: string, tag: string): Promise<void> {
  const Service = { Service: "marker", Tags: [tag] };
  await sendSoon(from, "PUT", "/v1/catalog/register", { Node: "n", Address: "10.0.0.1", Service });
  type Instances = readonly { readonly Service: { readonly Tags: readonly string[] } }[];
  const read = () => send<Instances>(to, "GET", `/v1/health/service/marker?peer=${peer}`);
  await until(
    `${to} imports from ${peer}`,
    async () => (await read())[0]?.Service.Tags[0] ?? "",
    tag,
  );
}

test(
  "peerings and an API gateway keep working while a cluster moves to Rollcall",
  { timeout: 1_200_000 },
  async () => {
    await using cluster = new MovingCluster({ server: SETTINGS, client: SETTINGS });
    await using scope = new DisposableScope();
    const [edge = "", web = ""] = CLIENTS.map((name) => cluster.addressOf(name));
    for (const [name, address] of Object.entries(PEERS)) {
      const flags = [`-datacenter=${name}`, "-log-level=info"];
      scope.use(await startDevAgent({ implementation: "consul-1.16", address, flags }));
    }
    await cluster.waitForLeader();
    for (const [acceptor, dialerName, dialer, PeerName] of [
      [PEERS.east, "main", edge, "east"],
      [edge, "west", PEERS.west, "main"],
    ] as const) {
      const token = await sendSoon<object>(acceptor, "POST", "/v1/peering/token", {
        PeerName: dialerName,
      });
      await sendSoon(dialer, "POST", "/v1/peering/establish", { ...token, PeerName });
    }
    await exportTo(edge, ["east", "west"], "marker");
    await exportTo(PEERS.east, ["main"], "marker", "db");
    await exportTo(PEERS.west, ["main"], "marker");
    for (const entry of [
      { Kind: "service-defaults", Name: "web", Protocol: "http" },
      { Kind: "service-intentions", Name: "web", Sources: [{ Name: "edge", Action: "allow" }] },
      { Kind: "service-resolver", Name: "far", Redirect: { Service: "db", Peer: "east" } },
      {
        Kind: "api-gateway",
        Name: "edge",
        Listeners: [
          { Name: "local", Port: LOCAL_PORT, Protocol: "http" },
          { Name: "peered", Port: PEERED_PORT, Protocol: "tcp" },
        ],
      },
      {
        Kind: "http-route",
        Name: "web",
        Parents: [{ Name: "edge" }],
        Rules: [{ Services: [{ Name: "web" }] }],
      },
    ]) {
      await write(edge, entry);
    }
    const db = { DestinationName: "db", DestinationPeer: "east" };
    await startService(scope, web, "web", [
      { ...db, LocalBindAddress: web, LocalBindPort: PEERED_PORT },
    ]);
    await startService(scope, PEERS.east, "db");
    const gateway = {
      Kind: "mesh-gateway",
      Name: "mesh",
      Address: PEERS.east,
      Port: 8443,
      Checks: checksAt(PEERS.east),
    };
    await send(PEERS.east, "PUT", "/v1/agent/service/register", gateway);
    scope.use(startEnvoy(PEERS.east, 19_001, "-proxy-id=mesh"));
    const own = { Kind: "api-gateway", Name: "edge", Address: edge };
    await send(edge, "PUT", "/v1/agent/service/register", own);
    scope.use(startEnvoy(edge, 19_000, "-proxy-id=edge"));
    const expected = [
      [edge, LOCAL_PORT, "200 web /"],
      [web, PEERED_PORT, "200 db /"],
    ] as const;

    let stepCount = 0;
    /**
     * Each change must take effect: a new route, and a service in both directions of both peerings.
     */
    const expectWorking = async (step: string) => {
      console.log(`${new Date().toISOString()} ${step}`);
      const Name = `step-${(stepCount += 1)}`;
      const rule = {
        Matches: [{ Path: { Match: "exact", Value: `/${Name}` } }],
        Filters: { URLRewrite: { Path: "/new" } },
        Services: [{ Name: "web" }],
      };
      await write(edge, { Kind: "http-route", Name, Parents: [{ Name: "edge" }], Rules: [rule] });
      await until(step, () => fetchText(edge, LOCAL_PORT, `/${Name}`), "200 web /new");
      for (const [host, port, text] of expected) {
        await until(step, () => fetchText(host, port), text);
      }
      for (const [name, host] of Object.entries(PEERS)) {
        await expectImport(host, edge, name, Name);
        await expectImport(edge, host, "main", Name);
      }
    };
    await expectWorking("Consul runs");

    const failures: string[] = [];
    const traffic = { count: 0, isStopped: false };
    scope.defer(() => void (traffic.isStopped = true));
    const sending = (async () => {
      for (; !traffic.isStopped; await sleep(200)) {
        for (const [host, port, text] of expected) {
          const response = await fetchText(host, port);
          traffic.count += 1;
          if (response !== text) failures.push(`step ${stepCount}, port ${port}: ${response}`);
        }
      }
    })();

    // `Ready` means that there is no blocker.
    let report = await cluster.waitUntilReady();
    for (let count = 1; count <= SERVERS.length; count += 1) {
      const next = report.NextServer;
      const leader = report.Servers.find(({ Role }) => Role === "leader")?.Name ?? "";
      await cluster.replaceServer(next, "rollcall");
      await cluster.waitUntilReady();
      await expectWorking(`${next} runs Rollcall`);
      for (const name of count === 1 ? [next, leader] : []) {
        await cluster.transferLeadership(name);
        await expectWorking(`${name} leads`);
        const refusal = await request(cluster.addressOf(next), "PUT", "/v1/config", NEWEST_ROUTE);
        expect(refusal.body).toMatch(/runs a version of Consul that (does|may) not support/);
      }
      report = await cluster.waitUntilReady();
    }
    await cluster.verify();
    traffic.isStopped = true;
    await sending;
    console.log(`${traffic.count} requests while the servers moved`);
    expect(failures).toEqual([]);

    for (const name of CLIENTS) await cluster.replaceClient(name, "rollcall");
    await expectWorking("the clients run Rollcall");
    await write(edge, NEWEST_ROUTE);
    // The gateway of Consul 1.16.4 cannot follow a redirect to a peer.
    const Services = [{ Name: "far" }];
    await write(edge, { Kind: "tcp-route", Name: "far", Parents: [{ Name: "edge" }], Services });
    await until("the gateway reaches east", () => fetchText(edge, PEERED_PORT), "200 db /");
    for (const { name, program } of cluster.programs) {
      expect(program.output.match(/.*(?:panic|skipped a log entry).*/g), name).toBeNull();
    }
  },
);
