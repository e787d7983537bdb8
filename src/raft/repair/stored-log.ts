/**
 * The log on disk: read and repaired when a server starts, or inspected for disaster recovery.
 *
 * A snapshot replaces a log that ends before it or conflicts with it, unless that log has a later
 * term. If entries are corrupt or missing, the log is truncated. The damage mark records how far it
 * reached, since the entries may have been acknowledged. Until they are replicated again, the
 * server votes as if it had them, and does not campaign.
 *
 * That repair relies on the server's term, which tells it to reject deposed leaders. A server that
 * has lost its term too must count toward no majority, so it does not start.
 */
import { invalidConfig, RollcallError } from "../../errors/index.ts";
import { readOptionalText } from "../../limits/index.ts";
import type { Disk, Logger } from "../../platform/index.ts";
import type { SnapshotStore, StoredSnapshot } from "../api.ts";
import { READ_BYTES_MAX } from "../applier.ts";
import { isTermExhausted, repairedTerm } from "../core/check-message.ts";
import {
  configurationOf,
  votersOf,
  type Configuration,
  type ServerId,
} from "../core/configuration.ts";
import {
  NO_DAMAGE,
  readDamageMark,
  saveDamageMark,
  type DamageMark,
  type Location,
} from "./damage-mark.ts";
import { damagedDirectoryOf } from "../snapshots/snapshot-store.ts";
import {
  BEFORE_FIRST,
  fromWalEntry,
  isMoreUpToDate,
  latestOf,
  UNKNOWN_INDEX,
  type Entry,
  type Index,
  type Position,
  type Term,
} from "../core/entry.ts";
import { readKnownVoters } from "./known-voters.ts";
import { NO_SNAPSHOT, type StoredLog } from "../core/raft-log.ts";
import type { Wal } from "../wal/index.ts";

export interface LogStorage {
  readonly id: ServerId;
  readonly wal: Wal;
  readonly disk: Disk;
  readonly directory: string;
  readonly logger: Logger;
}

/** The term of a loss that includes the term itself. It is above every real term. */
const UNKNOWN_TERM: Term = Number.MAX_SAFE_INTEGER;

/** The part of a log that the decisions at a start depend on. */
export type LogTerms = Pick<Wal, "firstIndex" | "lastIndex" | "hardState" | "term">;

interface Loss {
  readonly reason: string;
  readonly lost: Position;
  /** The log is usable before this index; undefined if none of it is. */
  readonly from: Index | undefined;
}

/**
 * Sets aside each snapshot that would replace a log of a later term. Call it before a snapshot is
 * restored.
 *
 * Such a snapshot can be the backup of a failed restore, and the log can have entries that were
 * acknowledged since. The snapshot itself was never acknowledged, because a server first replaces
 * its log. So nothing depends on it, and a leader that has it sends it again.
 */
export async function setOutdatedSnapshotsAside({
  wal,
  snapshots,
  logger,
}: Pick<InspectOptions, "wal" | "snapshots"> & { readonly logger?: Logger }): Promise<void> {
  for (const snapshot of snapshots.all.filter((stored) => isOutdated(stored, wal))) {
    const { id } = snapshot;
    logger?.warn("the log has continued without a snapshot; moving it to raft/damaged", { id });
    await snapshots.setAside(snapshot);
  }
}

/** Whether a snapshot would replace a log of a later term. */
export function isOutdated(snapshot: Position, wal: LogTerms): boolean {
  let last = wal.lastIndex;
  while (last >= wal.firstIndex && wal.term(last) === undefined) last -= 1;
  // A recovery replaces an exhausted term by a lower one, first in its snapshot.
  const logTerm = repairedTerm(wal.term(last) ?? 0);
  return !continuesFrom(snapshot, wal) && repairedTerm(snapshot.term) < logTerm;
}

/**
 * Reads the log at the start of a server, and repairs it if it is damaged.
 *
 * @param snapshot the one that the state machine has restored
 * @throws {RollcallError} `disk/failed` if the log is damaged and no other server has a copy, or if
 *   the term is lost; nothing has changed then
 */
