/**
 * Each query parameter and request header of Consul 1.16.4, for each operation, is in one of three
 * classes. It is refused, it is harmless for a reason, or it has an effect: two requests that
 * differ only in it get different results.
 *
 * @module-tag ci
 */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { fakeAgent, META, requestText, startTestServer } from "../../http/testkit.ts";
import { usageOf } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import {
  findOperation,
  startParameterFixture,
  type OperationName,
  type ParameterFixture,
  type Variation,
} from "./testkit.ts";

interface Pair {
  readonly operation: OperationName;
  readonly name: string;
}
const titleOf = ({ operation, name }: Pair): string => `${operation} ${name}`;
const lines = (text: string): string[] =>
  text
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "" && !line.startsWith("#"));
const testdata = (name: string): string[] =>
  lines(readFileSync(new URL(`testdata/${name}`, import.meta.url), "utf8"));

const PAIRS: readonly Pair[] = testdata("consul-1.16-parameters.txt").flatMap((line) => {
  const [operation = "", names = ""] = line.split(": ");
  return names.split(" ").flatMap((name) => (name === "" ? [] : [{ operation, name }]));
});

/** Matches `operation name`. */
const rule = (operations: string, names: string): RegExp =>
  new RegExp(`^(?=.*(${operations})).* (${names.replaceAll(" ", "|")})$`);

const TOKEN = "token X-Consul-Token Authorization";
const DC = "dc datacenter";
const STALE = "stale max_stale";
const BLOCKING = "index wait";
const CACHE = "cached Cache-Control";
const READ = `consistent leader filter ${STALE} ${BLOCKING} ${CACHE}`;
const SCOPE = "ns partition X-Consul-Namespace X-Consul-Partition authmethod-ns";
/** The agent of this test has no metrics backend. */
const UNSUPPORTED = "metrics-proxy|ui/(gateway-[a-z-]+|service-topology)";

const REFUSED: readonly RegExp[] = [
  rule(UNSUPPORTED, ".*"),
  rule("", SCOPE),
  rule("agent/connect/ca", DC),
  rule("agent/members", "segment"),
  rule("(PUT|POST|DELETE) /v1/operator/keyring", "local-only"),
];

const CACHED =
  "catalog/(datacenters|services|service/|connect/)|health/(service|connect|ingress)/|discovery-chain|intentions/match|/query/";
const FILTERED =
  "agent/(checks|services|members)|catalog/(nodes|services|service/|connect/|node/|node-services)|/v1/health|/config/|intentions |ui/(nodes|services)";

/**
 * The first rule that matches applies. Consul, too, gives the same result with and without these.
 */
const HARMLESS: readonly (readonly [rule: RegExp, reason: string])[] = [
  [rule("(PUT|DELETE) /v1/kv|session/renew", `keys ${READ}`), "a write has no options of reads"],
  [rule("PUT /v1/snapshot", "stale"), "only the leader restores"],
  [rule("/v1/peering", STALE), "only the leader knows the state of a stream"],
  [rule("/status/", `${TOKEN} ${READ}`), "every server responds, to every caller"],
  [rule("catalog/datacenters", `consistent leader ${STALE}`), "every server responds"],
  [rule("agent/connect/ca", `consistent leader filter ${STALE} ${CACHE}`), "always from the agent"],
  [rule("ca/roots|acl/replication", TOKEN), "the result is public"],
  [rule("acl/replication", `near X-Forwarded-For ${READ}`), "the leader's status, not a query"],
  [rule("^GET /v1/agent/service/", "index"), "the agent blocks by hash"],
  [
    rule(
      "operator/(autopilot|raft)|ca/configuration|intentions/check|catalog-overview|/txn|GET /v1/query/",
      BLOCKING,
    ),
    "the result has no index",
  ],
  [rule("autopilot/(health|state)", "consistent"), "the health is not in the Raft log"],
  [rule("^(?!GET /v1/(catalog|health))", "leader"), "discovery_max_stale does not apply"],
  [rule(`^(?!.*(${CACHED}))`, CACHE), "the result is never cached"],
  [rule(`^(?!.*(${FILTERED}))`, "filter"), "the result has no selectors"],
  [rule("/catalog/|/v1/health/", "X-Forwarded-For"), "only prepared queries have near=_ip"],
  [
    rule("catalog/connect|health/ingress", "tag"),
    "the tags of a gateway or proxy do not select it",
  ],
];

