/**
 * Answers default and consistent reads on a follower. The follower asks the leader for its read
 * index (the index up to which writes are committed), applies the log up to that index, and reads
 * its own store. Blocking queries wait on the follower too, even during an election. Most blocking
 * queries need no request to the leader of their own: see `blockUnprepared`.
 */
import { every, type Clock } from "../../platform/index.ts";
import {
  METHODS,
  outcomeOf,
  unknownOutcome,
  type Answer,
  type CallOptions,
  type Delegate,
  type MethodName,
  type Methods,
  type QueryOptions,
} from "../../rpc/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import type { Store } from "../state/index.ts";

/**
 * The interval at which a follower asks the leader for a read index while blocking queries wait.
 * These requests also make the leader send each new commit index without delay.
 */
const READ_INDEX_MS = 1000;

interface LocalReadsOptions {
  readonly clock: Clock;
  readonly consensus: Pick<Consensus, "isLeader" | "condition" | "followerRead" | "appliedIndex">;
  readonly store: Pick<Store, "view">;
  /**
   * Handles calls with this server's own store, and fails them if the server's health changes
   * meanwhile, for example from `current` to `damaged`.
   */
  readonly local: Delegate;
  readonly queryTimes: Readonly<{ defaultQueryTimeMs: number; maxQueryTimeMs: number }>;
  /** Whether the current leader supports requests for a read index. A Consul leader does not. */
  readonly hasReadIndex: () => boolean;
  /**
   * Whether this server's store has the ACL tokens. If not, reads go to the leader, so that the
   * leader's cache of tokens is filled and can serve during an outage of the primary datacenter.
   */
  readonly hasTokens: () => boolean;
}

export class LocalReads {
  readonly #options: LocalReadsOptions;
  #blockingCount = 0;
  #timer: Disposable | undefined;
  /**
   * The outcome of this follower's next periodic request for a read index: the Raft index that it
   * has then applied, and the time. Both are Infinity until then. A blocking query that keeps this
   * object can later check that its result is not stale. Undefined unless the previous request
   * succeeded.
   */
  #nextRequest: { index: number; appliedAt: number } | undefined;

  constructor(options: LocalReadsOptions) {
    this.#options = options;
  }

  /**
   * Resolves to true once the store has all writes that were acknowledged before this call; to
   * false if the leader must answer.
   *
   * @returns undefined if it is already certain that the leader must answer
   */
  prepare(
    method: MethodName,
    consistency: QueryOptions["Consistency"] = "default",
  ): Promise<boolean> | undefined {
    if (consistency === "stale" || !this.#mayAnswer(method)) return undefined;
    return this.#options.consensus.followerRead(consistency === "consistent" ? "round" : "lease");
  }

  /**
   * Runs a blocking query in the default consistency mode on this follower, without first asking
   * the leader for its commit index (the read index), as `prepare` does. The follower asks for that
   * index every second anyway. Its next request is sent after this call, so that read index covers
   * all writes that were acknowledged before the call. The result is therefore current if its index
   * is at least that read index, or if the query timed out after the store had applied that read
   * index.
   *
   * @param instead called in place of returning a result that may not be current, or an error that
   *   an old state may have caused
   * @returns undefined if the call needs `prepare`
   */
  blockUnprepared<M extends MethodName>(
    method: M,
    args: Methods[M]["args"],
    options: CallOptions,
    instead: () => Promise<Methods[M]["reply"]>,
  ): Promise<Methods[M]["reply"]> | undefined {
    const { Consistency, MinQueryIndex = 0, MaxQueryTimeMs } = args as Partial<QueryOptions>;
    const request = this.#nextRequest;
    if (request === undefined || MinQueryIndex === 0 || Consistency !== "default") return undefined;
    const { clock, queryTimes } = this.#options;
    const { defaultQueryTimeMs, maxQueryTimeMs } = queryTimes;
    const waitMs = Math.min(MaxQueryTimeMs || defaultQueryTimeMs, maxQueryTimeMs);
    if (waitMs <= READ_INDEX_MS || !this.#mayAnswer(method)) return undefined;
    const timeoutAt = clock.now() + waitMs;
    return this.#block(method, args, options).then(
      (reply) => {
        const index = indexOf(reply);
        const hasTimedOut = index <= MinQueryIndex && clock.now() >= timeoutAt;
        const isCurrent = hasTimedOut ? request.appliedAt < timeoutAt : index >= request.index;
        return isCurrent ? reply : instead();
      },
      (error: unknown) =>
        outcomeOf(error) !== undefined || options.signal?.aborted === true
          ? Promise.reject(error)
          : instead(),
    );
  }

  #mayAnswer(method: MethodName): boolean {
    const { consensus, store, hasReadIndex, hasTokens } = this.#options;
    const { reads = "leader" } = METHODS[method];
    if (reads === "leader" || consensus.condition.kind !== "current") return false;
    if (!hasReadIndex() || !hasTokens()) return false;
    return reads !== "ca" || store.view().ca.roots().length > 0;
  }

