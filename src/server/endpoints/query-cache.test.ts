/**
 * Compares cached results and cached response bodies with those of a store without a cache, after
 * random histories of commands.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { startTestServer, type Handlers, type TestServer } from "../../http/testkit.ts";
import { DEFAULT_SERVICE, type NodeService } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { Answer, Delegate, MethodName, Methods } from "../../rpc/index.ts";
import { Store } from "../state/index.ts";
import {
  KEYS,
  NODE_IDS,
  NODES,
  QUERIES,
  randomCommand,
  SERVICES,
  SESSIONS,
  STATUSES,
} from "./random-commands.testkit.ts";
import { endpointsUnderTest, query, register, uncachedDelegate } from "./testkit.ts";

type ReadName = {
  [M in MethodName]: Methods[M]["reply"] extends Answer<object> ? M : never;
}[MethodName];
/**
 * The queries of the state store. acl.test.ts, config-entry.test.ts, history.test.ts,
 * intention.test.ts and connect-ca.test.ts test the others.
 */
type CachedQuery = Exclude<
  ReadName,
  | "PreparedQuery.Execute"
  | "PreparedQuery.ExecuteRemote"
  | "PreparedQuery.Explain"
  | "Txn.Read"
  | "Internal.CatalogSummary"
  | "KVS.Versions"
  | "Internal.RecentChanges"
  | `ACL.${string}`
  | "ConnectCA.Roots"
  | `ConfigEntry.${string}`
  | "DiscoveryChain.Get"
  | `FederationState.${string}`
  | `Intention.${string}`
  | `Peering.${string}`
  | "Internal.ExportedServicesForPeer"
  | `Internal.IntentionUpstreams${string}`
  | `Internal.${string}Peered${string}`
>;
type Rows = { readonly [M in CachedQuery]: readonly Partial<Methods[M]["args"]>[] };

const RACK = { NodeMetaFilters: { rack: "r1" } };
const PREFIXES = ["", "a", "a/", "a/b", "q"];
const ofNodes = [...NODES, ...NODE_IDS.slice(1), "aa", "ab", "ghost"].map((Node) => ({ Node }));
const ofServices = [...SERVICES, "ghost"].flatMap((ServiceName) => [
  { ServiceName },
  { ServiceName, Near: "n2" },
  { ServiceName, ServiceTags: ["v1"] },
  { ServiceName, ...RACK },
]);

/** A method that is missing here does not compile. */
const ROWS: Rows = {
  "Catalog.ListNodes": [{}, RACK, { Filter: 'Address == "10.0.0.1"' }, { Near: "n2" }],
  "Catalog.ListServices": [{}, RACK],
  "Catalog.ServiceNodes": [...ofServices, { ServiceName: "web", Filter: "ServiceTags is empty" }],
  "Catalog.ConnectNodes": ofServices,
  "Catalog.NodeServices": [...ofNodes, { Node: "n1", Filter: 'Service == "web"' }],
  "Catalog.NodeServiceList": ofNodes,
  "Health.ServiceNodes": ofServices.flatMap((of) => [
    of,
    { ...of, Status: "passing" as const },
    { ...of, Status: "not-critical" as const },
    { ...of, Filter: 'Node.Meta.rack == "r1" or Checks.Status == "warning"' },
  ]),
  "Health.ConnectNodes": ofServices,
  "Health.IngressNodes": ofServices,
  "Catalog.GatewayServices": [{ ServiceName: "web" }],
  "Health.NodeChecks": ofNodes,
  "Health.ServiceChecks": ofServices,
  "Health.ChecksInState": ["any", ...STATUSES].flatMap((State) => [
    { State },
    { State, ...RACK },
    { State, Near: "n2" },
  ]),
  "KVS.Get": [...KEYS, "ghost"].map((Key) => ({ Key })),
  "KVS.List": PREFIXES.flatMap((Key) => [
    { Key },
    { Key, Limit: 1 },
    { Key, After: "a/b", Limit: 2 },
  ]),
  "KVS.ListKeys": PREFIXES.flatMap((Prefix) => [
    ...["", "/"].map((Seperator) => ({ Prefix, Seperator })),
    { Prefix, Seperator: "", Search: "B" },
    { Prefix, Seperator: "/", After: "a/", Limit: 1 },
  ]),
  "Session.Get": SESSIONS.map((SessionID) => ({ SessionID })),
  "Session.List": [{}],
  "Session.NodeSessions": ofNodes,
  "PreparedQuery.Get": QUERIES.map((QueryID) => ({ QueryID })),
  "PreparedQuery.List": [{}],
  "Internal.NodeDump": [{}, { Filter: 'Services.Service == "web"' }],
  "Internal.CatalogOverview": [{}],
  "Internal.HiddenReaders": [{ Prefix: "a/", IncludesBelow: true }],
  "Internal.NodeInfo": ofNodes,
  "Internal.ServiceGateways": [{ ServiceName: "web", ServiceKind: "terminating-gateway" }],
  "Internal.GatewayServiceDump": [{ ServiceName: "web" }],
  "Internal.ServiceDump": [{}, { Filter: 'Service.Service == "web"' }],
  "Operator.Usage": [{}],
  "Coordinate.ListNodes": [{}],
  "Coordinate.Node": ofNodes,
};
const DEFAULTS = { NodeMetaFilters: {}, ServiceTags: [], Status: "any" };

