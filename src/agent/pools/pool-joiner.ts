/**
 * Joins the pools: once at startup (`start_join`), and repeatedly in the background until a member
 * responds (`retry_join`; Consul: agent/retry_join.go).
 *
 * Unlike Consul, it also rejoins after all servers were lost. Names are resolved and clouds are
 * asked for each attempt, so that servers with new addresses are found.
 */
import type { RuntimeConfig } from "../../config/index.ts";
import { formatDuration, MILLISECOND } from "../../encoding/go/index.ts";
import { messageOf, refused } from "../../errors/index.ts";
import type { SerfMember } from "../../gossip/serf/index.ts";
import { backoffMs, pause, type Clock, type Logger, type Random } from "../../platform/index.ts";
import { serverOf } from "../../rpc/wire/index.ts";
import { discoverAddresses, isDiscovery, type DiscoveryPlatform } from "./discover-addresses.ts";
import type { PoolName } from "./gossip-pool.ts";
import type { Pools } from "./pools.ts";

export interface PoolJoinerOptions {
  readonly platform: DiscoveryPlatform;
  readonly logger: Logger;
  /** Returns the current configuration. A reload can change the addresses of `retry_join`. */
  readonly config: () => RuntimeConfig;
  readonly pools: Pools;
  /** Called after the last attempt that `retry_max` allows. */
  readonly onExhausted: (message: string) => void;
  /**
   * Called at once if the LAN pool has addresses to join. Its result is disposed when the first
   * attempt has ended.
   */
  readonly markAsJoining: () => Disposable | undefined;
}

const POOLS: readonly PoolName[] = ["lan", "wan"];

export class PoolJoiner implements Disposable {
  readonly #options: PoolJoinerOptions;
  readonly #random: Random;
  readonly #abort = new AbortController();
  /** Ends the current pauses between attempts. */
  #pauses = new AbortController();
  readonly #firstJoin: Disposable | undefined;
  /** The addresses of `start_join` of which none responded. */
  readonly #unreached: Record<PoolName, readonly string[]> = { lan: [], wan: [] };

  constructor(options: PoolJoinerOptions) {
    this.#options = options;
    this.#random = options.platform.random.fork("joining");
    const { startJoin, retryJoin: addresses } = options.config().gossip.lan;
    if (startJoin.length + addresses.length > 0) this.#firstJoin = options.markAsJoining();
  }

