/**
 * Random sets of all kinds of config entries. Rollcall must store and refuse the same as Consul
 * 1.16.4, and Envoy must accept the resources of sidecars and gateways. `FULL_SIZE=1` adds new
 * sets, and `SEED=1 SEEDS=2000` a range. With `RECORD=1` the test writes the results of Consul to
 * its recording.
 *
 * @module-tag ci
 */
import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { Agent as HttpAgent, request } from "node:http";
import { text } from "node:stream/consumers";
import { beforeAll, describe, expect, test } from "vitest";
import { agentWith } from "../../../src/agent/mesh/testkit.ts";
import { EntryList } from "../../../src/mesh/config-entries/testkit.ts";
import {
  mergeServiceConfig,
  resolveServiceConfig,
  serviceConfigRequest,
} from "../../../src/mesh/proxy-config/index.ts";
import { adsService, type ProxySubscriber, type ResourceSet } from "../../../src/mesh/xds/index.ts";
import { sidecarOf, upstreamTo } from "../../../src/mesh/xds/testkit.ts";
import { createPublicServer } from "../../../src/grpc/index.ts";
import { testMemory } from "../../../src/limits/testkit.ts";
import { DEFAULT_SERVICE, type NodeService } from "../../../src/model/index.ts";
import { noLogger } from "../../../src/platform/index.ts";
import { nodePlatform } from "../../../src/platform/node/index.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import {
  eventually,
  IS_FULL_SIZE,
  nextAddress,
  nextPort,
  Program,
  type AgentProcess,
  TEST_TIMEOUT_MS,
} from "../harness/index.ts";
import { furtherSeeds, SEED_TIME_MS } from "../harness/seeds.ts";
import { startMeshAgent, waitForMesh } from "./mesh-agent.ts";
import type { RandomEntry } from "./random-config-entries.ts";
import { randomGatewayEntries } from "./random-gateway-entries.ts";
import { RandomMeshEntries } from "./random-mesh-entries.ts";

const ENVOY = nextAddress();
const RECORDING = new URL("../testdata/mesh-entries-1.16.json", import.meta.url);

/** Yields the numbers of the sets. */
function* setsOf(title: string, usualCount: number): Generator<number> {
  yield* Array.from({ length: usualCount }, (_, at) => at);
  yield* furtherSeeds(title, usualCount);
}

/** The full size sends tens of thousands of requests, and reuses its connections. */
const connections = new HttpAgent({ keepAlive: IS_FULL_SIZE });
const http = (
  host: string,
  path: string,
  { method = "GET", body }: { readonly method?: string; readonly body?: string | Buffer } = {},
): Promise<{ readonly status: number; readonly body: string }> =>
  new Promise((resolve, reject) => {
    request({ host, port: 8500, path, method, agent: connections }, (response) => {
      text(response).then(
        (all) => resolve({ status: response.statusCode ?? 0, body: all }),
        reject,
      );
    })
      .on("error", reject)
      .end(body);
  });

const pathOf = ({ Kind, Name }: RandomEntry): string => `/v1/config/${Kind}/${Name}`;

interface Change {
  readonly method: "PUT" | "DELETE";
  readonly entry: RandomEntry;
}

/**
 * No change alters the protocol of a service: test/interop/mesh/discovery-chains.test.ts has the
 * differences there.
 */
function changesOf(set: number): readonly Change[] {
  const random = new SimRandom(`mesh entries ${set}`);
  const generator = new RandomMeshEntries(random);
  const ofGateways = random.float() < 0.5 ? randomGatewayEntries(random) : [];
  const entries = [
    ...generator.entries(),
    ...ofGateways.filter(({ Kind }) => Kind !== "service-defaults"),
  ];
  const deleted = entries.filter(({ Name }) => Name !== "d" && random.float() < 0.15);
  return [
    ...[...generator.protocols(), ...entries].map((entry) => ({ method: "PUT", entry }) as const),
    ...deleted.map((entry) => ({ method: "DELETE", entry }) as const),
  ];
}

/**
 * Removes indexes, the status that a controller writes later, and keys that differ between runs.
 */
function normalize(json: string): unknown {
  const hasHash = !/"Status"|-----BEGIN/.test(json);
  return JSON.parse(json.replace(/"Hash": ?(\d+)/, '"Hash":"$1"'), (key, value: unknown) => {
    if (/^(CreateIndex|ModifyIndex|Status)$/.test(key) || (key === "Hash" && !hasHash)) {
      return undefined;
    }
    if (typeof value === "string" && value.startsWith("-----BEGIN")) return "PEM";
    if (Array.isArray(value)) return value;
    const isRecord = typeof value === "object" && value !== null;
    return isRecord
      ? Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)))
      : value;
  });
}

interface Result {
  /** For each change: "" if it was accepted, else the error. */
  readonly errors: readonly string[];
  /** By path. */
  readonly stored: Readonly<Record<string, unknown>>;
}

