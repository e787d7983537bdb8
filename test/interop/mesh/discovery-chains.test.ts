/**
 * Writes random sets of config entries to Rollcall and to a real Consul server. Both must refuse
 * the same changes with the same text, and compile the same discovery chains.
 * `FUZZ_RUNS` sets the number of sets, `SEED` selects others.
 *
 * @module-tag ci
 */
import { isDeepStrictEqual } from "node:util";
import { expect, test } from "vitest";
import { decodeConfigEntry, normalizeConfigEntry } from "../../../src/mesh/config-entries/index.ts";
import { compileDiscoveryChain, type FindEntry } from "../../../src/mesh/discovery-chain/index.ts";
import { messageOf } from "../../../src/errors/index.ts";
import type { IngressGateway } from "../../../src/model/index.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { IS_FULL_SIZE, tagsOf, type AgentProcess, TEST_TIMEOUT_MS } from "../harness/index.ts";
import { startMeshAgent } from "./mesh-agent.ts";
import { RandomConfigEntries, SERVICES, type RandomEntry } from "./random-config-entries.ts";

const SETS = Number(process.env["FUZZ_RUNS"] ?? (IS_FULL_SIZE ? 200 : 100));
const SEED = process.env["SEED"] ?? "1";

/** The two servers of a test, and the results of their comparison. */
interface Comparison {
  readonly rollcall: AgentProcess;
  readonly consul: AgentProcess;
  /** The number of pairs of responses, by verdict. */
  readonly counts: Record<string, number>;
  readonly unexplained: string[];
}

interface Outcome {
  readonly status: number;
  /** The text of an error, or the parsed JSON. */
  readonly body: unknown;
}
interface Outcomes {
  readonly ours: Outcome;
  readonly theirs: Outcome;
}

/**
 * Sends a request to both servers. Removes what depends on the cluster: indexes, the trust domain,
 * and virtual IPs.
 */
async function send(
  { rollcall, consul }: Comparison,
  method: string,
  path: string,
  json?: object,
): Promise<Outcomes> {
  const request = { method, ...(json === undefined ? {} : { body: JSON.stringify(json) }) };
  const outcomeOf = async (agent: AgentProcess): Promise<Outcome> => {
    const { status, body } = await agent.request(path, request);
    if (status !== 200) return { status, body };
    const text = body
      .replaceAll(/[0-9a-f-]{36}\.consul/g, "TRUST_DOMAIN")
      .replaceAll(/("(?:Create|Modify)Index":) ?\d+/g, "$1 0")
      .replaceAll(/240\.0\.\d+\.\d+/g, "VIRTUAL_IP");
    return { status, body: JSON.parse(text) as unknown };
  };
  const [ours, theirs] = await Promise.all([outcomeOf(rollcall), outcomeOf(consul)]);
  return { ours, theirs };
}

/** Entries by `kind/name`. */
type Entries = ReadonlyMap<string, RandomEntry>;

/** Returns the error of each discovery chain that does not compile. */
function chainErrors(entries: Entries): readonly string[] {
  const find = ((kind: string, name: string) => {
    const entry = entries.get(`${kind}/${name}`);
    return entry && normalizeConfigEntry(decodeConfigEntry(JSON.stringify(entry)));
  }) as FindEntry;
  return SERVICES.flatMap((service) => {
    try {
      compileDiscoveryChain({ service, datacenter: "dc1", trustDomain: "" }, find);
      return [];
    } catch (error) {
      return [messageOf(error)];
    }
  });
}

interface Difference {
  readonly name: string;
  /** The version of Consul that responds like Rollcall; undefined if none is known. */
  readonly since?: string;
  /** @param changed the entries as they would be after the change */
  readonly explains: (outcomes: Outcomes, changed: Entries, request: string) => boolean;
}

const DIFFERENCES: readonly Difference[] = [
  {
    name: "Consul 1.16.4 validates new proxy-defaults as if their protocol were TCP",
    since: "1.8",
    explains: ({ theirs }, _, request) =>
      request === "PUT proxy-defaults/global" && String(theirs.body).includes('"tcp"'),
  },
  {
    name: "of several broken chains, Consul names a random one",
    explains: ({ ours, theirs }, changed) =>
      [ours, theirs].every(({ body }) => chainErrors(changed).includes(String(body))),
  },
  {
    name: "listeners for HTTP/2 and gRPC can have several services",
    since: "1.12",
    explains: ({ theirs }, changed) => {
      const { Listeners } = (changed.get("ingress-gateway/edge") ?? {}) as IngressGateway;
      const port = /^Multiple services .* port (\d+)/.exec(String(theirs.body))?.[1];
      const listener = Listeners?.find(({ Port }) => String(Port) === port);
      return listener?.Protocol === "http2" || listener?.Protocol === "grpc";
    },
  },
];

