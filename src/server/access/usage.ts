/**
 * Access to reports of usage. The report itself hides the tokens, nodes and subjects that the
 * caller may not read.
 */
import { partlyDeniedError, requireAccess, type ResolvedToken } from "../../acl/index.ts";
import { keyGroupOf, type UsageRequest } from "../../model/index.ts";
import type { AccessContext } from "./access-rule.ts";

export function requireUsageAccess(
  caller: ResolvedToken,
  { Question, Name, Kinds }: UsageRequest,
  { requiresKeyList }: AccessContext,
): undefined {
  if (Question === "service") requireAccess(caller, "service", Name, "read");
  // A request on port 8300 can have any text as its `Question`. The report treats an unknown
  // question as one about a token, so that needs `acl:read` too.
  if (!["service", "key", "list", "graph"].includes(Question) || Kinds?.includes("token")) {
    requireAccess(caller, "acl", "", "read");
  }
  if (Question !== "key") return;
  // One row stands for all keys of a group, so its time would also tell of the other keys.
  const access = requiresKeyList ? "list" : "read";
  if (!caller.authorizer.allowsPrefix("key", keyGroupOf(Name), access)) {
    throw partlyDeniedError(caller, keyGroupOf(Name), access);
  }
}
