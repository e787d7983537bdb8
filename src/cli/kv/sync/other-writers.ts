/**
 * Notices other clients that write under the prefix of `kv sync`.
 *
 * No operation of a transaction can test a whole prefix, and a transaction has room for only some
 * of the unchanged keys. So the sync also reads the prefix again: after its question, which can
 * wait for minutes, and after its write.
 */
import type { DirEntry } from "../../../model/index.ts";
import { isSyncedEntry } from "./key-folder.ts";

/** The maximum number of keys that an error lists. */
const KEYS_MAX = 10;

/** Returns the keys that were created, written or deleted between two reads of a prefix. */
export function findChangedKeys(
  prefix: string,
  before: readonly DirEntry[],
  after: readonly DirEntry[],
): readonly string[] {
  const indexesOf = (entries: readonly DirEntry[]): ReadonlyMap<string, number> =>
    new Map(
      entries
        .filter((entry) => isSyncedEntry(entry, prefix))
        .map(({ Key, ModifyIndex }) => [Key, ModifyIndex]),
    );

  const [old, current] = [indexesOf(before), indexesOf(after)];
  const keys = new Set([...old.keys(), ...current.keys()]);
  return [...keys].filter((key) => old.get(key) !== current.get(key));
}

/** Returns the start of a sentence, such as "another client has changed a, b". */
export function describeChangedKeys(keys: readonly string[]): string {
  const rest = keys.length > KEYS_MAX ? ` and ${keys.length - KEYS_MAX} more` : "";
  return `another client changed ${keys.slice(0, KEYS_MAX).join(", ")}${rest}`;
}
