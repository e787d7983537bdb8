/** @module-tag extended */
import { expect, test, vi } from "vitest";
import type { Observation } from "../../../src/agent/notify/open-problems.ts";
import { Receiver } from "../../../src/agent/notify/receiver.ts";
import type { ClusterVerdict } from "../../../src/status/index.ts";
import { ServerNotifications } from "../../../src/server/reports/notifications.ts";
import { testSeeds } from "../harness/seed-tests.ts";
import { runNotifications, type NotifyCounts } from "./notifications-run.ts";
import { startNotifiedCluster, type NotifiedCluster } from "./notified-cluster.ts";

async function runSeeds({ from = 1, count = 100 }): Promise<NotifyCounts> {
  const counts: NotifyCounts = {};
  for (let seed = from; seed < from + count; seed += 1) await runNotifications(seed, counts);
  return counts;
}

testSeeds(
  "each lasting problem is reported, and none ends while it lasts",
  { fixed: 2, random: 100 },
  async (range) => {
    const counts = await runSeeds(range);
    if (range.count < 20) return;
    process.stdout.write(`${JSON.stringify(counts)}\n`);
    // Runs without problems, or without their ends, would pass the checks.
    expect(counts["lasting services"]).toBeGreaterThan(range.count / 2);
    expect(counts["resolved problems"]).toBeGreaterThan(range.count / 2);
    expect(counts["problems known at a heartbeat"]).toBeGreaterThan(range.count / 2);
  },
);

test(
  "a server that sees again calls no heartbeat before it has caught up",
  { tags: "nightly" },
  async () => {
    // The seed cuts the sender off in one direction, while `cart` fails.
    await runNotifications(6, {});
  },
);

test(
  "an instance that returns just before a message counts as resolved",
  { tags: "nightly" },
  async () => {
    await runNotifications(201, {});
  },
);

/** Replaces each observation that a receiver gets with those that `change` returns. */
function changeObservations(change: (given: Observation, to: Receiver) => readonly Observation[]) {
  const observe = Reflect.get(Receiver.prototype, "observe");
  return vi.spyOn(Receiver.prototype, "observe").mockImplementation(function (
    this: Receiver,
    given,
  ) {
    for (const observation of change(given, this)) observe.call(this, observation);
  });
}

const HEALTHY: ClusterVerdict = { topics: [], outcomeOf: (text) => ({ kind: "resolved", text }) };

test(
  "finds a sender that takes an unknown topic for a healthy one",
  { tags: "nightly" },
  async () => {
    using _mutant = changeObservations(({ verdict, atMs }) => {
      const known = verdict.topics.filter(({ IsUnknown }) => !IsUnknown);
      // It still reports the unknown topics, so only the false end of a problem can give it away.
      const topics = verdict.topics.map((topic) => {
        const Problems = topic.Problems.filter(({ Status }) => Status === "unknown");
        return known.includes(topic) ? topic : { ...topic, Problems };
      });
      const isListed = (id: string) => known.some(({ Name }) => id.startsWith(Name.toLowerCase()));
      const outcomeOf = (id: string) => (isListed(id) ? verdict : HEALTHY).outcomeOf(id);
      return [{ verdict: { topics, outcomeOf }, atMs }];
    });
    await expect(runSeeds({})).rejects.toThrow("is reported as resolved while it lasts");
  },
);

test("finds a new sender that begins by calling all healthy", { tags: "nightly" }, async () => {
  const started = new WeakSet<Receiver>();
  using _mutant = changeObservations((given, receiver) => {
    if (started.has(receiver)) return [given];
    started.add(receiver);
    return [given.atMs - 15_000, given.atMs].map((atMs) => ({ verdict: HEALTHY, atMs }));
  });
  await expect(runSeeds({})).rejects.toThrow('says "no open problems" while');
});

test("finds a sender that gives up after a failed delivery", { tags: "nightly" }, async () => {
  using _mutant = changeObservations((given, { state }) => (state.FailureCount > 0 ? [] : [given]));
  await expect(runSeeds({})).rejects.toThrow(/is not reported|wrong number of problems/);
});

