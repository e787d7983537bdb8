/**
 * Limits how many calls a server accepts in a second (`limits.request_limits`), reads and writes separately. As in Consul, a call counts
 * on each server that it enters, also if that server only forwards it. The leader's own duties do not count.
 */
import type { RuntimeConfig } from "../../config/index.ts";
import type { RollcallError } from "../../errors/index.ts";
import { TokenBucket } from "../../limits/index.ts";
import type { Clock, Logger, Meter } from "../../platform/index.ts";
import {
  consulNameOf,
  METHODS,
  serverRateLimited,
  type Delegate,
  type Rate,
  type LimitedCall,
} from "../../rpc/index.ts";

/** A burst can have the calls of this many seconds. */
const BURST_S = 10;

interface RequestLimitsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly meter: Meter;
  /** Returns the settings since the last reload. */
  readonly limits: () => RuntimeConfig["requestLimits"];
  readonly isLeader: () => boolean;
}

export class RequestLimits {
  readonly #options: RequestLimitsOptions;
  readonly #buckets: Readonly<Record<"read" | "write", TokenBucket>>;

  constructor(options: RequestLimitsOptions) {
    this.#options = options;
    this.#buckets = { read: new TokenBucket(options.clock), write: new TokenBucket(options.clock) };
  }

  /**
   * Counts a call, and returns the error that refuses it, if any.
   * @param from the IP address of the caller; "" for this agent
   */
  refusalOf(name: string, kind: Rate, from: string): RollcallError | undefined {
    const { logger, meter, limits, isLeader } = this.#options;
    const { mode, readRate, writeRate } = limits();
    if (mode === "disabled" || kind === "exempt") return undefined;
    const perSecond = kind === "read" ? readRate : writeRate;
    const burst = Math.trunc(perSecond) * BURST_S;
    if (perSecond < 0 || this.#buckets[kind].take({ perSecond, burst })) return undefined;
    const isEnforced = mode === "enforcing";
    const type = `global/${kind}`;
    logger.debug("RPC exceeded allowed rate limit", {
      rpc: name,
      source_addr: from,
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

  /** Makes a call, or rejects with its refusal. */
  run<R>(limited: LimitedCall, call: () => Promise<R>, from = ""): Promise<R> {
    const { name, rate } =
      typeof limited === "string" ? { name: limited, rate: METHODS[limited].rate } : limited;
    const refusal = this.refusalOf(name, rate, from);
    return refusal === undefined ? call() : Promise.reject(refusal);
  }

  /** Limits the calls of this server's own agent. Port 8300 asks `refusalOf` before it decodes a call. */
  wrap(next: Delegate): Delegate {
    const limit: Delegate["call"] = (method, args, options) =>
      this.run({ name: consulNameOf(method, args), rate: METHODS[method].rate }, () =>
        next.call(method, args, options),
      );
    return {
      call: (method, args, options) =>
        this.#options.limits().mode === "disabled"
          ? next.call(method, args, options)
          : limit(method, args, options),
    };
  }
}
