// Leadership transfers, step by step (thesis §3.10).
import { describe, expect, test } from "vitest";
import {
  follower,
  heartbeat,
  leader,
  leaderless,
  type ScriptedServer,
} from "./scripted-testkit.ts";

describe("the target of a transfer", () => {
  test("is the voter with the longest log, unless the caller names one", () => {
    const a = leader({ nonvoters: ["n"] });
    a.propose("x");
    a.acceptAppend("n");
    a.acceptAppend("c");
    expect(a.transfer()).toEqual(["sends c TimeoutNow term=2"]);
  });

  test("is the first of the voters with equal logs", () => {
    expect(leader().transfer()).toEqual(["sends b TimeoutNow term=2"]);
  });

  test("is not impaired", () => {
    const a = leader();
    a.at(150).tick();
    a.answerHeartbeat("b", { isImpaired: true });
    expect(a.transfer("b")).toEqual(["refuses call 1: impairedTarget"]);
    expect(a.transfer()).toEqual(["sends c TimeoutNow term=2"]);
  });

  test("gets no TimeoutNow while it is impaired, also if that starts during the transfer", () => {
    const a = leader();
    a.at(150).tick();
    a.propose("x");
    a.transfer("b");
    a.answerHeartbeat("b", { isImpaired: true });
    expect(a.acceptAppend("b")).toEqual([]);
    a.at(300).tick();
    expect(a.answerHeartbeat("b")).toEqual(["sends b TimeoutNow term=2"]);
  });

  test("gets its missing entries at once if a retry is due", () => {
    const a = leader();
    a.propose("x");
    a.fail("b", "append");
    expect(a.at(10).transfer("b")).toEqual([
      "sends b Append term=2 after=2@2 entries=[3@2 x] commit=2",
    ]);
  });

  test("gets TimeoutNow only once", () => {
    const a = leader();
    a.transfer("b");
    expect(a.respond("b", a.take("b", "timeoutNow"), { kind: "timeoutNow" })).toEqual([]);
    expect(a.tick()).toEqual([]);
  });

  test("keeps getting heartbeats", () => {
    const a = leader({ supportsPreVote: () => false });
    a.transfer("b");
    expect(a.read("round")).toEqual([
      "sends b Heartbeat term=2 read=2",
      "sends c Heartbeat term=2 read=2",
    ]);
  });
});

describe("a transfer", () => {
  test.each<[reason: string, server: () => ScriptedServer]>([
    ["notLeader", () => follower()],
    ["noTarget", () => leader({ voters: ["a"], nonvoters: ["n"] })],
  ])("is refused with the reason %s", (reason, server) => {
    expect(server().transfer()).toEqual([`refuses call 1: ${reason}`]);
  });

  test("is refused during another transfer", () => {
    const a = leader();
    a.transfer("b");
    expect(a.transfer("c")).toEqual(["refuses call 2: transferring"]);
  });

  test("is cancelled exactly at the election timeout", () => {
    const a = leader();
    a.transfer("b");
    a.take("b", "timeoutNow");
    a.at(900).tick();
    a.settle();
    expect(a.core.nextDueAt).toBe(1000);
    expect(a.at(999).tick()).toEqual([]);
    expect(a.at(1000).tick()).toEqual(["refuses call 1: timeout"]);
  });

  test("is complete when the leader steps down after TimeoutNow", () => {
    const a = leader();
    a.transfer("b");
    expect(a.receive(heartbeat({ term: 3 }))).toEqual([
      "completes call 1 index=0",
      "writes term=3",
      "is follower term=3 leader=b",
    ]);
  });

  test("fails if the leader steps down before TimeoutNow", () => {
    const a = leader();
    a.propose("x");
    a.transfer("b");
    expect(a.receive(heartbeat({ term: 3 }))).toEqual([
      "refuses call 2: leadershipLost",
      "writes term=3",
      "is follower term=3 leader=b",
    ]);
  });
});

describe("TimeoutNow", () => {
  const timeoutNow = (term: number, sender: string) =>
    ({ kind: "timeoutNow", term, leader: sender }) as const;

  test("from the leader starts an election without pre-votes", () => {
    expect(follower().receiveAndSync(timeoutNow(2, "b"))).toEqual([
      "replies received",
      "writes term=3 vote=a",
      "is candidate term=3",
      "sends b Vote term=3 last=3@2 transfer",
      "sends c Vote term=3 last=3@2 transfer",
    ]);
  });

  test.each<[who: string, server: () => ScriptedServer, sender: string]>([
    ["a leader", () => leader(), "a"],
    ["a server without a leader", () => leaderless(), "b"],
    ["a nonvoter", () => follower({ voters: ["b", "c"], nonvoters: ["a"] }), "b"],
  ])("is ignored by %s", (_, server, sender) => {
    expect(server().receive(timeoutNow(2, sender))).toEqual(["replies received"]);
  });
});
