// Elections. Section numbers refer to the Raft paper and thesis.
import { describe, expect, test } from "vitest";
import type { Instant } from "../../platform/index.ts";
import { RaftCore } from "./core.ts";
import { BEFORE_FIRST } from "./entry.ts";
import { TestCluster, TIMINGS, type Message } from "./testkit.ts";

/** The leader `a` crashes. `c`, which lacks an entry of `b`, campaigns and is refused. */
function candidateWithoutAnEntry(cluster: TestCluster): void {
  cluster.elect("a");
  cluster.isolate("c");
  cluster.propose("a", "x");
  cluster.settle();
  cluster.heal();
  cluster.crash("a");
  cluster.triggerElection("c");
  cluster.settle();
  expect(cluster.leaders).toEqual([]);
}

describe("elections (paper §5.2)", () => {
  test("a follower without contact to a leader campaigns, and leads with a majority", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    expect(cluster.leaders).toEqual(["a"]);
    expect(cluster.at("a").core.term).toBe(2);
    expect(cluster.ids.map((id) => cluster.at(id).core.leader)).toEqual(["a", "a", "a"]);
  });

  test("a single voter becomes leader at once", () => {
    const cluster = new TestCluster(["a"]);
    cluster.tick("a");
    cluster.settle();
    expect(cluster.at("a").core.role).toBe("leader");
    expect(cluster.at("a").core.commitIndex).toBe(2);
  });

  test("a leader without followers sets no timer until a server is added", () => {
    const cluster = new TestCluster(["a"], { unconfigured: ["b"] });
    cluster.elect("a");
    cluster.propose("a", "x");
    cluster.settle();
    expect(cluster.at("a").core.nextDueAt).toBe(Number.POSITIVE_INFINITY);
    cluster.change("a", { kind: "addVoter", id: "b", address: "b" });
    cluster.settle();
    cluster.run(TIMINGS.heartbeatTimeoutMs);
    expect(cluster.at("b").core.leader).toBe("a");
    expect(cluster.at("a").core.nextDueAt).toBeLessThan(Number.POSITIVE_INFINITY);
  });

  // The removed leader may still answer reads under its lease.
  test("the only remaining voter waits after a restart, since the previous leader may not know of its removal", () => {
    const cluster = new TestCluster(["a", "b"]);
    cluster.elect("a");
    cluster.change("a", { kind: "remove", id: "a" });
    while (cluster.at("b").core.configuration.servers.length > 1) {
      for (const id of cluster.ids) cluster.sync(id);
      cluster.deliver(0);
    }
    cluster.sync("b");
    cluster.crash("b");
    cluster.start("b");
    const waitsMs = cluster.at("b").core.nextDueAt - cluster.now;
    expect(waitsMs).toBeGreaterThanOrEqual(TIMINGS.heartbeatTimeoutMs);
  });

  test("a new cluster elects a leader early; a cluster with history waits for the timeout", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    const dueMs = (): number =>
      Math.min(...cluster.ids.map((id) => cluster.at(id).core.state.electionAt)) - cluster.now;
    expect(dueMs()).toBeLessThanOrEqual(TIMINGS.heartbeatTimeoutMs / 4);
    cluster.elect("a");
    for (const id of cluster.ids) cluster.sync(id);
    for (const id of cluster.ids) cluster.crash(id);
    for (const id of cluster.ids) cluster.start(id);
    expect(dueMs()).toBeGreaterThanOrEqual(TIMINGS.heartbeatTimeoutMs);
  });

  test("followers record the last contact with their leader", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    expect(cluster.at("b").core.lastContactAt).toBeUndefined();
    cluster.elect("a");
    expect(cluster.at("b").core.lastContactAt).toBe(cluster.now);
    expect(cluster.at("a").core.lastContactAt).toBeUndefined();
  });

  test("a leader that steps down counts its leadership as contact", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.isolate("a");
    cluster.run(60_000);
    expect(cluster.at("a").core.role).not.toBe("leader");
    expect(cluster.at("a").core.lastContactAt).toBeDefined();
  });

  test("heartbeats prevent elections", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.run(60_000);
    expect(cluster.leaders).toEqual(["a"]);
    expect(cluster.at("b").core.term).toBe(2);
  });

  test("there is no leader without a majority", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.crash("b");
    cluster.crash("c");
    cluster.run(60_000);
    expect(cluster.leaders).toEqual([]);
  });

  test("a server votes for one candidate per term", () => {
    const cluster = new TestCluster(["a", "b", "c"], { supportsPreVote: () => false });
    cluster.now = (cluster.now + 10 * TIMINGS.heartbeatTimeoutMs) as typeof cluster.now;
    cluster.tick("a");
    cluster.tick("b");
    cluster.settle();
    expect(cluster.leaders).toHaveLength(1);
    expect(cluster.at("a").core.term).toBe(2);
  });

  test("a vote survives a restart", () => {
    const cluster = new TestCluster(["a", "b", "c"], { supportsPreVote: () => false });
    cluster.triggerElection("a");
    cluster.sync("a");
    const toC = cluster.messages.findIndex(({ to }) => to === "c");
    cluster.deliver(toC);
    cluster.sync("c");
    cluster.crash("c");
    cluster.crash("a");
    cluster.start("c");
    expect(cluster.at("c").core.state.vote).toBe("a");
    expect(cluster.at("c").core.term).toBe(2);
  });

  test("votes and candidacies are sent only once they are durable", () => {
    const cluster = new TestCluster(["a", "b", "c"], { supportsPreVote: () => false });
    cluster.triggerElection("a");
    expect(cluster.messages).toEqual([]);
    cluster.sync("a");
    expect(cluster.messages.map(({ to }) => to)).toEqual(["b", "c"]);
    cluster.deliver(0);
    expect(cluster.messages.map(({ kind }) => kind)).toEqual(["request"]);
    cluster.sync("b");
    expect(cluster.messages.map(({ kind }) => kind)).toEqual(["request", "response"]);
  });

  test("a candidate that lacks an entry is refused by voters that have it (paper §5.4.1)", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    candidateWithoutAnEntry(cluster);
    cluster.triggerElection("b");
    cluster.settle();
    expect(cluster.leaders).toEqual(["b"]);
  });

  test("a server that refuses a candidate with an outdated log campaigns soon", () => {
    for (const supportsPreVote of [true, false]) {
      const cluster = new TestCluster(["a", "b", "c"], { supportsPreVote: () => supportsPreVote });
      candidateWithoutAnEntry(cluster);
      cluster.run(TIMINGS.heartbeatTimeoutMs / 10);
      expect(cluster.leaders).toEqual(["b"]);
    }
  });

  test("candidates that split the votes try again soon", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.crash("c");
    cluster.triggerElection("a");
    cluster.triggerElection("b");
    cluster.settle();
    expect(["a", "b"].map((id) => cluster.at(id).core.role)).toEqual(["candidate", "candidate"]);
    cluster.run(TIMINGS.heartbeatTimeoutMs / 2);
    expect(cluster.leaders).toHaveLength(1);
  });

  test("the loser of an election does not depose the winner, whose first requests are slow", () => {
    for (let seed = 0; seed < 20; seed += 1) {
      const cluster = new TestCluster(["a", "b", "c"], { seed });
      cluster.triggerElection("a");
      cluster.triggerElection("b");
      // The winner must first open the connections for its heartbeats and entries.
      const isDelayed = (message: Message): boolean =>
        message.kind === "request" && message.request.kind === "appendEntries";
      const delayed: Message[] = [];
      for (let passedMs = 0; passedMs < 0.9 * TIMINGS.heartbeatTimeoutMs; passedMs += 10) {
        for (;;) {
          const writer = cluster.ids.find((id) => cluster.at(id).writes.length > 0);
          const [next] = cluster.messages;
          if (writer !== undefined) cluster.sync(writer);
          else if (next === undefined) break;
          else if (isDelayed(next)) delayed.push(...cluster.messages.splice(0, 1));
          else cluster.deliver(0);
        }
        cluster.now = (cluster.now + 10) as Instant;
        for (const id of cluster.ids) cluster.tick(id);
      }
      cluster.messages.push(...delayed);
      cluster.run(3 * TIMINGS.heartbeatTimeoutMs);
      expect(cluster.leaders, `seed ${seed}`).toEqual(["a"]);
      expect(cluster.at("a").core.term, `seed ${seed}`).toBe(2);
    }
  });

  test("candidates that split four votes try again soon, although each has a voter that awaits it", () => {
    for (let seed = 0; seed < 20; seed += 1) {
      const cluster = new TestCluster(["a", "b", "c", "d", "e"], { seed });
      cluster.crash("e");
      for (const link of ["a>d", "b>c"]) cluster.blockedLinks.add(link);
      cluster.triggerElection("a");
      cluster.triggerElection("b");
      cluster.settle();
      expect(["c", "d"].map((id) => cluster.at(id).core.state.vote)).toEqual(["a", "b"]);
      cluster.heal();
      cluster.run(1.5 * TIMINGS.electionTimeoutMs);
      expect(cluster.leaders, `seed ${seed}`).toHaveLength(1);
    }
  });

  test("a leader that fails just after its election is replaced as fast as any other", () => {
    for (let seed = 0; seed < 20; seed += 1) {
      const cluster = new TestCluster(["a", "b", "c"], { seed });
      cluster.triggerElection("a");
      cluster.triggerElection("b");
      cluster.settle();
      expect(cluster.leaders).toEqual(["a"]);
      cluster.crash("a");
      cluster.run(1.5 * TIMINGS.heartbeatTimeoutMs);
      expect(cluster.leaders, `seed ${seed}`).toHaveLength(1);
    }
  });

  test("a new leader is elected within one and a half heartbeat timeouts, even if one server lacks entries", () => {
    for (let seed = 0; seed < 100; seed += 1) {
      const cluster = new TestCluster(["a", "b", "c"], { seed });
      cluster.elect("a");
      cluster.run(10 * TIMINGS.heartbeatTimeoutMs);
      if (seed % 2 === 0) cluster.isolate("c");
      cluster.propose("a", "x");
      cluster.settle();
      cluster.heal();
      cluster.crash("a");
      cluster.run(1.5 * TIMINGS.heartbeatTimeoutMs);
      expect(cluster.leaders, `seed ${seed}`).toHaveLength(1);
    }
  });

  test("a nonvoter does not campaign or count towards a quorum", () => {
    const cluster = new TestCluster(["a", "b"], { nonvoters: ["n"] });
    cluster.triggerElection("n");
    cluster.settle();
    expect(cluster.at("n").core.term).toBe(1);
    cluster.elect("a");
    cluster.crash("b");
    cluster.run(10_000);
    expect(cluster.leaders).toEqual([]);
  });

  test("a server that lost acknowledged entries votes as if it had them, and does not campaign", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.propose("a", "x");
    cluster.settle();
    const state = cluster.at("c").core.state as { lost: { index: number; term: number } };
    state.lost = { index: 10, term: 2 };
    cluster.crash("a");
    cluster.triggerElection("c");
    expect(cluster.at("c").core.role).toBe("follower");
    cluster.triggerElection("b");
    cluster.settle();
    expect(cluster.leaders).toEqual([]);
  });
});

