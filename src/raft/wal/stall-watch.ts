/**
 * Notices disk calls that do not return. Such a call cannot be canceled, but the server can stop depending on it.
 * Model: the detection of disk stalls in CockroachDB's Pebble.
 */
import type { Clock, Disk, DiskFile } from "../../platform/index.ts";

const CHECK_MS = 1000;
/** Checks are counted instead of time, so that a paused process does not take its own delay for that of the disk. */
const CHECKS_MAX = 5;
export const STALL_MS = CHECKS_MAX * CHECK_MS;

export class StallWatch implements Disposable {
  readonly #clock: Clock;
  /** The calls in progress, oldest first, with the number of checks before each. */
  readonly #calls = new Set<{ readonly checks: number }>();
  #checks = 0;
  #timer: Disposable | undefined;
  #isStalled = false;
  #isClosed = false;
  onChange: () => void = () => {};

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a call has not returned for `STALL_MS`. */
  get isStalled(): boolean {
    return this.#isStalled;
  }

  /** Returns the disk with watched calls. The log uses only these. */
  watch(disk: Disk): Disk {
    const watched: Partial<Disk> = {
      read: (path) => this.#track(disk.read(path)),
      list: (path) => this.#track(disk.list(path)),
      replace: (path, bytes) => this.#track(disk.replace(path, bytes)),
      remove: (path) => this.#track(disk.remove(path)),
      makeDirectory: (path) => this.#track(disk.makeDirectory(path)),
      freeBytes: (path) => this.#track(disk.freeBytes(path)),
      open: async (path, options) => this.#watchFile(await this.#track(disk.open(path, options))),
    };
    return watched as Disk;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
  }

  #watchFile(file: DiskFile): DiskFile {
    return {
      get sizeBytes() {
        return file.sizeBytes;
      },
      read: (offset, count) => this.#track(file.read(offset, count)),
      write: (offset, bytes) => this.#track(file.write(offset, bytes)),
      truncate: (sizeBytes) => this.#track(file.truncate(sizeBytes)),
      sync: () => this.#track(file.sync()),
      [Symbol.asyncDispose]: () => this.#track(Promise.resolve(file[Symbol.asyncDispose]())),
    };
  }

  #track<T>(pending: Promise<T>): Promise<T> {
    const call = { checks: this.#checks };
    const end = (): void => {
      this.#calls.delete(call);
      if (this.#isStalled) this.#update();
    };
    this.#calls.add(call);
    this.#schedule();
    pending.then(end, end);
    return pending;
  }

  #schedule(): void {
    if (this.#isStalled || this.#isClosed || this.#calls.size === 0) return;
    this.#timer ??= this.#clock.after(CHECK_MS, () => {
      this.#timer = undefined;
      this.#checks += 1;
      this.#update();
    });
  }

  #update(): void {
    const [oldest] = this.#calls;
    const wasStalled = this.#isStalled;
    this.#isStalled = oldest !== undefined && this.#checks - oldest.checks > CHECKS_MAX;
    this.#schedule();
    if (this.#isStalled !== wasStalled) this.onChange();
  }
}
