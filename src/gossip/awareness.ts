/**
 * Local health score of this node (Lifeguard, arXiv:1707.00788, "Local Health Multiplier";
 * memberlist: awareness.go).
 *
 * Failed probes, missing nacks, refutations and event loop lag raise it; successful probes lower
 * it. A higher score means longer probe timeouts, so that a slow node does not suspect healthy
 * members.
 */
export class Awareness {
  readonly #max: number;
  #score = 0;

  /**
   * Starts with the score 0.
   *
   * @param max upper limit of the score, exclusive
   */
  constructor(max: number) {
    this.#max = max;
  }

  /** The current score. 0 means healthy, and a higher score lengthens the timeouts of probes. */
  get score(): number {
    return this.#score;
  }

  change(by: number): void {
    this.#score = Math.max(0, Math.min(this.#max - 1, this.#score + by));
  }

  scaled(durationMs: number): number {
    return durationMs * (this.#score + 1);
  }
}
