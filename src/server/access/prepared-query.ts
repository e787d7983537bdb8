/**
 * Access to prepared queries. A query without a name is bound to a session, and belongs to
 * everybody who knows its ID. A query can have a token of its own, with which it runs; only callers
 * with `acl:write` see it. They can read all queries.
 */
import { requireAccess, requireAccessToStored, type ResolvedToken } from "../../acl/index.ts";
import { REDACTED_SECRET, type PreparedQuery } from "../../model/index.ts";
import { filterValue, type AccessRules } from "./access-rule.ts";

export const preparedQueryAccess: AccessRules<"PreparedQuery"> = {
  /** An update needs access to the old name and to the new one. */
  "PreparedQuery.Apply": (caller, { Op, Query }, { view, pending }) => {
    const known = Op === "create" ? undefined : view.preparedQuery(Query.ID);
    if (Op !== "delete" && hasName(Query)) requireAccess(caller, "query", Query.Name, "write");
    const stored = known !== undefined && hasName(known) ? [known.Name] : [];
    for (const name of [...stored, ...pending.namesOfQuery(Query.ID)]) {
      requireAccessToStored(caller, "query", name, "write");
    }
    return undefined;
  },
  "PreparedQuery.Get": (caller) =>
    filterValue(caller, ({ Queries }) => {
      for (const query of Queries) requireQueryRead(caller, query);
      return { Queries: Queries.map((query) => redacted(caller, query)) };
    }),
  "PreparedQuery.List": (caller) => {
    const readsAll = caller.authorizer.allowsAll("query", "read");
    const isReadable = (query: PreparedQuery): boolean =>
      (hasName(query) && (readsAll || caller.authorizer.allows("query", query.Name, "read"))) ||
      isManager(caller);
    return filterValue(caller, ({ Queries }) => ({
      Queries: Queries.filter(isReadable).map((query) => redacted(caller, query)),
    }));
  },
  /**
   * The result is filtered with the token of the query, if it has one, before instances are
   * selected.
   */
  "PreparedQuery.Execute": "by-handler",
  "PreparedQuery.ExecuteRemote": "by-handler",
  "PreparedQuery.Explain": (caller) =>
    filterValue(caller, ({ Query }) => {
      // Other methods let any caller that knows the ID read a query without a name. This method
      // needs `acl:write` for such a query.
      if (!hasName(Query)) requireAccess(caller, "acl", "", "write");
      requireQueryRead(caller, Query);
      return { Query: redacted(caller, Query) };
    }),
};

/**
 * Returns whether a query can be found by a name. A template always can, even with an empty name,
 * because it applies to all names that start with its own.
 */
export const hasName = ({ Name, Template }: PreparedQuery): boolean =>
  Name !== "" || Template.Type !== "";

const isManager = ({ authorizer }: ResolvedToken): boolean => authorizer.allows("acl", "", "write");

/**
 * Requires the permission to read a prepared query. `acl:write` is checked last, because a
 * recording of a token contains each permission that is checked.
 */
function requireQueryRead(caller: ResolvedToken, query: PreparedQuery): void {
  const { Name } = query;
  if (!hasName(query) || caller.authorizer.allows("query", Name, "read")) return;
  if (!isManager(caller)) requireAccessToStored(caller, "query", Name, "read");
}

const redacted = (caller: ResolvedToken, query: PreparedQuery): PreparedQuery =>
  query.Token === "" || isManager(caller) ? query : { ...query, Token: REDACTED_SECRET };