test("finds servers that never take over", { tags: "nightly" }, async () => {
  using _mutant = changeObservations((given) => {
    const summary = given.verdict.topics.find(({ Name }) => Name === "Notifications")?.Summary;
    return summary?.startsWith("s1 sends") ? [given] : [];
  });
  await expect(runSeeds({})).rejects.toThrow("has lasted, but is not reported");
});

test("both sides of a split send, and each message names its server", async () => {
  await using cluster = await startNotifiedCluster("split");
  await cluster.clock.run(60_000);
  using _cut = cluster.world.network.links.partition(["10.0.0.1"], ["10.0.0.2", "10.0.0.3"]);
  await cluster.clock.run(60_000);
  const texts = cluster.deliveries.map(({ Text }) => Text);
  expect(texts).toContainEqual(expect.stringMatching(/\(from s1\)\nCRITICAL Servers: No leader/));
  expect(texts).toContainEqual(expect.stringMatching(/\(from s2\)\nCRITICAL s1 is unreachable/));
});

/** Drops the traffic of the RPC port between s1 and the other servers, but leaves gossip open. */
const cutRpcOfSender = ({ world }: NotifiedCluster): Disposable =>
  world.network.links.partition(["10.0.0.1"], ["10.0.0.2", "10.0.0.3"], 8300);

test("a server that sees takes over from a sender that has lost the leader", async () => {
  await using cluster = await startNotifiedCluster("blind sender");
  const { clock, servers, deliveries, heartbeats } = cluster;
  await clock.run(55_000);
  const cut = cutRpcOfSender(cluster);
  await clock.run(20_000);
  const Check = { Name: "ready", ServiceID: "shop", Status: "critical" };
  const shop = { Node: "a", Address: "10.0.8.1", Service: { Service: "shop" }, Check };
  expect(await clock.until(cluster.put(servers[1]!, "catalog/register", shop))).toBe(true);
  await clock.run(30_000);
  const texts = deliveries.map(({ Text }) => Text).join("\n");
  expect(texts).toMatch(/\(from s2\)\n(.*\n)*CRITICAL shop: 0 of 1/);
  expect(texts).not.toContain("No leader");
  expect(heartbeats.at(-1)?.Server).toBe("s2");

  cut[Symbol.dispose]();
  await clock.run(90_000);
  expect(deliveries.at(-1)).toMatchObject({ Server: "s1", Kind: "summary", OpenCount: 1 });
});

test("if no server sees, the sender reports the loss and the return in few lines", async () => {
  await using cluster = await startNotifiedCluster("no leader");
  const { clock, world, servers, deliveries, heartbeats } = cluster;
  await clock.run(55_000);
  const Check = { Name: "ready", ServiceID: "shop", Status: "critical" };
  const shop = { Node: "a", Address: "10.0.8.1", Service: { Service: "shop" }, Check };
  await clock.until(cluster.put(servers[1]!, "catalog/register", shop));
  await clock.run(25_000);
  const [beatCount, startAt] = [heartbeats.length, deliveries.length];
  const cuts = [cutRpcOfSender(cluster), world.network.links.cut(["10.0.0.2"], ["10.0.0.3"], 8300)];
  await clock.run(70_000);
  expect(heartbeats).toHaveLength(beatCount);

  for (const cut of cuts) cut[Symbol.dispose]();
  await clock.run(95_000);
  const lines = deliveries.slice(startAt).flatMap(({ Text }) => Text.split("\n"));
  expect(lines.filter((line) => !line.startsWith("See "))).toMatchInlineSnapshot(`
    [
      "Rollcall dc1: 8 new problems, 9 open (from s1)",
      "CRITICAL Servers: No leader, although gossip reaches 3 of 3 servers. Writes are failing",
      "UNKNOWN Services, Backups, Quota: Without a leader, the current state is unknown",
      "UNKNOWN Certificates, Disks: s2 did not report: rpc error getting client: i/o deadline reached",
      "UNKNOWN Certificates, Disks: s3 did not report: rpc error getting client: i/o timeout",
      "Rollcall dc1: 1 open problem (from s1)",
      "RESOLVED Servers: 3 servers, tolerates 1 failure, after 2 min",
      "RESOLVED Services, Backups, Certificates, Quota, Disks: visible again, after 2 min",
    ]
  `);
  expect(heartbeats.length).toBeGreaterThan(beatCount);
});

