import { expect, test } from "vitest";
import { type Command, type OpaqueRecord } from "../../model/index.ts";
import { DisposableScope } from "../../platform/index.ts";
import type { KnownServer } from "../../rpc/index.ts";
import { kvs } from "../endpoints/testkit.ts";
import { FeatureGates, runsRollcall, trackUnprovenServers } from "./feature-gates.ts";
import { Store } from "../state/index.ts";
import { storedTable, TABLE_NAMES } from "../state/tables.ts";

const server = (id: string, Version: string, Features = {}, RollcallVersion?: string) =>
  ({ id, name: `${id}-name`, tags: { Version, Features, RollcallVersion } }) as KnownServer;
const ROLLCALL = server("own", "1.16.4", { pv: 1 }, "9.0.0");

function gatesOf(others: readonly KnownServer[], peerIds: readonly string[] = []) {
  const store = new Store();
  const servers = () => [ROLLCALL, ...others];
  const options = { store, ownId: "own", servers, peerIds: () => peerIds, isUnproven: () => false };
  return { store, gates: new FeatureGates(options) };
}

test.each([
  ["1.16.4", false, false],
  ["1.17.0", true, false],
  ["1.21.10", true, false],
  ["1.100.0", true, true],
  ["2.0.0", true, true],
])("compares the version %s by its numbers", (version, ...expected) => {
  const { gates } = gatesOf([server("a", version)]);
  const names = ["templated policies", "config entries after Consul 1.16"] as const;
  expect(names.map((name) => gates.isOpen(name))).toEqual(expected);
});

test("any Consul server keeps the gate of key TTLs closed", () => {
  expect(gatesOf([server("a", "1.22.0")]).gates.blockerOf("key TTL")).toBe("a-name");
  expect(gatesOf([server("a", "1.16.4", { pv: 1 })]).gates.isOpen("key TTL")).toBe(true);
});

test("Consul and Rollcall 3.0.0 keep the gate of purges closed", () => {
  const blockerBeside = (Features: object) =>
    gatesOf([server("a", "1.16.4", Features)]).gates.blockerOf("purges");
  const features = [{}, { pv: 1 }, { pv: 1, hp: 1 }];
  expect(features.map(blockerBeside)).toEqual(["a-name", "a-name", undefined]);
});

test("only Rollcall 3.0.0 keeps the gate of long source names closed", () => {
  const isOpen = (Features: object) =>
    gatesOf([server("a", "1.16.4", Features)]).gates.isOpen("long source names");
  expect([{}, { pv: 1 }, { pv: 1, hp: 1 }].map(isOpen)).toEqual([true, false, true]);
});

test("commands have stamps only beside versions that were tested with them", () => {
  const isOpen = (version: string, Features = {}) =>
    gatesOf([server("a", version, Features)]).gates.isOpen("stamps");
  const versions = ["1.16.3", "1.16.4", "1.16.40", "1.22.0", "2.0.0"];
  expect(versions.filter((version) => isOpen(version))).toEqual(["1.16.4"]);
  expect(isOpen("2.0.0", { pv: 1 })).toBe(true);
});

test("a Raft peer that gossip does not know keeps the gates closed", () => {
  expect(gatesOf([], ["own", "gone"]).gates.blockerOf("key TTL")).toBe("gone");
});

test.each([
  "config entries after Consul 1.16",
  "unvalidated config entries",
  "templated policies",
] as const)("a server of Rollcall, which advertises Consul 1.16, opens the gate %s", (name) => {
  const blockerBeside = (Features: object) =>
    gatesOf([server("a", "1.16.4", Features)]).gates.blockerOf(name);
  expect([{}, { pv: 1 }].map(blockerBeside)).toEqual(["a-name", undefined]);
});

const upsert = (Entry: OpaqueRecord): Command => ({
  type: "ConfigEntry",
  body: { Datacenter: "", Op: "upsert", Entry },
});
const withHeader = (Header: OpaqueRecord): Command =>
  upsert({
    Kind: "service-intentions",
    Name: "db",
    Sources: [{ Name: "web", Permissions: [{ Action: "deny", HTTP: { Header: [Header] } }] }],
  });
