/**
 * Limits how many requests this server handles in a second (`limits.request_limits`), reads and writes separately. A burst can have as
 * many requests as ten seconds.
 */
import type { RuntimeConfig } from "../../config/index.ts";
import { RollcallError } from "../../errors/index.ts";
import type { Clock, Instant, Logger } from "../../platform/index.ts";
import { routingOf, type Delegate, type MethodName } from "../../rpc/index.ts";

type Kind = "read" | "write";

const BURST_S = 10;
const LOG_INTERVAL_MS = 10_000;
const ERRORS = {
  read: [
    "request/rate-limited",
    "rate limit exceeded, try again later or against a different server",
  ],
  write: [
    "request/overloaded",
    "rate limit exceeded for operation that can only be performed by the leader, try again later",
  ],
} as const;

/** A token bucket. */
class Bucket {
  readonly #perSecond: number;
  #left: number;
  #filledAt: Instant;

  constructor(perSecond: number, now: Instant) {
    this.#perSecond = perSecond;
    this.#left = perSecond * BURST_S;
    this.#filledAt = now;
  }

  /** Returns whether there was a token. */
  take(now: Instant): boolean {
    const filled = this.#left + ((now - this.#filledAt) / 1000) * this.#perSecond;
    this.#left = Math.min(filled, Math.max(1, this.#perSecond * BURST_S));
    this.#filledAt = now;
    if (this.#left < 1) return false;
    this.#left -= 1;
    return true;
  }
}

export interface RequestLimitsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly limits: RuntimeConfig["requestLimits"];
}

export function limitRequests(next: Delegate, options: RequestLimitsOptions): Delegate {
  const { clock, logger, limits } = options;
  if (limits.mode === "disabled") return next;
  const bucketOf = (rate: number) => (rate < 0 ? undefined : new Bucket(rate, clock.now()));
  const buckets = { read: bucketOf(limits.readRate), write: bucketOf(limits.writeRate) };
  let loggedAt: Instant | undefined;
  return {
    call: (method, args, callOptions) => {
      const kind = kindOf(method);
      const now = clock.now();
      if (kind === undefined || buckets[kind]?.take(now) !== false) {
        return next.call(method, args, callOptions);
      }
      if (loggedAt === undefined || now - loggedAt >= LOG_INTERVAL_MS) {
        loggedAt = now;
        logger.warn("RPC exceeded allowed rate limit", { rpc: method, limit_type: kind });
      }
      if (limits.mode === "permissive") return next.call(method, args, callOptions);
      const [code, text] = ERRORS[kind];
      return Promise.reject(new RollcallError(code, text));
    },
  };
}

/** @returns undefined for requests about the cluster itself: operators need them most when a server is overloaded */
function kindOf(method: MethodName): Kind | undefined {
  const routing = routingOf(method);
  if (routing === "any-server" || method.startsWith("Operator.")) return undefined;
  return routing === "leader" ? "write" : "read";
}
