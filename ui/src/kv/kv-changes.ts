/**
 * Writes to the key/value store that never overwrite the change of somebody else, and their
 * reversal. The client's planner makes all writes of several keys.
 */
import type { Client, KeyChange, KvEntry, PlanStep } from "@rollcall/client";
import { problemOf } from "../api/problem-of.ts";

/**
 * Writes a value with check-and-set. The key keeps its flags and its expiry time.
 *
 * @returns whether the key still had the index of `seen`; undefined stands for no key
 */
export const saveKey = (
  api: Client,
  key: string,
  value: Uint8Array | string,
  seen: KvEntry | undefined,
): Promise<boolean> =>
  api.kv.cas(key, value, seen, seen && { flags: seen.exactFlags, expiresAt: seen.ExpiresAt });

/**
 * Deletes a key with check-and-set.
 *
 * @returns whether the key still had the index of `seen`
 */
export async function deleteKey(api: Client, seen: KvEntry): Promise<boolean> {
  const { value } = await api.call("DELETE /v1/kv/:key", { path: seen.Key, cas: seen.ModifyIndex });
  return value;
}

/** Returns the Undo of the user's own writes. It throws unless it has reverted all of them. */
export const undoOf = (api: Client, changes: readonly (KeyChange | PlanStep)[]) => async () => {
  const problem = problemOf(await api.planner.apply(await api.planner.planRevert(changes)));
  if (problem !== undefined) throw new Error(problem);
};
