/**
 * Access to the history. A change needs today's read permission for its record, and its previous
 * value the write permission, except that `acl:read` is enough for ACL objects.
 */
import { requireAccess, type ResolvedToken } from "../../acl/index.ts";
import type { ChangeKind, HistoryFilter, HistoryPage } from "../../model/index.ts";
import type { Answer } from "../../rpc/index.ts";
import { NAME_MAX_CHARS, type RecordedChange } from "../state/index.ts";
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
  return canReadAll(caller) ? undefined : (reply) => withFilterNote(caller, reply);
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
  resource: "node" | "service" | "session",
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
    case "leader":
    case "snapshot":
      return true;
  }
}
