/**
 * Deliberate bugs, as tests of the simulator. Each replaces a rule of the Raft core, or a part
 * below the core or its driver, with a faulty one; none is part of the product.
 */
import type { Disk, DiskFile } from "../../../src/platform/index.ts";
import type { SnapshotStore, StateMachine } from "../../../src/raft/index.ts";
import type { Rules } from "../../../src/raft/core/rules.ts";
import type { Write } from "../../../src/raft/core/testkit.ts";
import type { Wal, WalEntry } from "../../../src/raft/wal/index.ts";
import { runCores, runRestarts, type CoreMutation } from "../cores/core-run.ts";
import type { RegisterResult } from "../checkers/registers.ts";
import type { SeedRange } from "../harness/seed-range.ts";
import { runCluster, runDamagedCluster, runReads, runRestores } from "./cluster-run.ts";
import type { Mutation } from "./cluster-server.ts";
import type { Swarm } from "./cluster-swarm.ts";

export type Mutant = Readonly<{
  name: string;
  /**
   * The start of the range of seeds that must detect the bug. `npm run sim -- --mutants` prints the
   * seeds that save most time.
   */
  seed: number;
  /** Other violations do not count. */
  expected?: RegExp;
  /** Options under which few seeds are enough. */
  swarm?: Partial<Swarm>;
}> &
  (
    | Readonly<{ where: "cores" | "restarts"; mutation: CoreMutation }>
    | Readonly<{ where: "clusters" | "reads" | "damage" | "restores"; mutation: Mutation }>
  );
type Machine = StateMachine<RegisterResult>;

