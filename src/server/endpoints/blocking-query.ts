/**
 * Queries: evaluated once for all equal requests, and cached until a dependency changes. A blocking
 * query is evaluated again until its index passes the caller's (Consul HTTP API, "Blocking
 * Queries").
 */
import { clientOfToken, type Job } from "../../platform/index.ts";
import type { Authorizer, ResolvedToken } from "../../acl/index.ts";
import type { Answer, PeerQuery, QueryOptions } from "../../rpc/index.ts";
import {
  escapeKeyPart,
  type CachedResult,
  type IndexView,
  type ResultWaiter,
  type Store,
} from "../state/index.ts";
import { metaOf, type EndpointContext, type HandlerContext } from "./handler.ts";
import { longReadsOf, stepsOf, type Evaluate, type LongResult } from "./long-reads.ts";
import type { Expiring, TimerBucket } from "./timer-buckets.ts";

export interface Query<T extends object> {
  /**
   * Identifies the method and all its arguments: equal keys share one evaluation. See `cacheKeyOf`.
   */
  readonly cacheKey: string;
  /**
   * Returns everything that the reply contains. The index may increase without a new value. If its
   * work grows with the keys or the catalog, it must be a generator of steps (long-reads.ts).
   */
  readonly evaluate: Evaluate<T>;
  /** Returns the current index of this value; 0 is reported as 1. */
  readonly index: (indexes: IndexView, value: T) => number;
  /**
   * A table whose changes end a blocking query even if its value stays equal, because clients take
   * the higher index as the sign to read that table again. The value must depend on nothing else.
   */
  readonly watchedTable?: "services" | undefined;
}

type QueryOf<A, T extends object> = (
  args: A,
  caller: ResolvedToken | undefined,
  store: Store,
) => Query<T>;

/** Joins the parts of a cache key so that different parts never result in the same key. */
export const cacheKeyOf = (...parts: readonly string[]): string =>
  parts.map(escapeKeyPart).join("\0");

/**
 * Returns the handler of a query, which may block. Callers that repeat a request can freeze its
 * arguments: the query is then compiled once.
 *
 * @param queryOf gets the caller for queries that select records by their content: the selection
 *   must not depend on records that the caller may not read, or its result would tell what they
 *   contain
 */
export function queryHandler<A extends QueryOptions, T extends object>(queryOf: QueryOf<A, T>) {
  const compiled = new WeakMap<
    A,
    Readonly<{ caller: ResolvedToken | undefined; store: Store; query: Query<T> }>
  >();
  const compile: QueryOf<A, T> = (args, caller, store) => {
    const known = compiled.get(args);
    if (known?.store === store && known.caller === caller) return known.query;
    const query = queryOf(args, caller, store);
    if (Object.isFrozen(args)) compiled.set(args, { caller, store, query });
    return query;
  };
  return (
    context: HandlerContext,
    args: A,
    signal: AbortSignal | undefined,
    caller?: ResolvedToken,
  ): Answer<T> | Promise<Answer<T>> =>
    run(context, compile(args, caller, context.store), args, signal);
}

/**
 * Creates the handler of a query for nodes, services or checks. With `PeerName`, the query can read
 * nothing but the catalog of that peer.
 */
export const catalogQueryHandler = <A extends PeerQuery, T extends object>(
  queryOf: QueryOf<A, T>,
) =>
  queryHandler((args: A, caller, store): Query<T> => {
    const query = queryOf(args, caller, store);
    const { PeerName } = args;
    if (!PeerName) return query;
    return {
      cacheKey: `${cacheKeyOf("peer", PeerName)}\0${query.cacheKey}`,
      *evaluate(view) {
        const catalog = view.ofPeer(PeerName);
        const value = yield* stepsOf(query.evaluate, catalog);
        view.copiedBytes += catalog.copiedBytes;
        return value;
      },
      index: (indexes, value) => query.index(indexes.ofPeer(PeerName), value),
    };
  });

const permissionKeys = new WeakMap<Authorizer, string>();
let permissionCount = 0;

/** Returns a part of a cache key, for results that depend on the permissions of the caller. */
export function permissionKeyOf({ authorizer }: ResolvedToken): string {
  let key = permissionKeys.get(authorizer);
  if (key === undefined) {
    permissionCount += 1;
    permissionKeys.set(authorizer, (key = String(permissionCount)));
  }
  return key;
}

