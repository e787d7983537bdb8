/**
 * Limits how many certificates a server signs (`csr_max_per_second`, `csr_max_concurrent`), because
 * after a rotation all agents send requests within seconds. A request waits for up to half a second
 * for its turn.
 */
import { RollcallError } from "../../errors/index.ts";
import type { Clock } from "../../platform/index.ts";
import type { CaSettings } from "./ca-settings.ts";

const WAIT_MS = 500;

export class SigningLimiter {
  readonly #clock: Clock;
  /** When the next request may start. */
  #nextMs = 0;
  #runningCount = 0;
  readonly #waiting = new Set<() => void>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Signs a certificate once the configured limits allow it.
   *
   * @throws {RollcallError} `request/rate-limited`
   */
  async run<T>(
    { csrMaxPerSecond, csrMaxConcurrent }: CaSettings,
    sign: () => Promise<T>,
  ): Promise<T> {
    if (csrMaxPerSecond > 0) await this.#waitForTurn(1000 / csrMaxPerSecond);
    else if (csrMaxConcurrent > 0) await this.#waitForSlot(csrMaxConcurrent);
    this.#runningCount += 1;
    try {
      return await sign();
    } finally {
      this.#runningCount -= 1;
      const [next] = this.#waiting;
      next?.();
    }
  }

  async #waitForTurn(intervalMs: number): Promise<void> {
    const nowMs = this.#clock.now();
    const startMs = Math.max(nowMs, this.#nextMs);
    if (startMs - nowMs > WAIT_MS) throw new RollcallError("request/rate-limited");
    this.#nextMs = startMs + intervalMs;
    if (startMs > nowMs) {
      await new Promise<void>((resolve) => this.#clock.after(startMs - nowMs, resolve));
    }
  }

  async #waitForSlot(max: number): Promise<void> {
    const endMs = this.#clock.now() + WAIT_MS;
    while (this.#runningCount >= max) {
      const leftMs = endMs - this.#clock.now();
      if (leftMs <= 0) throw new RollcallError("request/rate-limited");
      await new Promise<void>((resolve) => {
        const settle = (): void => {
          this.#waiting.delete(settle);
          timer[Symbol.dispose]();
          resolve();
        };
        const timer = this.#clock.after(leftMs, settle);
        this.#waiting.add(settle);
      });
    }
  }
}
