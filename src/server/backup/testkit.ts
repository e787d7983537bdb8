/** Creates backups of any size for tests. */
import { simPlatform } from "../../platform/sim/index.ts";
import { writeArchive } from "../snapshot/index.ts";
import { ChunkCollector, encodeSnapshot, Store } from "../state/index.ts";

const VALUE_BYTES = 100_000;

interface ArchiveOptions {
  /** The number of keys `data/N`, whose values cannot be compressed. */
  readonly keyCount?: number;
  /** Bytes after the last record, which the checksums cover. */
  readonly tail?: readonly number[];
}

export async function* archiveOf(
  index: number,
  { keyCount = 0, tail = [] }: ArchiveOptions = {},
): AsyncGenerator<Uint8Array, void> {
  const tables = new Store().snapshot();
  // The window of gzip is shorter than a value, so all keys can have the same one.
  const Value = simPlatform({ seed: 1 }).random.bytes(VALUE_BYTES);
  const entry = { LockIndex: 0, Flags: 0n, Value, Session: "", CreateIndex: 1, ModifyIndex: 1 };
  for (let at = 0; at < keyCount; at += 1) tables.kv.put({ ...entry, Key: `data/${at}` });
  const content = { tables, lastIndex: index, chunks: new ChunkCollector().state };
  const state = [...encodeSnapshot(content), Uint8Array.from(tail)];
  const Size = state.reduce((sum, { length }) => sum + length, 0);
  const meta = { Version: 1, ID: "x", Index: index, Term: 2, Peers: "", ConfigurationIndex: 1 };
  yield* writeArchive({ meta: { ...meta, Configuration: { Servers: [] }, Size }, state, nowMs: 0 });
}
