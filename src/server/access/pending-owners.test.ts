/**
 * What each kind of command claims while it is in flight. affected-records.test.ts tests the effect
 * on other writes.
 */
import { expect, test } from "vitest";
import {
  DEFAULT_SERVICE,
  ZERO_CHECK,
  ZERO_QUERY,
  type Command,
  type TxnOp,
} from "../../model/index.ts";
import { kvs, registration } from "../endpoints/testkit.ts";
import { nodeOf, Store } from "../state/index.ts";
import { PendingOwners } from "./pending-owners.ts";

const ID = "11111111-0000-4000-8000-00000000000a";
const STORED = registration("n1", { id: ID });
const Service = { ...DEFAULT_SERVICE, ID: "s", Service: "web" };
const Check = { ...ZERO_CHECK, Node: "n1", CheckID: "c", ServiceID: "s" };
const MOVED = { ...STORED, Address: "10.9.9.9" };

const register = (fields: Partial<typeof STORED>): Command => ({
  type: "Register",
  body: { ...STORED, SkipNodeUpdate: true, ...fields },
});
const deregister = (ServiceID: string, CheckID: string): Command => ({
  type: "Deregister",
  body: { Datacenter: "", Node: "n1", ServiceID, CheckID },
});
const txn = (op: Partial<TxnOp>): Command => ({
  type: "Txn",
  body: { Datacenter: "", Ops: [{ KV: null, Node: null, Service: null, Check: null, ...op }] },
});
const query = (Op: "update" | "delete", Name: string): Command => ({
  type: "PreparedQuery",
  body: { Datacenter: "", Op, Query: { ...ZERO_QUERY, ID, Name } },
});

function emptyOwners(): PendingOwners {
  const store = new Store();
  store.apply(1, { type: "Register", body: STORED });
  return new PendingOwners(store);
}

const claimsOf = (owners: PendingOwners): string[] => [
  ...owners.namesOfService("N1", "S").map((name) => `service ${name}`),
  ...owners.serviceIdsOfCheck("N1", "C").map((id) => `check of ${id}`),
  ...owners.namesOfNode(ID).map((name) => `node ${name}`),
  ...owners.namesOfQuery(ID).map((name) => `query ${name}`),
  ...(owners.mayChangeNode(nodeOf(STORED)) ? ["change"] : []),
  ...(owners.mayRemoveNode("n1") ? ["removal"] : []),
];

test.each<[title: string, command: Command, claims: string[]]>([
  ["a write of a key", kvs("set", "k"), []],
  ["a service", register({ Service }), ["service web"]],
  ["a check", register({ Check }), ["check of s"]],
  ["a list of checks", register({ Checks: [Check] }), ["check of s"]],
  ["a skipped change of the node", register({ Address: MOVED.Address }), []],
  ["the same node", register({ SkipNodeUpdate: false }), ["node n1"]],
  ["a changed node", register({ ...MOVED, SkipNodeUpdate: false }), ["node n1", "change"]],
  ["a renamed node", register({ Node: "n2" }), ["node n2", "removal"]],
  ["the deregistration of the node", deregister("", ""), ["removal"]],
  ["the deregistration of a service", deregister("s", ""), []],
  ["the deregistration of a check", deregister("", "c"), []],
  [
    "a node in a transaction",
    txn({ Node: { Verb: "set", Node: nodeOf(MOVED) } }),
    ["node n1", "change"],
  ],
  [
    "a deleted node in a transaction",
    txn({ Node: { Verb: "delete-cas", Node: nodeOf(MOVED) } }),
    ["removal"],
  ],
  [
    "a service in a transaction",
    txn({ Service: { Verb: "cas", Node: "n1", Service } }),
    ["service web"],
  ],
  ["a read in a transaction", txn({ Service: { Verb: "get", Node: "n1", Service } }), []],
  [
    "a deleted service in a transaction",
    txn({ Service: { Verb: "delete", Node: "n1", Service } }),
    [],
  ],
  ["a check in a transaction", txn({ Check: { Verb: "set", Check } }), ["check of s"]],
  ["a deleted check in a transaction", txn({ Check: { Verb: "delete", Check } }), []],
  ["a query", query("update", "q"), ["query q"]],
  ["a query without a name", query("update", ""), []],
  ["a deleted query", query("delete", "q"), []],
])("keeps the claims of %s until the last equal command has ended", async (_, command, claims) => {
  const owners = emptyOwners();
  let fail = (): void => {};
  const first = owners.track(() => Promise.resolve())(command);
  const second = owners.track(() => new Promise((_, reject) => (fail = reject)))(command);
  await first;
  expect(claimsOf(owners)).toEqual(claims);
  fail();
  await second.catch(() => {});
  expect(claimsOf(owners)).toEqual([]);
});

test("a registration that skips its node claims the node if another command may remove it", () => {
  const owners = emptyOwners();
  const apply = owners.track(() => new Promise(() => {}));
  for (const command of [deregister("", ""), register({ Address: MOVED.Address })]) {
    void apply(command);
  }
  expect(claimsOf(owners)).toEqual(["node n1", "change", "removal"]);
});
