/**
 * Values that several proxies need and that change: results of blocking queries, certificates. Each
 * is followed once, as long as a proxy uses it.
 *
 * Each value has an account in the memory budget, as each upstream and subset can need its own
 * copy. A value that loses its account is discarded: it is unknown until it is read again.
 */
import { createHash } from "node:crypto";
import type { MemoryBudget } from "../../limits/index.ts";
import {
  clientOfToken,
  hashableKeyOf,
  type Clock,
  type Job,
  type Scheduler,
} from "../../platform/index.ts";

/** The memory of a running query, without its result. */
const QUERY_BYTES = 4096;
/** The memory that a computation needs for each read, without the value. */
const READ_BYTES = 1024;
const READ_AGAIN_MS = 60_000;

export interface Source<T> {
  /**
   * The memory of the value is charged to this token. A source without one is required: it is not
   * counted, and never discarded.
   */
  readonly token?: string;
  /**
   * Calls `emit` with the value when it is known, and after each change, until `signal` aborts.
   *
   * @param resize reports the memory that the source holds.
   */
  follow(
    emit: (value: T) => void,
    signal: AbortSignal,
    resize: (sizeBytes: number) => void,
  ): Promise<void>;
}

interface Entry {
  readonly source: Source<unknown>;
  readonly users: Set<() => void>;
  value: unknown;
  sizeBytes: number;
  /** Whether the value did not fit into memory, until it is known again. */
  isDiscarded: boolean;
  /** Stops the source, or the timer that starts it again. */
  running?: Disposable;
}

interface SharedSourcesOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly memory: MemoryBudget;
}

/** A subscription to a shared value. Dispose it to stop following the value. */
interface Used extends Disposable {
  readonly entry: Readonly<Pick<Entry, "value" | "sizeBytes" | "isDiscarded">>;
}

export class SharedSources {
  readonly #entries = new Map<string, Entry>();
  readonly #options: SharedSourcesOptions;

  constructor(options: SharedSourcesOptions) {
    this.#options = options;
  }

  /**
   * Follows a value, and calls `onChange` after each change.
   *
   * @param key identifies the source
   */
  use(key: string, source: Source<unknown>, onChange: () => void): Used {
    const entry = this.#entries.get(key) ?? this.#add(key, source);
    entry.users.add(onChange);
    return {
      entry,
      [Symbol.dispose]: () => {
        entry.users.delete(onChange);
        if (entry.users.size > 0 || this.#entries.get(key) !== entry) return;
        this.#entries.delete(key);
        entry.running?.[Symbol.dispose]();
        entry.value = undefined;
      },
    };
  }

  #add(key: string, source: Source<unknown>): Entry {
    const entry: Entry = {
      source,
      users: new Set(),
      value: undefined,
      sizeBytes: 0,
      isDiscarded: false,
    };
    this.#entries.set(key, entry);
    this.#start(entry);
    return entry;
  }

  /**
   * Starts a source in a job of the scheduler. Sources also stop in jobs, because proxies that
   * disconnect together can have hundreds of thousands of them.
   */
  #start(entry: Entry): void {
    const { scheduler } = this.#options;
    const client = clientOfToken(entry.source.token ?? "");
    const job: Job = { priority: "bulk", client, run: () => this.#follow(entry, client) };
    entry.running = { [Symbol.dispose]: () => scheduler.delete(job) };
    scheduler.add(job);
  }

  #follow(entry: Entry, client: string): void {
    const { memory, scheduler } = this.#options;
    const aborting = new AbortController();
    const account = memory.open("mesh", nameOfToken(client), () => this.#discard(entry));
    let isStopped = false;
    entry.running = {
      [Symbol.dispose]: () => {
        isStopped = true;
        account[Symbol.dispose]();
        scheduler.add({ priority: "bulk", client, run: () => aborting.abort() });
      },
    };
    const emit = (value: unknown): void => {
      if (!isStopped) setValue(entry, value);
    };
    void entry.source.follow(emit, aborting.signal, (sizeBytes) => {
      if (isStopped) return;
      entry.sizeBytes = sizeBytes;
      if (account.resize(QUERY_BYTES + sizeBytes)) return;
      account.exceeded();
      this.#discard(entry);
    });
  }

