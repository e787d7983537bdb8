// A leader that is stalled or damaged gives up the lead.
import { describe, expect, test } from "vitest";
import { candidate, follower, leader, type ScriptedServer } from "./scripted-testkit.ts";

/** Runs the timers of a leader until `end`. The followers answer heartbeats as healthy servers. */
function runUntil(a: ScriptedServer, end: number): void {
  while (a.core.nextDueAt <= end) {
    a.at(a.core.nextDueAt).tick();
    a.settle();
  }
}

describe("a stalled leader", () => {
  test("transfers its leadership", () => {
    expect(leader().impair("stalled")).toEqual(["sends b TimeoutNow term=2"]);
  });

  test("chooses only a follower that has answered within the lease timeout", () => {
    const stallAt = (time: number) => {
      const a = leader();
      a.at(150).tick();
      a.answerHeartbeat("c");
      return a.at(time).impair("stalled");
    };
    expect(stallAt(499)).toEqual(["sends b TimeoutNow term=2"]);
    expect(stallAt(500)).toEqual(["sends c TimeoutNow term=2"]);
  });

  test("keeps the lead if no follower has answered within the lease timeout", () => {
    expect(leader().at(500).impair("stalled")).toEqual([]);
  });

  test("chooses no follower that was impaired within ten election timeouts", () => {
    const a = leader({ voters: ["a", "b"] });
    a.at(150).tick();
    a.answerHeartbeat("b", { isImpaired: true });
    runUntil(a, 10_149);
    expect(a.at(10_149).impair("stalled")).toEqual([]);
    expect(a.at(10_150).tick()).toEqual(["sends b TimeoutNow term=2"]);
  });

  test("keeps the lead if the others need its vote, which its busy disk could not store", () => {
    const a = leader({ voters: ["a", "b"] });
    a.propose("x");
    a.acceptAppend("b");
    expect(a.impair("stalled")).toEqual([]);
    a.sync();
    expect(a.tick()).toEqual(["sends b TimeoutNow term=2"]);
  });

  test("with a busy disk counts the followers that have answered within the lease timeout", () => {
    const stallAt = (time: number) => {
      const a = leader();
      a.at(150).propose("x");
      a.acceptAppend("b");
      return a.at(time).impair("stalled");
    };
    expect(stallAt(499)).toEqual(["sends b TimeoutNow term=2"]);
    expect(stallAt(500)).toEqual([]);
  });

  test("tries again after three election timeouts", () => {
    const a = leader();
    a.impair("stalled");
    a.take("b", "timeoutNow");
    runUntil(a, 2999);
    expect(a.at(2999).impair("stalled")).toEqual([]);
    expect(a.at(3000).impair("stalled")).toEqual(["sends b TimeoutNow term=2"]);
  });

  test("does not interfere with the transfer of an operator", () => {
    const a = leader();
    a.transfer("c");
    expect(a.impair("stalled")).toEqual([]);
  });
});

describe("a damaged server", () => {
  test("that leads steps down at once, and tells a follower to campaign", () => {
    expect(leader().impair("damaged")).toEqual(["sends b TimeoutNow term=2", "is follower term=2"]);
  });

  test("that leads also chooses a follower that has just recovered", () => {
    const a = leader();
    a.read("round");
    a.read("round");
    a.answerHeartbeat("b", { isImpaired: true });
    a.answerHeartbeat("b");
    expect(a.impair("damaged")).toContain("sends b TimeoutNow term=2");
  });

  test("that leads steps down even without a successor", () => {
    expect(leader({ voters: ["a"] }).impair("damaged")).toEqual(["is follower term=2"]);
  });

  test("ends its campaign", () => {
    expect(candidate().impair("damaged")).toEqual(["is follower term=2"]);
  });

  test("keeps its leader", () => {
    expect(follower().impair("damaged")).toEqual([]);
  });
});

describe("the election timeout", () => {
  test.each([
    { before: "damaged", after: undefined, timeoutAt: 1300 },
    { before: "damaged", after: "stalled", timeoutAt: 1300 },
    { before: "damaged", after: "damaged", timeoutAt: 2500 },
    { before: "stalled", after: undefined, timeoutAt: 2500 },
  ] as const)(
    "of a server without a leader is $timeoutAt after $before changes to $after",
    ({ before, after, timeoutAt }) => {
      const a = follower({ lost: { index: 4, term: 2 } });
      a.impair(before);
      a.at(1250).tick();
      a.impair(after);
      expect(a.core.nextDueAt).toBe(timeoutAt);
    },
  );

  test("of a server with a leader stays the same after a repair", () => {
    const a = follower();
    a.impair("damaged");
    a.impair(undefined);
    expect(a.core.nextDueAt).toBe(1250);
  });
});
