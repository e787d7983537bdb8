/**
 * The memory that an agent uses for its clients. Each pool and each cache has a fixed share of one
 * size, which follows from the machine. Code that keeps more than a few kilobytes for a client
 * opens an account in a pool.
 *
 * There is one policy: in a full pool, the client with the most bytes loses its largest account.
 * Model: CockroachDB's `pkg/util/mon/bytes_usage.go`.
 */
import { largestOf, type Gauge } from "../platform/index.ts";
import type { Sweep } from "./cache-sweeps.ts";
import { sampledMemoryUpTo } from "./memory-size.ts";
import type { LimitError, LimitLog } from "./limit-log.ts";

/** The share of the memory limit that is the default of `limits.memory_max_bytes`. */
export const BUDGET_SHARE = 0.25;
const POOL_SHARES = { requests: 0.3, replies: 0.22, mesh: 0.2, local: 0.08, raft: 0.02 };
const CACHE_SHARES = {
  results: 0.05,
  filtered: 0.01,
  encodings: 0.03,
  agent: 0.04,
  acl: 0.03,
  dns: 0.02,
  /**
   * The share of the record of usage, which only servers have. It is added on top of the other
   * shares, because servers rarely fill the pools `mesh` and `local`.
   */
  usage: 0.04,
  /** The share of the deleted tokens that the record names. It is added as `usage` is. */
  deletedTokens: 0.005,
  /**
   * The share of the instances that an agent receives from feeds. A client agent has them in place
   * of `results`. On a server they are those of other datacenters, and are added as `usage` is.
   */
  feeds: 0.05,
  /** The share of the instances from which a client agent answers DNS. It has no `usage`. */
  lookups: 0.04,
  /**
   * The share of the earlier replies to queries for other datacenters, from which only differences
   * are sent. A server has it twice, as a sender and as a receiver. It is added as `usage` is.
   */
  bases: 0.02,
};
export type Pool = keyof typeof POOL_SHARES;
type CacheName = keyof typeof CACHE_SHARES;

/**
 * The largest Raft message, in a buffer that has doubled. A follower that refuses it would never
 * catch up.
 */
const RAFT_MIN_BYTES = 160 * 1024 * 1024;
/**
 * The largest share of its pool that one held value counts as. So a result of any size fits
 * together with its encoding, but never three.
 */
const VALUE_SHARE = 0.35;
/**
 * Accounts that cannot be evicted may use this share of a pool, so that they cannot keep new
 * connections out.
 */
const PINNED_SHARES = { requests: 0.6, replies: 0.5, mesh: 1, local: 1, raft: 1 };
/**
 * How far accounts that cannot be evicted may exceed their share of a pool (`PINNED_SHARES`): all
 * clients but the largest may continue to this multiple of that share.
 */
const OVERDRAFT = 1.25;

const TEXTS: Readonly<Record<Pool, string>> = {
  requests: "Too many requests or connections at the same time. Retry later.",
  replies:
    "Too many large replies at the same time. The request was executed; repeat it only if it is a read.",
  mesh: "This agent's proxies need too much memory",
  local:
    "This agent's services and checks need too much memory. Raise limits.memory_max_bytes and restart the agent, or spread them across several agents.",
  raft: "Too many large Raft messages at the same time",
};

/** Closes the connection or ends the call of an account, which is already disposed. */
type Evict = (error: LimitError) => void;

/** A disposed account counts nothing, and cannot grow. */
export interface Account extends Disposable {
  readonly sizeBytes: number;
  /**
   * Adds bytes to the account, which can evict other accounts.
   *
   * @returns false if nothing was added, and the caller must refuse its request
   */
  grow(bytes: number): boolean;
  shrink(bytes: number): void;
  /** Grows or shrinks to this size. Not for accounts that hold values. */
  resize(sizeBytes: number): boolean;
  /**
   * Adds the memory of a value to the account, as `grow` does. The value's size must have a limit
   * of its own. A value that several accounts hold counts only once.
   *
   * @param sizeBytes default: its `memoryUpTo`, which is measured once for each value
   */
  hold(value: object, sizeBytes?: number): boolean;
  release(value: object): void;
  /** Reports that the account could not grow, and returns the error for the client. */
  exceeded(): LimitError;
}

