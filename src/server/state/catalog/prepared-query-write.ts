/**
 * Log command 7 PreparedQuery, and the deletion of queries with their session (Consul:
 * agent/consul/state/prepared_query.go).
 */
import { forEachInSteps, type Steps } from "../../../collections/index.ts";
import { refused } from "../../../errors/index.ts";
import {
  validateUuidPrefix,
  type PreparedQuery,
  type PreparedQueryRequest,
} from "../../../model/index.ts";
import { foldCase, joinKey } from "../keys.ts";
import { isTemplate, requireValidTemplate } from "../query-template/query-template.ts";
import { indexRow } from "../tables.ts";
import { dependency } from "../watch-registry.ts";
import type { WriteTx } from "../write-tx.ts";

export function applyPreparedQuery(tx: WriteTx, { Op, Query }: PreparedQueryRequest): void {
  switch (Op) {
    case "create":
    case "update":
      return putQuery(tx, Query);
    case "delete":
      return deleteQuery(tx, Query.ID);
    default:
      // The log can contain operations of newer servers, which the type of `Op` does not list.
      throw refused(`Invalid PreparedQuery operation '${Op as string}'`);
  }
}

function putQuery(tx: WriteTx, query: PreparedQuery): void {
  const { preparedQueries, sessions } = tx.tables;
  if (query.ID === "") throw refused("Missing Query ID");
  const existing = preparedQueries.get(foldCase(query.ID));
  // Only a command without a stamp is validated here. A stamp shows that a Rollcall leader has
  // already validated the template, with the template language of its own version, and all servers
  // must store what that leader has accepted.
  if (isTemplate(query) && !tx.isStamped) requireValidTemplate(query);
  requireUniqueName(tx, query);
  requireQuerySession(query, (id) => sessions.get(foldCase(id)) !== undefined);
  tx.put(preparedQueries, {
    ...query,
    CreateIndex: existing?.CreateIndex ?? tx.index,
    ModifyIndex: tx.index,
  });
  invalidateQuery(tx, query.ID);
}

/**
 * Checks the session to which a prepared query is bound, if it has one.
 *
 * @throws {RollcallError} `request/refused` if the query is bound to a session that does not exist
 */
export function requireQuerySession(
  { Session }: PreparedQuery,
  exists: (id: string) => boolean,
): void {
  if (Session === "") return;
  const uuidError = validateUuidPrefix(Session);
  if (uuidError !== undefined) throw refused(`invalid session: ${uuidError}`);
  if (!exists(Session)) throw refused(`invalid session "${Session}"`);
}

function requireUniqueName(tx: WriteTx, { ID, Name, Template }: PreparedQuery): void {
  const { preparedQueries } = tx.tables;
  if (Name === "") {
    const other = Template.Type === "" ? undefined : preparedQueries.index("byPrefix").get("");
    if (other !== undefined && foldCase(other.ID) !== foldCase(ID)) {
      throw refused("a query template with an empty name already exists");
    }
    return;
  }
  const sameName = preparedQueries.index("byName").get(foldCase(Name));
  if (sameName !== undefined && foldCase(sameName.ID) !== foldCase(ID)) {
    throw refused(`name '${Name}' aliases an existing query name`);
  }
  if (preparedQueries.get(foldCase(Name)) !== undefined) {
    throw refused(`name '${Name}' aliases an existing query ID`);
  }
}

function deleteQuery(tx: WriteTx, id: string): void {
  if (tx.remove(tx.tables.preparedQueries, foldCase(id)) !== undefined) invalidateQuery(tx, id);
}

export function* deleteQueriesOfSession(tx: WriteTx, session: string): Steps {
  const queries = tx.tables.preparedQueries.index("bySession").values(joinKey(session, ""));
  yield* forEachInSteps(queries, ({ ID }) => deleteQuery(tx, ID));
}

function invalidateQuery(tx: WriteTx, id: string): void {
  tx.bump(indexRow.preparedQueries);
  tx.invalidate(dependency.preparedQuery(foldCase(id)));
}
