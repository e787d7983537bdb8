/**
 * Writes to the key/value store that never lose the change of somebody else. The client's planner
 * reverts them, and makes all other writes of several keys.
 */
import type { Client, KvEntry } from "@rollcall/client";
import { classifyError } from "../../../src/errors/index.ts";
import { sizeOf } from "../api/read-entries.ts";
import { done, refused, revert, type Result } from "../api/result.ts";
import { countOf } from "../components/count-of.ts";

/** The values of a deleted folder stay in this tab for Undo, up to this size. */
const UNDO_MAX_BYTES = 10 * 1024 * 1024;

/**
 * Writes a value with check-and-set. The key keeps its flags and its expiry time.
 *
 * @param before undefined for a new key
 */
export async function saveKey(
  api: Client,
  Key: string,
  Value: Uint8Array,
  before: KvEntry | undefined,
): Promise<Result> {
  const after = { Key, Value, exactFlags: before?.exactFlags ?? 0n, ExpiresAt: before?.ExpiresAt };
  const options = { flags: after.exactFlags, expiresAt: after.ExpiresAt };
  if (!(await api.kv.cas(Key, Value, before, options))) {
    return refused(before ? "someone else changed this key" : "it already exists");
  }
  return done(`${before ? "Saved" : "Created"} ${Key}`, revert([{ before, after }]));
}

export async function deleteKey(api: Client, before: KvEntry): Promise<Result> {
  const { Key, ModifyIndex: Index } = before;
  // `delete-cas` accepts a missing key, and Undo would then revert the deletion of somebody else.
  const outcome = await api.txn([
    { KV: { Verb: "check-index", Key, Index } },
    { KV: { Verb: "delete", Key } },
  ]);
  if (outcome.kind === "done") {
    return done(`Deleted ${Key}`, revert([{ before, after: undefined }]));
  }

  const { OpIndex, What } = outcome.errors[0] ?? { OpIndex: 0, What: "" };
  const isChanged = OpIndex === 0 && classifyError(What).reason !== "permission-denied";
  return refused(isChanged ? "someone else changed or deleted this key" : What);
}

export async function deleteFolder(api: Client, folder: string): Promise<Result> {
  const entries = await api.kv.list(folder);
  if (entries.length === 0) return refused("it has no keys");
  const sizeBytes = sizeOf(entries);
  if (sizeBytes > UNDO_MAX_BYTES) {
    const size = `${Math.round(sizeBytes / 1e6)} MB`;
    return refused(`it holds ${size}, too much for Undo. Use the CLI to export and delete it`);
  }

  // The transaction returns the keys that it deletes, including those written since the list.
  const outcome = await api.txn([
    { KV: { Verb: "get-tree", Key: folder } },
    { KV: { Verb: "delete-tree", Key: folder } },
  ]);
  if (outcome.kind === "refused") return refused(outcome.errors[0]?.What ?? "");

  const changes = outcome.results.flatMap(({ KV }) => (KV ? { before: KV, after: undefined } : []));
  // JSON replaces bytes that are not UTF-8, so Undo would create such a key under another name.
  const hasExactNames = changes.every(({ before }) => !before.Key.includes("\uFFFD"));
  const text = `Deleted ${folder} with ${countOf(changes.length, "key")}`;
  return done(text, hasExactNames ? revert(changes) : undefined);
}