export class MemoryBudget {
  /**
   * Whether the heap monitor has found the heap to be full. New work must then be refused, unless
   * it frees memory or the cluster depends on it.
   */
  isHeapFull = false;
  /** The heap monitor calls these after each change of `isHeapFull`. */
  readonly heapListeners = new Set<() => void>();
  /** The sweeps of all caches, which `sweepRegularly` runs. */
  readonly sweeps = new Set<Sweep>();
  readonly #totalBytes: number;
  readonly #pools: Readonly<Record<Pool, MemoryPool>>;
  readonly #clears: (() => void)[] = [];

  constructor(totalBytes: number, log: LimitLog) {
    this.#totalBytes = totalBytes;
    const create = (name: Pool, minBytes = 0): MemoryPool =>
      new MemoryPool(name, Math.max(minBytes, Math.floor(totalBytes * POOL_SHARES[name])), log);
    this.#pools = {
      requests: create("requests"),
      replies: create("replies"),
      mesh: create("mesh"),
      local: create("local"),
      raft: create("raft", RAFT_MIN_BYTES),
    };
  }

  /**
   * Opens an account, through which one owner reserves memory in a pool.
   *
   * @param client an IP address, or another name for the owner of the memory
   * @param evict without it, the account is never evicted. It is not called if the account's own
   *   growth fails.
   */
  open(pool: Pool, client: string, evict?: Evict): Account {
    return new PoolAccount(this.#pools[pool], client, evict);
  }

  poolBytes(pool: Pool): number {
    return this.#pools[pool].capacityBytes;
  }

  usedBytes(pool: Pool): number {
    return this.#pools[pool].sizeBytes;
  }

  /** Returns the part of `usedBytes` in accounts that cannot be evicted. */
  pinnedBytes(pool: Pool): number {
    return this.#pools[pool].pinned.sizeBytes;
  }

  /**
   * Returns the size of a cache in bytes.
   *
   * @param clear called when the heap is full
   */
  cache(name: CacheName, clear?: () => void): number {
    if (clear !== undefined) this.#clears.push(clear);
    return Math.floor(this.#totalBytes * CACHE_SHARES[name]);
  }

  clearCaches(): void {
    for (const clear of this.#clears) clear();
  }

  gauges(): readonly Gauge[] {
    return Object.values(this.#pools).flatMap(({ name, sizeBytes, capacityBytes }): Gauge[] => [
      { name: "memory.used_bytes", value: sizeBytes, labels: [["pool", name]] },
      { name: "memory.pool_bytes", value: capacityBytes, labels: [["pool", name]] },
    ]);
  }
}

/** A sum of bytes, in which each value counts once. */
class Ledger {
  sizeBytes = 0;
  values: Map<object, { readonly sizeBytes: number; count: number }> | undefined;

  /**
   * Adds a size to the total, or the size of a shared value, which counts only once.
   *
   * @param count how often `value` is added or, if negative, removed. Without a value, `sizeBytes`
   *   has the sign.
   */
  add(sizeBytes: number, value: object | undefined, count: number): void {
    if (value === undefined) {
      this.sizeBytes += sizeBytes;
      return;
    }
    const values = (this.values ??= new Map());
    let entry = values.get(value);
    if (entry === undefined) {
      values.set(value, (entry = { sizeBytes, count: 0 }));
      this.sizeBytes += sizeBytes;
    }
    entry.count += count;
    if (entry.count > 0) return;
    values.delete(value);
    this.sizeBytes -= entry.sizeBytes;
  }
}

class Client extends Ledger {
  /** The number of its accounts that are not empty. */
  accountCount = 0;
  /** The non-empty accounts that can be evicted, oldest first. */
  readonly evictable = new Set<PoolAccount>();
}

class MemoryPool extends Ledger {
  readonly name: Pool;
  readonly capacityBytes: number;
  /** The most that one value counts. */
  readonly valueBytes: number;
  readonly clients = new Map<string, Client>();
  /** The accounts that cannot be evicted. */
  readonly pinned = new Ledger();
  readonly #measured = new WeakMap<object, number>();
  readonly #log: LimitLog;

  constructor(name: Pool, capacityBytes: number, log: LimitLog) {
    super();
    this.name = name;
    this.capacityBytes = capacityBytes;
    this.valueBytes = Math.floor(VALUE_SHARE * capacityBytes);
    this.#log = log;
  }

  measure(value: object): number {
    const sizeBytes = this.#measured.get(value) ?? sampledMemoryUpTo(value, this.valueBytes);
    this.#measured.set(value, sizeBytes);
    return sizeBytes;
  }

  /**
   * Evicts accounts until the pool is within its size.
   *
   * @returns false if `grown` must shrink again instead
   */
  makeRoom(grown: PoolAccount, owner: Client): boolean {
    if (grown.evict === undefined && !this.#mayPin(owner)) return false;
    while (this.sizeBytes > this.capacityBytes) {
      const [name, client] = largestOf(this.clients, (one) =>
        one === owner || one.evictable.size > 0 ? one.sizeBytes : -1,
      );
      let largest: PoolAccount | undefined;
      for (const account of client.evictable) {
        if (largest === undefined || account.sizeBytes > largest.sizeBytes) largest = account;
      }
      if (largest === undefined || largest === grown) return false;
      if (client === owner && grown.sizeBytes > largest.sizeBytes) return false;
      largest[Symbol.dispose]();
      largest.evict?.(this.exceeded(name));
    }
    return true;
  }

  #mayPin(owner: Client): boolean {
    const usedRatio = this.pinned.sizeBytes / (PINNED_SHARES[this.name] * this.capacityBytes);
    if (usedRatio <= 1 || usedRatio > OVERDRAFT) return usedRatio <= 1;
    return largestOf(this.clients, ({ sizeBytes }) => sizeBytes)[1] !== owner;
  }

  exceeded(client: string): LimitError {
    return this.#log.exceeded(`memory_${this.name}`, client, TEXTS[this.name]);
  }
}

class PoolAccount extends Ledger implements Account {
  readonly evict: Evict | undefined;
  readonly #pool: MemoryPool;
  readonly #clientName: string;
  /** The client under which the pool counts this account. Undefined while the account is empty. */
  #client: Client | undefined;
  #isDisposed = false;

  constructor(pool: MemoryPool, client: string, evict: Evict | undefined) {
    super();
    this.#pool = pool;
    this.#clientName = client;
    this.evict = evict;
  }

  grow(bytes: number): boolean {
    if (bytes === 0) return !this.#isDisposed;
    this.#book(bytes, undefined, 0);
    if (this.#fits()) return true;
    this.shrink(bytes);
    return false;
  }

  shrink(bytes: number): void {
    if (bytes !== 0) this.#book(-bytes, undefined, 0);
  }

  resize(sizeBytes: number): boolean {
    if (sizeBytes >= this.sizeBytes) return this.grow(sizeBytes - this.sizeBytes);
    this.shrink(this.sizeBytes - sizeBytes);
    return true;
  }

  hold(value: object, sizeBytes = this.#pool.measure(value)): boolean {
    const pool = this.#pool;
    const isCounted = pool.values?.has(value) === true;
    this.#book(Math.min(sizeBytes, pool.valueBytes), value, 1);
    if (isCounted ? !this.#isDisposed : this.#fits()) return true;
    this.release(value);
    return false;
  }

  release(value: object): void {
    if (this.values?.has(value) === true) this.#book(0, value, -1);
  }

  exceeded(): LimitError {
    return this.#pool.exceeded(this.#clientName);
  }

  [Symbol.dispose](): void {
    this.values?.forEach(({ count }, value) => this.#book(0, value, -count));
    this.shrink(this.sizeBytes);
    this.#isDisposed = true;
  }

  /**
   * Makes room in the pool, and returns whether the account fits. The eviction of another account
   * can dispose this one too.
   */
  #fits(): boolean {
    return (
      (this.#client === undefined || this.#pool.makeRoom(this, this.#client)) && !this.#isDisposed
    );
  }

  #book(bytes: number, value: object | undefined, count: number): void {
    if (this.#isDisposed) return;
    const pool = this.#pool;
    const client = (this.#client ??= this.#joinClient());
    this.add(bytes, value, count);
    client.add(bytes, value, count);
    pool.add(bytes, value, count);
    if (this.evict === undefined) pool.pinned.add(bytes, value, count);
    if (this.sizeBytes > 0 || (this.values?.size ?? 0) > 0) return;
    this.#client = undefined;
    client.evictable.delete(this);
    client.accountCount -= 1;
    if (client.accountCount === 0) pool.clients.delete(this.#clientName);
  }

  #joinClient(): Client {
    const { clients } = this.#pool;
    const client = clients.get(this.#clientName) ?? new Client();
    clients.set(this.#clientName, client);
    client.accountCount += 1;
    if (this.evict !== undefined) client.evictable.add(this);
    return client;
  }
}
