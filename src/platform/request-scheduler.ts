/**
 * Limits the time for which one iteration of the event loop starts requests. A request can take tenths of a second, and a client can
 * make dozens of them complete in the same instant. Without this limit, a leader would miss its heartbeats.
 *
 * Waiting requests are served round robin with time slices: first among their kinds, then among the clients of one kind. So a backlog
 * of expensive reads does not delay the renewal of a session, whatever the number of its senders.
 *
 * The time is measured by the clock, so it contains the promises of a request. To save timers, only one iteration in `ITERATION_MS` is
 * measured; after a long request, this time has always passed. One received chunk can contain hundreds of requests that do their work in
 * promises, after all have started. So only `TOGETHER_MAX` requests start before these promises have run.
 */
import { LinkedQueue, type Linked } from "./linked-queue.ts";
import type { Clock, Instant } from "./platform.ts";
import { RoundRobin } from "./round-robin.ts";
import { clientOfToken } from "./scheduler.ts";

const ITERATION_MS = 30;
/** Waiting requests that one iteration can start. */
const STARTED_MAX = 256;
/** After a long iteration, short ones follow for this time, because Node accepts only one new connection in each. */
const PAUSE_MS = 3;
/** Approximate number of microtasks before a request starts its work. With twice as many, one more request starts too early. */
const SKIPPED_MICROTASKS = 4;
/** The number of requests that start before their promises have run. With 4, a follower forwards 7 % fewer reads. */
const TOGETHER_MAX = 16;

interface WaitingRequest extends Disposable, Linked<WaitingRequest> {
  readonly start: () => void;
}

async function skipMicrotasks(): Promise<void> {
  for (let left = SKIPPED_MICROTASKS; left > 0; left -= 1) await Promise.resolve();
}

export class RequestScheduler {
  readonly #clock: Pick<Clock, "now" | "after">;
  readonly #kinds = new RoundRobin<RoundRobin<LinkedQueue<WaitingRequest>>>();
  #waitingCount = 0;
  /** Charges the time since the start of the last waiting request to its kind and client. */
  #charge: (() => void) | undefined;
  #startedAt = -Infinity as Instant;
  #isMeasuring = false;
  /** Requests that have started since their promises have certainly run. */
  #togetherCount = 0;
  /** Resolves when the next request in `stagger` may continue. */
  #previousStart = Promise.resolve();

  constructor(clock: Pick<Clock, "now" | "after">) {
    this.#clock = clock;
  }

  /** Reports whether a request may start now. Otherwise the caller must `wait`. */
  mayStart(): boolean {
    if (this.#togetherCount === TOGETHER_MAX || !this.#hasTime()) return false;
    this.#countTogether();
    return true;
  }

  #countTogether(): void {
    this.#togetherCount += 1;
    if (this.#togetherCount === TOGETHER_MAX) void this.#continueAfterPromises();
  }

  async #continueAfterPromises(): Promise<void> {
    await skipMicrotasks();
    this.#togetherCount = 0;
    if (this.#waitingCount > 0 && !this.#isMeasuring && this.#isOver) this.#startMeasuring();
    while (this.#waitingCount > 0 && this.#togetherCount < TOGETHER_MAX) {
      this.#endRequest();
      if (this.#isOver) break;
      this.#countTogether();
      this.#startNext();
    }
    if (this.#waitingCount > 0 && !this.#isMeasuring && this.#isOver) this.#startMeasuring();
  }

  #hasTime(): boolean {
    if (this.#isMeasuring) return this.#waitingCount === 0 && !this.#isOver;
    if (this.#isOver) this.#startMeasuring();
    return true;
  }

  /**
   * Calls `start` later, in this or another iteration. Requests of the same kind and client start in the order of the calls. The caller limits the
   * memory of waiting requests.
   *
   * @param kind the first level of the round robin, such as an RPC method
   * @param client the second level, such as an IP address
   * @returns a handle that removes the request. Clients can abort requests faster than they start, and these must not stay in memory.
   */
  wait(start: () => void, kind = "", client = ""): Disposable {
    const clients = this.#kinds.queueOf(kind, () => new RoundRobin());
    const requests = clients.queueOf(client, () => new LinkedQueue());
    const remove = (): void => {
      if (!requests.remove(request)) return;
      this.#waitingCount -= 1;
      if (requests.first === undefined) clients.remove(client);
      if (clients.first === undefined) this.#kinds.remove(kind);
    };
    const request: WaitingRequest = { start, [Symbol.dispose]: remove };
    requests.push(request);
    this.#waitingCount += 1;
    return request;
  }

  /**
   * Resolves when one of several concurrent parts of a request may start. Each has a timer of its own, so that the promises of the
   * earlier parts count.
   *
   * @throws the signal's reason
   */
  waitForStart(kind: string, client: string, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const abort = (): void => {
        waiting[Symbol.dispose]();
        reject(signal?.reason);
      };
      const start = (): void => {
        signal?.removeEventListener("abort", abort);
        resolve();
      };
      let waiting = this.#clock.after(0, () => {
        if (this.mayStart()) start();
        else waiting = this.wait(start, kind, client);
      });
      signal?.addEventListener("abort", abort);
    });
  }

  /**
   * Staggers requests that waited for the same event, such as an election. Otherwise, they would all continue without a pause.
   * Each continues some microtasks after the previous one, so that the time of that one counts. A timer for each would make consistent
   * reads a seventh slower.
   *
   * @param token identifies the client, whose address is not known here
   * @throws the signal's reason
   */
  async stagger(kind: string, token: string, signal?: AbortSignal): Promise<void> {
    const previous = this.#previousStart;
    this.#previousStart = previous.then(skipMicrotasks);
    await previous;
    if (!this.#hasTime()) await this.waitForStart(kind, clientOfToken(token), signal);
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
    const requests = clients?.first?.[1];
    const request = requests?.first;
    if (clients === undefined || requests === undefined || request === undefined) return;
    request[Symbol.dispose]();
    const startedAt = this.#clock.now();
    this.#charge = () => {
      const durationMs = this.#clock.now() - startedAt;
      this.#kinds.charge(clients, durationMs);
      clients.charge(requests, durationMs);
    };
    request.start();
  }

  #endRequest(): void {
    this.#charge?.();
    this.#charge = undefined;
  }
}
