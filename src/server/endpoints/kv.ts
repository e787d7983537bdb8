/** KVS: keys, values and locks. */
import type { ResolvedToken } from "../../acl/index.ts";
import { filterInSteps, forEachInSteps, type Steps } from "../../collections/index.ts";
import { refused, RollcallError } from "../../errors/index.ts";
import { goQuote, startsWith } from "../../encoding/go/index.ts";
import { LIMITS, nameTooLong } from "../../limits/index.ts";
import {
  isKvWrite,
  keyCutter,
  keyMatcher,
  kvTxnOp,
  validateUuidPrefix,
  type Command,
  type DirEntry,
  type KvsOp,
  type TxnResponse,
} from "../../model/index.ts";
import type { LockReply, Methods } from "../../rpc/index.ts";
import { canReadKey, requireKeyWrite } from "../access/index.ts";
import {
  indexOfDeletedKeys,
  indexRow,
  readKeyPage,
  type ReadableKeys,
  type IndexView,
  type ReadView,
} from "../state/index.ts";
import { cacheKeyOf, permissionKeyOf, queryHandler } from "./blocking-query.ts";
import { APPLY_FAILED, valueOf, type EndpointContext, type Handlers } from "./handler.ts";
import { listVersions } from "./history.ts";

/**
 * The largest number of attempts at a write that is fenced by a lock. Each attempt is an entry in
 * the log. Without a limit, one write of the lock's key would repeat all waiting writes.
 */
const FENCED_ATTEMPTS_MAX = 5;

const FENCED_OPERATIONS: ReadonlySet<KvsOp> = new Set([
  "set",
  "cas",
  "delete",
  "delete-cas",
  "delete-tree",
]);

export const kvHandlers: Handlers<"KVS"> = {
  "KVS.Apply": async (context, { Op, DirEnt, Token: token }) => {
    checkWrite(context, Op, DirEnt);
    if (Op === "lock") return acquireLock(context, DirEnt, token);
    const body = { Datacenter: context.datacenter, Op, DirEnt };
    return applyKvs(context, body, token);
  },
  "KVS.Acquire": async (context, { DirEnt, WaitMs, Token = "" }, signal) => {
    checkWrite(context, "lock", DirEnt);
    const { Key: key, Session: session } = DirEnt;
    const acquire = async (): Promise<LockReply> => {
      const IsAcquired = await acquireLock(context, DirEnt, Token);
      const entry = context.store.view().key(key);
      const isHeld = IsAcquired && entry?.Session === session;
      return { IsAcquired, Fence: isHeld ? entry.ModifyIndex : 0 };
    };
    const view = context.store.view();
    const mustWait = view.session(session) !== undefined && view.key(key)?.Session !== session;
    if (WaitMs <= 0 || !mustWait) return acquire();
    return context.locks.queues.wait({
      key,
      session,
      waitMs: Math.min(WaitMs, context.settings.maxQueryTimeMs),
      signal,
      acquire: async () => {
        // The token may have lost its permission while the session waited.
        const caller = await context.acl?.tokens.resolve(Token);
        if (caller !== undefined) requireKeyWrite(caller, "lock", key);
        return acquire();
      },
    });
  },
  "KVS.ApplyFenced": async (context, { Op, DirEnt, Fence, Lock, Token: token }) => {
    checkWrite(context, Op, DirEnt);
    // Locks have a delay, which the transaction below does not observe, so they cannot be fenced.
    if (!FENCED_OPERATIONS.has(Op)) throw refused(`Invalid operation ${goQuote(Op)} with a fence`);
    for (let attempt = 0; attempt < FENCED_ATTEMPTS_MAX; attempt += 1) {
      const lock = context.store.view().key(Lock);
      if (lock === undefined || !context.locks.fences.isCurrent(lock, Fence)) return false;
      const Ops = [kvTxnOp("check-index", lock), kvTxnOp(Op, DirEnt)];
      const body = { Datacenter: context.datacenter, Ops };
      const value = valueOf(await context.apply({ type: "Txn", body }, { token }));
      const Errors = (value as TxnResponse).Errors ?? [];
      // Operation 0 fails if the lock's key was written since it was read above. Another session
      // may hold the lock then, so the loop checks again.
      if (!Errors.some(({ OpIndex }) => OpIndex === 0)) return Errors.length === 0;
    }
    throw refused(`lock key ${goQuote(Lock)} is being written too often; try again`);
  },
  "KVS.ApplyExpiring": async (context, { Op, DirEnt: given, TtlMs, Token: token }) => {
    checkWrite(context, Op, given);
    const fault = expiryFault(context, Op, TtlMs);
    if (fault !== undefined) throw refused(fault);
    const DirEnt = { ...given, ExpiresAt: context.platform.clock.wallMs() + TtlMs };
    const body = { Datacenter: context.datacenter, Op, DirEnt };
    return applyKvs(context, body, token);
  },
  "KVS.Get": queryHandler(({ Key }) => ({
    cacheKey: cacheKeyOf("KVS.Get", Key),
    evaluate: (view) => {
      const entry = view.key(Key);
      return { Entries: entry === undefined ? NO_ENTRIES : [entry] };
    },
    index: (indexes, { Entries }) =>
      Entries[0]?.ModifyIndex ?? indexes.index(indexRow.kv, indexRow.tombstones),
  })),
  "KVS.Versions": listVersions,
  "KVS.List": queryHandler((args, caller) => {
    const { Key, Since = 0, After = "", Limit = 0 } = args;
    const reader = readerOf(caller, Key);
    const parts = [Key, String(Since), After, String(Limit), reader.cacheKey];
    return {
      cacheKey: cacheKeyOf("KVS.List", ...parts),
      evaluate: (view) => listEntries(view, args, reader),
      index: prefixIndex,
    };
  }),
  "KVS.ListKeys": queryHandler((args, caller) => {
    const { Prefix, Seperator, Search = "", After = "", Limit = 0 } = args;
    const reader = readerOf(caller, Prefix);
    const parts = [Seperator, Prefix, Search, After, String(Limit), reader.cacheKey];
    return {
      cacheKey: cacheKeyOf("KVS.ListKeys", ...parts),
      evaluate: (view) => listKeys(view, args, reader),
      index: prefixIndex,
    };
  }),
};

