/**
 * The disk of an explored server, and what a start makes of it. The decisions are the product's own
 * functions in src/raft/repair/stored-log.ts.
 *
 * The explorer writes a log as a string with one character per entry. A snapshot contains the
 * string of the entries that it covers. The backup of a restore counts as one more entry.
 */
import type { Partner } from "../../../src/raft/core/core-state.ts";
import type { HardState } from "../../../src/raft/core/effects.ts";
import {
  BEFORE_FIRST,
  isMoreUpToDate,
  latestOf,
  type Entry,
  type Index,
  type Position,
  type Term,
} from "../../../src/raft/core/entry.ts";
import { NO_SNAPSHOT, type SnapshotMeta, type StoredLog } from "../../../src/raft/core/raft-log.ts";
import type { Write } from "../../../src/raft/core/testkit.ts";
import {
  continuesFrom,
  findLoss,
  isOutdated,
  missingEntries,
  type LogTerms,
} from "../../../src/raft/repair/stored-log.ts";
import type { CoreMutation } from "./core-run.ts";

/** A deliberate bug in the core, or in the code that surrounds it. */
export interface ExploredMutation extends CoreMutation {
  readonly driver?:
    | "starts without its term"
    | "saves no damage mark"
    | "keeps its partner after a change"
    | "acknowledges before its partner is deleted"
    | "compacts the log without a snapshot";
  /** Not a bug: the explorer sets it for the start "contested". See explore-server.ts. */
  readonly hasLeases?: boolean;
}

export interface Snapshot extends SnapshotMeta {
  readonly content: string;
}

export interface Disk {
  readonly hardState: HardState;
  /** The position before the first of `entries`. */
  readonly base: Position;
  readonly entries: readonly Entry[];
  /** The newest snapshot is the first. */
  readonly snapshots: readonly Snapshot[];
  /** The position in the damage mark, or `BEFORE_FIRST` if there is no mark. */
  readonly lost: Position;
  /** The content of `partner.json`. */
  readonly partner: Partner | undefined;
}

/** A change of the write-ahead log. The log performs them in order. */
export type LogWrite = Write | Readonly<{ kind: "compact"; through: Index }>;

export type Damage =
  /** The entry at the index is corrupt, but the end of the log is known. */
  | Readonly<{ lost: "entry"; index: Index }>
  /** The entry at the index is unreadable, and so is the number of entries after it. */
  | Readonly<{ lost: "end"; index: Index }>
  | Readonly<{ lost: "log and term" | "snapshot" }>;

export const EMPTY_SNAPSHOT: Snapshot = { ...NO_SNAPSHOT, content: "" };
export const EMPTY_DISK: Disk = {
  hardState: { term: 0, vote: "" },
  base: BEFORE_FIRST,
  entries: [],
  snapshots: [],
  lost: BEFORE_FIRST,
  partner: undefined,
};

const TYPES = ["configuration", "noop", "command", "backup"];

export function encodeEntry({
  term,
  type,
}: {
  readonly term: Term;
  readonly type: string;
}): string {
  return String.fromCharCode(term * TYPES.length + TYPES.indexOf(type));
}

export function termAt(log: string, index: Index): Term {
  return Math.floor(log.charCodeAt(index - 1) / TYPES.length);
}

export function endsWithBackup(log: string): boolean {
  return TYPES[log.charCodeAt(log.length - 1) % TYPES.length] === "backup";
}

/** Returns the log that a snapshot and the entries after it form together. */
export function logOf({ index, content }: Snapshot, entries: readonly Entry[]): string {
  const later = entries.filter((entry) => entry.index > index);
  return content + later.map(encodeEntry).join("");
}

