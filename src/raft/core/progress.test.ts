// How a leader reacts to each response of a follower, and when it commits (paper §5.3, §5.4.2).
import { describe, expect, test } from "vitest";
import type { AppendEntriesResponse } from "./messages.ts";
import {
  commands,
  heartbeat,
  leader,
  newLeader,
  type ScriptedServer,
  type Setup,
} from "./scripted-testkit.ts";

describe("an entry is committed", () => {
  test("when a majority has stored it, and nonvoters do not count", () => {
    const a = leader({ nonvoters: ["n"] });
    a.propose("x");
    expect([...a.sync(), ...a.acceptAppend("n")]).toEqual([]);
    expect(a.acceptAppend("b")).toEqual(["commits 3"]);
  });

  test("without the leader's disk if a majority of followers has it", () => {
    const a = leader();
    a.propose("x");
    expect(a.acceptAppend("b")).toEqual([]);
    expect(a.acceptAppend("c")).toEqual(["commits 3"]);
  });

  test("by three of four voters, not by two", () => {
    const a = leader({ voters: ["a", "b", "c", "d"] });
    a.propose("x");
    expect([...a.sync(), ...a.acceptAppend("b")]).toEqual([]);
    expect(a.acceptAppend("c")).toEqual(["commits 3"]);
  });

  test("only together with an entry of the current term (paper, figure 8)", () => {
    const a = newLeader({ entries: commands(2, [2]), batchEntriesMax: 1 });
    a.sync();
    a.rejectAppend("b", { lastIndex: 1 });
    expect(a.acceptAppend("b")).toEqual([
      "sends b Append term=3 after=2@2 entries=[3@3 noop] commit=0 read=3",
    ]);
    expect(a.acceptAppend("b")).toEqual(["commits 3"]);
  });
});

describe("an acknowledgement", () => {
  test("that arrives late moves nothing back", () => {
    const a = leader();
    a.at(10).read("round");
    a.propose("x");
    const late = a.take("b", "append");
    a.at(20).read("round");
    a.propose("y");
    a.acceptAppend("b");
    a.at(30).respond("b", late, a.appendResponse());
    expect(a.progress("b")).toMatchObject({
      matchIndex: 4,
      nextIndex: 5,
      inflight: 0,
      acceptedRound: 2,
      acceptedAt: 20,
      answeredAt: 30,
    });
  });

  test("of entries does not count as the response to a heartbeat, nor the reverse", () => {
    const a = leader();
    a.at(150).tick();
    a.propose("x");
    a.acceptAppend("b");
    a.answerHeartbeat("c");
    expect(a.progress("b")).toMatchObject({ inflight: 0, heartbeats: 1 });
    expect(a.progress("c")).toMatchObject({ inflight: 1, heartbeats: 0 });
  });

  test("resets the counts of failures and mismatches", () => {
    const a = newLeader();
    a.rejectAppend("b", { lastIndex: 0 });
    expect(a.progress("b")).toMatchObject({ mode: "probe", failures: 1, mismatches: 1 });
    a.acceptAppend("b");
    expect(a.progress("b")).toMatchObject({ mode: "pipeline", failures: 0, mismatches: 0 });
  });

  test("with a newer term ends the leadership", () => {
    const a = leader();
    a.propose("x");
    expect(a.rejectAppend("b", { term: 3 })).toEqual(["writes term=3", "is follower term=3"]);
    expect([...a.acceptAppend("c"), ...a.sync()]).toEqual([]);
  });

  test("or a failure from an earlier leadership of the same server is ignored", () => {
    const a = leader();
    a.propose("x");
    const earlier = a.take("b", "append");
    a.receiveAndSync(heartbeat({ term: 3 }));
    a.at(5000).tick();
    a.settle(() => a.core.role === "leader");

    const before = { ...a.progress("b") };
    a.respond("b", earlier, a.appendResponse({ term: 2 }));
    a.step({ kind: "failed", to: "b", sent: earlier });
    expect(a.progress("b")).toEqual(before);
  });
});

