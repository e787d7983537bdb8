/**
 * A committed command has the same effect as on a Consul server, whatever its size. A Consul leader
 * has none of Rollcall's limits.
 */
import { describe, expect, test } from "vitest";
import {
  CONFIG_ENTRIES,
  PreparedQuery,
  zeroValue,
  ZERO_CHECK,
  ZERO_KV_ENTRY,
  type Command,
  type TxnResponse,
  type ConfigEntry,
  type ConfigEntryKind,
  type OpaqueRecord,
  type TxnOp,
} from "../../model/index.ts";
import { kvs, registration } from "../endpoints/testkit.ts";
import { nodeOf } from "./catalog/catalog-write.ts";
import { configEntryCommand } from "./mesh/config-entry-commands.ts";
import { decodeCommand, encodeCommand } from "./log-command.ts";
import { OPAQUE_RECORD } from "./opaque-record.ts";
import { Store } from "./store.ts";

const listOf = <T>(length: number, create: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => create(at));

/** @returns the error, or "" */
function apply(store: Store, command: Command): string {
  const result = store.apply(store.lastIndex + 1, command);
  if (result.kind === "refused") return result.error.message;
  return (result.value as Partial<TxnResponse> | null)?.Errors?.[0]?.What ?? "";
}
const register = (store: Store, ...args: Parameters<typeof registration>): string =>
  apply(store, { type: "Register", body: registration(...args) });
const transact = (store: Store, Ops: readonly TxnOp[]): string =>
  apply(store, { type: "Txn", body: { Datacenter: "dc1", Ops } });

const NO_OP = { KV: null, Node: null, Service: null, Check: null };
const keyOp = (Verb: string, Key: string): TxnOp => ({
  ...NO_OP,
  KV: { Verb, DirEnt: { ...ZERO_KV_ENTRY, Key }, HasEmptyResult: false },
});
const nodeOp = (Verb: string, name: string, address = "10.0.0.1"): TxnOp => ({
  ...NO_OP,
  Node: { Verb, Node: nodeOf(registration(name, { address })) },
});

test("deletes 100,032 keys before an operation that can fail", { tags: "extended" }, () => {
  const store = new Store();
  transact(
    store,
    listOf(100_032, (at) => keyOp("set", `big/${at}`)),
  );
  expect(transact(store, [keyOp("delete-tree", "big/"), keyOp("get", "done")])).toBe(
    `key "done" doesn't exist`,
  );
  expect(store.view().keysUnder("").length).toBe(100_032);
  expect(transact(store, [keyOp("delete-tree", "big/"), keyOp("cas", "done")])).toBe("");
  expect(store.view().keysUnder("")).toMatchObject([{ Key: "done" }]);
});

test(
  "changes the case of a node with 60,000 checks, and deletes it before an operation that can fail",
  { tags: "extended" },
  () => {
    const store = new Store();
    register(store, "n", { checks: listOf(60_000, (at) => ({ CheckID: `c${at}` })) });
    expect(register(store, "N", { address: "10.0.0.2" })).toBe("");
    expect(store.view().check("n", "c59999")?.Node).toBe("N");
    expect(transact(store, [nodeOp("delete", "n"), keyOp("cas", "done")])).toBe("");
    expect(store.view().nodes()).toEqual([]);
  },
);

test("rewrites the same records with each operation of a transaction", { tags: "extended" }, () => {
  const store = new Store();
  register(store, "n", { checks: listOf(1000, (at) => ({ CheckID: `c${at}` })) });
  const ops = listOf(63, (at) => nodeOp("set", at % 2 === 0 ? "N" : "n", `10.0.1.${at}`));
  expect(transact(store, ops)).toBe("");
  expect(store.view().check("n", "c0")?.Node).toBe("N");
});

test("gives a check all tags of its service", () => {
  const store = new Store();
  const Tags = listOf(
    81,
    (at) => `traefik.http.routers.shop-${at}.rule=Host(\`shop.example.com\`)`,
  );
  const service = { ID: "w", Service: "web", Tags };
  register(store, "n", { service, checks: [{ CheckID: "c", ServiceID: "w" }] });
  expect(store.view().check("n", "c")?.ServiceTags).toEqual(Tags);
});

test("accepts the reserved metadata of WAN federation, only for a mesh gateway", () => {
  const service = { ID: "g", Service: "g", Meta: { "consul-wan-federation": "1" } };
  expect(register(new Store(), "n", { service: { ...service, Kind: "mesh-gateway" } })).toBe("");
  expect(register(new Store(), "n", { service })).toContain("reserved for internal use");
});

test("gives the name of a node without a serfHealth check to another node", () => {
  const store = new Store();
  const [first, second] = ["1", "2"].map((digit) => `00000000-0000-4000-8000-00000000000${digit}`);
  register(store, "n", { id: first ?? "" });
  expect(register(store, "n", { id: second ?? "" })).toBe("");
});

test.each([0, 65_536])("replaces the weight %i of a registration", (Passing) => {
  const store = new Store();
  register(store, "n", { service: { ID: "w", Service: "w", Weights: { Passing, Warning: 0 } } });
  expect(store.view().service("n", "w")?.Service.Weights).toEqual({ Passing: 1, Warning: 1 });
});

