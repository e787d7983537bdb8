/** ACL.Role*: roles, which are sets of policies and identities that tokens share. */
import { roleHash } from "../../model/index.ts";
import { aclCommand, indexRow, type IndexView } from "../state/index.ts";
import { withLowerCaseIdentities } from "./acl-datacenters.ts";
import { findUpdated, newId, missingRecord, requireLookupId } from "./acl-id.ts";
import {
  checkedIdentities,
  findAll,
  hasLink,
  policyLookup,
  resolveLinks,
  roleLookup,
} from "./acl-links.ts";
import { valueOf, type Handlers } from "./handler.ts";
import { cacheKeyOf, queryHandler } from "./blocking-query.ts";

const ROLE_RESULT = {
  index: (indexes: IndexView): number => indexes.index(indexRow.aclRoles),
};

export const aclRoleHandlers: Omit<Handlers<"ACL.Role">, "ACL.RoleResolve"> = {
  "ACL.RoleRead": queryHandler(({ RoleID, RoleName }) => {
    if (RoleID !== "") requireLookupId(RoleID, "role");
    return {
      cacheKey: cacheKeyOf("ACL.RoleRead", RoleID, RoleName),
      evaluate: ({ acl }) => ({
        Role: (RoleID === "" ? acl.roleByName(RoleName) : acl.role(RoleID)) ?? null,
      }),
      ...ROLE_RESULT,
    };
  }),
  "ACL.RoleList": queryHandler(({ Policy }) => ({
    cacheKey: cacheKeyOf("ACL.RoleList", Policy),
    evaluate: ({ acl }) => ({
      Roles: acl.roles(({ Policies }) => Policy === "" || hasLink(Policies, Policy)),
    }),
    ...ROLE_RESULT,
  })),
  "ACL.RoleBatchRead": queryHandler(({ RoleIDs }) => ({
    cacheKey: cacheKeyOf("ACL.RoleBatchRead", JSON.stringify(RoleIDs)),
    evaluate: ({ acl }) => ({ Roles: findAll(RoleIDs, (id) => acl.role(id)) }),
    ...ROLE_RESULT,
  })),
  "ACL.RoleSet": async (context, { Role: given }) => {
    const { acl } = context.store.view();
    const known = findUpdated(given, "Role", roleLookup(acl));
    const role = {
      ...given,
      ...checkedIdentities(context, withLowerCaseIdentities(given, known), "role"),
      ID: known?.ID ?? newId(context, (id) => acl.role(id) !== undefined),
      Policies: resolveLinks(given.Policies, "policy", policyLookup(acl)),
    };
    valueOf(await context.apply(aclCommand.setRole({ ...role, Hash: roleHash(role) })));
    return context.store.view().acl.role(role.ID) ?? role;
  },
  "ACL.RoleDelete": async (context, { RoleID }) => {
    requireLookupId(RoleID, "role");
    const role = context.store.view().acl.role(RoleID);
    if (role === undefined) throw missingRecord("role");
    valueOf(await context.apply(aclCommand.deleteRoles(role.ID)));
    return role.Name;
  },
};
