/**
 * Measures how fast gossip spreads and detects failures in simulated pools: medians of the seeds,
 * and sums for counts. Takes minutes. Run `npm run build` first.
 *
 *     npx node scripts/sim/gossip-figures.ts [REPORT…]
 *
 * The reports are `pools`, `large`, `join`, `slow` and `stalls`, by default all. Environment
 * variables select the runs: `MEMBERS=100,1000 SEEDS=1,2,3 LOSS=0,0.05,0.3 OF=join,event,death`.
 * With 10,000 members, put `--max-old-space-size=16000` before the name of this file.
 */
import {
  retransmitLimit,
  TransmitQueue,
  type Gossip,
  type GossipDelegate,
  type GossipMember,
} from "../../dist/gossip/index.js";
import { noLogger } from "../../dist/platform/index.js";
import {
  LIFEGUARD_ONLY,
  NEVER,
  noopDelegate,
  PORT,
  SIM_PROFILE,
  SimCluster,
  SWIM_ONLY,
  type MemberNotification,
  type SimNode,
} from "../../dist/gossip/testkit.js";
import { nonEmpty, required } from "../required.ts";
import {
  joinInTree,
  LATENCY,
  median,
  MINUTE_MS,
  nodeAt,
  printTitle,
  startJoinedPool,
  type PoolOptions,
} from "./gossip-pool.ts";

// Larger buffer pools save a third of the time, as most packets are short-lived.
Buffer.poolSize = 1_048_576;

const SEEDS = (process.env.SEEDS ?? "1,2,3").split(",");
const MEMBERS = (process.env.MEMBERS ?? "100,1000").split(",").map(Number);
const LOSS = (process.env.LOSS ?? "0,0.05,0.3").split(",").map(Number);
const PROFILES = {
  SWIM: { ...SIM_PROFILE, ...SWIM_ONLY },
  Lifeguard: { ...SIM_PROFILE, ...LIFEGUARD_ONLY },
  Rollcall: SIM_PROFILE,
};

/** Clusters of at least this size log their progress. */
const SLOW_MEMBERS = 2000;
type EventDelegates = ReturnType<typeof createEventDelegates>;
type Measure = (cluster: SimCluster, events: EventDelegates) => Promise<number[]>;

const MEASURES: Record<string, Measure> = {
  join: measureJoin,
  event: measureEvent,
  death: measureLargeDeath,
};
const OF = (process.env.OF ?? Object.keys(MEASURES).join()).split(",");

const REPORTS = { pools, large, join, slow, stalls };
const selected = process.argv.slice(2);
for (const [name, report] of Object.entries(REPORTS)) {
  if (selected.length === 0 || selected.includes(name)) await report();
}

/**
 * For each loss ratio, in one cluster: the time until an update of one member has reached 50 %, 99
 * % and all of the others; then the time from a kill until the first, half and all members know of
 * it.
 */
async function pools() {
  const spread = "update at 50 % | at 99 % | at all | formula, 99 %";
  printTitle(
    "spread of an update, and detection of a killed member",
    SEEDS,
    `members | loss | ${spread} | first knows | half know | all know | false deaths`,
  );
  for (const members of MEMBERS) {
    const runs = LOSS.map((lossRatio) => ({ lossRatio, rows: new Array<number[]>() }));
    for (const seed of SEEDS) {
      const cluster = await startJoinedPool({ members, seed });
      for (const { lossRatio, rows } of runs) {
        cluster.world.network.links.everywhere({ latency: LATENCY, lossRatio });
        const updateTimes = await measureUpdate(cluster, lossRatio);
        rows.push([...updateTimes, ...(await measureDeath(cluster))]);
      }
      await cluster[Symbol.asyncDispose]();
    }
    for (const { lossRatio, rows } of runs) print(members, lossRatio, rows, "count");
  }
}

