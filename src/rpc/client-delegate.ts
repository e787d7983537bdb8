/**
 * Calls of a client agent: sends them to a server of its datacenter, and to another one if that fails (Consul:
 * agent/consul/client.go, agent/router/manager.go).
 */
import { messageOf, RollcallError } from "../errors/index.ts";
import { RepeatLimit, type Clock, type Logger, type Random } from "../platform/index.ts";
import { isNoLeader, isServerRateLimited, noServers, outcomeOf } from "./call-failure.ts";
import type { RemoteServer } from "./known-server.ts";
import { callWithLeaderRetry, type LeaderRetryOptions } from "./leader-retry.ts";
import {
  changesPermissions,
  routingOf,
  type Delegate,
  type MethodName,
  type Methods,
} from "./methods/table.ts";
import type { RpcPool } from "./rpc-pool.ts";

export interface ClientDelegateOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly holdTimeoutMs: number;
  readonly servers: ServerList;
  readonly pool: Pick<RpcPool, "call">;
  readonly isLeaving: () => boolean;
}

export function clientDelegate(options: ClientDelegateOptions): Delegate {
  const { clock, servers, pool, logger } = options;
  const failures = new RepeatLimit(clock);
  const retries: LeaderRetryOptions = {
    ...options,
    onChange: (listener) => servers.onJoinProgress(listener),
    isRateLimited: isServerRateLimited,
    noLeader: (failure) => {
      if (servers.count === 0) return noServers();
      // A server without a quorum names the missing ones.
      return new RollcallError(
        "raft/no-leader",
        /No cluster leader: .*/.exec(messageOf(failure))?.[0],
      );
    },
  };
  const send = async <M extends MethodName>(
    server: RemoteServer,
    method: M,
    args: Methods[M]["args"],
    signal: AbortSignal | undefined,
  ): Promise<Methods[M]["reply"]> => {
    try {
      return await pool.call(server, method, args, signal === undefined ? {} : { signal });
    } catch (error) {
      // A server without a leader responds, but another server may know the leader.
      if (outcomeOf(error) !== undefined || isNoLeader(error) || isServerRateLimited(error)) {
        const failure = { server: server.address, error: messageOf(error) };
        const limited = failures.admit(`${failure.server} ${failure.error}`);
        if (limited !== undefined)
          logger.error("RPC failed to server", { method, ...failure, ...limited });
        servers.demote(server);
      }
      throw error;
    }
  };
  return {
    call: (method, args, { signal } = {}) =>
      callWithLeaderRetry(retries, {
        method,
        args,
        signal,
        attempt: (current) => {
          // Tokens are resolved with stale reads on the current server, so that server must apply a change of permissions first.
          const needsVoter = routingOf(method) === "leader" && !changesPermissions(method, current);
          const server = needsVoter ? servers.voter : servers.current;
          if (server !== undefined) return send(server, method, current, signal);
          if (servers.isJoining) return undefined;
          throw noServers();
        },
      }),
  };
}

/** The list is shuffled at most this often, to limit the new connections of all clients together. */
const REBALANCE_MIN_MS = 120_000;
const NEW_CONNECTIONS_PER_S_MAX = 64;

export interface ServerListOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** Number of members in the gossip pool. */
  readonly memberCount: () => number;
  /** @throws if the server cannot be reached */
  readonly ping: (server: RemoteServer) => Promise<void>;
}

/**
 * The servers of a client's datacenter. Calls are sent to the first one, over one connection, until that server fails
 * or the list is rebalanced. Writes skip read replicas, so that a slow one does not delay them.
 */
export class ServerList implements Disposable {
  readonly #options: ServerListOptions;
  #servers: readonly RemoteServer[] = [];
  #timer: Disposable | undefined;
  /** Defined during the first join. */
  #joinListeners: Set<() => void> | undefined;
  #isClosed = false;

  constructor(options: ServerListOptions) {
    this.#options = options;
    this.#schedule();
  }

  get current(): RemoteServer | undefined {
    return this.#servers[0];
  }

  /** The first server that is not a read replica; `current` if there is none. */
  get voter(): RemoteServer | undefined {
    return this.#servers.find(({ tags }) => tags?.NonVoter !== true) ?? this.current;
  }

  get count(): number {
    return this.#servers.length;
  }

  get isJoining(): boolean {
    return this.#joinListeners !== undefined;
  }

  /** Makes calls wait for the first server until the result is disposed. Consul fails them at once. */
  markAsJoining(): Disposable {
    this.#joinListeners = new Set();
    return { [Symbol.dispose]: () => this.#endJoin() };
  }

  /** Calls `listener` when the first join has found a server, or has ended. */
  onJoinProgress(listener: () => void): Disposable {
    this.#joinListeners?.add(listener);
    return { [Symbol.dispose]: () => void this.#joinListeners?.delete(listener) };
  }

  #endJoin(): void {
    const listeners = this.#joinListeners ?? [];
    this.#joinListeners = undefined;
    for (const listener of listeners) listener();
  }

  /** Adds a server, or changes its address. */
  add(server: RemoteServer): void {
    const at = this.#servers.findIndex(({ name }) => name === server.name);
    if (at < 0) {
      // At a random position, so that clients that learn of the servers in the same order use different ones.
      const position = Math.floor(this.#options.random.float() * (this.#servers.length + 1));
      this.#servers = this.#servers.toSpliced(position, 0, server);
    } else this.#servers = this.#servers.with(at, server);
    this.#endJoin();
  }

  remove(name: string): void {
    this.#servers = this.#servers.filter((server) => server.name !== name);
  }

  /** Moves a server that failed, or has no leader, to the end. */
  demote({ name }: RemoteServer): void {
    const used = [this.current, this.voter].find((server) => server?.name === name);
    if (used === undefined) return;
    this.#servers = [...this.#servers.filter((server) => server !== used), used];
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
  }

  #schedule(): void {
    const { clock, random, memberCount } = this.#options;
    const minDelayMs = Math.max(
      REBALANCE_MIN_MS,
      (memberCount() / NEW_CONNECTIONS_PER_S_MAX) * 1000,
    );
    this.#timer = clock.after(minDelayMs * (1 + random.float() / 2), () => {
      void this.#rebalance().then(() => {
        if (!this.#isClosed) this.#schedule();
      });
    });
  }

  /** Moves a random server that responds to the front. */
  async #rebalance(): Promise<void> {
    const { random, ping } = this.#options;
    const order = shuffled(this.#servers, random);
    for (const server of order) {
      try {
        await ping(server);
      } catch {
        continue;
      }
      // Its address and tags may have changed meanwhile.
      const listed = this.#servers.find(({ name }) => name === server.name);
      if (listed === undefined) continue;
      this.#servers = [listed, ...this.#servers.filter((other) => other !== listed)];
      return;
    }
  }
}

function shuffled<T>(items: readonly T[], random: Random): readonly T[] {
  return items
    .map((item) => ({ item, rank: random.float() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ item }) => item);
}