  /**
   * Answers a read from this follower's own store, after `prepare` has confirmed that the store has
   * all acknowledged writes.
   *
   * @throws {CallFailure} like a lost connection to the leader, if the store stops being current
   *   while the query blocks
   */
  call<M extends MethodName>(
    method: M,
    args: Methods[M]["args"],
    options: CallOptions,
  ): Promise<Methods[M]["reply"]> {
    const { MinQueryIndex = 0 } = args as Partial<QueryOptions>;
    if (MinQueryIndex > 0) return this.#block(method, args, options);
    return this.#options.local.call(method, args, options).then(withoutAge);
  }

  async #block<M extends MethodName>(
    method: M,
    args: Methods[M]["args"],
    options: CallOptions,
  ): Promise<Methods[M]["reply"]> {
    const { consensus, local } = this.#options;
    using _commits = this.requestCommits();
    const reply = await local.call(method, args, options);
    const isConsistent = (args as Partial<QueryOptions>).Consistency === "consistent";
    if (isConsistent && !(await this.#isCurrent("round"))) throw notCurrent();
    return consensus.condition.kind === "current" ? withoutAge(reply) : reply;
  }

  /**
   * Asks the leader for its commit index every second, which also makes the leader send new commits
   * to this follower without delay, until the returned value is disposed. Dispose it exactly once.
   */
  requestCommits(): Disposable {
    this.#blockingCount += 1;
    this.#timer ??= every(
      this.#options.clock,
      READ_INDEX_MS,
      () => void this.#requestPeriodically(),
    );
    return this.#release;
  }

  readonly #release: Disposable = {
    [Symbol.dispose]: () => {
      this.#blockingCount -= 1;
      if (this.#blockingCount > 0) return;
      this.#timer?.[Symbol.dispose]();
      this.#timer = undefined;
      this.#nextRequest = undefined;
    },
  };

  async #requestPeriodically(): Promise<void> {
    const { clock, consensus } = this.#options;
    const request = this.#nextRequest;
    // While this field is undefined, each new blocking query must check with the leader itself that
    // this follower is up to date. It is set again only after this follower has caught up, so
    // queries do not wait on a follower that lags behind the log.
    this.#nextRequest = undefined;
    if (consensus.isLeader || !(await this.#isCurrent("lease"))) return;
    if (request !== undefined) {
      Object.assign(request, { index: consensus.appliedIndex, appliedAt: clock.now() });
    }
    if (this.#timer !== undefined) this.#nextRequest ??= { index: Infinity, appliedAt: Infinity };
  }

  /**
   * Returns whether the store has all acknowledged writes. It also handles a leader, because this
   * server can be elected while a query blocks.
   */
  async #isCurrent(safety: "lease" | "round"): Promise<boolean> {
    const { consensus, hasReadIndex } = this.#options;
    if (consensus.isLeader) return safety === "lease";
    return hasReadIndex() && consensus.followerRead(safety);
  }
}

const indexOf = (reply: unknown): number =>
  (reply as Partial<Answer<object>> | undefined)?.meta?.Index ?? 0;

const notCurrent = (): Error => unknownOutcome("this server is not receiving the leader's log");

/**
 * Sets the age of a result to 0, because it is as recent as the leader's. Clients compare the age,
 * `X-Consul-LastContact`, with their limit for stale results.
 */
function withoutAge<R>(reply: R): R {
  const { meta } = (reply ?? {}) as Partial<Answer<object>>;
  return meta?.KnownLeader === true ? { ...reply, meta: { ...meta, LastContactMs: 0 } } : reply;
}
