/** The interface of the readers for Consul's two log stores, and the parts that they share. */
import { basename, dirname } from "node:path";
import { RollcallError } from "../../errors/index.ts";
import type { Disk, DiskFile } from "../../platform/index.ts";
import type { Entry, Index } from "../../raft/index.ts";
import type { HardState } from "../../raft/wal/index.ts";
import { LOG_TYPES, type LogEntry } from "../../raft/wire/index.ts";
import { listNames } from "./consul-data-dir.ts";

/**
 * A log store of Consul. All reads throw `wire/malformed` for damaged files, and change nothing.
 */
export interface ConsulLog extends AsyncDisposable {
  /** The term and the vote. The vote is the address of the candidate, not its ID. */
  readonly hardState: HardState;
  /**
   * The ID of BoltDB's last transaction. It changes with each start of Consul, and with each change
   * of term or vote.
   */
  readonly transactionId: bigint;
  /** Yields the stored entries from this index on, in ascending order. Gaps are possible. */
  entries(from: Index): AsyncGenerator<Entry, void>;
}

export const damaged = (path: string, detail: string): RollcallError =>
  new RollcallError("wire/malformed", `${path} is damaged: ${detail}`);

/** Opens a file, and throws if it is missing. `Disk.open` would create it instead. */
export async function openExisting(disk: Disk, path: string): Promise<DiskFile> {
  if ((await listNames(disk, dirname(path))).includes(basename(path))) return await disk.open(path);
  throw new RollcallError("wire/malformed", `${path} is missing`);
}

export async function readBuffer(file: DiskFile, offset: number, count: number): Promise<Buffer> {
  const bytes = await file.read(offset, count);
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

export function toEntry(path: string, { Index, Term, Type, Data, Extensions }: LogEntry): Entry {
  const type = LOG_TYPES[Type];
  if (type === undefined) throw damaged(path, `entry ${Index} has the unknown type ${Type}`);
  const entry = { index: Index, term: Term, type, data: Data ?? new Uint8Array() };
  return Extensions === null || Extensions.length === 0
    ? entry
    : { ...entry, extensions: Extensions };
}

/**
 * Decodes the keys of hashicorp/raft's `StableStore`.
 *
 * The vote stays an address, although Rollcall stores IDs: another server can have that address by
 * now. No ID equals it, so this server votes for no other candidate in that term.
 */
export function decodeHardState(
  path: string,
  values: ReadonlyMap<string, Buffer>,
  decodeInteger: (bytes: Buffer) => bigint,
): HardState {
  const [term = 0, voteTerm = 0] = ["CurrentTerm", "LastVoteTerm"].map((key) => {
    const bytes = values.get(key) ?? Buffer.alloc(8);
    const value = bytes.length === 8 ? Number(decodeInteger(bytes)) : Number.NaN;
    if (!Number.isSafeInteger(value)) throw damaged(path, `${key} is invalid`);
    return value;
  });
  const unknown = [...values.keys()].find((key) => !STABLE_KEYS.includes(key));
  if (unknown !== undefined) throw damaged(path, `unknown key ${JSON.stringify(unknown)}`);
  if (voteTerm > term) throw damaged(path, `it has a vote in term ${voteTerm}, after term ${term}`);
  return { term, vote: voteTerm === term ? (values.get("LastVoteCand")?.toString() ?? "") : "" };
}

const STABLE_KEYS = ["CurrentTerm", "LastVoteTerm", "LastVoteCand"];
