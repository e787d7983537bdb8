// The follower's side of AppendEntries (paper §5.3). Its log is [1@1, 2@2, 3@2], and b leads.
import { describe, expect, test } from "vitest";
import { UNKNOWN_INDEX } from "./entry.ts";
import { append, candidate, commands, follower, heartbeat, leader } from "./scripted-testkit.ts";

describe("the term of a request", () => {
  test("an earlier term is rejected, and does not count as contact", () => {
    const a = follower().at(100);
    expect(a.receive(heartbeat({ term: 1, leader: "c" }))).toEqual([
      "replies rejected term=2 last=3",
    ]);
    expect(a.core).toMatchObject({ leader: "b", lastContactAt: 0, nextDueAt: 1250 });
  });

  test("the current term restarts the election timeout", () => {
    const a = follower().at(100);
    expect(a.receive(heartbeat())).toEqual(["replies accepted term=2 last=3"]);
    expect(a.core).toMatchObject({ lastContactAt: 100, nextDueAt: 1350 });
  });

  test("a newer term is stored without the earlier vote, before the reply", () => {
    const a = follower({ hardState: { term: 2, vote: "b" } });
    expect(a.receive(heartbeat({ term: 3, leader: "c" }))).toEqual([
      "writes term=3",
      "is follower term=3 leader=c",
    ]);
    expect(a.sync()).toEqual(["replies accepted term=3 last=3"]);
  });

  test("a candidate follows the winner of its term, and keeps its vote", () => {
    const a = candidate();
    expect(a.receive(heartbeat())).toEqual([
      "replies accepted term=2 last=1",
      "is follower term=2 leader=b",
    ]);
    expect(a.core.state.vote).toBe("a");
  });

  test("a leader rejects another leader of its own term", () => {
    expect(leader().receive(heartbeat())).toEqual(["replies rejected term=2 last=2"]);
  });

  test("a leader follows the leader of a newer term", () => {
    expect(leader().receive(heartbeat({ term: 3 }))).toEqual([
      "writes term=3",
      "is follower term=3 leader=b",
    ]);
  });
});

describe("the consistency check", () => {
  test("rejects entries after a gap, without a conflict", () => {
    const request = append({ previousIndex: 4, entries: commands(5, [2]), commitIndex: 5 });
    expect(follower().receiveAndSync(request)).toEqual(["replies rejected term=2 last=3"]);
  });

  test("reports the conflicting term, and the index at which that term starts", () => {
    const a = follower({ hardState: { term: 3, vote: "" } });
    const request = append({ term: 3, previousTerm: 3, entries: commands(4, [3]) });
    expect(a.receiveAndSync(request)).toEqual(["replies rejected term=3 last=3 conflict=2@2"]);
  });

  test("compares the last entry of a snapshot", () => {
    const a = follower({ snapshotIndex: 3, hardState: { term: 3, vote: "" } });
    expect(a.receive(append({ term: 3, previousTerm: 3 }))).toEqual([
      "replies rejected term=3 last=3 conflict=3@2",
    ]);
  });

  test("skips the entries that a snapshot covers", () => {
    const request = append({ previousIndex: 1, previousTerm: 1, entries: commands(2, [2, 2, 2]) });
    expect(follower({ snapshotIndex: 3 }).receiveAndSync(request)).toEqual([
      "writes entries=[4@2 x]",
      "replies accepted term=2 last=3",
    ]);
  });
});

describe("new entries", () => {
  test("are acknowledged when they are durable", () => {
    const a = follower();
    expect(a.receive(append({ entries: commands(4, [2, 2]) }))).toEqual([
      "writes entries=[4@2 x, 5@2 x]",
    ]);
    expect(a.sync()).toEqual(["replies accepted term=2 last=3"]);
  });

  test("are not written twice, but a repeated request also waits for the disk", () => {
    const a = follower();
    const request = append({ entries: commands(4, [2]) });
    a.receive(request);
    expect(a.receive(request)).toEqual([]);
    expect(a.sync()).toEqual(["replies accepted term=2 last=3", "replies accepted term=2 last=4"]);
  });

  test("replace the log from the first conflict, which may follow the commit index", () => {
    const a = follower({ hardState: { term: 3, vote: "" } });
    a.receive(append({ term: 3, commitIndex: 2 }));
    const request = append({
      term: 3,
      previousIndex: 1,
      previousTerm: 1,
      entries: commands(2, [2, 3]),
    });
    expect(a.receive(request)).toEqual(["writes truncate=3 entries=[3@3 x]"]);
  });
});

