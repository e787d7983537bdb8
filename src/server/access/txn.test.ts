import { expect, test } from "vitest";
import { runSteps } from "../../collections/index.ts";
import {
  DEFAULT_SERVICE,
  ZERO_CHECK,
  ZERO_KV_ENTRY,
  type TxnOp,
  type TxnResult,
} from "../../model/index.ts";
import { registration } from "../endpoints/testkit.ts";
import { nodeOf } from "../state/index.ts";
import { callerWith, contextAfter } from "./testkit.ts";
import { isIgnored, readableResults, txnAccessFaults } from "./txn.ts";

const [ID, OTHER_ID] = [
  "11111111-0000-4000-8000-00000000000a",
  "22222222-0000-4000-8000-00000000000b",
];
const N1 = registration("n1", {
  id: ID,
  service: { ID: "web-1", Service: "web" },
  checks: [{ CheckID: "disk" }, { CheckID: "http", ServiceID: "web-1" }],
});

const NOTHING = { KV: null, Node: null, Service: null, Check: null };
const key = (Verb: string, Key: string): TxnOp => ({
  ...NOTHING,
  KV: { Verb, DirEnt: { ...ZERO_KV_ENTRY, Key }, HasEmptyResult: false },
});
const node = (Verb: string, fields: object): TxnOp => ({
  ...NOTHING,
  Node: { Verb, Node: { ...nodeOf(N1), ...fields } },
});
const service = (Verb: string, id: string, Service = ""): TxnOp => ({
  ...NOTHING,
  Service: { Verb, Node: "n1", Service: { ...DEFAULT_SERVICE, ID: id, Service } },
});
const check = (Verb: string, CheckID: string, ServiceID = ""): TxnOp => ({
  ...NOTHING,
  Check: { Verb, Check: { ...ZERO_CHECK, Node: "n1", CheckID, ServiceID } },
});

/** Returns how the access rules treat the last operation. */
function outcomeOf(permissions: string, ...ops: readonly TxnOp[]): string {
  const caller = callerWith(permissions);
  const faults = txnAccessFaults(caller, ops, contextAfter({ type: "Register", body: N1 }));
  const fault = faults.find(({ OpIndex }) => OpIndex === ops.length - 1)?.What;
  if (fault === undefined) return isIgnored(caller, ops.at(-1) ?? NOTHING) ? "ignored" : "allowed";
  if (fault.startsWith("Permission denied")) return "denied";
  return fault.endsWith("doesn't exist") ? "missing" : fault;
}

const WEB = "node:n1:read service:web:read";
const EXTERNAL = { Meta: { "external-node": "true" } };