/** Counts a pair of responses, and records a difference that the table does not explain. */
function compare(
  { counts, unexplained }: Comparison,
  request: string,
  outcomes: Outcomes,
  entries: Entries,
): void {
  const same = outcomes.ours.status === 200 ? "same success" : "same refusal";
  const name = isDeepStrictEqual(outcomes.ours, outcomes.theirs)
    ? same
    : DIFFERENCES.find(({ explains }) => explains(outcomes, entries, request))?.name;
  if (name !== undefined) counts[name] = (counts[name] ?? 0) + 1;
  else unexplained.push(JSON.stringify({ request, ...outcomes, entries: [...entries.values()] }));
}

/**
 * Writes the entries of a set, deletes some, and reads all chains. Stops when only one server
 * accepts a change.
 */
async function compareSet(comparison: Comparison, random: SimRandom): Promise<void> {
  const generator = new RandomConfigEntries(random);
  const written = generator.entries();
  const deleted = written.filter(() => random.float() < 0.1);
  let entries: Entries = new Map();
  for (const [index, entry] of [...written, ...deleted].entries()) {
    const isDeleted = index >= written.length;
    const key = `${entry.Kind}/${entry.Name}`;
    const changed = new Map(entries).set(key, entry);
    if (isDeleted) changed.delete(key);
    const outcomes = await (isDeleted
      ? send(comparison, "DELETE", `/v1/config/${key}`)
      : send(comparison, "PUT", "/v1/config", entry));
    compare(comparison, `${isDeleted ? "DELETE" : "PUT"} ${key}`, outcomes, changed);
    if (outcomes.ours.status !== outcomes.theirs.status) return;
    if (outcomes.ours.status === 200) entries = changed;
  }
  for (const service of SERVICES) {
    const path = `/v1/discovery-chain/${service}`;
    compare(comparison, `GET ${path}`, await send(comparison, "GET", path), entries);
    const query = random.float() < 0.5 ? "" : "?compile-dc=dc2";
    const overrides = generator.overrides();
    const request = `POST ${path}${query} ${JSON.stringify(overrides)}`;
    compare(comparison, request, await send(comparison, "POST", path + query, overrides), entries);
  }
}

const ROUNDS_MAX = 20;
const KINDS = [
  "ingress-gateway",
  "terminating-gateway",
  "service-router",
  "service-splitter",
  "service-resolver",
  "service-defaults",
  "proxy-defaults",
];

/** An entry can be deleted only after those that need it, so that this can take several rounds. */
async function deleteAll(agent: AgentProcess): Promise<void> {
  let paths: string[] = [];
  for (const kind of KINDS) {
    const entries = (await agent.request(`/v1/config/${kind}`)).json() as readonly RandomEntry[];
    paths.push(...entries.map(({ Name }) => `/v1/config/${kind}/${Name}`));
  }
  for (let round = 0; paths.length > 0; round++) {
    expect(round, `${agent.name} does not delete ${paths.join(", ")}`).toBeLessThan(ROUNDS_MAX);
    const refused: string[] = [];
    for (const path of paths) {
      if ((await agent.request(path, { method: "DELETE" })).status !== 200) refused.push(path);
    }
    paths = refused.length < paths.length ? refused : [...refused, ...(await unlink(agent))];
  }
}

/**
 * Replaces resolvers, which can need each other, by ones without references. Returns their paths.
 */
async function unlink(agent: AgentProcess): Promise<readonly string[]> {
  for (const Name of SERVICES) {
    const body = JSON.stringify({ Kind: "service-resolver", Name, Subsets: { v1: {}, v2: {} } });
    await agent.request("/v1/config", { method: "PUT", body });
  }
  return SERVICES.map((name) => `/v1/config/service-resolver/${name}`);
}

test(
  `refuses and compiles like consul-1.16 (seed ${SEED})`,
  { tags: tagsOf("consul-1.16"), timeout: TEST_TIMEOUT_MS + SETS * 1000 },
  async () => {
    const flags = ["-log-level=err"];
    await using rollcall = await startMeshAgent({ flags });
    await using consul = await startMeshAgent({ implementation: "consul-1.16", flags });
    const comparison: Comparison = { rollcall, consul, counts: {}, unexplained: [] };
    const { counts, unexplained } = comparison;
    const random = new SimRandom(`config entries ${SEED}`);
    for (let set = 0; set < SETS && unexplained.length < 10; set++) {
      await compareSet(comparison, random.fork(String(set)));
      await Promise.all([rollcall, consul].map(deleteAll));
    }
    console.log(`${SETS} sets`, counts);
    expect(unexplained.join("\n")).toBe("");
    expect(counts["same success"]).toBeGreaterThan(SETS * 10);
    expect(counts["same refusal"]).toBeGreaterThan(SETS);
  },
);
