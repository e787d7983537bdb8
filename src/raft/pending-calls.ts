/** Local calls to the core: each is settled once, and all are rejected when the server stops. */
import type { Clock } from "../platform/index.ts";
import type { RaftError } from "./api.ts";
import type { CallId, Input, Proposal, ReadSafety } from "./core/effects.ts";
import type { Index, Position } from "./core/entry.ts";

interface PendingCall {
  readonly accepted: (at: Position) => void;
  readonly done: (index: Index) => void;
  readonly refused: (error: RaftError) => void;
}
export interface AppliedCall<Result> {
  readonly index: Index;
  readonly result: Result | undefined;
}

export class PendingCalls<Result> {
  readonly #resultAt: (at: Position) => Promise<Result | undefined>;
  readonly #pending = new Map<CallId, PendingCall>();
  #nextCall = 1;
  #stopped: RaftError | undefined;

  /**
   * Starts without pending calls.
   *
   * @param resultAt returns the result of applying the entry at a position
   */
  constructor(resultAt: (at: Position) => Promise<Result | undefined>) {
    this.#resultAt = resultAt;
  }

  get size(): number {
    return this.#pending.size;
  }

  /**
   * Resolves with the read index; with 0 when a leadership transfer is complete.
   *
   * @param begin passes the call's ID to the core
   */
  start(begin: (call: CallId) => void): Promise<Index> {
    return this.#add(begin, (done) => ({ done, accepted: () => {} }));
  }

  /** Resolves once the entry that the call creates is applied. */
  startUntilApplied(begin: (call: CallId) => void): Promise<AppliedCall<Result>> {
    return this.#add(begin, (resolve) => ({
      done: () => {},
      // Register for the result at once, because the leadership can be lost before a later
      // microtask.
      accepted: (at) => {
        const applied = this.#resultAt(at);
        resolve(applied.then((result) => ({ index: at.index, result })));
      },
    }));
  }

  /** Returns the call to settle; undefined if the server has stopped. */
  take(call: CallId): PendingCall | undefined {
    const pending = this.#pending.get(call);
    this.#pending.delete(call);
    return pending;
  }

  /** Rejects all calls, including later ones. */
  stop(error: RaftError): void {
    this.#stopped = error;
    for (const { refused } of this.#pending.values()) refused(error);
    this.#pending.clear();
  }

  #add<T>(
    begin: (call: CallId) => void,
    settlersOf: (resolve: (answer: T | PromiseLike<T>) => void) => Omit<PendingCall, "refused">,
  ): Promise<T> {
    if (this.#stopped !== undefined) return Promise.reject(this.#stopped);
    return new Promise((resolve, refused) => {
      const call = this.#nextCall++;
      this.#pending.set(call, { ...settlersOf(resolve), refused });
      begin(call);
    });
  }
}

/** The limit for the size of all commands in one batch. */
const BYTES_MAX = 16 * 1024 * 1024;

export class CallBatch implements Disposable {
  readonly #clock: Clock;
  readonly #step: (input: Input) => void;
  #proposals: Proposal[] = [];
  #bytes = 0;
  readonly #reads = new Map<ReadSafety, CallId[]>();
  #flushTimer: Disposable | undefined;

  constructor(clock: Clock, step: (input: Input) => void) {
    this.#clock = clock;
    this.#step = step;
  }

  /** Reserves space for commands, if available. The first ones of a batch can have any size. */
  reserve(bytes: number): boolean {
    if (this.#bytes > 0 && bytes > 0 && this.#bytes + bytes > BYTES_MAX) return false;
    this.#bytes += bytes;
    return true;
  }

  propose(proposal: Proposal): void {
    this.#proposals.push(proposal);
    this.#scheduleFlush();
  }

  read(safety: ReadSafety, call: CallId): void {
    const calls = this.#reads.get(safety);
    if (calls === undefined) this.#reads.set(safety, [call]);
    else calls.push(call);
    this.#scheduleFlush();
  }

  [Symbol.dispose](): void {
    this.#flushTimer?.[Symbol.dispose]();
  }

  #scheduleFlush(): void {
    this.#flushTimer ??= this.#clock.after(0, () => {
      this.#flushTimer = undefined;
      const proposals = this.#proposals;
      const reads = [...this.#reads];
      this.#proposals = [];
      this.#bytes = 0;
      this.#reads.clear();
      if (proposals.length > 0) this.#step({ kind: "propose", proposals });
      for (const [safety, calls] of reads) this.#step({ kind: "read", calls, safety });
    });
  }
}
