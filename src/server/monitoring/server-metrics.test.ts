/**
 * Metrics of servers, with the names that Consul dashboards use.
 *
 * @module-tag ci
 */
import { readFileSync } from "node:fs";
import { Readable } from "node:stream";
import type { MetricsSummary } from "@rollcall/client";
import { expect, test } from "vitest";
import { runSteps } from "../../collections/index.ts";
import { testConfig } from "../../config/testkit.ts";
import { kvs } from "../endpoints/testkit.ts";
import type { Session } from "../../model/index.ts";
import { Metrics } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { decodeCommand, Store } from "../state/index.ts";
import { recordedCommands } from "../state/testkit.ts";
import { startWorld, type SimAgent } from "../../agent/simulation/world.testkit.ts";
import type { RaftStorage } from "../consensus/raft-storage.ts";
import { ServerMetrics, timeCommands } from "./server-metrics.ts";
import { startBareServer } from "../testkit.ts";
import { TOMBSTONE_TTL_MS } from "../leader/tombstone-gc.ts";

const testdata = (file: string): Buffer =>
  readFileSync(new URL(`../state/testdata/${file}`, import.meta.url));

function setup() {
  const platform = simPlatform({ seed: 1 });
  const { clock } = platform;
  const meter = new Metrics({ clock, readGauges: () => [] });
  /** Returns the number of samples of each metric since the start, by name and label values. */
  const counts = (): Readonly<Record<string, number>> =>
    Object.fromEntries(
      meter.total().samples.map(({ name, labels, count }) => {
        return [[name, ...labels.map(([, value]) => value)].join(" "), count];
      }),
    );
  return { platform, clock, meter, counts };
}

test("measures every recorded Consul command by name and operation", () => {
  const { clock, meter, counts } = setup();
  const store = new Store();
  const apply = timeCommands((index, command) => store.applyInSteps(index, command), {
    clock,
    meter,
  });
  for (const [at, { bytes }] of recordedCommands(testdata).entries()) {
    const command = decodeCommand(bytes);
    if (command !== undefined) runSteps(apply(at + 1, command));
  }
  const measured = Object.keys(counts());
  const names = new Set(measured.map((one) => one.replace(/ .*/, "")));
  expect([...names].join(" ")).toBe(
    "fsm.acl fsm.acl.authmethod fsm.acl.bindingrule fsm.acl.policy fsm.acl.role fsm.acl.token " +
      "fsm.autopilot fsm.ca fsm.ca.leaf fsm.config_entry.ingress-gateway " +
      "fsm.config_entry.proxy-defaults fsm.config_entry.service-defaults " +
      "fsm.config_entry.service-resolver fsm.config_entry.service-router " +
      "fsm.config_entry.service-splitter fsm.config_entry.terminating-gateway " +
      "fsm.coordinate.batch-update fsm.deregister fsm.federation_state.dc1 " +
      "fsm.federation_state.dcx fsm.intention fsm.kvs fsm.prepared-query fsm.register " +
      "fsm.session fsm.tombstone fsm.txn",
  );
  expect(measured).toEqual(
    expect.arrayContaining(["fsm.kvs set", "fsm.session create", "fsm.acl.token upsert"]),
  );
});

test("measures the leader loop", async () => {
  const { platform, clock, meter, counts } = setup();
  await using server = await startBareServer({ meter, platform, onFailure: () => {} });
  const sessionCount = () => server.gauges.find(({ name }) => name === "session_ttl.active")?.value;
  const before = counts();
  expect(before).toMatchObject({
    "leader.barrier": 1,
    "leader.reconcile": 1,
    "leader.reconcileMember": 1,
    "fsm.register": 1,
  });
  for (const op of ["set", "delete"] as const) {
    const { body } = kvs(op, "a");
    if ("DirEnt" in body) await server.delegate.call("KVS.Apply", body);
  }
  await server.delegate.call("Session.Apply", { Datacenter: "", Op: "create", Session: SESSION });
  expect(sessionCount()).toBe(1);
  await clock.run(TOMBSTONE_TTL_MS + 60_000);
  expect(sessionCount()).toBe(0);
  const after = counts();
  expect(after).toMatchObject({
    "kvs.apply": 2,
    "fsm.kvs set": 1,
    "fsm.kvs delete": 1,
    "fsm.session create": 1,
    "fsm.session destroy": 1,
    "fsm.tombstone reap": 1,
    "session_ttl.invalidate": 1,
    "leader.reapTombstones": 1,
  });
  expect(after["leader.reconcile"]).toBeGreaterThan(10);
  expect(after["raft.fsm.apply"]).toBe((before["raft.fsm.apply"] ?? 0) + 5);
});