test("commits a transaction whose compare-and-set of a check names a missing node", () => {
  const store = new Store();
  const Check = { Verb: "cas", Check: { ...ZERO_CHECK, Node: "missing", CheckID: "c" } };
  expect(transact(store, [{ ...NO_OP, Check }, keyOp("set", "done")])).toBe("");
  expect(store.view().key("done")).toBeDefined();
  expect(store.view().check("missing", "c")).toBeUndefined();
});

test("updates the rules of a legacy token that has an accessor since its upgrade", () => {
  const store = new Store();
  const Tokens = [{ AccessorID: "accessor", SecretID: "secret", Rules: 'operator = "write"' }];
  apply(store, { type: "ACLTokenSet", body: { Tokens } });
  const ACL = { ID: "secret", Type: "client", Rules: "" };
  expect(apply(store, { type: "ACL", body: { Op: "set", ACL } })).toBe("");
  expect(store.snapshot().aclTokens.get("secret")).toMatchObject({
    AccessorID: "accessor",
    Rules: "",
  });
});

test("compares an expected index above 2^53 with the stored one", () => {
  const encoded = encodeCommand(kvs("cas", "key", {}));
  const body = OPAQUE_RECORD.decode(encoded.subarray(1));
  const DirEnt = { ...(body["DirEnt"] as object), ModifyIndex: 2n ** 64n - 1n };
  const command = decodeCommand(
    Buffer.concat([encoded.subarray(0, 1), OPAQUE_RECORD.encode({ ...body, DirEnt })]),
  );
  expect(new Store().apply(1, command as Command)).toMatchObject({ kind: "done", value: false });
});

describe("a template of a prepared query", () => {
  const create = (store: Store, Tags: readonly string[], Regexp = ""): string => {
    const zero = zeroValue(PreparedQuery);
    const Query = {
      ...zero,
      ID: "10000000-0000-4000-8000-000000000000",
      Template: { ...zero.Template, Type: "name_prefix_match", Regexp },
      Service: { ...zero.Service, Service: "web", Tags },
    };
    return apply(store, { type: "PreparedQuery", body: { Datacenter: "", Op: "create", Query } });
  };

  test.each<[what: string, tags: readonly string[], regexp?: string]>([
    ["many texts", listOf(2000, () => "a")],
    ["long texts", ["a".repeat(2 << 20)]],
    ["long expressions", ["${1}".repeat(5000)]],
    ["deep expressions", [`\${${"(".repeat(60)}1${")".repeat(60)}}`]],
    ["many groups", [], "(a)".repeat(101)],
    ["a large regular expression", [], "a{1000}".repeat(11)],
  ])("is stored with %s", (_, tags, regexp) => {
    const store = new Store();
    expect(create(store, tags, regexp)).toBe("");
    expect(store.view().preparedQueries()).toHaveLength(1);
  });

  test("is refused if it is large and invalid", () => {
    expect(create(new Store(), [...listOf(2000, () => "a"), "${"])).toContain("Bad format");
    expect(create(new Store(), ["${"], "(a)".repeat(101))).toContain("Bad format");
  });
});

describe("a config entry from a Consul leader", () => {
  /** Consul's leader proposes it without looking at the other entries. */
  function write(
    store: Store,
    op: "upsert" | "delete",
    Kind: ConfigEntryKind,
    Name: string,
    fields = {},
  ): string {
    const entry = { ...(zeroValue(CONFIG_ENTRIES[Kind]) as object), Kind, Name, ...fields };
    const body = configEntryCommand(op, entry as ConfigEntry).body as OpaqueRecord;
    return apply(store, { type: "ConfigEntry", body: { ...body, Datacenter: "dc1" } });
  }
  const splitTo = (Service: string, Weight = 100) => ({
    Weight,
    Service,
    ServiceSubset: "",
    Namespace: "",
    Partition: "",
    RequestHeaders: null,
    ResponseHeaders: null,
  });

  test("is refused if it breaks a discovery chain", () => {
    const store = new Store();
    const splitter = { Splits: [splitTo("v2")] };
    expect(write(store, "upsert", "service-splitter", "web", splitter)).toContain(
      "does not permit advanced routing or splitting",
    );
    expect(store.view().configEntries.stored()).toEqual([]);
    const http = { Config: { protocol: "http" } };
    expect(write(store, "upsert", "proxy-defaults", "global", http)).toBe("");
    expect(write(store, "upsert", "service-splitter", "web", splitter)).toBe("");
    expect(write(store, "delete", "proxy-defaults", "global")).toContain("does not permit");
    expect(store.view().configEntries.stored()).toHaveLength(2);
  });

  test("is refused if a gateway of the other kind has its name", () => {
    const store = new Store();
    expect(write(store, "upsert", "ingress-gateway", "edge")).toBe("");
    expect(write(store, "upsert", "terminating-gateway", "edge")).toContain("already exists");
  });

  test("is stored if its discovery chain is too large to compile", () => {
    const store = new Store();
    write(store, "upsert", "proxy-defaults", "global", { Config: { protocol: "http" } });
    const Splits = listOf(2000, (at) => splitTo(`v${at}`, 0.05));
    expect(write(store, "upsert", "service-splitter", "web", { Splits })).toBe("");
  });
});