function run<T extends object>(
  context: HandlerContext,
  query: Query<T>,
  options: QueryOptions,
  signal: AbortSignal | undefined,
  longResult?: LongResult<T>,
): Answer<T> | Promise<Answer<T>> {
  const first = longResult ?? longReadsOf(context).read(query, options.Token, signal);
  if (first instanceof Promise) {
    return first.then((long) => run(context, query, options, signal, long));
  }

  const firstIndex = indexOf(context, query, first);
  if (options.MinQueryIndex === 0 || firstIndex > options.MinQueryIndex) {
    return { value: first.value, meta: metaOf(context, firstIndex) };
  }
  return block(context, { options, query, firstIndex, signal }, first);
}

const block = <T extends object>(
  context: HandlerContext,
  request: BlockingRequest<T>,
  first: Result<T>,
) =>
  new Promise<Answer<T>>((resolve, reject) => {
    new BlockingQuery(context, request, resolve, reject).start(first);
  });

type Result<T extends object> = CachedResult<T> | LongResult<T>;

const isLong = <T extends object>(result: Result<T>): result is LongResult<T> =>
  "indexes" in result;

const indexOf = <T extends object>(
  { store }: EndpointContext,
  query: Query<T>,
  result: Result<T>,
): number =>
  Math.max(1, query.index(isLong(result) ? result.indexes : store.indexes, result.value));

interface BlockingRequest<T extends object> {
  readonly options: QueryOptions;
  readonly query: Query<T>;
  readonly firstIndex: number;
  readonly signal: AbortSignal | undefined;
}

/**
 * Ends when the index passes the caller's, at the timeout, or when the caller aborts. An agent has
 * thousands of these: to save memory, one object waits for all three events. One write may end them
 * all, so each continues in a job: `run` is called some time after `wake` or `expire`, and later
 * changes are included in its answer.
 */
class BlockingQuery<T extends object> implements ResultWaiter, Expiring, Job {
  readonly kind = "blocking queries";
  readonly client: string;
  addedAtMs = 0;
  queue: Job["queue"] = undefined;
  previous: Job | undefined = undefined;
  next: Job | undefined = undefined;
  readonly #context: HandlerContext;
  readonly #request: BlockingRequest<T>;
  readonly #resolve: (answer: Answer<T>) => void;
  readonly #reject: (reason: unknown) => void;
  readonly #restoreCount: number;
  /** The last result. Undefined during a long read. */
  #current: CachedResult<T> | undefined;
  /** The result that has this query as a waiter. */
  #watched: CachedResult<object> | undefined;
  #timeout: TimerBucket | undefined;
  /**
   * The timer that delays the query's next evaluation, so that several changes of its
   * `watchedTable` are combined. Undefined while there is no such delay.
   */
  #delay: TimerBucket | undefined;
  #isDue = false;

  constructor(
    context: HandlerContext,
    request: BlockingRequest<T>,
    resolve: (answer: Answer<T>) => void,
    reject: (reason: unknown) => void,
  ) {
    this.client = clientOfToken(request.options.Token);
    this.#context = context;
    this.#request = request;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#restoreCount = context.store.restoreCount;
  }

  get priority(): "watch" {
    return "watch";
  }

