/**
 * Joins all servers of this datacenter to the WAN pool, so that only one of them has to be joined
 * to another datacenter (Consul: agent/router/serf_flooder.go).
 */
import { messageOf } from "../../errors/index.ts";
import {
  deadlineSignal,
  STAGGER_MS,
  waitAtMost,
  type Clock,
  type Logger,
} from "../../platform/index.ts";
import { knownServer, type KnownServer } from "../../rpc/index.ts";
import type { Pools } from "./pools.ts";

const INTERVAL_MS = 30_000;
const JOIN_TIMEOUT_MS = 10_000;

export interface FloodJoinOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly datacenter: string;
  readonly pools: Pools;
}

export class FloodJoin implements Disposable {
  readonly #options: FloodJoinOptions;
  readonly #abort = new AbortController();
  /** The RPC addresses of the servers whose join is in progress. */
  readonly #joining = new Set<string>();
  #timer: Disposable | undefined;
  #isRunning = false;
  #isStale = false;

  constructor(options: FloodJoinOptions) {
    this.#options = options;
    this.update();
  }

  /**
   * Joins the servers of the LAN pool that are missing in the WAN pool. Called after each change of
   * a server in the LAN pool.
   */
  update(): void {
    if (this.#options.pools.wan === undefined || this.#abort.signal.aborted) return;
    this.#isStale = true;
    if (this.#isRunning) return;
    this.#isRunning = true;
    void this.#run();
  }

  [Symbol.dispose](): void {
    this.#abort.abort();
    this.#timer?.[Symbol.dispose]();
  }

  async #run(): Promise<void> {
    while (this.#isStale && !this.#abort.signal.aborted) {
      this.#isStale = false;
      for (const server of this.#missingServers()) {
        if (this.#joining.has(server.address)) continue;
        // The join of a silent server continues in the background, so that it delays no other.
        await waitAtMost(this.#options.clock, STAGGER_MS, this.#join(server));
      }
    }
    this.#isRunning = false;
    if (this.#abort.signal.aborted) return;
    this.#timer?.[Symbol.dispose]();
    this.#timer = this.#options.clock.after(INTERVAL_MS, () => this.update());
  }

  /** Returns the servers of this datacenter that are not alive in the WAN pool. */
  #missingServers(): readonly KnownServer[] {
    const { pools, datacenter } = this.#options;
    const { lan, wan } = pools;
    return lan.members().flatMap((member) => {
      const server = knownServer(pools.toLanMember(member));
      if (server === undefined || server.tags.Datacenter !== datacenter) return [];
      if (server.status !== "alive" || server.tags.WanJoinPort === 0) return [];
      const isInWan = wan?.member(`${server.name}.${datacenter}`)?.status === "alive";
      return isInWan ? [] : [server];
    });
  }

  async #join({ name, address, tags }: KnownServer): Promise<void> {
    const { pools, logger, datacenter, clock } = this.#options;
    const host = address.slice(0, address.lastIndexOf(":"));
    using deadline = deadlineSignal(clock, JOIN_TIMEOUT_MS, { signal: this.#abort.signal });
    this.#joining.add(address);
    try {
      await pools.join([`${host}:${tags.WanJoinPort}`], "wan", deadline.signal);
      logger.debug("Successfully performed flood-join for server at address", {
        server: `${name}.${datacenter}`,
      });
    } catch (error) {
      logger.debug("Failed to flood-join server at address", { name, error: messageOf(error) });
    } finally {
      this.#joining.delete(address);
    }
  }
}
