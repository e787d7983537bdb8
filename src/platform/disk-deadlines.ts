/**
 * Ends each wait for a disk, and keeps a hung disk from occupying all threads of the process.
 *
 * The operating system cannot cancel a call. So a call that passes its deadline fails for its
 * caller, but it keeps its thread, and it can still take effect. Until it returns, other calls for
 * its path fail at once: it never overwrites a later change.
 */
import { diskError, errnoError } from "./go-errors.ts";
import type { Clock, Disk } from "./platform.ts";
import { afterRunningFor, waitAtMost } from "./timers.ts";
import { trackDisk, type DiskCall } from "./tracked-disk.ts";

/**
 * Counts from the start of a call, not from its time in the queue: a slow disk is not a hung one.
 * Pauses of the process do not count.
 */
export const DISK_DEADLINE_MS = 20_000;
/**
 * Maximum numbers of concurrent calls. Reads have their own, because they often still work. See
 * node/thread-pool.ts. A change keeps its place while it waits for the sync of its directory, which
 * concurrent changes share. With 4 places, an agent stored less than half as many registrations in
 * a second.
 */
const RUNNING_MAX = { reads: 2, changes: 16 };

interface Machine {
  readonly clock: Clock;
  readonly disk: Disk;
}

const originals = new WeakMap<Disk, Disk>();

/**
 * Returns the machine with a disk whose calls throw `disk/failed` at their deadline. Replaces
 * earlier deadlines.
 */
export function withDiskDeadlines<T extends Machine>(machine: T, deadlineMs = DISK_DEADLINE_MS): T {
  const { clock, disk: original } = withoutDiskDeadlines(machine);
  const reads = new CallQueue(clock, deadlineMs, RUNNING_MAX.reads);
  const changes = new CallQueue(clock, deadlineMs, RUNNING_MAX.changes);
  const disk = trackDisk(original, {
    run: (call) => (call.isRead ? reads : changes).run(call),
    awaitClose: (closing) => waitAtMost(clock, deadlineMs, closing),
  });
  originals.set(disk, original);
  return { ...machine, disk };
}

/**
 * Returns a machine whose disk has no deadlines. Raft needs it, because it must know the outcome of
 * each call, and detects a hung disk itself.
 */
export function withoutDiskDeadlines<T extends Machine>(machine: T): T {
  return { ...machine, disk: originals.get(machine.disk) ?? machine.disk };
}

class CallQueue {
  readonly #clock: Clock;
  readonly #deadlineMs: number;
  readonly #runningMax: number;
  /** The number of disk calls in progress, including those that are overdue. */
  #runningCount = 0;
  /** The path of each call that is past its deadline. */
  readonly #overduePaths: string[] = [];
  /**
   * The calls that wait for their turn. Each function starts or refuses its call, and returns false
   * if the call must still wait.
   */
  readonly #waiting = new Set<() => boolean>();

  constructor(clock: Clock, deadlineMs: number, runningMax: number) {
    this.#clock = clock;
    this.#deadlineMs = deadlineMs;
    this.#runningMax = runningMax;
  }

  run<T>({ operation, path, start: call, discard }: DiskCall<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const fail = (): void => reject(diskError(operation, path, errnoError("EHUNG")));
      const start = async (): Promise<void> => {
        let isOverdue = false;
        this.#runningCount += 1;
        const timer = afterRunningFor(this.#clock, this.#deadlineMs, () => {
          isOverdue = true;
          this.#overduePaths.push(path);
          fail();
          this.#advance();
        });
        try {
          const result = await call();
          if (isOverdue) await discard?.(result);
          resolve(result);
        } finally {
          timer[Symbol.dispose]();
          this.#runningCount -= 1;
          if (isOverdue) this.#overduePaths.splice(this.#overduePaths.indexOf(path), 1);
          this.#advance();
        }
      };
      const decide = (): boolean => {
        const overdue = this.#overduePaths;
        if (overdue.length === this.#runningMax || overdue.includes(path)) fail();
        else if (this.#runningCount < this.#runningMax) start().catch(reject);
        else return false;
        return true;
      };
      if (!decide()) this.#waiting.add(decide);
    });
  }

  #advance(): void {
    for (const decide of this.#waiting) {
      if (!decide()) return;
      this.#waiting.delete(decide);
    }
  }
}
