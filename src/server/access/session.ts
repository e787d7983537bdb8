/** Access to sessions: they belong to their node. */
import { requireAccess, requireAccessToStored, type ResolvedToken } from "../../acl/index.ts";
import type { Session } from "../../model/index.ts";
import type { Answer, Sessions } from "../../rpc/index.ts";
import type { ReadView } from "../state/index.ts";
import { filterValue, type AccessRules, type ReplyFilter } from "./access-rule.ts";

/** @param node of the sessions in the result, see `Authorizer.allowsAll` */
function filterSessions(
  caller: ResolvedToken,
  node?: string,
): ReplyFilter<Answer<Sessions>> | undefined {
  if (caller.authorizer.allowsAll("session", "read", node)) return undefined;
  const isReadable = ({ Node }: Session): boolean =>
    caller.authorizer.allows("session", Node, "read");
  return filterValue(caller, ({ Sessions }) => ({ Sessions: Sessions.filter(isReadable) }));
}

export const sessionAccess: AccessRules<"Session"> = {
  "Session.Apply": (caller, { Op, Session }, { view }) => {
    if (Op === "create") requireAccess(caller, "session", Session.Node, "write");
    else requireSessionWrite(caller, Session.ID, view);
    return undefined;
  },
  "Session.Get": (caller) => filterSessions(caller, ""),
  "Session.List": (caller) => filterSessions(caller),
  "Session.NodeSessions": (caller, { Node }) => filterSessions(caller, Node),
  "Session.Renew": (caller, { SessionID }, { view }) => {
    requireSessionWrite(caller, SessionID, view);
    return undefined;
  },
};

/** Everybody gets the same answer for an unknown session. */
function requireSessionWrite(caller: ResolvedToken, id: string, view: ReadView): void {
  const session = view.session(id);
  if (session !== undefined) requireAccessToStored(caller, "session", session.Node, "write");
}
