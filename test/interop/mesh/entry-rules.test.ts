/**
 * Sends random changes of config entries, with peers, exports and JWT providers, to Consul 1.16.4
 * and as log commands to a state store. Both state machines must refuse the same ones, and compile
 * the same chains. `FUZZ_RUNS` sets the number of sets; with `RECORD=1` the test writes the sets in
 * which a refusal occurs for the first time to its recording.
 *
 * @module-tag ci
 */
import { readFileSync, writeFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { decodeConfigEntry } from "../../../src/mesh/config-entries/index.ts";
import { compileDiscoveryChain } from "../../../src/mesh/discovery-chain/index.ts";
import { DiscoveryChain, jsonEncoder, recordOfEntry } from "../../../src/model/index.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { Store } from "../../../src/server/state/index.ts";
import { http, nextAddress, TEST_TIMEOUT_MS } from "../harness/index.ts";
import { startMeshAgent } from "./mesh-agent.ts";

const SETS = Number(process.env["FUZZ_RUNS"] ?? 100);
const CONSUL = nextAddress();
const RECORDING = new URL("../testdata/entry-rules-1.16.json", import.meta.url);
const SERVICES = ["a", "b", "c"];

interface Change {
  readonly op: "upsert" | "delete";
  readonly entry: { readonly Kind: string; readonly Name?: string };
  /** Consul's error. */
  readonly refusal?: string;
}
interface ChangeSet {
  readonly changes: readonly Change[];
  /** Consul's chains after the changes, by service; null for one that does not compile. */
  readonly chains: Readonly<Record<string, unknown>>;
}

/** Returns a change whose entry is normalized, and valid by itself. */
function randomChange(random: SimRandom): Change {
  const oneOf = <T>(...values: readonly T[]): T =>
    values[random.between(0, values.length - 1)] as T;
  const maybe = <T>(ratio: number, value: T): T | undefined =>
    random.float() < ratio ? value : undefined;
  const service = (): string => oneOf(...SERVICES);
  const protocol = (): string => oneOf("http", "http", "http", "tcp");
  const to = () => ({ Service: service(), ServiceSubset: maybe(0.15, "v1") });
  const target = () =>
    oneOf<object>(to(), { Service: service(), Peer: "eu" }, { ...to(), Datacenter: "dc2" });
  const headers = (value: string) =>
    maybe(0.4, { Add: { a: value }, Set: { b: value }, Remove: [value] });
  const JWT = maybe(0.3, { Providers: [{ Name: "okta" }] });
  const defaults = {
    MutualTLSMode: maybe(0.15, "permissive"),
    MeshGateway: maybe(0.3, { Mode: oneOf("local", "remote") }),
    TransparentProxy: maybe(0.2, { DialedDirectly: true }),
    EnvoyExtensions: maybe(0.2, [
      {
        Name: "builtin/lua",
        Arguments: { ProxyType: "connect-proxy", Listener: "inbound", Script: "--" },
      },
    ]),
  };
  const Name = service();
  const resolver = {
    Kind: "service-resolver",
    Name,
    Subsets: { v1: { OnlyPassing: true } },
    DefaultSubset: maybe(0.15, "v1"),
    RequestTimeout: maybe(0.2, "3s"),
    LoadBalancer: maybe(0.2, { Policy: "maglev" }),
    ...oneOf<object>(
      {},
      { Redirect: target() },
      {
        Failover: {
          "*": oneOf<object>(to(), { Datacenters: ["dc2"] }, { Targets: [target(), target()] }),
        },
      },
    ),
  };
  const entry = oneOf<Change["entry"] & Record<string, unknown>>(
    resolver,
    resolver,
    resolver,
    { Kind: "proxy-defaults", Name: "global", Config: { protocol: protocol() }, ...defaults },
    {
      Kind: "service-defaults",
      Name,
      Protocol: protocol(),
      ExternalSNI: maybe(0.15, "x"),
      Meta: { a: "b" },
      ...defaults,
    },
    { Kind: "service-router", Name, Routes: [{ Destination: to() }] },
    {
      Kind: "service-splitter",
      Name,
      Splits: [
        { Weight: 100, ...to(), RequestHeaders: headers(Name), ResponseHeaders: headers(Name) },
      ],
    },
    {
      Kind: "service-intentions",
      Name,
      Sources: [{ Name: "x", Permissions: [{ Action: "allow", HTTP: { PathPrefix: "/" }, JWT }] }],
    },
    oneOf<Change["entry"] & Record<string, unknown>>(
      {
        Kind: "ingress-gateway",
        Name: "edge",
        Listeners: [{ Port: 80, Protocol: protocol(), Services: [{ Name }] }],
      },
      { Kind: "terminating-gateway", Name: oneOf("edge", Name), Services: [{ Name }] },
    ),
    {
      Kind: "exported-services",
      Name: "default",
      Services: [{ Name: oneOf(Name, "*"), Consumers: [{ Peer: "eu" }] }],
    },
    oneOf<Change["entry"] & Record<string, unknown>>(
      { Kind: "mesh", AllowEnablingPermissiveMutualTLS: true },
      { Kind: "jwt-provider", Name: "okta", JSONWebKeySet: { Local: { Filename: "keys" } } },
    ),
  );
  const isDeleted = random.float() < 0.2;
  return isDeleted
    ? { op: "delete", entry: { Kind: entry.Kind, Name: entry.Name ?? "mesh" } }
    : { op: "upsert", entry };
}

const encodeChain = jsonEncoder(DiscoveryChain);
const withoutClusterValues = (json: string): unknown =>
  JSON.parse(json.replaceAll(/[0-9a-f-]{36}\.consul/g, "T"), (key, value: unknown) =>
    key.endsWith("VirtualIPs") ? undefined : value,
  );

/**
 * Of several broken chains, Consul names a random one. So this compares the text only where no
 * other can occur.
 */
const ABOUT_A_CHAIN = /discovery chain|circular|subset named|external SNI|peer exported/;
const summarize = (refusal: string | undefined): string | undefined =>
  ABOUT_A_CHAIN.test(refusal ?? "") ? "a broken chain" : refusal;

function expectSameState({ changes, chains }: ChangeSet): void {
  const store = new Store();
  const history = JSON.stringify(changes);
  for (const [at, { op, entry, refusal }] of changes.entries()) {
    const Entry = {
      Protocol: "",
      ...recordOfEntry(decodeConfigEntry(JSON.stringify({ Name: "mesh", ...entry }))),
    };
    const result = store.apply(at + 1, {
      type: "ConfigEntry",
      body: { Datacenter: "dc1", Op: op, Entry },
    });
    expect(
      summarize(result.kind === "done" ? undefined : result.error.message),
      `change ${at} of ${history}`,
    ).toBe(summarize(refusal));
  }
  for (const [service, chain] of Object.entries(chains)) {
    const overrides = { meshGatewayMode: "local" };
    const compile = () =>
      compileDiscoveryChain(
        { service, datacenter: "dc1", trustDomain: "T", overrides },
        store.view().configEntries.find,
      );
    if (chain === null) expect(compile, history).toThrow(ABOUT_A_CHAIN);
    else expect(withoutClusterValues(encodeChain(compile())), history).toEqual(chain);
  }
}

const recorded = JSON.parse(readFileSync(RECORDING, "utf8")) as readonly ChangeSet[];
test.each(recorded)("refuses and compiles as recorded: set %#", expectSameState);

async function sendSet(random: SimRandom): Promise<ChangeSet> {
  const changes: Change[] = [];
  const start = { Kind: "proxy-defaults", Name: "global", Config: { protocol: "http" } };
  for (let at = 0; at < 14; at += 1) {
    const change =
      at === 0 && random.float() < 0.6
        ? { op: "upsert" as const, entry: start }
        : randomChange(random);
    const { op, entry } = change;
    const { status, body } = await (op === "delete"
      ? http(CONSUL, `/v1/config/${entry.Kind}/${entry.Name}`, { method: "DELETE" })
      : http(CONSUL, "/v1/config", { method: "PUT", body: JSON.stringify(entry) }));
    changes.push(status === 200 ? change : { ...change, refusal: body });
  }
  const chains: Record<string, unknown> = {};
  for (const service of SERVICES) {
    const body = JSON.stringify({ OverrideMeshGateway: { Mode: "local" } });
    const response = await http(CONSUL, `/v1/discovery-chain/${service}`, { method: "POST", body });
    chains[service] =
      response.status === 200
        ? (withoutClusterValues(response.body) as { Chain: unknown }).Chain
        : null;
  }
  return { changes, chains };
}

describe("Consul 1.16", { tags: ["consul-1_16"] }, () => {
  test(
    "refuses and compiles like the state store",
    { timeout: TEST_TIMEOUT_MS + SETS * 3000 },
    async () => {
      await startMeshAgent({
        implementation: "consul-1.16",
        address: CONSUL,
        flags: ["-log-level=err"],
      });
      const empty = Buffer.from(
        await (await fetch(`http://${CONSUL}:8500/v1/snapshot`)).arrayBuffer(),
      );
      const firsts = new Map<string, ChangeSet>();
      for (let at = 0; at < SETS; at += 1) {
        const set = await sendSet(new SimRandom(`entry rules ${at}`));
        expectSameState(set);
        for (const { refusal = "" } of set.changes) {
          const kind = refusal.replaceAll(/"[^"]*"|\[.*\]|name: \w+/g, "");
          if (!firsts.has(kind)) firsts.set(kind, set);
        }
        // Entries can need each other, so that they cannot be deleted.
        expect((await http(CONSUL, "/v1/snapshot", { method: "PUT", body: empty })).status).toBe(
          200,
        );
      }
      console.log([...firsts.keys()]);
      const lines = [...new Set(firsts.values())].map((set) => JSON.stringify(set));
      if (process.env["RECORD"] === "1") writeFileSync(RECORDING, `[\n${lines.join(",\n")}\n]\n`);
    },
  );
});
