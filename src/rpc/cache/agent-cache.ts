/**
 * The agent cache (Consul HTTP API, "Agent Caching"): results of `?cached`, of DNS with
 * `use_cache`, and the intentions that authorize connections. It returns them without a call to the
 * servers, and so also while no server responds.
 *
 * Blocking queries refresh most results in the background. Their age is 0 until these queries fail,
 * or return an outdated result. Prepared queries and the list of datacenters cannot block: they are
 * fetched again when a caller finds them too old.
 *
 * Each of these queries costs the servers, so it is suspended if nobody requests the result. The
 * result then ages, and serves only for outages.
 *
 * The servers can tell these queries from the requests of clients. The cache passes on some
 * requests for a service without instances, so that the servers learn that clients still need it.
 *
 * `SavedResults` has results from before a restart. The cache returns one only if no server
 * responds.
 */
import { ALLOW_ALL, type PermissionSource, type ResolvedToken } from "../../acl/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import { reasonOf, RollcallError } from "../../errors/index.ts";
import { memoryUpTo, type MemoryBudget } from "../../limits/index.ts";
import { oncePer, sameRecord } from "../../model/index.ts";
import {
  backoffMs,
  clientOfToken,
  everyAligned,
  hashableKeyOf,
  pause,
  SizedCache,
  type Clock,
  type Instant,
  type Scheduler,
} from "../../platform/index.ts";
import { isOutage, serverFaultOf } from "../call-failure.ts";
import { LastReply, type Wait } from "./last-reply.ts";
import type { Instances } from "../methods/health.ts";
import type { Answer, QueryOptions } from "../methods/query.ts";
import { METHODS, type Delegate, type MethodName, type Methods } from "../methods/table.ts";

/** The estimated memory of an entry and its blocking query, without the result. */
const ENTRY_BYTES = 8192;
/** The time without a request after which an entry expires, as in Consul. */
const IDLE_MAX_MS = 3 * 24 * 3600 * 1000;
/**
 * The least time for which a result is refreshed after its last request. Twice the time between its
 * first and its last request is added.
 */
const REFRESH_MIN_MS = 15 * 60_000;
/**
 * The interval at which the tokens of saved and suspended results are resolved, and at which
 * waiting clients count as requests.
 */
const CHECK_INTERVAL_MS = 30_000;
/**
 * The least time between two requests for a result without instances that are passed on to the
 * servers. `rollcall status` counts each of them for a minute.
 */
const REPORT_INTERVAL_MS = 10_000;
/**
 * The time for which a caller waits for the servers if it would also accept the cached result. A
 * real failure takes longer than DNS clients wait.
 */
const FALLBACK_MS = 500;
/**
 * The time for which a caller waits for the servers if there is a saved result from before a
 * restart. It is the client response timer of RFC 8767 §5.
 */
const SAVED_FALLBACK_MS = 1800;
/** Longest pause between two attempts to end the use of saved results. */
const RETRY_MAX_MS = 5000;

export interface CacheControl {
  /** Maximum age of a cached result; Infinity for no limit. */
  readonly maxAgeMs: number;
  /** Maximum age of a cached result if a new one cannot be fetched. */
  readonly staleIfErrorMs: number;
}
export const ANY_AGE: CacheControl = { maxAgeMs: Infinity, staleIfErrorMs: 0 };

export interface CacheResult<R = unknown> {
  readonly reply: R;
  /**
   * The age of the cached reply. Undefined for a miss, whose reply has arrived during this call.
   */
  readonly ageMs: number | undefined;
}

export interface AgentCacheOptions {
  readonly clock: Clock;
  readonly memory: MemoryBudget;
  readonly scheduler: Scheduler;
  readonly config: () => Pick<RuntimeConfig, "acl" | "cache">;
  /**
   * Sends the queries to the servers. It must not add a token, because the token in the arguments
   * selects the cache entry.
   */
  readonly delegate: Delegate;
  /** Resolves the tokens of callers. Undefined if access control is disabled. */
  readonly permissions: PermissionSource | undefined;
  /** Returns for how long all servers have been silent, or 0. Undefined on a server. */
  readonly outageMs?: (() => number) | undefined;
  /** Called for each returned result that no server could confirm. */
  readonly onOutdated?: (ageMs: number) => void;
}

