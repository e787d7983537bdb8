/**
 * The options of one run, selected by its seed: size of the cluster, network, disks, clocks, and
 * kinds and frequency of faults. Each run omits most kinds of faults (swarm testing: Groce et al.,
 * ISSTA 2012), so that each kind is tested nearly alone as well as in combinations.
 */
import type { DamageScope } from "../harness/damaged-servers.ts";
import { pick } from "../harness/pick.ts";
import type { Latency, SimRandom } from "../../../src/platform/sim/index.ts";

export const FAULTS = [
  "crash",
  "partition",
  "pause",
  "slow host",
  "full disk",
  "failing disk",
  "slow disk",
  "flipped bit",
  "transfer",
  "change",
  "power cut",
] as const;
/** Faults that leave a server alive, but wrong or stalled. */
const DAMAGE_FAULTS = [
  "damaged file",
  "damaged file in an outage",
  "damaged file while a follower lags",
  "exception",
  "verdict",
  "hung disk",
  "full heap",
] as const;
/** The loss of any file or folder, up to the whole directory. Runs with damage can have them. */
export const LOSS_FAULTS = ["lost path", "lost path in an outage"] as const;
/** The kinds of faults that restore-nemesis.ts adds. */
const RESTORE_FAULTS = [
  "restore",
  "interrupted restore",
  "dead server",
  "crash with damage",
] as const;
export type FaultKind = (
  | typeof FAULTS
  | typeof DAMAGE_FAULTS
  | typeof LOSS_FAULTS
  | typeof RESTORE_FAULTS
  // No swarm draws this one. erased-logs.test.ts adds it to each of them.
  | ["purge"]
)[number];

export interface Swarm {
  readonly serverCount: number;
  readonly nonvoterCount: number;
  /** Servers outside the initial configuration, which changes can add. */
  readonly unconfiguredCount: number;
  readonly heartbeatTimeoutMs: number;
  readonly leaseTimeoutMs: number;
  readonly commitTimeoutMs: number;
  readonly latency: Latency;
  readonly lossRatio: number;
  /** Clock rates are between 1 - drift and 1 + drift. */
  readonly drift: number;
  readonly faults: readonly FaultKind[];
  /** Average time between two faults. */
  readonly faultIntervalMs: number;
  readonly clientCount: number;
  readonly keyCount: number;
  readonly thinkTimeMs: number;
  readonly trailingLogs: number;
  readonly snapshotThreshold: number;
  readonly batchEntriesMax: number;
  readonly recentBytesMax: number;
  readonly segmentMaxBytes: number;
  /** Share of the servers that support pre-vote. */
  readonly preVoteRatio: number;
  readonly faultsMs: number;
  /** Whether clients also read on followers and nonvoters. */
  readonly hasFollowerReads?: boolean;
  /** Whether the run has `RESTORE_FAULTS`. */
  readonly hasRestores?: boolean;
  /** Which servers may be damaged. Set only in runs with `DAMAGE_FAULTS` or `RESTORE_FAULTS`. */
  readonly damageScope?: DamageScope;
}

export function drawSwarm(random: SimRandom): Swarm {
  const heartbeatTimeoutMs = random.between(150, 600);
  const main = pick(random, FAULTS);
  return {
    serverCount: pick(random, [1, 2, 3, 3, 3, 3, 4, 5, 5, 7]),
    nonvoterCount: random.chance(0.2) ? 1 : 0,
    unconfiguredCount: random.chance(0.3) ? random.between(1, 2) : 0,
    heartbeatTimeoutMs,
    leaseTimeoutMs: heartbeatTimeoutMs * (0.4 + 0.4 * random.float()),
    commitTimeoutMs: random.between(5, 50),
    latency: drawLatency(random, heartbeatTimeoutMs),
    lossRatio: random.chance(0.3) ? random.float() * 0.05 : 0,
    drift: random.chance(0.3) ? random.float() * 0.15 : 0,
    faults: FAULTS.filter((kind) => kind === main || random.chance(0.25)),
    faultIntervalMs: heartbeatTimeoutMs * (0.3 + 3 * random.float()),
    clientCount: random.between(1, 5),
    keyCount: random.between(1, 3),
    thinkTimeMs: heartbeatTimeoutMs * (0.02 + 0.3 * random.float()),
    trailingLogs: random.between(0, 20),
    snapshotThreshold: random.chance(0.6) ? random.between(5, 40) : 1_000_000,
    batchEntriesMax: random.between(1, 16),
    recentBytesMax: random.chance(0.3) ? 0 : 1_000_000,
    segmentMaxBytes: random.between(500, 20_000),
    preVoteRatio: random.chance(0.7) ? 1 : random.float(),
    faultsMs: heartbeatTimeoutMs * random.between(15, 40),
  };
}