/** Sends the changes, reads what is stored, and deletes it. */
async function apply(
  agent: AgentProcess,
  changes: readonly Change[],
  empty: Buffer,
): Promise<Result> {
  const { address } = agent;
  const errors: string[] = [];
  const written = new Set<string>();
  for (const { method, entry } of changes) {
    // The only entry of the kind `mesh` has no name in JSON.
    const json = JSON.stringify(entry.Kind === "mesh" ? { ...entry, Name: undefined } : entry);
    const { status, body } = await (method === "PUT"
      ? http(address, "/v1/config", { method, body: json })
      : http(address, pathOf(entry), { method }));
    errors.push(status === 200 ? "" : body);
    if (status === 200) written.add(pathOf(entry));
  }
  const stored: Record<string, unknown> = {};
  for (const path of written) {
    const { status, body } = await http(address, path);
    if (status === 200) stored[path] = normalize(body);
  }
  let remaining = Object.keys(stored).toReversed();
  for (let before = Infinity; remaining.length > 0 && remaining.length < before;) {
    before = remaining.length;
    const refused: string[] = [];
    for (const path of remaining) {
      if ((await http(address, path, { method: "DELETE" })).status !== 200) refused.push(path);
    }
    remaining = refused;
  }
  // Entries can need each other.
  if (remaining.length > 0) {
    await http(address, "/v1/snapshot", { method: "PUT", body: empty });
    await waitForMesh(agent);
  }
  return { errors, stored };
}

/** Returns a function that applies a set to the empty server. */
async function connect(
  agent: AgentProcess,
): Promise<(changes: readonly Change[]) => Promise<Result>> {
  const empty = Buffer.from(
    await (await fetch(`http://${agent.address}:8500/v1/snapshot`)).arrayBuffer(),
  );
  return (changes) => apply(agent, changes, empty);
}

/** Has a `+` for each accepted change, and a digest of each stored entry. */
const summarize = ({ errors, stored }: Result): readonly string[] => [
  errors.map((error) => (error === "" ? "+" : "-")).join(""),
  ...Object.values(stored).map((entry) =>
    createHash("sha256").update(JSON.stringify(entry)).digest("hex").slice(0, 6),
  ),
];

describe("a server", () => {
  const flags = ["-log-level=err"];
  let applyOurs: Awaited<ReturnType<typeof connect>>;
  beforeAll(async () => {
    applyOurs = await connect(await startMeshAgent({ flags }));
  });

  const options = { tags: ["consul-1_16"], timeout: TEST_TIMEOUT_MS + 40 * 3000 + SEED_TIME_MS };
  test("stores and refuses like Consul 1.16", options, async () => {
    // With several threads, a data race in Consul's controller of API gateways can end its process.
    const env = { GOMAXPROCS: "1" };
    await using consul = await startMeshAgent({ implementation: "consul-1.16", flags, env });
    const applyTheirs = await connect(consul);
    const counts = { stored: 0, "refused with the same text": 0, "refused with another text": 0 };
    const lines: string[] = [];
    for (const set of setsOf("sets for Consul", 40)) {
      const changes = changesOf(set);
      const [ours, theirs] = await Promise.all([
        applyOurs(changes),
        applyTheirs(changes).catch((cause: unknown) => {
          throw new Error(`Consul fails in set ${set}: ${consul.output.slice(-3000)}`, { cause });
        }),
      ]);
      const differing = changes
        .map((change, at) => ({ ...change, ours: ours.errors[at], theirs: theirs.errors[at] }))
        .find((one) => (one.ours === "") !== (one.theirs === ""));
      expect.soft(JSON.stringify(differing), `set ${set}`).toBeUndefined();
      if (differing === undefined) expect.soft(ours.stored, `set ${set}`).toEqual(theirs.stored);
      for (const [at, error] of ours.errors.entries()) {
        const wording = error === theirs.errors[at] ? "the same" : "another";
        counts[error === "" ? "stored" : (`refused with ${wording} text` as const)] += 1;
      }
      lines.push(JSON.stringify(summarize(theirs).join(" ")));
    }
    console.log(`${lines.length} sets`, counts);
    if (process.env["RECORD"] === "1") writeFileSync(RECORDING, `[\n  ${lines.join(",\n  ")}\n]\n`);
  });

  test("stores and refuses as recorded", async () => {
    const recorded = JSON.parse(readFileSync(RECORDING, "utf8")) as readonly string[];
    expect(recorded.length).toBeGreaterThan(0);
    for (const [set, line] of recorded.entries()) {
      const result = await applyOurs(changesOf(set));
      expect(summarize(result), `set ${set}: ${JSON.stringify(result)}`).toEqual(line.split(" "));
    }
  });
});

