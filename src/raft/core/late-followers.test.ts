import { expect, test } from "vitest";
import { LATE_BATCH_ENTRIES, LATE_RESPONSES_MAX, LATE_RESPONSES_MIN } from "./late-followers.ts";
import { leader, type ScriptedServer } from "./scripted-testkit.ts";

const receiversOf = (effects: readonly string[]): string =>
  effects.flatMap((effect) => /^sends (\w) Append/.exec(effect)?.[1] ?? []).join("");

/** Commits an entry, which the followers acknowledge in the given order. */
function write(a: ScriptedServer, order = "bc"): string {
  const receivers = receiversOf(a.propose("x"));
  a.sync();
  for (const id of order) if (receivers.includes(id)) a.acceptAppend(id);
  return receivers;
}

/** Returns a leader whose follower c has answered after each commit, until the time 0. */
function leaderOfLateFollower(): ScriptedServer {
  const a = leader({ lateFollowerMs: 10 });
  // The no-op entry of the election has caused the first late response.
  for (let count = 1; count < LATE_RESPONSES_MIN; count += 1) expect(write(a)).toBe("bc");
  return a;
}

test("a follower that always answers after the commit gets several writes in one request", () => {
  const a = leaderOfLateFollower();
  expect([write(a.at(1)), write(a.at(9))]).toEqual(["b", "b"]);
  expect([a.core.commitIndex, a.core.nextDueAt]).toEqual([15, 10]);
  expect(a.at(10).tick()).toEqual([
    "sends c Append term=2 after=13@2 entries=[14@2 x, 15@2 x] commit=15",
  ]);
  expect(a.core.nextDueAt).toBeGreaterThan(10);
});

test("followers that take turns at being first get each write at once", () => {
  const a = leader({ lateFollowerMs: 10 });
  for (let count = 0; count < 100; count += 1) {
    expect(write(a, count % 2 === 0 ? "bc" : "cb")).toBe("bc");
  }
});

test("a write after a pause is sent to a late follower at once", () => {
  expect(write(leaderOfLateFollower().at(10))).toBe("bc");
});

test("only one write waits for the late follower when the other one stops", () => {
  const a = leaderOfLateFollower().at(1);
  a.propose("x");
  // The batch stays due although another step has passed its time.
  a.at(11).sync();
  expect([a.core.commitIndex, a.core.nextDueAt]).toEqual([13, 10]);

  expect(receiversOf(a.tick())).toBe("c");
  a.acceptAppend("c");
  expect(a.core.commitIndex).toBe(14);
  expect(write(a, "c")).toBe("bc");
});

test("a late follower regularly gets the chance to be first", () => {
  const a = leaderOfLateFollower();
  let now = 0;
  for (let count = LATE_RESPONSES_MIN; count < LATE_RESPONSES_MAX; count += 1) {
    write(a.at((now += 10)));
  }
  expect(write(a)).toBe("bc");
});

test("many entries are sent to a late follower at once", () => {
  const a = leaderOfLateFollower();
  expect(receiversOf(a.propose(...Array<string>(LATE_BATCH_ENTRIES).fill("x")))).toContain("c");
});

test("no entries wait while followers answer reads", () => {
  const a = leaderOfLateFollower();
  a.readFor("c");
  expect(receiversOf(a.propose("x"))).toBe("bc");
});

test("the target of a transfer gets its entries at once", () => {
  const a = leaderOfLateFollower();
  write(a);
  expect(receiversOf(a.transfer("c"))).toBe("c");
});

test.each<[string, (a: ScriptedServer) => unknown]>([
  ["a read on a follower", (a) => a.readFor("c")],
  ["a transfer to the other follower", (a) => a.transfer("b")],
])("entries that wait are due at once after %s", (_name, start) => {
  const a = leaderOfLateFollower();
  // This request has the newest commit index, so that only entries are left to send.
  write(a.at(1));
  a.at(10).tick();
  a.acceptAppend("c");
  expect(receiversOf(a.at(11).propose("x"))).toBe("b");

  start(a);
  expect(a.core.nextDueAt).toBeLessThanOrEqual(11);
  expect(receiversOf(a.tick())).toBe("c");
});
