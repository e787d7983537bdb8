/**
 * Finds the prepared queries of other datacenters that fail over to this one. Unlike config
 * entries, queries are not replicated, so the datacenter of a standby has no record of them.
 */
import type { ResolvedToken } from "../../acl/index.ts";
import type { PreparedQuery } from "../../model/index.ts";
import { DEFAULT_QUERY } from "../../rpc/index.ts";
import type { Wan } from "./connect-servers.ts";
import { isTemplate } from "../state/index.ts";
import type { RemoteQueries } from "../usage/index.ts";

const CALL_LIMITS = { timeoutMs: 5000 };

/** A failover to a name that a template fills in can lead anywhere. */
function failsOverTo(own: string, query: PreparedQuery): boolean {
  const { NearestN, Datacenters, Targets } = query.Service.Failover;
  const names = [...(Datacenters ?? []), ...(Targets ?? []).map(({ Datacenter }) => Datacenter)];
  return NearestN > 0 || names.some((name) => name === own || isFilledIn(query, name));
}

const isFilledIn = (query: PreparedQuery, text: string): boolean =>
  isTemplate(query) && text.includes("${");

const serviceOf = (query: PreparedQuery): string =>
  isFilledIn(query, query.Service.Service) ? "*" : query.Service.Service;

/**
 * Asks all other datacenters with the token of the caller, because servers have none for them.
 *
 * @param caller undefined if access control is disabled
 */
export function readRemoteQueries(
  wan: Wan,
  own: string,
  Token: string,
  caller: ResolvedToken | undefined,
): Promise<RemoteQueries[]> {
  const read = async (datacenter: string): Promise<RemoteQueries> => {
    const args = { ...DEFAULT_QUERY, Datacenter: datacenter, Token };
    const { value, meta } = await wan.forward(datacenter, (server) =>
      wan.call(server, "PreparedQuery.List", args, CALL_LIMITS),
    );
    // A list omits the queries without a name for other tokens, and does not say so.
    const seesAll =
      caller === undefined ||
      (caller.authorizer.allows("acl", "", "write") &&
        (await wan.tokenForOtherDatacenter(Token)) === Token &&
        meta.IsFilteredByAcls !== true);
    return {
      datacenter,
      services: value.Queries.filter((query) => failsOverTo(own, query)).map(serviceOf),
      problem: seesAll ? "" : "Only a global token with acl:write can see all of them.",
    };
  };
  const problem = "That datacenter has not listed them.";
  return Promise.all(
    wan.datacenters.names
      .filter((name) => name !== own)
      .map((datacenter) => read(datacenter).catch(() => ({ datacenter, services: [], problem }))),
  );
}
