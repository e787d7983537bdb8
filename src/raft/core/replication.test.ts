// Replication and commitment. Section numbers refer to the Raft paper.
import { describe, expect, test } from "vitest";
import type { Effect } from "./effects.ts";
import { RULES } from "./rules.ts";
import { LIMITS, TestCluster, TIMINGS } from "./testkit.ts";

function commands(cluster: TestCluster, id: string): string {
  return cluster
    .at(id)
    .applied.map(({ data }) => Buffer.from(data).toString())
    .join(" ");
}

function heal(cluster: TestCluster): void {
  cluster.heal();
  cluster.run(3 * TIMINGS.heartbeatTimeoutMs);
}

describe("replication (paper §5.3)", () => {
  test("entries that a majority has are committed and applied on all servers, in order", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    for (const data of ["x", "y", "z"]) cluster.propose("a", data);
    cluster.run(TIMINGS.commitTimeoutMs + 1);
    expect(cluster.ids.map((id) => commands(cluster, id))).toEqual(["x y z", "x y z", "x y z"]);
  });

  test("entries that only a minority has are not committed", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.crash("b");
    cluster.crash("c");
    cluster.propose("a", "x");
    cluster.settle();
    expect(commands(cluster, "a")).toBe("");
  });

  test("a restarted follower applies committed entries even if nothing new is written", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.propose("a", "x");
    cluster.run(TIMINGS.heartbeatTimeoutMs);
    cluster.crash("b", 9);
    cluster.start("b");
    expect(commands(cluster, "b")).toBe("");
    cluster.run(2 * TIMINGS.heartbeatTimeoutMs);
    expect(commands(cluster, "b")).toBe("x");
  });

  test("followers acknowledge entries once they are durable, and the leader counts its own copy only then", () => {
    const cluster = new TestCluster(["a", "b"]);
    cluster.elect("a");
    cluster.propose("a", "x");
    cluster.deliver(0);
    expect(cluster.messages).toEqual([]);
    cluster.sync("b");
    expect(cluster.messages).toHaveLength(1);
    cluster.deliver(0);
    expect(commands(cluster, "a")).toBe("");
    cluster.sync("a");
    expect(commands(cluster, "a")).toBe("x");
  });

  test("a heartbeat is answered while the disk is busy", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.propose("a", "x");
    cluster.deliver(0);
    cluster.now = (cluster.now + TIMINGS.heartbeatTimeoutMs) as typeof cluster.now;
    const before = cluster.messages.length;
    const request = {
      kind: "appendEntries",
      term: 2,
      leader: "a",
      previousIndex: 0,
      previousTerm: 0,
      entries: [],
      commitIndex: 0,
    } as const;
    const effects = cluster.at("b").core.step({ kind: "request", rpc: 500, request }, cluster.now);
    expect(effects.map(({ kind }) => kind)).toEqual(["reply"]);
    expect(cluster.messages).toHaveLength(before);
  });

  test("entries of a deposed leader are replaced by those of the new one", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.isolate("a");
    cluster.propose("a", "lost1");
    cluster.propose("a", "lost2");
    cluster.elect("b");
    cluster.propose("b", "committed");
    cluster.settle();
    heal(cluster);
    expect(cluster.ids.map((id) => commands(cluster, id))).toEqual([
      "committed",
      "committed",
      "committed",
    ]);
  });

  test("calls that wait on a deposed leader are rejected", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.isolate("a");
    const read = cluster.read("a", "round");
    const change = cluster.change("a", { kind: "remove", id: "c" });
    const second = cluster.change("a", { kind: "remove", id: "b" });
    cluster.run(TIMINGS.leaseTimeoutMs + 250);
    expect(cluster.answer("a", read)).toMatchObject({ reason: "leadershipLost" });
    expect(cluster.answer("a", change)).toMatchObject({ kind: "accepted" });
    expect(cluster.answer("a", second)).toMatchObject({ reason: "leadershipLost" });
  });

  test("a late or repeated request does not remove newer entries", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.propose("a", "x");
    const position = cluster.messages.findIndex(({ to, kind }) => to === "b" && kind === "request");
    cluster.repeat(position);
    const repeated = cluster.messages.pop();
    cluster.propose("a", "y");
    cluster.settle();
    if (repeated !== undefined) cluster.messages.push(repeated);
    cluster.settle();
    expect(cluster.at("b").core.lastIndex).toBe(4);
    expect(cluster.at("b").entries).toHaveLength(4);
  });

  test("the leader skips a whole term at a time where logs diverge", () => {
    const cluster = new TestCluster(["a", "b", "c"], { batchEntriesMax: 100 });
    cluster.elect("a");
    cluster.isolate("a");
    for (let count = 0; count < 50; count += 1) cluster.propose("a", `lost${count}`);
    cluster.elect("b");
    for (let count = 0; count < 60; count += 1) cluster.propose("b", `committed${count}`);
    cluster.settle();
    cluster.heal();
    let requests = 0;
    for (let moves = 0; moves < 200 && cluster.at("a").core.lastIndex < 63; moves += 1) {
      cluster.now = Math.max(cluster.now, cluster.at("b").core.nextDueAt) as typeof cluster.now;
      cluster.tick("b");
      const isAppend = cluster.messages.some(
        ({ kind, to, sent }) => kind === "request" && to === "a" && sent.kind === "append",
      );
      if (isAppend) requests += 1;
      cluster.settle();
    }
    expect(cluster.at("a").core.lastIndex).toBe(63);
    expect(requests).toBeLessThan(4);
  });

  test("pipelining respects the in-flight limit and sends nothing twice", () => {
    const cluster = new TestCluster(["a", "b"]);
    cluster.elect("a");
    for (let count = 0; count < 40; count += 1) cluster.propose("a", `${count}`);
    const appends = cluster.messages.filter(({ kind }) => kind === "request");
    expect(appends).toHaveLength(LIMITS.inflightMax);
    cluster.settle();
    expect(cluster.at("b").core.lastIndex).toBe(42);
  });

  test("a lagging follower receives entries that are only on disk", () => {
    const cluster = new TestCluster(["a", "b", "c"], { recentBytesMax: 0 });
    cluster.elect("a");
    cluster.crash("c");
    for (let count = 0; count < 30; count += 1) {
      cluster.propose("a", `${count}`);
      cluster.settle();
    }
    cluster.start("c");
    cluster.run(3000);
    expect(commands(cluster, "c")).toBe(commands(cluster, "a"));
  });

  test("proposals beyond the limit of uncommitted entries are refused", () => {
    const cluster = new TestCluster(["a", "b", "c"], { uncommittedEntriesMax: 3 });
    cluster.elect("a");
    cluster.isolate("a");
    const calls = [1, 2, 3, 4].map((count) => cluster.propose("a", `${count}`));
    const answers = calls.map((call) => cluster.answer("a", call)?.kind);
    expect(answers).toEqual(["accepted", "accepted", "accepted", "refused"]);
  });

  test("a request with gaps between its entries is dropped", () => {
    const cluster = new TestCluster(["a", "b"]);
    const entry = { index: 5, term: 2, type: "command", data: new Uint8Array(0) } as const;
    const request = {
      kind: "appendEntries",
      term: 2,
      leader: "a",
      previousIndex: 1,
      previousTerm: 1,
      entries: [entry],
      commitIndex: 9,
    } as const;
    const effects = cluster.at("b").core.step({ kind: "request", rpc: 1, request }, cluster.now);
    const fault = "the entries are not consecutive";
    expect(effects).toEqual([{ kind: "drop", rpc: 1, fault }]);
  });
});