test("measures the last restore, and the age of the first entry that the log still has", async () => {
  const { clock, meter } = setup();
  const metrics = new ServerMetrics({ clock, meter });
  const restore = () => new Promise<void>((resolve) => clock.after(700, resolve));
  const machine = metrics.timeRestores({
    apply: () => {},
    snapshot: () => [],
    restore,
    reset() {},
  });
  await clock.until(machine.restore(Readable.from([])));
  expect(metrics.lastRestoreMs).toBe(700);

  const wal = { firstIndex: 1, append: async (entries: unknown) => void entries };
  metrics.timeLogWrites({ wal } as unknown as RaftStorage);
  for (const index of [1, 2, 3]) {
    await wal.append([{ index }]);
    await clock.run(60_000);
  }
  expect(metrics.oldestLogAgeMs).toBe(180_000);
  wal.firstIndex = 3;
  expect(metrics.oldestLogAgeMs).toBe(60_000);
});

test("measures Raft requests between servers", async () => {
  const hcl = 'raft_snapshot_threshold = 20, raft_snapshot_interval = "1s", raft_trailing_logs = 5';
  await using world = await startWorld("s1 s2 s3", { hcl });
  using _distance = world.links.everywhere({ latency: { kind: "fixed", ms: 5 } });
  const leader = await world.leader();
  const restarted = world.servers.find((server) => server !== leader)!;
  const id = restarted.nodeId;
  const metricsOf = (server: SimAgent) => server.json<MetricsSummary>("GET /v1/agent/metrics");
  const sums = new Map<string, number>();
  const gather = async (): Promise<void> => {
    for (const server of world.servers) {
      const { Samples, Counters } = await metricsOf(server);
      for (const { Name, Labels, Sum } of [...(Samples ?? []), ...(Counters ?? [])]) {
        const peer = Labels?.["peer_id"];
        const key = peer === undefined ? Name : `${Name} of ${peer}`;
        sums.set(key, (sums.get(key) ?? 0) + Sum);
      }
    }
  };
  await gather();

  // More entries than the log retains, so that the restarted server needs a snapshot.
  restarted.crash();
  for (let at = 0; at < 50; at += 1) await leader.json("PUT /v1/kv/a", String(at));
  await world.clock.run(5000);
  await world.clock.until(restarted.startOrThrow());
  for (let interval = 0; interval < 3; interval += 1) {
    await world.clock.run(10_000);
    await gather();
  }
  for (const what of ["heartbeat", "appendEntries.rpc", "appendEntries.logs", "installSnapshot"]) {
    expect(sums.get(`consul.raft.replication.${what}.${id}`), what).toBeGreaterThan(0);
    expect(sums.get(`consul.raft.replication.${what} of ${id}`), what).toBeGreaterThan(0);
  }
  expect(sums.get("consul.raft.state.candidate")).toBeGreaterThan(0);
  const gaugeOf = async (server: SimAgent, name: string) =>
    (await metricsOf(server)).Gauges?.find(({ Name }) => Name === `consul.${name}`)?.Value;
  expect(await gaugeOf(leader, "raft.leader.oldestLogAge")).toBeGreaterThanOrEqual(35_000);
  expect(await gaugeOf(restarted, "autopilot.healthy")).toBe(1);
  for (const server of world.servers) if (server !== restarted) server.crash();
  await world.clock.run(30_000);
  expect(await gaugeOf(restarted, "autopilot.healthy")).toBe(0);
  // Their duration is 0 in a simulation.
  expect([...sums.keys()]).toEqual(
    expect.arrayContaining([
      "consul.raft.leader.dispatchLog",
      "consul.raft.rpc.appendEntries",
      "consul.raft.rpc.appendEntries.storeLogs",
      "consul.raft.rpc.installSnapshot",
      "consul.raft.rpc.processHeartbeat",
      "consul.raft.rpc.requestVote",
    ]),
  );
});

const SESSION: Session = {
  ID: "",
  Name: "",
  Node: testConfig.nodeName,
  LockDelay: 0,
  Behavior: "release",
  TTL: "10s",
  NodeChecks: null,
  ServiceChecks: null,
  Checks: null,
  CreateIndex: 0,
  ModifyIndex: 0,
};
