// Linearizable reads (thesis §6.4).
import { describe, expect, test } from "vitest";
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
