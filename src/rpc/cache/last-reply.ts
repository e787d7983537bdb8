/** The last reply to a query, and its age. It stays available while no server responds. */
import { followQuery, pause, type Clock } from "../../platform/index.ts";
import { isOutdated, type Answer, type QueryOptions } from "../methods/query.ts";

/**
 * The interval at which a server with an outdated state is asked again, because an election does
 * not end a blocking query.
 */
const NO_LEADER_WAIT_MS = 5000;
/** Minimum time between two queries that report no change. */
const UNCHANGED_INTERVAL_MS = 1000;
/**
 * The longest time from when a server stops receiving changes until its blocking queries fail, with
 * the default settings.
 */
const FAILURE_DELAY_MAX_MS = 30_000;

export type Wait = Pick<QueryOptions, "MinQueryIndex" | "MaxQueryTimeMs">;
type Send<A> = (wait: Wait, signal: AbortSignal) => Promise<A>;

export class LastReply<R> implements Disposable {
  readonly #clock: Clock;
  readonly #outageMs: () => number;
  readonly #stopped = new AbortController();
  readonly #listeners = new Set<() => void>();
  #reply: R;
  /**
   * The last time at which the reply was known to be current; undefined while a blocking query
   * keeps it current.
   */
  #currentAt: number | undefined;
  #repliedAt = 0;
  #check: Send<Answer<object>> | undefined;

  /**
   * @param outageMs returns for how long all servers have been silent, or 0. A blocking query fails
   *   much later than that is known, because it tries one server after the other.
   */
  constructor(clock: Clock, first: R, outageMs = (): number => 0) {
    this.#clock = clock;
    this.#outageMs = outageMs;
    this.#reply = first;
    this.#currentAt = clock.now();
  }

  get reply(): R {
    return this.#reply;
  }

  get isCurrent(): boolean {
    return this.#currentAt === undefined && this.#outageMs() === 0;
  }

  get ageMs(): number {
    return this.#currentAt === undefined ? this.#outageMs() : this.#clock.now() - this.#currentAt;
  }

  get hasListeners(): boolean {
    return this.#listeners.size > 0;
  }

  /** Notes that no blocking query keeps the reply current, until the next reply. */
  startAging(): void {
    this.#currentAt = this.#clock.now() - this.ageMs;
  }

  /**
   * Keeps the reply current with blocking queries, until it is disposed.
   *
   * @param check sends the query of a caller whose index is ahead of the reply. Any number of them
   *   can run at once, and their replies are not stored.
   */
  follow<A extends Answer<object>>(this: LastReply<A>, send: Send<A>, check = send): void {
    const clock = this.#clock;
    const { signal } = this.#stopped;
    let hasFailed = false;
    this.#check = check;
    this.#replace(this.#reply);
    void followQuery(clock, signal, {
      read: async () => {
        const { Index } = this.#reply.meta;
        const startedAt = clock.now();
        // After a failure, a query that does not block shows at once that the servers are back.
        const MinQueryIndex = hasFailed ? 0 : Index;
        const MaxQueryTimeMs = this.isCurrent ? 0 : NO_LEADER_WAIT_MS;
        const answer = await send({ MinQueryIndex, MaxQueryTimeMs }, signal);
        hasFailed = false;
        this.#replace(answer);
        const leftMs = startedAt + UNCHANGED_INTERVAL_MS - clock.now();
        if (answer.meta.Index === MinQueryIndex && leftMs > 0) await pause(clock, leftMs, signal);
        return answer.meta.Index;
      },
      onError: () => {
        hasFailed = true;
        const delayMs = Math.max(FAILURE_DELAY_MAX_MS, this.#outageMs());
        this.#currentAt ??= Math.max(this.#repliedAt, clock.now() - delayMs);
      },
    });
  }

  #replace<A extends Answer<object>>(this: LastReply<A>, answer: A): void {
    this.#reply = answer;
    this.#repliedAt = this.#clock.now() - answer.meta.LastContactMs;
    this.#currentAt = isOutdated(answer.meta) ? this.#repliedAt : undefined;
    for (const listener of this.#listeners) listener();
  }

  /** Calls the listener after each new reply. */
  subscribe(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /**
   * Waits as a blocking query does. Resolves when the index is greater than `minIndex` or has
   * decreased, when `minIndex` turns out to be from before a restore, after `waitMs`, or when
   * `signal` aborts.
   */
  async waitForChange<A extends Answer<object>>(
    this: LastReply<A>,
    minIndex: number,
    waitMs: number,
    signal: AbortSignal,
  ): Promise<void> {
    const { Index: first } = this.#reply.meta;
    if (first > minIndex || signal.aborted || this.#stopped.signal.aborted) return;
    const ended = new AbortController();
    const end = (): void => ended.abort();
    using _subscription = this.subscribe(() => {
      const { Index } = this.#reply.meta;
      if (Index > minIndex || Index < first || this.#stopped.signal.aborted) end();
    });
    signal.addEventListener("abort", end);

    // An index that is higher than that of a current reply may be from before a restore. Only a
    // server can tell, and it then ends the same query early. An error just leaves this unknown.
    if (first < minIndex && this.isCurrent) {
      this.#check?.({ MinQueryIndex: minIndex, MaxQueryTimeMs: waitMs }, ended.signal).then(
        ({ meta }) => meta.Index < minIndex && end(),
        () => {},
      );
    }
    await pause(this.#clock, waitMs, ended.signal);
    end();
    signal.removeEventListener("abort", end);
  }

  /** Stops the blocking queries, and ends all waits. */
  [Symbol.dispose](): void {
    this.#stopped.abort();
    for (const listener of this.#listeners) listener();
  }
}