export interface SavedResults {
  /**
   * Returns the saved reply to a query, with its age. Returns undefined if there is none, or if the
   * reply or its token has expired.
   */
  find(query: CachedQuery): { readonly reply: unknown; readonly ageMs: number } | undefined;
  discard(query: CachedQuery): void;
  /** Discards the results that a token has read with another `ResolvedToken.fingerprint`. */
  discardToken(secret: string, fingerprint: string): void;
}

export interface CachedQuery {
  readonly key: string;
  readonly method: MethodName;
  readonly args: Partial<QueryOptions>;
}

export interface CachedResult extends CachedQuery {
  readonly last: LastReply<unknown>;
  /** The token when the result was first fetched. */
  readonly caller: ResolvedToken | undefined;
}

interface Entry extends CachedResult {
  readonly firstUsedAt: Instant;
  usedAt: Instant;
  /** When `#reportLookup` has last passed on a request. */
  reportedAt?: Instant;
  /** Resumes the entry's blocking query. It is set only while that query is suspended. */
  resume?: (() => void) | undefined;
}

export class AgentCache implements Disposable {
  readonly #options: AgentCacheOptions;
  readonly #entries: SizedCache<Entry>;
  readonly #fetches = new Map<string, Promise<unknown>>();
  /**
   * The routes (`routeOf`) on which no server responds. Their queries get saved results at once.
   * Each controller aborts when a server responds again.
   */
  readonly #outages = new Map<string, AbortController>();
  /** The tokens whose results with other permissions were discarded. */
  readonly #compared = new WeakSet<ResolvedToken>();
  readonly #sizeOfInstance = oncePer((instance: object) => memoryUpTo(instance, this.maxBytes));
  readonly maxBytes: number;
  saved: SavedResults | undefined;
  /** The timer of `#checkEntries`. It starts when the first result is cached. */
  #checkTimer: Disposable | undefined;
  #isCheckingTokens = false;
  #isClosed = false;

