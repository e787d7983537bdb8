/**
 * Measures how late timers fire, which shows that this node's event loop was blocked.
 *
 * Lifeguard's local health (arXiv:1707.00788) detects a slow node by its failed probes. Event loop
 * lag shows it earlier: while the loop is blocked no socket is read, so expected acks may have
 * arrived already. Lag therefore raises the health score, and a `deadline` that fires late first
 * waits again, so that received packets are processed before a member is suspected or marked dead.
 */
import type { Awareness } from "./awareness.ts";
import type { Clock, Instant } from "../platform/index.ts";

/**
 * The delay up to which a timer counts as punctual, so that its deadline is not extended. Timers
 * are often slightly late.
 */
const PUNCTUAL_MS = 10;
/** Limits how often a deadline is extended, for a loop that is always late. */
const EXTENSIONS_MAX = 3;

interface LoopLagOptions {
  readonly clock: Clock;
  readonly awareness: Awareness;
  /**
   * The probe timeout. A timer that is late by more than half of it, scaled with the health score,
   * shows a stall.
   */
  readonly probeTimeoutMs: number;
  /** The probe interval. Each further interval of lag raises the health score by one more point. */
  readonly probeIntervalMs: number;
  readonly mode: "counts" | "ignored";
  readonly onLag: (lateMs: number) => void;
}

export class LoopLag {
  readonly #options: LoopLagOptions;
  /**
   * The time up to which lag is already counted. One stall delays many timers, and must count only
   * once.
   */
  #countedUntil: number;

  constructor(options: LoopLagOptions) {
    this.#options = options;
    this.#countedUntil = options.clock.now();
  }

  /** Whether a delay is so long that a missing ack does not indicate a failed member. */
  isStall(lateMs: number): boolean {
    const { awareness, probeTimeoutMs, mode } = this.#options;
    return mode === "counts" && lateMs > awareness.scaled(probeTimeoutMs / 2);
  }

  /**
   * Starts a timer, as `Clock.after` does, and measures how late it fires.
   *
   * @param fire receives the delay if it was a stall, else 0
   */
  after(delayMs: number, fire: (lateMs: number) => void): Disposable {
    const { clock } = this.#options;
    const dueAt = clock.now() + delayMs;
    return clock.after(delayMs, () => {
      const now = clock.now();
      const lateMs = now - dueAt;
      const stalled = this.isStall(lateMs);
      this.#count(dueAt, now);
      fire(stalled ? lateMs : 0);
    });
  }

  /**
   * Starts a timer that is extended if it fires late, so that messages that arrived meanwhile are
   * handled first. Each extension lasts the same time again, but at most `graceMs`, and their
   * number is limited.
   *
   * @param fire receives the delay if it was a stall, else 0
   */
  deadline(delayMs: number, graceMs: number, fire: (stallMs: number) => void): Disposable {
    const { clock } = this.#options;
    let timer: Disposable | undefined;
    const arm = (forMs: number, extensions: number, stalledMs: number): void => {
      const dueAt = clock.now() + forMs;
      timer = this.after(forMs, (stallMs) => {
        const lateMs = clock.now() - dueAt;
        const worstMs = Math.max(stallMs, stalledMs);
        const isPunctual = lateMs <= PUNCTUAL_MS || this.#options.mode === "ignored";
        if (isPunctual || extensions === 0) fire(worstMs);
        else arm(Math.min(lateMs, graceMs), extensions - 1, worstMs);
      });
    };
    arm(delayMs, EXTENSIONS_MAX, 0);
    return { [Symbol.dispose]: () => timer?.[Symbol.dispose]() };
  }

  #count(dueAt: number, now: Instant): void {
    const { awareness, probeIntervalMs, onLag } = this.#options;
    const lateMs = now - Math.max(dueAt, this.#countedUntil);
    if (this.isStall(lateMs)) {
      awareness.change(1 + Math.floor(lateMs / probeIntervalMs));
      onLag(lateMs);
    }
    if (lateMs > 0) this.#countedUntil = now;
  }
}
