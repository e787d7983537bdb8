/**
 * Simulations of whole clusters in virtual time. Each scenario runs with several seeds; `SEED=41`
 * runs only that one. scripts/sim/gossip-figures.ts measures larger clusters.
 *
 * @module-tag simulation
 * @module-tag extended
 */
import { describe, expect, test } from "vitest";
import { noLogger } from "../platform/index.ts";
import { LAN_PROFILE, type GossipProfile } from "./gossip-options.ts";
import {
  hostAt,
  LIFEGUARD_ONLY,
  NEVER,
  PORT,
  SIM_PROFILE,
  SimCluster,
  SWIM_ONLY,
  type ClusterOptions,
  type MemberNotification,
} from "./testkit.ts";

const SEEDS: readonly string[] = (process.env["SEED"] ?? "1,2").split(",");
const LAN_LATENCY = { kind: "uniform", minMs: 0.2, maxMs: 2 } as const;

async function pool(
  size: number,
  seed: string,
  options: Omit<ClusterOptions, "seed"> = {},
): Promise<SimCluster> {
  const cluster = new SimCluster({ seed, ...options });
  cluster.world.network.links.everywhere({ latency: LAN_LATENCY });
  await cluster.start(size);
  await cluster.joinAll();
  await waitUntilConverged(cluster);
  cluster.notifications.length = 0;
  return cluster;
}

/**
 * Waits until all nodes have complete member lists. Push/pulls add the few updates that gossip
 * misses.
 */
async function waitUntilConverged(cluster: SimCluster, limitMs = 400_000): Promise<number> {
  const tookMs = await cluster.runUntil(() => cluster.isConverged, limitMs);
  expect(cluster.findWrongViews()).toEqual([]);
  return tookMs ?? limitMs;
}

function formatDeaths(notifications: readonly MemberNotification[]): string[] {
  return notifications
    .filter(({ event }) => event === "dead")
    .map(({ observer, member }) => `${observer}: ${member}`);
}

