/**
 * Replays the recorded HTTP requests against Rollcall agents, and compares status, headers and body
 * with Consul's recorded responses, except for values that vary. Cases run in the recorded order,
 * since some depend on earlier ones. fixture-exclusions.ts lists the excluded cases with their
 * reasons.
 *
 * Each request is sent to two agents at the same time: one follows Consul 1.8, the other the latest
 * Consul, whose differences api-differences.ts lists.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  CHANGED,
  changedResponse,
  newFields,
  withNewText,
  withoutNewHeaders,
} from "./api-differences.ts";
import { EXTRA_REQUESTS, TESTED_ELSEWHERE } from "./extra-requests.ts";
import {
  EXCLUDED_CASES,
  EXCLUDED_PARTS,
  findExclusion,
  excludedPartsOf,
} from "./fixture-exclusions.ts";
import {
  normalizeBoth,
  FIXTURE_CASES,
  Replay,
  startReplayAgent,
  type Fixture,
  type ReplayResult,
  type ReplayAgent,
} from "./fixture-replay.ts";
import { OpenApiConformance } from "./openapi-conformance.ts";
import { eventually, http } from "../harness/index.ts";

const GENERATIONS = ["1.8", "current"] as const;
type Generation = (typeof GENERATIONS)[number];

/**
 * The changed settings of the Rollcall agent for each recorded agent. The recorded agent `c` is a
 * client; a server replaces it, for the cases in which both respond alike.
 */
const REPLAY_AGENTS: Readonly<Record<string, object>> = {
  a: {},
  e: {},
  // Without ACLs, so only for requests that ACLs allow.
  d: { acl: {} },
  c: { server: true, bootstrap: true, retry_join: [] },
};

/** A node in the recorded catalog, besides that of the agent. */
const OTHER_NODE = {
  ID: "33333333-3333-4333-8333-333333333333",
  Node: "node-c",
  Address: "127.0.0.23",
  TaggedAddresses: {
    lan: "127.0.0.23",
    lan_ipv4: "127.0.0.23",
    wan: "127.0.0.23",
    wan_ipv4: "127.0.0.23",
  },
  NodeMeta: { "consul-network-segment": "" },
  Check: {
    CheckID: "serfHealth",
    Name: "Serf Health Status",
    Status: "passing",
    Output: "Agent alive and reachable",
  },
};

const nameOf = ({ group, id, title }: Fixture): string => `${group}/${id}: ${title}`;
const withNames = (fixtures: readonly Fixture[]): Array<readonly [string, Fixture]> =>
  fixtures.map((fixture) => [nameOf(fixture), fixture] as const);
const hasReplayAgent = ({ agent }: Fixture): boolean => REPLAY_AGENTS[agent] !== undefined;

const included = FIXTURE_CASES.filter((fixture) => findExclusion(fixture) === undefined);
const excluded = FIXTURE_CASES.filter((fixture) => findExclusion(fixture) !== undefined);

const agents: ReplayAgent[] = [];
const replays: Readonly<Record<Generation, Map<string, Replay>>> = {
  "1.8": new Map(),
  current: new Map(),
};

beforeAll(async () => {
  await Promise.all(GENERATIONS.map(startAgents));
});

async function startAgents(generation: Generation): Promise<void> {
  for (const [name, config] of Object.entries(REPLAY_AGENTS)) {
    const agent = await startReplayAgent(name, {
      ...config,
      api_compatibility: generation,
    });
    agents.push(agent);
    replays[generation].set(name, new Replay(agent));
  }
  const body = JSON.stringify(OTHER_NODE);
  const address = replays[generation].get("a")?.host ?? "";
  const registered = await http(address, "/v1/catalog/register", { method: "PUT", body });
  expect(registered.status).toBe(200);
  await updateCoordinate(address, OTHER_NODE.Node);
}
afterAll(async () => {
  for (const each of Object.values(replays).flatMap((byName) => [...byName.values()])) {
    each[Symbol.dispose]();
  }
  for (const agent of agents) await agent[Symbol.asyncDispose]();
});

/**
 * Sends the coordinate of a node, and waits until it is stored: the leader writes coordinates in
 * batches.
 */
async function updateCoordinate(address: string, Node: string): Promise<void> {
  const Coord = { Vec: [0, 0, 0, 0, 0, 0, 0, 0], Error: 1.5, Adjustment: 0, Height: 0.00001 };
  const body = JSON.stringify({ Node, Coord });
  await http(address, "/v1/coordinate/update", { method: "PUT", body });
  await eventually(
    "the coordinate is stored",
    () => http(address, `/v1/coordinate/node/${Node}`),
    ({ status }) => status === 200,
  );
}