async function measureUpdate(cluster: SimCluster, lossRatio: number) {
  const { name, gossip } = nodeAt(cluster, 0);
  const before = gossip.local.incarnation;
  gossip.updateMeta({ timeoutMs: 10 * MINUTE_MS, signal: NEVER }).catch(() => {});
  const isUpdated = ({ gossip: other }: SimNode) => (other.member(name)?.incarnation ?? 0) > before;
  const startMs = cluster.nowMs;
  const times = [];
  for (const part of [0.5, 0.99, 1]) {
    await cluster.runUntil(() => shareOf(cluster, isUpdated) >= part, 10 * MINUTE_MS);
    times.push(cluster.nowMs - startMs);
  }
  return [...times, expectedSpreadMs(cluster.nodes.length, lossRatio, 0.99)];
}

async function measureDeath(cluster: SimCluster, parts = [Number.MIN_VALUE, 0.5, 1]) {
  cluster.notifications.length = 0;
  const killed = nodeAt(cluster, -1);
  const startMs = cluster.nowMs;
  await cluster.kill(killed);
  const isInformed = ({ gossip }: SimNode) =>
    !["alive", "suspect"].includes(gossip.member(killed.name)?.state ?? "dead");
  const isFalse = ({ event, member }: MemberNotification) =>
    event === "dead" && member !== killed.name;
  const falseDeaths = () => cluster.notifications.filter(isFalse).length;
  const times = [];
  for (const part of parts) {
    await cluster.runUntil(() => {
      const share = shareOf(cluster, isInformed);
      logProgress(cluster, startMs, () => `${share} know, ${falseDeaths()} false deaths`);
      return share >= part;
    }, 20 * MINUTE_MS);
    times.push(cluster.nowMs - startMs);
    logResult(cluster, `death at ${part}`, cluster.nowMs - startMs);
  }
  return [...times, falseDeaths()];
}

function measureLargeDeath(cluster: SimCluster) {
  return measureDeath(cluster, [Number.MIN_VALUE, 0.99, 1]);
}

function shareOf(cluster: SimCluster, condition: (node: SimNode) => unknown) {
  return countOf(cluster.nodes, condition) / cluster.nodes.length;
}

function countOf(nodes: readonly SimNode[], condition: (node: SimNode) => unknown) {
  return nodes.filter(condition).length;
}

/**
 * For each loss ratio: the time until 99 % and all members know of a join, an event or a death.
 * Each measurement uses a new cluster with complete member lists. A simulated second of a large
 * cluster with much loss takes minutes, so intermediate results are logged to stderr, in ms. `OF`
 * selects the measurements.
 */
async function large() {
  printTitle(
    "spread of a join, an event and a death",
    SEEDS,
    "members | loss | join at 99 % | at all | event at 99 % | at all | first knows | 99 % know | all know | false deaths",
  );
  for (const members of MEMBERS) {
    for (const lossRatio of LOSS) {
      const rows = [];
      for (const seed of SEEDS) {
        const row = [];
        for (const of of OF) {
          const { cluster, events } = await startConvergedPool({ members, seed });
          cluster.world.network.links.everywhere({ latency: LATENCY, lossRatio });
          row.push(...(await required(MEASURES[of], `the measurement ${of}`)(cluster, events)));
          await cluster[Symbol.asyncDispose]();
        }
        rows.push(row);
      }
      print(members, lossRatio, rows, OF.at(-1) === "death" ? "count" : "duration");
    }
  }
}

async function startConvergedPool({ members, seed }: PoolOptions) {
  const events = createEventDelegates(members);
  const options = (observer: string) => {
    const onLeave = ({ name: member }: GossipMember) =>
      cluster.notifications.push({ atMs: cluster.nowMs, observer, event: "dead", member });
    return { delegate: events.delegateOf(observer, onLeave) };
  };

  const cluster: SimCluster = new SimCluster({ seed, options });
  cluster.world.network.links.everywhere({ latency: LATENCY });
  await cluster.startConverged(members);
  // Waits until the members have sent their own alive messages.
  await cluster.advance(5000, 10);
  for (const { name, gossip } of cluster.nodes) events.gossips.set(name, gossip);
  return { cluster, events };
}