describe.each(SEEDS)("seed %s", (seed) => {
  test.each([
    [100, 0],
    [100, 0.05],
    [40, 0.3],
  ])("%d members, loss %d: detects a failure without false positives", async (size, lossRatio) => {
    await using cluster = await pool(size, seed);
    using _loss = cluster.world.network.links.everywhere({ latency: LAN_LATENCY, lossRatio });
    await cluster.advance(20_000);
    expect(formatDeaths(cluster.notifications)).toEqual([]);
    const victim = cluster.nodes[17]!;
    await cluster.kill(victim);
    const tookMs = await waitUntilConverged(cluster);
    expect(new Set(cluster.notifications.map(({ member }) => member))).toEqual(
      new Set([victim.name]),
    );
    // Duration: probe, suspicion timeout of 6.4 to 48 s, and the spread of the result.
    expect(tookMs).toBeGreaterThan(6400);
    expect(tookMs).toBeLessThan(70_000);
  });

  test("an update reaches 100 members within its transmit limit", async () => {
    await using cluster = await pool(100, seed);
    const { gossip } = cluster.nodes[5]!;
    const before = gossip.local.incarnation;
    const updating = gossip.updateMeta({ timeoutMs: 60_000 });
    const countUpdated = () =>
      cluster.nodes.filter(({ gossip }) => gossip.member("n5")!.incarnation > before).length;
    const tookMs = await cluster.runUntil(() => countUpdated() === 100, 60_000);
    await cluster.world.clock.until(updating);
    // Transmit limit 8, five rounds per second, log(100) rounds on average.
    expect(tookMs).toBeLessThan(3000);
  });

  test("suspicions that expire during a stall wait for refutations in the socket buffer", async () => {
    await using cluster = await pool(20, seed);
    const { links } = cluster.world.network;
    const [blocked, suspect] = [cluster.nodes[4]!, cluster.nodes[9]!];
    // A member is marked as suspect everywhere. Its refutation arrives while the other node is
    // blocked.
    {
      using _mute = links.pause(suspect.host);
      const isSuspected = () => blocked.gossip.member(suspect.name)?.state === "suspect";
      expect(await cluster.runUntil(isSuspected, 40_000)).toBeDefined();
    }
    {
      using _block = blocked.loop.stall();
      await cluster.advance(40_000);
    }
    await cluster.advance(5000);
    expect(
      formatDeaths(cluster.notifications).filter((line) => line.startsWith(`${blocked.name}:`)),
    ).toEqual([]);
    expect(blocked.gossip.member(suspect.name)?.state).toBe("alive");
  });

  test("partitioned halves mark each other dead, and recover after a join", async () => {
    await using cluster = await pool(30, seed);
    const hosts = cluster.nodes.map(({ host }) => host);
    {
      using _split = cluster.world.network.links.partition(hosts.slice(0, 15), hosts.slice(15));
      await cluster.advance(60_000);
      // Check that the partition was effective.
      expect(cluster.nodes.map(({ gossip }) => gossip.aliveCount)).toEqual(Array(30).fill(15));
    }
    // After gossip to dead members has ended, only a join heals the partition.
    const rejoin = cluster.nodes[0]!.gossip.join([hosts[20]!], { signal: NEVER });
    await cluster.world.clock.until(rejoin);
    await waitUntilConverged(cluster);
  });

  test("a short partition heals without a join", async () => {
    await using cluster = await pool(30, seed);
    const hosts = cluster.nodes.map(({ host }) => host);
    {
      using _split = cluster.world.network.links.partition(hosts.slice(0, 15), hosts.slice(15));
      const isSplit = () => cluster.nodes.every(({ gossip }) => gossip.aliveCount <= 15);
      expect(await cluster.runUntil(isSplit, 60_000)).toBeDefined();
    }
    await waitUntilConverged(cluster);
  });

  test("a member whose packets are all lost is detected, and recovers", async () => {
    await using cluster = await pool(20, seed);
    const [muted, ...others] = cluster.nodes;
    const rest = others.map(({ host }) => host);
    {
      using _cut = cluster.world.network.links.cut([muted!.host], rest);
      await cluster.advance(60_000);
      // Its acks are lost, so the others mark it as dead. It still receives their messages, so it
      // must refute this and mark them as alive after the fault.
      expect(others.every(({ gossip }) => gossip.member(muted!.name)?.state !== "alive")).toBe(
        true,
      );
    }
    await cluster.world.clock.until(muted!.gossip.join([rest[0]!], { signal: NEVER }));
    await waitUntilConverged(cluster);
  });

  test("indirect pings compensate for a link that fails in one direction", async () => {
    await using cluster = await pool(20, seed);
    const [a, b] = cluster.nodes;
    using _cut = cluster.world.network.links.fault(({ kind, from, to }) => {
      return kind === "datagram" && from === a!.host && to === b!.host ? "drop" : "pass";
    });
    await cluster.advance(120_000);
    expect(formatDeaths(cluster.notifications)).toEqual([]);
  });

  test("all members restart at once and rejoin under their old names", async () => {
    await using cluster = await pool(20, seed);
    const old = [...cluster.nodes];
    for (const node of old) await cluster.kill(node);
    for (const { name, host } of old) await cluster.startNode(name, host);
    await cluster.joinAll();
    await waitUntilConverged(cluster);
  });

  test("restarted members refute messages about their previous run", async () => {
    await using cluster = await pool(20, seed);
    for (const node of cluster.nodes.slice(10)) {
      await cluster.kill(node);
      const again = await cluster.startNode(node.name, node.host);
      await cluster.world.clock.until(again.gossip.join([hostAt(0)], { signal: NEVER }));
    }
    await waitUntilConverged(cluster);
    await cluster.advance(60_000);
    expect(cluster.findWrongViews()).toEqual([]);
  });

  test("a name conflict is reported, and the first member is kept", async () => {
    await using cluster = await pool(10, seed);
    const twin = await cluster.startNode("n3", "10.7.0.1");
    const joining = twin.gossip.join([`${hostAt(0)}:${PORT}`], { signal: NEVER });
    await cluster.world.clock.until(joining);
    await cluster.advance(5000);
    const conflicts = cluster.notifications.filter(
      ({ event, member }) => event === "conflict" && member === "n3",
    );
    expect(new Set(conflicts.map(({ observer }) => observer)).size).toBeGreaterThan(5);
    const others = cluster.nodes.filter(({ name }) => name !== "n3");
    const addresses = others.map(({ gossip }) => Buffer.from(gossip.member("n3")!.addr).join("."));
    expect(new Set(addresses)).toEqual(new Set([hostAt(3)]));
  });
});