/** Selects the keys that a caller may read. */
interface KeyReader {
  readonly cacheKey: string;
  /** The keys that the caller may read. Undefined if these are all keys under the prefix. */
  readonly readable: ReadableKeys | undefined;
}
const READS_ALL: KeyReader = { cacheKey: "", readable: undefined };

function readerOf(caller: ResolvedToken | undefined, prefix: string): KeyReader {
  if (caller === undefined || caller.authorizer.allowsPrefix("key", prefix, "read")) {
    return READS_ALL;
  }
  return {
    cacheKey: permissionKeyOf(caller),
    readable: {
      has: (key) => canReadKey(caller, key),
      // Computed on each use, because thousands of blocking queries would each keep a copy.
      get intervals() {
        return caller.authorizer.readableKeysUnder(prefix);
      },
    },
  };
}

/**
 * The highest `LockIndex` that a write may have. The state machine increments the field, and
 * snapshots contain only safe integers. No lock is acquired that often.
 */
const LOCK_INDEX_MAX = 2 ** 48;

/**
 * Checks the fields of a KV entry that a client wants to write.
 *
 * @returns an error text for an entry that no client may write
 * @throws {LimitError} for a long key
 */
export function entryFault({ Key, LockIndex }: DirEntry): string | undefined {
  if (Key.length > LIMITS.name_length.value) throw nameTooLong("Key");
  return LockIndex > LOCK_INDEX_MAX ? `Invalid LockIndex ${LockIndex}` : undefined;
}

/** Returns why a write cannot give its key this TTL or expiry time; undefined if it can. */
export function expiryFault(
  { gates }: EndpointContext,
  verb: string,
  ms: number,
): string | undefined {
  if (ms <= 0 || (verb !== "set" && verb !== "cas")) return "Invalid ttl";
  const other = gates.blockerOf("key TTL");
  return other && `Keys cannot have a TTL while server ${other} runs Consul`;
}

/**
 * Checks a write of a key before it is proposed.
 *
 * @throws {RollcallError} if the request is invalid, or the key belongs to another datacenter
 */
function checkWrite(context: EndpointContext, op: KvsOp, entry: DirEntry): void {
  const { Key } = entry;
  if (Key === "" && op !== "delete-tree") throw refused("Must provide key");
  const invalid = entryFault(entry);
  if (invalid !== undefined) throw refused(invalid);
  const fault = replicatedKeyFault(context, op, Key);
  if (fault !== undefined) throw new RollcallError("request/forbidden", fault);
}

const applyKvs = async (
  context: EndpointContext,
  body: Extract<Command, { type: "KVS" }>["body"],
  token: string | undefined,
): Promise<boolean> =>
  valueOf(await context.apply({ type: "KVS", body }, { token }), APPLY_FAILED) === true;

async function acquireLock(
  context: EndpointContext,
  DirEnt: DirEntry,
  token: string | undefined,
): Promise<boolean> {
  const { Key, Session } = DirEnt;
  if (Session === "") throw refused(`${APPLY_FAILED}missing session`);
  if (validateUuidPrefix(Session) !== undefined) {
    throw refused(`${APPLY_FAILED}invalid session ${goQuote(Session)}`);
  }
  // A lock must not overtake a command in flight that starts a lock delay.
  for (let wait; (wait = context.locks.pendingDelay([Key])) !== undefined;) await wait;
  // The state machine cannot check this, because only the leader measures lock delays.
  if (context.locks.delayMs(Key) > 0) return false;
  const body = { Datacenter: context.datacenter, Op: "lock", DirEnt } as const;
  return applyKvs(context, body, token);
}

