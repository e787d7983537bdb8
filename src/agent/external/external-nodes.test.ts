/** Several servers with one catalog on a simulated network. */
import { expect, test, vi } from "vitest";
import { testConfig } from "../../config/testkit.ts";
import { RollcallError } from "../../errors/index.ts";
import { endpointsUnderTest, kvs, registration } from "../../server/endpoints/testkit.ts";
import { SECOND } from "../../encoding/go/index.ts";
import { ZERO_CHECK_DEFINITION, type HealthCheckDefinition } from "../../model/index.ts";
import { noLogger } from "../../platform/index.ts";
import { watchCatalog } from "./external-node.ts";
import { ExternalNodes, responsibleServer } from "./external-nodes.ts";

const UPDATE_INTERVAL_MS = 60_000;
const EXTERNAL = { "external-node": "true" };

function datacenter(...names: readonly string[]) {
  const catalog = endpointsUnderTest();
  const { platform, store } = catalog;
  const partition = { isActive: false };
  /** While it is not empty, transactions fail with this text. */
  const refusal = { What: "" };
  const settings = { targets: testConfig.externalCheckTargets };
  const warnings: object[] = [];
  const delegate: typeof catalog.delegate = {
    call: (method, args, options) => {
      if (partition.isActive) return Promise.reject(new RollcallError("raft/no-leader")) as never;
      if (method === "Txn.Apply" && refusal.What !== "") {
        return Promise.resolve({ Results: null, Errors: [{ OpIndex: 0, ...refusal }] }) as never;
      }
      return catalog.delegate.call(method, args, options);
    },
  };
  const alive = new Set(names);
  // In a real log, the first index is never a catalog write.
  catalog.apply(kvs("set", "first"));
  const servers = new Map(
    names.map((ownName) => {
      const monitor = new ExternalNodes({
        platform,
        logger: { ...noLogger, warn: (text, fields) => void warnings.push({ text, ...fields }) },
        delegate,
        serverToken: undefined,
        datacenter: "dc1",
        ownName,
        servers: () => [...alive],
        outputMaxBytes: 4096,
        apiPorts: [8500],
        targets: () => settings.targets,
        checkUpdateIntervalMs: UPDATE_INTERVAL_MS,
        discardCheckOutput: false,
      });
      return [ownName, monitor] as const;
    }),
  );
  const register = (
    node: string,
    definition: Partial<HealthCheckDefinition>,
    {
      meta = EXTERNAL,
      address = "10.9.0.1",
      Status = "passing",
    }: { meta?: Record<string, string>; address?: string; Status?: string } = {},
  ): void => {
    const Definition = { ...ZERO_CHECK_DEFINITION, Interval: 5 * SECOND, ...definition };
    const checks = [{ CheckID: "up", Name: "up", Status, ServiceID: "db", Definition }];
    const service = { ID: "db", Service: "db" };
    const body = registration(node, { address, meta, service, checks });
    expect(catalog.apply({ type: "Register", body }).kind).toBe("done");
  };
  const statuses = (node: string): readonly string[] =>
    store
      .view()
      .checksOfNode(node)
      .map(({ CheckID, Status, Output }) => `${CheckID} ${Status}: ${Output}`);
  return {
    ...catalog,
    settings,
    partition,
    refusal,
    warnings,
    register,
    statuses,
    run: (ms: number) => platform.clock.run(ms),
    stop(name: string): void {
      servers.get(name)?.[Symbol.dispose]();
      servers.delete(name);
      alive.delete(name);
      for (const other of servers.values()) other.rebalance();
    },
    [Symbol.dispose]: () => servers.forEach((server) => server[Symbol.dispose]()),
  };
}
type Datacenter = ReturnType<typeof datacenter>;

/** Listens on a port and counts the connections. */
async function listener({ platform }: Datacenter, host: string, port = 5432) {
  const connections = { count: 0 };
  const listening = await platform.network.listen({ host, port }, (stream) => {
    connections.count += 1;
    stream.on("error", () => {});
    stream.end();
  });
  return { connections, close: () => listening[Symbol.asyncDispose]() };
}

test("runs a check with a definition and writes its result to the catalog", async () => {
  using dc = datacenter("s1");
  dc.register("db1", { TCP: "10.9.0.1:5432" });
  await dc.run(6000);
  expect(dc.statuses("db1")).toEqual([
    "up critical: dial tcp 10.9.0.1:5432: connect: connection refused",
  ]);
  const { close } = await listener(dc, "10.9.0.1");
  await dc.run(6000);
  expect(dc.statuses("db1")).toEqual(["up passing: TCP connect 10.9.0.1:5432: Success"]);
  const before = dc.store.lastIndex;
  await dc.run(60_000);
  expect(dc.store.lastIndex).toBe(before);
  await close();
});