export const MUTANTS: readonly Mutant[] = [
  withRule("half of the voters are a majority", 1, {
    quorumSize: (voterCount) => Math.max(1, Math.floor(voterCount / 2)),
  }),
  withRule("nonvoters count for the majority", 9, { countsForMajority: () => true }),
  withRule("votes twice in a term", 2, { mayVoteFor: () => true }),
  withRule("votes for candidates with missing entries", 1, { isUpToDate: () => true }),
  withRule("does not compare the previous entry", 1, { matchesPrevious: () => true }),
  withRule("truncates the log at every request", 1, { conflicts: () => true }),
  withRule("commits entries that the leader has not verified", 44, {
    followerCommit: (leaderCommit, _lastVerified, lastIndex) => Math.min(leaderCommit, lastIndex),
    // The bug has no effect if the leader only sends commit indexes that the follower has verified.
    commitToSend: (commitIndex) => commitIndex,
  }),
  withRule("commits an earlier term's entry by counting", 260, { mayCommit: () => true }),
  withRule("changes members before the last change is committed", 2, {
    mayChangeConfiguration: () => true,
  }),
  withRule("changes members before an entry of its term is committed", 1967, {
    mayChangeConfiguration: (latestChange, commitIndex) => latestChange <= commitIndex,
  }),
  withRule("reads before an entry of its term is committed", 5, { knowsCommitIndex: () => true }),
  withRule("reads without confirming leadership", 1, { isRoundConfirmed: () => true }),
  withRule("the lease never expires", 18, { isLeaseValid: () => true }),
  withRule("the lease is valid after a transfer", 1, { keepsLeaseAfterTransfer: () => true }),
  withRule("votes while there is a leader", 18, { refusesVotes: () => false }),
  withRule("votes at once after a restart", 1, { refusesVotesAfterRestart: () => false }),
  withRule("a follower exempts any candidate", 18, {
    isExemptFromRefusal: (_candidate, leader) => leader !== undefined,
  }),
  {
    name: "resumes as leader after any granted pre-vote",
    seed: 1,
    where: "restarts",
    expected: /not linearizable/,
    mutation: { rules: { hasLedTerm: () => true } },
  },
  inCores("acknowledges before the sync", 57, { reports: "early" }),
  inCores("loses term and vote", 30, { persisted: losesTermAndVote }),
  inCores("loses the vote", 30, { persisted: losesVote }),
  inClusters("the log acknowledges before the sync", 69, { wal: acknowledgesEarly }),
  inClusters("the disk ignores syncs", 3, { disk: unsyncedDisk }),
  inClusters("the log loses term and vote", 10, {
    wal: (wal) => override(wal, { saveHardState: () => Promise.resolve() }),
  }),
  inClusters("applies out of order", 1, { wal: readsOutOfOrder }),
  inClusters("applies an entry twice", 1, { stateMachine: appliesTwice }),
  inClusters("a snapshot is older than its index", 1, { stateMachine: oldSnapshots }),
  inClusters("a restored snapshot does not replace the state", 1, { stateMachine: keepsState }),
  inClusters("does not truncate conflicting entries on disk", 1, {
    wal: (wal) => override(wal, { truncateFrom: () => Promise.resolve() }),
  }),
  inReads("a follower reads without waiting for its read index", 1, { hasApplied: () => true }),
  inReads("a read joins a request that is already sent", 14, { joinsSentRequest: () => true }),
  {
    ...withDamage("a snapshot is sent without a check", 13, /the state of . differs|SyntaxError/, {
      snapshots: sendsUnchecked,
    }),
    swarm: {
      faults: ["damaged file while a follower lags"],
      snapshotThreshold: 3,
      trailingLogs: 0,
    },
  },
  withDamage("a truncated log counts as never written", 14, /leads in term \d+ without entry/, {
    disk: hidesManifest,
  }),
  {
    ...withDamage("a server without its log counts as new", 1, /started without its term/, {
      disk: hidesVoters,
    }),
    swarm: { faults: ["lost path in an outage"], snapshotThreshold: 1_000_000 },
  },
  withDamage("an entry that throws is skipped", 1, /the state of . differs/, {
    stateMachine: skipsExceptions,
  }),
  {
    ...withRestores(
      "installs a snapshot after the term has changed",
      12,
      /replaces committed entry/,
      {
        mayInstallSnapshot: () => true,
      },
    ),
    swarm: { faults: ["interrupted restore"], faultIntervalMs: 4000 },
  },
  {
    ...withRestores("a damaged one of two voters refuses the other one", 41, /no leader after/, {
      hasLostEntries: () => false,
    }),
    swarm: { faults: ["dead server", "crash with damage"], serverCount: 3, faultIntervalMs: 4000 },
  },
];

/**
 * A run of bare cores is much cheaper than the others, and the rarest bug of the core needs
 * thousands of runs.
 */
export const seedsOf = ({ where, seed }: Mutant): SeedRange => ({
  from: seed,
  count: where === "cores" || where === "restarts" ? 10_000 : 500,
});

/**
 * Runs the simulation with a deliberate bug and one seed.
 *
 * @returns the violation found with that seed, if any
 */
export async function violationOf(
  { where, mutation, expected = /./, swarm = {} }: Omit<Mutant, "name" | "seed">,
  seed: number,
): Promise<string | undefined> {
  if (where === "cores") return runCores({ seed, mutation }).violation;
  const run = {
    restarts: runRestarts,
    clusters: runCluster,
    reads: runReads,
    damage: runDamagedCluster,
    restores: runRestores,
  }[where];
  const { violation } = await run({ seed, mutation, swarm });
  return expected.test(violation ?? "") ? violation : undefined;
}

function withRule(name: string, seed: number, rules: Partial<Rules>): Mutant {
  return inCores(name, seed, { rules });
}

function inCores(name: string, seed: number, mutation: CoreMutation): Mutant {
  return { name, seed, where: "cores", mutation };
}

function inClusters(name: string, seed: number, mutation: Mutation): Mutant {
  return { name, seed, where: "clusters", mutation };
}

function inReads(name: string, seed: number, rules: Partial<Rules>): Mutant {
  return { name, seed, where: "reads", mutation: { rules } };
}

