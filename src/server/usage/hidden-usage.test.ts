/**
 * A report tells a token nothing that it may not read. Two clusters differ only in what a random
 * policy hides, and both must give that token equal reports (noninterference: Goguen and Meseguer,
 * 1982). `SIZE` sets the number of policies.
 */
import { expect, test } from "vitest";
import {
  createAuthorizer,
  parsePolicy,
  policiesOfToken,
  type Authorizer,
} from "../../acl/index.ts";
import { RollcallError } from "../../errors/index.ts";
import {
  AclPolicy,
  DAY_MS,
  ZERO_TOKEN,
  zeroValue,
  type AclToken,
  type UsageRequest,
} from "../../model/index.ts";
import { SimRandom } from "../../platform/sim/index.ts";
import type { AccessContext } from "../access/index.ts";
import { requireUsageAccess } from "../access/usage.ts";
import { kvs, registration } from "../endpoints/testkit.ts";
import { aclCommand, Store } from "../state/index.ts";
import { buildReport, concerns } from "./build-report.ts";
import { UsageTable, type Row } from "./usage-table.ts";

const POLICIES = Number(process.env["SIZE"] ?? (process.env["FULL_SIZE"] === "1" ? 1000 : 30));
const NOW_MS = 1_700_000_000_000;
const NAMES = ["a", "ab", "b", "ba"];
const GROUPS = ["a/a/", "a/b/", "a/c", "b/a/", "b"];
const ACCESSORS = ["1", "2", "3"].map((digit) => `aaaaaaaa-0000-4000-8000-00000000000${digit}`);

const pick = <T>(random: SimRandom, items: readonly T[]): T =>
  items[random.between(0, items.length - 1)] as T;

function drawRules(random: SimRandom): string {
  const rules = new Map<string, string>();
  for (let count = random.between(2, 9); count > 0; count -= 1) {
    const resource = pick(random, ["service", "node", "key", "query"]);
    const names = resource === "key" ? ["", "a/", "a/b/x", ...GROUPS] : ["", "", ...NAMES];
    const levels = ["read", "read", "deny", resource === "key" ? "list" : "write"];
    rules.set(
      `${resource}${pick(random, ["", "_prefix", "_prefix"])} "${pick(random, names)}"`,
      pick(random, levels),
    );
  }
  const lines = [...rules].map(([name, level]) => `${name} { policy = "${level}" }`);
  return [...lines, random.chance(0.5) ? 'acl = "read"' : ""].join("\n");
}

/**
 * Returns the reports for all questions. With `isAltered`, each hidden name is another one, and
 * there are more hidden records and uses.
 */
