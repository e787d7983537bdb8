/**
 * The replicated record of a purge. It is an entry of the system metadata, so Consul and Rollcall
 * 3.0.0 store it and keep it in their snapshots without acting on it.
 *
 * Each key or prefix has one record, which the next purge of it replaces. Records are never
 * deleted, because a server that has left can return with its old files at any time.
 */
import { createHash } from "node:crypto";
import { SYSTEM_METADATA, type Command, type SystemMetadataEntry } from "../../model/index.ts";
import { ReadView, systemMetadataCommand, type Tables } from "../state/index.ts";

export interface PurgeTarget {
  readonly Key: string;
  /** Whether `Key` is a prefix. */
  readonly Recurse: boolean;
}

interface StoredPurge extends PurgeTarget {
  /** A random ID. The index can't identify a purge, because indexes repeat after a recovery. */
  readonly ID: string;
  /** The leader's time, in milliseconds since 1970. */
  readonly WallMs: number;
}

export interface PurgeRecord extends StoredPurge {
  /** The purge erases the values that were replaced or deleted before this Raft index. */
  readonly index: number;
}

/** Returns the key of a record. It has a hash, because such keys ignore case. */
const keyOf = ({ Key, Recurse }: PurgeTarget): string =>
  SYSTEM_METADATA.purgePrefix +
  createHash("sha256")
    .update(JSON.stringify([Key, Recurse]))
    .digest("hex");

const decode = ({ Value, ModifyIndex }: SystemMetadataEntry): PurgeRecord => ({
  ...(JSON.parse(Value) as StoredPurge),
  index: ModifyIndex,
});

export const purgeCommand = (purge: StoredPurge): Command =>
  systemMetadataCommand(keyOf(purge), JSON.stringify(purge));

export const isPurgeCommand = ({ type, body }: Command): boolean =>
  type === "SystemMetadata" && body.Entry?.Key.startsWith(SYSTEM_METADATA.purgePrefix) === true;

export const listPurges = (view: ReadView): PurgeRecord[] =>
  view.systemMetadataWithPrefix(SYSTEM_METADATA.purgePrefix).map(decode);

/** Returns the latest purge of exactly this key or prefix. */
export const findPurge = (view: ReadView, target: PurgeTarget): PurgeRecord | undefined =>
  view.systemMetadataWithPrefix(keyOf(target)).map(decode)[0];

/**
 * Replaces the purges in the tables of a backup with the cluster's own. A purge concerns the files
 * of a cluster's servers, which a restore doesn't replace, and its index only fits that cluster.
 *
 * @returns whether the tables may have changed
 */
export function keepOwnPurges(backup: Tables, own: Tables): boolean {
  const entriesOf = (tables: Tables) =>
    new ReadView(tables).systemMetadataWithPrefix(SYSTEM_METADATA.purgePrefix);
  const [dropped, kept] = [entriesOf(backup), entriesOf(own)];
  for (const { Key } of dropped) backup.systemMetadata.remove(Key);
  for (const entry of kept) backup.systemMetadata.put(entry);
  return dropped.length + kept.length > 0;
}

/** Returns whether a purge erases the value that a key had before a change at a Raft index. */
export const isErasedBy = (purge: PurgeRecord, key: string, index: number): boolean =>
  index <= purge.index && (purge.Recurse ? key.startsWith(purge.Key) : key === purge.Key);
