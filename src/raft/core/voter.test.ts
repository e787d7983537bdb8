// How a server answers candidates. Its log ends at 3@2, and it has had contact with b at time 0.
import { describe, expect, test } from "vitest";
import {
  candidate,
  follower,
  leader,
  preVote,
  ScriptedServer,
  vote,
  type Setup,
} from "./scripted-testkit.ts";

/** Returns a follower whose contact with its leader has just expired. */
const voter = (setup?: Setup): ScriptedServer => follower(setup).at(1000);

describe("a vote (paper §5.2)", () => {
  test("is stored together with its term before the reply, and restarts the election timeout", () => {
    const a = voter();
    expect(a.receive(vote())).toEqual(["writes term=3 vote=c", "is follower term=3"]);
    expect(a.sync()).toEqual(["replies granted term=3"]);
    expect(a.core.nextDueAt).toBe(2250);
  });

  test("is granted in the current term, if the server has not voted", () => {
    const a = voter();
    expect(a.receiveAndSync(vote({ term: 2 }))).toEqual([
      "writes term=2 vote=c",
      "replies granted term=2",
    ]);
    expect(a.core.nextDueAt).toBe(2250);
  });

  test("is repeated to the same candidate without a write, but not before it is durable", () => {
    const a = voter();
    a.receive(vote());
    expect(a.receive(vote())).toEqual([]);
    expect(a.sync()).toEqual(["replies granted term=3", "replies granted term=3"]);
  });

  test("is denied to a second candidate, without a change of the election timeout", () => {
    const a = voter({ hardState: { term: 2, vote: "b" } });
    expect(a.receive(vote({ term: 2 }))).toEqual(["replies denied term=2"]);
    expect(a.core.nextDueAt).toBe(1250);
  });

  test("is denied in an earlier term", () => {
    expect(voter().receive(vote({ term: 1 }))).toEqual(["replies denied term=2"]);
  });

  test("is denied for an outdated log, but the server adopts the term and campaigns soon", () => {
    const a = voter();
    expect(a.receiveAndSync(vote({ lastIndex: 2 }))).toEqual([
      "writes term=3",
      "is follower term=3",
      "replies denied term=3",
    ]);
    expect(a.core.nextDueAt).toBe(1050);
  });
});

describe("a pre-vote (thesis §9.6)", () => {
  test("changes nothing", () => {
    const a = voter();
    expect(a.receive(preVote())).toEqual(["replies granted term=2"]);
    expect(a.core.nextDueAt).toBe(1250);
  });

  test.each([
    { term: 1, voted: "", outcome: "denied" },
    { term: 2, voted: "", outcome: "granted" },
    { term: 2, voted: "c", outcome: "granted" },
    { term: 2, voted: "b", outcome: "denied" },
    { term: 3, voted: "b", outcome: "granted" },
  ])(
    "for term $term is $outcome by a server that voted for $voted in term 2",
    ({ term, voted, outcome }) => {
      const a = voter({ hardState: { term: 2, vote: voted } });
      expect(a.receive(preVote({ term }))).toEqual([`replies ${outcome} term=2`]);
      expect(a.core.nextDueAt).toBe(1250);
    },
  );

  test.each([
    { time: 1000, campaignsAt: 1050 },
    { time: 1240, campaignsAt: 1250 },
  ])(
    "for an outdated log at $time lets the voter campaign at $campaignsAt",
    ({ time, campaignsAt }) => {
      const a = follower().at(time);
      expect(a.receive(preVote({ lastIndex: 2 }))).toEqual(["replies denied term=2"]);
      expect(a.core.nextDueAt).toBe(campaignsAt);
    },
  );

  test("for an outdated log of the former leader starts no campaign while its lease can last", () => {
    const a = follower();
    a.receive(preVote({ candidate: "b", lastIndex: 2 }));
    expect(a.core.nextDueAt).toBe(1050);
  });

  test("is denied for one heartbeat timeout after a vote for another candidate", () => {
    const a = voter();
    a.receiveAndSync(vote());
    expect(a.at(1999).receive(preVote({ term: 4, candidate: "b" }))).toEqual([
      "replies denied term=3",
    ]);
    expect(a.at(1999).receive(preVote({ term: 4, candidate: "c" }))).toEqual([
      "replies granted term=3",
    ]);
    expect(a.at(2000).receive(preVote({ term: 4, candidate: "b" }))).toEqual([
      "replies granted term=3",
    ]);
  });

  test("is granted by a candidate, whose own vote may be part of a split", () => {
    expect(candidate().receive(preVote())).toEqual(["replies granted term=2"]);
  });

  test("is granted just after a newer term in which the server has not voted", () => {
    const a = voter();
    a.receiveAndSync(vote({ lastIndex: 2 }));
    expect(a.receive(preVote({ term: 4, candidate: "b" }))).toEqual(["replies granted term=3"]);
  });
});

describe.each([
  { name: "a vote", request: vote },
  { name: "a pre-vote", request: preVote },
])("$name", ({ request }) => {
  const isGranted = (a: ScriptedServer, fields: Parameters<typeof vote>[0] = {}): boolean =>
    a.receiveAndSync(request(fields)).some((effect) => effect.startsWith("replies granted"));

  test.each([
    { lastIndex: 9, lastTerm: 1, granted: false },
    { lastIndex: 2, lastTerm: 2, granted: false },
    { lastIndex: 3, lastTerm: 2, granted: true },
    { lastIndex: 4, lastTerm: 2, granted: true },
    { lastIndex: 2, lastTerm: 3, granted: true },
  ])(
    "for a log that ends at $lastIndex@$lastTerm: granted is $granted (paper §5.4.1)",
    ({ granted, ...log }) => {
      expect(isGranted(voter(), log)).toBe(granted);
    },
  );

  test("is denied until the heartbeat timeout after contact with a leader (thesis §4.2.3)", () => {
    expect(follower().at(999).receive(request())).toEqual(["replies denied term=2"]);
    expect(isGranted(follower().at(1000))).toBe(true);
  });

  test("is granted to the leader itself during that time", () => {
    expect(isGranted(follower(), { candidate: "b" })).toBe(true);
  });

  test("is denied by a leader", () => {
    expect(leader().receive(request())).toEqual(["replies denied term=2"]);
  });

  test("is denied after a restart, except in a cluster that has never had a leader", () => {
    const restarted = (term: number) => new ScriptedServer({ hardState: { term, vote: "" } });
    expect(isGranted(restarted(1))).toBe(true);
    expect(isGranted(restarted(2).at(999))).toBe(false);
    expect(isGranted(restarted(2).at(1000))).toBe(true);
  });

  test("requires the entries that the voter has lost", () => {
    const lost = { index: 5, term: 2 };
    expect(isGranted(voter({ lost }), { lastIndex: 4 })).toBe(false);
    expect(isGranted(voter({ lost }), { lastIndex: 5 })).toBe(true);
  });

  test("does not require them of the only other voter, once that server knows of the pair", () => {
    const setup = { lost: { index: 9, term: 2 }, partner: { id: "b", has: { index: 4, term: 2 } } };
    expect(isGranted(voter(setup), { candidate: "b", lastIndex: 4 })).toBe(true);
    expect(isGranted(voter(setup), { candidate: "b", lastIndex: 3 })).toBe(false);
    expect(isGranted(voter(setup), { candidate: "c", lastIndex: 4 })).toBe(false);
  });
});
