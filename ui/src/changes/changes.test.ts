import type { StateChange } from "@rollcall/client";
import { expect, test } from "vitest";
import { authorOf, changeLines, changesTitle, matchesLine, possibleMatches } from "./changes.ts";
import { observedChanges } from "./observed-changes.ts";

const change = (second: number, of: Partial<StateChange>): StateChange => ({
  Index: second,
  Time: `2026-12-01T14:02:${String(second).padStart(2, "0")}Z`,
  Kind: "check",
  Action: "changed",
  Name: "HTTP /health",
  ...of,
});
const critical = { Before: "passing", Status: "critical" };
const node = { Node: "n1" };
const web = { ...node, Service: "web", ServiceID: "web-1", CheckID: "c" };

const linesOf = (...changes: readonly StateChange[]): readonly string[] =>
  changeLines({ changes: changes.toReversed() }, "dc1").map(
    ({ status = "-", subject, text, detail, count }) =>
      [status, subject, text, ...(detail === "" ? [] : [detail]), `x${count}`].join(" | "),
  );

test("says what happened in words, latest first", () => {
  const maintenance = { ...node, CheckID: "_node_maintenance" };
  expect(
    linesOf(
      change(1, { ...web, ...critical, Output: "connect ECONNREFUSED\nGET /" }),
      change(2, { ...node, ...critical, CheckID: "serfHealth" }),
      change(3, { ...maintenance, Action: "created", Status: "critical", Output: "new disk" }),
      change(4, { ...maintenance, Action: "deleted", Before: "critical" }),
      change(5, { ...web, Kind: "service", Action: "deleted", Name: "web-1" }),
      change(6, { Kind: "key", Name: "app/x", Action: "deleted", Count: 80 }),
      change(7, { Kind: "leader", Action: "elected", Name: "s2" }),
      change(8, {
        ...node,
        CheckID: "serfHealth",
        Name: "Serf",
        Action: "deleted",
        Before: "critical",
      }),
      change(9, { Kind: "config-entry", Name: "service-router/web" }),
    ),
  ).toEqual([
    "- | web | service-router changed | x1",
    "- | n1 | Serf: removed while critical | x1",
    "- | s2 | elected as leader | x1",
    "- | app/x | 80 keys deleted | x1",
    "- | web-1 | service deregistered | x1",
    "passing | n1 | maintenance ended | x1",
    "maintenance | n1 | maintenance started | new disk | x1",
    "critical | n1 | node became unreachable | x1",
    "critical | web-1 | HTTP /health: passing → critical | connect ECONNREFUSED | x1",
  ]);
});

test("names the node of an instance's check, and begins with the result", () => {
  const Output = "HTTP GET http://a/: 503 Service Unavailable Output: full";
  const failed = change(1, { ...web, ...critical, Name: "Service 'web' check", Output });
  expect(changeLines({ changes: [failed] }, "dc1")).toMatchObject([
    {
      subject: "web-1",
      node: "n1",
      text: "check: passing → critical",
      detail: "503 Service Unavailable: full (GET http://a/)",
    },
  ]);
});

test("folds equal changes of ten seconds, and all writes of the same key", () => {
  const key = { Kind: "key", Name: "leader" };
  expect(
    linesOf(
      change(1, { ...web, ...critical }),
      change(2, key),
      change(12, { ...web, ...critical }),
      change(15, { ...web, ...critical }),
      change(30, key),
    ),
  ).toEqual([
    "- | leader | key written | x2",
    "critical | web-1 | HTTP /health: passing → critical | x2",
    "critical | web-1 | HTTP /health: passing → critical | x1",
  ]);
});

test("the heading counts the changes", () => {
  expect(changesTitle(0, "1h", true)).toBe("Nothing changed in the last hour");
  expect(changesTitle(0, "1h", true, true)).toBe("No matching changes in the last hour");
  expect(changesTitle(1200, "1d", false)).toBe("At least 1,200 changes in the last 24 hours");
});

