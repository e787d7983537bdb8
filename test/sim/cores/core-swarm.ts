/** The options of one simulation of Raft cores, selected by its seed. */
import type { SimRandom } from "../../../src/platform/sim/index.ts";
import type { ServerId } from "../../../src/raft/index.ts";
import type { ClusterOptions } from "../../../src/raft/core/testkit.ts";
import { RULES, type Rules } from "../../../src/raft/core/rules.ts";
import { pick } from "../harness/pick.ts";

/** Faults up to `advance` are relative weights of events; the last group are probabilities. */
export interface CoreSwarm {
  readonly serverCount: number;
  readonly nonvoterCount: number;
  /** Servers outside the initial configuration, which changes can add. */
  readonly unconfiguredCount: number;
  readonly lose: number;
  readonly repeat: number;
  readonly crash: number;
  readonly partition: number;
  readonly pause: number;
  readonly snapshot: number;
  readonly change: number;
  readonly transfer: number;
  readonly client: number;
  readonly sync: number;
  readonly heartbeatTimeoutMs: number;
  readonly advance: number;
  /** Maximum step of the clock. Compared with the timeouts, it determines how slow messages are. */
  readonly advanceMaxMs: number;
  /** Clock rates are between 1 - drift and 1 + drift. */
  readonly drift: number;
  readonly preVoteRatio: number;
  readonly batchEntriesMax: number;
  readonly keyCount: number;
  readonly clientCount: number;
  /**
   * Isolates a new leader soon after its election and reconnects the previous one: each then has
   * entries that the other lacks (Raft paper, figure 8; thesis, erratum of 2015).
   */
  readonly isolateNewLeader: number;
  /** Lets such a leader start with a configuration change. */
  readonly changeMembersFirst: number;
  /**
   * Cuts the link between a leader and another server after a commit, so that this server campaigns
   * repeatedly.
   */
  readonly cutLeaderLink: number;
  /**
   * Isolates the leader when another server campaigns, completes the election and a write without
   * any time passing, then reads from the old leader.
   */
  readonly contestElection: number;
  /**
   * Isolates a new leader before its first message and restarts all others: a lost vote would allow
   * a second leader in the term.
   */
  readonly restartVoters: number;
  /** Crashes all servers at once right after a commit. */
  readonly powerCut: number;
  /** Restarts a leader quickly, after any event. See core-restarts.ts. */
  readonly restartLeader: number;
  /** Restarts a follower that has lost the election of its term, after any event. */
  readonly restartRival: number;
}

export const SERVER_IDS: readonly ServerId[] = "abcdefghij".split("");

const COMMON = ["lose", "repeat", "crash", "partition", "pause", "snapshot", "change", "transfer"];

export function drawCoreSwarm(random: SimRandom): CoreSwarm {
  const main = pick(random, COMMON);
  /**
   * Draws the rate of one kind of fault. One kind is frequent, and most others are omitted, so that
   * each kind is also tested nearly alone.
   */
  const maybe = (kind: string, most: number): number => {
    if (kind === main) return most * (0.5 + 0.5 * random.float());
    return random.chance(0.3) ? random.float() * most : 0;
  };
  const swarm: CoreSwarm = {
    serverCount: random.between(1, 7),
    nonvoterCount: random.chance(0.2) ? 1 : 0,
    unconfiguredCount: random.chance(0.4) ? random.between(1, 2) : 0,
    lose: maybe("lose", 6),
    repeat: maybe("repeat", 4),
    crash: maybe("crash", 1.5),
    partition: maybe("partition", 0.6),
    pause: maybe("pause", 1.5),
    snapshot: maybe("snapshot", 1),
    change: maybe("change", 1),
    transfer: maybe("transfer", 0.8),
    client: 1 + random.float() * 8,
    sync: random.chance(0.3) ? 2 : 20,
    advance: 5 + random.float() * 20,
    heartbeatTimeoutMs: random.between(150, 1000),
    advanceMaxMs: random.between(2, 30),
    drift: maybe("drift", 0.2),
    preVoteRatio: random.chance(0.7) ? 1 : random.float(),
    batchEntriesMax: random.between(1, 8),
    keyCount: random.between(1, 3),
    clientCount: random.between(1, 6),
    isolateNewLeader: 0,
    changeMembersFirst: 0,
    cutLeaderLink: 0,
    contestElection: 0,
    restartVoters: 0,
    powerCut: 0,
    restartLeader: 0,
    restartRival: 0,
  };
  return random.chance(0.5) ? swarm : { ...swarm, ...drawLeaderChangeFaults(random) };
}

/** Selects faults around changes of the leader, for half of the seeds. */
function drawLeaderChangeFaults(random: SimRandom): Partial<CoreSwarm> {
  return {
    serverCount: random.between(3, 5),
    nonvoterCount: 0,
    lose: 0,
    repeat: 0,
    drift: 0,
    sync: 20,
    heartbeatTimeoutMs: random.between(150, 300),
    advanceMaxMs: random.between(5, 20),
    batchEntriesMax: random.chance(0.6) ? 1 : random.between(2, 8),
    keyCount: 1,
    isolateNewLeader: random.chance(0.5) ? random.float() : 0,
    changeMembersFirst: random.chance(0.5) ? random.float() : 0,
    cutLeaderLink: random.chance(0.5) ? 0.2 * random.float() : 0,
    // Frequent writes prevent elections: other candidates lack the newest entries.
    client: random.chance(0.5) ? 0.1 : 1 + 8 * random.float(),
    contestElection: random.chance(0.5) ? random.float() : 0,
    restartVoters: random.chance(0.3) ? random.float() : 0,
    powerCut: random.chance(0.3) ? 0.05 * random.float() : 0,
  };
}

/** Selects quick restarts, in addition to the random faults of any other run. */
export function drawRestartSwarm(random: SimRandom): CoreSwarm {
  return {
    ...drawCoreSwarm(random),
    serverCount: pick(random, [2, 3, 3, 3, 4, 5]),
    heartbeatTimeoutMs: random.between(150, 300),
    advanceMaxMs: random.between(2, 15),
    keyCount: 1,
    isolateNewLeader: 0,
    restartVoters: 0,
    powerCut: 0,
    cutLeaderLink: random.chance(0.5) ? 0.1 * random.float() : 0,
    restartLeader: 0.001 + 0.005 * random.float(),
    restartRival: random.chance(0.5) ? 0.01 * random.float() : 0,
  };
}

export function coreClusterOptions(
  random: SimRandom,
  swarm: CoreSwarm,
  rules: Partial<Rules>,
): ClusterOptions {
  const { heartbeatTimeoutMs, batchEntriesMax } = swarm;
  const withoutPreVote = new Set(SERVER_IDS.filter(() => !random.chance(swarm.preVoteRatio)));
  return {
    rules: { ...RULES, ...rules },
    supportsPreVote: (id) => !withoutPreVote.has(id),
    reportsConflicts: random.chance(0.5),
    batchEntriesMax,
    inflightMax: random.between(1, 8),
    recentBytesMax: random.chance(0.3) ? 0 : 1_000_000,
    trailingLogs: random.between(0, 20),
    heartbeatTimeoutMs,
    electionTimeoutMs: heartbeatTimeoutMs,
    leaseTimeoutMs: heartbeatTimeoutMs * (0.3 + 0.5 * random.float()),
  };
}
