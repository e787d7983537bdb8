/**
 * A lock with up to `limit` holders (Consul docs: "Semaphore"). Each contender acquires a key of
 * its own, `<prefix>/<session>`, which is deleted when the session ends. `<prefix>/.lock` lists the
 * holders, and is changed only by check-and-set. Holders without a contender key do not count.
 *
 * The value of a contender key tells that its session waits. Only the first waiting session watches
 * the semaphore, each other one watches the session before it. So a free slot wakes one or two
 * sessions, not all. Consul's contenders have no value: each change wakes them, and they can get a
 * slot first.
 */
import { refused } from "../../errors/index.ts";
import {
  bool,
  int,
  sameBytes,
  jsonDecoder,
  jsonEncoder,
  map,
  struct,
  type DirEntry,
} from "../../model/index.ts";
import { deleteKeys, putKey, readKey, readPrefix } from "../kv/kv-api.ts";
import { prefixMessage, type DistributedLock, type LockOptions } from "./distributed-lock.ts";
import { EXCLUSIVE_MS } from "./lease.ts";

const SEMAPHORE_FLAGS = 16210313421097356768n;
const WAITING = Buffer.from("waiting");
const NO_CONTENDER = "failed to make contender entry";

const LockValue = struct("semaphoreLock", { Limit: int(), Holders: map(bool()) });
const decodeLock = jsonDecoder(LockValue, { unknown: "ignore" });
const encodeLock = jsonEncoder(LockValue);

interface State {
  /** The entry of `<prefix>/.lock`, if it exists. */
  readonly entry?: DirEntry;
  readonly lockLimit: number;
  /** Sessions that hold the lock and still exist. */
  readonly holders: readonly string[];
}

/** Returns the contender key of the session that waits just before this one. */
function findEarlier(
  entries: readonly DirEntry[],
  holders: readonly string[],
  session: string,
): DirEntry | undefined {
  const own = entries.find(({ Session }) => Session === session);
  return entries
    .filter(({ Session, Value }) => Session !== "" && Value !== null && sameBytes(Value, WAITING))
    .filter(({ Session, CreateIndex }) => {
      return !holders.includes(Session) && CreateIndex < (own?.CreateIndex ?? 0);
    })
    .toSorted((a, b) => a.CreateIndex - b.CreateIndex)
    .at(-1);
}

export function createSemaphore(
  { api, prefix, nextWaitMs }: LockOptions,
  { limit }: { readonly limit: number },
): DistributedLock {
  const lockKey = `${prefix}/.lock`;
  const contenderKey = (session: string): string => `${prefix}/${session}`;

  const stateOf = (entries: readonly DirEntry[]): State => {
    const entry = entries.find(({ Key }) => Key === lockKey);
    if (entry === undefined) return { lockLimit: limit, holders: [] };
    if (entry.Flags !== SEMAPHORE_FLAGS) {
      throw refused("Existing key does not match semaphore use");
    }
    const text = Buffer.from(entry.Value ?? "").toString("utf8");
    const { Limit, Holders } = text === "" ? { Limit: limit, Holders: {} } : decodeLock(text);
    const sessions = new Set(entries.map(({ Session }) => Session));
    const holders = Object.keys(Holders ?? {}).filter((holder) => sessions.has(holder));
    return { entry, lockLimit: Limit, holders };
  };
  const write = (holders: readonly string[], lockLimit: number, cas: number): Promise<boolean> => {
    const Holders = Object.fromEntries(holders.map((session) => [session, true]));
    const text = encodeLock({ Limit: lockLimit, Holders });
    return putKey(api, lockKey, Buffer.from(text), { cas: BigInt(cas), flags: SEMAPHORE_FLAGS });
  };

  return {
    announcement: `Setting up semaphore (limit ${limit}) at prefix: ${prefix}`,
    // A semaphore has no lock delay. So a failed check of the node must not end the session before
    // its TTL.
    session: { Behavior: "delete", Checks: [], TTL: `${EXCLUSIVE_MS / 1000}s` },

    async acquire(session, signal) {
      const contend = async (value: Uint8Array): Promise<void> => {
        const contender = { acquire: session, flags: SEMAPHORE_FLAGS };
        const writing = putKey(api, contenderKey(session), value, contender);
        if (await prefixMessage(NO_CONTENDER, writing)) return;
        throw refused(NO_CONTENDER);
      };
      await contend(WAITING);
      let lastIndex = 0n;
      for (;;) {
        const waitMs = nextWaitMs();
        if (waitMs === undefined || signal.aborted) return undefined;
        const request = readPrefix(api, prefix, { lastIndex, waitMs, signal });
        const { entries, index } = await prefixMessage("failed to read prefix", request);
        const { entry, lockLimit, holders } = stateOf(entries);
        if (lockLimit !== limit) {
          const limits = `(lock: ${lockLimit}, local: ${limit})`;
          throw refused(`semaphore limit conflict ${limits}`);
        }
        const earlier = findEarlier(entries, holders, session);
        if (earlier !== undefined) {
          const unchanged = { lastIndex: BigInt(earlier.ModifyIndex), waitMs, signal };
          await prefixMessage("failed to read contender", readKey(api, earlier.Key, unchanged));
          lastIndex = 0n;
          continue;
        }
        if (holders.length >= limit) {
          lastIndex = index;
          continue;
        }
        if (await write([...holders, session], limit, entry?.ModifyIndex ?? 0)) {
          // Wakes the next waiting session.
          await contend(new Uint8Array());
          return { lastIndex: 0n };
        }
        // Another contender has changed the lock: read it again.
        lastIndex = 0n;
      }
    },

    async waitForChange(session, lastIndex, signal) {
      const read = await readPrefix(api, prefix, { lastIndex, signal, consistent: true });
      return { isHeld: stateOf(read.entries).holders.includes(session), lastIndex: read.index };
    },

    async release(session) {
      for (;;) {
        const { entry, lockLimit, holders } = stateOf((await readPrefix(api, prefix)).entries);
        if (entry === undefined || !holders.includes(session)) break;
        const others = holders.filter((holder) => holder !== session);
        if (await write(others, lockLimit, entry.ModifyIndex)) break;
      }
      await deleteKeys(api, contenderKey(session));
    },

    async removeUnused() {
      const { entry, holders } = stateOf((await readPrefix(api, prefix)).entries);
      if (entry === undefined) return true;
      if (holders.length > 0) return false;
      return deleteKeys(api, lockKey, { cas: BigInt(entry.ModifyIndex) });
    },
  };
}
