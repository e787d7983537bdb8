/**
 * The records that tokens with some permissions see and change, where it is not obvious. The
 * expectations are those of Consul 1.8.7.
 */
import { expect, test } from "vitest";
import {
  HealthCheck,
  PreparedQuery,
  ZERO_CHECK,
  ZERO_KV_ENTRY,
  ZERO_QUERY,
  ZERO_SESSION,
  type Command,
  type TxnOp,
} from "../../model/index.ts";
import { zeroValue } from "../../model/schema/zero-value.ts";
import { kvs, query, register, registration } from "../endpoints/testkit.ts";
import { encodeCommand } from "../state/index.ts";
import { aclUnderTest, MANAGEMENT_SECRET, tokenWith } from "./testkit.ts";

test("a list of keys up to a separator contains the folders with a readable key", async () => {
  const acl = await aclUnderTest();
  for (const key of ["a/x", "a/y", "b/x", "c", "d/"]) acl.apply(kvs("set", key));
  const Token = await tokenWith(acl, 'key "a/y" { policy = "read" } key "b/" { policy = "read" }');
  const list = async (Prefix: string, Seperator: string) =>
    (await acl.delegate.call("KVS.ListKeys", query({ Prefix, Seperator, Token }))).value.Keys;
  expect(await list("", "/")).toEqual(["a/"]);
  expect(await list("a/", "/")).toEqual(["a/y"]);
  expect(await list("", "")).toEqual(["a/y"]);
});

test("a page has as many readable keys as requested", async () => {
  const acl = await aclUnderTest();
  for (const key of ["a/1", "a/2", "b/1", "b/2", "c/1", "d", "d/1"]) acl.apply(kvs("set", key));
  const Token = await tokenWith(
    acl,
    'key_prefix "b/" { policy = "read" } key_prefix "d" { policy = "read" }',
  );
  const read = async (After: string, Seperator = "") => {
    const page = { Token, After, Limit: 2 };
    const { value } = await acl.delegate.call("KVS.List", query({ Key: "", ...page }));
    const args = query({ Prefix: "", Seperator, ...page });
    const { Keys } = (await acl.delegate.call("KVS.ListKeys", args)).value;
    return [value.Entries.map(({ Key }) => Key), Keys];
  };
  expect(await read("")).toEqual([
    ["b/1", "b/2"],
    ["b/1", "b/2"],
  ]);
  expect(await read("b/2", "/")).toEqual([
    ["d", "d/1"],
    ["d", "d/"],
  ]);
  expect((await read("", "/"))[1]).toEqual(["b/", "d"]);
  expect((await read("b/", "/"))[1]).toEqual(["d", "d/"]);
});

test("a filtered list says so to callers with a token", async () => {
  const acl = await aclUnderTest();
  for (const key of ["a", "b"]) acl.apply(kvs("set", key));
  const list = async (Token: string) =>
    (await acl.delegate.call("KVS.List", query({ Key: "", Token }))).meta.IsFilteredByAcls;
  expect(await list(await tokenWith(acl, 'key "a" { policy = "read" }'))).toBe(true);
  expect(await list(MANAGEMENT_SECRET)).toBeUndefined();
  expect(await list("")).toBeUndefined();
});

test("a caller with acl:write reads all prepared queries", async () => {
  const acl = await aclUnderTest();
  const ID = "9e551011-0000-4000-8000-000000000001";
  const Query = {
    ...ZERO_QUERY,
    ID,
    Name: "q",
    Service: { ...ZERO_QUERY.Service, Service: "web" },
  };
  acl.apply({ type: "PreparedQuery", body: { Datacenter: "dc1", Op: "create", Query } });
  const Token = await tokenWith(acl, 'acl = "write"');
  const found = { value: { Queries: [{ Name: "q" }] } };
  expect(await acl.delegate.call("PreparedQuery.List", query({ Token }))).toMatchObject(found);
  expect(await acl.delegate.call("PreparedQuery.Get", query({ QueryID: ID, Token }))).toMatchObject(
    found,
  );
});

test("only callers with acl:write explain a query without a name", async () => {
  const acl = await aclUnderTest();
  const ID = "9e551011-0000-4000-8000-000000000001";
  const Query = { ...ZERO_QUERY, ID, Service: { ...ZERO_QUERY.Service, Service: "web" } };
  acl.apply({ type: "PreparedQuery", body: { Datacenter: "dc1", Op: "create", Query } });
  const Token = await tokenWith(acl, 'query_prefix "" { policy = "write" }');
  const args = { Source: { Node: "", Ip: "" }, Agent: { Node: "" }, Limit: 0, Connect: false };
  const explain = (token: string) =>
    acl.delegate.call("PreparedQuery.Explain", query({ ...args, QueryIDOrName: ID, Token: token }));
  await expect(explain(Token)).rejects.toThrow("Permission denied");
  expect(await explain(MANAGEMENT_SECRET)).toMatchObject({ value: { Query: { ID } } });
});