// One node receives everything ten seconds late, sees no acks in time, and spreads false
// suspicions.
test("Lifeguard avoids most false deaths caused by one slow member", async () => {
  const falseDeaths = async (profile: GossipProfile): Promise<number> => {
    await using cluster = await pool(32, "slow", { profile });
    const slow = cluster.nodes[0]!;
    cluster.world.network.links.fault(({ from, to }) => {
      return to === slow.host && from !== to ? { delayMs: 10_000 } : "pass";
    });
    await cluster.advance(120_000, 10);
    return cluster.notifications.filter(
      ({ event, member }) => event === "dead" && member !== slow.name,
    ).length;
  };
  const swim = await falseDeaths({ ...SIM_PROFILE, ...SWIM_ONLY });
  const lifeguard = await falseDeaths(SIM_PROFILE);
  expect(swim).toBeGreaterThan(50);
  expect(lifeguard).toBeLessThan(swim / 20);
});

// 40 stalls of five seconds, with packet loss, so that some probes are still running.
test("a stalled node suspects no member, because it measures event loop lag", async () => {
  const runWithStalls = async (profile: GossipProfile, seed: string) => {
    let suspicions = 0;
    const info = (line: string): void => {
      if (line.includes("has failed")) suspicions += 1;
    };
    const stalledName = "n4";
    const options = (name: string) =>
      name === stalledName ? { logger: { ...noLogger, info } } : {};
    await using cluster = await pool(20, seed, { profile, options });
    using _loss = cluster.world.network.links.everywhere({ latency: LAN_LATENCY, lossRatio: 0.05 });
    const node = cluster.nodes.find(({ name }) => name === stalledName)!;
    const random = cluster.world.random.fork("pauses");
    let healthScore = 0;
    for (let round = 0; round < 40; round += 1) {
      {
        using _stall = node.loop.stall();
        await cluster.advance(5000, 10);
      }
      healthScore = Math.max(healthScore, node.gossip.healthScore);
      await cluster.advance(random.between(0, 3000), 10);
    }
    await cluster.advance(20_000, 10);
    expect(cluster.findWrongViews()).toEqual([]);
    const dead = cluster.notifications.filter(
      ({ event, member }) => event === "dead" && member !== stalledName,
    );
    return { suspicions, healthScore, deaths: dead.length };
  };
  // Without the measurement, some seeds have no suspicion either.
  let suspicionsWithout = 0;
  for (const seed of ["stalls", "a", "b", "c", "d"]) {
    const result = await runWithStalls(SIM_PROFILE, seed);
    expect(result).toEqual({ suspicions: 0, healthScore: 7, deaths: 0 });
    const without = await runWithStalls({ ...SIM_PROFILE, ...LIFEGUARD_ONLY }, seed);
    suspicionsWithout = without.suspicions;
    if (suspicionsWithout > 0) break;
  }
  expect(suspicionsWithout).toBeGreaterThan(0);
});

test("the same seed reproduces the run exactly", async () => {
  const hashes = [];
  for (let run = 0; run < 2; run += 1) {
    await using cluster = await pool(20, "twice", { profile: LAN_PROFILE });
    using _loss = cluster.world.network.links.everywhere({ latency: LAN_LATENCY, lossRatio: 0.1 });
    await cluster.kill(cluster.nodes[3]!);
    await cluster.advance(30_000);
    hashes.push(cluster.world.network.links.traceHash);
  }
  expect(hashes[0]).toBe(hashes[1]);
});
