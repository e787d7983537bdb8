/**
 * Limits how many calls a server accepts in a second (`limits.request_limits`), reads and writes
 * separately. As in Consul, a call counts on each server that it enters, even if that server only
 * forwards it. The leader's own background work does not count. The callers that send the most
 * calls are refused first. A forwarded call keeps the address of its original caller, so that the
 * leader does not count all calls that a follower forwards as one caller.
 */
import type { RuntimeConfig } from "../../config/index.ts";
import type { RollcallError } from "../../errors/index.ts";
import { FairBucket, type Caller } from "../../limits/index.ts";
import type { Clock, Logger, Meter } from "../../platform/index.ts";
import {
  callerOf,
  consulNameOf,
  METHODS,
  serverRateLimited,
  type Delegate,
  type Rate,
  type LimitedCall,
} from "../../rpc/index.ts";

/** The size of a burst, as the number of seconds for which the rate allows that many calls. */
const BURST_S = 10;
/**
 * The rate limit is shared fairly among callers, which are distinguished by ACL token and address.
 * All tokens that do not exist count as this one token, so that inventing tokens does not get a
 * caller a larger share.
 */
const UNKNOWN_TOKEN = "unknown";

interface RequestLimitsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly meter: Meter;
  /** Returns the current settings, which a reload can change. */
  readonly limits: () => RuntimeConfig["requestLimits"];
  readonly isLeader: () => boolean;
  readonly isUnknownToken: (secret: string) => boolean;
}

export class RequestLimits {
  readonly #options: RequestLimitsOptions;
  readonly #buckets: Readonly<Record<"read" | "write", FairBucket>>;

  constructor(options: RequestLimitsOptions) {
    this.#options = options;
    this.#buckets = { read: new FairBucket(options.clock), write: new FairBucket(options.clock) };
  }

  /** Counts a call, and returns the error that refuses it, if any. */
  refusalOf(name: string, kind: Rate, { token, source }: Caller): RollcallError | undefined {
    const { logger, meter, limits, isLeader, isUnknownToken } = this.#options;
    const { mode, readRate, writeRate } = limits();
    if (mode === "disabled" || kind === "exempt") return undefined;
    const perSecond = kind === "read" ? readRate : writeRate;
    if (perSecond < 0) return undefined;
    const burst = Math.trunc(perSecond) * BURST_S;
    const caller = { token: isUnknownToken(token) ? UNKNOWN_TOKEN : token, source };
    if (this.#buckets[kind].take({ perSecond, burst }, caller)) return undefined;
    const isEnforced = mode === "enforcing";
    const type = `global/${kind}`;
    logger.debug("RPC exceeded allowed rate limit", {
      rpc: name,
      source_addr: source,
      limit_type: type,
      limit_enforced: isEnforced,
    });
    meter.count("rpc.rate_limit.exceeded", 1, [
      ["limit_type", type],
      ["op", name],
      ["mode", mode],
    ]);
    if (!isEnforced) return undefined;
    return serverRateLimited(kind === "write" && isLeader() ? "later" : "elsewhere");
  }

  /** Runs a call, or rejects with the error of the rate limit if the call exceeds it. */
  run<R>(limited: LimitedCall, call: () => Promise<R>, caller = callerOf({})): Promise<R> {
    const { name, rate } =
      typeof limited === "string" ? { name: limited, rate: METHODS[limited].rate } : limited;
    const refusal = this.refusalOf(name, rate, caller);
    return refusal === undefined ? call() : Promise.reject(refusal);
  }

  /**
   * Limits the calls that come from this server's own agent. Calls that arrive on port 8300 are
   * checked with `refusalOf` instead.
   */
  wrap(next: Delegate): Delegate {
    const limit: Delegate["call"] = (method, args, options) =>
      this.run(
        { name: consulNameOf(method, args), rate: METHODS[method].rate },
        () => next.call(method, args, options),
        callerOf(args),
      );
    return {
      call: (method, args, options) =>
        this.#options.limits().mode === "disabled"
          ? next.call(method, args, options)
          : limit(method, args, options),
    };
  }
}
