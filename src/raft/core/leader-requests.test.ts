// Which requests a leader sends, and when: entries, heartbeats and the commit index.
import { describe, expect, test } from "vitest";
import {
  commands,
  follower,
  leader,
  newLeader,
  snapshotAt,
  type ScriptedServer,
  type Setup,
} from "./scripted-testkit.ts";

const TWO: Setup = { voters: ["a", "b"] };

const requestsIn = (effects: readonly string[]): readonly string[] =>
  effects.filter((effect) => effect.startsWith("sends"));

describe("proposals", () => {
  test("of one step share a request and a write", () => {
    expect(leader(TWO).propose("x", "y")).toEqual([
      "accepts call 1 as 3@2",
      "accepts call 2 as 4@2",
      "sends b Append term=2 after=2@2 entries=[3@2 x, 4@2 y] commit=2",
      "writes entries=[3@2 x, 4@2 y]",
    ]);
  });

  test("are refused by a follower", () => {
    expect(follower().propose("x")).toEqual(["refuses call 1: notLeader"]);
  });

  test("are refused beyond the limit of uncommitted entries, also within one step", () => {
    const a = leader({ voters: ["a"], uncommittedEntriesMax: 2 });
    a.propose("x");
    expect(a.propose("y", "z")).toEqual([
      "accepts call 2 as 4@2",
      "refuses call 3: busy",
      "writes entries=[4@2 y]",
    ]);
  });

  test("keep their extensions", () => {
    const a = leader();
    const content = {
      type: "command",
      data: Uint8Array.of(1),
      extensions: Uint8Array.of(2),
    } as const;
    a.step({ kind: "propose", proposals: [{ call: 1, ...content }] });
    expect(a.core.state.log.recent(3, 1, Infinity)).toEqual([{ index: 3, term: 2, ...content }]);
  });
});

describe("entries", () => {
  test("are pipelined in batches, up to the limit of open requests", () => {
    const a = leader({ ...TWO, batchEntriesMax: 2, inflightMax: 2 });
    expect(requestsIn(a.propose("p", "q", "r", "s", "t"))).toEqual([
      "sends b Append term=2 after=2@2 entries=[3@2 p, 4@2 q] commit=2",
      "sends b Append term=2 after=4@2 entries=[5@2 r, 6@2 s] commit=2",
    ]);
    expect(a.acceptAppend("b")).toEqual([
      "sends b Append term=2 after=6@2 entries=[7@2 t] commit=2",
    ]);
  });

  test("wait for the response to a probe", () => {
    const a = newLeader(TWO);
    expect(requestsIn(a.propose("x"))).toEqual([]);
    expect(a.acceptAppend("b")).toEqual([
      "sends b Append term=2 after=2@2 entries=[3@2 x] commit=0 read=2",
    ]);
  });

  test("are not pipelined once a heartbeat has been open for longer than the election timeout", () => {
    const a = leader(TWO);
    a.at(150).tick();
    a.propose("x");
    expect(requestsIn(a.at(1150).propose("y"))).toHaveLength(1);
    expect(requestsIn(a.at(1151).propose("z"))).toEqual([]);
  });

  test("carry no commit index beyond themselves, but the read index", () => {
    const a = newLeader({ entries: commands(2, [2, 2]), batchEntriesMax: 1 });
    a.sync();
    a.acceptAppend("c");
    expect(a.rejectAppend("b", { lastIndex: 1 })).toEqual([
      "sends b Append term=3 after=1@1 entries=[2@2 x] commit=2 read=4",
    ]);
  });
});

