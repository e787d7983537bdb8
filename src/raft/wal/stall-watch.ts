/**
 * Notices disk calls that do not return. Such a call cannot be canceled, but the server can stop
 * depending on it. Model: the detection of disk stalls in CockroachDB's Pebble.
 */
import { trackDisk, type Clock, type Disk } from "../../platform/index.ts";

const CHECK_MS = 1000;
/**
 * The number of checks that a disk call may outlast before it counts as stalled. Checks are counted
 * instead of time, so that a paused process does not mistake its own delay for that of the disk.
 */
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

  /** Returns a wrapper of the disk whose calls this object watches for stalls. */
  watch(disk: Disk): Disk {
    return trackDisk(disk, {
      run: (call) => this.#track(call.start()),
      awaitClose: (closing) => this.#track(closing),
    });
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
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