/**
 * Draws the options of a short run with several clients for each key, most of which read on
 * followers and nonvoters.
 */
export function drawReadSwarm(random: SimRandom): Swarm {
  const swarm = drawSwarm(random);
  const { heartbeatTimeoutMs } = swarm;
  return {
    ...swarm,
    hasFollowerReads: true,
    serverCount: pick(random, [1, 2, 3, 3, 3, 3, 3, 4, 5]),
    nonvoterCount: pick(random, [1, 1, 1, 2]),
    unconfiguredCount: 0,
    faults: [...new Set([...swarm.faults, pick(random, ["partition", "pause"] as const)])],
    faultIntervalMs: heartbeatTimeoutMs * (0.3 + random.float()),
    clientCount: random.between(3, 5),
    keyCount: 1,
    thinkTimeMs: heartbeatTimeoutMs * (0.02 + 0.2 * random.float()),
    faultsMs: heartbeatTimeoutMs * random.between(3, 6),
  };
}

/**
 * Draws the options of a short run with many faults. The timeouts are those of real servers, since
 * the deadline of a disk call does not depend on them.
 */
export function drawDamageSwarm(random: SimRandom): Swarm {
  const swarm = drawSwarm(random);
  const heartbeatTimeoutMs = 1000;
  const scale = heartbeatTimeoutMs / swarm.heartbeatTimeoutMs;
  const damageScope = random.chance(0.15) ? "any" : "minority";
  // The limit to a minority needs fixed voters, and does not count the flipped bits.
  const usual = swarm.faults.filter((kind) => kind !== "change" && kind !== "flipped bit");
  return {
    ...swarm,
    damageScope,
    hasFollowerReads: random.chance(0.5),
    serverCount: pick(random, damageScope === "any" ? [1, 2, 3, 3] : [3, 3, 3, 3, 3, 4, 5]),
    nonvoterCount: random.chance(0.25) ? 1 : 0,
    unconfiguredCount: 0,
    heartbeatTimeoutMs,
    leaseTimeoutMs: swarm.leaseTimeoutMs * scale,
    commitTimeoutMs: random.between(100, 200),
    latency: drawLatency(random, heartbeatTimeoutMs),
    faults: [
      ...usual,
      pick(random, ["crash", "partition"] as const),
      pick(random, DAMAGE_FAULTS.slice(0, 3)),
      ...DAMAGE_FAULTS.filter(() => random.chance(0.4)),
      ...LOSS_FAULTS.filter((kind) => random.fork(kind).chance(0.5)),
    ],
    faultIntervalMs: heartbeatTimeoutMs * (0.5 + 2 * random.float()),
    clientCount: random.between(2, 3),
    thinkTimeMs: heartbeatTimeoutMs * (0.1 + 0.2 * random.float()),
    trailingLogs: random.between(0, 10),
    snapshotThreshold: random.chance(0.75) ? random.between(3, 20) : 1_000_000,
    segmentMaxBytes: random.between(500, 10_000),
    faultsMs: heartbeatTimeoutMs * random.between(15, 30),
  };
}

/**
 * Runs like those with damage, in which backups are restored and dead servers are removed. A backup
 * replaces the only key.
 */
export function drawRestoreSwarm(random: SimRandom): Swarm {
  const swarm = drawDamageSwarm(random);
  const usual = FAULTS.filter((kind) => kind !== "change" && kind !== "flipped bit");
  return {
    ...swarm,
    hasRestores: true,
    serverCount: pick(random, [3, 3, 3, 3, 4, 5]),
    keyCount: 1,
    faults: [
      pick(random, ["interrupted restore", "interrupted restore", "dead server"] as const),
      ...RESTORE_FAULTS.filter(() => random.chance(0.7)),
      ...usual.filter(() => random.chance(0.15)),
    ],
    faultIntervalMs: swarm.heartbeatTimeoutMs * (1 + 2 * random.float()),
  };
}

function drawLatency(random: SimRandom, heartbeatTimeoutMs: number): Latency {
  const most = heartbeatTimeoutMs * 0.06;
  switch (random.between(0, 2)) {
    case 0:
      return { kind: "fixed", ms: 0.1 + random.float() * most };
    case 1:
      return { kind: "uniform", minMs: 0.1, maxMs: 0.2 + random.float() * most };
    default:
      return { kind: "tailed", minMs: 0.1, meanMs: 0.2 + random.float() * most };
  }
}