function reportsOf(
  seed: number,
  authorizer: Authorizer,
  requiresKeyList: boolean,
  isAltered: boolean,
): string[] {
  const random = new SimRandom(`cluster ${seed}`);
  const keyAccess = requiresKeyList ? "list" : "read";
  const mayRead = (kind: "service" | "node" | "query" | "key", name: string): boolean =>
    kind === "key" && name.endsWith("/")
      ? authorizer.allowsPrefix("key", name, keyAccess)
      : authorizer.allows(kind, name, kind === "key" ? keyAccess : "read");
  const namesOf = (kind: string): readonly string[] => (kind === "key" ? GROUPS : NAMES);
  const hiddenOf = (kind: Parameters<typeof mayRead>[0]) =>
    namesOf(kind).filter((name) => !mayRead(kind, name));
  const draw = (kind: Parameters<typeof mayRead>[0]): string => {
    const [name, hidden] = [pick(random, namesOf(kind)), hiddenOf(kind)];
    return isAltered && hidden.includes(name) ? (hidden[0] ?? "") : name;
  };
  const readsAcl = authorizer.allows("acl", "", "read");
  const hidesTokens = isAltered && !readsAcl;

  const store = new Store();
  const apply = (command: Parameters<Store["apply"]>[1]) =>
    expect(store.apply(store.lastIndex + 1, command).kind).toBe("done");
  const register = (node: string, Service: string) =>
    apply({ type: "Register", body: registration(node, { service: { ID: Service, Service } }) });
  const tokens = ACCESSORS.map((AccessorID) => {
    const ServiceIdentities = [{ ServiceName: draw("service"), Datacenters: null }];
    return {
      ...ZERO_TOKEN,
      AccessorID,
      SecretID: AccessorID.replace("a", "b"),
      Description: hidesTokens ? "other" : "token",
      ServiceIdentities: hidesTokens ? null : ServiceIdentities,
    };
  });
  for (const token of tokens) apply(aclCommand.setToken(token));
  for (let count = 0; count < 5; count += 1) {
    const [Node, Service, group] = [pick(random, NAMES), draw("service"), draw("key")];
    register(Node, Service);
    apply(kvs("set", group.endsWith("/") ? `${group}x` : group));
  }
  for (const Service of isAltered ? hiddenOf("service") : []) register("a", Service);

  const rows = Array.from({ length: 12 }, (): Row => {
    const kind = pick(random, ["service", "service", "key", "query"] as const);
    const [accessor, lastMs] = [
      pick(random, ACCESSORS),
      NOW_MS - random.between(0, 45 * 24) * 3_600_000 - random.between(0, 999_999),
    ];
    const address = isAltered && !authorizer.allowsAll("node", "read") ? "10.0.0.2" : "10.0.0.1";
    const agent = random.chance(0.8) ? `node ${draw("node")}` : `address ${address}`;
    return {
      accessor: hidesTokens ? "other" : accessor,
      agent,
      subject: `${kind} ${draw(kind)}`,
      lastMs,
      days: 1n,
      isDns: false,
      watchRound: 0,
    };
  });
  // With `acl:read`, the caller may know when a token was used, whatever for.
  for (const kind of hidesTokens ? (["service", "key"] as const) : []) {
    for (const name of hiddenOf(kind)) {
      rows.push({ ...(rows[0] as Row), subject: `${kind} ${name}`, lastMs: NOW_MS });
    }
  }
  const servers = [{ name: draw("node"), problem: pick(random, ["", "", "is not responding"]) }];

  const questions: (readonly [UsageRequest["Question"], string])[] = [
    ["list", ""],
    ["list", "a/"],
    ["graph", ""],
    ["policy", "none"],
    ...NAMES.map((name) => ["service", name] as const),
    ...["", "a/", "a/b/x", ...GROUPS].map((name) => ["key", name] as const),
    ...ACCESSORS.map((name) => ["token", name] as const),
  ];
  return questions.map(([Question, Name]) => {
    const query = { Datacenter: "", Question, Name, Kinds: null, PeriodMs: 30 * DAY_MS };
    try {
      requireUsageAccess({ accessor: "caller", authorizer }, query, {
        requiresKeyList,
      } as AccessContext);
    } catch (error) {
      if (error instanceof RollcallError) return error.message;
      throw error;
    }
    const table = new UsageTable();
    for (const row of rows) if (concerns(query, row)) table.add(row);
    const sources = {
      table,
      servers,
      gaps: [],
      listingsSinceMs: 0,
      recordedSinceMs: 0,
      nowMs: NOW_MS,
      hasOtherDatacenters: false,
      requiresKeyList,
      authorizerOf: (token: AclToken) =>
        createAuthorizer(policiesOfToken(store.view().acl, token, "dc1"), "deny"),
    };
    const steps = buildReport(query, { ...sources, view: () => store.view() }, authorizer);
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) {
        return `${Question} ${Name}: ${JSON.stringify(step.value, (_, value: unknown) => (typeof value === "bigint" ? `${value}` : value))}`;
      }
    }
  });
}

test(
  `for ${POLICIES} random policies, hidden records and uses change no report`,
  { tags: "ci" },
  () => {
    let useCount = 0;
    for (let seed = 1; seed <= POLICIES; seed += 1) {
      const random = new SimRandom(seed);
      const rules = drawRules(random);
      const authorizer = createAuthorizer(
        [{ id: "p", name: "p", rules: parsePolicy(rules) }],
        random.chance(0.2) ? "allow" : "deny",
      );
      const requiresKeyList = random.chance(0.3);
      const reports = reportsOf(seed, authorizer, requiresKeyList, false);
      expect(reportsOf(seed, authorizer, requiresKeyList, true), `${seed}: ${rules}`).toEqual(
        reports,
      );
      useCount += reports.join().split('"Via"').length - 1;
    }
    // Empty reports would pass the check.
    expect(useCount).toBeGreaterThan(3 * POLICIES);
  },
);

test("an unknown question, which only port 8300 can carry, needs acl:read", () => {
  const caller = { accessor: "caller", authorizer: createAuthorizer([], "deny") };
  const query = { Datacenter: "", Question: "copy", Name: "", Kinds: null, PeriodMs: 1 };
  expect(() => requireUsageAccess(caller, query as UsageRequest, {} as AccessContext)).toThrow(
    "acl:read",
  );
});

test("a policy without tokens is unknown if there are other datacenters", () => {
  const store = new Store();
  const ID = ACCESSORS[0] ?? "";
  store.apply(1, aclCommand.setPolicy({ ...zeroValue(AclPolicy), ID, Name: "p" }));
  const query = { Datacenter: "", Question: "policy", Name: ID, Kinds: null, PeriodMs: 1 } as const;
  const verdicts = [false, true].map((hasOtherDatacenters) => {
    const sources = { table: new UsageTable(), servers: [], gaps: [], hasOtherDatacenters };
    const times = { listingsSinceMs: 0, recordedSinceMs: 0, nowMs: NOW_MS };
    const access = { requiresKeyList: false, authorizerOf: () => undefined };
    const view = () => store.view();
    const steps = buildReport(query, { ...sources, ...times, ...access, view }, undefined);
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value.Verdicts?.[0]?.Verdict;
    }
  });
  expect(verdicts).toEqual(["unused", "unknown"]);
});
