import { assert, expect, test } from "vitest";
import {
  PREVIOUS_VERSION,
  SYSTEM_METADATA,
  ZERO_INTENTION,
  type Command,
  type OpaqueRecord,
} from "../../model/index.ts";
import { MsgpackReader } from "../../encoding/msgpack/index.ts";
import { DisposableScope } from "../../platform/index.ts";
import type { KnownServer } from "../../rpc/index.ts";
import { kvs } from "../endpoints/testkit.ts";
import { FeatureGates, runsRollcall, trackUnprovenServers } from "./feature-gates.ts";
import {
  finishMigrationCommand,
  legacyIntentionCommand,
  Store,
  systemMetadataCommand,
} from "../state/index.ts";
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
  ["1.8.7", false, false, false],
  ["1.9.0", true, false, false],
  ["1.11.1", true, true, false],
  ["1.11.10", true, true, true],
  ["2.0.0", true, true, true],
])("compares the version %s by its numbers", (version, ...expected) => {
  const { gates } = gatesOf([server("a", version)]);
  const names = ["system metadata", "virtual IPs", "virtual IPs of terminating gateways"] as const;
  expect(names.map((name) => gates.isOpen(name))).toEqual(expected);
});

test("any Consul server keeps the gate of key TTLs closed", () => {
  expect(gatesOf([server("a", "1.22.0")]).gates.blockerOf("key TTL")).toBe("a-name");
  expect(gatesOf([server("a", "1.8.7", { pv: 1 })]).gates.isOpen("key TTL")).toBe(true);
});

test.each([
  ["Consul 1.8", server("a", "1.8.7"), false],
  ["Consul 1.16", server("a", "1.16.4"), true],
  ["Rollcall with the API of 1.8", server("a", "1.8.7", { pv: 1 }), true],
])("the gate of expressions in query templates beside %s", (_, other, isOpen) => {
  expect(gatesOf([other]).gates.isOpen("expressions in query templates")).toBe(isOpen);
});

test("commands have stamps only beside versions that were tested with them", () => {
  const isOpen = (version: string, Features = {}) =>
    gatesOf([server("a", version, Features)]).gates.isOpen("stamps");
  const versions = ["1.8.6", "1.8.7", "1.15.0", "1.16.4", "1.16.40", "1.22.0", "2.0.0"];
  expect(versions.filter((version) => isOpen(version))).toEqual(["1.8.7", "1.16.4"]);
  expect(isOpen("2.0.0", { pv: 1 })).toBe(true);
});

test("a Raft peer that gossip does not know keeps the gates closed", () => {
  expect(gatesOf([], ["own", "gone"]).gates.blockerOf("virtual IPs")).toBe("gone");
});

test("a gate stays open once the state uses it, and then names what an old Consul server lacks", () => {
  const old = server("a", "1.8.7");
  const { gates, store } = gatesOf([old]);
  expect(gates.featureMissingOn(old)).toBeUndefined();
  store.apply(1, systemMetadataCommand(SYSTEM_METADATA.virtualIps, "true"));
  expect(gates.isOpen("virtual IPs")).toBe(true);
  expect(gates.featureMissingOn(old)?.feature).toBe("system metadata");
  expect(gates.featureMissingOn(server("b", "1.8.7", { pv: 1 }))).toBeUndefined();
});

test.each([
  "config entries of Consul 1.16",
  "config entries after Consul 1.16",
  "unvalidated config entries",
  "templated policies",
] as const)("a server of Rollcall 1.3 that advertises Consul 1.8 opens the gate %s", (name) => {
  const blockerBeside = (Features: object) =>
    gatesOf([server("a", "1.8.7", Features)]).gates.blockerOf(name);
  expect([{}, { pv: 1 }].map(blockerBeside)).toEqual(["a-name", undefined]);
});

