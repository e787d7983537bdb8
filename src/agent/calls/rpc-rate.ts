/**
 * Limits how many calls an agent makes to the servers in a second (`limits.rpc_rate`). On a server,
 * its calls to itself count too.
 */
import type { RuntimeConfig } from "../../config/index.ts";
import { TokenBucket } from "../../limits/index.ts";
import type { Clock, Meter } from "../../platform/index.ts";
import { agentRateLimited, METHODS, type Delegate, type Snapshots } from "../../rpc/index.ts";

/** The burst that applies if `limits.rpc_max_burst` is not positive, as in Consul. */
const DEFAULT_BURST = 1000;

export class RpcRate {
  readonly #bucket: TokenBucket;
  readonly #meter: Meter;
  readonly #config: () => RuntimeConfig;

  /**
   * Creates a limit that follows the configuration.
   *
   * @param config returns the configuration since the last reload
   */
  constructor(clock: Clock, meter: Meter, config: () => RuntimeConfig) {
    this.#bucket = new TokenBucket(clock);
    this.#meter = meter;
    this.#config = config;
  }

  /** Makes a call, or rejects with `request/rate-limited`. */
  run<R>(call: () => Promise<R>): Promise<R> {
    return this.#admits() ? call() : Promise.reject(agentRateLimited());
  }

  limitDelegate(next: Delegate): Delegate {
    return {
      call: (method, args, options) =>
        METHODS[method].ignoresRpcRate || this.#admits()
          ? next.call(method, args, options)
          : Promise.reject(agentRateLimited()),
    };
  }

  limitSnapshots(next: Snapshots): Snapshots {
    return {
      save: (options) => this.run(() => next.save(options)),
      restore: (archive, options) => this.run(() => next.restore(archive, options)),
    };
  }

  #admits(): boolean {
    const { rpcRate: perSecond, rpcMaxBurst } = this.#config().limits;
    if (perSecond <= 0) return true;
    const burst = rpcMaxBurst > 0 ? rpcMaxBurst : DEFAULT_BURST;
    if (this.#bucket.take({ perSecond, burst })) return true;
    this.#meter.count("client.rpc");
    this.#meter.count("client.rpc.exceeded");
    return false;
  }
}