type Class = "refused" | "harmless" | "effect";
function classOf(pair: Pair): Class {
  if (REFUSED.some((pattern) => pattern.test(titleOf(pair)))) return "refused";
  return HARMLESS.some(([pattern]) => pattern.test(titleOf(pair))) ? "harmless" : "effect";
}

/** A request without a parameter, and what changes with it. */
interface Probe {
  readonly value: string;
  /**
   * `+`: the pattern matches only with the parameter. `-`: only without it, and the request with it
   * succeeds.
   */
  readonly sign: "+" | "-";
  readonly pattern: RegExp;
  readonly base?: Variation;
  /** A request whose response is compared instead. */
  readonly read?: string | undefined;
  /** A request that precedes both. */
  readonly reset?: string | undefined;
}

const isHeader = (name: string): boolean => /^[A-Z]/.test(name);
const withParameter = (base: Variation, name: string, value: string): Variation =>
  isHeader(name)
    ? { ...base, headers: { ...base.headers, [name]: value } }
    : {
        ...base,
        query: `${name}=${encodeURIComponent(value).replace("%24", "$")}&${base.query ?? ""}`,
      };

const anonymous = (value: string, pattern: RegExp): Probe => ({
  value,
  sign: "+",
  pattern,
  base: { isAnonymous: true },
});
const UNKNOWN_TOKEN = /ACL not found/;
/** This operation gives the same error without a token. */
const OF_OWN_TOKEN = rule("token/self", TOKEN);
/** The agent refuses these without a token, before it looks for the datacenter. */
const NEEDS_TOKEN = rule("logout", DC);
const withKnownToken = ({ value }: Probe): Probe =>
  anonymous(value.replace("unknown", "root"), /^(?!.*ACL not found)/s);
const NO_LEADER = /No cluster leader|leadership lost|not the leader/;
const withoutLeader = (value: string, query: string): Probe => ({
  value,
  sign: "-",
  pattern: NO_LEADER,
  base: { query },
});

/**
 * The parameters that many operations have, by the state of the cluster in which they have their
 * effect.
 */
const COMMON = {
  healthy: {
    dc: anonymous("nowhere", /No path to datacenter/),
    datacenter: anonymous("nowhere", /No path to datacenter/),
    token: anonymous("unknown", UNKNOWN_TOKEN),
    "X-Consul-Token": anonymous("unknown", UNKNOWN_TOKEN),
    Authorization: anonymous("Bearer unknown", UNKNOWN_TOKEN),
  },
  blocking: {
    index: {
      value: "$index",
      sign: "+",
      pattern: /^(200|404) after 3s/,
      base: { query: "wait=3s" },
    },
    wait: {
      value: "3s",
      sign: "+",
      pattern: /^(200|404) after 3s/,
      base: { query: "wait=9s&index=$index&hash=$hash" },
    },
    hash: { value: "$hash", sign: "+", pattern: /^200 after 3s/, base: { query: "wait=3s" } },
  },
  isolated: { consistent: { value: "", sign: "+", pattern: NO_LEADER, base: { query: "leader" } } },
  leaderless: {
    stale: withoutLeader("", "leader"),
    max_stale: withoutLeader("1h", "leader"),
    leader: { value: "", sign: "+", pattern: NO_LEADER },
    cached: { value: "", sign: "+", pattern: /^200[^]*X-Cache: HIT/, base: { query: "leader" } },
    "Cache-Control": {
      value: "max-age=1",
      sign: "+",
      pattern: /^(?!.*X-Cache: HIT)/s,
      base: { query: "cached&leader" },
    },
  },
} as const satisfies Record<string, Record<string, Probe>>;

