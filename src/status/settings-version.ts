/** Which keys count as an app's settings under `rollcall run`, and the version that they have. */
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { parseTurn, runKeyOf, type RolloutKeys, type RolloutTarget } from "./rollouts.ts";

const VERSION_CHARS = 12;

export interface Settings {
  /** A hash of all names and values, so an undo restores the earlier version. */
  readonly version: string;
  /** The values, by their keys without the prefix. */
  readonly values: ReadonlyMap<string, Uint8Array>;
}

type Entry = Readonly<{ Key: string; Value: Uint8Array | null }>;

/** Matches a name such as `.run`. It leaves out `.` and `..`, so that instances reject them. */
const HIDDEN_NAME = /(?:^|\/)\.(?!\.?(?:\/|$))/;

/** Whether a key, without its prefix, is a setting. A dot name such as `.run` is not. */
export const isSettingName = (name: string): boolean => !HIDDEN_NAME.test(name);

/** Returns the settings among the entries under a prefix, without dot names and empty folders. */
export function settingsOf(prefix: string, entries: readonly Entry[]): Settings {
  const pairs = entries
    .filter(({ Key, Value }) => !Key.endsWith("/") || (Value?.length ?? 0) > 0)
    .map(({ Key, Value }) => [Key.slice(prefix.length), Value ?? new Uint8Array()] as const)
    .filter(([name]) => isSettingName(name))
    .toSorted(([a], [b]) => (a < b ? -1 : 1));

  const hash = sha256.create();
  for (const [name, value] of pairs) {
    hash.update(utf8ToBytes(JSON.stringify([name, value.length]))).update(value);
  }
  return { version: bytesToHex(hash.digest()).slice(0, VERSION_CHARS), values: new Map(pairs) };
}

/** Returns the version and the turn of a rollout, from all entries under its prefix. */
export function rolloutKeysOf(target: RolloutTarget, entries: readonly Entry[]): RolloutKeys {
  const turn = entries.find(({ Key }) => Key === runKeyOf(target, "turn"));
  const { version } = settingsOf(target.prefix, entries);
  return { version, turn: turn && parseTurn(turn.Value) };
}
