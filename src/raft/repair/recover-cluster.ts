/**
 * Bootstrap of a new cluster, and disaster recovery of one that has lost its quorum.
 *
 * Recovery replaces the configuration of one or more remaining servers. All entries in their logs
 * count as committed. Entries that only lost servers had are gone, and unacknowledged ones may
 * survive.
 *
 *     newest snapshot + all commands of the log ─► new snapshot with the configuration ─► empty log
 *
 * It also replaces a term so high that no further elections are possible. Only a faulty or hostile
 * server causes one.
 *
 * A crash before the new snapshot is durable changes nothing. After that, recovery is complete, and
 * repeating it is harmless.
 */
import { RollcallError } from "../../errors/index.ts";
import { paced, type Disk, type Scheduler } from "../../platform/index.ts";
import type { SnapshotStore, StateMachine, StoredSnapshot } from "../api.ts";
import { isTermExhausted, repairedTerm } from "../core/check-message.ts";
import {
  checkConfiguration,
  encodeConfiguration,
  type Configuration,
} from "../core/configuration.ts";
import { clearDamageMark } from "./damage-mark.ts";
import { BEFORE_FIRST, toWalEntry, type Position } from "../core/entry.ts";
import { restoreNewestSnapshot, writeSnapshot } from "../snapshots/snapshot-stream.ts";
import {
  continuesFrom,
  missingEntries,
  readEntries,
  readSkippedEntries,
  setOutdatedSnapshotsAside,
} from "./stored-log.ts";
import type { Wal } from "../wal/index.ts";

/**
 * The index that a recovered snapshot gives its configuration. It is 1, as in hashicorp/raft,
 * although no entry contains this configuration.
 */
const CONFIGURATION_INDEX = 1;

export interface RecoveryOptions {
  readonly scheduler: Scheduler;
  /**
   * The disk with the server's Raft state. No Raft server may run on that state during the
   * recovery.
   */
  readonly disk: Disk;
  readonly directory: string;
  readonly wal: Wal;
  readonly snapshots: SnapshotStore;
  /**
   * An empty state machine, to which the recovery applies the log. It cannot be used afterwards.
   */
  readonly stateMachine: StateMachine<unknown>;
  /** The new members of the cluster. All remaining servers must be recovered with the same list. */
  readonly configuration: Configuration;
}

/**
 * Replaces the log by a snapshot of all its entries that has the new configuration.
 *
 * @throws {Error} if there is nothing to recover or the configuration is invalid
 * @throws {RollcallError} `disk/failed` if the data on disk is unreadable; nothing has changed then
 */
export async function recoverCluster(options: RecoveryOptions): Promise<StoredSnapshot> {
  const { scheduler, wal, snapshots, stateMachine, configuration } = options;
  const fault = checkConfiguration(configuration);
  if (fault !== undefined) throw new Error(fault);
  await setOutdatedSnapshotsAside(options);
  const newest = await restoreNewestSnapshot(options);
  if (newest === undefined && wal.lastIndex === 0) {
    throw new Error("there is no log and no snapshot to recover from");
  }
  const { index, term } = await applyLog(options, newest);
  const last = { index, term: repairedTerm(term) };
  const snapshot = await writeSnapshot(
    snapshots,
    { ...last, configuration, configurationIndex: CONFIGURATION_INDEX },
    paced(stateMachine.snapshot(), scheduler, "snapshots"),
  );
  await wal.resetTo(last.index, last.term);
  const { hardState } = wal;
  if (isTermExhausted(hardState.term)) {
    await wal.saveHardState({ ...hardState, term: repairedTerm(hardState.term) });
  }
  // No other server has the entries that were lost here, so this server must not wait for them.
  await clearDamageMark(options);
  return snapshot;
}

/**
 * Applies all commands after the snapshot.
 *
 * @returns the last position
 */
async function applyLog(
  options: RecoveryOptions,
  newest: StoredSnapshot | undefined,
): Promise<Position> {
  const { wal, stateMachine } = options;
  const skipped = await readSkippedEntries(options);
  const { index, term } = newest ?? BEFORE_FIRST;
  if (newest !== undefined && !continuesFrom(newest, wal)) return { index, term };
  const gap = missingEntries(index, wal);
  if (gap !== undefined) throw new RollcallError("disk/failed", gap);
  let last = { index, term };
  for await (const entry of readEntries(wal, index + 1, wal.lastIndex)) {
    if (entry.type === "command" && !skipped.has(entry.index)) stateMachine.apply(entry);
    last = { index: entry.index, term: entry.term };
  }
  return last;
}

/**
 * Writes the initial configuration. Every server of a new cluster writes the same entry.
 *
 * @throws {Error} if the log is not empty or the configuration is invalid
 */
export async function bootstrap(wal: Wal, configuration: Configuration): Promise<void> {
  const fault = checkConfiguration(configuration);
  if (fault !== undefined) throw new Error(fault);
  if (wal.lastIndex > 0 || wal.hardState.term > 0) {
    throw new Error("bootstrap only works on new clusters");
  }
  const data = encodeConfiguration(configuration);
  await wal.saveHardState({ term: 1, vote: "" });
  await wal.append([toWalEntry({ index: 1, term: 1, type: "configuration", data })]);
}