export async function readStoredLog(
  storage: LogStorage,
  snapshot: StoredSnapshot | undefined,
): Promise<{ readonly log: StoredLog; readonly mark: DamageMark | undefined }> {
  const { wal, logger, directory } = storage;
  const meta = snapshot ?? NO_SNAPSHOT;
  const gap = missingEntries(meta.index, wal);
  const isUsable = gap === undefined && (snapshot === undefined || continuesFrom(snapshot, wal));
  const { configurationEntries, corruptAt } = isUsable
    ? await readConfigurations(wal, meta.index + 1)
    : { configurationEntries: [], corruptAt: undefined };
  const voters = await readKnownVoters(storage);
  let mark = await readDamageMark(storage, wal.hardState.term);
  const hasRun = snapshot !== undefined || voters !== undefined || mark !== undefined;
  const loss = findLoss(wal, { gap, corruptAt, hasRun });

  if (loss !== undefined) {
    const latest = configurationEntries.at(-1);
    const configuration = (latest && configurationOf(latest)) ?? meta.configuration;
    requireOtherVoters(storage, voters ?? votersOf(configuration).map(({ id }) => id), loss);
    const known = mark ?? NO_DAMAGE;
    mark = { ...known, reason: loss.reason, lost: latestOf(known.lost, loss.lost) };
  }
  // A stored mark can record the loss of the term too, if the server has run on without it.
  if (mark !== undefined && isTermLost(mark.lost)) throw lostTermError(directory);

  if (mark !== undefined && loss !== undefined) {
    const { reason } = loss;
    logger.error("the log is damaged; replicating it again from the other servers", { reason });
    await saveDamageMark(storage, mark);
    await wal.copyFiles(loss.from ?? 0, damagedDirectoryOf(directory));
  }
  const isCovered = loss !== undefined && (loss.from ?? 0) <= meta.index;
  if (!isUsable || isCovered) await wal.resetTo(meta.index, meta.term);
  else if (loss?.from !== undefined) await wal.truncateFrom(loss.from);
  return { log: { snapshot: meta, ...logBounds(wal), configurationEntries }, mark };
}

/** Whether a server has lost its term together with the entries up to `lost`. */
export const isTermLost = (lost: Position): boolean => lost.term === UNKNOWN_TERM;

function lostTermError(directory: string): RollcallError {
  return new RollcallError(
    "disk/failed",
    `this server has run before, but its log is missing from ${directory}/wal. Without its term ` +
      "and vote, it could help a deposed leader overwrite acknowledged writes. If the other " +
      "servers have a leader, replace this server by starting it with an empty data directory. " +
      "Otherwise start the others first, or restore a backup",
  );
}

/**
 * Returns the entries that the log had, and that the server can no longer use.
 *
 * @param found `hasRun` is true if a file exists that a server writes only after its first term is
 *   durable
 */
export function findLoss(
  wal: LogTerms,
  found: Readonly<{ gap: string | undefined; corruptAt: Index | undefined; hasRun: boolean }>,
): Loss | undefined {
  const { gap, corruptAt, hasRun } = found;
  const { lastIndex, hardState } = wal;
  if (hasRun && lastIndex === 0 && hardState.term === 0) {
    const lost = { index: UNKNOWN_INDEX, term: UNKNOWN_TERM };
    return { reason: "its log is missing", lost, from: undefined };
  }
  const term = wal.term(lastIndex);
  // Any number of entries can have followed an unreadable last one.
  const isEndLost = term === undefined && lastIndex >= wal.firstIndex;
  const index = isEndLost ? UNKNOWN_INDEX : lastIndex;
  const lost = { index, term: term ?? hardState.term };
  if (gap !== undefined) return { reason: gap, lost, from: undefined };
  const from = corruptAt ?? (isEndLost ? lastIndex : undefined);
  if (from === undefined) return undefined;
  return { reason: `the log is corrupt from entry ${from} on`, lost, from };
}

/**
 * Returns the indexes in the file `skipped-entries`, which an operator writes.
 *
 * @throws {RollcallError} `config/invalid`
 */
