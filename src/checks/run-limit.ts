/**
 * Limits the runs of checks that are in progress together, since each needs a socket or a process,
 * and memory. Checks belong to groups, such as those of one service. The checks of one group that
 * never end do not prevent those of others.
 */
import type { Job, Scheduler } from "../platform/index.ts";

export const RUNS_MAX = 1024;
/** Runs that each group may have, even above `RUNS_MAX`. */
export const GUARANTEED_RUNS = 8;

interface Group {
  runCount: number;
  readonly waiting: Set<Job>;
}

export class RunLimit {
  readonly #scheduler: Scheduler;
  readonly #groups = new Map<string, Group>();
  /** Groups with waiting runs, in the order in which they start one. */
  readonly #waitingGroups = new Set<Group>();
  #runCount = 0;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /**
   * Calls `start` in a job. Dispose the result once: when the run has ended, or to cancel its
   * start.
   */
  request(groupName: string, start: () => void): Disposable {
    const group = this.#groups.get(groupName) ?? { runCount: 0, waiting: new Set() };
    this.#groups.set(groupName, group);
    const job: Job = { priority: "liveness", kind: "checks", run: start };
    group.waiting.add(job);
    if (this.#mayStart(group)) this.#startNext(group);
    else this.#waitingGroups.add(group);
    return {
      [Symbol.dispose]: () => {
        if (!group.waiting.delete(job)) this.#release(group, job);
        if (group.waiting.size > 0) return;
        this.#waitingGroups.delete(group);
        if (group.runCount === 0) this.#groups.delete(groupName);
      },
    };
  }

  #mayStart({ runCount }: Group): boolean {
    return runCount < GUARANTEED_RUNS || this.#runCount < RUNS_MAX;
  }

  #release(group: Group, job: Job): void {
    this.#scheduler.delete(job);
    group.runCount -= 1;
    this.#runCount -= 1;
    const isBelowGuarantee = group.waiting.size > 0 && group.runCount < GUARANTEED_RUNS;
    const [next] = isBelowGuarantee ? [group] : this.#waitingGroups;
    if (next !== undefined && this.#mayStart(next)) this.#startNext(next);
  }

  #startNext(group: Group): void {
    const [job] = group.waiting;
    if (job === undefined) return;
    group.waiting.delete(job);
    this.#waitingGroups.delete(group);
    if (group.waiting.size > 0) this.#waitingGroups.add(group);
    group.runCount += 1;
    this.#runCount += 1;
    this.#scheduler.add(job);
  }
}
