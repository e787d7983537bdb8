import { describe, expect, test } from "vitest";
import type { Entry } from "./entry.ts";
import { TestCluster } from "./testkit.ts";

const IDS = ["a", "b", "c"] as const;
const BACKUP: readonly Entry[] = ["one", "two"].map((data, at) => ({
  index: at + 1,
  term: 1,
  type: "command",
  data: Buffer.from(data),
}));

function clusterWithLeader(): TestCluster {
  const cluster = new TestCluster(IDS, { unconfigured: ["d"] });
  cluster.elect("a");
  for (const data of ["x", "y", "z"]) cluster.propose("a", data);
  cluster.run(500);
  return cluster;
}
function stateOf(cluster: TestCluster, id: string): readonly string[] {
  return cluster.at(id).applied.map(({ data }) => Buffer.from(data).toString());
}

describe("restoring a backup", () => {
  test("replaces the state on all servers, at a new index", () => {
    const cluster = clusterWithLeader();
    const before = cluster.at("a").core.lastIndex;
    const call = cluster.restore("a", BACKUP, 3);
    cluster.storeRestored("a", call);
    cluster.run(3000);
    expect(cluster.answer("a", call)).toMatchObject({
      kind: "accepted",
      at: { index: before + 2 },
    });
    for (const id of IDS) {
      expect(stateOf(cluster, id)).toEqual(["one", "two"]);
      expect(cluster.at(id).core.state.log.snapshot.index).toBe(before + 1);
      expect(cluster.at(id).core.commitIndex).toBe(before + 2);
    }
  });

  test("uses an index beyond that of the backup", () => {
    const cluster = clusterWithLeader();
    cluster.storeRestored("a", cluster.restore("a", BACKUP, 1000));
    cluster.run(3000);
    for (const id of IDS) expect(cluster.at(id).core.state.log.snapshot.index).toBe(1001);
  });

  test("is followed by later writes on all servers", () => {
    const cluster = clusterWithLeader();
    cluster.storeRestored("a", cluster.restore("a", BACKUP, 3));
    cluster.propose("a", "later");
    cluster.run(3000);
    for (const id of IDS) expect(stateOf(cluster, id)).toEqual(["one", "two", "later"]);
  });

  test("keeps the configuration", () => {
    const cluster = clusterWithLeader();
    cluster.change("a", { kind: "addNonvoter", id: "d", address: "d:8300" });
    cluster.run(500);
    const { configuration, configurationIndex } = cluster.at("a").core.state.log;
    cluster.storeRestored("a", cluster.restore("a", BACKUP, 3));
    cluster.run(3000);
    for (const id of IDS) {
      expect(cluster.at(id).core.configuration).toEqual(configuration);
      expect(cluster.at(id).core.state.log.configurationIndex).toBe(configurationIndex);
    }
  });

  test("survives a restart of the leader once the no-op entry is committed", () => {
    const cluster = clusterWithLeader();
    cluster.storeRestored("a", cluster.restore("a", BACKUP, 3));
    cluster.run(3000);
    cluster.crash("a");
    cluster.elect("b");
    cluster.start("a");
    cluster.run(3000);
    for (const id of IDS) expect(stateOf(cluster, id)).toEqual(["one", "two"]);
  });

  test("refuses proposals and transfers while the backup is stored", () => {
    const cluster = clusterWithLeader();
    const call = cluster.restore("a", BACKUP, 3);
    const refused = { kind: "refused", reason: "restored" };
    expect(cluster.answer("a", cluster.propose("a", "late"))).toMatchObject(refused);
    expect(cluster.answer("a", cluster.transfer("a", "b"))).toMatchObject(refused);
    expect(cluster.answer("a", cluster.restore("a", BACKUP, 3))).toMatchObject(refused);
    const change = cluster.change("a", { kind: "addNonvoter", id: "d", address: "d:8300" });
    expect(cluster.answer("a", change)).toBeUndefined();
    cluster.storeRestored("a", call);
    cluster.run(3000);
    expect(cluster.answer("a", change)).toMatchObject({ kind: "accepted" });
  });

  test("lets no configuration change start before an entry after the backup is committed", () => {
    const cluster = clusterWithLeader();
    cluster.storeRestored("a", cluster.restore("a", BACKUP, 3));
    const change = cluster.change("a", { kind: "addNonvoter", id: "d", address: "d:8300" });
    expect(cluster.answer("a", change)).toBeUndefined();
    cluster.run(3000);
    expect(cluster.answer("a", change)).toMatchObject({ kind: "accepted" });
  });

  test("is refused by followers", () => {
    const cluster = clusterWithLeader();
    const call = cluster.restore("b", BACKUP, 3);
    expect(cluster.answer("b", call)).toMatchObject({ kind: "refused", reason: "notLeader" });
  });

  test("is refused while a configuration change is uncommitted", () => {
    const cluster = clusterWithLeader();
    cluster.change("a", { kind: "addNonvoter", id: "d", address: "d:8300" });
    const call = cluster.restore("a", BACKUP, 3);
    const reason = "configurationPending";
    expect(cluster.answer("a", call)).toMatchObject({ kind: "refused", reason });
  });

  test("is aborted if leadership is lost before the backup is stored", () => {
    const cluster = clusterWithLeader();
    const call = cluster.restore("a", BACKUP, 3);
    cluster.isolate("a");
    cluster.run(5000);
    expect(cluster.answer("a", call)).toMatchObject({ kind: "refused", reason: "leadershipLost" });
    expect(cluster.at("a").core.state.leadership?.restoring?.call).toBeUndefined();
    cluster.storeRestored("a", call);
    cluster.heal();
    cluster.run(5000);
    for (const id of IDS) expect(stateOf(cluster, id)).toEqual(["x", "y", "z"]);
  });

  test.each([
    ["a member", { leader: "b" }, true],
    ["a server outside of the configuration", { leader: "d" }, false],
    ["a foreign address", { leader: "b", isForeign: true }, false],
  ])("is discarded only if a member contradicts it: a request from %s", (_, sender, hasFailed) => {
    const cluster = clusterWithLeader();
    cluster.isolate("a");
    cluster.storeRestored("a", cluster.restore("a", BACKUP, 1000));
    cluster.run(3000);
    const { core } = cluster.at("a");
    const term = core.term + 1;
    const previous = { previousIndex: 7, previousTerm: term, entries: [], commitIndex: 7 };
    const request = { kind: "appendEntries", term, ...previous, ...sender } as const;
    const effects = core.step({ kind: "request", rpc: 1, request }, cluster.now);
    expect(effects.map(({ kind }) => kind)).toEqual(["drop"]);
    expect(core.state.hasFailedRestore).toBe(hasFailed);
  });

  test("is discarded if the next leader has restored a backup at the same index", () => {
    const cluster = clusterWithLeader();
    cluster.isolate("a");
    cluster.storeRestored("a", cluster.restore("a", BACKUP, 1000));
    cluster.run(3000);
    const { core } = cluster.at("a");
    const { index, configuration, configurationIndex } = core.state.log.snapshot;
    const term = core.term + 1;
    const snapshot = { lastIndex: index, lastTerm: term, configuration, configurationIndex };
    const request = {
      kind: "installSnapshot",
      term,
      leader: "b",
      sizeBytes: 1,
      ...snapshot,
    } as const;
    core.step({ kind: "request", rpc: 1, request }, cluster.now);
    expect(core.state.hasFailedRestore).toBe(true);
  });

  // A backup from an older cluster can be far ahead of the entries with which the other servers
  // continue.
  test.each([
    ["at the end of the log", 3],
    ["far ahead", 1000],
  ])("%s: stops a server that alone has the backup of a failed leader", (_, index) => {
    const cluster = clusterWithLeader();
    const call = cluster.restore("a", BACKUP, index);
    cluster.isolate("a");
    cluster.storeRestored("a", call);
    while (cluster.at("a").writes.length > 0) cluster.sync("a");
    cluster.crash("a");
    cluster.elect("b");
    cluster.propose("b", "without");
    cluster.run(500);
    cluster.heal();
    cluster.start("a");
    expect(() => cluster.run(5000)).toThrow("continued without snapshot");
  });
});

