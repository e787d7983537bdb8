/**
 * Evaluates reads without blocking the event loop. A read whose work grows with the state is
 * written in steps. It first runs on the current state, where nearly all reads end. If it has too
 * many steps, it starts again on a frozen copy of the state, and pauses between portions. So its
 * result and its index always belong to one state between two commands.
 *
 * Long reads run one at a time, which bounds the memory of incomplete results and of old states.
 * Equal reads share an evaluation only if it has not started, because a caller must see all writes
 * that were applied before its call.
 */
import { runInPortions, runPortion, type Steps } from "../../collections/index.ts";
import { clientOfToken, type Scheduler } from "../../platform/index.ts";
import type { CachedResult, IndexView, ReadView, Store } from "../state/index.ts";
import type { EndpointContext } from "./handler.ts";

/** The number of steps after which a read counts as long. They visit about 16,000 records. */
const STEPS_AT_ONCE = 512;

/**
 * Computes a result from a view. It can be abandoned after any step, and called again. A frequent
 * read calls a generator function of its module, because creating one takes V8 microseconds.
 */
export type Evaluate<T> = (view: ReadView) => Steps<T> | T;

const isSteps = <T>(result: Steps<T> | T): result is Steps<T> =>
  (result as { readonly [Symbol.toStringTag]?: string })[Symbol.toStringTag] === "Generator";

/** Returns the steps of an evaluation, also of one that is a plain function. */
export function* stepsOf<T>(evaluate: Evaluate<T>, view: ReadView): Steps<T> {
  const result = evaluate(view);
  return isSteps(result) ? yield* result : result;
}

export interface Read<T> {
  readonly cacheKey: string;
  readonly evaluate: Evaluate<T>;
}

/** The result of a long read, and the indexes of the state that it was read from. */
export interface LongResult<T> {
  readonly value: T;
  readonly indexes: IndexView;
}

interface Caller {
  readonly resolve: (result: LongResult<object>) => void;
  readonly reject: (error: unknown) => void;
}

interface LongRead {
  /** The cache key, or a symbol for a read that is not cached. */
  readonly key: string | symbol;
  readonly evaluate: Evaluate<object>;
  /** The dependencies that the first attempt has found. */
  readonly dependencies: readonly string[];
  readonly client: string;
  readonly callers: Set<Caller>;
  /** Aborts when the last caller has left. */
  readonly abandoning: AbortController;
}

class LongReads {
  readonly #store: Store;
  readonly #scheduler: Scheduler;
  /** The reads that have not started, in the order in which they will. */
  readonly #waiting = new Map<LongRead["key"], LongRead>();
  #isRunning = false;

  constructor(store: Store, scheduler: Scheduler) {
    this.#store = store;
    this.#scheduler = scheduler;
  }

  /**
   * Returns the cached result of a read, or evaluates and caches it. Only a long read returns a
   * promise, and its result can be outdated by then.
   *
   * @param token the long reads of different tokens take turns
   * @throws the error of the evaluation, or the signal's reason
   */
  read<T extends object>(
    { cacheKey, evaluate }: Read<T>,
    token: string,
    signal: AbortSignal | undefined,
  ): CachedResult<T> | Promise<LongResult<T>> {
    const cached = this.#store.findResult<T>(cacheKey);
    if (cached !== undefined) return cached;
    const waiting = this.#waiting.get(cacheKey);
    if (waiting !== undefined) return this.#join(waiting, signal);

    const view = this.#store.view();
    const value = evaluateAtOnce(evaluate, view);
    if (value !== undefined) return this.#store.addResult(cacheKey, value, view);
    return this.#join(createRead(cacheKey, evaluate, view, token), signal);
  }

  /** Evaluates a read like `read`, but neither caches nor shares its result. */
  readUncached<T extends object>(
    evaluate: Evaluate<T>,
    token: string,
    signal: AbortSignal | undefined,
  ): T | Promise<T> {
    const view = this.#store.view();
    return (
      evaluateAtOnce(evaluate, view) ??
      this.#join<T>(createRead(Symbol(), evaluate, view, token), signal).then(({ value }) => value)
    );
  }

