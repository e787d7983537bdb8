/**
 * Recognizes the data directory of a Consul server, and one that was imported from Consul
 * (import/data-dir-import.ts).
 *
 * An import replaces `raft/raft.db` by the import record, a short text. Consul opens a file of that
 * name with both of its log stores, and exits because it is no database. Without the record, Consul
 * would start with an empty log, and could vote twice in a term.
 */
import { join } from "node:path";
import type { RuntimeConfig } from "../../config/index.ts";
import type { Disk, Logger, Platform } from "../../platform/index.ts";
import { decodeCheckedJson, encodeCheckedJson } from "../../raft/wal/index.ts";

export const BOLT_NAME = "raft.db";
export const WAL_META_NAME = "wal-meta.db";
export const BACKUP_NAME = "consul-backup";

const RECORD_TEXT = `\
Rollcall has imported the data of Consul in this directory. Do not delete this file: it keeps Consul from starting without its log.
Consul's files are in ${BACKUP_NAME}/. To go back to Consul, follow Rollcall's migration guide.
`;
const RECORD_BYTES_MAX = 1024;

export interface ImportRecord {
  /** The last index of Consul's log. */
  readonly lastIndex: number;
  /**
   * Whether the import has finished. It is false while the imported files still have their
   * temporary names.
   */
  readonly isComplete: boolean;
}

/**
 * Whether a file in `raft/wal` belongs to Consul's write-ahead log. The names of Rollcall's
 * segments are shorter.
 */
export const isConsulWalFile = (name: string): boolean =>
  name.startsWith(WAL_META_NAME) || /^\d{20}-[\da-f]{16}\.wal$/.test(name);

/**
 * Finds out whether a Raft directory belongs to Consul, or was imported from Consul. Changes
 * nothing on the disk.
 *
 * @returns "consul" for a log of Consul, also a damaged one; undefined if the directory is new, or
 *   only Rollcall has written its log
 */
export async function findConsulData(
  disk: Disk,
  raftDir: string,
): Promise<"consul" | ImportRecord | undefined> {
  if ((await listNames(disk, raftDir)).includes(BOLT_NAME)) {
    await using file = await disk.open(join(raftDir, BOLT_NAME));
    const lines = Buffer.from(await file.read(0, RECORD_BYTES_MAX))
      .toString()
      .split("\n");
    const record = decodeCheckedJson(Buffer.from(lines.at(-2) ?? ""));
    return (record as ImportRecord | undefined) ?? "consul";
  }
  return (await listNames(disk, join(raftDir, "wal"))).some(isConsulWalFile) ? "consul" : undefined;
}

export function writeImportRecord(
  disk: Disk,
  raftDir: string,
  record: ImportRecord,
): Promise<void> {
  const bytes = Buffer.concat([Buffer.from(RECORD_TEXT), encodeCheckedJson(record)]);
  return disk.replace(join(raftDir, BOLT_NAME), bytes);
}

/** Returns the names of the entries in a directory, or none if it is missing. */
export async function listNames(disk: Disk, directory: string): Promise<string[]> {
  return ((await disk.list(directory)) ?? []).map(({ name }) => name);
}

export interface ImportOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly config: RuntimeConfig;
  /** Called before an import, which can take long. */
  readonly onWaiting?: (() => void) | undefined;
}
