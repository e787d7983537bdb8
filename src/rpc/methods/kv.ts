/** KVS: keys, values and locks. */
import { refused, RollcallError } from "../../errors/index.ts";
import {
  bool,
  extension,
  DirEntry,
  int,
  KeyVersion,
  KvsRequest,
  list,
  msgpackCodec,
  struct,
  text,
  type Static,
} from "../../model/index.ts";
import {
  answer,
  conditionReply,
  convertedQueryArgs,
  listAnswer,
  method,
  query,
  queryArgs,
  requestArgs,
  unconvertedReply,
} from "./method.ts";
import { toQuery, type QueryOptions } from "./query.ts";
import { BLOCKING_READ, WRITE } from "./traits.ts";

export interface KeyQuery extends QueryOptions {
  readonly Key: string;
}
/** A part of a list. An extension to Consul's arguments: its servers return the whole list. */
interface PageQuery {
  /** Returns only what comes after this key. Absent or "": from the first key on. */
  readonly After?: string;
  /** Maximum length of the list. Absent or 0: no limit. */
  readonly Limit?: number;
}
const PAGE = { After: extension(text()), Limit: extension(int()) };

export interface KeyTreeQuery extends KeyQuery, PageQuery {
  /**
   * Returns only the entries that changed after this index, and `Count`. 0 or absent: all entries.
   * An extension to Consul's arguments: servers that do not support it return all entries.
   */
  readonly Since?: number;
}
export interface KeyListQuery extends QueryOptions, PageQuery {
  readonly Prefix: string;
  readonly Seperator: string;
  /**
   * Returns only the keys that contain this text. An extension to Consul's arguments: its servers
   * return all keys.
   */
  readonly Search?: string;
}
export interface Entries {
  readonly Entries: readonly DirEntry[];
}
export interface ChangedEntries extends Entries {
  /**
   * Number of all entries under the key. Present if only the changed ones were requested and
   * returned.
   */
  readonly Count?: number;
}

const LockRequest = struct(
  "LockRequest",
  { Datacenter: text(), DirEnt: DirEntry, WaitMs: int() },
  { Token: text() },
);
const LockReply = struct("LockReply", { IsAcquired: bool(), Fence: int() });
/**
 * The reply to a request for a lock. `Fence` is the number to pass to `KVS.ApplyFenced`. It is 0 if
 * the lock was not acquired, or if the leader runs Consul.
 */
export type LockReply = Static<typeof LockReply>;

/**
 * A write of a key that succeeds only while a lock is held. `Lock` is the key of that lock, and
 * `Fence` the number that its holder received.
 */
const FencedRequest = struct(
  "FencedRequest",
  { ...KvsRequest.properties, Fence: int(), Lock: text() },
  { Token: text() },
);

const ExpiringRequest = struct(
  "ExpiringRequest",
  { ...KvsRequest.properties, TtlMs: int() },
  { Token: text() },
);

const CONDITIONAL: ReadonlySet<string> = new Set(["cas", "delete-cas", "lock", "unlock"]);

const apply = method<KvsRequest, boolean>({
  ...WRITE,
  timer: "kvs.apply",
  args: requestArgs(KvsRequest),
  reply: conditionReply(({ Op }: KvsRequest) => CONDITIONAL.has(Op)),
});

export const KV = {
  /**
   * Writes, deletes, locks or unlocks a key. Returns false if the condition of the operation was
   * not met.
   */
  "KVS.Apply": apply,
  /**
   * Acquires a lock. Waits for it for up to `WaitMs`, in the order of the requests. Leaders that
   * run Consul do not wait.
   */
  "KVS.Acquire": method<Static<typeof LockRequest>, LockReply>({
    ...WRITE,
    args: requestArgs(LockRequest),
    reply: unconvertedReply(msgpackCodec(LockReply)),
    fallback: async (call, { Datacenter, DirEnt, Token }) => {
      const request: KvsRequest = { Datacenter, Op: "lock", DirEnt };
      const args = Token === undefined ? request : { ...request, Token };
      return { IsAcquired: await call("KVS.Apply", apply, args), Fence: 0 };
    },
  }),
  /**
   * A write that takes effect only while the session that got `Fence` holds the lock. Returns false
   * otherwise.
   */
  "KVS.ApplyFenced": method<Static<typeof FencedRequest>, boolean>({
    ...WRITE,
    args: requestArgs(FencedRequest),
    reply: unconvertedReply(msgpackCodec(bool())),
    fallback: () => {
      const text = "The leader runs Consul, which does not support the fence parameter";
      return Promise.reject(refused(text));
    },
  }),
  /**
   * Writes a key that the servers delete after `TtlMs`. Returns false if the condition of the
   * operation was not met.
   */
  "KVS.ApplyExpiring": method<Static<typeof ExpiringRequest>, boolean>({
    ...WRITE,
    args: requestArgs(ExpiringRequest),
    reply: unconvertedReply(msgpackCodec(bool())),
    fallback: () => {
      const text = "The leader runs Consul, which does not support the ttl parameter";
      return Promise.reject(refused(text));
    },
  }),
  /** Returns one key. `Entries` is empty if it does not exist. */
  "KVS.Get": query<KeyQuery, Entries>({
    ...BLOCKING_READ,
    args: queryArgs({ Key: text() }),
    reply: listAnswer("Entries", DirEntry),
  }),
  "KVS.List": query<KeyTreeQuery, ChangedEntries>({
    ...BLOCKING_READ,
    replySize: "bulk",
    args: convertedQueryArgs(
      { Key: text(), Since: extension(int()), ...PAGE },
      {
        toWire: ({ Key, Since = 0, After = "", Limit = 0 }) => ({ Key, Since, After, Limit }),
        fromWire: (wire) => {
          const { Key, Since, After, Limit } = wire;
          return { ...toQuery(wire), Key, Since, After, Limit };
        },
      },
    ),
    reply: answer(
      { Entries: list(DirEntry), Count: extension(int()) },
      {
        toWire: ({ Entries, Count = 0 }) => ({ Entries, Count }),
        fromWire: ({ Entries, Count }) => ({ Entries: Entries ?? [], Count }),
      },
    ),
  }),
  /** The last versions of a key, latest first. Consul does not have this method. */
  "KVS.Versions": query<KeyQuery, { readonly Versions: readonly KeyVersion[] }>({
    ...BLOCKING_READ,
    reads: "leader",
    replySize: "large",
    isRollcallOnly: true,
    args: queryArgs({ Key: text() }),
    reply: listAnswer("Versions", KeyVersion),
    fallback: () =>
      Promise.reject(
        new RollcallError("request/not-found", "The servers do not keep key versions"),
      ),
  }),
  "KVS.ListKeys": query<KeyListQuery, { readonly Keys: readonly string[] }>({
    ...BLOCKING_READ,
    replySize: "large",
    args: convertedQueryArgs(
      { Prefix: text(), Seperator: text(), Search: extension(text()), ...PAGE },
      {
        toWire: ({ Prefix, Seperator, Search = "", After = "", Limit = 0 }) => {
          return { Prefix, Seperator, Search, After, Limit };
        },
        fromWire: (wire) => {
          const { Prefix, Seperator, Search, After, Limit } = wire;
          return { ...toQuery(wire), Prefix, Seperator, Search, After, Limit };
        },
      },
    ),
    reply: listAnswer("Keys", text()),
  }),
};