  constructor(options: AgentCacheOptions) {
    this.#options = options;
    this.maxBytes = options.memory.cache("agent", () => this.#clear());
    this.#entries = new SizedCache(this.maxBytes, ({ last }) => last[Symbol.dispose]());
  }

  /**
   * Returns the cached result, or fetches it. `MaxStaleMs` limits the age too.
   *
   * @throws {RollcallError} the error of the servers, unless `control` allows the cached result;
   *   always `request/forbidden`
   */
  read<M extends MethodName>(
    method: M,
    args: Methods[M]["args"],
    control: CacheControl,
  ): Promise<CacheResult<Methods[M]["reply"]>> {
    const query = queryOf(method, args);
    const known = this.#find(query.key);
    const result =
      known === undefined && this.#findSaved(query, control) !== undefined
        ? this.#readOrUseSaved(query, control)
        : this.#read(query, control, known);
    // The cast is safe, because the cache key contains the method, which decides the type of the
    // reply.
    return result as Promise<CacheResult<Methods[M]["reply"]>>;
  }

  /**
   * Returns a cached result, as `read` does, but first waits for an index above `MinQueryIndex`,
   * for at most `MaxQueryTimeMs`.
   *
   * @throws the signal's reason
   */
  async wait<M extends MethodName>(
    method: M,
    args: Methods[M]["args"] & QueryOptions,
    control: CacheControl,
    signal: AbortSignal,
  ): Promise<CacheResult<Methods[M]["reply"]>> {
    const first = await this.read(method, args, control);
    if (!METHODS[method].canBlock || indexOf(first.reply) > args.MinQueryIndex) return first;
    const query = queryOf(method, args);
    const last = this.#entries.peek(query.key)?.last as Followed | undefined;
    const outage = this.#outages.get(routeOf(query))?.signal;
    if (last !== undefined) {
      await last.waitForChange(args.MinQueryIndex, args.MaxQueryTimeMs, signal);
    } else if (outage !== undefined) {
      await pause(this.#options.clock, args.MaxQueryTimeMs, AbortSignal.any([signal, outage]));
    } else {
      // The result is too large for the cache.
      const reply = await this.#options.delegate.call(method, args, { signal });
      return { reply, ageMs: undefined };
    }
    signal.throwIfAborted();
    // One change can end thousands of waits, so the scheduler spreads their continuations.
    await this.#options.scheduler.wait("watch", clientOfToken(args.Token), signal);
    const next = await this.read(method, args, control);
    return indexOf(next.reply) === indexOf(first.reply) ? next : { ...next, ageMs: undefined };
  }

  /**
   * Discards a result that is older than one that a client has received by another query. A lower
   * index alone does not show that, because writes of other records raise the index too.
   */
  discardOlder<M extends MethodName>(
    method: M,
    args: Methods[M]["args"],
    received: Answer<object>,
  ): void {
    const entry = this.#entries.peek(queryOf(method, args).key);
    if (entry === undefined) return;
    const { value, meta } = entry.last.reply as Answer<object>;
    if (meta.Index < received.meta.Index && !sameRecord(value, received.value)) this.#delete(entry);
  }

  /** Yields the results, least recently used first. The caller may wait between them. */
  *results(): Generator<CachedResult, void> {
    for (const entry of this.#entries.values()) {
      if (this.#entries.peek(entry.key) === entry) yield entry;
    }
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#clear();
    for (const outage of this.#outages.values()) outage.abort();
  }

  #clear(): void {
    this.#checkTimer?.[Symbol.dispose]();
    this.#checkTimer = undefined;
    this.#entries.clear();
  }

  async #read(query: CachedQuery, control = ANY_AGE, known?: Entry): Promise<CacheResult> {
    const caller = await this.#callerOf(query, known);
    const maxAgeMs = Math.min(control.maxAgeMs, query.args.MaxStaleMs ?? Infinity);
    const fetch = async (): Promise<CacheResult> => ({
      reply: await this.#fetch(query, maxAgeMs, caller),
      ageMs: undefined,
    });
    if (known === undefined || !hasSamePermissions(known, caller)) return fetch();
    this.#reportLookup(known);
    const { resume } = known;
    if (resume === undefined) return this.#reuseOrFetch(known, { ...control, maxAgeMs }, fetch);
    const staleIfErrorMs = Math.max(maxAgeMs, control.staleIfErrorMs);
    return this.#reuseOrFetch(known, { maxAgeMs: 0, staleIfErrorMs }, fetch).finally(resume);
  }

  #findSaved(query: CachedQuery, { maxAgeMs, staleIfErrorMs }: CacheControl) {
    const saved = this.saved?.find(query);
    const limitMs = Math.min(Math.max(maxAgeMs, staleIfErrorMs), query.args.MaxStaleMs ?? Infinity);
    return saved !== undefined && saved.ageMs < limitMs ? saved : undefined;
  }

  async #readOrUseSaved(query: CachedQuery, control: CacheControl): Promise<CacheResult> {
    let reading: Promise<CacheResult> | undefined;
    if (!this.#outages.has(routeOf(query))) {
      reading = this.#read(query, control);
      const responding = this.#unlessSlow(isAnswered(reading), SAVED_FALLBACK_MS);
      if ((await responding) === true) return reading;
      void this.#followOutage(query);
    }
    const saved = this.#findSaved(query, control);
    if (saved === undefined) return reading ?? this.#read(query, control);
    return this.#outdated(saved);
  }

