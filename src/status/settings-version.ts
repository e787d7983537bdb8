/** Which keys count as an app's settings under `rollcall run`, and the hashes that name them. */
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { RETRY_KEY } from "./run-metadata.ts";

const HASH_CHARS = 12;

export interface Settings {
  /** A hash of all names and values. It is secret, because it would confirm a guessed password. */
  readonly version: string;
  /** The public name of the settings: the `revisionOfKeys` of the keys that they came from. */
  readonly revision: string;
  /** The values, by their keys without the prefix, in the order of their names. */
  readonly values: ReadonlyMap<string, Uint8Array>;
}

/** All entries under one prefix, which has a final slash. */
export type Folder<Entry> = Readonly<{ prefix: string; entries: readonly Entry[] }>;

type Indexed = Readonly<{ Key: string; ModifyIndex: number | bigint }>;
export type Valued = Readonly<{ Key: string; Value: Uint8Array | null }>;

/** Matches a name such as `.retry`. It leaves out `.` and `..`, so that instances reject them. */
const HIDDEN_NAME = /(?:^|\/)\.(?!\.?(?:\/|$))/;

/** Whether a key, without its prefix, is a setting. A dot name such as `.retry` is not. */
export const isSettingName = (name: string): boolean => !HIDDEN_NAME.test(name);

/** Returns the keys that are settings, in the order of the prefixes. Later names override. */
export const settingKeysOf = <Entry extends Valued>(folders: readonly Folder<Entry>[]) =>
  folders.flatMap(({ prefix, entries }) =>
    entries
      .map((entry) => ({
        entry,
        name: entry.Key.slice(prefix.length),
        value: entry.Value ?? new Uint8Array(),
      }))
      .filter(({ entry, value }) => !entry.Key.endsWith("/") || value.length > 0)
      .filter(({ name }) => isSettingName(name)),
  );

/** Returns the settings with these names and values. The last value of a repeated name wins. */
export function settingsOf(
  pairs: Iterable<readonly [string, Uint8Array]>,
  revision = "",
): Settings {
  const values = new Map([...new Map(pairs)].toSorted(([a], [b]) => (a < b ? -1 : 1)));

  const hash = sha256.create();
  for (const [name, value] of values) {
    hash.update(utf8ToBytes(JSON.stringify([name, value.length]))).update(value);
  }
  return { version: bytesToHex(hash.digest()).slice(0, HASH_CHARS), revision, values };
}

/**
 * Returns a hash of the names and modify indexes of the settings and of the `.retry` key. Unlike a
 * version, it is new when earlier values are written again.
 *
 * @param folders all of an instance's prefixes, in their order
 */
export function revisionOf(folders: readonly Folder<Indexed>[]): string {
  const lines = folders.flatMap(({ prefix, entries }) =>
    linesOf(
      entries.filter(
        ({ Key }) => Key === prefix + RETRY_KEY || isSettingName(Key.slice(prefix.length)),
      ),
    ),
  );
  return hashOf(lines);
}

/** Returns a hash of the names and modify indexes of exactly these keys. */
export const revisionOfKeys = (entries: readonly Indexed[]): string => hashOf(linesOf(entries));

const linesOf = (entries: readonly Indexed[]): string[] =>
  entries.map(({ Key, ModifyIndex }) => `${ModifyIndex} ${Key}`).toSorted();

const hashOf = (lines: readonly string[]): string =>
  bytesToHex(sha256(utf8ToBytes(JSON.stringify(lines)))).slice(0, HASH_CHARS);