interface Read {
  readonly method: CachedQuery;
  readonly args: object;
}
const METHODS = Object.keys(ROWS) as CachedQuery[];
/**
 * Frozen like the arguments of callers that repeat a request. The store without a cache gets
 * copies.
 */
const READS: readonly Read[] = METHODS.flatMap((method) =>
  ROWS[method].map((args) => ({
    method,
    args: Object.freeze(query({ ...DEFAULTS, ...args })),
  })),
);

/**
 * The index of a prefix is cached with its entries. Reaping tombstones may decrease it, but does
 * not invalidate the result.
 */
const isPrefixRead = ({ method }: Read): boolean =>
  method === "KVS.List" || method === "KVS.ListKeys";

async function answerOf(delegate: Delegate, read: Read) {
  try {
    const { value, meta } = (await delegate.call(
      read.method,
      read.args as never,
    )) as Answer<object>;
    const { highestIndex: _, ...shown } = value as { highestIndex?: number };
    return { value: shown, index: meta.Index };
  } catch (error) {
    return { error };
  }
}

/** Kilobytes per generation of the cache: from one result to all of them. */
const cacheMax = fc.constantFrom(1, 8, 65_536);

test("returns the same results as without a cache", { tags: "ci" }, async () => {
  let unchanged = 0;
  let changed = 0;
  const history = fc.array(randomCommand, { minLength: 1, maxLength: 25 });
  await fc.assert(
    fc.asyncProperty(history, cacheMax, async (commands, resultCount) => {
      const cached = endpointsUnderTest(1, new Store(undefined, resultCount * 2048));
      const call = async (read: Read) => answerOf(cached.delegate, read);
      let before = await Promise.all(READS.map(call));
      let isReaped = false;
      for (const command of commands) {
        cached.apply(command);
        isReaped ||= command.type === "Tombstone";
        const after = await Promise.all(READS.map(call));
        const uncached = uncachedDelegate(cached.store);
        for (const [i, read] of READS.entries()) {
          const expected = await answerOf(uncached, { ...read, args: { ...read.args } });
          const name = `${JSON.stringify(read)} after ${command.type} at ${cached.store.lastIndex}`;
          const known = after[i];
          if (isReaped && isPrefixRead(read)) expect(known?.value, name).toEqual(expected.value);
          else expect(known, name).toEqual(expected);
          if (known?.index === before[i]?.index) unchanged += 1;
          else changed += 1;
        }
        before = after;
      }
    }),
    { numRuns: 12 },
  );
  expect(unchanged).toBeGreaterThan(2000);
  expect(changed).toBeGreaterThan(2000);
});

const escaped = (names: readonly string[]): string[] => names.map(encodeURIComponent);
const TARGETS: readonly string[] = [
  "/v1/catalog/nodes",
  "/v1/catalog/nodes?near=n2",
  "/v1/catalog/nodes?node-meta=rack:r1",
  "/v1/catalog/services",
  ...SERVICES.flatMap((name) => [
    `/v1/catalog/service/${name}`,
    `/v1/catalog/connect/${name}`,
    `/v1/health/service/${name}`,
    `/v1/health/service/${name}?passing`,
    `/v1/health/service/${name}?explain`,
    `/v1/health/service/${name}?explain=dns`,
    `/v1/health/connect/${name}`,
    `/v1/health/checks/${name}`,
  ]),
  ...NODES.flatMap((name) => [
    `/v1/catalog/node/${name}`,
    `/v1/catalog/node-services/${name}`,
    `/v1/health/node/${name}`,
    `/v1/session/node/${name}`,
  ]),
  ...["any", ...STATUSES].map((state) => `/v1/health/state/${state}`),
  ...escaped(KEYS).flatMap((key) => [`/v1/kv/${key}`, `/v1/kv/${key}?raw`]),
  ...escaped(PREFIXES).flatMap((prefix) => [
    `/v1/kv/${prefix}?recurse`,
    `/v1/kv/${prefix}?keys`,
    `/v1/kv/${prefix}?keys&separator=/`,
  ]),
  "/v1/session/list",
  ...SESSIONS.map((id) => `/v1/session/info/${id}`),
  "/v1/query",
  ...QUERIES.map((id) => `/v1/query/${id}`),
];
const FORMATS = ["plain", "pretty", "gzip"] as const;

interface TestRequest {
  readonly target: string;
  readonly format: (typeof FORMATS)[number];
}
const testRequest: fc.Arbitrary<TestRequest> = fc.record({
  target: fc.constantFrom(...TARGETS),
  format: fc.constantFrom(...FORMATS),
});