  /** Repeats one query until a server responds. */
  async #followOutage(failed: CachedQuery): Promise<void> {
    const route = routeOf(failed);
    if (this.#outages.has(route) || this.#isClosed) return;
    const outage = new AbortController();
    this.#outages.set(route, outage);
    const query = { ...failed, args: { ...failed.args, MaxStaleMs: undefined } };
    for (let count = 1; !outage.signal.aborted; count += 1) {
      if (await isAnswered(this.#read(query))) break;
      await pause(this.#options.clock, backoffMs(count, { maxMs: RETRY_MAX_MS }), outage.signal);
    }
    this.#outages.delete(route);
    outage.abort();
  }

  #outdated<R extends { readonly ageMs: number }>(result: R): R {
    this.#options.onOutdated?.(result.ageMs);
    return result;
  }

  /**
   * Resolves the token of a query. While the servers do not respond, `acl.down_policy` decides
   * whether the token keeps the permissions that the entry has recorded.
   */
  async #callerOf(query: CachedQuery, known: Entry | undefined): Promise<Entry["caller"]> {
    const { permissions, config } = this.#options;
    const { Token } = query.args;
    if (permissions === undefined || Token === undefined) return undefined;
    const resolving = permissions.resolve(Token);
    if (!(resolving instanceof Promise)) return resolving;
    const mustWait = known === undefined || config().acl.downPolicy === "deny";
    try {
      const caller = mustWait
        ? await resolving
        : ((await this.#unlessSlow(resolving)) ?? known.caller);
      if (caller?.fingerprint !== undefined && !this.#compared.has(caller)) {
        this.#compared.add(caller);
        this.#discardToken(Token, caller.fingerprint);
      }
      return caller;
    } catch (error) {
      if (invalidatesResult(error)) this.#discardToken(Token);
      throw error;
    }
  }

  /**
   * Keeps the results that a token may no longer read out of the saved ones.
   *
   * @param fingerprint of its permissions; default: it has none
   */
  #discardToken(secret: string, fingerprint = "revoked"): void {
    if (this.saved === undefined) return;
    for (const entry of this.#entries.values()) {
      const isOther = entry.args.Token === secret && entry.caller?.fingerprint !== fingerprint;
      if (isOther) this.#delete(entry);
    }
    this.saved.discardToken(secret, fingerprint);
  }

  /** Returns the result of the entry if it is young enough, or else a new one. */
  async #reuseOrFetch(
    { last, method }: Entry,
    { maxAgeMs, staleIfErrorMs }: CacheControl,
    fetch: () => Promise<CacheResult>,
  ): Promise<CacheResult> {
    const { enabled, tokenTtlMs } = this.#options.config().acl;
    const { reply, ageMs } = last;
    const isYoung = last.isCurrent || (maxAgeMs > 0 && ageMs <= maxAgeMs);
    const needsCheck = enabled && METHODS[method].usesStoredToken && ageMs > tokenTtlMs;
    if (isYoung && !needsCheck) {
      const isOutdated = !last.isCurrent && METHODS[method].canBlock;
      return isOutdated ? this.#outdated({ reply, ageMs }) : { reply, ageMs };
    }
    if (!isYoung && ageMs >= staleIfErrorMs) return fetch();
    try {
      return (await this.#unlessSlow(fetch())) ?? this.#outdated({ reply, ageMs });
    } catch (error) {
      if (invalidatesResult(error)) throw error;
      return this.#outdated({ reply, ageMs });
    }
  }

  /** Resolves with undefined after `maxMs`. */
  #unlessSlow<T>(promise: Promise<T>, maxMs = FALLBACK_MS): Promise<T | undefined> {
    return new Promise((resolve, reject) => {
      const timer = this.#options.clock.after(maxMs, () => resolve(undefined));
      void promise.then(resolve, reject).then(() => timer[Symbol.dispose]());
    });
  }

  /** Reads a result from the servers. Concurrent callers share one call. */
  #fetch(query: CachedQuery, maxAgeMs: number, caller: Entry["caller"]): Promise<unknown> {
    const id = `${maxAgeMs} ${query.key}`;
    let running = this.#fetches.get(id);
    if (running === undefined) {
      const MaxStaleMs = maxAgeMs === Infinity ? undefined : maxAgeMs;
      running = this.#call(query, { MinQueryIndex: 0, MaxStaleMs })
        .then((reply) => {
          this.#store(query, reply, caller);
          return reply;
        })
        .finally(() => this.#fetches.delete(id));
      this.#fetches.set(id, running);
    }
    return running;
  }

  async #call(
    query: CachedQuery,
    more: Partial<QueryOptions>,
    signal?: AbortSignal,
  ): Promise<unknown> {
    const { method, args, key } = query;
    try {
      const options = signal === undefined ? {} : { signal };
      return await this.#options.delegate.call(method, { ...args, ...more }, options);
    } catch (error) {
      if (!invalidatesResult(error)) throw error;
      this.#delete(this.#entries.peek(key));
      this.saved?.discard(query);
      const isUnknownToken = reasonOf(error) === "token-unknown";
      if (isUnknownToken && !METHODS[method].usesStoredToken) this.#discardToken(args.Token ?? "");
      throw error;
    }
  }

