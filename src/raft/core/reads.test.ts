// Linearizable reads (thesis §6.4).
import { describe, expect, test } from "vitest";
import { follower, heartbeat, leader, newLeader } from "./scripted-testkit.ts";
import { TestCluster, TIMINGS } from "./testkit.ts";

describe("reads", () => {
  test("by round: answered once a majority has confirmed the leader since the read arrived", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    const call = cluster.read("a", "round");
    expect(cluster.answer("a", call)).toBeUndefined();
    cluster.settle();
    expect(cluster.answer("a", call)).toEqual({ kind: "done", call, index: 2 });
  });

  test("a confirmation sent before the read does not count", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.now = cluster.at("a").core.nextDueAt as typeof cluster.now;
    cluster.tick("a");
    const early = cluster.messages.length;
    const call = cluster.read("a", "round");
    for (let count = 0; count < early; count += 1) cluster.deliver(0);
    const responses = cluster.messages.filter(({ kind }) => kind === "response");
    for (const flight of responses) cluster.deliver(cluster.messages.indexOf(flight));
    expect(cluster.answer("a", call)).toBeUndefined();
  });

  test("a leader answers no read before an entry of its term is committed", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.triggerElection("a");
    while (cluster.at("a").core.role !== "leader") {
      if (cluster.at("a").writes.length > 0) cluster.sync("a");
      for (const id of ["b", "c"]) if (cluster.at(id).writes.length > 0) cluster.sync(id);
      cluster.deliver(0);
    }
    const round = cluster.read("a", "round");
    // Heartbeats arrive, but no write completes.
    for (let moves = 0; moves < 50 && cluster.messages.length > 0; moves += 1) cluster.deliver(0);
    expect(cluster.answer("a", round)).toBeUndefined();
    cluster.settle();
    expect(cluster.answer("a", round)).toMatchObject({ kind: "done", index: 2 });
  });

  test("by lease: answered at once during the lease, otherwise by round", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    const held = cluster.read("a", "lease");
    expect(cluster.answer("a", held)).toMatchObject({ kind: "done" });
    cluster.now = (cluster.now + TIMINGS.leaseTimeoutMs) as typeof cluster.now;
    const lapsed = cluster.read("a", "lease");
    expect(cluster.answer("a", lapsed)).toBeUndefined();
  });

  test("there is no lease after TimeoutNow was sent", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.transfer("a", "b");
    const call = cluster.read("a", "lease");
    expect(cluster.answer("a", call)).toBeUndefined();
  });

  test("are refused by followers", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    const call = cluster.read("b", "lease");
    expect(cluster.answer("b", call)).toMatchObject({ reason: "notLeader" });
  });
});

describe("the read index for another server", () => {
  test.each([
    ["one of three voters", ["a", "b", "c"], "b", true],
    ["one of five voters", ["a", "b", "c", "d", "e"], "b", false],
    ["a nonvoter", ["a", "b", "c"], "n", false],
  ])("needs a round unless both are a majority: %s", (_, voters, follower, isMajority) => {
    const cluster = new TestCluster(voters, { nonvoters: ["n"] });
    cluster.elect("a");
    const call = cluster.followerRead("a", follower, "round");
    expect(cluster.answer("a", call) !== undefined).toBe(isMajority);
    expect(
      cluster.messages.filter(({ to, sent }) => to === "n" && sent.kind === "heartbeat"),
    ).toEqual([]);
    cluster.settle();
    expect(cluster.answer("a", call)).toEqual({ kind: "done", call, index: 2 });
  });

  test("is refused by the leader of an earlier term", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    for (const link of ["a>b", "a>c", "b>a", "c>a"]) cluster.blockedLinks.add(link);
    cluster.triggerElection("b");
    cluster.settle();
    expect(["a", "b"].map((id) => cluster.at(id).core.role)).toEqual(["leader", "leader"]);
    const call = cluster.followerRead("a", "c", "round");
    expect(cluster.answer("a", call)).toMatchObject({ reason: "notLeader" });
  });

  test("waits until an entry of the leader's term is committed", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.triggerElection("a");
    while (cluster.at("a").core.role !== "leader") {
      for (const id of cluster.ids) if (cluster.at(id).writes.length > 0) cluster.sync(id);
      cluster.deliver(0);
    }
    const call = cluster.followerRead("a", "b", "lease");
    expect(cluster.answer("a", call)).toBeUndefined();
    cluster.settle();
    expect(cluster.answer("a", call)).toMatchObject({ kind: "done", index: 2 });
  });

  test("sends the commit index, and the next ones, without the commit timeout", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.propose("a", "x");
    cluster.settle();
    expect(cluster.at("b").core.commitIndex).toBe(2);
    cluster.followerRead("a", "b", "lease");
    cluster.settle();
    expect(cluster.at("b").core.commitIndex).toBe(3);
    cluster.propose("a", "y");
    cluster.settle();
    cluster.tick("a");
    cluster.settle();
    expect(cluster.at("b").core.commitIndex).toBe(4);
    cluster.propose("a", "z");
    cluster.run(2);
    expect(cluster.at("b").core.commitIndex).toBe(5);
  });
});

