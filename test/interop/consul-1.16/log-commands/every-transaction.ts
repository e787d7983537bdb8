/**
 * Transactions with every verb of the HTTP API, each with its condition met and not met. Each
 * transaction also writes a key of its own, so the state shows whether a server has committed it.
 */
import type { HttpResponse } from "../../harness/index.ts";
import { request, send } from "../move-workload.ts";

/** Stands for the current `ModifyIndex` of the operation's record. */
const CURRENT = -1;
const STALE = 1;
/** These stand for the IDs of two sessions. */
const [HOLDER, OTHER] = ["<holder>", "<other>"];
const NODE_ID = "abcdef01-2222-4333-8444-555555555555";
const OTHER_ID = "abcdef02-2222-4333-8444-555555555555";

const kv = (Verb: string, Key: string, fields: object = {}) => ({
  KV: { Verb, Key, Value: btoa(Verb), ...fields },
});
const node = (Verb: string, Node: string, fields: object = {}) => ({
  Node: { Verb, Node: { Node, Address: "10.0.0.1", ...fields } },
});
const service = (Verb: string, ID: string, fields: object = {}, Node = "n") => ({
  Service: { Verb, Node, Service: { ID, Service: ID, ...fields } },
});
const check = (Verb: string, CheckID: string, fields: object = {}) => ({
  Check: { Verb, Check: { Node: "n", CheckID, Name: CheckID, Status: "passing", ...fields } },
});
type Operation = ReturnType<typeof kv | typeof node | typeof service | typeof check>;

/** `commits in Consul`: Rollcall refuses it as the leader, but must apply it as a follower. */
type Outcome = "commits" | "fails" | "commits in Consul";

