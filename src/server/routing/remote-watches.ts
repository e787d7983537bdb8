/**
 * Reduces the traffic of blocking queries for other datacenters, because the link to them is often
 * slow. For the watchers of a service, this server subscribes to its feed in the other datacenter,
 * so that only changes cross the link. Of the remaining queries, those with the same token and
 * arguments share one call, which any version of Consul or Rollcall can answer.
 *
 * In both cases, the other datacenter checks each token. This server decides about no permission.
 */
import type { Meter, Platform } from "../../platform/index.ts";
import {
  FeedDelegate,
  hasFeed,
  isWatch,
  sharingDelegate,
  type Delegate,
  type FeedDelegateOptions,
  type HealthServiceQuery,
  type RpcPool,
} from "../../rpc/index.ts";

interface RemoteWatchOptions extends Pick<FeedDelegateOptions, "memory" | "config"> {
  readonly platform: Pick<Platform, "clock" | "scheduler" | "random">;
  readonly meter: Meter;
  readonly wan: Readonly<{
    datacenters: FeedDelegateOptions["servers"];
    call: RpcPool["call"];
    tokenForOtherDatacenter: (token: string) => Promise<string>;
  }>;
}

/**
 * Answers the blocking queries for other datacenters from feeds, or combines them. Disposing the
 * result ends the subscriptions.
 *
 * @param next handles the calls for all datacenters
 */
export function remoteWatchDelegate(
  options: RemoteWatchOptions,
  next: Delegate,
): Delegate & Disposable {
  const { platform, config, wan } = options;
  const { clock, scheduler, random } = platform;
  const shared = sharingDelegate(next, {
    clock,
    scheduler,
    random: random.fork("shared remote queries"),
    maxQueryTimeMs: config.maxQueryTimeMs,
  });
  const feeds = createFeeds(options, shared);
  return {
    call: (method, args, callOptions) => {
      const { Datacenter = "" } = args;
      const isHere = Datacenter === "" || Datacenter === config.datacenter;
      if (isHere || !isWatch(args)) return next.call(method, args, callOptions);
      const query = args as HealthServiceQuery;
      if (!hasFeed(method, query)) return shared.call(method, args, callOptions);
      // A local token counts as the anonymous token in other datacenters, which do not notice its
      // deletion. So it is replaced for each query, and never has a subscription of its own.
      return wan
        .tokenForOtherDatacenter(query.Token)
        .then((Token) => feeds.call(method, { ...query, Token }, callOptions));
    },
    [Symbol.dispose]: () => feeds[Symbol.dispose](),
  };
}

function createFeeds(
  { platform: { clock, scheduler, random }, meter, memory, config, wan }: RemoteWatchOptions,
  next: Delegate,
): FeedDelegate {
  const call: RpcPool["call"] = (server, method, args, options) => {
    meter.count("rpc.cross-dc", 1, [["datacenter", server.datacenter ?? ""]]);
    return wan.call(server, method, args, options);
  };
  const parts = { clock, scheduler, memory, config, next, servers: wan.datacenters };
  return new FeedDelegate({ ...parts, pool: { call }, random: random.fork("remote feeds") });
}