async function measureJoin(cluster: SimCluster) {
  const others = [...cluster.nodes];
  const { host } = nodeAt(cluster, 0);
  const startMs = cluster.nowMs;
  const { name, gossip } = await cluster.startNode(`n${others.length}`);
  const tryToJoin = (): Promise<unknown> =>
    gossip.join([`${host}:${PORT}`], { signal: NEVER }).catch(tryToJoin);
  void tryToJoin();
  return measureShares(cluster, startMs, () => {
    return countOf(others, ({ gossip: other }) => other.member(name)) / others.length;
  });
}

async function measureEvent(cluster: SimCluster, events: EventDelegates) {
  const startMs = cluster.nowMs;
  events.fire(nodeAt(cluster, 0).name);
  return measureShares(cluster, startMs, () => events.received.size / cluster.nodes.length);
}

async function measureShares(cluster: SimCluster, startMs: number, share: () => number) {
  const times = [];
  for (const part of [0.99, 1]) {
    await cluster.runUntil(() => {
      const now = share();
      logProgress(cluster, startMs, () => `${now} know`);
      return now >= part;
    }, 10 * MINUTE_MS);
    times.push(cluster.nowMs - startMs);
    logResult(cluster, `at ${part}`, cluster.nowMs - startMs);
  }
  return times;
}

/** Logs an intermediate result of a large cluster. */
function logResult({ nodes }: SimCluster, event: string, ms: number) {
  if (nodes.length >= SLOW_MEMBERS) console.error(`  ${event}: ${ms} ms`);
}

/** Logs the progress of a large cluster once per simulated second. */
function logProgress({ nodes, nowMs }: SimCluster, startMs: number, text: () => string) {
  const ms = nowMs - startMs;
  if (nodes.length < SLOW_MEMBERS || ms % 1000 !== 0) return;
  const heapMiB = Math.round(process.memoryUsage().heapUsed / 2 ** 20);
  const cpuS = Math.round(process.cpuUsage().user / 1e6);
  console.error(`  ${ms} ms: ${text()}; ${heapMiB} MiB, ${cpuS} s of CPU`);
}

/**
 * A minimal delegate that spreads events: each node forwards an event when it receives it first.
 */
function createEventDelegates(members: number) {
  const received = new Set<string>();
  let latest = 0;
  const queues = new Map<string, TransmitQueue>();
  const gossips = new Map<string, Gossip>();
  const transmitLimit = retransmitLimit(SIM_PROFILE.retransmitMult, members);
  const receive = (name: string, bytes: Uint8Array) => {
    if (bytes[0] !== latest || received.has(name)) return;
    received.add(name);
    queues.get(name)?.add(bytes);
    gossips.get(name)?.broadcastSoon();
  };
  return {
    received,
    gossips,
    fire: (name: string) => {
      latest += 1;
      received.clear();
      // Similar in size to a Serf event with a short payload.
      receive(name, new Uint8Array(40).fill(latest));
    },
    delegateOf: (name: string, onLeave: GossipDelegate["onLeave"]) => {
      const queue = new TransmitQueue({ maxMessages: 1 });
      queues.set(name, queue);
      return noopDelegate({
        onUserMessage: (bytes) => receive(name, bytes),
        broadcasts: (overheadBytes, limitBytes) => {
          return queue.take({ overheadBytes, limitBytes, transmitLimit });
        },
        onLeave,
      });
    },
  };
}

/** Time from the simultaneous join of all nodes until all member lists are complete. */
async function join() {
  printTitle(
    "all join at once",
    SEEDS,
    "members | loss | 99.9 % of all views | all views | real time, s",
  );
  for (const members of MEMBERS) {
    for (const lossRatio of LOSS) {
      const rows = [];
      for (const seed of SEEDS) {
        const startedAt = performance.now();
        const cluster = new SimCluster({ seed });
        cluster.world.network.links.everywhere({ latency: LATENCY, lossRatio });
        await cluster.start(members);
        joinInTree(cluster);
        const seen = () => cluster.nodes.reduce((sum, { gossip }) => sum + gossip.aliveCount, 0);
        const row = [];
        for (const part of [0.999, 1]) {
          await cluster.runUntil(() => seen() >= part * members * members, 60 * MINUTE_MS, {
            stepMs: 100,
          });
          row.push(cluster.nowMs);
        }
        row.push(performance.now() - startedAt);
        rows.push(row);
        await cluster[Symbol.asyncDispose]();
      }
      print(members, lossRatio, rows);
    }
  }
}