function replay(fixture: Fixture, generation: Generation): Promise<ReplayResult> {
  const agentReplay = replays[generation].get(fixture.agent);
  if (agentReplay === undefined) throw new Error(`no agent replays ${fixture.agent}`);
  return agentReplay.run(fixture);
}

function isSame(replayed: ReplayResult): boolean {
  const { ours, recorded } = normalizeBoth(replayed);
  return JSON.stringify(ours) === JSON.stringify(recorded);
}

describe("responds as recorded", () => {
  test.each(withNames(included))("%s", async (_, fixture) => {
    const [replayed, current] = await Promise.all([
      replay(fixture, "1.8"),
      replay(fixture, "current"),
    ]);
    const parts = excludedPartsOf(fixture);
    const { ours, recorded } = normalizeBoth(replayed, parts);
    expect(ours).toEqual(recorded);
    if (parts.length > 0) expect(isSame(replayed)).toBe(false);
    expectListedDifferences(fixture, current, parts);
  });
});

/** Compares a response of an agent that follows the latest Consul. */
function expectListedDifferences(
  fixture: Fixture,
  replayed: ReplayResult,
  parts: readonly string[],
): void {
  const ours = withoutNewHeaders(replayed.ours);
  const changed = changedResponse(fixture);
  if (changed !== undefined) {
    expect(`${ours.status} ${ours.body}`.slice(0, changed.length)).toBe(changed);
    return;
  }
  const recorded = withNewText(replayed.recorded);
  const added = newFields(ours, recorded);
  const compared = normalizeBoth({ ...replayed, ours, recorded }, [...parts, ...added]);
  expect(compared.ours, 'api_compatibility = "current"').toEqual(compared.recorded);
}

describe("conforms to /v1/openapi.json", () => {
  let openApi: OpenApiConformance;
  beforeAll(async () => {
    const address = replays.current.get("a")?.host ?? "";
    openApi = new OpenApiConformance((await http(address, "/v1/openapi.json")).json());
    for (const [method, path, body] of EXTRA_REQUESTS) {
      await replays.current.get("a")?.request(method, path, body);
    }
    const intention = { SourceName: "web", DestinationName: "fx", Action: "allow" };
    const created = await replays.current
      .get("a")
      ?.request("POST", "/v1/connect/intentions", intention);
    const { ID } = JSON.parse(created?.body ?? "{}") as { readonly ID?: string };
    for (const method of ["GET", "PUT", "DELETE"]) {
      const body = method === "PUT" ? intention : undefined;
      await replays.current.get("a")?.request(method, `/v1/connect/intentions/${ID}`, body);
    }
    const names = "source=api&destination=fx";
    for (const method of ["PUT", "GET", "DELETE"]) {
      const body = method === "PUT" ? { Action: "allow" } : undefined;
      const path = `/v1/connect/intentions/exact?${names}`;
      await replays.current.get("a")?.request(method, path, body);
    }
  });

  test("the document declares the status, headers and body of every response", () => {
    const violations = [...replays.current.values()]
      .flatMap(({ exchanges }) => exchanges)
      .flatMap(({ method, path, response }) =>
        openApi
          .findViolations(method, path, response)
          .map((violation) => `${method} ${path}: ${violation}`),
      );
    expect(violations).toEqual([]);
  });

  test("every operation with a JSON response was checked", () => {
    const unchecked = openApi.jsonOperations.filter(
      (operation) =>
        // interop/consul-1.8/acl-fixtures.test.ts checks them.
        !operation.includes("/acl/") &&
        !openApi.checked.has(`${operation} 200`) &&
        !TESTED_ELSEWHERE.has(operation),
    );
    expect(unchecked).toEqual([]);
  });
});

describe("exclusions", () => {
  test("every entry matches a case, and no case has two entries", () => {
    const patterns = [
      ...EXCLUDED_CASES.flatMap(({ cases }) => cases),
      ...EXCLUDED_PARTS.map(({ of }) => of),
      ...CHANGED,
    ];
    const known = new Set(
      FIXTURE_CASES.flatMap(({ group, id }) => [`${group}/*`, `${group}/${id}`]),
    );
    expect(patterns.filter((pattern) => !known.has(pattern))).toEqual([]);
    expect(patterns).toHaveLength(new Set(patterns).size);
  });

  test.each(withNames(excluded.filter(hasReplayAgent)))("%s still differs", async (_, fixture) => {
    const passes = await replay(fixture, "1.8").then(
      isSame,
      // A setup request returned no value for a later one.
      () => false,
    );
    const isChance = findExclusion(fixture)?.byGroup === true && fixture.response.status >= 400;
    if (!isChance) expect(passes).toBe(false);
  });
});