  #discard(entry: Entry): void {
    entry.running?.[Symbol.dispose]();
    entry.running = this.#options.clock.after(READ_AGAIN_MS, () => this.#start(entry));
    entry.sizeBytes = 0;
    setValue(entry, undefined);
  }
}

/**
 * Returns a name for a token that contains only a part of its hash, because such names appear in
 * the log.
 */
const nameOfToken = (token: string): string =>
  `token ${createHash("sha256").update(token).digest("hex").slice(0, 8)}`;

function setValue(entry: Entry, value: unknown): void {
  entry.value = value;
  entry.isDiscarded = value === undefined;
  for (const changed of entry.users) changed();
}

/**
 * The values that one computation reads. It runs again after each change. Values that it no longer
 * reads are released.
 */
export class Dependencies implements Disposable {
  readonly #sources: SharedSources;
  readonly #maxBytes: number;
  readonly #onChange: () => void;
  #used = new Map<string, Used>();
  #next = new Map<string, Used>();
  #ofCompleteRun: ReadonlySet<string> = new Set();
  #hasUnknownValues = false;
  #hasDiscardedValues = false;
  #readBytes = 0;

  /**
   * Creates an empty set of dependencies.
   *
   * @param maxBytes for the values of one run. Each counts as often as it is read, since the result
   *   repeats it.
   */
  constructor(sources: SharedSources, maxBytes: number, onChange: () => void) {
    this.#maxBytes = maxBytes;
    this.#sources = sources;
    this.#onChange = onChange;
  }

  /** Whether the last run has read a value that was not known yet. */
  get hasUnknownValues(): boolean {
    return this.#hasUnknownValues;
  }

  /** Whether the run lacks values that do not fit into memory. */
  get isTooLarge(): boolean {
    return this.#hasDiscardedValues || this.#readBytes > this.#maxBytes;
  }

  /**
   * Reads the shared value with this name. Returns undefined until the value is known. Beyond
   * `maxBytes`, only required values are known.
   */
  read<T>(name: string, source: Source<T>): T | undefined {
    const isRequired = source.token === undefined;
    if (!isRequired && this.#readBytes > this.#maxBytes) return undefined;
    const key = hashableKeyOf(name);
    let used = this.#next.get(key) ?? this.#used.get(key);
    used ??= this.#sources.use(key, source, this.#onChange);
    this.#next.set(key, used);
    const { value, sizeBytes, isDiscarded } = used.entry;
    if (!isRequired) this.#readBytes += READ_BYTES + name.length + sizeBytes;
    this.#hasUnknownValues ||= value === undefined;
    this.#hasDiscardedValues ||= isDiscarded;
    return value as T | undefined;
  }

  /**
   * Runs the computation, and releases the values that only earlier runs have read. A run that
   * returns undefined has stopped at an unknown value, so the values of the last complete run stay
   * in use.
   */
  run<T>(compute: () => T | undefined): T | undefined {
    this.#next = new Map();
    this.#readBytes = 0;
    this.#hasDiscardedValues = false;
    this.#hasUnknownValues = false;
    let result: T | undefined;
    try {
      return (result = compute());
    } finally {
      this.#release(result !== undefined);
    }
  }

  #release(isComplete: boolean): void {
    if (isComplete) this.#ofCompleteRun = new Set(this.#next.keys());
    for (const [key, used] of this.#used) {
      if (this.#ofCompleteRun.has(key)) this.#next.set(key, used);
      else if (!this.#next.has(key)) used[Symbol.dispose]();
    }
    this.#used = this.#next;
  }

  [Symbol.dispose](): void {
    for (const used of this.#used.values()) used[Symbol.dispose]();
  }
}