const OWN = { ID: "proxy", Address: ENVOY, Port: 18_000 };
const PROXIES: readonly NodeService[] = [
  ...["a", "d"].map((name) =>
    sidecarOf(
      name,
      {
        Mode: "transparent",
        LocalServicePort: 1,
        TransparentProxy: { OutboundListenerPort: nextPort(), DialedDirectly: false },
        Upstreams: [upstreamTo("b", 18_001, { LocalBindAddress: ENVOY })],
      },
      OWN,
    ),
  ),
  { ...DEFAULT_SERVICE, ...OWN, Kind: "ingress-gateway", Service: "entrance" },
  { ...DEFAULT_SERVICE, ...OWN, Kind: "terminating-gateway", Service: "exit" },
];

/** Returns the resources that an agent creates for each proxy. It runs in virtual time. */
async function resourcesOf(set: number): Promise<readonly ResourceSet[]> {
  const generator = new RandomMeshEntries(new SimRandom(`resources ${set}`), true);
  using agent = await agentWith(PROXIES[0] as NodeService);
  agent.migrateIntentions();
  for (const name of ["a", "b", "d"]) await agent.addService(name);
  await agent.register({ ...(PROXIES.at(-1) as NodeService), Address: "10.0.0.1" });
  const stored = new EntryList();
  for (const entry of [...generator.protocols(), ...generator.entries()]) {
    // Invalid entries are part of the set.
    await agent.write(entry).then(() => stored.put(entry), String);
  }
  const resources: ResourceSet[] = [];
  for (const proxy of PROXIES) {
    const settings = resolveServiceConfig(stored.find, serviceConfigRequest(proxy));
    agent.state.putService(mergeServiceConfig(proxy, settings), { token: "", origin: "api" });
    agent.state.markConfigured(proxy.ID);
    using _envoy = agent.connect();
    // The first configuration waits for the services of peers and of other datacenters.
    await agent.clock.run(11_000);
    resources.push(...agent.received.splice(0).slice(-1));
  }
  return resources;
}

const cluster = (name: string, port_value: number): object => ({
  name,
  http2_protocol_options: {},
  load_assignment: {
    cluster_name: name,
    endpoints: [
      {
        lb_endpoints: [
          { endpoint: { address: { socket_address: { address: ENVOY, port_value } } } },
        ],
      },
    ],
  },
});
const BOOTSTRAP = {
  node: { id: "proxy", cluster: "proxy" },
  // As in the file of `connect envoy`. Envoy's default refuses the pattern for "all callers except
  // `edge`".
  layered_runtime: {
    layers: [{ name: "base", static_layer: { "re2.max_program_size.error_level": 1_048_576 } }],
  },
  static_resources: { clusters: [cluster("agent", 8502), cluster("secrets", 1)] },
  dynamic_resources: {
    cds_config: { ads: {} },
    lds_config: { ads: {} },
    ads_config: {
      api_type: "DELTA_GRPC",
      grpc_services: [{ envoy_grpc: { cluster_name: "agent" } }],
    },
  },
};

test(
  "Envoy accepts the resources",
  { tags: ["envoy"], timeout: TEST_TIMEOUT_MS + 12 * 10_000 + SEED_TIME_MS },
  async () => {
    const platform = nodePlatform();
    const refusals: unknown[] = [];
    let onSettled = (): void => {};
    const logger = {
      ...noLogger,
      debug: () => onSettled(),
      error: (_: string, fields: unknown) => void refusals.push(fields),
    };
    let subscriber: ProxySubscriber | undefined;
    const subscribe = (_: unknown, given: ProxySubscriber): Disposable => {
      subscriber = given;
      given.accept();
      return { [Symbol.dispose]: () => {} };
    };
    const services = [adsService({ ...platform, logger, source: { subscribe } })];
    using server = createPublicServer({
      ...platform,
      memory: testMemory(),
      services,
      refusalOf: String,
    });
    await using _listener = await platform.network.listen({ host: ENVOY, port: 8502 }, (stream) =>
      server.accept(stream),
    );
    const flags = [
      "--concurrency",
      "1",
      "--disable-hot-restart",
      "--drain-time-s",
      "0",
      "-l",
      "error",
    ];
    await using envoy = new Program([
      "envoy",
      "--config-yaml",
      JSON.stringify(BOOTSTRAP),
      ...flags,
    ]);
    await eventually("Envoy connects", async () => subscriber, Boolean);
    const seen = new Set<string>();
    for (const set of setsOf("sets for Envoy", 12)) {
      const all = await resourcesOf(set);
      expect(all, `set ${set}`).toHaveLength(PROXIES.length);
      for (const resources of all) {
        await new Promise<void>((resolve) => {
          onSettled = resolve;
          subscriber?.update(resources);
        });
        expect.soft(refusals.splice(0), `set ${set}`).toEqual([]);
        const listeners = Buffer.concat(
          [...resources.listener.values()].map(({ bytes }) => bytes),
        ).toString();
        for (const feature of FEATURES) if (listeners.includes(feature)) seen.add(feature);
      }
    }
    expect([envoy.child.exitCode, seen]).toEqual([null, new Set(FEATURES)]);
  },
);

/** Parts of listeners that the sets must contain. */
const FEATURES = ["jwt_authn", "ext_authz", "http.lua", "destination.", "permissive", "secrets"];