// oxfmt-ignore
export const TRANSACTIONS: readonly (readonly [name: string, Outcome, ...Operation[]])[] = [
  ["set", "commits", kv("set", "a", { Flags: 7 }), kv("set", "tree/1"), kv("set", "tree/2")],
  ["set of an equal value", "commits", kv("set", "a", { Flags: 7 })],
  ["get", "commits", kv("get", "a")],
  ["get of a missing key", "fails", kv("get", "missing")],
  ["get-or-empty", "commits", kv("get-or-empty", "a")],
  ["get-or-empty of a missing key", "commits", kv("get-or-empty", "missing")],
  ["get-or-empty with further fields", "commits", kv("get-or-empty", "missing", { Flags: 3, Index: 4, Session: HOLDER })],
  ["get-or-empty between writes", "commits", kv("set", "b"), kv("get-or-empty", "b"), kv("delete", "b"), kv("get-or-empty", "b")],
  ["get-or-empty before a failure", "fails", kv("get-or-empty", "missing"), kv("get", "missing")],
  ["get-tree", "commits", kv("get-tree", "tree/")],
  ["get-tree without keys", "commits", kv("get-tree", "missing/")],
  ["cas of a new key", "commits", kv("cas", "c")],
  ["cas of an existing key with index 0", "fails", kv("cas", "c")],
  ["cas", "commits", kv("cas", "c", { Index: CURRENT, Flags: 1 })],
  ["cas with a stale index", "fails", kv("cas", "c", { Index: STALE })],
  ["cas of a missing key", "fails", kv("cas", "missing", { Index: STALE })],
  ["check-index", "commits", kv("check-index", "c", { Index: CURRENT })],
  ["check-index with a stale index", "fails", kv("check-index", "c", { Index: STALE })],
  ["check-index of a missing key", "fails", kv("check-index", "missing")],
  ["check-not-exists", "commits", kv("check-not-exists", "missing")],
  ["check-not-exists of an existing key", "fails", kv("check-not-exists", "a")],
  ["lock", "commits", kv("lock", "lock", { Session: HOLDER })],
  ["lock by its holder", "commits", kv("lock", "lock", { Session: HOLDER, Flags: 1 })],
  ["lock by another session", "fails", kv("lock", "lock", { Session: OTHER })],
  ["lock without a session", "fails", kv("lock", "free")],
  ["lock with an unknown session", "fails", kv("lock", "free", { Session: NODE_ID })],
  ["set of a locked key", "commits", kv("set", "lock")],
  ["check-session", "commits", kv("check-session", "lock", { Session: HOLDER })],
  ["check-session of a free key", "commits", kv("check-session", "a")],
  ["check-session with another session", "fails", kv("check-session", "lock", { Session: OTHER })],
  ["check-session of a missing key", "fails", kv("check-session", "missing")],
  ["unlock by another session", "fails", kv("unlock", "lock", { Session: OTHER })],
  ["unlock of a missing key", "fails", kv("unlock", "missing", { Session: HOLDER })],
  ["unlock", "commits", kv("unlock", "lock", { Session: HOLDER })],
  ["delete-cas with a stale index", "fails", kv("delete-cas", "c", { Index: STALE })],
  ["delete-cas", "commits", kv("delete-cas", "c", { Index: CURRENT })],
  ["delete-cas of a missing key", "commits", kv("delete-cas", "missing", { Index: STALE })],
  ["delete", "commits", kv("delete", "a"), kv("delete", "missing")],
  ["delete-tree", "commits", kv("delete-tree", "tree/"), kv("delete-tree", "missing/")],
  ["several failures", "fails", kv("get", "missing"), kv("delete", "lock"), kv("get", "lock")],

  ["set of nodes", "commits", node("set", "n", { ID: NODE_ID }), node("set", "m")],
  ["get of a node", "commits", node("get", "N")],
  ["get of a node by its ID", "commits", node("get", "", { ID: NODE_ID.toUpperCase() })],
  ["get of a node by the start of its ID", "commits in Consul", node("get", "", { ID: NODE_ID.slice(0, 11) })],
  ["get of a node by its ID without hyphens", "commits in Consul", node("get", "", { ID: NODE_ID.replaceAll("-", "") })],
  ["get of a node by an odd number of digits", "fails", node("get", "n", { ID: "abc" })],
  ["get of a node by an unknown ID", "fails", node("get", "n", { ID: OTHER_ID })],
  ["get of a missing node", "fails", node("get", "missing")],
  ["get of a node without a name", "fails", node("get", "")],
  ["cas of a new node", "commits", node("cas", "o")],
  ["cas of a node", "commits", node("cas", "o", { ModifyIndex: CURRENT, Meta: { a: "b" } })],
  ["cas of a node with a stale index", "fails", node("cas", "o", { ModifyIndex: STALE })],
  ["set of a node's health", "commits", check("set", "serfHealth")],
  ["set of a node whose name is taken", "fails", node("set", "n", { ID: OTHER_ID })],
  ["cas of a node whose name is taken", "commits", node("cas", "n", { ID: OTHER_ID, ModifyIndex: CURRENT })],
  ["delete of a node's health", "commits", check("delete", "serfHealth")],
  ["delete-cas of a node with a stale index", "fails", node("delete-cas", "o", { ModifyIndex: STALE })],
  ["delete-cas of a missing node", "fails", node("delete-cas", "missing")],
  ["delete-cas of a node", "commits", node("delete-cas", "o", { ModifyIndex: CURRENT })],
  ["delete of nodes", "commits", node("delete", "m"), node("delete", "missing")],

  ["set of services", "commits", service("set", "web", { Tags: ["a"], Port: 80 }), service("set", "db")],
  ["set of a proxy", "commits", service("set", "proxy", { Kind: "connect-proxy", Port: 1, Proxy: { DestinationServiceName: "web" } })],
  ["set of a service on a missing node", "fails", service("set", "web", {}, "missing")],
  ["set of a service with a reserved Meta key", "fails", service("set", "web", { Meta: { "consul-a": "b" } })],
  ["get of a service", "commits", service("get", "WEB")],
  ["get of a missing service", "fails", service("get", "missing")],
  ["get of a service without an ID", "fails", service("get", "")],
  ["cas of a new service", "commits", service("cas", "api")],
  ["cas of a service", "commits", service("cas", "api", { ModifyIndex: CURRENT, Port: 1 })],
  ["cas of a service with a stale index", "fails", service("cas", "api", { ModifyIndex: STALE })],
  ["cas of a service on a missing node", "fails", service("cas", "api", {}, "missing")],
  ["delete-cas of a service with a stale index", "fails", service("delete-cas", "api", { ModifyIndex: STALE })],
  ["delete-cas of a missing service", "fails", service("delete-cas", "missing")],
  ["delete-cas of a service", "commits", service("delete-cas", "api", { ModifyIndex: CURRENT })],
  ["delete of services", "commits", service("delete", "db"), service("delete", "missing")],
  ["delete of a service without an ID", "commits", service("delete", "")],
  ["delete of a service without a node", "commits", service("delete", "web", {}, "")],
  ["set of a service without a name", "commits in Consul", service("set", "")],

  ["set of checks", "commits", check("set", "disk"), check("set", "http", { ServiceID: "web", Status: "" })],
  ["set of a check of a missing service", "fails", check("set", "c", { ServiceID: "missing" })],
  ["set of a check on a missing node", "fails", check("set", "c", { Node: "missing" })],
  ["get of a check", "commits", check("get", "HTTP")],
  ["get of a missing check", "fails", check("get", "missing")],
  ["cas of a new check", "commits", check("cas", "c")],
  ["cas of a check", "commits", check("cas", "c", { ModifyIndex: CURRENT, Output: "ok" })],
  ["cas of a check with a stale index", "fails", check("cas", "c", { ModifyIndex: STALE })],
  ["cas of a check of a missing service", "commits", check("cas", "d", { ServiceID: "missing" })],
  ["delete-cas of a check with a stale index", "fails", check("delete-cas", "c", { ModifyIndex: STALE })],
  ["delete-cas of a missing check", "fails", check("delete-cas", "missing")],
  ["delete-cas of a check", "commits", check("delete-cas", "c", { ModifyIndex: CURRENT })],
  ["delete of checks", "commits", check("delete", "disk"), check("delete", "missing")],
  ["delete of a check without an ID", "fails", check("delete", "")],
  ["get-or-empty of a key whose session ends", "commits", kv("lock", "held", { Session: OTHER }), node("delete", "sessions"), kv("get-or-empty", "held")],
  ["set of a node under another name", "commits", node("set", "renamed", { ID: NODE_ID })],

  ["a mistyped KV verb", "fails", kv("sett", "a")],
  ["a mistyped Node verb", "fails", node("sett", "n")],
  ["a mistyped Service verb", "fails", service("sett", "web")],
  ["a mistyped Check verb", "fails", check("sett", "disk")],
];