/**
 * Members that receive everything ten seconds late for three minutes: how many healthy ones are
 * marked dead, and by which nodes.
 */
async function slow() {
  printTitle(
    "slow members among 128, for three minutes",
    SEEDS,
    "slow | protocol | false deaths | of these on healthy members",
  );
  for (const slowCount of [1, 4, 8]) {
    for (const [name, profile] of Object.entries(PROFILES)) {
      let all = 0;
      let atHealthy = 0;
      for (const seed of SEEDS) {
        const cluster = await startJoinedPool({ members: 128, seed, profile });
        const slowNodes = cluster.nodes.slice(0, slowCount);
        const hosts = new Set(slowNodes.map(({ host }) => host));
        const names = new Set(slowNodes.map((node) => node.name));
        cluster.notifications.length = 0;
        cluster.world.network.links.fault(({ from, to }) => {
          return hosts.has(to) && from !== to ? { delayMs: 10_000 } : "pass";
        });
        await cluster.advance(3 * MINUTE_MS, 10);
        const falseDeaths = cluster.notifications.filter(
          ({ event, member }) => event === "dead" && !names.has(member),
        );
        all += falseDeaths.length;
        atHealthy += falseDeaths.filter(({ observer }) => !names.has(observer)).length;
        await cluster[Symbol.asyncDispose]();
      }
      console.log(`${slowCount} | ${name} | ${all} | ${atHealthy}`);
    }
  }
}

/** One of twenty members is blocked repeatedly. */
async function stalls() {
  printTitle(
    "sixty stalls of five seconds",
    SEEDS,
    "loss | protocol | suspicions by the stalled member | false deaths",
  );
  for (const lossRatio of LOSS) {
    for (const [name, profile] of Object.entries(PROFILES)) {
      let suspicions = 0;
      let deaths = 0;
      for (const seed of SEEDS) {
        const info = (line: string) => {
          if (line.includes("has failed")) suspicions += 1;
        };
        const options = (member: string) =>
          member === "n4" ? { logger: { ...noLogger, info } } : {};
        const cluster = await startJoinedPool({ members: 20, seed, profile, options, lossRatio });
        cluster.notifications.length = 0;
        const random = cluster.world.random.fork("pauses");
        for (let round = 0; round < 60; round += 1) {
          const stall = nodeAt(cluster, 4).loop.stall();
          await cluster.advance(5000, 10);
          stall[Symbol.dispose]();
          await cluster.advance(random.between(0, 3000), 10);
        }
        deaths += cluster.notifications.filter(
          ({ event, member }) => event === "dead" && member !== "n4",
        ).length;
        await cluster[Symbol.asyncDispose]();
      }
      console.log(`${lossRatio * 100} % | ${name} | ${suspicions} | ${deaths}`);
    }
  }
}

/** Serf's convergence simulator: a logistic curve over gossip rounds, solved for the time. */
function expectedSpreadMs(members: number, lossRatio: number, share: number) {
  const { gossipNodes, gossipIntervalMs } = SIM_PROFILE;
  const contacts = gossipNodes * (1 - lossRatio);
  const rounds = Math.log((members + 1) / (1 / share - 1)) / contacts;
  return rounds * gossipIntervalMs;
}

/** @param rows one per seed; durations in ms, except the last column if it is a count */
function print(
  members: number,
  lossRatio: number,
  rows: readonly number[][],
  last: "duration" | "count" = "duration",
) {
  const columns = nonEmpty(rows)[0].map((_, i) => rows.map((row) => row[i] ?? NaN));
  const shown = columns.map((values, i) => {
    const middle = median(values);
    const isCount = last === "count" && i === columns.length - 1;
    return isCount ? String(middle) : `${(middle / 1000).toFixed(1)} s`;
  });
  console.log(`${members} | ${lossRatio * 100} % | ${shown.join(" | ")}`);
}
