/**
 * Decodes all data of Consul before an import. A server would fail at an unknown record, and skip a
 * command that it cannot decode.
 */
import { createHash } from "node:crypto";
import { RollcallError } from "../../errors/index.ts";
import type { SkipsType } from "../../model/index.ts";
import { configurationOf, toWalEntry, type Entry } from "../../raft/index.ts";
import type { HardState, WalEntry } from "../../raft/wal/index.ts";
import { ChunkCollector, decodeCommand, decodeSnapshot, isChunk } from "../state/index.ts";
import { damaged } from "./consul-log.ts";
import type { ConsulSource } from "./consul-source.ts";
import { sizeOfEntry, type ImportProgress } from "./import-progress.ts";

/** An estimate of how much larger the state is in memory than in its snapshot. */
const STATE_BYTES_PER_SNAPSHOT_BYTE = 4;

export interface CheckedSource {
  readonly transactionId: bigint;
  readonly hardState: HardState;
  readonly lastIndex: number;
  /** The space that the entries need in Rollcall's log. */
  readonly sizeBytes: number;
  /** A hash of all log entries that were checked. */
  readonly digest: string;
}

interface CheckOptions {
  readonly progress: ImportProgress;
  readonly skipsType: SkipsType;
}

/**
 * Decodes the snapshot and all entries of Consul, to find out whether a server could load them.
 *
 * @throws {RollcallError} `wire/malformed`, `disk/failed`
 */
export async function checkSource(
  source: ConsulSource,
  options: CheckOptions,
): Promise<CheckedSource> {
  const { snapshot, transactionId, hardState } = source;
  const { progress, skipsType } = options;
  const chunks = await checkSnapshot(source, options);
  // The start decodes the snapshot again, and must not need the memory for two states.
  progress.reportGarbage(STATE_BYTES_PER_SNAPSHOT_BYTE * (snapshot?.sizeBytes ?? 0));
  const digest = new EntryDigest();
  let lastIndex = snapshot?.index ?? 0;
  let sizeBytes = 0;
  for await (const entry of source.entries()) {
    try {
      checkEntry(entry, chunks, skipsType);
    } catch (error) {
      throw undecodable(`entry ${entry.index} of ${source.path}`, error);
    }
    const stored = toWalEntry(entry);
    digest.add(stored);
    sizeBytes += sizeOfEntry(stored);
    lastIndex = entry.index;
    progress.reportEntry("checking the log", stored);
  }
  return { transactionId, hardState, lastIndex, sizeBytes, digest: digest.finish() };
}

/**
 * Decodes Consul's snapshot, to find out whether a server could restore it.
 *
 * @returns the chunks of the commands that later entries complete
 */
async function checkSnapshot(
  { snapshot }: ConsulSource,
  { progress, skipsType }: CheckOptions,
): Promise<ChunkCollector> {
  const chunks = new ChunkCollector();
  if (snapshot === undefined) return chunks;
  const { path, sizeBytes } = snapshot;
  async function* reported(slices: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
    let bytes = 0;
    for await (const slice of slices) {
      bytes += slice.length;
      progress.report("checking the snapshot", { bytes, total_bytes: sizeBytes });
      yield slice;
    }
  }
  try {
    // First the checksum, so that damage is not taken for an unknown record.
    for await (const _ of reported(snapshot.read()));
  } catch (error) {
    // Only errors of the operating system have a cause. Any other error means that the file is
    // damaged.
    if (!(error instanceof RollcallError) || error.cause !== undefined) throw error;
    throw damaged(path, "state.bin does not match its checksum");
  }
  try {
    chunks.restore((await decodeSnapshot(reported(snapshot.read()), { skipsType })).chunks);
    return chunks;
  } catch (error) {
    throw undecodable(`a record of ${path}`, error);
  }
}

function checkEntry(entry: Entry, chunks: ChunkCollector, skipsType: SkipsType): void {
  const { type, term, data, extensions } = entry;
  configurationOf(entry);
  if (type !== "command") return;
  const command = isChunk(extensions) ? chunks.add({ term, data, extensions }) : data;
  if (command !== undefined) decodeCommand(command, skipsType);
}

function undecodable(subject: string, error: unknown): unknown {
  if (!(error instanceof RollcallError) || error.code !== "wire/malformed") return error;
  return new RollcallError(
    "wire/malformed",
    `${subject} cannot be decoded: ${error.message}. If a later version or Consul Enterprise wrote it, start Consul again, ` +
      'and run "rollcall migrate check". Otherwise the file is damaged',
  );
}

export class EntryDigest {
  readonly #hash = createHash("sha256");

  add({ index, term, bytes }: WalEntry): void {
    this.#hash.update(`${index} ${term} ${bytes.length} `).update(bytes);
  }

  finish(): string {
    return this.#hash.digest("hex");
  }
}
