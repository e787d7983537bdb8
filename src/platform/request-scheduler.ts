/**
 * Limits the time for which one iteration of the event loop starts requests. A request can take tenths of a second, and a client can
 * make dozens of them complete in the same instant. Without this limit, a leader would miss its heartbeats.
 *
 * Waiting requests are served round robin with time slices: first among their kinds, then among the clients of one kind. So a backlog
 * of expensive reads does not delay the renewal of a session, whatever the number of its senders.
 *
 * The time is measured by the clock, so it contains the promises of a request. To save timers, only one iteration in `ITERATION_MS` is
 * measured; after a long request, this time has always passed.
 */
import type { Clock, Instant } from "./platform.ts";

const ITERATION_MS = 30;
/** Waiting requests that one iteration can start. */
const STARTED_MAX = 256;
/** After a long iteration, short ones follow for this time, because Node accepts only one new connection in each. */
const PAUSE_MS = 3;
/** Time for the requests of one kind or client, before those of the next one. */
const SLICE_MS = 25;

/** Queues by name. The first one is served until it has used its time slice; then it becomes the last one. */
class RoundRobin<Q> {
  readonly #queues = new Map<string, Q>();
  #usedMs = 0;

  get first(): readonly [name: string, queue: Q] | undefined {
    return this.#queues.entries().next().value;
  }

  queueOf(name: string, create: () => Q): Q {
    const queue = this.#queues.get(name) ?? create();
    this.#queues.set(name, queue);
    return queue;
  }

  removeFirst(): void {
    this.#queues.delete(this.first?.[0] ?? "");
    this.#usedMs = 0;
  }

  /** Adds the time of a request. Does nothing if its queue was removed. */
  charge(queue: Q, durationMs: number): void {
    const [name = "", first] = this.first ?? [];
    if (first !== queue) return;
    this.#usedMs += durationMs;
    if (this.#usedMs < SLICE_MS) return;
    this.removeFirst();
    this.#queues.set(name, queue);
  }
}

type Starts = (() => void)[];

export class RequestScheduler {
  readonly #clock: Pick<Clock, "now" | "after">;
  readonly #kinds = new RoundRobin<RoundRobin<Starts>>();
  #waitingCount = 0;
  /** Charges the time since the start of the last waiting request to its kind and client. */
  #charge: (() => void) | undefined;
  #startedAt = -Infinity as Instant;
  #isMeasuring = false;

  constructor(clock: Pick<Clock, "now" | "after">) {
    this.#clock = clock;
  }

  /** Reports whether a request may start now. Otherwise the caller must `wait`. */
  mayStart(): boolean {
    if (this.#isMeasuring) return this.#waitingCount === 0 && !this.#isOver;
    if (this.#isOver) this.#startMeasuring();
    return true;
  }

  /**
   * Calls `start` in a later iteration. Requests of the same kind and client start in the order of the calls. The caller limits the
   * memory of waiting requests.
   *
   * @param kind one of a fixed set of names, such as an RPC method
   * @param client its IP address
   */
  wait(start: () => void, kind = "", client = ""): void {
    const clients = this.#kinds.queueOf(kind, () => new RoundRobin());
    clients.queueOf(client, () => []).push(start);
    this.#waitingCount += 1;
  }

  get #isOver(): boolean {
    return this.#clock.now() - this.#startedAt >= ITERATION_MS;
  }

  /** Each waiting request has a timer of its own, because the promises of one timer run before the next timer. */
  #startMeasuring(): void {
    const clock = this.#clock;
    this.#startedAt = clock.now();
    this.#isMeasuring = true;
    const count = Math.min(this.#waitingCount, STARTED_MAX);
    for (let at = 0; at < count; at += 1) {
      clock.after(0, () => {
        // Other work can take longer than the limit in every iteration, so the time of the waiting requests begins here.
        if (at === 0) this.#startedAt = clock.now();
        this.#endRequest();
        if (!this.#isOver) this.#startNext();
      });
    }
    clock.after(0, () => {
      this.#endRequest();
      if (this.#waitingCount > 0 && this.#isOver) clock.after(PAUSE_MS, () => this.#endMeasuring());
      else this.#endMeasuring();
    });
  }

  #endMeasuring(): void {
    this.#isMeasuring = false;
    if (this.#waitingCount > 0) this.#startMeasuring();
  }

  #startNext(): void {
    const clients = this.#kinds.first?.[1];
    const starts = clients?.first?.[1];
    if (clients === undefined || starts === undefined) return;
    const start = starts.shift();
    this.#waitingCount -= 1;
    if (starts.length === 0) clients.removeFirst();
    if (clients.first === undefined) this.#kinds.removeFirst();
    const startedAt = this.#clock.now();
    this.#charge = () => {
      const durationMs = this.#clock.now() - startedAt;
      this.#kinds.charge(clients, durationMs);
      clients.charge(starts, durationMs);
    };
    start?.();
  }

  #endRequest(): void {
    this.#charge?.();
    this.#charge = undefined;
  }
}