  #store(query: CachedQuery, reply: unknown, caller: Entry["caller"]): void {
    if (this.#isClosed) return;
    const { clock, outageMs } = this.#options;
    const last = new LastReply(clock, reply, outageMs);
    const previous = this.#entries.peek(query.key);
    const firstUsedAt = previous?.firstUsedAt ?? clock.now();
    const entry = { ...query, last, caller, firstUsedAt, usedAt: clock.now() };
    this.#delete(previous);
    this.#entries.set(query.key, entry, this.#sizeOf(entry, reply));
    if (METHODS[query.method].canBlock) this.#refresh(entry);
    this.#checkTimer ??= everyAligned(clock, CHECK_INTERVAL_MS, () => this.#checkEntries());
  }

  #refresh(entry: Entry): void {
    const { clock, config } = this.#options;
    /** The time from which the entry may be fetched with a full burst again. */
    let refilledAt: number = clock.now();
    const send = (wait: Wait, signal: AbortSignal) => {
      const args = { ...wait, MaxStaleMs: undefined, IsRefresh: true };
      return this.#call(entry, args, signal) as Promise<Answer<object>>;
    };
    const refresh: typeof send = async (wait, signal) => {
      const { fetchRate, fetchMaxBurst } = config().cache;
      const intervalMs = fetchRate > 0 ? 1000 / fetchRate : 0;
      refilledAt = Math.max(refilledAt, clock.now()) + intervalMs;
      const delayMs = refilledAt - fetchMaxBurst * intervalMs - clock.now();
      if (delayMs > 0) await pause(clock, delayMs, signal);
      await this.#options.scheduler.wait("watch", clientOfToken(entry.args.Token ?? ""), signal);
      if (this.#isIdle(entry) || this.#isObsolete(entry)) this.#delete(entry);
      else if (this.#maySuspend(entry)) {
        entry.last.startAging();
        await new Promise<void>((resume) => (entry.resume = resume));
        entry.resume = undefined;
        wait = { ...wait, MinQueryIndex: 0 };
      }
      signal.throwIfAborted();
      const answer = await send(wait, signal);
      signal.throwIfAborted();
      this.#entries.resize(entry.key, this.#sizeOf(entry, answer));
      return answer;
    };
    // The checks for waiting clients bypass the rate limit. Otherwise each of them would delay the
    // next refresh, while the result still counts as current.
    (entry.last as Followed).follow(refresh, send);
  }

  /**
   * Passes a request for a service without instances on to the servers, and ignores the reply.
   * Otherwise `rollcall status` would miss a lost service whose clients all use the cache.
   */
  #reportLookup(entry: Entry): void {
    const { last, args, reportedAt = -Infinity } = entry;
    if (!last.isCurrent || !("ServiceName" in args) || !hasNoInstances(last.reply)) return;
    const now = this.#options.clock.now();
    if (now - reportedAt < REPORT_INTERVAL_MS) return;