describe("snapshots", () => {
  function clusterWithLaggingFollower(): TestCluster {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    cluster.isolate("c");
    for (let count = 0; count < 20; count += 1) cluster.propose("a", `${count}`);
    cluster.settle();
    cluster.takeSnapshot("a");
    return cluster;
  }

  test("delete the entries that they cover, except for the trailing ones", () => {
    const cluster = clusterWithLaggingFollower();
    expect(cluster.at("a").core.state.log.snapshot.index).toBe(22);
    expect(cluster.at("a").entries[0]?.index).toBe(18);
  });

  test("are sent to followers that lag behind the log, which then continue from there", () => {
    const cluster = clusterWithLaggingFollower();
    cluster.heal();
    cluster.run(3000);
    expect(cluster.at("c").core.state.log.snapshot.index).toBe(22);
    cluster.propose("a", "after");
    cluster.run(1000);
    expect(cluster.at("c").applied).toHaveLength(21);
    expect(cluster.at("c").entries.map(({ index }) => index)).toEqual([23]);
  });

  test("are durable before they are acknowledged", () => {
    const cluster = clusterWithLaggingFollower();
    cluster.heal();
    const snapshotAt = () => cluster.messages.findIndex(({ sent }) => sent.kind === "snapshot");
    for (let moves = 0; moves < 200 && snapshotAt() < 0; moves += 1) {
      if (cluster.messages.length > 0) cluster.deliver(0);
      else {
        cluster.now = cluster.at("a").core.nextDueAt as typeof cluster.now;
        cluster.tick("a");
      }
    }
    cluster.deliver(snapshotAt());
    const answered = () =>
      cluster.messages.some(({ kind, sent }) => kind === "response" && sent.kind === "snapshot");
    expect(answered()).toBe(false);
    while (cluster.at("c").writes.length > 0) cluster.sync("c");
    expect(answered()).toBe(true);
  });

  test("that are older than the commit index change nothing", () => {
    const cluster = clusterWithLaggingFollower();
    const request = {
      kind: "installSnapshot",
      term: 2,
      leader: "a",
      lastIndex: 2,
      lastTerm: 2,
      configuration: { servers: [] },
      configurationIndex: 1,
      sizeBytes: 0,
    } as const;
    cluster.run(100);
    const effects = cluster.at("b").core.step({ kind: "request", rpc: 1, request }, cluster.now);
    expect(effects.map(({ kind }) => kind)).toEqual(["reply"]);
    expect(cluster.at("b").core.lastIndex).toBe(22);
  });

  test("keep later entries if the log contains the snapshot's last entry", () => {
    const cluster = new TestCluster(["a", "b", "c"]);
    cluster.elect("a");
    for (const data of ["x", "y", "z"]) cluster.propose("a", data);
    cluster.blockedLinks.add("b>a");
    cluster.settle();
    const { core } = cluster.at("b");
    const configuration = core.configuration;
    const request = {
      kind: "installSnapshot",
      term: 2,
      leader: "a",
      lastIndex: 4,
      lastTerm: 2,
      configuration,
      configurationIndex: 1,
      sizeBytes: 0,
    } as const;
    core.step({ kind: "request", rpc: 1, request }, cluster.now);
    const received = { kind: "snapshotReceived", rpc: 1, request, outcome: "stored" } as const;
    const effects = core.step(received, cluster.now);
    expect(effects.find(({ kind }) => kind === "restore")).toMatchObject({ log: "keep" });
    expect(core.lastIndex).toBe(5);
  });
});