test.each<[string, Partial<HealthCheckDefinition>, Record<string, string>]>([
  ["of a node that is not external", { TCP: "10.9.0.1:5432" }, {}],
  ["that would run a program", { ScriptArgs: ["/bin/false"] }, EXTERNAL],
  ["without a definition", {}, EXTERNAL],
])("does not run a check %s", async (_, definition, meta) => {
  using dc = datacenter("s1");
  dc.register("db1", definition, { meta });
  await dc.run(60_000);
  expect(dc.statuses("db1")).toEqual(["up passing: "]);
});

test.each([
  ["Permission denied", true],
  ['failed to set check "up" on node "db1", index is stale', false],
])("logs an update that fails with %s: %s", async (error, isLogged) => {
  using dc = datacenter("s1");
  dc.refusal.What = error;
  dc.register("db1", { TCP: "10.9.0.1:5432" });
  await dc.run(6000);
  const text = "Cannot update an external node's health";
  expect(dc.warnings.find((line) => "error" in line && "node" in line)).toEqual(
    isLogged ? { text, node: "db1", error } : undefined,
  );
});

test("one server monitors a node, and another one takes over when it stops", async () => {
  const names = ["s1", "s2", "s3"];
  using dc = datacenter(...names);
  const { connections, close } = await listener(dc, "10.9.0.1");
  dc.register("db1", { TCP: "10.9.0.1:5432" });
  await dc.run(50_000);
  expect(connections.count).toBeGreaterThanOrEqual(9);
  expect(connections.count).toBeLessThanOrEqual(11);
  for (let left = names.length; left > 1; left--) {
    dc.stop(responsibleServer("db1", names) ?? "");
    names.splice(names.indexOf(responsibleServer("db1", names) ?? ""), 1);
    connections.count = 0;
    await dc.run(50_000);
    expect(connections.count).toBeGreaterThanOrEqual(9);
    expect(connections.count).toBeLessThanOrEqual(11);
  }
  await close();
  await dc.run(6000);
  expect(dc.statuses("db1")[0]).toMatch(/^up critical/);
});

test("nodes are spread evenly, and only those of a stopped server move", () => {
  const servers = ["s1", "s2", "s3"];
  const nodes = Array.from({ length: 3000 }, (_, i) => `node-${i}`);
  const of = (server: string): readonly string[] =>
    nodes.filter((node) => responsibleServer(node, servers) === server);
  for (const server of servers) expect(Math.abs(of(server).length - 1000)).toBeLessThan(150);
  for (const node of of("s1")) expect(responsibleServer(node, ["s1", "s3"])).toBe("s1");
  expect(responsibleServer("node", [])).toBeUndefined();
});

test("external-probe adds a check for the reachability of the node", async () => {
  using dc = datacenter("s1");
  const meta = { ...EXTERNAL, "external-probe": "true" };
  dc.register("db1", {}, { meta });
  // A refused connection shows that the node is up.
  await dc.run(11_000);
  expect(dc.statuses("db1")).toContain("externalNodeHealth passing: Node alive or reachable");
  // Without a response over TCP, the result of ping applies.
  let pingCode = 0;
  dc.platform.processes.register("ping", ({ argv }) => {
    expect(argv.at(-1)).toBe("10.9.0.1");
    return pingCode;
  });
  using _silent = dc.platform.network.silence("10.9.0.1");
  await dc.run(15_000);
  expect(dc.statuses("db1")).toContain("externalNodeHealth passing: Node alive or reachable");
  pingCode = 1;
  await dc.run(15_000);
  expect(dc.statuses("db1")).toContain("externalNodeHealth critical: Node not live or unreachable");
});

test("deregisters a service after deregister_critical_service_after", async () => {
  using dc = datacenter("s1");
  dc.register("db1", { TCP: "10.9.0.1:5432", DeregisterCriticalServiceAfter: 45 * SECOND });
  await dc.run(40_000);
  expect(dc.statuses("db1")).toHaveLength(1);
  await dc.run(60_000);
  expect(dc.statuses("db1")).toEqual([]);
  expect(dc.store.view().node("db1")).toBeDefined();
});

test("a partitioned server does not deregister services whose checks pass", async () => {
  using dc = datacenter("s1");
  const afterwards = { DeregisterCriticalServiceAfter: 45 * SECOND };
  dc.register("db1", { TCP: "10.9.0.1:5432", Interval: 60 * SECOND, ...afterwards });
  dc.partition.isActive = true;
  await dc.run(200_000);
  dc.partition.isActive = false;
  await dc.run(50_000);
  expect(dc.store.view().servicesOfNode("db1")).toHaveLength(1);
});