/** Lines of testdata/parameter-effects.txt. */
const OWN = testdata("parameter-effects.txt").map((line) => {
  const [request = "", given = "", effect = "", read, reset] = line.split(/ {2,}/);
  const [operation = "", suffix] = request.split(/(?<=^\S+ \S+) /);
  const [name = "", value = ""] = given.split(/=(.*)/s);
  const sign = effect.startsWith("+") ? "+" : "-";
  const pattern = new RegExp(effect.slice(1), "s");
  const probe: Probe = { value, sign, pattern, base: { suffix }, read, reset };
  return { operation, name, probe };
});

/**
 * Their effects need gossip, a log, distances or datacenters, which have their own tests. Here
 * fakes record their arguments.
 */
const PASSED_ON = lines(`
  PUT /v1/agent/force-leave/ prune "prune":true
  PUT /v1/agent/force-leave/ wan "pools":"wan"
  GET /v1/agent/monitor logjson "json":true
  GET /v1/agent/monitor loglevel=debug "level":"debug"
  GET /v1/operator/keyring relay-factor=2 "relayFactor":2
  PUT /v1/operator/keyring relay-factor=2 "relayFactor":2
  POST /v1/operator/keyring relay-factor=2 "relayFactor":2
  DELETE /v1/operator/keyring relay-factor=2 "relayFactor":2
  GET /v1/operator/usage global "Datacenter":"dc2"
  GET /v1/query/ near=n2 "Node":"n2"
  GET /v1/query/ X-Forwarded-For=10.9.9.9 "Ip":"10.9.9.9"
`).map((line) => {
  const [method = "", path = "", given = "", argument = ""] = line.split(" ");
  const [name = "", value = ""] = given.split("=");
  return { operation: `${method} ${path}`, name, value, method, path, argument };
});

const EFFECTS = PAIRS.filter((pair) => classOf(pair) === "effect");

test("each parameter that is neither refused nor harmless has one probe, and each rule applies", () => {
  const common = Object.values(COMMON).flatMap((probes) => Object.keys(probes));
  const expected = EFFECTS.filter(({ name }) => !common.includes(name)).map(titleOf);
  expect([...OWN, ...PASSED_ON].map(titleOf).toSorted()).toEqual(expected.toSorted());
  const titles = PAIRS.map(titleOf);
  const rules = [...REFUSED, ...HARMLESS.map(([pattern]) => pattern)];
  const applied = new Set(titles.map((title) => rules.find((pattern) => pattern.test(title))));
  expect(rules.filter((pattern) => !applied.has(pattern))).toEqual([]);
});

test("the route table declares each query parameter that has an effect", () => {
  const undeclared = EFFECTS.filter(({ operation, name }) => {
    const declared = findOperation(operation)?.query ?? {};
    return !isHeader(name) && !(name.replace(/^datacenter$/, "dc") in declared);
  });
  expect(undeclared.map(titleOf)).toEqual([]);
});

test.each(PASSED_ON)("$operation passes $name on", async (row) => {
  const calls: unknown[] = [];
  const platform = simPlatform({ seed: 1 });
  await using server = await startTestServer({
    platform,
    agent: fakeAgent({
      forceLeave: async (...args) => void calls.push(args),
      keyring: async (args) => (calls.push(args), []),
    }),
    handlers: {
      "Catalog.ListDatacenters": () => ["dc1", "dc2"],
      "Operator.Usage": () => ({ value: { Usage: usageOf(0, []) }, meta: META }),
    },
    logs: { subscribe: (args) => (calls.push(args), { [Symbol.dispose]: () => {} }) },
  });
  const isPassed = async ({ query = "", headers = {} }: Variation): Promise<boolean> => {
    const path = `${row.path.replace(/\/$/, "/x/execute")}?${query}`;
    await server.exchange(requestText({ ...row, path, headers, body: "{}" }), () => true);
    return JSON.stringify([calls, server.delegate.calls]).includes(row.argument);
  };
  expect(await isPassed({})).toBe(false);
  expect(await isPassed(withParameter({}, row.name, row.value))).toBe(true);
});

