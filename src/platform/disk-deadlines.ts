/**
 * Ends each wait for a disk, and keeps a hung disk from occupying all threads of the process.
 *
 * The operating system cannot cancel a call. So a call that passes its deadline fails for its caller, but it keeps its thread, and it
 * can still take effect. Until it returns, other calls for its path fail at once: it never overwrites a later change.
 */
import { diskError, errnoError } from "./go-errors.ts";
import type { Clock, Disk, DiskFile } from "./platform.ts";
import { waitAtMost } from "./timers.ts";

/** Counts from the start of a call, not from its time in the queue: a slow disk is not a hung one. */
export const DISK_DEADLINE_MS = 20_000;
/** Maximum numbers of concurrent calls. Reads have their own, because they often still work. See node/thread-pool.ts. */
const RUNNING_MAX = { reads: 2, changes: 4 };

interface Machine {
  readonly clock: Clock;
  readonly disk: Disk;
}

const originals = new WeakMap<Disk, Disk>();

/** Returns the machine with a disk whose calls throw `disk/failed` at their deadline. Replaces earlier deadlines. */
export function withDiskDeadlines<T extends Machine>(machine: T, deadlineMs = DISK_DEADLINE_MS): T {
  const { clock, disk: original } = withoutDiskDeadlines(machine);
  const reads = new CallQueue(clock, deadlineMs, RUNNING_MAX.reads);
  const changes = new CallQueue(clock, deadlineMs, RUNNING_MAX.changes);
  const fileOf = (path: string, file: DiskFile): DiskFile => ({
    get sizeBytes() {
      return file.sizeBytes;
    },
    read: (...args) => reads.run("read", path, () => file.read(...args)),
    write: (...args) => changes.run("write", path, () => file.write(...args)),
    truncate: (sizeBytes) => changes.run("truncate", path, () => file.truncate(sizeBytes)),
    sync: () => changes.run("sync", path, () => file.sync()),
    // Never refused, so that the file is closed when its disk works again.
    [Symbol.asyncDispose]: () => waitAtMost(clock, deadlineMs, file[Symbol.asyncDispose]()),
  });
  const disk: Disk = {
    read: (path) => reads.run("read", path, () => original.read(path)),
    list: (path) => reads.run("open", path, () => original.list(path)),
    isOpenToOthers: (path) => reads.run("stat", path, () => original.isOpenToOthers(path)),
    freeBytes: (path) => reads.run("statfs", path, () => original.freeBytes(path)),
    replace: (...args) => changes.run("write", args[0], () => original.replace(...args)),
    append: (...args) => changes.run("write", args[0], () => original.append(...args)),
    rename: (from, to) => changes.run("rename", from, () => original.rename(from, to)),
    link: (from, to) => changes.run("link", to, () => original.link(from, to)),
    isLocked: (path) => reads.run("open", path, () => original.isLocked(path)),
    makeDirectory: (...args) =>
      changes.run("mkdir", args[0], () => original.makeDirectory(...args)),
    remove: (path) => changes.run("remove", path, () => original.remove(path)),
    removeDirectory: (path) => changes.run("remove", path, () => original.removeDirectory(path)),
    open: async (...args) =>
      fileOf(args[0], await changes.run("open", args[0], () => original.open(...args), closeLate)),
    // It also waits for other processes, with deadlines of its own.
    lock: (...args) => original.lock(...args),
  };
  originals.set(disk, original);
  return { ...machine, disk };
}

/** For Raft, which must know the outcome of each call, and detects a hung disk itself. */
export function withoutDiskDeadlines<T extends Machine>(machine: T): T {
  return { ...machine, disk: originals.get(machine.disk) ?? machine.disk };
}

const closeLate = (file: DiskFile): PromiseLike<void> => file[Symbol.asyncDispose]();

class CallQueue {
  readonly #clock: Clock;
  readonly #deadlineMs: number;
  readonly #runningMax: number;
  /** Includes the overdue calls. */
  #runningCount = 0;
  /** The path of each call that is past its deadline. */
  readonly #overduePaths: string[] = [];
  /** Each function starts or refuses its call, and returns false if the call must still wait. */
  readonly #waiting = new Set<() => boolean>();

  constructor(clock: Clock, deadlineMs: number, runningMax: number) {
    this.#clock = clock;
    this.#deadlineMs = deadlineMs;
    this.#runningMax = runningMax;
  }

  /** @param discard receives a result that comes after the deadline */
  run<T>(
    operation: string,
    path: string,
    call: () => Promise<T>,
    discard?: (late: T) => PromiseLike<void>,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      const fail = (): void => reject(diskError(operation, path, errnoError("EHUNG")));
      const start = async (): Promise<void> => {
        let isOverdue = false;
        this.#runningCount += 1;
        const timer = this.#clock.after(this.#deadlineMs, () => {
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
