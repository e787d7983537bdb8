/**
 * Schedules the runs of an agent's active checks.
 *
 * First runs are spread evenly over the interval: each check starts a golden section after the
 * previous one. The first position is random, so that agents that start together do not check at
 * the same time.
 *
 * Runs due at nearly the same time share a timer. With a timer for each run, the checks use 50 %
 * more CPU time.
 */
import type { Clock, Instant, Platform, Random } from "../platform/index.ts";
import { RunLimit } from "./run-limit.ts";

/**
 * The step between the phases of successive checks, as a share of their interval. Successive points
 * on a circle at this distance always fall into the largest gap.
 */
const GOLDEN_SECTION = (Math.sqrt(5) - 1) / 2;
/**
 * The length of a timer bucket. A run is at most half of this early or late, which is a fortieth of
 * the shortest interval.
 */
export const BUCKET_MS = 50;
/**
 * The length of the buckets for long intervals. Other timers wake an agent at each full second
 * anyway, and checks that run together share the processor's caches. An agent with 40 checks saves
 * a fifth of its CPU time.
 */
const LONG_BUCKET_MS = 1000;
/** The shortest interval that counts as long. A run is then at most a tenth of it early or late. */
const LONG_INTERVAL_MS = 5000;

/**
 * Returns the length of the bucket for a delay. An interval such as 5.5 s keeps the short buckets,
 * because each of its runs would be rounded in the same direction.
 */
const bucketMsOf = (delayMs: number): number =>
  delayMs >= LONG_INTERVAL_MS && delayMs % LONG_BUCKET_MS === 0 ? LONG_BUCKET_MS : BUCKET_MS;

/** The runs that share a timer. */
interface TimerBucket {
  readonly runs: Set<() => void>;
  readonly timer: Disposable;
}

export class Timetable {
  readonly limit: RunLimit;
  readonly #clock: Clock;
  /** Position of the next check in its interval, from 0 to 1. */
  #phase: number;
  readonly #buckets = new Map<Instant, TimerBucket>();

  constructor({ clock, scheduler }: Pick<Platform, "clock" | "scheduler">, random: Random) {
    this.#clock = clock;
    this.limit = new RunLimit(scheduler);
    this.#phase = random.float();
  }

  /** Returns the delay before the next check's first run, from 0 up to the interval. */
  firstDelayMs(intervalMs: number): number {
    const phase = this.#phase;
    this.#phase = (phase + GOLDEN_SECTION) % 1;
    // Relative to the clock, so that the spread does not depend on when a check is added.
    const delayMs = phase * intervalMs - (this.#clock.now() % intervalMs);
    return delayMs < 0 ? delayMs + intervalMs : delayMs;
  }

  /** Calls `run` after about `delayMs`, never within this call. Dispose to cancel. */
  after(delayMs: number, run: () => void): Disposable {
    const now = this.#clock.now();
    const bucketMs = bucketMsOf(delayMs);
    const at = (Math.round((now + delayMs) / bucketMs) * bucketMs) as Instant;
    const bucket = this.#buckets.get(at) ?? this.#addBucket(at, at - now);
    // A new function, so that the set can contain the same `run` twice.
    const entry = (): void => run();
    bucket.runs.add(entry);
    return {
      [Symbol.dispose]: () => {
        if (!bucket.runs.delete(entry) || bucket.runs.size > 0) return;
        bucket.timer[Symbol.dispose]();
        if (this.#buckets.get(at) === bucket) this.#buckets.delete(at);
      },
    };
  }

  #addBucket(at: Instant, delayMs: number): TimerBucket {
    const runs = new Set<() => void>();
    const timer = this.#clock.after(delayMs, () => {
      this.#buckets.delete(at);
      for (const run of runs) {
        runs.delete(run);
        run();
      }
    });
    const bucket = { runs, timer };
    this.#buckets.set(at, bucket);
    return bucket;
  }
}

export interface Schedule {
  readonly timetable: Timetable;
  /**
   * The group of the check. `RunLimit` guarantees some runs to each group, even at its limit. The
   * default is "".
   */
  readonly group?: string | undefined;
  readonly intervalMs: number;
  readonly firstDelayMs: number;
  /** Time between the first run and the second. Default: the interval. */
  readonly secondDelayMs?: number;
  /** Runs the check once. Ends early when `signal` aborts; may abort it itself. */
  readonly run: (controller: AbortController) => Promise<void>;
  /** Receives an error thrown by `run`, which is a bug. The schedule continues. */
  readonly onError: (error: unknown) => void;
}

/**
 * Repeats `run`, each time one interval after the previous run has ended: runs never overlap, and
 * missed runs are not repeated. Dispose to cancel the next run and abort the current one.
 */
export function repeat({
  timetable,
  group = "",
  intervalMs,
  firstDelayMs,
  secondDelayMs = intervalMs,
  run,
  onError,
}: Schedule): Disposable {
  let isStopped = false;
  let current: AbortController | undefined;
  /** The request to `RunLimit`, from the time that a run is due until it has ended. */
  let permit: Disposable | undefined;
  let next = timetable.after(firstDelayMs, requestRun);
  let nextDelayMs = secondDelayMs;

  function requestRun(): void {
    permit = timetable.limit.request(group, () => void runOnce());
  }

  function releasePermit(): void {
    permit?.[Symbol.dispose]();
    permit = undefined;
  }

  async function runOnce(): Promise<void> {
    current = new AbortController();
    try {
      await run(current);
    } catch (error) {
      onError(error);
    }
    current = undefined;
    releasePermit();
    if (!isStopped) next = timetable.after(nextDelayMs, requestRun);
    nextDelayMs = intervalMs;
  }

  return {
    [Symbol.dispose]() {
      isStopped = true;
      next[Symbol.dispose]();
      if (current === undefined) releasePermit();
      else current.abort(new Error("check stopped"));
    },
  };
}
