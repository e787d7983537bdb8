/** Transitions between member states, one row each. */
import { describe, expect, test } from "vitest";
import type { Instant } from "../../platform/index.ts";
import { RecentIntents, SerfMemberTable } from "./member-table.ts";
import { gossipMember, tagsMember } from "./testkit.ts";

const at = (ms: number): Instant => ms as Instant;
const DAY = 86_400_000;

/** Returns a table after these steps for x: `joined`, `lost`, `join 3`, `leave 3`, `prune 3`. */
function after(steps: string, self = "self"): { table: SerfMemberTable; results: string[] } {
  const table = new SerfMemberTable(self);
  const results = steps
    .split(", ")
    .filter((step) => step !== "")
    .map((step) => take(table, step));
  return { table, results };
}

function take(table: SerfMemberTable, step: string): string {
  const [what, time] = step.split(" ");
  const LTime = Number(time);
  if (what === "joined") return table.nodeJoined(gossipMember("x")).kind;
  if (what === "lost") return table.nodeLeft("x", at(0))?.kind ?? "nothing";
  if (what === "join") {
    const { outcome, change } = table.joinIntent({ Node: "x", LTime }, at(0));
    return change === undefined ? outcome : `${outcome} ${change.kind}`;
  }
  const intent = { Node: "x", LTime, Prune: what === "prune" };
  const { outcome, change, prune } = table.leaveIntent(intent, "staying", at(0));
  return [outcome, change?.kind, prune].filter((part) => part !== undefined).join(" ");
}

// Previous steps; next step; result; status.
test.each([
  ["", "joined", "join", "alive"],
  ["joined", "lost", "failed", "failed"],
  ["joined, leave 1", "lost", "leave", "left"],
  ["joined, lost", "lost", "nothing", "failed"],
  ["joined, leave 1, lost", "lost", "nothing", "left"],
  ["joined, lost", "joined", "join", "alive"],
  ["joined, leave 1, lost", "joined", "join", "alive"],
  ["", "lost", "nothing", undefined],

  ["joined", "leave 1", "rebroadcast", "leaving"],
  ["joined, lost", "leave 1", "rebroadcast leave", "left"],
  ["joined, leave 1", "leave 2", "rebroadcast", "leaving"],
  ["joined, leave 1, lost", "leave 2", "rebroadcast", "left"],
  ["joined, join 5", "leave 5", "drop", "alive"],
  ["joined, join 5", "leave 4", "drop", "alive"],
  ["joined, leave 5", "leave 5", "drop", "leaving"],

  ["joined", "prune 1", "rebroadcast soon", "leaving"],
  ["joined, lost", "prune 1", "rebroadcast leave now", "left"],
  ["joined, leave 1, lost", "prune 2", "rebroadcast now", "left"],

  ["joined", "join 1", "rebroadcast", "alive"],
  ["joined, join 5", "join 5", "drop", "alive"],
  ["joined, leave 5", "join 6", "rebroadcast update", "alive"],
  ["leave 5, joined", "join 6", "rebroadcast update", "alive"],
  ["joined, leave 5", "join 5", "drop", "leaving"],
  ["joined, leave 5, lost", "join 6", "rebroadcast", "left"],
  ["joined, lost", "join 6", "rebroadcast", "failed"],

  // The latest intent of an unknown member applies when it joins.
  ["", "leave 3", "rebroadcast", undefined],
  ["leave 3", "leave 3", "drop", undefined],
  ["leave 3", "join 4", "rebroadcast", undefined],
  ["leave 3", "joined", "join", "leaving"],
  ["leave 3, join 4", "joined", "join", "alive"],
  ["leave 3, joined", "join 3", "drop", "leaving"],
  ["join 7, joined", "leave 7", "drop", "alive"],
])("after (%s), %s: %s, status %s", (before, next, result, status) => {
  const { table, results } = after([before, next].filter((part) => part !== "").join(", "));
  expect(results.at(-1)).toBe(result);
  expect(table.get("x")?.status).toBe(status);
});

test("statusTimes has the leave time of a member that left, even after a later join intent", () => {
  const { table } = after("joined, leave 7, lost, join 10");
  expect(table.statusTimes()).toEqual({ x: 7 });
  expect(after("joined, leave 7, lost, join 10, joined").table.statusTimes()).toEqual({ x: 10 });
});