  async #join<T>(read: LongRead, signal: AbortSignal | undefined): Promise<LongResult<T>> {
    signal?.throwIfAborted();
    let caller: Caller;
    const result = new Promise<LongResult<object>>((resolve, reject) => {
      read.callers.add((caller = { resolve, reject }));
    });
    const leave = (): void => {
      caller.reject(signal?.reason);
      read.callers.delete(caller);
      if (read.callers.size > 0) return;
      this.#stopWaiting(read);
      read.abandoning.abort();
    };

    this.#waiting.set(read.key, read);
    if (!this.#isRunning) void this.#runAll();
    signal?.addEventListener("abort", leave);
    try {
      return (await result) as LongResult<T>;
    } finally {
      signal?.removeEventListener("abort", leave);
    }
  }

  /** Removes a read from the waiting ones. Returns false if it is not among them. */
  #stopWaiting(read: LongRead): boolean {
    return this.#waiting.get(read.key) === read && this.#waiting.delete(read.key);
  }

  async #runAll(): Promise<void> {
    this.#isRunning = true;
    for (const read of this.#waiting.values()) {
      try {
        await this.#pause(read);
        if (!this.#stopWaiting(read)) continue;
        const result = await this.#evaluate(read);
        // Each caller filters and encodes the large result, so each gets a job of its own.
        for (const { resolve } of read.callers) {
          resolve(result);
          await this.#pause(read);
        }
      } catch (error) {
        for (const { reject } of read.callers) reject(error);
      }

      // The other reads of this client move behind those of all other clients.
      const own = [...this.#waiting.values()].filter(({ client }) => client === read.client);
      for (const other of own) {
        this.#waiting.delete(other.key);
        this.#waiting.set(other.key, other);
      }
    }
    this.#isRunning = false;
  }

  async #evaluate(read: LongRead): Promise<LongResult<object>> {
    const store = this.#store;
    const { restoreCount } = store;
    const { key } = read;
    const view = store.frozenView();
    const cached = typeof key === "string" ? store.findResult(key) : undefined;
    if (cached !== undefined) return { value: cached.value, indexes: view };

    using changes = store.recordChanges(read.dependencies);
    const value = await runInPortions(stepsOf(read.evaluate, view), () => this.#pause(read));
    // An index from before a restore means nothing afterward.
    if (store.restoreCount !== restoreCount) return await this.#evaluate(read);

    const isCurrent = !changes.mayAffect(view.dependencies);
    if (typeof key === "string" && isCurrent && store.findResult(key) === undefined) {
      store.addResult(key, value, view);
    }
    return { value, indexes: view };
  }

  async #pause({ abandoning }: LongRead): Promise<void> {
    await this.#scheduler.wait("normal", "long reads");
    abandoning.signal.throwIfAborted();
  }
}

/** Returns undefined for a long read. */
function evaluateAtOnce<T>(evaluate: Evaluate<T>, view: ReadView): T | undefined {
  const result = evaluate(view);
  return isSteps(result) ? runPortion(result, STEPS_AT_ONCE)?.value : result;
}

const createRead = (
  key: LongRead["key"],
  evaluate: Evaluate<object>,
  { dependencies }: ReadView,
  token: string,
): LongRead => ({
  key,
  evaluate,
  dependencies,
  client: clientOfToken(token),
  callers: new Set(),
  abandoning: new AbortController(),
});

const byStore = new WeakMap<Store, LongReads>();

/** Returns the `LongReads` that all handlers and feeds of a server share. */
export function longReadsOf(context: Pick<EndpointContext, "store" | "platform">): LongReads {
  const { store, platform } = context;
  let reads = byStore.get(store);
  if (reads === undefined) byStore.set(store, (reads = new LongReads(store, platform.scheduler)));
  return reads;
}