/** Starts an HTTP server that calls the current value of `delegate`. */
function serverOver(delegate: () => Delegate): Promise<TestServer> {
  // `?explain=dns` reads the config entry of a service without a healthy instance.
  const handlers = Object.fromEntries(
    [...METHODS, "ConfigEntry.Get" as const].map((method) => [
      method,
      (args: object, signal?: AbortSignal) =>
        delegate().call(method, args as never, signal === undefined ? {} : { signal }),
    ]),
  ) as Handlers;
  return startTestServer({ platform: simPlatform({ seed: 1 }), handlers });
}

/** Returns the response without its date, and optionally without its index. */
async function bytesOf(server: TestServer, { target, format }: TestRequest, withIndex: boolean) {
  const pretty = format === "pretty" ? `${target.includes("?") ? "&" : "?"}pretty` : "";
  const headers = format === "gzip" ? "Accept-Encoding: gzip\r\n" : "";
  const request = `GET ${target}${pretty} HTTP/1.1\r\nHost: test\r\nConnection: close\r\n${headers}\r\n`;
  const answer = (await server.exchange(request)).replace(/\r\nDate: [^\r]*/, "");
  return withIndex ? answer : answer.replace(/\r\nX-Consul-Index: \d+/, "");
}

test("returns the same response bodies as without a cache", { tags: "ci" }, async () => {
  let bodies = 0;
  const step = fc.record({
    command: randomCommand,
    requests: fc.array(testRequest, { minLength: 12, maxLength: 12 }),
  });
  await fc.assert(
    fc.asyncProperty(
      fc.array(step, { minLength: 5, maxLength: 25 }),
      cacheMax,
      async (steps, resultCount) => {
        const cached = endpointsUnderTest(1, new Store(undefined, resultCount * 2048));
        let uncached = uncachedDelegate(cached.store);
        await using cachedServer = await serverOver(() => cached.delegate);
        await using uncachedServer = await serverOver(() => uncached);
        let isReaped = false;
        for (const { command, requests } of steps) {
          cached.apply(command);
          isReaped ||= command.type === "Tombstone";
          uncached = uncachedDelegate(cached.store);
          for (const request of requests) {
            const withIndex = !isReaped || !request.target.startsWith("/v1/kv/");
            const [first, again, expected] = [
              await bytesOf(cachedServer, request, withIndex),
              await bytesOf(cachedServer, request, withIndex),
              await bytesOf(uncachedServer, request, withIndex),
            ];
            const name = `${request.format} ${request.target} after ${command.type}`;
            expect(first, name).toBe(expected);
            expect(again, name).toBe(expected);
            expect(first, name).toMatch(/^HTTP\/1\.1 (200|404) /);
            if (first.startsWith("HTTP/1.1 200")) bodies += 1;
          }
        }
      },
    ),
    { numRuns: 12 },
  );
  expect(bodies).toBeGreaterThan(500);
});

test("a stale result does not keep replaced records in memory", () => {
  const { apply, store } = endpointsUnderTest();
  const result = store.read("web", (view) => view.instances("web"));
  apply(register("n", { service: { Service: "web" } }));
  expect(() => result.value).toThrow("released");
});

const OF_WEB = { ServiceName: "web", ServiceTags: [], NodeMetaFilters: {} };

test.each([
  ["Health.ServiceNodes", (Near: string) => ({ ...OF_WEB, Status: "passing", Near })],
  ["Catalog.ServiceNodes", (Near: string) => ({ ...OF_WEB, MergeCentralConfig: true, Near })],
  ["Internal.NodeInfo", (Node: string) => ({ Node })],
] as const)(
  "the cache counts the copies in the results of %s",
  { tags: "ci" },
  async (method, argsOf) => {
    const { apply, delegate } = endpointsUnderTest(1, new Store(undefined, 64 * 1024));
    const Config = { list: Array.from({ length: 10_000 }, () => "a") };
    const Proxy = { ...DEFAULT_SERVICE.Proxy, DestinationServiceName: "db", Config };
    const service: Partial<NodeService> = {
      ID: "web",
      Service: "web",
      Kind: "connect-proxy",
      Proxy,
    };
    const checks = Array.from({ length: 10_000 }, (_, at) => ({ CheckID: `c${at}` }));
    apply(register("node", { service, checks }));
    // The cache key of a node has its spelling, and that of `Near` does not.
    const names =
      method === "Internal.NodeInfo" ? ["Node", "nOde", "noDe", "nodE"] : ["a", "b", "c", "d"];
    const read = async (name: string): Promise<object> =>
      (await delegate.call(method, query(argsOf(name)) as never)).value;
    const first = await read("node");
    expect((await read("node")) === first).toBe(true);
    for (const name of names) await read(name);
    expect((await read("node")) === first).toBe(false);
  },
);