  start(first: Result<T>): void {
    const { signal } = this.#request;
    if (signal?.aborted === true) {
      this.#reject(signal.reason);
      return;
    }
    const { delayMs, grainMs } = timeoutOf(this.#context, this.#request);
    this.#timeout = this.#context.timeouts.add(this, delayMs, grainMs);
    signal?.addEventListener("abort", this);
    this.#wait(first);
  }

  #wait(result: Result<T>): void {
    // The state can have changed during a long read. If it has not, the result is cached now.
    if (isLong(result)) return this.run();

    this.#current = result;
    const { watchedTable } = this.#request.query;
    this.#watched =
      watchedTable === undefined || this.#delay !== undefined
        ? result
        : this.#context.store.read(cacheKeyOf("table", watchedTable), (view) => ({
            size: view.table(watchedTable).size,
          }));
    this.#watched.addWaiter(this);
  }

  /** Called when the cached result is stale. */
  wake(): void {
    this.#context.platform.scheduler.add(this);
  }

  /** Schedules the reply, because the query's wait time has ended. */
  expire(): void {
    this.#isDue = true;
    if (this.#current !== undefined) this.#context.platform.scheduler.add(this);
  }

  run(): void {
    // A result that wakes its waiters has removed them already. Only after a timeout must the query
    // remove itself.
    if (this.#isDue) this.#watched?.removeWaiter(this);
    const { query, options, signal } = this.#request;
    // A timeout can pass during a long read, and its answer must not have an older state.
    const isDue = this.#isDue;
    try {
      const result = longReadsOf(this.#context).read(query, options.Token, signal);
      if (!(result instanceof Promise)) return this.#answerOrWait(result, isDue);
      this.#current = undefined;
      result.then((long) => this.#answerOrWait(long, isDue)).catch((error) => this.#fail(error));
    } catch (error) {
      this.#fail(error);
    }
  }

  #answerOrWait(result: Result<T>, isDue: boolean): void {
    if (isLong(result)) this.#request.signal?.throwIfAborted();
    const index = indexOf(this.#context, this.#request.query, result);
    // After a restore, Consul ends all blocking queries, whatever their index.
    const isRestored = this.#context.store.restoreCount !== this.#restoreCount;
    const isNew = this.#isNewIndex(index);
    if (isDue || isRestored || (isNew && result !== this.#current)) {
      this.stop();
      this.#resolve({ value: result.value, meta: metaOf(this.#context, index) });
      return;
    }

    if (isNew) this.#delay ??= this.#context.timeouts.add(this, COMBINE_MS, COMBINE_GRAIN_MS);
    this.#wait(result);
  }

  #fail(error: unknown): void {
    this.stop();
    this.#reject(error);
  }

  /** Called when the signal aborts. */
  handleEvent(): void {
    this.#fail(this.#request.signal?.reason);
  }

  /**
   * Whether the query should return because its index has changed. A lower index counts too, for
   * example after a node was deleted, because it tells the caller to start over.
   */
  #isNewIndex(index: number): boolean {
    return index > this.#request.options.MinQueryIndex || index < this.#request.firstIndex;
  }

  stop(): void {
    this.#timeout?.remove(this);
    this.#delay?.remove(this);
    this.#request.signal?.removeEventListener("abort", this);
    this.#watched?.removeWaiter(this);
    this.#context.platform.scheduler.delete(this);
  }
}

/**
 * The delay of an answer that has only a higher index. Without it, a deployment would send the same
 * list to each watcher once for each instance.
 */
const COMBINE_MS = 900;
const COMBINE_GRAIN_MS = 100;

/** Timeouts are extended by up to this fraction, so that many queries do not end at once. */
const JITTER_FRACTION = 1 / 16;
/** The step to which long timeouts are rounded, so that many queries share a timer. */
const COARSE_GRAIN_MS = 1000;

/**
 * The longest wait of a query that has missed a restore. Without any wait, a client that keeps its
 * highest index would repeat its query without a pause.
 */
const MISSED_RESTORE_WAIT_MS = 1000;

/** Returns the milliseconds for which a query waits, without the jitter. */
export const waitTimeOf = (
  { defaultQueryTimeMs, maxQueryTimeMs }: EndpointContext["settings"],
  { MaxQueryTimeMs }: QueryOptions,
): number => Math.min(MaxQueryTimeMs || defaultQueryTimeMs, maxQueryTimeMs);

function timeoutOf<T extends object>(
  { settings, platform, missedRestores, leadership }: EndpointContext,
  { options, firstIndex }: BlockingRequest<T>,
): { readonly delayMs: number; readonly grainMs: number } {
  const { MinQueryIndex } = options;
  const hasMissedRestore =
    firstIndex < MinQueryIndex &&
    missedRestores.mayBeDiscarded(MinQueryIndex, leadership.stateAgeMs());
  const maxMs = hasMissedRestore ? MISSED_RESTORE_WAIT_MS : Infinity;
  const boundedMs = Math.min(waitTimeOf(settings, options), maxMs);

  const rangeMs = boundedMs * JITTER_FRACTION;
  const grainMs = rangeMs > 2 * COARSE_GRAIN_MS ? COARSE_GRAIN_MS : 1;
  const jitterMs = platform.random.float() * Math.max(0, rangeMs - grainMs);
  return { delayMs: boundedMs + Math.floor(jitterMs), grainMs };
}
