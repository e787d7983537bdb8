/**
 * Decides when the catalog gets a check's new output while its status stays the same. Each write is
 * a Raft log entry, and an output can change with every run.
 *
 * | The result                                | is written                                                              |
 * | ----------------------------------------- | ----------------------------------------------------------------------- |
 * | is the check's first                      | at once                                                                 |
 * | is passing                                | after about `check_update_interval`                                     |
 * | is failing                                | within 12 seconds, because the output is the reason that operators read |
 * | is failing, and has differed in every run | with pauses that double, up to that interval                            |
 */
import type { Clock, Random } from "../platform/index.ts";
import type { CheckResult } from "./check-context.ts";

const FAILING_DELAY_MS = 8000;

export interface OutputScheduleOptions {
  readonly platform: Readonly<{ clock: Clock; random: Random }>;
  /** Returns `check_update_interval`. */
  readonly intervalMs: () => number;
  /** Writes the latest result of a check to the catalog. */
  readonly write: (checkId: string, result: CheckResult) => void;
}

interface Pace {
  /** Scales the delays by 0.5 to 1.5, so that checks which change together write apart. */
  readonly jitter: number;
  result: CheckResult;
  changedAt: number;
  writtenAt: number;
  /** The least time between two writes. It is 0 once an output has repeated. */
  pauseMs: number;
  pending: Readonly<{ dueAt: number; timer: Disposable }> | undefined;
}

export class OutputSchedule {
  readonly #options: OutputScheduleOptions;
  readonly #paces = new Map<string, Pace>();

  constructor(options: OutputScheduleOptions) {
    this.#options = options;
  }

  /**
   * Takes each result of a check.
   *
   * @param isUnwritten whether the catalog has the result's status, but another output
   */
  note(checkId: string, result: CheckResult, isUnwritten: boolean): void {
    const { clock, random } = this.#options.platform;
    const now = clock.now();
    let pace = this.#paces.get(checkId);
    if (pace === undefined) {
      const jitter = 0.5 + random.float();
      pace = { jitter, result, changedAt: now, writtenAt: now, pauseMs: 0, pending: undefined };
      this.#paces.set(checkId, pace);
      if (isUnwritten) this.#write(checkId, pace);
      return;
    }

    const isRepeated = pace.result.output === result.output;
    if (isRepeated || pace.result.status !== result.status) pace.pauseMs = 0;
    if (!isRepeated) pace.changedAt = now;
    pace.result = result;
    if (isUnwritten) this.#writeAt(this.#dueAt(pace), checkId, pace);
    else cancel(pace);
  }

  /** Cancels a check's pending write. Its next result counts as its first. */
  forget(checkId: string): void {
    const pace = this.#paces.get(checkId);
    if (pace !== undefined) cancel(pace);
    this.#paces.delete(checkId);
  }

  #dueAt({ result, changedAt, writtenAt, pauseMs, jitter }: Pace): number {
    const intervalMs = this.#options.intervalMs();
    if (result.status === "passing") return changedAt + intervalMs * jitter;
    const delayMs = Math.min(intervalMs, FAILING_DELAY_MS);
    return Math.max(changedAt + delayMs * jitter, writtenAt + pauseMs * jitter);
  }

  #writeAt(dueAt: number, checkId: string, pace: Pace): void {
    if (pace.pending !== undefined && pace.pending.dueAt <= dueAt) return;
    const { clock } = this.#options.platform;
    cancel(pace);
    const timer = clock.after(Math.max(0, dueAt - clock.now()), () => this.#write(checkId, pace));
    pace.pending = { dueAt, timer };
  }

  #write(checkId: string, pace: Pace): void {
    const { platform, intervalMs, write } = this.#options;
    pace.pending = undefined;
    pace.writtenAt = platform.clock.now();
    pace.pauseMs = Math.min(intervalMs(), 2 * pace.pauseMs || FAILING_DELAY_MS / 4);
    write(checkId, pace.result);
  }
}

function cancel(pace: Pace): void {
  pace.pending?.timer[Symbol.dispose]();
  pace.pending = undefined;
}