test("the heartbeat stops if a server that claims to send is silent", async () => {
  await using cluster = await startNotifiedCluster("silenced");
  await cluster.clock.run(130_000);
  expect(cluster.heartbeats).toHaveLength(2);
  // This is what forged gossip achieves: each server takes another one for the sender.
  using _forged = vi.spyOn(ServerNotifications.prototype, "isChosen", "get").mockReturnValue(false);
  await cluster.clock.run(65_000);
  expect(cluster.heartbeats).toHaveLength(2);
});

/**
 * Deploys two services. Each new instance is critical until its first check. `shop` replaces its
 * instances one after the other, and `mail` stops its only instance before it starts the new one.
 */
async function deploy({ clock, servers, put }: NotifiedCluster, release: number): Promise<void> {
  const instances = [
    ...servers.map((server) => [server, "shop"] as const),
    [servers[0]!, "mail"] as const,
  ];
  for (const [server, Name] of instances) {
    const write = (path: string, body?: object) => clock.until(put(server, `agent/${path}`, body));
    const stopOld = () => write(`service/deregister/${Name}-${release - 1}`);
    const ID = `${Name}-${release}`;
    if (Name === "mail") await stopOld();
    await clock.run(2000);
    expect(await write("service/register", { ID, Name, Check: { TTL: "48h" } })).toBe(true);
    await clock.run(10_000);
    expect(await write(`check/pass/service:${ID}`)).toBe(true);
    if (Name === "shop") await stopOld();
  }
}

/** Restarts the servers as the guide to upgrades does: one at a time, with SIGTERM. */
async function restartServers({ clock, servers }: NotifiedCluster): Promise<void> {
  for (const server of servers) {
    await clock.until(server.terminate());
    await clock.run(3000);
    await clock.until(server.start());
    await clock.run(30_000);
  }
}

/** Returns the messages with a problem, for a deployment and a rolling restart in each period. */
async function problemsOfHealthyCluster(periodCount: number, periodMs: number, settings = "") {
  await using cluster = await startNotifiedCluster("healthy", settings);
  const { clock, deliveries, heartbeats } = cluster;
  await clock.run(60_000);
  for (let period = 0; period < periodCount; period += 1) {
    // The odd length moves the steps against the five seconds of the sender.
    const endMs = clock.now() + periodMs + 333;
    await deploy(cluster, period);
    await restartServers(cluster);
    await clock.run(endMs - clock.now());
  }
  // A cluster without a sender would report no problem either.
  const heartbeatTimes = heartbeats.map(({ atMs }) => atMs);
  const gaps = heartbeatTimes.slice(1).map((atMs, i) => atMs - heartbeatTimes[i]!);
  expect(Math.max(...gaps, clock.now() - heartbeatTimes.at(-1)!)).toBeLessThan(180_000);
  return deliveries.filter(({ Problems }) => Problems.length > 0).map(({ Text }) => Text);
}

test("a deployment and a rolling restart cause no problem", async () => {
  expect(await problemsOfHealthyCluster(1, 200_000)).toEqual([]);
});

test("they do cause problems for a receiver that does not wait", { tags: "nightly" }, async () => {
  const texts = await problemsOfHealthyCluster(1, 200_000, 'after = "0s"');
  expect(texts.join()).toContain("CRITICAL mail");
});

test(
  "a day with 24 of each causes no problem",
  { tags: "nightly", timeout: 1_200_000 },
  async () => {
    expect(await problemsOfHealthyCluster(24, 3_600_000)).toEqual([]);
  },
);