test("writes the first result of a check that was registered as critical", async () => {
  using dc = datacenter("s1");
  dc.settings.targets = [];
  dc.register("db1", { TCP: "10.9.0.1:5432" }, { Status: "critical" });
  await dc.run(6000);
  expect(dc.statuses("db1")).toEqual([expect.stringContaining("not permitted")]);

  dc.settings.targets = ["10.9.0.1"];
  await dc.run(5000 + 15_000);
  expect(dc.statuses("db1")).toEqual([expect.stringContaining("connection refused")]);

  // A repeated registration erases the output.
  dc.register("db1", { TCP: "10.9.0.1:5432" }, { Status: "critical" });
  await dc.run(6000);
  expect(dc.statuses("db1")).toEqual([expect.stringContaining("connection refused")]);
});

test("writes a changing output once per update interval, not after each run", async () => {
  using dc = datacenter("s1");
  let runs = 0;
  await using _web = await dc.platform.network.listen({ host: "10.9.0.1", port: 80 }, (stream) => {
    stream.on("error", () => {});
    stream.once("data", () => {
      runs += 1;
      stream.end(`HTTP/1.1 200 OK\r\nContent-Length: 3\r\nConnection: close\r\n\r\n${100 + runs}`);
    });
  });
  dc.register("web1", { HTTP: "http://10.9.0.1/" });
  await dc.run(10_000);
  const before = dc.store.lastIndex;
  await dc.run(10 * UPDATE_INTERVAL_MS);
  expect(runs).toBeGreaterThan(100);
  const written = dc.store.lastIndex - before;
  expect(written).toBeGreaterThanOrEqual(5);
  expect(written).toBeLessThanOrEqual(20);
});

test("does not mark a node as critical if ping does not work", async () => {
  using dc = datacenter("s1");
  using _silent = dc.platform.network.silence("10.9.0.1");
  dc.platform.processes.register("ping", () => 2);
  dc.register("db1", {}, { meta: { ...EXTERNAL, "external-probe": "true" } });
  await dc.run(60_000);
  expect(dc.statuses("db1")).toEqual(["up passing: "]);
});

test("does not keep a node passing once its probes have no result", async () => {
  using dc = datacenter("s1");
  const passing = "externalNodeHealth passing: Node alive or reachable";
  dc.platform.processes.register("ping", () => 2);
  dc.register("db1", {}, { meta: { ...EXTERNAL, "external-probe": "true" } });
  await dc.run(11_000);
  // The second round shows that a result restarts the count.
  for (let round = 0; round < 2; round++) {
    {
      using _silent = dc.platform.network.silence("10.9.0.1");
      await dc.run(15_000);
      expect(dc.statuses("db1")).toContain(passing);
      await dc.run(25_000);
      expect(dc.statuses("db1")).toContain(
        "externalNodeHealth critical: Cannot check whether an external node is reachable: it does not answer over TCP, and ping failed to run",
      );
    }
    await dc.run(15_000);
    expect(dc.statuses("db1")).toContain(passing);
  }
});

test("does nothing while a healthy consul-esm is registered", async () => {
  using dc = datacenter("s1");
  const service = { ID: "esm", Service: "consul-esm" };
  const monitor = (Status: string): void => {
    const checks = [{ CheckID: "esm", ServiceID: "esm", Status }];
    dc.apply({ type: "Register", body: registration("m1", { service, checks }) });
  };
  monitor("passing");
  dc.register("db1", { TCP: "10.9.0.1:5432" });
  await dc.run(20_000);
  expect(dc.statuses("db1")).toEqual(["up passing: "]);
  monitor("critical");
  await dc.run(6000);
  expect(dc.statuses("db1")[0]).toMatch(/^up critical/);
});

const REFUSED = "not permitted by external_check_targets";

test.each<[host: string, targets: readonly string[] | undefined, isCalled: boolean]>([
  ["169.254.169.254", undefined, false],
  ["127.0.0.1", undefined, false],
  ["0.0.0.0", undefined, false],
  ["[::1]", undefined, false],
  ["[::ffff:127.0.0.1]", undefined, false],
  ["[fd00:ec2::254]", undefined, false],
  ["metadata.example.com", undefined, false],
  ["metadata.example.com", ["*.example.com"], false],
  ["db.example.com", undefined, true],
  ["db.example.com", [], false],
  ["db.example.com", ["*.EXAMPLE.com"], true],
  ["db.example.com", ["example.com", "*.b.example.com", "*.ample.com"], false],
  ["db.example.com", ["10.9.0.0/16"], true],
  ["10.9.0.1", ["10.8.0.0/16", "db.example.com", "*.1"], false],
  ["127.0.0.1", ["127.0.0.1"], true],
  ["169.254.169.254", ["169.254.0.0/16"], true],
])("checks and probes of %s with the targets %j are sent: %s", async (host, targets, isCalled) => {
  using dc = datacenter("s1");
  if (targets !== undefined) dc.settings.targets = targets;
  const { network } = dc.platform;
  network.addName("metadata.example.com", "169.254.169.254");
  network.addName("db.example.com", "127.0.0.1", "10.9.0.1");
  const connect = vi.spyOn(network, "connect");
  dc.register("http", { HTTP: `http://${host}/` });
  dc.register("tcp", { TCP: `${host}:80` });
  dc.register("grpc", { GRPC: `${host}:80` });
  const meta = { ...EXTERNAL, "external-probe": "true" };
  dc.register("probe", {}, { meta, address: host.replaceAll(/[[\]]/g, "") });
  await dc.run(11_000);
  for (const node of ["http", "tcp", "grpc", "probe"]) {
    expect(dc.statuses(node).join().includes(REFUSED), node).toBe(!isCalled);
  }
  const called = new Set(
    connect.mock.calls.flatMap(([to, { addresses }]) => addresses ?? ("host" in to ? to.host : [])),
  );
  expect([...called]).toEqual(isCalled ? [host === "db.example.com" ? "10.9.0.1" : host] : []);
});

