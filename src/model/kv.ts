/** KV entries, sessions and KV replication (Consul HTTP API, "KV Store" and "Sessions"). */
import { indexOfText } from "./index-of-text.ts";
import {
  bool,
  bytes,
  duration,
  extension,
  int,
  list,
  nullableTime,
  omitEmpty,
  stored,
  struct,
  text,
  uint64,
  type Static,
} from "./schema.ts";
import { zeroValue } from "./zero-value.ts";

/** An entry of the KV store. `Key` represents arbitrary bytes (see key-text.ts). */
export const DirEntry = stored(
  struct(
    "DirEntry",
    {
      LockIndex: int({ description: "Number of times the key was locked" }),
      Key: text(),
      Flags: uint64({ description: "64 bits for the client's own use" }),
      Value: bytes(),
      Session: omitEmpty(text({ description: "The session that holds the lock" })),
      CreateIndex: int(),
      ModifyIndex: int(),
    },
    // When the leader deletes the key, in milliseconds since 1970. Only keys with a TTL have it.
    { ExpiresAt: extension(int()) },
  ),
);
export type DirEntry = Static<typeof DirEntry>;
export const ZERO_KV_ENTRY = zeroValue(DirEntry);

/** An earlier or the current value of a key, from the history. Consul keeps none. */
export const KeyVersion = struct("KeyVersion", {
  Index: int({ description: "Raft index of the write" }),
  Time: nullableTime({ description: "Time of the write; null if the server does not know it" }),
  IsDeleted: omitEmpty(bool()),
  Flags: uint64(),
  Value: bytes(),
});
export type KeyVersion = Static<typeof KeyVersion>;

export const KVS_OPS = [
  "set",
  "delete",
  "delete-cas",
  "delete-tree",
  "cas",
  "lock",
  "unlock",
] as const;
export type KvsOp = (typeof KVS_OPS)[number];
/** @param verb of a KVS request or of a KV operation in a transaction */
export const isKvWrite = (verb: string): boolean => KVS_OPS.some((op) => op === verb);

/** @param search any part of the key; upper and lower case are equal */
export function keyMatcher(search: string): (key: string) => boolean {
  if (search === "") return () => true;
  const wanted = search.toLowerCase();
  return (key) => indexOfText(key.toLowerCase(), wanted) !== -1;
}

/** Returns a function that cuts a key after the first separator that follows the prefix. A key without one stays whole. */
export function keyCutter(prefix: string, separator: string): (key: string) => string {
  if (separator === "") return (key) => key;
  return (key) => {
    const at = indexOfText(key, separator, prefix.length);
    return at === -1 ? key : key.slice(0, at + separator.length);
  };
}

/** @param search see `keyMatcher` */
export function searchKeys(keys: readonly string[], search: string): readonly string[] {
  return search === "" ? keys : keys.filter(keyMatcher(search));
}

export const ServiceCheck = struct("ServiceCheck", { ID: text(), Namespace: text() });
export type ServiceCheck = Static<typeof ServiceCheck>;

export const Session = stored(
  struct("Session", {
    ID: text(),
    Name: text(),
    Node: text(),
    LockDelay: duration(),
    Behavior: text({
      description: "release or delete: what happens to locked keys when the session ends",
    }),
    TTL: text({ description: "Go duration, or empty for none" }),
    NodeChecks: list(text()),
    ServiceChecks: list(ServiceCheck),
    Checks: omitEmpty(list(text())),
    CreateIndex: int(),
    ModifyIndex: int(),
  }),
);
export type Session = Static<typeof Session>;
export const ZERO_SESSION = zeroValue(Session);

/** A `replicate` block in the configuration of servers (docs/kv/replication.md). */
export interface KvReplication {
  /** Prefix of the replicated keys. Cannot be empty, or overlap with that of another block. */
  readonly prefix: string;
  /** The datacenter to copy the keys from. */
  readonly from: string;
  /** Allows clients to write to the copy. The next change of the source, or the next full comparison, overwrites this. */
  readonly writable: boolean;
}

/** Status of a replication from another datacenter, reported by the leader. */
export const KvReplicationState = struct("KvReplicationState", {
  Type: text({ description: "keys, config entries or intentions" }),
  Prefix: text({ description: "Only for keys" }),
  From: text({ description: "Source datacenter" }),
  Writable: bool(),
  Index: int({
    description: "Raft index of the source datacenter up to which all changes are copied",
  }),
  Written: int({ description: "Number of records set or deleted since this server became leader" }),
  Lag: duration({
    output: "string",
    description: "Time since the copy was last known to be complete; 0s while it is",
  }),
  LastError: text({ description: "Reason why replication is stopped; empty while it runs" }),
});
export type KvReplicationState = Static<typeof KvReplicationState>;
