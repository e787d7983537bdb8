/**
 * Reduces the traffic of blocking queries for other datacenters, because the link to them is often
 * slow. Queries with the same token and arguments share one call. The other datacenter sees an
 * ordinary query, so it can run any version, and it checks each token.
 */
import type { Platform } from "../../platform/index.ts";
import { sharingDelegate, type Delegate } from "../../rpc/index.ts";

interface RemoteWatchOptions {
  readonly platform: Pick<Platform, "clock" | "scheduler" | "random">;
  readonly config: Readonly<{ datacenter: string; maxQueryTimeMs: number }>;
}

/**
 * Combines the blocking queries for other datacenters.
 *
 * @param next handles the calls for all datacenters
 */
export function remoteWatchDelegate(
  { platform: { clock, scheduler, random }, config }: RemoteWatchOptions,
  next: Delegate,
): Delegate {
  const shared = sharingDelegate(next, {
    clock,
    scheduler,
    random: random.fork("shared remote queries"),
    maxQueryTimeMs: config.maxQueryTimeMs,
  });
  return {
    call: (method, args, options) => {
      const { Datacenter = "" } = args;
      const isHere = Datacenter === "" || Datacenter === config.datacenter;
      return (isHere ? next : shared).call(method, args, options);
    },
  };
}