export async function readSkippedEntries({ disk, directory }: Location): Promise<Set<Index>> {
  const path = `${directory}/skipped-entries`;
  const text = (await readOptionalText(disk, path)) ?? "";
  if (/^[\d\s]*$/.test(text)) return new Set(text.match(/\d+/g)?.map(Number));
  throw invalidConfig(`${path} must contain only indexes, one per line`);
}

/** Whether the log continues the snapshot. An unreadable term does not count as a conflict. */
export function continuesFrom({ index, term }: Position, wal: LogTerms): boolean {
  const ownTerm = wal.term(index);
  const differs = wal.firstIndex <= index && ownTerm !== undefined && ownTerm !== term;
  return wal.lastIndex >= index && !differs;
}

/** Returns an error text if entries between the snapshot and the log are missing. */
export function missingEntries(snapshotIndex: Index, wal: LogTerms): string | undefined {
  if (wal.firstIndex <= snapshotIndex + 1) return undefined;
  return `entries ${snapshotIndex + 1} to ${wal.firstIndex - 1} are neither in a snapshot nor in the log`;
}

function requireOtherVoters(
  { id }: LogStorage,
  voters: readonly ServerId[],
  { reason, from }: Loss,
): void {
  if (voters.join() !== id) return;
  const first =
    from === undefined ? "Restore" : 'Run "rollcall recover" to keep what is readable, or restore';
  throw new RollcallError(
    "disk/failed",
    `${reason}, and no other server has a copy. ${first} a backup on an empty data directory`,
  );
}

/** Returns the bounds of the log without corrupt entries that the snapshot covers. */
function logBounds(wal: Wal): Pick<StoredLog, "firstIndex" | "lastIndex" | "runs"> {
  let { firstIndex } = wal;
  let runs: Position[] = [];
  for (let index = firstIndex; index <= wal.lastIndex; index += 1) {
    const term = wal.term(index);
    if (term === undefined) {
      firstIndex = index + 1;
      runs = [];
    } else if (runs.at(-1)?.term !== term) runs.push({ index, term });
  }
  return { firstIndex, lastIndex: wal.lastIndex, runs };
}

/** Reads up to the first corrupt entry. */
async function readConfigurations(
  wal: Wal,
  from: Index,
): Promise<{ readonly configurationEntries: Entry[]; readonly corruptAt: Index | undefined }> {
  const configurationEntries: Entry[] = [];
  for (let next = from; next <= wal.lastIndex;) {
    let read: readonly Entry[];
    try {
      read = (await wal.read(next, wal.lastIndex, READ_BYTES_MAX)).map(fromWalEntry);
    } catch (error) {
      if (wal.state === "ok" || wal.state.kind !== "corrupt") throw error;
      return { configurationEntries, corruptAt: next };
    }
    for (const entry of read) {
      if (entry.type === "configuration" || entry.type.endsWith("Peer")) {
        configurationEntries.push(entry);
      }
    }
    next += read.length;
  }
  return { configurationEntries, corruptAt: undefined };
}

export interface StoredLogInspection {
  readonly snapshot: StoredSnapshot | undefined;
  /** First index in the log, without the snapshot. */
  readonly firstIndex: Index;
  /** The last entry up to which everything is readable, in the snapshot or in the log. */
  readonly last: Position;
  readonly term: Term;
  readonly configuration: Configuration;
  readonly configurationIndex: Index;
  /** The last entry that this server lost to corruption, as recorded in the damage mark. */
  readonly lost: Position;
  /** Problems of the data. With "fatal", the server cannot start from it. */
  readonly faults: readonly { readonly text: string; readonly severity: "lossy" | "fatal" }[];
  /**
   * Returns the term of the entry at an index. Returns undefined for an index in the snapshot or
   * outside of the log.
   */
  termAt(index: Index): Term | undefined;
  /**
   * Reads the entries from `from` to `through`. Both indexes must lie between `firstIndex` and
   * `last`.
   */
  read(from: Index, through: Index): AsyncGenerator<Entry, void>;
}