/** Returns the key that a transaction writes besides its own operations. */
export const markerOf = (name: string): string => `committed/${name}`;

/** Sends the transactions to an agent, and yields the response to each before it sends the next. */
export async function* sendEveryTransaction(
  address: string,
): AsyncGenerator<readonly [name: string, HttpResponse]> {
  await send(address, "PUT", "/v1/catalog/register", { Node: "sessions", Address: "10.0.0.2" });
  const createSession = async (Behavior: string): Promise<string> => {
    const session = { Node: "sessions", NodeChecks: [], LockDelay: "0s", Behavior };
    return (await send<{ ID: string }>(address, "PUT", "/v1/session/create", session)).ID;
  };
  const [holder, other] = [await createSession("release"), await createSession("delete")];

  for (const [name, , ...ops] of TRANSACTIONS) {
    let json = JSON.stringify([...ops, kv("set", markerOf(name))]);
    json = json.replaceAll(HOLDER, holder).replaceAll(OTHER, other);
    if (json.includes(`:${CURRENT}`)) {
      json = json.replace(`:${CURRENT}`, `:${await fetchIndex(address, ops[0])}`);
    }
    yield [name, await request(address, "PUT", "/v1/txn", JSON.parse(json))];
  }
}

/** Returns the `ModifyIndex` of the record that an operation names. */
async function fetchIndex(address: string, op: Operation | undefined): Promise<number> {
  const read = JSON.stringify([op])
    .replace(/"Verb":"[^"]+"/, '"Verb":"get"')
    .replace(`:${CURRENT}`, ":0")
    .replace(OTHER_ID, "");
  const { body } = await request(address, "PUT", "/v1/txn", JSON.parse(read));
  return Number(/"ModifyIndex":(\d+)/.exec(body)?.[1]);
}