describe("pre-votes (thesis §9.6)", () => {
  test("a server that returns from a partition has not raised the term, and does not disturb the leader", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.isolate("c");
    cluster.run(60_000);
    expect(cluster.at("c").core.term).toBe(2);
    cluster.heal();
    cluster.run(10_000);
    expect(cluster.leaders).toEqual(["a"]);
    expect(cluster.at("a").core.term).toBe(2);
  });

  test("servers without support for pre-votes are not asked, and assumed to agree", () => {
    const cluster = new TestCluster(["a", "b", "c"], { supportsPreVote: () => false });
    cluster.triggerElection("a");
    cluster.sync("a");
    const kinds = cluster.messages.map(
      (flight) => flight.kind === "request" && flight.request.kind,
    );
    expect(kinds).toEqual(["requestVote", "requestVote"]);
  });

  test("a pre-vote is not binding: the same server grants another one", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.triggerElection("a");
    cluster.triggerElection("b");
    cluster.settle();
    expect(cluster.leaders).toHaveLength(1);
  });
});

describe("check-quorum and leader stickiness (thesis §4.2.3, §6.2)", () => {
  test("a leader without responses from a majority steps down after the lease", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.isolate("a");
    cluster.run(TIMINGS.leaseTimeoutMs + 250);
    expect(cluster.at("a").core.role).not.toBe("leader");
    expect(cluster.at("a").core.leader).toBeUndefined();
  });

  test("a leader waits longer than the lease for followers that were slow recently, but not for others", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    /** Lets only the leader run. The followers respond at the end. */
    const pauseFollowers = (pauseMs: number): void => {
      const endsAt = cluster.now + pauseMs;
      while (cluster.now < endsAt) {
        cluster.now = (cluster.now + 10) as Instant;
        cluster.tick("a");
      }
      cluster.settle();
    };
    cluster.elect("a");
    pauseFollowers(400);
    cluster.run(5 * TIMINGS.heartbeatTimeoutMs);
    pauseFollowers(TIMINGS.leaseTimeoutMs + 250);
    expect(cluster.leaders).toEqual(["a"]);
    cluster.run(11 * TIMINGS.heartbeatTimeoutMs);
    pauseFollowers(TIMINGS.leaseTimeoutMs + 250);
    expect(cluster.leaders).toEqual([]);
  });

  test("an isolated leader with slow followers loses its lease as usual, and its role after the heartbeat timeout", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.read("a", "round");
    cluster.now = (cluster.now + 100) as Instant;
    cluster.settle();
    cluster.isolate("a");
    cluster.run(TIMINGS.leaseTimeoutMs + 250);
    expect(cluster.leaders).toEqual(["a"]);
    expect(cluster.answer("a", cluster.read("a", "lease"))).toBeUndefined();
    cluster.run(TIMINGS.heartbeatTimeoutMs - TIMINGS.leaseTimeoutMs - 250);
    expect(cluster.at("a").core.role).not.toBe("leader");
  });

  test("a suspended leader keeps its role if responses are waiting, but loses its lease", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    const passed = (ms: number): void => void (cluster.now = (cluster.now + ms) as Instant);
    passed(TIMINGS.heartbeatTimeoutMs / 4);
    cluster.tick("a");
    const requests = cluster.messages.length;
    for (let i = 0; i < requests; i += 1) cluster.deliver(0);
    passed(TIMINGS.leaseTimeoutMs * 3);
    while (cluster.messages.length > 0) cluster.deliver(0);
    const read = cluster.read("a", "lease");
    expect(cluster.answer("a", read)).toBeUndefined();
    cluster.tick("a");
    expect(cluster.leaders).toEqual(["a"]);
    cluster.messages.length = 0;
    // The late responses count as slow, so the leader waits for the heartbeat timeout.
    passed(TIMINGS.heartbeatTimeoutMs);
    cluster.tick("a");
    expect(cluster.leaders).toEqual([]);
  });

  test.each([
    ["keeps its role if its followers respond to the next heartbeat", 850, true],
    ["steps down if they can have elected another leader", TIMINGS.heartbeatTimeoutMs, false],
  ])("a leader that was suspended without pending heartbeats %s", (_, pausedMs, isKept) => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.now = (cluster.now + pausedMs) as Instant;
    cluster.tick("a");
    cluster.settle();
    expect(cluster.leaders).toEqual(isKept ? ["a"] : []);
    cluster.isolate("a");
    cluster.run(TIMINGS.leaseTimeoutMs + 250);
    expect(cluster.at("a").core.role).not.toBe("leader");
  });

  test("a server with recent contact to a leader refuses to vote, and keeps its term", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    const request = {
      kind: "requestVote",
      term: 9,
      candidate: "c",
      lastIndex: 100,
      lastTerm: 8,
      reason: "timeout",
    } as const;
    cluster.step("b", { kind: "request", rpc: 77, request });
    cluster.step("a", { kind: "request", rpc: 78, request });
    cluster.settle();
    expect([cluster.at("a").core.term, cluster.at("b").core.term]).toEqual([2, 2]);
    cluster.step("b", { kind: "request", rpc: 79, request: { ...request, reason: "transfer" } });
    expect(cluster.at("b").core.state.vote).toBe("c");
  });

  test("a restarted server refuses to vote for the heartbeat timeout, since a lease may depend on it", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.crash("b");
    cluster.start("b");
    const preVote = {
      kind: "preVote",
      term: 9,
      candidate: "c",
      lastIndex: 100,
      lastTerm: 8,
      reason: "timeout",
    } as const;
    const granted: boolean[] = [];
    for (const passedMs of [0, TIMINGS.heartbeatTimeoutMs]) {
      cluster.now = (cluster.now + passedMs) as typeof cluster.now;
      const effects = cluster
        .at("b")
        .core.step({ kind: "request", rpc: 1, request: preVote }, cluster.now);
      for (const effect of effects) {
        if (effect.kind === "reply" && "granted" in effect.response) {
          granted.push(effect.response.granted);
        }
      }
    }
    expect(granted).toEqual([false, true]);
  });
});