describe("commitment (paper §5.4.2, figure 8)", () => {
  test("an entry of an earlier term is not committed by counting its copies", () => {
    expect(RULES.mayCommit(2, 4)).toBe(false);
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.isolate("a");
    cluster.propose("a", "old");
    cluster.sync("a");
    cluster.messages = [];
    cluster.elect("b");
    cluster.crash("b");
    cluster.heal();
    // c has b's no-op entry, so a cannot win with its older entry. c leads, and a's entry is
    // removed.
    cluster.run(10_000);
    expect(cluster.leaders).toEqual(["c"]);
    expect(commands(cluster, "c")).toBe("");
  });

  test("a follower commits only entries that the request has verified", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    const { core } = cluster.at("b");
    const data = Buffer.from("conflicting");
    const stale = { index: 3, term: 2, type: "command", data } as const;
    const base = { kind: "appendEntries", leader: "a", previousIndex: 2, previousTerm: 2 } as const;
    core.step(
      { kind: "request", rpc: 1, request: { ...base, term: 2, entries: [stale], commitIndex: 2 } },
      cluster.now,
    );
    core.step(
      {
        kind: "request",
        rpc: 2,
        request: { ...base, term: 3, leader: "c", entries: [], commitIndex: 9 },
      },
      cluster.now,
    );
    expect(core.commitIndex).toBe(2);
  });
});

test("a follower that commits its whole log up to the leader's commit index never commits a conflicting entry", () => {
  // Like followers that run hashicorp/raft.
  const followerCommit = (commit: number, _: number, last: number): number =>
    Math.min(commit, last);
  const rules = { ...RULES, followerCommit };
  const cluster = new TestCluster(["a", "b", "c"], {
    rules,
    batchEntriesMax: 1,
    reportsConflicts: false,
  });
  cluster.elect("a");
  for (const data of ["1", "2", "3", "4", "5"]) cluster.propose("a", data);
  cluster.settle();
  cluster.isolate("a");
  for (let count = 0; count < 9; count += 1) cluster.propose("a", `lost${count}`);
  cluster.elect("b");
  for (const data of ["6", "7", "8"]) cluster.propose("b", data);
  cluster.settle();
  cluster.heal();
  cluster.run(20 * TIMINGS.heartbeatTimeoutMs);
  expect(cluster.ids.map((id) => commands(cluster, id))).toEqual(
    cluster.ids.map(() => "1 2 3 4 5 6 7 8"),
  );
});

