/**
 * Runs the rebuilds of proxies: once for changes that come together, and in portions that do not block the event loop.
 *
 * A rebuild that exceeds `LONG_MS` continues between the others, so that it does not delay them. It can hold hundreds of megabytes,
 * so only one continues at a time. Other long rebuilds are abandoned, and start again in order.
 */
import type { Steps } from "../../connect/xds/index.ts";
import type { Clock } from "../../platform/index.ts";

/** Must not throw. It can be abandoned at each step. */
type Rebuild = () => Steps<void>;

/** Collects changes that come together. */
const DELAY_MS = 50;
const PORTION_MS = 40;
const LONG_MS = 100;
/** Node accepts one connection in each iteration of the event loop, so other work needs several iterations. */
const PAUSE_MS = 3;

export class RebuildQueue {
  readonly #clock: Clock;
  readonly #waiting = new Set<Rebuild>();
  readonly #waitingLong = new Set<Rebuild>();
  /** Their last attempt was short. They get a second one, since a garbage collection can make any attempt long. */
  readonly #short = new WeakSet<Rebuild>();
  #long: { readonly rebuild: Rebuild; readonly steps: Steps<void> } | undefined;
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Does nothing if the rebuild is waiting already. One that is running ends first, and then runs again. */
  add(rebuild: Rebuild): void {
    if (!this.#waitingLong.has(rebuild)) this.#waiting.add(rebuild);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.after(DELAY_MS, () => this.#runPortion());
  }

  /** Also abandons a rebuild that is running. */
  delete(rebuild: Rebuild): void {
    this.#waiting.delete(rebuild);
    this.#waitingLong.delete(rebuild);
    if (this.#long?.rebuild === rebuild) this.#long = undefined;
  }

  #runPortion(): void {
    const clock = this.#clock;
    const startedAt = clock.now();
    this.#continueLong();
    this.#startWaiting();
    this.#isScheduled = this.#waiting.size + this.#waitingLong.size > 0 || this.#long !== undefined;
    if (!this.#isScheduled) return;
    // One step can take a second. Other work then gets about as much time.
    const excessMs = Math.max(0, clock.now() - startedAt - LONG_MS);
    clock.after(PAUSE_MS + excessMs, () => this.#runPortion());
  }

  #continueLong(): void {
    if (this.#long === undefined) {
      const [rebuild] = this.#waitingLong;
      if (rebuild === undefined) return;
      this.#waitingLong.delete(rebuild);
      this.#long = { rebuild, steps: rebuild() };
    }
    if (this.#runSteps(this.#long.steps, PORTION_MS)) this.#long = undefined;
  }

  #startWaiting(): void {
    const startedAt = this.#clock.now();
    for (const rebuild of this.#waiting) {
      if (rebuild === this.#long?.rebuild) continue;
      this.#waiting.delete(rebuild);
      const steps = rebuild();
      if (this.#runSteps(steps, LONG_MS)) this.#short.add(rebuild);
      else this.#addLong(rebuild, steps);
      if (this.#clock.now() - startedAt >= PORTION_MS) return;
    }
  }

  #addLong(rebuild: Rebuild, steps: Steps<void>): void {
    if (this.#long === undefined && this.#waitingLong.size === 0) this.#long = { rebuild, steps };
    else if (this.#short.delete(rebuild)) this.#waiting.add(rebuild);
    else {
      this.#waiting.delete(rebuild);
      this.#waitingLong.add(rebuild);
    }
  }

  /** @returns whether the last step has run */
  #runSteps(steps: Steps<void>, maxMs: number): boolean {
    const startedAt = this.#clock.now();
    while (steps.next().done !== true) {
      if (this.#clock.now() - startedAt >= maxMs) return false;
    }
    return true;
  }
}
