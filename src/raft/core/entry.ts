/** Entries of the replicated log, and their encoding in the write-ahead log. */
import { RollcallError } from "../../errors/index.ts";
import { ByteArena } from "../../encoding/msgpack/index.ts";
import type { WalEntry } from "../wal/index.ts";
import { LOG_TYPES, type LogType } from "../wire/index.ts";

/** Position in the log, from 1; 0 is before the first entry. */
export type Index = number;
/** A Raft term: the number of an election. It is 0 before the first. */
export type Term = number;

export interface Entry {
  readonly index: Index;
  readonly term: Term;
  readonly type: LogType;
  readonly data: Uint8Array;
  /**
   * Metadata for the state machine. Stored and sent unchanged: followers of Consul can verify a
   * checksum over it.
   */
  readonly extensions?: Uint8Array;
}

/** Logs that share a position are identical up to it. */
export interface Position {
  readonly index: Index;
  readonly term: Term;
}
/**
 * Whether a log that ends at `a` is more up to date than a log that ends at `b`. This comparison
 * decides elections (paper §5.4.1).
 */
export function isMoreUpToDate(a: Position, b: Position): boolean {
  return a.term > b.term || (a.term === b.term && a.index > b.index);
}

export const latestOf = (a: Position, b: Position): Position => (isMoreUpToDate(b, a) ? b : a);

/** The end of a log whose last entries are lost: it is above every real index. */
export const UNKNOWN_INDEX: Index = Number.MAX_SAFE_INTEGER;
export const BEFORE_FIRST: Position = { index: 0, term: 0 };
export const NO_DATA = new Uint8Array(0);

/** Approximate overhead of an entry in memory and on the wire. */
const ENTRY_OVERHEAD_BYTES = 48;

export function entrySizeBytes({ data, extensions }: Entry): number {
  return data.byteLength + (extensions?.byteLength ?? 0) + ENTRY_OVERHEAD_BYTES;
}

const HAS_EXTENSIONS = 0x80;
const EXTENSIONS_START = 5;
/**
 * The memory for encoded entries. An arena (many small arrays cut from one large buffer) suits
 * them, because the write-ahead log releases them in order.
 */
const arena = new ByteArena(65_536);

export function toWalEntry({ index, term, type, data, extensions }: Entry): WalEntry {
  const start = extensions === undefined ? 1 : EXTENSIONS_START + extensions.byteLength;
  const bytes = arena.allocate(start + data.byteLength);
  bytes[0] = LOG_TYPES.indexOf(type);
  if (extensions !== undefined) {
    bytes[0] |= HAS_EXTENSIONS;
    new DataView(bytes.buffer, bytes.byteOffset).setUint32(1, extensions.byteLength);
    bytes.set(extensions, EXTENSIONS_START);
  }
  bytes.set(data, start);
  return { index, term, bytes };
}

/**
 * Decodes an entry that was read from the write-ahead log.
 *
 * @throws {RollcallError} `disk/failed`
 */
export function fromWalEntry({ index, term, bytes }: WalEntry): Entry {
  const first = bytes[0] ?? 0xff;
  const type = LOG_TYPES[first & ~HAS_EXTENSIONS];
  if (type === undefined) throw unreadable(index);
  if ((first & HAS_EXTENSIONS) === 0) return { index, term, type, data: bytes.subarray(1) };
  if (bytes.byteLength < EXTENSIONS_START) throw unreadable(index);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const start = EXTENSIONS_START + view.getUint32(1);
  if (start > bytes.byteLength) throw unreadable(index);
  const extensions = bytes.subarray(EXTENSIONS_START, start);
  return { index, term, type, data: bytes.subarray(start), extensions };
}

function unreadable(index: number): RollcallError {
  return new RollcallError("disk/failed", `entry ${index} of the log has an unknown format`);
}
