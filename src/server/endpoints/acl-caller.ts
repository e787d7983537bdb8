/**
 * ACL methods that depend on the permissions of the caller's own token. Agents call them to
 * authorize requests that they handle without a server.
 */
import { parseAccess } from "../../acl/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { isExpired, type AclToken } from "../../model/index.ts";
import type { AclView } from "../state/index.ts";
import { findAll } from "./acl-links.ts";
import { aclOf, metaOf, type EndpointContext, type Handlers } from "./handler.ts";

export const aclCallerHandlers: Pick<
  Handlers<"ACL">,
  "ACL.PolicyResolve" | "ACL.RoleResolve" | "ACL.Authorize" | "ACL.Record"
> = {
  "ACL.PolicyResolve": (context, args) => {
    const { acl } = context.store.view();
    const linked = linkedPolicies(acl, callerOf(context, args.Token));
    const Policies = requireLinked(args.PolicyIDs, linked, (id) => acl.policy(id));
    return { value: { Policies }, meta: metaOf(context, 1) };
  },
  "ACL.RoleResolve": (context, args) => {
    const { acl } = context.store.view();
    const linked = new Set((callerOf(context, args.Token).Roles ?? []).map(({ ID }) => ID));
    const Roles = requireLinked(args.RoleIDs, linked, (id) => acl.role(id));
    return { value: { Roles }, meta: metaOf(context, 1) };
  },
  "ACL.Authorize": async (context, { Requests, Token }) => {
    const { authorizer } = await aclOf(context).tokens.resolve(Token);
    return (Requests ?? []).map((request) => {
      if (request.Resource === "key" && request.Access.toLowerCase() === "write-prefix") {
        return { ...request, Allow: authorizer.allowsPrefix("key", request.Segment, "write") };
      }
      const { resource, access } = parseAccess(request.Resource, request.Access);
      // Unlike `allows`, `explain` adds nothing to a recording of the token (`ACL.Record`). That is
      // intended, because the token only asks about these permissions, and does not use them.
      const { isAllowed } = authorizer.explain(resource, request.Segment, access);
      return { ...request, Allow: isAllowed };
    });
  },
  "ACL.Record": (context, query) => aclOf(context).record(query),
};

/**
 * Returns the token of a request from the state store.
 *
 * @throws {RollcallError} `request/forbidden`
 */
export function callerOf({ store, platform }: EndpointContext, secret: string): AclToken {
  const token = store.view().acl.tokenBySecret(secret);
  if (token !== undefined && !isExpired(token, platform.clock.wallMs())) return token;
  throw new RollcallError("request/forbidden", "ACL not found");
}

/** Returns the IDs of a token's policies, also of those that its roles have. */
function linkedPolicies(acl: AclView, { Policies, Roles }: AclToken): ReadonlySet<string> {
  const ofRoles = (Roles ?? []).flatMap(({ ID }) => acl.role(ID)?.Policies ?? []);
  return new Set([...(Policies ?? []), ...ofRoles].map(({ ID }) => ID));
}

/**
 * Returns the records with these IDs.
 *
 * @throws {RollcallError} `request/forbidden` unless all are linked
 */
function requireLinked<T>(
  ids: readonly string[] | null,
  linked: ReadonlySet<string>,
  find: (id: string) => T | undefined,
): readonly T[] {
  if (!(ids ?? []).every((id) => linked.has(id))) throw new RollcallError("request/forbidden");
  return findAll(ids, find);
}