describe("a leadership transfer", () => {
  test("makes the target leader without waiting for a timeout", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.propose("a", "x");
    const call = cluster.transfer("a", "b");
    cluster.settle();
    expect(cluster.leaders).toEqual(["b"]);
    expect(cluster.answer("a", call)).toMatchObject({ kind: "done" });
  });

  test("does not wait for a heartbeat before it sends TimeoutNow", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.read("a", "round");
    cluster.transfer("a", "b");
    const requests = cluster.messages.filter(({ kind, to }) => kind === "request" && to === "b");
    expect(requests.map(({ sent }) => sent.kind)).toContain("timeoutNow");
  });

  test("keeps the leader of two servers without pre-votes if TimeoutNow is lost", () => {
    const cluster = new TestCluster(["a", "b"], { supportsPreVote: () => false });
    cluster.elect("a");
    cluster.propose("a", "x");
    cluster.settle();
    const call = cluster.transfer("a", "b");
    cluster.drop(cluster.messages.findIndex(({ sent }) => sent.kind === "timeoutNow"));
    cluster.run(TIMINGS.electionTimeoutMs + 1);
    expect(cluster.answer("a", call)).toMatchObject({ reason: "timeout" });
    expect(cluster.leaders).toEqual(["a"]);
  });

  test("refuses proposals and changes, and is cancelled after the election timeout", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.crash("b");
    const call = cluster.transfer("a", "b");
    const proposal = cluster.propose("a", "x");
    expect(cluster.answer("a", proposal)).toMatchObject({ reason: "transferring" });
    const change = cluster.change("a", { kind: "remove", id: "b" });
    expect(cluster.answer("a", change)).toMatchObject({ reason: "transferring" });
    cluster.run(TIMINGS.electionTimeoutMs + 1);
    expect(cluster.answer("a", call)).toMatchObject({ reason: "timeout" });
    const next = cluster.propose("a", "y");
    expect(cluster.answer("a", next)).toMatchObject({ kind: "accepted" });
  });

  test("is refused if the target is not a voter", () => {
    const cluster = new TestCluster(["a", "b"], { nonvoters: ["n"] });
    cluster.elect("a");
    for (const to of ["a", "n", "x"]) {
      const call = cluster.transfer("a", to);
      expect(cluster.answer("a", call)).toMatchObject({ reason: "noTarget" });
    }
  });

  test("ignores TimeoutNow from an earlier term", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    const request = { kind: "timeoutNow", leader: "a" } as const;
    cluster.step("b", { kind: "request", rpc: 9, request: { ...request, term: 1 } });
    expect(cluster.at("b").core.role).toBe("follower");
    cluster.step("b", { kind: "request", rpc: 10, request: { ...request, term: 0 } });
    expect(cluster.at("b").core.role).toBe("candidate");
  });
});