test("refuses a snapshot at which an old Consul server would stop", () => {
  const snapshot = new Store();
  const { gates } = gatesOf([server("a", "1.8.7")]);
  gates.requireRestorable(snapshot.view());
  snapshot.apply(1, systemMetadataCommand(SYSTEM_METADATA.virtualIps, "true"));
  expect(() => gates.requireRestorable(snapshot.view())).toThrow("a-name (Consul 1.8.7)");
});

test("intentions migrate when all servers have the tag ft_si", () => {
  const gatesBeside = (Features: object) => {
    const servers = () => [server("own", "1.16.4", { si: 1 }), server("a", "1.16.4", Features)];
    const options = { ownId: "own", servers, peerIds: () => [], isUnproven: () => false };
    return new FeatureGates({ ...options, store: new Store() });
  };
  expect(gatesBeside({ pv: 1 }).blockerOf("service-intentions")).toBe("a-name");
  expect(gatesBeside({ si: 1 }).isOpen("service-intentions")).toBe(true);
});

test("Consul 1.16 cannot join while the intentions table has permissions", () => {
  const { gates, store } = gatesOf([]);
  const Permissions = [{ Action: "allow", HTTP: null, JWT: null }] as const;
  store.apply(1, legacyIntentionCommand("create", { ...ZERO_INTENTION, ID: "a", Permissions }));
  const missingOn = (version: string) => gates.featureMissingOn(server("a", version))?.feature;
  expect(["1.8.7", "1.16.4"].map(missingOn)).toEqual([
    undefined,
    "permissions in the intentions table",
  ]);
  store.apply(2, finishMigrationCommand());
  expect(gates.featureMissingOn(server("a", "1.16.4", { si: 1 }))).toBeUndefined();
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
  ["mesh mesh (mesh)", "1.8.7", "1.16.4", upsert({ Kind: "mesh", Name: "mesh" })],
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
    expect(gates.isOpen(missing?.feature ?? "system metadata")).toBe(false);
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

/** The last type of record that Consul 1.8 knows. */
const FEDERATION_STATE = 30;
/** Leaders write system metadata before they use these tables. */
const AFTER_SYSTEM_METADATA = new Set([
  "virtualIps",
  "freeVirtualIps",
  "peerings",
  "trustBundles",
  "peeringSecrets",
  "resources",
]);
const LATER_TABLES = TABLE_NAMES.filter(
  (name) => (storedTable(name)?.code ?? 0) > FEDERATION_STATE && !AFTER_SYSTEM_METADATA.has(name),
);

test.each(LATER_TABLES)("a gate keeps the table %s from servers that lack it", (name) => {
  const old = server("a", "1.8.7");
  const { gates, store } = gatesOf([old]);
  const emptyMap = new MsgpackReader(Uint8Array.of(0x80));
  store.tables[name].put(storedTable(name)?.codec.read(emptyMap) as never);
  const missing = gates.featureMissingOn(old);
  assert(missing !== undefined, "no gate finds the record");
  const previous = server("b", "1.16.4", { pv: 1 }, PREVIOUS_VERSION);
  const isOpen = gatesOf([previous]).gates.isOpen(missing.feature);
  expect(isOpen, "beside the previous release").toBe(name === "systemMetadata");
});

test("a server that has never responded to this leader closes only gates that would stay open", () => {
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
    servers: () => [ROLLCALL, server("a", "1.8.6")],
    peerIds: () => consensus.members.map(({ id }) => id),
    isUnproven: trackUnprovenServers(consensus, new DisposableScope()),
  });
  notify();
  consensus.members = [member("own"), member("a")];
  notify();
  expect([gates.isOpen("stamps"), gates.isOpen("system metadata")]).toEqual([true, false]);
  responded.add("a");
  expect(gates.isOpen("stamps")).toBe(false);
  // The server may have responded to the previous leader.
  responded.clear();
  consensus.term = 3;
  notify();
  expect(gates.isOpen("stamps")).toBe(false);
});
