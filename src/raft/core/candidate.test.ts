// How a server campaigns, step by step (paper §5.2, thesis §9.6).
import { describe, expect, test } from "vitest";
import {
  append,
  candidate,
  commands,
  configuration,
  configurationEntry,
  follower,
  heartbeat,
  installSnapshot,
  leaderless,
  ScriptedServer,
  vote,
  type Setup,
} from "./scripted-testkit.ts";

const FIVE = ["a", "b", "c", "d", "e"];

describe("the first election timeout after a start", () => {
  const ONLY_A = configuration(["a"]);
  const reduced = { voters: ["a", "b"], entries: [configurationEntry(2, 2, ONLY_A)] };

  test.each<[who: string, timeoutMs: number, setup: Setup]>([
    ["a server of a new cluster", 125, {}],
    ["a server with history", 1250, { entries: commands(2, [2]) }],
    ["the only voter", 0, { voters: ["a"], nonvoters: ["n"], snapshotIndex: 1 }],
    [
      "a nonvoter beside the only voter",
      125,
      { voters: ["b"], nonvoters: ["a"], snapshotIndex: 1 },
    ],
    ["the only voter, if the removed one may still lead", 1250, reduced],
    ["the only voter, if a snapshot has the removal", 0, { ...reduced, snapshotIndex: 2 }],
    ["the only voter, if it was alone before", 0, { ...reduced, voters: ["a"] }],
  ])("of %s is %d ms", (_, timeoutMs, setup) => {
    expect(new ScriptedServer(setup, 5000).core.nextDueAt).toBe(5000 + timeoutMs);
  });
});

describe("a follower", () => {
  test("asks the voters for pre-votes exactly at its election timeout", () => {
    const a = follower({ nonvoters: ["n"] });
    expect(a.at(1249).tick()).toEqual([]);
    expect(a.at(1250).tick()).toEqual([
      "sends b PreVote term=3 last=3@2",
      "sends c PreVote term=3 last=3@2",
      "is preCandidate term=2",
    ]);
    expect(a.core.nextDueAt).toBe(1250 + 1250 / 4);
  });

  test.each<[what: string, setup: Setup, prepare?: (a: ScriptedServer) => unknown]>([
    ["is a nonvoter", { voters: ["b", "c"], nonvoters: ["a"] }],
    ["lacks entries that it has lost", { lost: { index: 4, term: 2 } }],
    ["is damaged", {}, (a) => a.impair("damaged")],
    ["receives a snapshot", {}, (a) => a.receive(installSnapshot())],
  ])("that %s gives up its leader, but does not campaign", (_, setup, prepare) => {
    const a = follower(setup);
    prepare?.(a);
    expect(a.at(1250).tick()).toEqual(["is follower term=2"]);
    expect(a.core.nextDueAt).toBe(2500);
  });

  test("that is only stalled campaigns", () => {
    const a = follower();
    a.impair("stalled");
    expect(a.at(1250).tick()).toContain("is preCandidate term=2");
  });

  test("that is removed campaigns only until it knows that the removal is committed", () => {
    const removed = () =>
      follower({
        entries: [...commands(2, [2]), configurationEntry(3, 2, configuration(["b", "c"]))],
      });
    expect(removed().at(1250).tick()).toContain("is preCandidate term=2");

    const informed = removed();
    informed.receive(append({ commitIndex: 3 }));
    expect(informed.at(1250).tick()).toEqual(["is follower term=2"]);
  });

  test("commits what was committed before its restart only if it has had no leader since", () => {
    const setup = { entries: commands(2, [2, 2]), committedBefore: 2 };
    expect(leaderless(setup).tick()).toContain("commits 2");
    expect(follower(setup).at(1250).tick()).not.toContain("commits 2");
  });
});

describe("a pre-candidate", () => {
  function preCandidate(setup?: Setup): ScriptedServer {
    const a = leaderless(setup);
    a.tick();
    return a;
  }

  test("starts a term with the pre-votes of a majority", () => {
    const a = preCandidate({ voters: FIVE });
    expect(a.answerPreVote("b", true)).toEqual([]);
    expect(a.answerPreVote("c", false)).toEqual([]);
    expect(a.at(10).answerPreVote("d", true)).toEqual([
      "writes term=2 vote=a",
      "is candidate term=2",
    ]);
    expect(a.core.nextDueAt).toBe(1260);
  });

  test("keeps its timeout if a majority denies", () => {
    const a = preCandidate();
    expect([...a.answerPreVote("b", false), ...a.answerPreVote("c", false)]).toEqual([]);
    expect(a.core.nextDueAt).toBe(1250 / 4);
  });

  test("adopts the newer term of a denial", () => {
    expect(preCandidate().answerPreVote("b", false, 2)).toEqual([
      "writes term=2",
      "is follower term=2",
    ]);
  });

  // hashicorp/raft grants a pre-vote with the term of the request.
  test("counts a granted pre-vote with a newer term", () => {
    expect(preCandidate().answerPreVote("b", true, 2)).toEqual([
      "writes term=2 vote=a",
      "is candidate term=2",
    ]);
  });

  test("does not count the pre-votes of its previous attempt", () => {
    const a = preCandidate({ voters: FIVE });
    a.answerPreVote("b", true);
    a.at(a.core.nextDueAt).tick();
    expect(a.answerPreVote("c", true)).toEqual([]);
  });

  test("counts a server without pre-votes as granted, and asks only the others", () => {
    const a = leaderless({
      voters: ["a", "b", "c", "d"],
      supportsPreVote: (id) => id === "b" || id === "c",
    });
    expect(a.tick()).toEqual([
      "sends b PreVote term=2 last=1@1",
      "sends c PreVote term=2 last=1@1",
      "is preCandidate term=1",
    ]);
    expect(a.answerPreVote("b", true)).toContain("is candidate term=2");
  });

  test("becomes a follower if it can no longer campaign", () => {
    const a = leaderless({
      voters: ["a", "b", "c"],
      entries: [configurationEntry(2, 2, configuration(["b", "c"]))],
    });
    expect(a.tick()).toContain("is preCandidate term=2");
    const request = installSnapshot({
      configuration: configuration(["b", "c"]),
      configurationIndex: 2,
    });
    a.step({ kind: "snapshotReceived", rpc: 1, request, outcome: "stored" });
    expect(a.at(a.core.nextDueAt).tick()).toEqual(["is follower term=2"]);
  });
});

