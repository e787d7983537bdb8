/**
 * Access to the history. A change needs today's read permission for its record, and its previous
 * value the write permission, except that `acl:read` is enough for ACL objects. That permission
 * must come from a policy that is older than the change.
 */
import { requireAccess, type ResolvedToken } from "../../acl/index.ts";
import { getOrCreate } from "../../collections/index.ts";
import type { ChangeKind, HistoryFilter, HistoryPage } from "../../model/index.ts";
import type { Answer } from "../../rpc/index.ts";
import { NAME_MAX_CHARS, type AclView, type RecordedChange } from "../state/index.ts";
import { withFilterNote, type ReplyFilter } from "./access-rule.ts";
import { canReadEntry } from "./config-entry.ts";

/**
 * Authorizes a query of the history, and returns the filter for its reply, which only adds a note.
 * The handler itself omits the hidden changes, so that neither counts nor pages depend on them.
 */
export function historyFilterOf(
  caller: ResolvedToken,
  { Author }: HistoryFilter,
): ReplyFilter<Answer<HistoryPage>> | undefined {
  if (Author !== "") requireAccess(caller, "acl", "", "read");
  const readsQueries = caller.authorizer.allowsAll("query", "read");
  return canReadAll(caller) && readsQueries ? undefined : (reply) => withFilterNote(caller, reply);
}

function canReadAll({ authorizer }: ResolvedToken): boolean {
  // Every permission is checked, even after one is denied, so that a recording of the token
  // (`ACL.Record`) contains all that the token has.
  const permissions = [
    authorizer.allowsPrefix("key", "", "read"),
    ...(["session", "node", "service", "intention", "mesh", "acl"] as const).map((resource) =>
      authorizer.allowsAll(resource, "read"),
    ),
  ];
  return !permissions.includes(false);
}

/**
 * Returns whether the caller may read a value that was replaced at a Raft index, given that its
 * permissions of today pass the test.
 */
export type PastAccess = (index: number, test: (caller: ResolvedToken) => boolean) => boolean;

/**
 * Returns the check that keeps a new or edited policy from revealing the past. Only the policies
 * that are older than the replacement count, unless the caller has `acl:write`. The age of tokens,
 * roles and identities does not matter, so that logins and rotated tokens keep their history.
 */
export function pastAccessOf(caller: ResolvedToken | undefined, acl: AclView): PastAccess {
  if (caller === undefined) return () => true;
  const { accessor, authorizer } = caller;
  const indexes = authorizer.policies.map(({ id, text }) => {
    if (text === undefined) return 0;
    // A secondary datacenter can get a policy from the primary one before it has replicated it.
    const local = acl.policy(id);
    return local?.Rules === text ? local.ModifyIndex : Infinity;
  });
  const byPolicyCount = new Map([[indexes.length, caller]]);
  return (index, test) => {
    const older = authorizer.policies.filter((_, at) => (indexes[at] ?? Infinity) < index);
    const limited = getOrCreate(byPolicyCount, older.length, () => ({
      accessor,
      authorizer: authorizer.withPolicies(older),
    }));
    return test(limited) || authorizer.allows("acl", "", "write");
  };
}

/** Reports whether the caller may see at least some changes of this kind. */
export function canSeeAnyChange({ authorizer }: ResolvedToken, kind: ChangeKind): boolean {
  if (kind === "key" || kind === "session") return authorizer.allowsAny(kind, "read");
  const needsNode = kind === "node" || kind === "service" || kind === "check";
  return !needsNode || authorizer.allowsAny("node", "read");
}

/**
 * Returns whether the caller may read a name in the history. A name of the maximum length may have
 * been truncated, so it needs the permission for all names.
 */
const canReadRecordedName = (
  { authorizer }: ResolvedToken,
  resource: "node" | "service" | "session" | "query",
  name: string,
): boolean =>
  name.length >= NAME_MAX_CHARS
    ? authorizer.allowsAll(resource, "read")
    : authorizer.allows(resource, name, "read");

/**
 * Whether a caller may see a change in the history.
 *
 * @param requiresKeyList whether names of keys need `list` permission
 */
export function canSeeChange(
  caller: ResolvedToken,
  { Kind, Name, count, details: { Node, Service } }: RecordedChange,
  requiresKeyList: boolean,
): boolean {
  const { authorizer } = caller;
  const keyAccess = requiresKeyList ? "list" : "read";
  // A summary can stand for any record whose name has its prefix.
  if (count !== undefined) {
    if (Kind === "query") return authorizer.allowsAll("query", "read");
    return Kind === "key" ? authorizer.allowsPrefix("key", Name, keyAccess) : canReadAll(caller);
  }
  switch (Kind) {
    case "key":
      return authorizer.allows("key", Name, keyAccess);
    case "session":
      return canReadRecordedName(caller, "session", Node);
    case "node":
    case "service":
    case "check":
      return (
        canReadRecordedName(caller, "node", Node) &&
        (Service === "" || canReadRecordedName(caller, "service", Service))
      );
    case "config-entry": {
      const slash = Name.indexOf("/");
      const entry = { Kind: Name.slice(0, slash), Name: Name.slice(slash + 1) };
      return canReadEntry(caller, entry);
    }
    case "intention":
      return authorizer.allows("intention", Name, "read");
    case "acl":
      return authorizer.allows("acl", "", "read");
    case "query":
      return canReadRecordedName(caller, "query", Name);
    case "leader":
    case "snapshot":
      return true;
  }
}
