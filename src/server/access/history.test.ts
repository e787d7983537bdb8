import { expect, test } from "vitest";
import type { ChangeKind } from "../../model/index.ts";
import { NAME_MAX_CHARS, NO_DETAILS, type RecordedChange } from "../state/index.ts";
import { canSeeAnyChange, canSeeChange } from "./history.ts";
import { callerWith } from "./testkit.ts";

const change = (Kind: ChangeKind, Name: string, details = {}): RecordedChange => ({
  Kind,
  Name,
  Action: "set",
  IsRecursive: false,
  previous: undefined,
  details: { ...NO_DETAILS, ...details },
});

const ON_N1 = { Node: "n1", Service: "web" };
const CUT_NAME = "n".repeat(NAME_MAX_CHARS);
const READS_ALL = "key:*:read session:*:read node:*:read service:*:read mesh:read acl:read";

test.each<[title: string, change: RecordedChange, enough: string, tooLittle: string]>([
  ["a key", change("key", "a/b"), "key:a/b:read", "key:a/c:read"],
  ["a summary of keys", { ...change("key", "a/"), count: 9 }, "key:a/*:read", "key:a/:read"],
  ["a summary of nodes", { ...change("node", "n"), count: 9 }, READS_ALL, "node:*:read"],
  ["a session", change("session", "id", ON_N1), "session:n1:read", "node:n1:read"],
  ["a node", change("node", "n1", { Node: "n1" }), "node:n1:read", "node:n2:read"],
  [
    "a node with a cut name",
    change("node", "", { Node: CUT_NAME }),
    "node:*:read",
    `node:${CUT_NAME}:read`,
  ],
  ["a service", change("service", "web", ON_N1), "node:n1:read service:web:read", "node:n1:read"],
  ["a check", change("check", "c", ON_N1), "node:n1:read service:web:read", "service:web:read"],
  ["a config entry", change("config-entry", "service-router/web"), "service:web:read", "mesh:read"],
  ["an intention", change("intention", "web"), "service:web:read", "service:db:read"],
  ["a policy", change("acl", "p"), "acl:read", "operator:write"],
])("the change of %s needs the permission to read it", (_, recorded, enough, tooLittle) => {
  const canSee = (permissions: string) => canSeeChange(callerWith(permissions), recorded, false);
  expect([canSee(enough), canSee(tooLittle)]).toEqual([true, false]);
});

test.each(["leader", "snapshot"] as const)(
  "each caller sees the changes of the kind %s",
  (kind) => {
    expect(canSeeChange(callerWith(""), change(kind, ""), false)).toBe(true);
  },
);

test("with the policy for lists of keys, the change of a key needs the permission to list it", () => {
  const canSee = (permission: string) =>
    canSeeChange(callerWith(permission), change("key", "a"), true);
  expect([canSee("key:a:list"), canSee("key:a:read")]).toEqual([true, false]);
});

test.each([
  ["", "acl"],
  ["key:a:read", "key acl"],
  ["session:n1:read", "session acl"],
  ["node:n1:read", "node service check acl"],
])("a caller with %j may see changes of the kinds: %s", (permissions, expected) => {
  const kinds = ["key", "session", "node", "service", "check", "acl"] as const;
  const caller = callerWith(permissions);
  expect(kinds.filter((kind) => canSeeAnyChange(caller, kind)).join(" ")).toBe(expected);
});