/**
 * Answers each HTTP request at 10.9.0.1 with a redirect to the metadata service, and collects the
 * first lines.
 */
async function startRedirector({ platform }: Datacenter, requests: Set<string>) {
  return platform.network.listen({ host: "10.9.0.1", port: 80 }, (stream) => {
    stream.on("error", () => {});
    stream.once("data", (bytes: Buffer) => {
      requests.add(bytes.toString().split(" HTTP/")[0] ?? "");
      stream.end(
        "HTTP/1.1 302 Found\r\nLocation: http://169.254.169.254/\r\nContent-Length: 0\r\n\r\n",
      );
    });
  });
}

test("a redirect needs a permitted address too", async () => {
  using dc = datacenter("s1");
  const requests = new Set<string>();
  await using _web = await startRedirector(dc, requests);
  dc.register("web", { HTTP: "http://10.9.0.1/" });
  await dc.run(6000);
  expect([...requests]).toEqual(["GET /"]);
  expect(dc.statuses("web")[0]).toContain(`169.254.169.254: ${REFUSED}`);
});

test("an HTTP proxy gets only the requests for permitted addresses", async () => {
  using dc = datacenter("s1");
  dc.settings.targets = ["192.0.2.1"];
  dc.platform.host.setEnv("HTTP_PROXY", "10.9.0.1:80");
  const requests = new Set<string>();
  await using _proxy = await startRedirector(dc, requests);
  dc.register("url", { HTTP: "http://169.254.169.254/" });
  for (const [at, host] of [
    "192.0.2.1",
    "169.254.169.254",
    "169.254.169.254/@192.0.2.1",
  ].entries()) {
    dc.register(`header-${at}`, { HTTP: "http://192.0.2.1/", Header: { Host: [host] } });
  }
  await dc.run(6000);
  expect([...requests]).toEqual(["GET http://192.0.2.1/"]);
});

test("a refused check does not deregister its service", async () => {
  using dc = datacenter("s1");
  dc.settings.targets = [];
  dc.register("db1", { TCP: "10.9.0.1:5432", DeregisterCriticalServiceAfter: 45 * SECOND });
  await dc.run(100_000);
  expect(dc.statuses("db1")).toEqual([expect.stringContaining(REFUSED)]);
});

test("a name is healthy although its first address is silent", async () => {
  using dc = datacenter("s1");
  dc.platform.network.addName("db.example.com", "10.9.0.2", "10.9.0.1");
  using _silence = dc.platform.network.silence("10.9.0.2");
  await listener(dc, "10.9.0.1");
  dc.register("db1", { TCP: "db.example.com:5432" });
  await dc.run(30_000);
  expect(dc.statuses("db1")[0]).toMatch(/^up passing/);
});

test("the zone of an IPv4-mapped address does not turn it into a name", async () => {
  using dc = datacenter("s1");
  // Some resolvers accept such a name.
  dc.platform.network.addName("10.9.0.1%.example.com", "169.254.169.254");
  await listener(dc, "169.254.169.254");
  dc.register("db1", { TCP: "[::ffff:10.9.0.1%.example.com]:5432" });
  await dc.run(6000);
  expect(dc.statuses("db1")[0]).toMatch(/^up critical.* 10.9.0.1:5432: .*refused/);
});

test("an error in the handling of a result is not taken for a failed query", async () => {
  const { platform, delegate } = endpointsUnderTest();
  const { clock } = platform;
  const { signal } = new AbortController();
  const watching = watchCatalog(
    { clock, logger: noLogger, serverToken: undefined, signal },
    (options) => delegate.call("Health.NodeChecks", { ...options, Node: "db1" }),
    () => expect.fail("a bug"),
  );

  await expect(clock.until(watching, 60_000)).rejects.toThrow("a bug");
});