describe("an intent about this node", () => {
  test("to leave is refuted unless the node is leaving", () => {
    const { table } = after("joined", "x");
    const intent = { Node: "x", LTime: 9, Prune: false };
    expect(table.leaveIntent(intent, "staying", at(0))).toEqual({ outcome: "refute" });
    expect(table.get("x")?.status).toBe("alive");
    expect(table.leaveIntent(intent, "leaving", at(0))).toEqual({ outcome: "rebroadcast" });
    expect(table.get("x")?.status).toBe("leaving");
  });

  // A server that is forced to leave while it rejoins must stay a member.
  test("to leave is refuted if its time equals the own join, and ignored if older", () => {
    const { table } = after("joined, join 9", "x");
    const outcomeAt = (LTime: number): string =>
      table.leaveIntent({ Node: "x", LTime, Prune: false }, "staying", at(0)).outcome;
    expect(outcomeAt(9)).toBe("refute");
    expect(outcomeAt(8)).toBe("drop");
  });

  test("never erases the node", () => {
    const { table } = after("joined, leave 1, lost", "x");
    expect(table.erase("x")).toBeUndefined();
  });
});

// If a live server were erased, the leader would not see it again.
test.each([
  ["joined", "nothing"],
  ["joined, prune 1", "nothing"],
  ["joined, lost", "reap"],
  ["joined, prune 1, lost", "reap"],
])("erases only a member that is gone: after (%s), %s", (steps, result) => {
  expect(after(steps).table.erase("x")?.kind ?? "nothing").toBe(result);
});

test("an update changes tags and keeps the status", () => {
  const { table } = after("joined, leave 1");
  const change = table.nodeUpdated(tagsMember("x", { role: "web" }));
  expect(change).toMatchObject({ kind: "update", member: { tags: { role: "web" } } });
  expect(table.get("x")).toMatchObject({ status: "leaving", tags: { role: "web" } });
  expect(table.nodeUpdated(tagsMember("y", {}))).toBeUndefined();
});

test("treats invalid tags as none, and an old member's metadata as its role", () => {
  const table = new SerfMemberTable("self");
  const broken = gossipMember("x", { meta: Uint8Array.of(0xff, 0xc1) });
  expect(table.nodeJoined(broken).member.tags).toEqual({});
  const old = gossipMember("y", { meta: Buffer.from("db") });
  expect(table.nodeJoined(old).member.tags).toEqual({ role: "db" });
});

test.each([
  ["failed", "joined, lost", { failedMs: () => DAY, leftMs: 3 * DAY }],
  ["left", "joined, leave 1, lost", { failedMs: () => 3 * DAY, leftMs: DAY }],
  ["left by force", "joined, lost, leave 1", { failedMs: () => 3 * DAY, leftMs: DAY }],
])("reaps a member that is %s after its timeout", (_, steps, limits) => {
  const { table } = after(steps);
  expect(table.reap(at(DAY), limits)).toEqual([]);
  expect(table.reap(at(DAY + 1), limits)).toMatchObject([{ kind: "reap", member: { name: "x" } }]);
  expect(table.get("x")).toBeUndefined();
});

test("does not reap alive and leaving members", () => {
  for (const steps of ["joined", "joined, leave 1"]) {
    const { table } = after(steps);
    expect(table.reap(at(9 * DAY), { failedMs: () => 1, leftMs: 1 })).toEqual([]);
  }
});

test("returns status times and left members for a push/pull", () => {
  const { table } = after("joined, leave 4, lost");
  table.nodeJoined(gossipMember("__proto__"));
  expect(Object.entries(table.statusTimes())).toEqual([
    ["x", 4],
    ["__proto__", 0],
  ]);
  expect(table.withStatus("left").map(({ name }) => name)).toEqual(["x"]);
});

describe("intents of unknown members", () => {
  test("expire after five minutes", () => {
    const intents = new RecentIntents();
    intents.record("x", { kind: "join", LTime: 1 }, at(0));
    intents.removeOld(at(300_000));
    expect(intents.size).toBe(1);
    intents.removeOld(at(300_001));
    expect(intents.size).toBe(0);
  });

  test("are limited in number: the oldest is removed first", () => {
    const intents = new RecentIntents();
    for (let index = 0; index < 5000; index += 1) {
      intents.record(`n${index}`, { kind: "join", LTime: 1 }, at(index));
    }
    expect(intents.size).toBe(4096);
    expect(intents.get("n0")).toBeUndefined();
    expect(intents.get("n4999")).toBeDefined();
  });
});

test("a member that is still present a minute after a leave intent is alive again", () => {
  const { table } = after("joined, leave 1");
  const statusAt = (ms: number): unknown => {
    table.reap(at(ms), { failedMs: () => DAY, leftMs: DAY });
    return table.get("x")?.status;
  };
  expect([1000, 60_000, 61_000].map(statusAt)).toEqual(["leaving", "leaving", "alive"]);
});