export function afterWrite(disk: Disk, write: LogWrite): Disk {
  if (write.kind === "restore") {
    return write.log === "reset" ? resetTo(disk, write.snapshot) : disk;
  }
  if (write.kind === "compact") {
    const last = disk.entries.findLast(({ index }) => index <= write.through) ?? disk.base;
    return { ...resetTo(disk, last), entries: disk.entries.filter((it) => it.index > last.index) };
  }

  const { hardState = disk.hardState, truncateFrom = Infinity, entries } = write;
  const kept = disk.entries.filter(({ index }) => index < truncateFrom);
  return { ...disk, hardState, entries: [...kept, ...entries] };
}

export function withSnapshot(disk: Disk, snapshot: Snapshot): Disk {
  const newer = disk.snapshots.filter((other) => isMoreUpToDate(other, snapshot));
  const older = disk.snapshots.filter((other) => isMoreUpToDate(snapshot, other));
  return { ...disk, snapshots: [...newer, snapshot, ...older] };
}

/** Returns each damage that the files of this disk can suffer. */
export function damagesOf({ entries, snapshots }: Disk): readonly Damage[] {
  const damages = entries.flatMap(({ index }): Damage[] => [
    { lost: "entry", index },
    { lost: "end", index },
  ]);
  if (entries.length + snapshots.length > 0) damages.push({ lost: "log and term" });
  if (snapshots.length > 0) damages.push({ lost: "snapshot" });
  return damages;
}

/** Returns the disk after the repairs of a start, with the same steps as `readStoredLog`. */
export function afterStart(before: Disk, { driver }: ExploredMutation, damage?: Damage): Disk {
  const found = damage === undefined ? before : afterDamage(before, damage);
  const wal = termsOf(found, damage?.lost === "end" ? damage.index : undefined);
  const snapshots = found.snapshots.filter((snapshot) => !isOutdated(snapshot, wal));
  const [snapshot = EMPTY_SNAPSHOT] = snapshots;

  const gap = missingEntries(snapshot.index, wal);
  const isUsable = gap === undefined && continuesFrom(snapshot, wal);
  const isRead = isUsable && damage?.lost === "entry" && damage.index > snapshot.index;
  const corruptAt = isRead ? damage.index : undefined;
  const hasRun = snapshots.length > 0 || damage !== undefined;
  const loss = findLoss(wal, { gap, corruptAt, hasRun });
  const isMarked = loss !== undefined && driver !== "saves no damage mark";
  const disk = {
    ...found,
    snapshots,
    lost: isMarked ? latestOf(found.lost, loss.lost) : found.lost,
  };

  const from = loss === undefined ? Infinity : (loss.from ?? 0);
  if (!isUsable || from <= snapshot.index) return resetTo(disk, snapshot);
  return { ...disk, entries: disk.entries.filter(({ index }) => index < from) };
}

/** Returns the log from which a core starts. */
export function storedLogOf({ base, entries, snapshots }: Disk): StoredLog {
  const [{ content: _, ...snapshot } = EMPTY_SNAPSHOT] = snapshots;
  return {
    snapshot,
    firstIndex: base.index + 1,
    lastIndex: base.index + entries.length,
    runs: entries.filter((entry, at) => entries[at - 1]?.term !== entry.term),
    configurationEntries: entries.filter(({ type }) => type === "configuration"),
  };
}

function afterDamage(disk: Disk, damage: Damage): Disk {
  switch (damage.lost) {
    case "entry":
      return disk;
    case "end":
      return { ...disk, entries: disk.entries.filter(({ index }) => index <= damage.index) };
    case "log and term":
      return { ...resetTo(disk, BEFORE_FIRST), hardState: EMPTY_DISK.hardState };
    case "snapshot":
      return { ...disk, snapshots: disk.snapshots.slice(1) };
  }
}

function termsOf({ hardState, base, entries }: Disk, unreadable: Index | undefined): LogTerms {
  return {
    hardState,
    firstIndex: base.index + 1,
    lastIndex: base.index + entries.length,
    term: (index) =>
      index === unreadable ? undefined : [base, ...entries].find((it) => it.index === index)?.term,
  };
}

function resetTo(disk: Disk, { index, term }: Position): Disk {
  return { ...disk, base: { index, term }, entries: [] };
}