test("a follower that acknowledges an entry late receives the new commit index", () => {
  const cluster = new TestCluster(["a", "b", "c"]);
  cluster.elect("a");
  cluster.blockedLinks.add("a>c");
  cluster.propose("a", "x");
  cluster.settle();
  // c is probed again with the entry, and answers only after the commit timeout.
  cluster.heal();
  cluster.now = (cluster.now + 2 * TIMINGS.commitTimeoutMs) as typeof cluster.now;
  cluster.tick("a");
  const probe = cluster.messages.findIndex(({ to, sent }) => to === "c" && sent.kind === "append");
  const [delayed] = cluster.messages.splice(probe, 1);
  cluster.settle();
  cluster.propose("a", "y");
  cluster.settle();
  cluster.run(2 * TIMINGS.commitTimeoutMs);
  if (delayed !== undefined) cluster.messages.push(delayed);
  cluster.run(200);
  expect(cluster.at("c").core.commitIndex).toBe(cluster.at("a").core.commitIndex);
});

// With its write-ahead log, such a follower deletes all its entries when it installs a snapshot,
// and then refuses new ones.
describe("a follower that runs hashicorp/raft receives no snapshot that is older than its log", () => {
  class Cluster extends TestCluster {
    snapshotCount = 0;
    protected override onEffect(_: unknown, { kind }: Effect): void {
      if (kind === "sendSnapshot") this.snapshotCount += 1;
    }
  }

  /**
   * Returns a cluster with the leader a, in which b has deleted its log except for the last entry.
   */
  function compacted(): Cluster {
    const cluster = new Cluster(["a", "b", "c"], { reportsConflicts: false, trailingLogs: 0 });
    cluster.elect("a");
    for (let count = 0; count < 20; count += 1) cluster.propose("a", "x");
    cluster.run(TIMINGS.heartbeatTimeoutMs);
    cluster.takeSnapshot("b");
    cluster.propose("a", "x");
    cluster.run(TIMINGS.heartbeatTimeoutMs);
    return cluster;
  }

  test.each([0, 1, 6])("after it was unreachable with %d conflicting entries", (conflicts) => {
    const cluster = compacted();
    cluster.isolate("a");
    for (let count = 0; count < conflicts; count += 1) cluster.propose("a", "lost");
    cluster.elect("b");
    for (let count = 0; count < 8; count += 1) cluster.propose("b", "y");
    cluster.run(5 * TIMINGS.heartbeatTimeoutMs);
    // A new leader starts at the end of its log.
    for (const [from, to] of [
      ["b", "c"],
      ["c", "b"],
    ] as const) {
      cluster.transfer(from, to);
      cluster.settle();
    }
    cluster.run(5 * TIMINGS.heartbeatTimeoutMs);
    heal(cluster);
    expect(cluster.leaders).toEqual(["b"]);
    expect(commands(cluster, "a")).toBe(commands(cluster, "b"));
    expect(cluster.snapshotCount).toBe(0);
  });

  test("after it rejects an acknowledged entry that is only in its snapshot", () => {
    const cluster = new Cluster(["a", "b"], { trailingLogs: 0 });
    cluster.elect("a");
    cluster.takeSnapshot("a");
    cluster.propose("a", "x");
    const [flight] = cluster.messages.splice(0);
    if (flight === undefined) throw new Error("nothing was sent");
    const { index: lastIndex, term } = cluster.at("a").core.state.log.last;
    const response = { kind: "appendEntries", term, success: false, lastIndex } as const;
    cluster.step("a", { kind: "response", from: "b", sent: flight.sent, response });
    cluster.propose("a", "y");
    expect(cluster.messages.map(({ sent }) => sent.previousIndex)).toEqual([lastIndex]);
    expect(cluster.snapshotCount).toBe(0);
  });
});

// The leader of another cluster does so if it has the same term.
test("a leader pauses between its attempts if a server rejects every request", () => {
  const cluster = new TestCluster(["a", "b"]);
  cluster.elect("a");
  cluster.propose("a", "x");
  const { term } = cluster.at("a").core;
  const response = { kind: "appendEntries", term, success: false, lastIndex: 9 } as const;
  for (let count = 0; count < 1000; count += 1) {
    const request = cluster.messages.shift();
    if (request !== undefined) {
      cluster.step("a", { kind: "response", from: "b", sent: request.sent, response });
    }
  }
  expect(cluster.messages).toHaveLength(0);
  cluster.run(TIMINGS.heartbeatTimeoutMs);
  expect(commands(cluster, "b")).toBe("x");
});

test("old entries stay in memory only on a leader whose follower lacks them", () => {
  const cluster = new TestCluster(["a", "b", "c"]);
  const proposeMany = (): void => {
    for (let count = 0; count < 20; count += 1) {
      cluster.propose("a", "x".repeat(10_000));
      cluster.settle();
    }
  };
  const holders = (index: number) =>
    ["a", "b"].filter((id) => cluster.at(id).core.state.log.recent(index, 1, 0) !== undefined);
  cluster.elect("a");

  proposeMany();
  expect([holders(5), holders(20)]).toEqual([[], ["a", "b"]]);

  cluster.crash("c");
  proposeMany();
  expect(holders(25)).toEqual(["a"]);
});
