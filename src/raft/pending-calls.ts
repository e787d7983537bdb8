/** Local calls to the core: each is settled once, and all are rejected when the server stops. */
import type { Clock } from "../platform/index.ts";
import type { RaftError } from "./api.ts";
import type { CallId, Input, Proposal, ReadSafety } from "./core/effects.ts";
import type { Index, Position } from "./core/entry.ts";

/** Settles the promise of a caller. */
export interface Caller<T> {
  readonly resolve: (answer: T) => void;
  readonly reject: (error: Error) => void;
}

interface PendingCall {
  readonly accepted?: (at: Position) => void;
  readonly done?: (index: Index) => void;
  readonly refused: (error: RaftError) => void;
}

type ResultSource<Result> = (at: Position, caller: Caller<Result | undefined>) => void;

export class PendingCalls<Result> {
  readonly #reportResult: ResultSource<Result>;
  readonly #pending = new Map<CallId, PendingCall>();
  #nextCall = 1;
  #stopped: RaftError | undefined;

  /**
   * Starts without pending calls.
   *
   * @param reportResult gives a caller the result of the entry at a position, once it is applied
   */
  constructor(reportResult: ResultSource<Result>) {
    this.#reportResult = reportResult;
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
    return new Promise((done, refused) => this.#add({ done, refused }, begin));
  }

  /** Resolves with the result of the entry that the call creates, once it is applied. */
  startUntilApplied(
    begin: (call: CallId) => void,
    onAccepted?: (at: Position) => void,
  ): Promise<Result | undefined> {
    return new Promise((resolve, reject) => {
      const accepted = (at: Position): void => {
        onAccepted?.(at);
        this.#reportResult(at, { resolve, reject });
      };
      this.#add({ accepted, refused: reject }, begin);
    });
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

  #add(pending: PendingCall, begin: (call: CallId) => void): void {
    if (this.#stopped !== undefined) return pending.refused(this.#stopped);
    const call = this.#nextCall++;
    this.#pending.set(call, pending);
    begin(call);
  }
}

/** The limit for the size of all commands in one batch. */
const BYTES_MAX = 16 * 1024 * 1024;

export class CallBatch implements Disposable {
  readonly #clock: Clock;
  readonly #step: (input: Input) => void;
  #proposals: Proposal[] = [];
  #bytes = 0;
  #reads: Map<ReadSafety, CallId[]> | undefined;
  #flushTimer: Disposable | undefined;

  constructor(clock: Clock, step: (input: Input) => void) {
    this.#clock = clock;
    this.#step = step;
  }

  /**
   * Reserves space for commands, if available. The first ones of a batch can have any size. After a
   * refusal, the batch is full for smaller commands too, because they may depend on the refused
   * one.
   */
  reserve(bytes: number): boolean {
    const fits = this.#bytes === 0 || bytes === 0 || this.#bytes + bytes <= BYTES_MAX;
    this.#bytes += bytes;
    return fits;
  }

  propose(proposal: Proposal): void {
    this.#proposals.push(proposal);
    this.#scheduleFlush();
  }

  read(safety: ReadSafety, call: CallId): void {
    this.#reads ??= new Map();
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
      const reads = this.#reads;
      this.#proposals = [];
      this.#bytes = 0;
      this.#reads = undefined;
      if (proposals.length > 0) this.#step({ kind: "propose", proposals });
      for (const [safety, calls] of reads ?? []) this.#step({ kind: "read", calls, safety });
    });
  }
}