test("anyone with the ID of a session stores a query without a name", async () => {
  const acl = await aclUnderTest();
  acl.apply(register("n1"));
  const Session = await acl.call("Session.Apply", {
    Op: "create",
    Session: { ...ZERO_SESSION, Node: "n1" },
  });
  const store = (Op: "create" | "update", ID: string) => {
    const Query = {
      ...ZERO_QUERY,
      ID,
      Session,
      Service: { ...ZERO_QUERY.Service, Service: "web" },
    };
    return acl.delegate.call("PreparedQuery.Apply", { Datacenter: "dc1", Op, Query, Token: "" });
  };
  const id = await store("create", "");
  expect(await store("update", id)).toBe(id);
});

test("a caller with node:write changes all checks of the node in a transaction", async () => {
  const acl = await aclUnderTest();
  const checks = [{ CheckID: "c", Name: "c", ServiceID: "web", ServiceName: "web" }];
  acl.apply(register("n1", { service: { ID: "web", Service: "web" }, checks }));
  const Token = await tokenWith(acl, 'node "n1" { policy = "write" }');
  const apply = (Node: string) => {
    const Check = { ...zeroValue(HealthCheck), Node, CheckID: "c" };
    const op = { KV: null, Node: null, Service: null, Check: { Verb: "delete", Check } } as const;
    return acl.delegate.call("Txn.Apply", { Datacenter: "", Ops: [op], Token });
  };
  expect(await apply("n2")).toMatchObject({
    Errors: [{ What: expect.stringContaining("Permission denied") as string }],
  });
  expect(await apply("n1")).toMatchObject({ Errors: null });
});

test("the summary of the catalog counts only the instances that the caller may see", async () => {
  const acl = await aclUnderTest();
  for (const name of ["n1", "n2"]) {
    for (const Service of ["web", "db"]) {
      acl.apply(register(name, { service: { ID: Service, Service } }));
    }
  }
  const rules = 'node "n1" { policy = "read" } service "web" { policy = "read" }';
  const Token = await tokenWith(acl, rules);
  const { value } = await acl.delegate.call("Internal.CatalogSummary", query({ Token }));
  expect(value).toMatchObject({
    Services: [{ Name: "web", Unchecked: 1 }],
    Nodes: [{ Node: "n1", Instances: 1 }],
  });
});

const NO_OP: TxnOp = { KV: null, Node: null, Service: null, Check: null };

test("writes that need no permission append only small commands", async () => {
  const { delegate, store } = await aclUnderTest();
  const commands: Command[] = [];
  const apply = store.apply.bind(store);
  store.apply = (index, command) => {
    commands.push(command);
    return apply(index, command);
  };
  const large = "x".repeat(100_000);
  const Session = { ...ZERO_SESSION, ID: "11111111-1111-4111-8111-111111111111", Name: large };
  await delegate.call("Session.Apply", { Datacenter: "dc1", Op: "destroy", Session });
  const DirEnt = { ...ZERO_KV_ENTRY, Key: "a", Session: large };
  const Ops = [{ ...NO_OP, KV: { Verb: "get-tree", DirEnt, HasEmptyResult: false } }];
  await delegate.call("Txn.Apply", { Datacenter: "dc1", Token: "", Ops });
  const { Service, ...zero } = zeroValue(PreparedQuery);
  const Query = {
    ...zero,
    Session: Session.ID,
    Service: { ...Service, Service: "a", Tags: [large] },
  };
  await expect(
    delegate.call("PreparedQuery.Apply", { Datacenter: "dc1", Op: "create", Query }),
  ).rejects.toThrow("invalid session");
  expect(commands.map((command) => encodeCommand(command).length < 1000)).toEqual([true, true]);
});

test("a registration that only skips its node needs permission for it", async () => {
  const { apply, delegate } = await aclUnderTest();
  apply(register("n1"));
  const request = { ...registration("n1"), SkipNodeUpdate: true, NodeMeta: { a: "x".repeat(500) } };
  await expect(delegate.call("Catalog.Register", request)).rejects.toThrow("Permission denied");
});

test(
  "refuses a transaction without permissions whose names are long as JSON",
  { tags: "ci" },
  async () => {
    const { delegate } = await aclUnderTest();
    const long = "\x01".repeat(3900);
    const Ops = Array.from({ length: 1000 }, (_, at) => {
      const Check = { ...ZERO_CHECK, Node: `ж${long}`, CheckID: `${long}${1000 + at}` };
      return { KV: null, Node: null, Service: null, Check: { Verb: "delete", Check } };
    });
    const { Errors } = await delegate.call("Txn.Apply", { Datacenter: "dc1", Token: "", Ops });
    expect(Errors).toHaveLength(1000);
    expect(JSON.stringify(Errors).length).toBeLessThan(2_000_000);
  },
);
