/**
 * Runs many small jobs without blocking the event loop. The first jobs run at once. Above a limit, the others run in portions,
 * one in each iteration of the event loop, in the order in which they were added. Clients are served round robin, so that the slow
 * jobs of one do not delay the others.
 *
 * A write can end ten thousand blocking queries. Each response takes 20 to 50 µs, most of it in promises that run after the job,
 * so the number of jobs is limited, and not only their duration. The limit shrinks while a portion and its promises take too long,
 * for example during a garbage collection of a large heap.
 */
import { LinkedQueue } from "./linked-queue.ts";
import type { Clock, Instant } from "./platform.ts";
import { RoundRobin } from "./round-robin.ts";
import type { Job } from "./scheduler.ts";

export type { Job };

/** For each iteration of the event loop. */
const JOBS_MAX = 32;
const JOBS_MIN = 4;
const DURATION_MAX_MS = 5;
/** With pauses, one follows each portion that takes this long. */
const SLOW_MS = 20;

const createJobs = (): LinkedQueue<Job> => new LinkedQueue();

export class EventLoopQueue {
  readonly #clock: Pick<Clock, "now" | "after">;
  readonly #hasPauses: boolean;
  /** By client; none is empty. */
  readonly #waiting = new RoundRobin<LinkedQueue<Job>>();
  #count = 0;
  #countMax = JOBS_MAX;
  #portionStartedAt = 0 as Instant;
  #usedMs = 0;
  /** Whether the limit is reached, until the next iteration of the event loop. */
  #isFull = false;

  /** @param between selects whether the queue pauses between portions. A pause is as long as the portion before it. */
  constructor(
    clock: Pick<Clock, "now" | "after">,
    between: "no pause" | "pause after slow jobs" = "no pause",
  ) {
    this.#clock = clock;
    this.#hasPauses = between !== "no pause";
  }

  /** Runs a job, at once or later. A job that waits already is not added again. */
  add(job: Job): void {
    if (!this.#isFull && this.#waiting.first === undefined) this.#run(job);
    else this.#waiting.queueOf(job.client ?? "", createJobs).push(job);
  }

  /** Removes a job that has not run yet. */
  delete(job: Job): void {
    const { client = "" } = job;
    const jobs = this.#waiting.get(client);
    if (jobs?.remove(job) === true && jobs.first === undefined) this.#waiting.remove(client);
  }

  /** Runs the next waiting job, even above the limit. @returns false if there is none */
  runNext(): boolean {
    const jobs = this.#waiting.first?.[1];
    const job = jobs?.first;
    if (jobs === undefined || job === undefined) return false;
    this.delete(job);
    this.#waiting.charge(jobs, this.#run(job));
    return true;
  }

  /** @returns its duration in milliseconds */
  #run(job: Job): number {
    const startedAt = this.#clock.now();
    job.run();
    const durationMs = this.#clock.now() - startedAt;
    this.#count += 1;
    this.#usedMs += durationMs;
    if (!this.#isFull && (this.#count >= this.#countMax || this.#usedMs >= DURATION_MAX_MS)) {
      this.#isFull = true;
      const isSlow = this.#hasPauses && this.#usedMs >= SLOW_MS;
      this.#clock.after(isSlow ? this.#usedMs : 0, () => this.#runPortion());
      // Runs directly after the promises of that portion.
      if (!isSlow) this.#clock.after(0, () => this.#adaptCount());
    }
    return durationMs;
  }

  #adaptCount(): void {
    const share = (this.#clock.now() - this.#portionStartedAt) / DURATION_MAX_MS;
    const count = share > 1 ? Math.floor(this.#count / share) : 2 * this.#countMax;
    this.#countMax = Math.min(JOBS_MAX, Math.max(JOBS_MIN, count));
  }

  #runPortion(): void {
    this.#portionStartedAt = this.#clock.now();
    this.#count = 0;
    this.#usedMs = 0;
    this.#isFull = false;
    while (!this.#isFull && this.runNext());
  }
}