// The tests change the cluster, in this order.
describe("in a cluster", { shuffle: false }, () => {
  let fixture: ParameterFixture;
  beforeAll(async () => {
    fixture = await startParameterFixture();
  });
  afterAll(() => fixture[Symbol.asyncDispose]());
  const until = <T>(work: Promise<T>): Promise<T> => fixture.cluster.clock.until(work);

  function describeFailure({ sign, pattern }: Probe, without: string, changed: string): string[] {
    const isShown =
      sign === "+"
        ? pattern.test(changed) && !pattern.test(without)
        : pattern.test(without) && !pattern.test(changed) && /^(200|404|429)/.test(changed);
    const brief = (text: string): string =>
      text
        .replace(/^[\w-]+: .*\n/gm, "")
        .replaceAll("\n", " ")
        .slice(0, 200);
    return isShown ? [] : [`without: ${brief(without)} with: ${brief(changed)}`];
  }

  /** Sends all requests at the same virtual time. Returns the parameters without an effect. */
  async function probeAll(probes: Readonly<Record<string, Probe>>): Promise<string[]> {
    const failures = EFFECTS.map(async (pair) => {
      const { operation, name } = pair;
      const common = probes[name];
      if (common === undefined) return [];
      const probe = OF_OWN_TOKEN.test(titleOf(pair)) ? withKnownToken(common) : common;
      const first = probes === COMMON.blocking ? await fixture.send(operation) : "";
      // Changes in the background do not reach this index. That of events has no order.
      const index = operation.includes("/event/") ? /Index: (\d+)/.exec(first)?.[1] : "1000000";
      const fill = (text = ""): string =>
        text
          .replace("$index", index ?? "")
          .replace("$hash", /X-Consul-Contenthash: (\w+)/i.exec(first)?.[1] ?? "");
      const caller = NEEDS_TOKEN.test(titleOf(pair)) ? { isAnonymous: false } : {};
      const base = { ...probe.base, ...caller, query: fill(probe.base?.query) };
      const [without, changed] = await Promise.all([
        fixture.send(operation, base),
        fixture.send(operation, withParameter(base, name, fill(probe.value))),
      ]);
      return describeFailure(probe, without, changed).map((text) => `${titleOf(pair)}: ${text}`);
    });
    return (await until(Promise.all(failures))).flat();
  }

  test("refused parameters fail the request", async () => {
    for (const pair of PAIRS.filter((one) => classOf(one) === "refused")) {
      const response = await until(fixture.send(pair.operation, withParameter({}, pair.name, "1")));
      const expected =
        findOperation(pair.operation) === undefined
          ? /^404/
          : /^400.*(Invalid (query parameter|header|use)|own datacenter|endpoint is not supported)|^404.*not enabled|^500.*not supported/s;
      expect(response, titleOf(pair)).toMatch(expected);
    }
  });

  test("the datacenter and the token have an effect", async () => {
    expect(await probeAll(COMMON.healthy)).toEqual([]);
  });

  test("queries block", async () => {
    expect(await probeAll(COMMON.blocking)).toEqual([]);
  });

  test.each(OWN)("$operation: $name has an effect", async ({ operation, name, probe }) => {
    const { base = {}, value, read, reset } = probe;
    const send = async (variation: Variation): Promise<string> => {
      if (reset !== undefined) await fixture.run(reset);
      const response = await until(fixture.send(operation, variation));
      return read === undefined ? response : `200 ${await fixture.run(read)}`;
    };
    const without = await send(base);
    const changed = await send(withParameter(base, name, value));
    expect(describeFailure(probe, without, changed)).toEqual([]);
  });

  describe("after a partition", () => {
    beforeAll(async () => {
      const { cluster, leader } = fixture;
      // Fills the cache for the test without a leader.
      const cached = EFFECTS.filter(({ name }) => name === "cached");
      await until(
        Promise.all(cached.map((one) => fixture.send(one.operation, { query: "cached&leader" }))),
      );
      const others = cluster.agents.filter((agent) => agent !== leader).map(({ host }) => host);
      cluster.network.links.partition([leader.host], others);
    });

    test("an isolated leader fails only consistent reads", async () => {
      expect(await probeAll(COMMON.isolated)).toEqual([]);
    });

    test("without a leader, only stale and cached reads succeed", { tags: "ci" }, async () => {
      // The queries that refresh the cache have ended by then.
      await fixture.cluster.clock.run(11 * 60_000);
      expect(await probeAll(COMMON.leaderless)).toEqual([]);
    });
  });
});
