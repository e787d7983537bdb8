/**
 * Lists return exactly the readable keys, and do not visit others: the duration would tell their
 * names.
 */
import * as fc from "fast-check";
import { afterEach, expect, test, vi } from "vitest";
import { createAuthorizer, parsePolicy } from "../../acl/index.ts";
import { compareKeys } from "../../encoding/go/index.ts";
import { ZERO_KV_ENTRY } from "../../model/index.ts";
import { kvs, query } from "../endpoints/testkit.ts";
import { OrderedMap } from "../state/testkit.ts";
import { aclUnderTest, tokenWith } from "./testkit.ts";

afterEach(() => vi.restoreAllMocks());

async function setUp(Rules: string, keys: readonly string[]) {
  const acl = await aclUnderTest();
  const Token = await tokenWith(acl, Rules);
  for (const key of keys) acl.apply(kvs("set", key));
  return { ...acl, Token };
}

const CHARACTERS = ["a", "b", "ÿ", "Ā", "Ａ", "😀"];
const textOf = (characters: readonly string[], maxLength: number) =>
  fc.string({ unit: fc.constantFrom(...characters), maxLength });
const rule = fc
  .tuple(
    fc.constantFrom("key", "key_prefix"),
    textOf(CHARACTERS, 2),
    fc.constantFrom("read", "deny"),
  )
  .map(([match, name, level]) => `${match} "${name}" { policy = "${level}" }`);

test.each([
  ["without surrogates", CHARACTERS.slice(0, -1)],
  ["with any bytes", [...CHARACTERS, "\0", "\udcc3", "\udcff"]],
])(
  "lists and pages contain exactly the readable keys %s",
  { tags: "ci" },
  async (_, characters) => {
    const keys = fc.uniqueArray(
      textOf(characters, 3).filter((key) => key !== ""),
      { minLength: 40 },
    );
    const inputs = [fc.array(rule), keys, textOf(CHARACTERS, 1), textOf(CHARACTERS, 2)] as const;
    await fc.assert(
      fc.asyncProperty(...inputs, async (lines, stored, Prefix, After) => {
        const rules = parsePolicy(lines.join("\n"));
        const authorizer = createAuthorizer([{ id: "", name: "", rules }], "deny");
        const { apply, delegate, Token } = await setUp(lines.join("\n"), stored);
        const args = query({ Prefix, After, Seperator: "", Token });
        const expected = stored
          .filter((key) => key.startsWith(Prefix) && compareKeys(key, After) > 0)
          .filter((key) => authorizer.allows("key", key, "read"));
        const { value } = await delegate.call("KVS.ListKeys", args);
        expect(value.Keys).toEqual(expected.toSorted(compareKeys));
        const list = () => delegate.call("KVS.ListKeys", { ...args, After: "" });
        for (const key of stored.slice(0, 20)) {
          const before = await list();
          apply(kvs("delete-tree", key));
          const after = await list();
          const hasChanged = after.value.Keys.length < before.value.Keys.length;
          expect(after.meta.Index).toBeGreaterThanOrEqual(before.meta.Index + Number(hasChanged));
        }
      }),
      { numRuns: 300 },
    );
  },
);

const txnOp = (Verb: string, Key: string) => ({
  KV: { Verb, DirEnt: { ...ZERO_KV_ENTRY, Key }, HasEmptyResult: false },
  Node: null,
  Service: null,
  Check: null,
});

test.each([
  ["KVS.List", (Key: string) => ({ Key })],
  ["KVS.List", (After: string) => ({ Key: "", After, Limit: 1 })],
  ["KVS.ListKeys", (Prefix: string) => ({ Prefix, Seperator: "/" })],
  ["KVS.ListKeys", (Prefix: string) => ({ Prefix, Seperator: "", Limit: 1 })],
  ["Txn.Read", (key: string) => ({ Ops: [txnOp("get-tree", key)] })],
  ["Txn.Apply", (key: string) => ({ Ops: [txnOp("set", "mine/a"), txnOp("get-tree", key)] })],
] as const)("%s does not search for a hidden prefix (%#)", async (method, argsOf) => {
  const rules = 'key_prefix "mine/" { policy = "write" }';
  const { apply, delegate, Token } = await setUp(rules, ["hr/salary", "hr/sick", "mine/shift"]);
  apply(kvs("delete", "hr/sick"));
  const searches = [
    "collectInSteps",
    "entries",
    "entriesFrom",
    "forPrefix",
    "prefixesOf",
    "values",
  ] as const;
  const spies = searches.map((name) => vi.spyOn(OrderedMap.prototype, name));
  const searched = () => spies.flatMap(({ mock }) => mock.calls.map(([key]) => key));
  for (const key of ["hr/s", "mine/s"]) {
    await delegate.call(method, query({ ...argsOf(key), Token }) as never);
  }
  expect(searched()).toContain("mine/s");
  expect(searched()).not.toContain("hr/s");
});

test("a list returns when a tree is deleted whose own key is hidden", async () => {
  const rules = 'key_prefix "" { policy = "read" } key "app" { policy = "deny" }';
  const { apply, delegate, Token } = await setUp(rules, ["app/1", "other"]);
  const indexOf = async () =>
    (await delegate.call("KVS.List", query({ Key: "", Token }))).meta.Index;
  const before = await indexOf();
  apply(kvs("delete-tree", "app"));
  expect(await indexOf()).toBeGreaterThan(before);
});

test("a list does not search for each of thousands of rules", async () => {
  const rules = Array.from({ length: 2000 }, (_, at) => `key_prefix "${at}/" { policy = "read" }`);
  const { apply, delegate, Token } = await setUp(rules.join("\n"), ["500/a", "700/a"]);
  apply(kvs("delete", "700/a"));
  const ofTombstones = vi.spyOn(OrderedMap.prototype, "entriesFrom");
  const ofKeys = vi.spyOn(OrderedMap.prototype, "collectInSteps");
  const { value } = await delegate.call("KVS.List", query({ Key: "", Token }));
  expect(value.Entries).toMatchObject([{ Key: "500/a" }]);
  expect(ofTombstones.mock.calls.length + ofKeys.mock.calls.length).toBe(4);
});

test.each([
  ["get-tree", "m", true],
  ["get-tree", "hr/", true],
  ["get", "hr/salary", true],
  // The note must not reveal whether a hidden key exists.
  ["get-tree", "absent/", true],
  ["get", "absent", true],
  ["get-tree", "mine/", false],
  ["get", "mine/shift", false],
] as const)("a transaction with %s %j notes hidden results: %s", async (verb, key, expected) => {
  const rules = 'key_prefix "mine/" { policy = "write" }';
  const { delegate, Token } = await setUp(rules, ["hr/salary", "mine/shift"]);
  const { meta } = await delegate.call("Txn.Read", query({ Ops: [txnOp(verb, key)], Token }));
  expect(meta.IsFilteredByAcls === true).toBe(expected);
});
