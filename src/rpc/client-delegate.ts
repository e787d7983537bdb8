/**
 * Calls of a client agent: sends them to a server of its datacenter, and to another one if that
 * fails (Consul: agent/consul/client.go).
 */
import { messageOf, RollcallError } from "../errors/index.ts";
import { RepeatLimit, type Clock, type Logger, type Random } from "../platform/index.ts";
import { explanationOfNoLeader, isOverloaded, noServers, serverFaultOf } from "./call-failure.ts";
import type { RemoteServer } from "./known-server.ts";
import { callWithLeaderRetry, type LeaderRetryOptions } from "./leader-retry.ts";
import type { LeaderRoute } from "./leader-route.ts";
import { outdatedMetaOf, waitsForChange } from "./methods/query.ts";
import {
  changesPermissions,
  isRepeatable,
  METHODS,
  routingOf,
  type Delegate,
  type MethodName,
  type Methods,
} from "./methods/table.ts";
import type { RpcPool } from "./connections/rpc-pool.ts";
import type { ServerList } from "./server-list.ts";

export interface ClientDelegateOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly datacenter: string;
  readonly holdTimeoutMs: number;
  readonly servers: ServerList;
  /** Absent: all writes go through the agent's own server. */
  readonly leaderRoute?: Pick<LeaderRoute, "write">;
  readonly pool: Pick<RpcPool, "call">;
  readonly isLeaving: () => boolean;
}

const failedServers = new WeakMap<Error, string>();

/** Returns the name of the server to which a client agent sent a failed call, if there was one. */
export const failedServerOf = (error: unknown): string | undefined =>
  error instanceof Error ? failedServers.get(error) : undefined;

export function clientDelegate(options: ClientDelegateOptions): Delegate {
  const { clock, servers, leaderRoute, pool, logger } = options;
  const failures = new RepeatLimit(clock);
  const targetOf = ({ Datacenter = "" }: { readonly Datacenter?: string }) =>
    Datacenter === "" || Datacenter === options.datacenter ? "own" : "remote";

  const retries: LeaderRetryOptions = {
    ...options,
    onChange: (listener) => servers.onJoinProgress(listener),
    faultOf: (error, args) => serverFaultOf(error, targetOf(args)),
    isOverloaded,
    noLeader: (failure) => {
      if (servers.count === 0) return noServers();
      // A server without a quorum names the missing servers in its error, so keep that text.
      return new RollcallError("raft/no-leader", explanationOfNoLeader(failure));
    },
  };

  const send = async <M extends MethodName>(
    server: RemoteServer,
    method: M,
    args: Methods[M]["args"],
    signal: AbortSignal | undefined,
  ): Promise<Methods[M]["reply"]> => {
    try {
      const reply = await pool.call(server, method, args, signal === undefined ? {} : { signal });
      const outdated = outdatedMetaOf(args, reply);
      if (outdated !== undefined && targetOf(args) === "own") {
        servers.replaceIfOutdated(server, outdated.LastContactMs);
      }
      return reply;
    } catch (error) {
      if (error instanceof Error) failedServers.set(error, server.name);
      if (retries.faultOf(error, args) !== undefined) {
        const failure = { server: server.address, error: messageOf(error) };
        const limited = failures.admit(`${failure.server} ${failure.error}`);
        if (limited !== undefined) {
          logger.error("RPC failed to server", { method, ...failure, ...limited });
        }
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
          // Tokens are resolved with stale reads on the current server, so that server must apply a
          // change of permissions first.
          const needsVoter = routingOf(method) === "leader" && !changesPermissions(method, current);
          const server = needsVoter ? servers.voter : servers.current;
          if (server === undefined) {
            if (servers.isJoining) return undefined;
            throw noServers();
          }
          const isLocalWrite = needsVoter && targetOf(current) === "own";
          return leaderRoute !== undefined && isLocalWrite && isPlainWrite(method, current)
            ? leaderRoute.write(server, (to) => send(to, method, current, signal))
            : send(server, method, current, signal);
        },
      }),
  };
}

/**
 * Whether a follower does nothing for a write but pass it on. It repeats idempotent calls for a new
 * leader, and it notices an election during a call that waits.
 */
const isPlainWrite = (method: MethodName, args: unknown): boolean =>
  METHODS[method].rate === "write" && !isRepeatable(method) && !waitsForChange(args);
