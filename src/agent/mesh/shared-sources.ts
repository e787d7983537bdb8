/**
 * Values that several proxies need and that change: results of blocking queries, certificates. Each is followed once, as long as
 * a proxy uses it.
 */
import { refused } from "../../errors/index.ts";
import { hashableKeyOf } from "../../platform/index.ts";

/** Reads of one computation. Hundreds of listeners of a gateway can each have a wildcard for thousands of services. */
const READS_MAX = 150_000;
/** A read counts again for this many characters of its key. */
const CHARS_PER_READ = 1024;

export interface Source<T> {
  /** Calls `emit` with the value when it is known, and after each change, until `signal` aborts. */
  follow(emit: (value: T) => void, signal: AbortSignal): Promise<void>;
}

interface Entry {
  value: unknown;
  readonly users: Set<() => void>;
  readonly stopped: AbortController;
}

/** A value in use. Dispose it to stop following the value. */
export interface Used<T> extends Disposable {
  /** Undefined until it is known. */
  readonly value: T | undefined;
}

export class SharedSources {
  readonly #entries = new Map<string, Entry>();

  /** Returns a value, and calls `onChange` after each change. @param key identifies the source */
  use<T>(key: string, source: Source<T>, onChange: () => void): Used<T> {
    const entry = this.#entries.get(key) ?? this.#start(key, source);
    entry.users.add(onChange);
    return {
      get value() {
        return entry.value as T | undefined;
      },
      [Symbol.dispose]: () => {
        entry.users.delete(onChange);
        if (entry.users.size > 0 || this.#entries.get(key) !== entry) return;
        this.#entries.delete(key);
        entry.stopped.abort();
      },
    };
  }

  #start<T>(key: string, source: Source<T>): Entry {
    const entry: Entry = { value: undefined, users: new Set(), stopped: new AbortController() };
    this.#entries.set(key, entry);
    const emit = (value: T): void => {
      entry.value = value;
      for (const changed of entry.users) changed();
    };
    void source.follow(emit, entry.stopped.signal);
    return entry;
  }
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