test("finds the changes between two states of the catalog", () => {
  const problem = {
    Node: "n1",
    CheckID: "c",
    ServiceID: "web-1",
    ServiceName: "web",
    Name: "HTTP",
    Status: "critical",
  };
  const state = (names: readonly string[], FailingChecks: readonly (typeof problem)[]) => ({
    Services: names.map((Name) => ({ Name })),
    Nodes: [],
    FailingChecks,
  });
  const before = state(["web", "db"], []);
  const after = state(["web", "mail"], [problem]);
  const at = { Index: 1, Time: "2026-12-01T14:02:00Z" };
  expect(linesOf(...observedChanges(before, after, at))).toEqual([
    "- | db | service deregistered | x1",
    "- | mail | service registered | x1",
    "critical | web-1 | HTTP: passing → critical | x1",
  ]);
  expect(observedChanges(after, after, at)).toEqual([]);
});

test("does not present the token of an agent's sync as the author", () => {
  const Author = { AccessorID: "a", Description: "owner", Source: "n1" };
  const Kind = "service";
  expect(authorOf(change(1, { Kind, Author }))).toBe("by owner from n1");
  expect(authorOf(change(1, { Kind, Author: { ...Author, IsCallerUnknown: true } }))).toBe(
    "from n1",
  );
});

test("names who started maintenance, but no author of a check result", () => {
  const Author = { AccessorID: "a", Description: "owner", Source: "n1" };
  expect(authorOf(change(1, { ...web, ...critical, Author }))).toBe("");
  expect(authorOf(change(1, { CheckID: "_node_maintenance", Author }))).toBe("by owner from n1");
});

const deletes = (Index: number, IsRecursive: boolean, ...names: readonly string[]) =>
  names.map((Name) => change(Index, { Kind: "key", Action: "deleted", Name, IsRecursive }));

test("folds the keys of a recursive delete or of a large transaction into one line", () => {
  expect(
    linesOf(
      ...deletes(1, true, "app/db/host", "app/db/port", "app/dns/ttl"),
      ...deletes(2, false, "a", "b"),
      ...deletes(3, false, "a/1", "a/2", "a/3", "a/4", "a/5", "z/1"),
    ),
  ).toEqual([
    "- | Several folders | 6 keys deleted | x1",
    "- | b | key deleted | x1",
    "- | a | key deleted | x1",
    "- | app/ | 3 keys deleted | x1",
  ]);
  const cut = changeLines({ changes: deletes(1, true, "a/1", "a/2"), next: "1.2" }, "dc1");
  expect(cut).toMatchObject([{ text: "at least 2 keys deleted" }]);
});

const summary = (Index: number) => [change(Index, { Kind: "key", Name: "app/", Count: 84 })];
const entryDeletion = (Index: number) => [
  change(Index, { Kind: "config-entry", Action: "deleted", Name: "mesh/mesh" }),
];

test.each([
  ["a folder", [deletes(2, true, "a/3", "a/4"), deletes(1, true, "a/1", "a/2")]],
  ["a key", [deletes(2, false, "a"), deletes(1, false, "a")]],
  ["the keys of a move", [summary(2), summary(1)]],
  ["a config entry", [entryDeletion(2), entryDeletion(1)]],
])("gives each of two requests that delete %s its own line", (_, requests) => {
  expect(changeLines({ changes: requests.flat() }, "dc1")).toMatchObject([
    { index: 2, count: 1, canUndo: true },
    { index: 1, count: 1, canUndo: true },
  ]);
});

test("finds a key in a line that stands for many keys", () => {
  const grouped = change(2, { Kind: "key", Action: "deleted", Name: "shop/", Count: 500 });
  const lines = changeLines({ changes: [grouped, ...deletes(1, true, "a/Host", "a/b")] }, "dc1");
  const found = (text: string) =>
    lines.filter((line) => matchesLine(line, text)).map(({ subject }) => subject);
  expect(["host", "shop/db/pool", "a/c"].map(found)).toEqual([["a/"], ["shop/"], []]);

  const possible = (text: string) => possibleMatches(lines, text).map(({ subject }) => subject);
  expect(["pool", "shop/db/pool", ""].map(possible)).toEqual([["shop/"], [], []]);
});

test.each([
  ["created", "00000000-0000-0000-0000-000000000001", false],
  ["created", "00000000-0000-0000-0000-000000000002", false],
  ["changed", "00000000-0000-0000-0000-000000000002", true],
  ["created", "5f423562-aca1-43c3-a121-cb0eb2ea1cd3", true],
] as const)("offers no Undo that would delete a built-in record: %s %s", (Action, ID, canUndo) => {
  const changes = [change(1, { Kind: "acl", Name: "policy/a", Action, ID })];
  expect(changeLines({ changes }, "dc1")).toMatchObject([{ canUndo }]);
});
