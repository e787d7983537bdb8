/**
 * Values that several proxies need and that change: results of blocking queries, certificates. Each is followed once, as long as
 * a proxy uses it.
 *
 * Each upstream and subset can need its own copy of a large value. Above `VALUES_MAX_BYTES`, the token with the most bytes loses its
 * largest values. They are unknown until they are read again.
 */
import { refused } from "../../errors/index.ts";
import {
  clientOfToken,
  EventLoopQueue,
  hashableKeyOf,
  largestOf,
  type Clock,
  type Logger,
} from "../../platform/index.ts";

/** Reads of one computation. Hundreds of listeners of a gateway can each have a wildcard for thousands of services. */
const READS_MAX = 150_000;
/** A read counts again for this many characters of its key. */
const CHARS_PER_READ = 1024;

/** For all proxies of an agent together, in the unit of `memoryUpTo`. */
export const VALUES_MAX_BYTES = 768 * 1024 * 1024;
/** The agent discards at least so much at once, because it must sort the values. */
const DISCARDED_MIN_BYTES = 16 * 1024 * 1024;
const READ_AGAIN_MS = 60_000;

export interface Source<T> {
  /** The memory of the value is charged to this token. */
  readonly token?: string;
  /**
   * Calls `emit` with the value when it is known, and after each change, until `signal` aborts.
   * @param resize reports the memory that the source holds. A source that never calls it is never discarded.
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
  /** Stops the source, or the timer that starts it again. */
  running?: Disposable;
}

/** The entries of one token that have a size. */
interface TokenMemory {
  readonly entries: Set<Entry>;
  sizeBytes: number;
}

interface SharedSourcesOptions {
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A value in use. Dispose it to stop following the value. */
export interface Used<T> extends Disposable {
  /** Undefined until it is known. */
  readonly value: T | undefined;
}

export class SharedSources {
  readonly #entries = new Map<string, Entry>();
  readonly #byToken = new Map<string, TokenMemory>();
  readonly #options: SharedSourcesOptions;
  /** Starts and stops sources. Proxies that disconnect together can have hundreds of thousands. */
  readonly #queue: EventLoopQueue;
  #totalBytes = 0;
  #loggedAt = -Infinity;

  constructor(options: SharedSourcesOptions) {
    this.#options = options;
    this.#queue = new EventLoopQueue(options.clock);
  }

  /** Returns a value, and calls `onChange` after each change. @param key identifies the source */
  use<T>(key: string, source: Source<T>, onChange: () => void): Used<T> {
    const entry = this.#entries.get(key) ?? this.#add(key, source);
    entry.users.add(onChange);
    return {
      get value() {
        return entry.value as T | undefined;
      },
      [Symbol.dispose]: () => {
        entry.users.delete(onChange);
        if (entry.users.size > 0 || this.#entries.get(key) !== entry) return;
        this.#entries.delete(key);
        this.#stop(entry);
        entry.value = undefined;
      },
    };
  }

  #add(key: string, source: Source<unknown>): Entry {
    const entry: Entry = { source, users: new Set(), value: undefined, sizeBytes: 0 };
    this.#entries.set(key, entry);
    this.#start(entry);
    return entry;
  }

  #start(entry: Entry): void {
    const client = clientOfToken(entry.source.token ?? "");
    const job = { client, run: () => this.#follow(entry, client) };
    entry.running = { [Symbol.dispose]: () => this.#queue.delete(job) };
    this.#queue.add(job);
  }

  #follow(entry: Entry, client: string): void {
    const aborting = new AbortController();
    let isStopped = false;
    entry.running = {
      [Symbol.dispose]: () => {
        isStopped = true;
        this.#queue.add({ client, run: () => aborting.abort() });
      },
    };
    const emit = (value: unknown): void => {
      if (!isStopped) setValue(entry, value);
    };
    void entry.source.follow(emit, aborting.signal, (sizeBytes) => {
      if (isStopped) return;
      this.#resize(entry, sizeBytes);
      while (this.#totalBytes > VALUES_MAX_BYTES) this.#discardLargest();
    });
  }

  #stop(entry: Entry): void {
    entry.running?.[Symbol.dispose]();
    this.#resize(entry, 0);
  }

  #resize(entry: Entry, sizeBytes: number): void {
    const { token = "" } = entry.source;
    const memory = this.#byToken.get(token) ?? { entries: new Set(), sizeBytes: 0 };
    memory.sizeBytes += sizeBytes - entry.sizeBytes;
    this.#totalBytes += sizeBytes - entry.sizeBytes;
    entry.sizeBytes = sizeBytes;
    if (sizeBytes > 0) memory.entries.add(entry);
    else memory.entries.delete(entry);
    if (memory.entries.size > 0) this.#byToken.set(token, memory);
    else this.#byToken.delete(token);
  }

  #discardLargest(): void {
    const { clock, logger } = this.#options;
    const [, { entries }] = largestOf(this.#byToken, ({ sizeBytes }) => sizeBytes);
    let bytes = 0;
    for (const entry of [...entries].toSorted((a, b) => b.sizeBytes - a.sizeBytes)) {
      bytes += entry.sizeBytes;
      this.#stop(entry);
      entry.running = clock.after(READ_AGAIN_MS, () => this.#start(entry));
      if (entry.value !== undefined) setValue(entry, undefined);
      if (bytes >= DISCARDED_MIN_BYTES) break;
    }
    if (clock.now() - this.#loggedAt < READ_AGAIN_MS) return;
    this.#loggedAt = clock.now();
    logger.error(
      "The proxies need too much memory, so their largest services get no updates: reduce their routes, subsets or instances",
    );
  }
}

function setValue(entry: Entry, value: unknown): void {
  entry.value = value;
  for (const changed of entry.users) changed();
}

/** The values that one computation reads. It runs again after each change. Values that it no longer reads are released. */
export class Dependencies implements Disposable {
  readonly #sources: SharedSources;
  readonly #onChange: () => void;
  #used = new Map<string, Used<unknown>>();
  #next = new Map<string, Used<unknown>>();
  #ofCompleteRun: ReadonlySet<string> = new Set();
  #hasUnknownValues = false;
  #readCount = 0;

  constructor(sources: SharedSources, onChange: () => void) {
    this.#sources = sources;
    this.#onChange = onChange;
  }

  /** Whether the last run has read a value that was not known yet. */
  get hasUnknownValues(): boolean {
    return this.#hasUnknownValues;
  }

  /**
   * Returns undefined until the value is known.
   * @throws {RollcallError} `request/refused` if the computation reads too many values
   */
  read<T>(name: string, source: Source<T>): T | undefined {
    this.#readCount += 1 + Math.floor(name.length / CHARS_PER_READ);
    if (this.#readCount > READS_MAX)
      throw refused(
        `the proxy needs more than ${READS_MAX} query results: reduce its services or listeners`,
      );
    const key = hashableKeyOf(name);
    let used = this.#next.get(key) ?? this.#used.get(key);
    used ??= this.#sources.use(key, source, this.#onChange);
    this.#next.set(key, used);
    this.#hasUnknownValues ||= used.value === undefined;
    return used.value as T | undefined;
  }

  /**
   * Runs the computation, and releases the values that only earlier runs have read. A run that returns undefined has stopped at
   * an unknown value, so the values of the last complete run stay in use.
   */
  run<T>(compute: () => T | undefined): T | undefined {
    this.#next = new Map();
    this.#readCount = 0;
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
