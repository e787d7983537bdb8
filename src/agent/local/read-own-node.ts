/** Reads the records that the catalog has for this agent's node. */
import type { Delegate, QueryOptions } from "../../rpc/index.ts";
import type { LocalLookups } from "../../rpc/top/index.ts";

/**
 * Returns the node's services and its checks. Both reads are sent together, so that they wake the
 * server only once.
 *
 * They also report the local lookups for `rollcall usage`: a read that is not marked as a visit
 * counts as a listing of this node's services.
 */
export const readOwnNode = (
  delegate: Delegate,
  localLookups: LocalLookups,
  query: QueryOptions & { readonly Node: string },
) =>
  localLookups.report(({ services, isListed }) =>
    Promise.all([
      delegate.call("Catalog.NodeServices", { ...query, IsVisit: true, Lookups: services }),
      delegate.call("Health.NodeChecks", { ...query, IsVisit: !isListed }),
    ]),
  );