describe("after a rejection, the leader", () => {
  /** Terms 2, 4 and 6 have the entries 2 to 4, 5 to 7, and 8 to 10. The leader probes after 10. */
  const LOG: Setup = { entries: commands(2, [2, 2, 2, 4, 4, 4, 6, 6, 6]) };
  const conflict = (firstIndex: number, term: number) => ({
    lastIndex: 12,
    conflict: { firstIndex, term },
  });

  /** Lets b reject `count` requests, and returns the index after which each next one starts. */
  function reject(
    a: ScriptedServer,
    count: number,
    fields: Partial<AppendEntriesResponse>,
  ): readonly string[] {
    const effects = Array.from({ length: count }, () => a.rejectAppend("b", fields).join());
    return effects.map((effect) => /after=(\d+)/.exec(effect)?.[1] ?? effect);
  }

  test.each<[where: string, after: string, response: Partial<AppendEntriesResponse>]>([
    ["at the end of a shorter log", "6", { lastIndex: 6 }],
    ["at the start of an empty log", "0", { lastIndex: 0 }],
    ["before a conflicting term that it lacks", "5", conflict(6, 3)],
    ["after its own last entry of the conflicting term", "7", conflict(5, 4)],
    ["after its only entry in the follower's part of that term", "7", conflict(7, 4)],
    ["before the follower's part of that term, if its own part ends earlier", "8", conflict(9, 4)],
  ])("continues %s", (_, after, response) => {
    expect(reject(newLeader(LOG), 1, response)).toEqual([after]);
  });

  test("doubles its steps if the follower reports no conflict, as hashicorp/raft does", () => {
    expect(reject(newLeader(LOG), 4, { lastIndex: 10 })).toEqual(["9", "7", "3", "0"]);
  });

  test("does not double its steps for a log that is only shorter", () => {
    const a = newLeader(LOG);
    expect([9, 8, 7].flatMap((lastIndex) => reject(a, 1, { lastIndex }))).toEqual(["9", "8", "7"]);
  });

  test("goes back further than one entry if the follower's log ends at the rejected one", () => {
    const a = newLeader(LOG);
    expect([...reject(a, 1, { lastIndex: 9 }), ...reject(a, 1, { lastIndex: 9 })]).toEqual([
      "9",
      "7",
    ]);
  });

  test.each([
    ["that follows its snapshot", { snapshotIndex: 5 }],
    ["whose predecessor it still has", { snapshotIndex: 6, deletedThrough: 4 }],
  ])("tries the oldest entry %s before it sends the snapshot", (_, snapshot) => {
    expect(reject(newLeader({ ...LOG, ...snapshot }), 4, { lastIndex: 10 })).toEqual([
      "9",
      "7",
      "5",
      "sends b Snapshot term=7",
    ]);
  });

  test("ignores the rejections of the requests that it had pipelined behind the first one", () => {
    const a = leader();
    for (const data of ["x", "y", "z"]) a.propose(data);
    a.fail("b", "append");
    a.at(10).rejectAppend("b", { lastIndex: 2 });
    expect(a.progress("b")).toMatchObject({ mode: "probe", nextIndex: 3, mismatches: 0 });
  });

  test("no longer counts the entries that a follower has lost", () => {
    const a = leader();
    a.propose("x");
    expect(a.rejectAppend("b", { lastIndex: 1 })).toEqual([
      "sends b Append term=2 after=1@1 entries=[2@2 noop, 3@2 x] commit=2",
    ]);
    expect(a.progress("b")).toMatchObject({ mode: "probe", matchIndex: 1, nextIndex: 2 });
  });

  describe("of an acknowledged entry", () => {
    function rejectAcknowledged(response: Partial<AppendEntriesResponse>) {
      const a = leader();
      a.propose("x", "y");
      a.rejectAppend("b", response);
      return a.progress("b");
    }

    // hashicorp/raft cannot compare the last entry of its snapshot once it has later entries.
    test("tries the end of a longer log, at most the end of its own", () => {
      expect(rejectAcknowledged({ lastIndex: 3 })).toMatchObject({
        matchIndex: 0,
        nextIndex: 4,
        inflight: 1,
      });
      expect(rejectAcknowledged({ lastIndex: 9 })).toMatchObject({
        matchIndex: 0,
        nextIndex: 5,
        inflight: 1,
      });
    });

    test("goes back if the log ends with that entry, or has a conflict", () => {
      expect(rejectAcknowledged({ lastIndex: 2 })).toMatchObject({ matchIndex: 1, nextIndex: 2 });
      expect(rejectAcknowledged(conflict(2, 3))).toMatchObject({ matchIndex: 1, nextIndex: 2 });
    });
  });

  test("pauses from the 65th rejection in a row, unless the follower reports conflicts", () => {
    const silent = newLeader();
    expect(reject(silent, 65, { lastIndex: 0 }).slice(-2)).toEqual(["0", ""]);
    expect(silent.progress("b")?.retryAt).toBe(1000);
    expect(reject(newLeader(), 65, conflict(1, 9)).slice(-2)).toEqual(["0", "0"]);
  });
});

