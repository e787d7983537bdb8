/**
 * Access to the key-value store, and to the sessions that lock its keys. A session belongs to its
 * node.
 */
import {
  partlyDeniedError,
  requireAccess,
  requireAccessToStored,
  type ResolvedToken,
} from "../../acl/index.ts";
import type { Session } from "../../model/index.ts";
import type { Answer, Sessions } from "../../rpc/index.ts";
import type { ReadView } from "../state/index.ts";
import { filterValue, withFilterNote, type AccessRules, type ReplyFilter } from "./access-rule.ts";

/**
 * The access rules of the KV methods. The handlers of lists themselves leave out the keys that the
 * caller may not read, because the index of the result would otherwise tell that these keys exist.
 */
export const kvAccess: AccessRules<"KVS"> = {
  "KVS.Apply": (caller, { Op, DirEnt }) => {
    requireKeyWrite(caller, Op, DirEnt.Key);
    return undefined;
  },
  "KVS.Acquire": (caller, { DirEnt }) => {
    requireKeyWrite(caller, "lock", DirEnt.Key);
    return undefined;
  },
  "KVS.ApplyFenced": (caller, { Op, DirEnt, Lock }) => {
    requireKeyWrite(caller, Op, DirEnt.Key);
    requireAccess(caller, "key", Lock, "read");
    return undefined;
  },
  "KVS.ApplyExpiring": (caller, { Op, DirEnt }) => {
    requireKeyWrite(caller, Op, DirEnt.Key);
    return undefined;
  },
  "KVS.Get": (caller, { Key }) => {
    requireAccess(caller, "key", Key, "read");
    return undefined;
  },
  /**
   * Earlier values need `key:write`, because in Consul `key:read` reveals only the current value.
   */
  "KVS.Versions": (caller, { Key }) => {
    requireAccess(caller, "key", Key, "write");
    return undefined;
  },
  "KVS.List": (caller, { Key, Since = 0 }, { requiresKeyList }) => {
    if (requiresKeyList) requireAccess(caller, "key", Key, "list");
    if (caller.authorizer.allowsPrefix("key", Key, "read")) return undefined;
    // `Count` includes the keys that the caller may not read, and so would tell that they exist.
    if (Since > 0) throw partlyDeniedError(caller, Key, "read");
    return (reply) => withFilterNote(caller, reply);
  },
  "KVS.ListKeys": (caller, { Prefix }, { requiresKeyList }) => {
    if (requiresKeyList) requireAccess(caller, "key", Prefix, "list");
    if (caller.authorizer.allowsPrefix("key", Prefix, "read")) return undefined;
    return (reply) => withFilterNote(caller, reply);
  },
};

export const canReadKey = ({ authorizer }: ResolvedToken, key: string): boolean =>
  authorizer.allows("key", key, "read");

/**
 * Requires write access to a key, or for `delete-tree` to all keys under it.
 *
 * @param verb of a KVS request or of an operation in a transaction
 * @throws {RollcallError} `request/forbidden`
 */
export function requireKeyWrite(caller: ResolvedToken, verb: string, key: string): void {
  if (verb !== "delete-tree") requireAccess(caller, "key", key, "write");
  else if (!caller.authorizer.allowsPrefix("key", key, "write")) {
    throw partlyDeniedError(caller, key, "write");
  }
}

/**
 * Returns the filter that removes the sessions that a caller may not read, or undefined if it may
 * read all.
 *
 * @param node of the sessions in the result, see `Authorizer.allowsAll`
 */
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

/**
 * Requires write access to a stored session. An unknown session needs none, so everybody gets the
 * same answer for it.
 */
function requireSessionWrite(caller: ResolvedToken, id: string, view: ReadView): void {
  const session = view.session(id);
  if (session !== undefined) requireAccessToStored(caller, "session", session.Node, "write");
}