const TemplatedPolicies = [{ TemplateName: "builtin/dns" }];

test.each<[record: string, refused: string, accepted: string | undefined, ...Command[]]>([
  ["service-intentions db (Contains)", "1.16.4", "1.22.0", withHeader({ Contains: "ops" })],
  ["service-intentions db (IgnoreCase)", "1.16.4", "1.22.0", withHeader({ IgnoreCase: true })],
  [
    "file-system-certificate a (file-system-certificate)",
    "1.16.4",
    "1.22.0",
    upsert({ Kind: "file-system-certificate", Name: "a" }),
  ],
  [
    "token a (TemplatedPolicies)",
    "1.16.4",
    "1.17.0",
    {
      type: "ACLTokenSet",
      body: { Tokens: [{ AccessorID: "a", SecretID: "s", TemplatedPolicies }] },
    },
  ],
  [
    "role r (TemplatedPolicies)",
    "1.16.4",
    "1.17.0",
    { type: "ACLRoleSet", body: { Roles: [{ ID: "a", Name: "r", TemplatedPolicies }] } },
  ],
  [
    "binding rule a (BindType policy)",
    "1.16.4",
    "1.17.0",
    { type: "ACLAuthMethodSet", body: { AuthMethods: [{ Name: "m", Type: "jwt" }] } },
    {
      type: "ACLBindingRuleSet",
      body: { BindingRules: [{ ID: "a", AuthMethod: "m", BindType: "policy" }] },
    },
  ],
  ['keys with a TTL, such as "k"', "1.22.0", undefined, kvs("set", "k", { ExpiresAt: 1 })],
])(
  "%s keeps Consul %s from joining, and from restoring",
  (record, refused, accepted, ...commands) => {
    const old = server("a", refused);
    const { gates, store } = gatesOf([old]);
    expect(gates.featureMissingOn(old)).toBeUndefined();
    for (const command of commands) store.apply(store.lastIndex + 1, command);
    const missing = gates.featureMissingOn(old);
    expect(missing?.record).toBe(record);
    expect(gates.isOpen(missing?.feature ?? "stamps")).toBe(false);
    expect(() => gatesOf([old]).gates.requireRestorable(store.view())).toThrow(record);
    expect(gates.featureMissingOn(accepted ? server("b", accepted) : ROLLCALL)).toBeUndefined();
  },
);

test.each([
  ["Consul", server("a", "1.16.4"), false],
  ["Rollcall", server("a", "1.16.4", { pv: 1 }), true],
  ["a server that gossip does not know", undefined, false],
])("asks %s for a read index only if it has the method", (_, leader, expected) => {
  expect(runsRollcall(leader)).toBe(expected);
});

/** The highest type of a record that Consul 1.16 knows. */
const LAST_CONSUL_TYPE = 43;

test("Consul 1.16 knows the records of all tables, so no table needs a gate", () => {
  const later = TABLE_NAMES.filter((name) => (storedTable(name)?.code ?? 0) > LAST_CONSUL_TYPE);
  expect(later).toEqual([]);
});

test("a server that has never responded to this leader closes no gate", () => {
  const responded = new Set<string>();
  const member = (id: string) => ({ id, address: "", isVoter: false });
  let notify = (): void => {};
  const consensus = {
    isLeader: true,
    term: 2,
    members: [member("own")],
    lastResponseMs: (id: string) => (responded.has(id) ? 0 : Infinity),
    subscribe: (listener: () => void) => {
      notify = listener;
      return { [Symbol.dispose]: () => {} };
    },
  };
  const gates = new FeatureGates({
    store: new Store(),
    ownId: "own",
    servers: () => [ROLLCALL, server("a", "1.16.3")],
    peerIds: () => consensus.members.map(({ id }) => id),
    isUnproven: trackUnprovenServers(consensus, new DisposableScope()),
  });
  notify();
  consensus.members = [member("own"), member("a")];
  notify();
  expect(gates.isOpen("stamps")).toBe(true);
  responded.add("a");
  expect(gates.isOpen("stamps")).toBe(false);
  // The server may have responded to the previous leader.
  responded.clear();
  consensus.term = 3;
  notify();
  expect(gates.isOpen("stamps")).toBe(false);
});