describe("a candidate", () => {
  test("becomes leader with the votes of a majority, which pre-votes do not replace", () => {
    const a = candidate({ voters: FIVE });
    expect(a.answerPreVote("d", true)).toEqual([]);
    expect(a.answerVote("e", true)).toEqual([]);
    expect(a.answerVote("b", false)).toEqual([]);
    expect(a.answerVote("c", true)).toContain("is leader term=2 leader=a");
  });

  test("counts its own vote only when that is durable", () => {
    const a = leaderless({ voters: ["a"] });
    expect(a.tick()).toEqual(["writes term=2 vote=a", "is candidate term=2"]);
    expect(a.step({ kind: "persisted", ticket: 0 })).toEqual([]);
    expect(a.sync()).toEqual(["writes entries=[2@2 noop]", "is leader term=2 leader=a"]);
  });

  test("ignores a vote for its previous term", () => {
    const a = candidate({ supportsPreVote: () => false });
    expect(a.at(1250).tick()).toEqual(["writes term=3 vote=a", "is candidate term=3"]);
    a.sync();
    expect(a.answerVote("b", true, 2)).toEqual([]);
    expect(a.answerVote("b", true, 3)).toContain("is leader term=3 leader=a");
  });

  test("ignores a vote that arrives when it asks for pre-votes again", () => {
    const a = candidate();
    expect(a.at(1250).tick()).toContain("is preCandidate term=2");
    expect(a.answerVote("b", true)).toEqual([]);
  });

  test("ignores a vote after another server has won", () => {
    const a = candidate();
    a.receive(heartbeat());
    expect([...a.answerVote("b", true), ...a.answerVote("c", true)]).toEqual([]);
  });

  test("steps down for the newer term of a denial", () => {
    const a = candidate();
    expect(a.at(100).answerVote("b", false, 3)).toEqual(["writes term=3", "is follower term=3"]);
    expect(a.core.nextDueAt).toBe(1350);
  });

  test("tries again soon once it cannot win, and counts an unreachable voter as a denial", () => {
    const a = candidate();
    a.answerVote("b", false);
    a.fail("c", "preVote");
    expect(a.core.nextDueAt).toBe(1250);
    a.fail("c", "vote");
    expect(a.core.nextDueAt).toBe(250);
  });

  test("tries again soon although it does not support pre-votes itself", () => {
    const a = candidate({ supportsPreVote: (id) => id !== "a" });
    for (const id of ["b", "c"]) a.answerVote(id, false);
    expect(a.core.nextDueAt).toBe(250);
  });

  test("waits for its timeout if a voter without pre-votes may have a longer log", () => {
    const a = candidate({ supportsPreVote: (id) => id !== "c" });
    for (const id of ["b", "c"]) a.answerVote(id, false);
    expect(a.core.nextDueAt).toBe(1250);
  });
});

describe("a slow disk", () => {
  test.each([
    { writeMs: 100, timeoutAt: 1250 },
    { writeMs: 1000, timeoutAt: 1000 + 3 * 1000 },
    { writeMs: 2000, timeoutAt: 2000 + 5000 },
  ])(
    "that needs $writeMs ms for a vote moves the election timeout to $timeoutAt",
    ({ writeMs, timeoutAt }) => {
      const a = leaderless().at(500);
      a.receive(vote());
      a.at(500 + writeMs).sync();
      expect(a.core.nextDueAt).toBe(500 + timeoutAt);
    },
  );

  test("does not move the election timeout with a write of entries", () => {
    const a = follower({ entries: [] });
    a.receive(append({ previousIndex: 1, previousTerm: 1, entries: commands(2, [2]) }));
    a.at(1000).sync();
    expect(a.core.nextDueAt).toBe(1250);
  });

  test("does not move the election timeout before the vote is written", () => {
    const a = follower();
    a.receive(append({ entries: commands(4, [2]) }));
    a.receive(vote({ lastIndex: 4, reason: "transfer" }));
    a.at(1000).sync(1);
    expect(a.core.nextDueAt).toBe(1250);
  });

  test("keeps a candidate in its election until its vote is written", () => {
    const a = leaderless({ supportsPreVote: () => false });
    a.tick();
    expect(a.at(1250).tick()).toEqual([]);
    expect(a.core).toMatchObject({ role: "candidate", term: 2, nextDueAt: 2500 });
  });
});