    entry.reportedAt = now;
    // The refresh of the entry gets the same errors, and handles them.
    this.#call(entry, { MinQueryIndex: 0, MaxStaleMs: undefined }).catch(() => {});
  }

  #checkEntries(): void {
    for (const entry of this.#entries.values()) {
      if (entry.last.hasListeners) this.#reportLookup(entry);
    }
    void this.#checkTokens();
  }

  /**
   * Notices revocations without a request. Otherwise a later outage would return suspended and
   * saved results to a token that may no longer read them. While the servers are silent, a check
   * can take longer than its interval.
   */
  async #checkTokens(): Promise<void> {
    if (this.#isCheckingTokens) return;
    this.#isCheckingTokens = true;
    for (const entry of this.#entries.values()) {
      const isSuspended = entry.resume !== undefined;
      if (this.#isClosed || (!isSuspended && this.saved === undefined)) continue;
      // Resolving a token also discards its saved results that have other permissions.
      const isRevoked = await this.#isRevoked(entry);
      if (isSuspended && (isRevoked || this.#isIdle(entry))) this.#delete(entry);
    }
    this.#isCheckingTokens = false;
  }

  /**
   * Whether the token of a result was deleted, or has other permissions. An outage proves neither.
   */
  async #isRevoked(entry: Entry): Promise<boolean> {
    try {
      const caller = await this.#callerOf(entry, undefined);
      return caller?.isUnresolved !== true && !hasSamePermissions(entry, caller);
    } catch (error) {
      return invalidatesResult(error);
    }
  }

  /**
   * Whether an entry was unused for so long that its blocking query may pause. Intentions always
   * stay current, because in an outage an old result would authorize connections that are denied by
   * now.
   */
  #maySuspend({ method, last, firstUsedAt, usedAt }: Entry): boolean {
    if (method === "Intention.Match" || last.hasListeners) return false;
    return this.#options.clock.now() - usedAt >= REFRESH_MIN_MS + 2 * (usedAt - firstUsedAt);
  }

  /**
   * Whether an entry is for a service that is gone, and that nobody asks for any more. In an
   * outage, its empty list would help nobody.
   */
  #isObsolete(entry: Entry): boolean {
    const { args, last } = entry;
    return "ServiceName" in args && hasNoInstances(last.reply) && this.#maySuspend(entry);
  }

  #isIdle({ usedAt }: Entry): boolean {
    return this.#options.clock.now() - usedAt >= IDLE_MAX_MS;
  }

  #find(key: string): Entry | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    if (this.#isIdle(entry)) {
      this.#delete(entry);
      return undefined;
    }
    entry.usedAt = this.#options.clock.now();
    return entry;
  }

  /**
   * Estimates the memory of an entry. On a server, results count too, because they keep records in
   * memory that the state store has replaced.
   */
  #sizeOf({ args }: Entry, reply: unknown): number {
    const { value } = reply as Partial<Answer<Partial<Instances>>>;
    if (!value?.Nodes) return ENTRY_BYTES + memoryUpTo([reply, args], this.maxBytes);
    // A refresh keeps the objects of the unchanged instances, so each is measured only once.
    let sizeBytes = ENTRY_BYTES + memoryUpTo([{ ...value, Nodes: [] }, args], this.maxBytes);
    for (const instance of value.Nodes) {
      if (sizeBytes > this.maxBytes) break;
      sizeBytes += this.#sizeOfInstance(instance);
    }
    return sizeBytes;
  }

  #delete(entry: Entry | undefined): void {
    if (entry === undefined || this.#entries.peek(entry.key) !== entry) return;
    this.#entries.delete(entry.key);
    entry.last[Symbol.dispose]();
  }
}

type Followed = LastReply<Answer<object>>;

const indexOf = (reply: unknown): number => (reply as Answer<object>).meta.Index;

/** Whether the reply to a catalog query or a health query is an empty list of instances. */
function hasNoInstances(reply: unknown): boolean {
  type Lists = Partial<Record<"Nodes" | "Excluded" | "ServiceNodes", readonly unknown[]>>;
  const { Nodes, Excluded = [], ServiceNodes } = (reply as Answer<Lists>).value;
  return (Nodes ?? ServiceNodes)?.length === 0 && Excluded.length === 0;
}

/**
 * Whether a caller may get an entry's result: it has the permissions with which the result was
 * read, or all permissions through `acl.down_policy = "allow"`.
 */
const hasSamePermissions = (entry: Entry, caller: Entry["caller"]): boolean =>
  entry.caller?.authorizer === caller?.authorizer || caller?.authorizer === ALLOW_ALL;

/** Whether the servers have reported that the token or the prepared query is no longer valid. */
const invalidatesResult = (error: unknown): boolean =>
  error instanceof RollcallError &&
  (error.code === "request/forbidden" || error.code === "request/not-found");

/** Resolves to false if a read has failed for lack of a working server or a leader. */
const isAnswered = (reading: Promise<unknown>): Promise<boolean> =>
  reading.then(
    () => true,
    (error: unknown) => !isOutage(error) && serverFaultOf(error, "own") === undefined,
  );

/**
 * Returns the route of a query: its datacenter and its consistency mode. Queries with the same
 * route need the same servers.
 */
const routeOf = ({ args }: CachedQuery): string => `${args.Datacenter} ${args.Consistency}`;

/**
 * Returns the arguments that select the result, as text. DNS uses the same object for each repeated
 * question.
 */
const selectionOf = oncePer((args: Partial<QueryOptions>): string => {
  const { MinQueryIndex: _index, MaxQueryTimeMs: _wait, MaxStaleMs: _age, ...selection } = args;
  return hashableKeyOf(JSON.stringify(selection));
});

function queryOf(method: MethodName, given: unknown): CachedQuery {
  const args = given as Partial<QueryOptions>;
  return { key: `${method} ${selectionOf(args)}`, method, args };
}