describe("a round of heartbeats", () => {
  test("goes only to voters", () => {
    expect(leader({ nonvoters: ["n"] }).read("round")).toEqual([
      "sends b Heartbeat term=2 read=2",
      "sends c Heartbeat term=2 read=2",
    ]);
  });

  test("completes each read once, and no read that arrived after it was sent", () => {
    const a = leader();
    a.read("round");
    a.read("round");
    expect(a.answerHeartbeat("b")).toEqual(["completes call 1 index=2"]);
    expect(a.answerHeartbeat("c")).toEqual([]);
    expect(a.answerHeartbeat("c")).toEqual(["completes call 2 index=2"]);
  });

  test("is not needed by the only voter", () => {
    expect(leader({ voters: ["a"] }).read("round")).toEqual(["completes call 1 index=2"]);
  });

  test("that found too many heartbeats open is sent with the next response of a voter", () => {
    const a = leader({ nonvoters: ["n"] });
    a.at(150).tick();
    for (let count = 0; count < 4; count += 1) a.read("round");
    expect(a.answerHeartbeat("n")).toEqual([]);
    expect(a.answerHeartbeat("b")).toEqual(["sends b Heartbeat term=2 read=2"]);
    expect(a.answerHeartbeat("b")).toEqual(["completes call 1 index=2"]);
  });

  test("is not sent late if entries have carried it", () => {
    const a = leader();
    for (let count = 0; count < 5; count += 1) a.read("round");
    a.propose("x");
    expect(a.answerHeartbeat("b")).toEqual(["completes call 1 index=2"]);
  });

  test("is not sent late if other voters have confirmed it", () => {
    const a = leader();
    for (let count = 0; count < 5; count += 1) {
      a.read("round");
      a.answerHeartbeat("c");
    }
    expect(a.answerHeartbeat("b")).toEqual([]);
  });

  test("has room for 16,384 reads", () => {
    const a = leader();
    a.step({ kind: "read", calls: Array.from({ length: 16_383 }, () => 9), safety: "round" });
    expect(a.read("round")).toHaveLength(2);
    expect(a.read("round")).toEqual(["refuses call 2: busy"]);
  });
});

describe("the lease", () => {
  test("lasts for the lease timeout from when the accepted request was sent", () => {
    const a = leader();
    a.at(150).tick();
    a.at(400).answerHeartbeat("b");
    expect(a.at(649).read("lease")).toEqual(["completes call 1 index=2"]);
    expect(a.at(650).read("lease")).not.toContain("completes call 2 index=2");
  });

  test("is not used before an entry of the term is committed", () => {
    const a = newLeader({ voters: ["a"] });
    expect(a.read("lease")).toEqual([]);
    expect(a.sync()).toEqual(["completes call 1 index=2", "commits 2"]);
  });
});

test("a follower gives no read index to another server", () => {
  expect(follower().readFor("c")).toEqual(["refuses call 1: notLeader"]);
});

describe("a leader steps down (thesis §6.2)", () => {
  /** Checks that the leader steps down exactly at `time`. */
  function expectStepDownAt(a: ReturnType<typeof leader>, time: number): void {
    a.at(time - 1).tick();
    expect(a.core).toMatchObject({ role: "leader", nextDueAt: time });
    expect(a.at(time).tick()).toEqual(["is follower term=2"]);
    expect(a.core).toMatchObject({ lastContactAt: time, nextDueAt: time + 1250 });
  }

  test("the lease timeout after the oldest open heartbeat", () => {
    const a = leader();
    a.at(150).tick();
    a.at(300).tick();
    expectStepDownAt(a, 650);
  });

  test("the lease timeout after a response, if further heartbeats are open", () => {
    const a = leader();
    a.at(150).tick();
    a.at(160).read("round");
    a.at(190).answerHeartbeat("b");
    a.at(689).tick();
    expect(a.core.nextDueAt).toBe(690);
  });

  test("the heartbeat timeout after its election, if no follower has answered", () => {
    const a = newLeader();
    a.tick();
    expectStepDownAt(a, 1000);
  });

  test("the lease timeout after a heartbeat, if the followers answered at the time of the election", () => {
    const a = newLeader().settle();
    a.tick();
    expectStepDownAt(a, 500);
  });

  test.each([
    { responseMs: 50, time: 300 + 500 },
    { responseMs: 51, time: 201 + 1000 },
  ])("at $time if the last response took $responseMs ms", ({ responseMs, time }) => {
    const a = leader();
    a.at(150).tick();
    a.at(150 + responseMs).answerHeartbeat("b");
    a.at(300).tick();
    expectStepDownAt(a, time);
  });

  test.each([
    { sentAt: 10_299, time: 10_100 + 1000 },
    { sentAt: 10_300, time: 10_300 + 500 },
  ])(
    "at $time for a heartbeat at $sentAt, since a follower counts as slow for 10 s",
    ({ sentAt, time }) => {
      const a = leader();
      a.at(150).tick();
      a.at(300).settle();
      a.at(10_100).read("round");
      a.settle().at(sentAt).tick();
      expectStepDownAt(a, time);
    },
  );
});

test("a former leader knows until when a majority accepted it, if it had committed an entry", () => {
  const established = leader();
  established.at(150).tick();
  established.at(170).answerHeartbeat("b");
  established.at(400).receive(heartbeat({ term: 3 }));
  expect(established.core.state.ledUntil).toBe(150);

  const elected = newLeader();
  elected.acceptAppend("b");
  elected.receive(heartbeat({ term: 3 }));
  expect(elected.core.state.ledUntil).toBe(-Infinity);
});