const NO_ENTRIES: readonly DirEntry[] = [];

/**
 * Returns the readable entries under a prefix, and the highest index of any change there. That
 * index is read together with the entries, so that it matches them. Keys that the caller may not
 * read have no effect on it, or it would reveal their names, character by character. The exception
 * is a deleted key that is a prefix of readable ones.
 */
function* entriesUnder(
  view: ReadView,
  prefix: string,
  { readable }: KeyReader,
): Steps<{ readonly entries: readonly DirEntry[]; readonly highestIndex: number }> {
  if (prefix === "" && readable === undefined) {
    return { entries: yield* view.keysInSteps(prefix), highestIndex: 0 };
  }
  let highestIndex = yield* indexOfDeletedKeys(view, prefix, readable);
  const found = yield* view.keysInSteps(prefix, readable?.intervals);
  const entries = yield* filterInSteps(found, ({ Key, ModifyIndex }) => {
    if (readable?.has(Key) === false) return false;
    if (ModifyIndex > highestIndex) highestIndex = ModifyIndex;
    return true;
  });
  return { entries, highestIndex };
}

function prefixIndex(
  indexes: IndexView,
  { highestIndex }: { readonly highestIndex: number },
): number {
  if (highestIndex === 0) return indexes.index(indexRow.kv, indexRow.tombstones);
  return Math.max(highestIndex, indexes.earlyReapedIndex());
}

/** Returns the distinct names that `cut` makes of the keys, if they contain the search text. */
function* namesOf(
  entries: readonly DirEntry[],
  cut: (key: string) => string,
  search: string,
): Steps<string[]> {
  const isWanted = keyMatcher(search);
  const names: string[] = [];
  let previous: string | undefined;
  yield* forEachInSteps(entries, ({ Key }) => {
    const name = cut(Key);
    if (name !== previous && isWanted(name)) names.push(name);
    previous = name;
  });
  return names;
}

/**
 * Checks a write against the prefixes that KV replication copies from another datacenter.
 *
 * @param verb of a KVS request or of an operation in a transaction
 * @returns an error text; undefined if the operation is allowed
 */
export function replicatedKeyFault(
  { replication: { readOnlyPrefixes } }: Pick<EndpointContext, "replication">,
  verb: string,
  key: string,
): string | undefined {
  if (readOnlyPrefixes.length === 0 || !isKvWrite(verb)) return undefined;
  const found = readOnlyPrefixes.find(({ prefix }) => {
    return startsWith(key, prefix) || (verb === "delete-tree" && startsWith(prefix, key));
  });
  if (found === undefined) return undefined;
  const { prefix, from } = found;
  return `Permission denied: keys under '${prefix}' are copied from datacenter '${from}' and must be written there`;
}

function* listEntries(
  view: ReadView,
  { Key, Since = 0, After = "", Limit = 0 }: Methods["KVS.List"]["args"],
  reader: KeyReader,
): Steps<Methods["KVS.List"]["reply"]["value"] & { readonly highestIndex: number }> {
  if (After !== "" || Limit > 0) {
    const options = { prefix: Key, after: After, limit: Limit, readable: reader.readable };
    const { entries, highestIndex } = yield* readKeyPage(view, options);
    return { Entries: entries, highestIndex };
  }
  const { entries, highestIndex } = yield* entriesUnder(view, Key, reader);
  if (Since === 0) return { Entries: entries, highestIndex };
  const changed = yield* filterInSteps(entries, ({ ModifyIndex }) => ModifyIndex > Since);
  return { Entries: changed, Count: entries.length, highestIndex };
}

function* listKeys(
  view: ReadView,
  { Prefix, Seperator, Search = "", After = "", Limit = 0 }: Methods["KVS.ListKeys"]["args"],
  reader: KeyReader,
): Steps<{ readonly Keys: readonly string[]; readonly highestIndex: number }> {
  if (After !== "" || Limit > 0) {
    const page = { prefix: Prefix, after: After, limit: Limit, readable: reader.readable };
    const options = { ...page, separator: Seperator, search: Search };
    const { names, highestIndex } = yield* readKeyPage(view, options);
    return { Keys: names, highestIndex };
  }
  const { entries, highestIndex } = yield* entriesUnder(view, Prefix, reader);
  return {
    Keys: yield* namesOf(entries, keyCutter(Prefix, Seperator), Search),
    highestIndex,
  };
}
