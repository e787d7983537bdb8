/**
 * The log on disk: read and repaired when a server starts, or inspected for disaster recovery.
 *
 * A snapshot replaces a log that ends before it or conflicts with it. If entries are corrupt, the log is truncated,
 * and `lost.json` records how far it reached, since the entries may have been acknowledged. Until they are
 * replicated again, the server votes as if it had them, and does not campaign.
 */
import { messageOf, RollcallError } from "../errors/index.ts";
import type { Disk, Logger } from "../platform/index.ts";
import type { SnapshotStore, StoredSnapshot } from "./api.ts";
import { READ_BYTES_MAX } from "./applier.ts";
import { isTermExhausted } from "./check-message.ts";
import {
  configurationOf,
  isVoter,
  votersOf,
  type Configuration,
  type ServerId,
} from "./configuration.ts";
import {
  BEFORE_FIRST,
  fromWalEntry,
  isMoreUpToDate,
  type Entry,
  type Index,
  type Position,
  type Term,
} from "./entry.ts";
import { NO_SNAPSHOT, type StoredLog } from "./raft-log.ts";
import type { Wal } from "./wal/index.ts";

export interface LogStorage {
  readonly id: ServerId;
  readonly wal: Wal;
  readonly disk: Disk;
  readonly directory: string;
  readonly logger: Logger;
}

type LostFileOptions = Pick<LogStorage, "disk" | "directory">;

/** @throws {RollcallError} `disk/failed` if the server cannot continue from the remaining data */
export async function readStoredLog(
  storage: LogStorage,
  snapshot: StoredSnapshot | undefined,
): Promise<{ readonly log: StoredLog; readonly lost: Position }> {
  const { wal } = storage;
  if (snapshot !== undefined && !continuesFrom(snapshot, wal)) {
    await wal.resetTo(snapshot.index, snapshot.term);
  }
  const meta = snapshot ?? NO_SNAPSHOT;
  const gap = missingEntries(meta.index, wal);
  if (gap !== undefined) throw new RollcallError("disk/failed", gap);
  const { configurationEntries, corruptAt } = await readConfigurations(wal, meta.index + 1);
  if (corruptAt === undefined) {
    const lost = await readLostPosition(storage);
    return { log: { snapshot: meta, ...logBounds(wal), configurationEntries }, lost };
  }
  const last = { index: wal.lastIndex, term: wal.term(wal.lastIndex) ?? wal.hardState.term };
  const noted = await readLostPosition(storage);
  const lost = isMoreUpToDate(last, noted) ? last : noted;
  const latest = configurationEntries.at(-1);
  const configuration = (latest && configurationOf(latest)) ?? meta.configuration;
  requireOtherVoters(storage, configuration, corruptAt);
  await saveLostPosition(storage, lost);
  await wal.truncateFrom(corruptAt);
  return { log: { snapshot: meta, ...logBounds(wal), configurationEntries }, lost };
}

/** All lost entries are replicated again. */
export async function clearLostPosition({ disk, directory }: LostFileOptions): Promise<void> {
  await disk.remove(lostPath(directory));
}

/** Whether the log continues the snapshot. An unreadable term does not count as a conflict. */
export function continuesFrom({ index, term }: StoredSnapshot, wal: Wal): boolean {
  const ownTerm = wal.term(index);
  const differs = wal.firstIndex <= index && ownTerm !== undefined && ownTerm !== term;
  return wal.lastIndex >= index && !differs;
}

/** Returns an error text if entries between the snapshot and the log are missing. */
export function missingEntries(snapshotIndex: Index, wal: Wal): string | undefined {
  if (wal.firstIndex <= snapshotIndex + 1) return undefined;
  return `entries ${snapshotIndex + 1} to ${wal.firstIndex - 1} are neither in a snapshot nor in the log`;
}

function requireOtherVoters(storage: LogStorage, configuration: Configuration, from: Index): void {
  const others = votersOf(configuration).filter(({ id }) => id !== storage.id);
  if (others.length > 0 || !isVoter(configuration, storage.id)) {
    storage.logger.error("the log is corrupt; replicating it again from the other servers", {
      from,
    });
    return;
  }
  throw new RollcallError(
    "disk/failed",
    `the log is corrupt from entry ${from} on, and no other server has a copy`,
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

function lostPath(directory: string): string {
  return `${directory}/lost.json`;
}

async function saveLostPosition({ disk, directory }: LogStorage, lost: Position): Promise<void> {
  await disk.replace(lostPath(directory), Buffer.from(JSON.stringify(lost)));
}

/** Returns the last entry that was lost here and is not replicated again. */
async function readLostPosition({ disk, directory }: LostFileOptions): Promise<Position> {
  const bytes = await disk.read(lostPath(directory));
  if (bytes === undefined) return BEFORE_FIRST;
  return JSON.parse(Buffer.from(bytes).toString()) as Position;
}

export interface StoredLogInspection {
  readonly snapshot: StoredSnapshot | undefined;
  /** First index in the log, without the snapshot. */
  readonly firstIndex: Index;
  /** Everything up to here is readable, in the snapshot or in the log. */
  readonly last: Position;
  readonly term: Term;
  readonly configuration: Configuration;
  readonly configurationIndex: Index;
  /** The last entry that this server lost to corruption, as recorded in `lost.json`. */
  readonly lost: Position;
  /** Problems of the data. With "fatal", the server cannot start from it. */
  readonly faults: readonly { readonly text: string; readonly severity: "lossy" | "fatal" }[];
  /** Returns undefined for an index in the snapshot or outside of the log. */
  termAt(index: Index): Term | undefined;
  /** Both indexes must be between `firstIndex` and `last`. */
  read(from: Index, through: Index): AsyncGenerator<Entry, void>;
}

export interface InspectOptions extends Pick<LogStorage, "disk" | "directory" | "wal"> {
  readonly snapshots: SnapshotStore;
}

/** @throws {RollcallError} `disk/failed` for I/O errors; corrupt data is reported in `faults` */
export async function inspectStoredLog(options: InspectOptions): Promise<StoredLogInspection> {
  const { wal, snapshots } = options;
  const { newest: snapshot } = snapshots;
  const faults: { text: string; severity: "lossy" | "fatal" }[] = [];
  const snapshotFault = snapshot && (await checkSnapshot(snapshots, snapshot));
  if (snapshotFault !== undefined) faults.push({ text: snapshotFault, severity: "fatal" });
  const start = snapshot ?? NO_SNAPSHOT;
  const isReplaced = snapshot !== undefined && !continuesFrom(snapshot, wal);
  const gap = isReplaced ? undefined : missingEntries(start.index, wal);
  if (gap !== undefined) faults.push({ text: gap, severity: "fatal" });
  const found = isReplaced ? { last: start, configured: undefined } : await readToEnd(wal, start);
  if (!isReplaced && found.last.index < wal.lastIndex) {
    const text = `entries ${found.last.index + 1} to ${wal.lastIndex} are unreadable, or follow an unreadable one`;
    faults.push({ text, severity: "lossy" });
  }
  const lost = await readLostPosition(options);
  if (isMoreUpToDate(lost, found.last)) {
    const text = `entries up to ${lost.index} (term ${lost.term}) were lost to corruption`;
    faults.push({ text, severity: "lossy" });
  }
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

async function checkSnapshot(
  snapshots: SnapshotStore,
  snapshot: StoredSnapshot,
): Promise<string | undefined> {
  try {
    for await (const _bytes of snapshots.read(snapshot));
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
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
    // The caller reports the rest as unreadable.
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