  /**
   * Joins the addresses of `start_join`, or for the WAN pool those of `start_join_wan`.
   *
   * @returns the number of joined members; undefined if no addresses are configured
   * @throws {RollcallError} if no member could be joined. As in Consul 1.16, the addresses are then
   *   retried in the background.
   */
  async joinOnce(pool: PoolName): Promise<number | undefined> {
    const { pools } = this.#options;
    const config = this.#options.config();
    const startJoin = config.gossip[pool].startJoin.filter((entry) => !isDiscovery(entry));
    if (startJoin.length === 0) return undefined;
    using _firstJoin = this.#firstJoinOf(pool);
    try {
      return await pools.join(startJoin, pool, this.#abort.signal);
    } catch (error) {
      this.#unreached[pool] = startJoin;
      if (retriedAddresses(config, pool).length === 0) this.wake();
      throw error;
    }
  }

  /** Joins the addresses of `retry_join` in the background. */
  startRetrying(): void {
    for (const pool of POOLS) void this.#retry(pool);
  }

  /** Makes an agent that needs to join try at once, because it has new addresses. */
  wake(): void {
    if (this.#abort.signal.aborted) return;
    this.#pauses.abort();
    this.#pauses = new AbortController();
  }

  [Symbol.dispose](): void {
    this.#abort.abort();
    this.#pauses.abort();
    this.#firstJoin?.[Symbol.dispose]();
  }

  #firstJoinOf(pool: PoolName): Disposable | undefined {
    return pool === "lan" ? this.#firstJoin : undefined;
  }

  async #retry(pool: PoolName): Promise<void> {
    const { platform, logger, pools, onExhausted } = this.#options;
    const config = this.#options.config();
    const { retryIntervalMs, retryMax } = config.gossip[pool];
    const addresses = () => [
      ...retriedAddresses(this.#options.config(), pool),
      ...this.#unreached[pool],
    ];
    const cluster = pool.toUpperCase();
    const { signal } = this.#abort;
    const wait = (durationMs: number) => pause(platform.clock, durationMs, this.#pauses.signal);
    while (addresses().length === 0 && !signal.aborted) await wait(Infinity);

    // The addresses are discovered again for each attempt, because machines get replaced.
    const findTargets = async (signal: AbortSignal): Promise<readonly string[]> => {
      const targets = await discoverAddresses(addresses(), { platform, logger }, signal);
      if (targets.length === 0) throw refused("No servers to join");
      return targets;
    };
    const options: RetryJoinOptions = {
      clock: platform.clock,
      wait,
      logger,
      cluster,
      intervalMs: retryIntervalMs,
      maxRetries: retryMax,
      // Mesh gateways can only start after their servers, so the first attempt often comes a few
      // seconds too early.
      startsFast: pool === "wan" && config.gatewayFederation.isEnabled && retryMax === 0,
      join: async (signal) => {
        using _firstJoin = this.#firstJoinOf(pool);
        return await pools.join(await findTargets(signal), pool, signal);
      },
    };

    const outcome = await retryJoin(options, signal);
    if (outcome === "exhausted") {
      onExhausted(`agent: max join ${cluster} retry exhausted, exiting`);
      return;
    }

    // After the first join, the agent joins again whenever it has lost its servers.
    const { datacenter, server: isServer } = config;
    const isSelected = createRejoinSampler(this.#random);
    // `retry_join` usually lists the server itself, so the first join can succeed without reaching
    // another server.
    let wasLost = pool === "lan" && (config.bootstrapExpect > 1 || config.isReadReplica);
    const shouldJoin = (): boolean => {
      const members = (pool === "lan" ? pools.lan : pools.wan)?.members() ?? [];
      wasLost = hasLostServers({ pool, members, datacenter, isServer, wasLost });
      const aliveCount = members.filter(({ status }) => status === "alive").length;
      return isSelected(wasLost, aliveCount);
    };
    // "deliver" makes the join deliver the user events that were fired while this agent was
    // disconnected.
    const join = async (): Promise<number> =>
      pools.join(await findTargets(signal), pool, signal, "deliver");
    await rejoinWhenLost({ ...options, join }, shouldJoin, signal);
  }
}

function retriedAddresses(config: RuntimeConfig, pool: PoolName): readonly string[] {
  const { gossip, gatewayFederation, datacenter, primaryDatacenter } = config;
  if (pool === "lan" || !gatewayFederation.isEnabled) {
    return [...gossip[pool].retryJoin, ...gossip[pool].startJoin.filter(isDiscovery)];
  }
  // For the name `*.<datacenter>`, a mesh gateway selects any server. The address is only a
  // placeholder from the range for documentation (RFC 5737).
  return datacenter === primaryDatacenter ? [] : [`*.${primaryDatacenter}/192.0.2.2`];
}

export interface RetryJoinOptions {
  readonly clock: Clock;
  /** Replaces the pause between two attempts. It must end when the signal aborts. */
  readonly wait?: (durationMs: number) => Promise<void>;
  readonly logger: Logger;
  /** The name of the pool for the log: "LAN" or "WAN". */
  readonly cluster: string;
  readonly intervalMs: number;
  /** The number of attempts after the first one. 0 means no limit. */
  readonly maxRetries: number;
  /** Whether the pauses begin at one second, and double until they reach `intervalMs`. */
  readonly startsFast?: boolean;
  /** Resolves with the number of joined members. Rejects if there is none. */
  readonly join: (signal: AbortSignal) => Promise<number>;
}

/** Joins repeatedly until one member responds, the attempts are used up, or `signal` aborts. */
export async function retryJoin(
  options: RetryJoinOptions,
  signal: AbortSignal,
): Promise<"joined" | "exhausted" | "aborted"> {
  const { clock, intervalMs, maxRetries } = options;
  for (let attempt = 1; !signal.aborted; attempt += 1) {
    if (await tryToJoin(options, signal)) return "joined";
    if (signal.aborted) break;
    if (maxRetries > 0 && attempt > maxRetries) return "exhausted";
    const pauseMs = options.startsFast ? backoffMs(attempt, { maxMs: intervalMs }) : intervalMs;
    await (options.wait?.(pauseMs) ?? pause(clock, pauseMs, signal));
  }
  return "aborted";
}

/** Minimum interval between two checks for lost servers. */
const REJOIN_INTERVAL_MIN_MS = 1000;

/**
 * Expected number of agents that rejoin in one interval. It doubles with each interval, because
 * some of them may have no valid address.
 */
const REJOINERS_MIN = 3;
const REJOINERS_MAX = 48;

/**
 * Returns a function that decides at each interval whether this agent tries to rejoin. Only a few
 * agents of a pool do: the others receive the result by gossip, and thousands of push/pull
 * exchanges would overload the joined member.
 */
export function createRejoinSampler(
  random: Random,
): (isLost: boolean, memberCount: number) => boolean {
  let expectedCount = REJOINERS_MIN;
  return (isLost, memberCount) => {
    const isSelected = isLost && random.float() * memberCount < expectedCount;
    expectedCount = isLost ? Math.min(2 * expectedCount, REJOINERS_MAX) : REJOINERS_MIN;
    return isSelected;
  };
}

/**
 * Joins again at each interval at which `shouldJoin` returns true, until `signal` aborts. Serf
 * reconnects to failed members at their old addresses. If all of them have moved, as containers do,
 * only the configured names find them.
 */
export async function rejoinWhenLost(
  options: RetryJoinOptions,
  shouldJoin: () => boolean,
  signal: AbortSignal,
): Promise<void> {
  const intervalMs = Math.max(options.intervalMs, REJOIN_INTERVAL_MIN_MS);
  while (!signal.aborted) {
    await (options.wait?.(intervalMs) ?? pause(options.clock, intervalMs, signal));
    if (!signal.aborted && shouldJoin()) await tryToJoin(options, signal);
  }
}

async function tryToJoin(options: RetryJoinOptions, signal: AbortSignal): Promise<boolean> {
  const { logger, cluster, intervalMs, join } = options;
  logger.info("Joining cluster...", { cluster });
  try {
    const agents = await join(signal);
    logger.info("Join cluster completed. Synced with initial agents", {
      cluster,
      num_agents: agents,
    });
    return true;
  } catch (error) {
    if (signal.aborted) return false;
    logger.warn("Join cluster failed, will retry", {
      cluster,
      retry_interval: formatDuration(intervalMs * MILLISECOND),
      error: messageOf(error),
    });
    return false;
  }
}

/** The facts about a pool from which `hasLostServers` decides. */
export interface PoolView {
  readonly pool: PoolName;
  readonly members: readonly Pick<SerfMember, "tags" | "status">[];
  readonly datacenter: string;
  readonly isServer: boolean;
  /**
   * The previous result of `hasLostServers`. It is needed because failed members are eventually
   * removed from the list.
   */
  readonly wasLost: boolean;
}

/**
 * Returns whether this agent should rejoin: a client if no server is alive, a server in the WAN
 * pool if no server of another datacenter is alive. A server in the LAN pool only until it has
 * found another server: if the others were replaced by a new cluster later, this one must not join
 * it with its old log.
 */
export function hasLostServers(view: PoolView): boolean {
  const { pool, members, datacenter, isServer, wasLost } = view;
  if (pool === "lan" && isServer) {
    return wasLost && members.filter(({ tags }) => serverOf(tags) !== undefined).length === 1;
  }
  const statuses = members.flatMap(({ tags, status }) => {
    const server = serverOf(tags);
    const isNeeded = pool === "lan" || server?.Datacenter !== datacenter;
    return server !== undefined && isNeeded ? [status] : [];
  });
  if (statuses.includes("alive")) return false;
  return pool === "lan" || wasLost || statuses.includes("failed");
}
