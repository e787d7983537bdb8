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
import { deleteKeys, putKey, readKey, readPrefix } from "../api/kv-api.ts";
import {
  prefixMessage,
  type AcquiredLock,
  type DistributedLock,
  type LockOptions,
} from "./distributed-lock.ts";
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

export class Semaphore implements DistributedLock {
  readonly announcement: string;
  // A semaphore has no lock delay. So a failed check of the node must not end the session before
  // its TTL.
  readonly session: DistributedLock["session"] = {
    Behavior: "delete",
    Checks: [],
    TTL: `${EXCLUSIVE_MS / 1000}s`,
  };
  readonly #options: LockOptions;
  readonly #limit: number;
  readonly #lockKey: string;

  constructor(options: LockOptions, { limit }: { readonly limit: number }) {
    this.announcement = `Setting up semaphore (limit ${limit}) at prefix: ${options.prefix}`;
    this.#options = options;
    this.#limit = limit;
    this.#lockKey = `${options.prefix}/.lock`;
  }

  async acquire(session: string, signal: AbortSignal): Promise<AcquiredLock | undefined> {
    const { api, prefix, nextWaitMs } = this.#options;
    await this.#contend(session, WAITING);

    let lastIndex = 0n;
    for (;;) {
      const waitMs = nextWaitMs();
      if (waitMs === undefined || signal.aborted) return undefined;

      const request = readPrefix(api, prefix, { lastIndex, waitMs, signal });
      const { entries, index } = await prefixMessage("failed to read prefix", request);
      const { entry, lockLimit, holders } = this.#stateOf(entries);
      if (lockLimit !== this.#limit) {
        throw refused(`semaphore limit conflict (lock: ${lockLimit}, local: ${this.#limit})`);
      }

      const earlier = findEarlier(entries, holders, session);
      if (earlier !== undefined) {
        const unchanged = { lastIndex: BigInt(earlier.ModifyIndex), waitMs, signal };
        await prefixMessage("failed to read contender", readKey(api, earlier.Key, unchanged));
        lastIndex = 0n;
        continue;
      }
      if (holders.length >= lockLimit) {
        lastIndex = index;
        continue;
      }

      if (await this.#writeHolders([...holders, session], lockLimit, entry?.ModifyIndex ?? 0)) {
        // Wakes the next waiting session.
        await this.#contend(session, new Uint8Array());
        return { lastIndex: 0n };
      }
      // Another contender has changed the lock: read it again.
      lastIndex = 0n;
    }
  }

  async waitForChange(session: string, lastIndex: bigint, signal: AbortSignal) {
    const { api, prefix } = this.#options;
    const read = await readPrefix(api, prefix, { lastIndex, signal, consistent: true });
    return { isHeld: this.#stateOf(read.entries).holders.includes(session), lastIndex: read.index };
  }

  async release(session: string): Promise<void> {
    for (;;) {
      const { entry, lockLimit, holders } = await this.#readState();
      if (entry === undefined || !holders.includes(session)) break;
      const others = holders.filter((holder) => holder !== session);
      if (await this.#writeHolders(others, lockLimit, entry.ModifyIndex)) break;
    }
    await deleteKeys(this.#options.api, this.#contenderKey(session));
  }

  async removeUnused(): Promise<boolean> {
    const { entry, holders } = await this.#readState();
    if (entry === undefined) return true;
    if (holders.length > 0) return false;
    return deleteKeys(this.#options.api, this.#lockKey, { cas: BigInt(entry.ModifyIndex) });
  }

  #contenderKey(session: string): string {
    return `${this.#options.prefix}/${session}`;
  }

  /** Acquires the contender key of the session, and sets its value. */
  async #contend(session: string, value: Uint8Array): Promise<void> {
    const contender = { acquire: session, flags: SEMAPHORE_FLAGS };
    const writing = putKey(this.#options.api, this.#contenderKey(session), value, contender);
    if (!(await prefixMessage(NO_CONTENDER, writing))) throw refused(NO_CONTENDER);
  }

  async #readState(): Promise<State> {
    const { entries } = await readPrefix(this.#options.api, this.#options.prefix);
    return this.#stateOf(entries);
  }

  #stateOf(entries: readonly DirEntry[]): State {
    const limit = this.#limit;
    const entry = entries.find(({ Key }) => Key === this.#lockKey);
    if (entry === undefined) return { lockLimit: limit, holders: [] };
    if (entry.Flags !== SEMAPHORE_FLAGS) {
      throw refused("Existing key does not match semaphore use");
    }

    const text = Buffer.from(entry.Value ?? "").toString("utf8");
    const { Limit, Holders } = text === "" ? { Limit: limit, Holders: {} } : decodeLock(text);
    const sessions = new Set(entries.map(({ Session }) => Session));
    const holders = Object.keys(Holders ?? {}).filter((holder) => sessions.has(holder));
    return { entry, lockLimit: Limit, holders };
  }

  /**
   * Writes the holders of the semaphore with check-and-set. Returns false if the lock's key has
   * changed since the index `cas`.
   */
  #writeHolders(holders: readonly string[], lockLimit: number, cas: number): Promise<boolean> {
    const Holders = Object.fromEntries(holders.map((session) => [session, true]));
    const value = Buffer.from(encodeLock({ Limit: lockLimit, Holders }));
    const write = { cas: BigInt(cas), flags: SEMAPHORE_FLAGS };
    return putKey(this.#options.api, this.#lockKey, value, write);
  }
}