describe("entries that are only on the disk", () => {
  /** b lacks the entries 3 to 8. The leader reads the first four of them. */
  function loading(setup?: Setup): ScriptedServer {
    const a = leader({ recentBytesMax: 0, trailingLogs: 9, ...setup });
    a.propose("x", "x", "x", "x", "x", "x");
    a.fail("b", "append");
    a.fail("b", "append");
    a.settle();
    expect(a.at(50).tick()).toContain("loads 3..6 for b");
    return a;
  }
  const loaded = (a: ScriptedServer, firstIndex: number, terms: readonly number[]) =>
    a.step({ kind: "loaded", to: "b", entries: commands(firstIndex, terms) });

  test("are read once, and sent when they arrive", () => {
    const a = loading();
    expect(a.core.nextDueAt).toBe(150);
    expect(a.tick()).toEqual([]);
    expect(loaded(a, 3, [2, 2])).toEqual([
      "sends b Append term=2 after=2@2 entries=[3@2 x, 4@2 x] commit=4 read=8",
    ]);
    expect(a.acceptAppend("b")).toEqual(["loads 5..8 for b"]);
    expect(loaded(a, 5, [2])).toEqual([
      "sends b Append term=2 after=4@2 entries=[5@2 x] commit=5 read=8",
      "loads 6..8 for b",
    ]);
    // A follower's read sends the commit index, but not ahead of the entries that are being read.
    expect(a.readFor("c")).toEqual(["completes call 7 index=8"]);
  });

  test.each<[what: string, firstIndex: number, terms: number[]]>([
    ["start at another index", 4, [2]],
    ["differ from the log", 3, [2, 3]],
    ["cannot be read", 3, []],
  ])("are read again after a pause if they %s", (_, firstIndex, terms) => {
    const a = loading();
    expect(loaded(a, firstIndex, terms)).toEqual([]);
    expect(a.core.nextDueAt).toBe(90);
    expect(a.at(90).tick()).toEqual(["loads 3..6 for b"]);
  });

  test.each([
    { snapshotIndex: 2, firstIndex: 3, terms: [], effects: [] },
    { snapshotIndex: 3, firstIndex: 3, terms: [], effects: ["sends b Snapshot term=2"] },
    { snapshotIndex: 3, firstIndex: 4, terms: [2], effects: [] },
  ])("are replaced by a snapshot only if they are unreadable and it has them: %j", (row) => {
    const a = loading();
    a.step({ kind: "snapshotTaken", snapshot: snapshotAt(row.snapshotIndex, 2) });
    expect(loaded(a, row.firstIndex, row.terms)).toEqual(row.effects);
  });

  test("that a snapshot replaces do not count as a failure", () => {
    const a = loading();
    a.step({ kind: "snapshotTaken", snapshot: snapshotAt(3, 2) });
    const before = a.progress("b")?.failures;
    loaded(a, 3, []);
    expect(a.progress("b")?.failures).toBe(before);
  });

  test("are ignored if the server no longer waits for them", () => {
    expect(loaded(follower(), 3, [2])).toEqual([]);
    const a = leader();
    loaded(a, 3, [2]);
    expect(a.progress("b")?.failures).toBe(0);
  });
});

test.each([
  {
    deletedThrough: 1,
    request: "sends b Append term=3 after=2@2 entries=[3@2 x, 4@3 noop] commit=3 read=4",
  },
  { deletedThrough: 2, request: "sends b Snapshot term=3" },
])(
  "a follower with 2 entries, after a deletion through $deletedThrough: $request",
  ({ deletedThrough, request }) => {
    const a = newLeader({ entries: commands(2, [2, 2]), snapshotIndex: 3, deletedThrough });
    expect(a.rejectAppend("b", { lastIndex: 2 })).toEqual([request]);
  },
);

describe("heartbeats", () => {
  const HEARTBEAT = "sends b Heartbeat term=2 read=2";

  test("go to voters and nonvoters, one to two tenths of the heartbeat timeout apart", () => {
    const a = leader({ ...TWO, nonvoters: ["n"] });
    expect(a.core.nextDueAt).toBe(150);
    expect(a.at(149).tick()).toEqual([]);
    expect(a.at(150).tick()).toEqual([HEARTBEAT, "sends n Heartbeat term=2 read=2"]);
    expect(a.core.nextDueAt).toBe(300);
  });

  test("are at most `contactMs` apart", () => {
    expect(leader({ contactMs: 70 }).core.nextDueAt).toBe(70);
  });

  test("stop while four of them are open", () => {
    const a = leader(TWO);
    const sent = [1, 2, 3, 4, 5].map(() => a.read("round"));
    expect(sent).toEqual([[HEARTBEAT], [HEARTBEAT], [HEARTBEAT], [HEARTBEAT], []]);
  });
});

