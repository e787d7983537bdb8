/**
 * Writes to the key/value store that never overwrite the change of somebody else, and their
 * reversal.
 */
import type { Client, KvEntry } from "@rollcall/client";

/** The number of operations in each transaction. An agent accepts up to 128. */
const BATCH_MAX = 64;
/**
 * The limit for the values of one transaction together. A transaction may have 512 KB, and base64
 * adds a third.
 */
const BATCH_MAX_BYTES = 350_000;

/** The parts of an entry that a copy has too. */
export type KeyRecord = Pick<KvEntry, "Key" | "Value" | "exactFlags" | "ModifyIndex">;

/**
 * Writes a key with check-and-set.
 *
 * @returns whether the key still had the index of `seen`; undefined stands for no key
 */
export function saveKey(
  api: Client,
  key: string,
  value: Uint8Array | string,
  seen: KvEntry | undefined,
): Promise<boolean> {
  return api.kv.cas(key, value, seen, seen === undefined ? {} : { flags: seen.exactFlags });
}

/**
 * Writes the value from before a save.
 *
 * @throws {Error} if the key has changed since
 */
export async function restoreValue(api: Client, before: KvEntry, written: string): Promise<void> {
  const current = await api.kv.get(before.Key);
  if (current?.text() !== written) throw new Error(`${before.Key} has changed since then`);
  if (!(await api.kv.cas(before.Key, before.Value, current, { flags: before.exactFlags }))) {
    throw new Error(`${before.Key} has changed since then`);
  }
}

/**
 * Deletes a key with check-and-set.
 *
 * @returns whether the key still had the index of `seen`
 */
export async function deleteKey(api: Client, seen: KeyRecord): Promise<boolean> {
  const { value } = await api.call("DELETE /v1/kv/:key", { path: seen.Key, cas: seen.ModifyIndex });
  return value;
}

/**
 * Creates keys, without their locks. Keys that exist are kept.
 *
 * @returns the created keys
 */
export const createKeys = (
  api: Client,
  entries: readonly KeyRecord[],
): Promise<readonly KeyRecord[]> =>
  putKeys(
    api,
    entries.map(({ Key, Value, exactFlags }) => ({ Key, Value, exactFlags, ModifyIndex: 0 })),
  );

/**
 * Writes the keys that still have the given `ModifyIndex`, where 0 stands for no key.
 *
 * @param written collects the written keys, so that the caller knows them if a later request fails
 * @returns the written keys, with their new indexes
 */
export const putKeys = (
  api: Client,
  entries: readonly KeyRecord[],
  written: KeyRecord[] = [],
): Promise<readonly KeyRecord[]> => writeKeys(api, entries, "put", written);

/**
 * Deletes the keys that have not changed since they were read.
 *
 * @param deleted collects the deleted keys, as in `putKeys`
 * @returns the deleted keys
 */
export const deleteKeys = (
  api: Client,
  entries: readonly KeyRecord[],
  deleted: KeyRecord[] = [],
): Promise<readonly KeyRecord[]> => writeKeys(api, entries, "delete", deleted);

/**
 * Copies all keys of a folder to another one, but no locks. Keys that exist there are kept.
 * Both names end with a slash.
 *
 * @param copies collects the new keys, as in `putKeys`
 */
export async function copyFolder(
  api: Client,
  from: string,
  to: string,
  copies: KeyRecord[],
): Promise<FolderCopy> {
  const originals = await api.kv.list(from);
  const target = (key: string): string => to + key.slice(from.length);
  await putKeys(
    api,
    originals.map(({ Key, Value, exactFlags }) => ({
      Key: target(Key),
      Value,
      exactFlags,
      ModifyIndex: 0,
    })),
    copies,
  );
  const created = new Set(copies.map(({ Key }) => Key));
  return {
    copied: originals.filter(({ Key }) => created.has(target(Key))),
    skippedCount: originals.length - copies.length,
  };
}
export interface FolderCopy {
  /** The original entries that were copied. */
  readonly copied: readonly KeyRecord[];
  /** The number of keys that already exist at the target, or that the token may not write. */
  readonly skippedCount: number;
}

type Write = "put" | "delete";

async function writeKeys(
  api: Client,
  entries: readonly KeyRecord[],
  write: Write,
  written: KeyRecord[],
): Promise<readonly KeyRecord[]> {
  for (const batch of batchesOf(entries)) written.push(...(await writeBatch(api, batch, write)));
  return written;
}

function batchesOf(entries: readonly KeyRecord[]): readonly (readonly KeyRecord[])[] {
  const batches: KeyRecord[][] = [];
  let sizeBytes = Infinity;
  for (const entry of entries) {
    const last = batches.at(-1);
    sizeBytes += entry.Value.length;
    if (last === undefined || last.length === BATCH_MAX || sizeBytes > BATCH_MAX_BYTES) {
      batches.push([entry]);
      sizeBytes = entry.Value.length;
    } else last.push(entry);
  }
  return batches;
}

async function writeBatch(
  api: Client,
  entries: readonly KeyRecord[],
  write: Write,
): Promise<readonly KeyRecord[]> {
  let rest = entries;
  while (rest.length > 0) {
    const [only] = rest;
    if (rest.length === 1 && only !== undefined) return writeOne(api, only, write);
    const outcome = await api.txn(
      rest.map(({ Key, Value, exactFlags: Flags, ModifyIndex }) =>
        write === "put"
          ? { KV: { Verb: "cas", Key, Value, Flags, Index: ModifyIndex } }
          : { KV: { Verb: "delete-cas", Key, Index: ModifyIndex } },
      ),
    );
    if (outcome.kind === "done") {
      return write === "delete" ? rest : outcome.results.flatMap(({ KV }) => KV ?? []);
    }
    // One changed key fails the whole transaction: repeat it without that key.
    const changed = new Set(outcome.errors.map(({ OpIndex }) => OpIndex));
    if (changed.size === 0) throw new Error("Couldn't write the keys");
    rest = rest.filter((_, i) => !changed.has(i));
  }
  return [];
}

/**
 * Writes or deletes one key outside a transaction, because the largest values do not fit into one.
 */
async function writeOne(
  api: Client,
  entry: KeyRecord,
  write: Write,
): Promise<readonly KeyRecord[]> {
  if (write === "delete") return (await deleteKey(api, entry)) ? [entry] : [];
  const { Key, Value, exactFlags: flags } = entry;
  if (!(await api.kv.cas(Key, Value, entry, { flags }))) return [];
  const written = await api.kv.get(Key);
  return written === undefined ? [] : [written];
}