describe("after a request without a response, the leader", () => {
  const RETRY = "sends b Append term=2 after=2@2 entries=[3@2 x] commit=2";

  test("repeats the entries after 10 ms", () => {
    const a = leader();
    a.propose("x");
    expect(a.fail("b", "append")).toEqual([]);
    expect(a.core.nextDueAt).toBe(10);
    expect(a.at(9).tick()).toEqual([]);
    expect(a.at(10).tick()).toEqual([RETRY]);
    expect(a.core.nextDueAt).toBe(150);
  });

  test("doubles the pause with each failure, up to the heartbeat timeout", () => {
    const a = leader();
    a.propose("x");
    const pausesMs = Array.from({ length: 9 }, () => {
      a.at(0).fail("b", "append");
      const retryAt = a.progress("b")?.retryAt ?? 0;
      a.at(retryAt).propose();
      return retryAt;
    });
    expect(pausesMs).toEqual([10, 20, 40, 80, 160, 320, 640, 1000, 1000]);
  });

  test("pauses at the first failure of a pipeline, and counts no failure while others are open", () => {
    const a = leader();
    for (const data of ["x", "y", "z"]) a.propose(data);
    a.fail("b", "append");
    expect(a.progress("b")).toMatchObject({
      mode: "probe",
      nextIndex: 3,
      inflight: 2,
      failures: 1,
    });
    a.fail("b", "append");
    expect(a.progress("b")).toMatchObject({ inflight: 1, failures: 1 });
  });

  test("sets the timer for a retry also while nothing is committed", () => {
    const a = newLeader();
    a.tick();
    a.fail("b", "append");
    expect(a.core.nextDueAt).toBe(10);
  });

  test("changes nothing if it has stepped down in the meantime", () => {
    const a = leader();
    a.propose("x");
    a.impair("damaged");
    expect(a.fail("b", "append")).toEqual([]);
  });

  test("repeats a probe at the same index", () => {
    const a = newLeader({ entries: commands(2, [2, 2]) });
    a.fail("b", "append");
    expect(a.progress("b")).toMatchObject({ matchIndex: 0, nextIndex: 4 });
  });

  test("repeats a commit index that was sent without entries", () => {
    const a = leader();
    a.propose("x");
    a.settle().at(50).tick();
    a.fail("b", "append");
    expect(a.core.nextDueAt).toBe(60);
    expect(a.at(60).tick()).toEqual(["sends b Append term=2 after=3@2 entries=[] commit=3"]);
  });

  test("retries at once when the follower answers a heartbeat", () => {
    const a = leader();
    a.at(150).tick();
    a.propose("x");
    a.fail("b", "append");
    expect(a.answerHeartbeat("b")).toEqual([RETRY]);
  });

  test("keeps the pipeline if only a heartbeat has failed", () => {
    const a = leader();
    a.at(150).tick();
    a.fail("b", "heartbeat");
    expect(a.progress("b")).toMatchObject({ mode: "pipeline", heartbeats: 0, failures: 0 });
  });
});

describe("while a follower receives a snapshot, the leader", () => {
  /** b has lost its log, and has one more request to answer. */
  function sendingSnapshot(): ScriptedServer {
    const a = leader({ entries: commands(2, [2, 2]), snapshotIndex: 3 });
    a.propose("x");
    a.propose("y");
    const open = a.take("b", "append");
    a.rejectAppend("b", { lastIndex: 0 });
    expect(a.respond("b", open, a.appendResponse({ success: false }))).toEqual([
      "sends b Snapshot term=3",
    ]);
    return a;
  }

  test("sends no entries, and sets no timer for them", () => {
    const a = sendingSnapshot();
    expect(a.propose("z").filter((effect) => effect.startsWith("sends b"))).toEqual([]);
    expect(a.core.nextDueAt).toBe(150);
  });

  test("does not start again for the late outcome of earlier entries", () => {
    const a = sendingSnapshot();
    const sent = a.core.state.sentRequest("append");
    expect(a.step({ kind: "failed", to: "b", sent })).toEqual([]);
    expect(a.respond("b", sent, a.appendResponse({ success: false }))).toEqual([]);
    expect(a.respond("b", sent, a.appendResponse())).toEqual([]);
    expect(a.progress("b")).toMatchObject({ mode: "snapshot", inflight: 0 });
  });

  test("continues after the snapshot once that is acknowledged", () => {
    expect(sendingSnapshot().answerSnapshot("b", true)).toEqual([
      "sends b Append term=3 after=3@2 entries=[4@3 noop, 5@3 x, 6@3 y] commit=4",
    ]);
  });

  test.each<[outcome: string, end: (a: ScriptedServer) => readonly string[]]>([
    ["is rejected", (a) => a.answerSnapshot("b", false)],
    ["gets no response", (a) => a.fail("b", "snapshot")],
  ])("sends it again after a pause if it %s", (_, end) => {
    const a = sendingSnapshot();
    expect(end(a)).toEqual([]);
    expect(a.core.nextDueAt).toBe(20);
    expect(a.at(20).tick()).toEqual(["sends b Snapshot term=3"]);
  });

  test("steps down for a response with a newer term", () => {
    expect(sendingSnapshot().answerSnapshot("b", false, 4)).toEqual([
      "writes term=4",
      "is follower term=4",
    ]);
  });
});