describe("a new commit index", () => {
  const commitIndex = (index: number) =>
    `sends b Append term=2 after=${index}@2 entries=[] commit=${index}`;

  /** Proposes an entry, and lets all servers store it at once. */
  function commitAt(a: ScriptedServer, time: number): void {
    a.at(time).propose("x");
    a.settle();
  }

  test("is sent once, after the commit timeout", () => {
    const a = leader(TWO);
    commitAt(a, 10);
    expect(a.core.nextDueAt).toBe(60);
    expect(a.at(59).tick()).toEqual([]);
    expect(a.at(60).tick()).toEqual([commitIndex(3)]);
    a.settle();
    expect(a.core.nextDueAt).toBe(150);
  });

  test("is not sent again if entries have carried it", () => {
    const a = leader(TWO);
    commitAt(a, 10);
    a.propose("y");
    expect(a.at(60).tick()).toEqual([]);
  });

  test("waits while the pipeline is full, and is scheduled again by the next response", () => {
    const a = leader({ inflightMax: 1 });
    a.propose("x");
    a.sync();
    a.acceptAppend("c");
    expect(a.at(50).tick()).toEqual(["sends c Append term=2 after=3@2 entries=[] commit=3"]);
    a.at(70).acceptAppend("b");
    expect(a.core.nextDueAt).toBe(120);
  });

  test("is not delayed by a later response", () => {
    const a = leader();
    a.propose("x");
    a.sync();
    a.acceptAppend("c");
    a.at(20).acceptAppend("b");
    expect(a.core.nextDueAt).toBe(50);
  });

  test.each([
    { proposedAt: 29, sentAt: 40 + 50 },
    { proposedAt: 30, sentAt: 40 },
  ])("is sent at once only after a pause of the proposals: %j", ({ proposedAt, sentAt }) => {
    const a = leader({ ...TWO, commitPauseMs: 20 });
    commitAt(a, 10);
    a.at(proposedAt).propose("y");
    a.at(40).acceptAppend("b");
    a.sync();
    expect(a.core.nextDueAt).toBe(sentAt);
  });

  test("is sent at once after a follower's read, and within 1 ms for two heartbeat timeouts", () => {
    const a = leader(TWO);
    a.readFor("b");
    const delayAt = (time: number): number => {
      commitAt(a, time);
      return (a.core.state.leadership?.commitAt ?? NaN) - time;
    };
    expect([0, 1, 1999, 2000].map(delayAt)).toEqual([0, 1, 1, 50]);
  });
});

describe("the commit index is repeated for a follower that may have restarted", () => {
  const REPEATED = "sends b Append term=2 after=2@2 entries=[] commit=2";

  function leaderAt(time: number): ScriptedServer {
    const a = leader(TWO);
    a.at(700).tick();
    return a.settle().at(time);
  }

  test("with the first heartbeat that follows one heartbeat timeout after the last request", () => {
    expect(leaderAt(999).tick()).not.toContain(REPEATED);
    expect(leaderAt(1000).tick()).toContain(REPEATED);
  });

  test("unless entries have carried it since", () => {
    const a = leaderAt(700);
    a.propose("x");
    a.acceptAppend("b");
    expect(a.at(1000).tick()).toEqual(["sends b Heartbeat term=2 read=2"]);
  });

  test("unless the follower waits for a retry", () => {
    const a = leader(TWO);
    a.propose("x");
    a.at(700).tick();
    a.answerHeartbeat("b");
    a.at(995).fail("b", "append");
    expect(a.at(1000).tick()).toEqual(["sends b Heartbeat term=2 read=2"]);
  });

  test("unless a request is open", () => {
    const a = leader(TWO);
    a.propose("x");
    a.at(700).tick();
    a.answerHeartbeat("b");
    expect(a.at(1000).tick()).toEqual(["sends b Heartbeat term=2 read=2"]);
  });
});
