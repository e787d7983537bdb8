/** The checks for the write with which an undo recreates a deleted prepared query under its ID. */
import { requireAccess, type ResolvedToken } from "../../acl/index.ts";
import { refused } from "../../errors/index.ts";
import { foldCase, validateUuid, type PreparedQuery } from "../../model/index.ts";
import type { Methods } from "../../rpc/index.ts";
import { hasName } from "../access/index.ts";
import type { EndpointContext } from "./handler.ts";
import { findLastQueryChange } from "./history.ts";

export const isRestore = (args: Methods["PreparedQuery.Apply"]["args"]): boolean =>
  args.Op === "update" && args.isConditional === true && args.Query.ModifyIndex === 0;

/**
 * Checks the ID and the name. Lookups prefer an ID to a name, so an ID that is another query's name
 * would take over its callers. A query without a name needs no permission.
 *
 * @throws {RollcallError} `request/refused`
 */
export function requireRestorable({ store }: EndpointContext, query: PreparedQuery): void {
  const id = foldCase(query.ID);
  const isTaken = store
    .view()
    .preparedQueries()
    .some(({ Name }) => foldCase(Name) === id);
  if (!hasName(query) || query.ID !== id || validateUuid(id) !== undefined || isTaken) {
    throw refused("Invalid restore: the query needs a name, and an unused UUID in lower case");
  }
}

/**
 * Checks that the caller may answer those who still use an ID. It must be allowed to write the
 * query that had the ID, or a query with the ID as its name, which would get the same lookups.
 *
 * @throws {RollcallError} if the permission is missing
 */
export async function requireOwnId(
  context: EndpointContext,
  caller: ResolvedToken,
  id: string,
): Promise<void> {
  const { authorizer } = caller;
  if (authorizer.allowsAll("query", "write")) return;
  const last = await findLastQueryChange(context, caller, id);
  if (last !== undefined && authorizer.allows("query", last.Name, "write")) return;
  requireAccess(caller, "query", id, "write");
}