test.each<[title: string, op: TxnOp, outcomes: Record<string, string>]>([
  ["reads a key", key("get", "a"), { "key:a:read": "allowed", "key:b:read": "ignored" }],
  ["reads an optional key", key("get-or-empty", "a"), { "key:a:read": "allowed", "": "ignored" }],
  ["reads a tree", key("get-tree", "a/"), { "key:a/b:read": "allowed", "key:b:read": "ignored" }],
  ["checks an index", key("check-index", "a"), { "key:a:read": "allowed", "": "denied" }],
  ["checks a session", key("check-session", "a"), { "key:a:read": "allowed", "": "denied" }],
  [
    "checks that a key is missing",
    key("check-not-exists", "a"),
    { "key:a:write": "allowed", "key:a:read": "denied" },
  ],
  [
    "deletes a tree",
    key("delete-tree", "a/"),
    { "key:a/*:write": "allowed", "key:a/:write": "denied" },
  ],
  [
    "reads a node by its name",
    node("get", { ID: "" }),
    { "node:n1:read": "allowed", "node:n2:read": "ignored" },
  ],
  [
    "reads a node by its ID",
    node("get", { Node: "" }),
    { "node:n1:read": "allowed", "node:n2:read": "missing", "service:*:read": "ignored" },
  ],
  [
    "reads an unknown node",
    node("get", { ID: OTHER_ID }),
    { "node:*:read service:*:read": "allowed", "node:*:read": "missing" },
  ],
  [
    "reads a service",
    service("get", "web-1"),
    {
      [WEB]: "allowed",
      "service:*:read": "missing",
      "node:*:read service:db:read": "missing",
      "node:*:read": "ignored",
    },
  ],
  ["reads an unknown service", service("get", "web-2"), { [WEB]: "missing" }],
  [
    "reads the check of a node",
    check("get", "disk"),
    { "node:n1:read": "allowed", "service:*:read": "missing", "": "ignored" },
  ],
  [
    "reads the check of a service",
    check("get", "http"),
    { [WEB]: "allowed", "node:n1:read": "missing" },
  ],
  ["reads an unknown check", check("get", "other"), { [WEB]: "missing" }],
  [
    "deletes a service by its ID",
    service("delete", "web-1"),
    { "service:web:write": "allowed", [WEB]: "denied" },
  ],
  [
    "deletes an unknown service",
    service("delete", "web-2"),
    { "service:*:write": "allowed", "service:web:write": "denied" },
  ],
  [
    "makes a node external",
    node("set", EXTERNAL),
    { "node:n1:write service:db:write": "allowed", "node:n1:write": "denied" },
  ],
  [
    "deletes an external node",
    node("delete-cas", EXTERNAL),
    { "node:n1:write": "allowed", "node:n1:read": "denied" },
  ],
  [
    "deletes the check of a service",
    check("delete-cas", "http"),
    { "node:n1:write": "allowed", "service:web:write": "allowed", [WEB]: "denied" },
  ],
])("authorizes an operation that %s", (_, op, outcomes) => {
  const actual = Object.keys(outcomes).map((permissions) => [
    permissions,
    outcomeOf(permissions, op),
  ]);
  expect(Object.fromEntries(actual)).toEqual(outcomes);
});

test.each<[kind: string, write: TxnOp, read: TxnOp, otherRead: TxnOp]>([
  [
    "node",
    node("set", { ID: OTHER_ID, Node: "n2" }),
    node("get", { ID: OTHER_ID }),
    node("get", { ID: ID.replace("1", "3") }),
  ],
  ["service", service("set", "db-1", "db"), service("get", "DB-1"), service("get", "db-2")],
  ["check", check("set", "new"), check("get", "NEW"), check("get", "other")],
])(
  "a transaction may read the %s that it has written, but no other new one",
  (_, write, read, otherRead) => {
    const permissions = "node:n*:write service:db:write";
    expect(outcomeOf(permissions, write, read)).toBe("allowed");
    expect(outcomeOf(permissions, write, otherRead)).toBe("missing");
    expect(outcomeOf(permissions, read, read)).toBe("missing");
  },
);

test.each([
  ["set", "allowed"],
  ["cas", "allowed"],
  ["delete", "Unknown service ID 'db-1' for check ID 'c'"],
])("after the verb %s for a new service, a check of it is: %s", (verb, outcome) => {
  const ops = [service(verb, "db-1", "db"), check("set", "c", "db-1")];
  expect(outcomeOf("service:db:write", ...ops)).toBe(outcome);
});

test.each([
  ["", []],
  ["key:a:read", ["key"]],
  ["node:n1:read", ["node", "check of node"]],
  ["service:web:read", ["service", "check of service"]],
])("a caller with %j gets the results %j", (permissions, expected) => {
  const results: Record<string, TxnResult> = {
    key: { ...NOTHING, KV: { ...ZERO_KV_ENTRY, Key: "a" } },
    node: { ...NOTHING, Node: nodeOf(N1) },
    service: { ...NOTHING, Service: { ...DEFAULT_SERVICE, Service: "web" } },
    "check of node": { ...NOTHING, Check: { ...ZERO_CHECK, Node: "n1" } },
    "check of service": { ...NOTHING, Check: { ...ZERO_CHECK, Node: "n1", ServiceName: "web" } },
  };
  const readable = runSteps(readableResults(callerWith(permissions), Object.values(results)));
  expect(readable).toEqual(expected.map((name) => results[name]));
});