function withDamage(name: string, seed: number, expected: RegExp, mutation: Mutation): Mutant {
  return { name, seed, where: "damage", expected, mutation };
}

function withRestores(name: string, seed: number, expected: RegExp, rules: Partial<Rules>): Mutant {
  return { name, seed, where: "restores", expected, mutation: { rules } };
}

function losesTermAndVote(write: Write): Write {
  return write.kind === "persist" ? { ...write, hardState: undefined } : write;
}

function losesVote(write: Write): Write {
  if (write.kind !== "persist" || write.hardState === undefined) return write;
  return { ...write, hardState: { ...write.hardState, vote: "" } };
}

/** Returns the object with some of its methods replaced. */
function override<T extends object>(object: T, parts: Partial<T>): T {
  return new Proxy(object, {
    get(target, property) {
      const from = property in parts ? (parts as T) : target;
      const value: unknown = Reflect.get(from, property, from);
      return typeof value === "function" ? (value.bind(from) as unknown) : value;
    },
  });
}

function acknowledgesEarly(wal: Wal): Wal {
  return override(wal, {
    append: (entries: readonly WalEntry[]) => {
      wal.append(entries).catch(() => undefined);
      return Promise.resolve();
    },
  });
}

function unsyncedDisk(disk: Disk): Disk {
  const unsynced = (file: DiskFile): DiskFile => override(file, { sync: () => Promise.resolve() });
  return override(disk, { open: async (path: string) => unsynced(await disk.open(path)) });
}

function readsOutOfOrder(wal: Wal): Wal {
  return override(wal, {
    read: async (from: number, through: number, maxBytes: number) => {
      const entries = await wal.read(from, through, maxBytes);
      const [first, second, ...others] = entries;
      return first === undefined || second === undefined ? entries : [second, first, ...others];
    },
  });
}

function appliesTwice(machine: Machine): Machine {
  let count = 0;
  return override(machine, {
    apply: (entry: Parameters<Machine["apply"]>[0]) => {
      count += 1;
      if (count % 10 === 0) machine.apply(entry);
      return machine.apply(entry);
    },
  });
}

function oldSnapshots(machine: Machine): Machine {
  let before: Uint8Array[] = [];
  return override(machine, {
    snapshot: () => {
      const now = [...(machine.snapshot() as Iterable<Uint8Array>)];
      const returned = before.length > 0 ? before : now;
      before = now;
      return returned;
    },
  });
}

/**
 * Checks only the snapshots that exist at the start. The leader reads later ones only to send them.
 */
function sendsUnchecked(snapshots: SnapshotStore, disk: Disk): SnapshotStore {
  const earlier = new Set(snapshots.all.map(({ id }) => id));
  return override(snapshots, {
    async *read(snapshot) {
      const path = `/raft/snapshots/${snapshot.id}/state.bin`;
      const bytes = earlier.has(snapshot.id) ? undefined : await disk.read(path);
      yield* bytes === undefined ? snapshots.read(snapshot) : [bytes];
    },
  });
}

function hidesManifest(disk: Disk): Disk {
  return override(disk, {
    read: (path) => (path.endsWith("/manifest") ? Promise.resolve(undefined) : disk.read(path)),
  });
}

function skipsExceptions(machine: Machine): Machine {
  return override(machine, {
    apply: (entry) => {
      try {
        return machine.apply(entry);
      } catch {
        return false;
      }
    },
  });
}

function keepsState(machine: Machine): Machine {
  let restored = 0;
  return override(machine, {
    restore: (slices: AsyncIterable<Uint8Array>) => {
      restored += 1;
      return restored > 1 ? Promise.resolve() : machine.restore(slices);
    },
  });
}

/** Hides `voters.json`, which shows that a server without a snapshot has run before. */
function hidesVoters(disk: Disk): Disk {
  return override(disk, {
    read: (path) => (path.endsWith("/voters.json") ? Promise.resolve(undefined) : disk.read(path)),
  });
}