test.each([
  { leaderCommit: 2, commit: 2 },
  { leaderCommit: 3, commit: 3 },
  { leaderCommit: 9, commit: 3 },
])(
  "a request that verifies 3 entries and commits $leaderCommit commits $commit",
  ({ leaderCommit, commit }) => {
    const a = follower({ entries: commands(2, [2, 2, 2]) });
    const request = append({
      previousIndex: 2,
      entries: commands(3, [2]),
      commitIndex: leaderCommit,
    });
    expect(a.receive(request)).toEqual(["replies accepted term=2 last=4", `commits ${commit}`]);
  },
);

test.each([
  ["a previous index", { previousIndex: 9 }, "replies rejected term=2 last=3"],
  ["a previous term", { previousTerm: 2 }, "replies accepted term=2 last=3"],
  ["a commit index", { commitIndex: 1 }, "replies accepted term=2 last=3"],
])("a request with only %s is not a heartbeat", (_, fields, reply) => {
  const a = follower();
  a.impair("stalled");
  expect(a.receive(heartbeat(fields))).toEqual([reply]);
});

describe("the reply to a heartbeat says that the follower is impaired", () => {
  test.each(["stalled", "damaged"] as const)("if it is %s", (impairment) => {
    const a = follower();
    a.impair(impairment);
    expect(a.receive(heartbeat())).toEqual(["replies accepted term=2 last=3 impaired"]);
  });

  test("until it has its lost entries again", () => {
    const a = follower({ lost: { index: 4, term: 2 } });
    expect(a.receive(heartbeat())).toEqual(["replies accepted term=2 last=3 impaired"]);
    a.receive(append({ entries: commands(4, [2]) }));
    expect(a.receive(heartbeat())).toEqual(["replies accepted term=2 last=4"]);
  });
});

describe("a follower that has lost an unknown number of entries", () => {
  const UNKNOWN = { index: UNKNOWN_INDEX, term: 2 };

  test.each([
    ["entries beyond the commit index", { entries: commands(4, [2]), commitIndex: 3 }, 4],
    ["no entries, and a commit index that it has", { commitIndex: 3 }, 3],
  ])("learns the end of its loss from a request with %s", (_, fields, index) => {
    const a = follower({ lost: UNKNOWN });
    a.receive(append(fields));
    expect(a.core.state.lost).toEqual({ index, term: 2 });
  });

  test.each([
    ["entries that end at the commit index", { entries: commands(4, [2]), commitIndex: 4 }],
    ["no entries, and a commit index that it lacks", { commitIndex: 4 }],
    ["no entry of the leader's term", { term: 3, entries: commands(4, [2]), commitIndex: 3 }],
  ])("learns nothing from a request with %s", (_, fields) => {
    const a = follower({ lost: UNKNOWN });
    a.receive(append(fields));
    expect(a.core.state.lost).toEqual(UNKNOWN);
  });
});

test("a follower has recovered its lost entries only when they are durable", () => {
  const a = follower({ lost: { index: 5, term: 2 } });
  a.receiveAndSync(append({ entries: commands(4, [2]) }));
  a.receive(append({ previousIndex: 4, entries: commands(5, [2]) }));
  expect(a.core.hasRecoveredLostEntries).toBe(false);
  a.sync();
  expect(a.core.hasRecoveredLostEntries).toBe(true);
});

test("a request does not shorten a loss whose end is known", () => {
  const a = follower({ lost: { index: 5, term: 2 } });
  a.receive(append({ commitIndex: 3 }));
  expect(a.core.state.lost).toEqual({ index: 5, term: 2 });
});
