/**
 * Fails over between targets whose order matters, because they can give different answers: DNS
 * recursors, and the datacenters of a prepared query. A later target must not win only because it
 * is faster. So a target has its full time until it has been silent for that long. From then on,
 * and until it responds again, it delays each request only briefly.
 */
import type { Clock } from "./platform.ts";
import { firstSuccess } from "./staggered-attempts.ts";

interface FailoverRequest<Target, Response> {
  readonly targets: readonly Target[];
  readonly keyOf: (target: Target) => string;
  /** Resolves to undefined after a failure. It needs a time limit of its own, and never rejects. */
  readonly ask: (target: Target, signal: AbortSignal | undefined) => Promise<Response | undefined>;
  /** Whether a response makes it needless to ask further targets. */
  readonly isFinal: (response: Response) => boolean;
  /**
   * Whether a final response says that there is no result. One lost request makes a target count as
   * silent, and that target may have a result. So such a response waits for all earlier targets.
   */
  readonly isNegative?: (response: Response) => boolean;
  /** The time without any response after which a target counts as silent. */
  readonly silenceMs: number;
  /** The time for which a silent target delays the next one. */
  readonly staggerMs: number;
  readonly signal?: AbortSignal | undefined;
}

interface Silence {
  /** When the first request that the target has not answered was sent. */
  readonly sinceMs: number;
  hasProbe: boolean;
}

export class OrderedFailover {
  readonly #clock: Clock;
  /** The targets that have not responded since a request was sent to them, by their keys. */
  readonly #silences = new Map<string, Silence>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns the first final response, or undefined if there is none.
   *
   * @throws the signal's reason
   */
  async ask<Target, Response>(
    request: FailoverRequest<Target, Response>,
  ): Promise<Response | undefined> {
    const { targets, keyOf, ask, isFinal, isNegative, silenceMs, staggerMs, signal } = request;
    const clock = this.#clock;
    // Most agents have one recursor, and a race costs more than the rest of a query.
    if (targets.length === 1) {
      const response = await ask(targets[0] as Target, signal);
      signal?.throwIfAborted();
      return response !== undefined && isFinal(response) ? response : undefined;
    }

    const attempts: Promise<Response>[] = [];
    const askAfter = async (earlierCount: number, target: Target, lost: AbortSignal) => {
      const response = await this.#askOne(target, request, lost);
      if (response === undefined || !isFinal(response)) throw NOT_FINAL;
      if (earlierCount === 0 || isNegative?.(response) !== true) return response;
      return Promise.any(attempts.slice(0, earlierCount)).catch(() => response);
    };
    const attempt = (target: Target, lost: AbortSignal): Promise<Response> => {
      const started = askAfter(attempts.length, target, lost);
      attempts.push(started);
      return started;
    };
    const delayOf = (target: Target): number => {
      const { sinceMs = clock.now() } = this.#silences.get(keyOf(target)) ?? {};
      return Math.max(staggerMs, sinceMs + silenceMs - clock.now());
    };
    try {
      return await firstSuccess(targets, attempt, { clock, signal, staggerMs: delayOf });
    } catch {
      signal?.throwIfAborted();
      return undefined;
    }
  }

  async #askOne<Target, Response>(
    target: Target,
    { keyOf, ask, staggerMs }: FailoverRequest<Target, Response>,
    lost: AbortSignal,
  ): Promise<Response | undefined> {
    const key = keyOf(target);
    const startedAtMs = this.#clock.now();
    const silence = this.#silences.get(key) ?? { sinceMs: startedAtMs, hasProbe: false };
    this.#silences.set(key, silence);

    // A target that has recovered can be slower than the next one, and would lose every race. So
    // one request at a time, the probe, continues to wait for its response after it has lost.
    const isProbe = !silence.hasProbe;
    silence.hasProbe = true;
    const response = await ask(target, isProbe ? undefined : lost);
    if (isProbe) silence.hasProbe = false;

    const hasFailedFast = !lost.aborted && this.#clock.now() - startedAtMs < staggerMs;
    if (response !== undefined || hasFailedFast) this.#silences.delete(key);
    return response;
  }
}

/** One error for all attempts, because each new error would record a stack. */
const NOT_FINAL = new Error("the target has no final response");
