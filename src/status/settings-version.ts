/** Which keys count as an app's settings under `rollcall run`, and the hashes that name them. */
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { RETRY_KEY } from "./run-metadata.ts";

const HASH_CHARS = 12;

export interface Settings {
  /** A hash of all names and values, so an undo restores the earlier version. */
  readonly version: string;
  /** The values, by their keys without the prefix, in the order of their names. */
  readonly values: ReadonlyMap<string, Uint8Array>;
}

/** All entries under one prefix, which has a final slash. */
export type Folder<Entry> = Readonly<{ prefix: string; entries: readonly Entry[] }>;

/** Matches a name such as `.retry`. It leaves out `.` and `..`, so that instances reject them. */
const HIDDEN_NAME = /(?:^|\/)\.(?!\.?(?:\/|$))/;

/** Whether a key, without its prefix, is a setting. A dot name such as `.retry` is not. */
export const isSettingName = (name: string): boolean => !HIDDEN_NAME.test(name);

/** Returns the settings with these names and values. The last value of a repeated name wins. */
export function settingsOf(pairs: Iterable<readonly [string, Uint8Array]>): Settings {
  const values = new Map([...new Map(pairs)].toSorted(([a], [b]) => (a < b ? -1 : 1)));

  const hash = sha256.create();
  for (const [name, value] of values) {
    hash.update(utf8ToBytes(JSON.stringify([name, value.length]))).update(value);
  }
  return { version: bytesToHex(hash.digest()).slice(0, HASH_CHARS), values };
}

/**
 * Returns a hash of the names and modify indexes of the settings and of the `.retry` key. Unlike a
 * version, it is new when earlier values are written again.
 *
 * @param folders all of an instance's prefixes, in their order
 */
export function revisionOf(
  folders: readonly Folder<Readonly<{ Key: string; ModifyIndex: number | bigint }>>[],
): string {
  const lines = folders.flatMap(({ prefix, entries }) =>
    entries
      .filter(({ Key }) => Key === prefix + RETRY_KEY || isSettingName(Key.slice(prefix.length)))
      .map(({ Key, ModifyIndex }) => `${ModifyIndex} ${Key}`)
      .toSorted(),
  );
  return bytesToHex(sha256(utf8ToBytes(JSON.stringify(lines)))).slice(0, HASH_CHARS);
}