export interface InspectOptions extends Pick<LogStorage, "disk" | "directory" | "wal"> {
  readonly snapshots: SnapshotStore;
}

/**
 * Sets damaged and outdated snapshots aside, as a start does.
 *
 * @throws {RollcallError} `disk/failed` for I/O errors; corrupt data is reported in `faults`
 */
export async function inspectStoredLog(options: InspectOptions): Promise<StoredLogInspection> {
  const { wal, snapshots } = options;
  await setOutdatedSnapshotsAside(options);
  while (snapshots.newest !== undefined && !(await snapshots.verify(snapshots.newest)));
  const { newest: snapshot } = snapshots;

  const faults: { text: string; severity: "lossy" | "fatal" }[] = [];
  const start = snapshot ?? NO_SNAPSHOT;
  const isReplaced = snapshot !== undefined && !continuesFrom(snapshot, wal);
  const gap = isReplaced ? undefined : missingEntries(start.index, wal);
  if (gap !== undefined) faults.push({ text: gap, severity: "fatal" });
  const found = isReplaced ? { last: start, configured: undefined } : await readToEnd(wal, start);
  if (!isReplaced && found.last.index < wal.lastIndex) {
    const text = `entries ${found.last.index + 1} to ${wal.lastIndex} are unreadable, or follow an unreadable one`;
    faults.push({ text, severity: "lossy" });
  }

  const mark = (await readDamageMark(options, wal.hardState.term)) ?? NO_DAMAGE;
  const loss = findLoss(wal, { gap: undefined, corruptAt: undefined, hasRun: start.index > 0 });
  const lost = latestOf(mark.lost, loss?.lost ?? BEFORE_FIRST);
  if (isMoreUpToDate(lost, found.last)) {
    const text =
      lost.index === UNKNOWN_INDEX
        ? `an unknown number of entries after ${found.last.index} were lost to corruption`
        : `entries up to ${lost.index} (term ${lost.term}) were lost to corruption`;
    faults.push({ text, severity: "lossy" });
  }
  if (mark.isStateWrong) faults.push({ text: mark.reason, severity: "lossy" });

  const term = Math.max(wal.hardState.term, found.last.term);
  if (isTermExhausted(term)) {
    const text = `term ${term} leaves no terms for further elections; a recovery repairs it`;
    faults.push({ text, severity: "lossy" });
  }

  const { configured } = found;
  return {
    snapshot,
    firstIndex: isReplaced ? start.index + 1 : wal.firstIndex,
    last: { index: found.last.index, term: found.last.term },
    term,
    configuration: configured?.configuration ?? start.configuration,
    configurationIndex: configured?.index ?? start.configurationIndex,
    lost,
    faults,
    termAt: (index) => {
      if (index === start.index) return start.term;
      return isReplaced || index > found.last.index ? undefined : wal.term(index);
    },
    read: (from, through) => readEntries(wal, from, through),
  };
}

interface LatestConfiguration {
  readonly index: Index;
  readonly configuration: Configuration;
}

async function readToEnd(
  wal: Wal,
  start: Position,
): Promise<{ readonly last: Position; readonly configured: LatestConfiguration | undefined }> {
  let last: Position = start.index === 0 ? BEFORE_FIRST : start;
  let configured: LatestConfiguration | undefined;
  try {
    for await (const entry of readEntries(
      wal,
      Math.max(start.index + 1, wal.firstIndex),
      wal.lastIndex,
    )) {
      const configuration = configurationOf(entry);
      if (configuration !== undefined) configured = { index: entry.index, configuration };
      last = entry;
    }
  } catch {
    // Stop at the first unreadable entry. The caller reports the rest as unreadable.
  }
  return { last, configured };
}

export async function* readEntries(
  wal: Wal,
  from: Index,
  through: Index,
): AsyncGenerator<Entry, void> {
  for (let next = from; next <= through;) {
    const read = await wal.read(next, through, READ_BYTES_MAX);
    if (read.length === 0) return;
    for (const entry of read) yield fromWalEntry(entry);
    next += read.length;
  }
}