test("a transfer is cancelled if its target is removed, even if the leader is alone then", () => {
  const cluster = new TestCluster(["a", "b"]);
  cluster.elect("a");
  cluster.change("a", { kind: "addVoter", id: "b", address: "elsewhere" });
  cluster.change("a", { kind: "remove", id: "b" });
  const transfer = cluster.transfer("a", "b");
  const { core } = cluster.at("a");
  while (core.configuration.servers.length > 1) {
    for (const id of cluster.ids) cluster.sync(id);
    cluster.deliver(0);
  }
  cluster.crash("b");
  cluster.settle();
  expect(core.state.leadership?.progress.size).toBe(0);
  cluster.run(TIMINGS.electionTimeoutMs + 1);
  expect(cluster.answer("a", transfer)).toMatchObject({ kind: "refused", reason: "timeout" });
});

test("entries committed before a restart are committed again only if there is no leader", () => {
  const cluster = new TestCluster(["a", "b", "c"]);
  cluster.elect("a");
  cluster.propose("a", "x");
  cluster.settle();
  const server = cluster.at("c");
  const { hardState, core } = server;
  const committedBefore = server.appliedIndex;
  expect(committedBefore).toBe(2);
  const start = { hardState, log: server.stored(), lost: BEFORE_FIRST, committedBefore };
  server.core = new RaftCore(core.state.options, start, cluster.now);
  expect(server.core.commitIndex).toBe(0);
  cluster.isolate("c");
  cluster.triggerElection("c");
  expect(server.core.commitIndex).toBe(2);
});

test("a repeated request for a vote does not store the vote again", () => {
  const cluster = new TestCluster(["a", "b", "c"]);
  const core = cluster.at("b").core;
  const request = {
    kind: "requestVote",
    term: 2,
    candidate: "a",
    lastIndex: 1,
    lastTerm: 1,
    reason: "timeout",
  } as const;
  const storedAt = [1, 2].map((rpc) => {
    core.step({ kind: "request", rpc, request }, (cluster.now + rpc) as Instant);
    return core.state.hardStateAt;
  });
  expect([core.state.vote, storedAt]).toEqual(["a", [cluster.now + 1, cluster.now + 1]]);
});
