/**
 * ACL.Restore: the write of an undo. Unlike an update, it can create a policy, role or binding rule
 * with a given ID, and uses check-and-set. A deletion leaves the links of tokens and roles in the
 * state store, so they apply again when the ID returns.
 *
 * It proposes only commands that Consul also writes, and so needs no feature gate. `acl.ts` runs
 * the changes of one ID one after the other, so no other change comes between the comparison of the
 * index and the write.
 */
import { refused } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import {
  policyHash,
  RESERVED_ID_PREFIX,
  roleHash,
  validateUuid,
  type AclLink,
  type AclRestore,
  type Command,
} from "../../model/index.ts";
import { aclCommand, type AclView } from "../state/index.ts";
import { checkedBindingRule } from "./acl-auth-method.ts";
import { findUpdated, type NamedRecord, type RecordLookup } from "./acl-id.ts";
import { checkedIdentities, listOrNull, policyLookup, roleLookup } from "./acl-links.ts";
import { checkPolicy } from "./acl-policy.ts";
import { aclOf, valueOf, type EndpointContext, type Handler } from "./handler.ts";

export const restoredIdOf = ({ Policy, Role, BindingRule }: AclRestore): string =>
  (Policy ?? Role ?? BindingRule)?.ID ?? "";

export const restoreAclRecord: Handler<"ACL.Restore"> = async (context, { Restore: request }) => {
  const { Policy, Role, BindingRule, Index, Delete, DryRun } = request;
  // Lookups ignore the case of an ID, but filters and the links of tokens compare its spelling,
  // which servers create in lower case.
  const id = restoredIdOf(request).toLowerCase();
  if ([Policy, Role, BindingRule].filter(Boolean).length !== 1 || validateUuid(id) !== undefined) {
    throw refused("Invalid restore: set one of Policy, Role and BindingRule, with its ID");
  }
  const { acl } = context.store.view();
  const known = Policy ? acl.policy(id) : Role ? acl.role(id) : acl.bindingRule(id);
  if (id.startsWith(RESERVED_ID_PREFIX) && (Delete || known === undefined)) {
    throw refused("built-in policies can be neither created nor deleted");
  }
  if ((known?.ModifyIndex ?? 0) !== Index) return false;
  const { deletePolicies, deleteRoles, deleteBindingRules } = aclCommand;
  const remove = Policy ? deletePolicies : Role ? deleteRoles : deleteBindingRules;
  const command = Delete ? remove(id) : await buildWrite(context, request, known?.ID ?? id);
  if (!DryRun) valueOf(await context.apply(command));
  return true;
};

/**
 * Checks the record as its update does.
 *
 * @throws {RollcallError} `request/refused`
 */
async function buildWrite(
  context: EndpointContext,
  { Policy, Role, BindingRule }: AclRestore,
  ID: string,
): Promise<Command> {
  const { acl } = context.store.view();
  if (Policy) {
    const policy = { ...Policy, ID, Syntax: 0 };
    checkPolicy(policy, lookupWith(policy, "policy", policyLookup(acl)));
    return aclCommand.setPolicy({ ...policy, Hash: policyHash(policy) });
  }
  if (Role) {
    const Policies = checkedLinks(Role.Policies, acl);
    const role = { ...Role, ...checkedIdentities(context, Role, "role"), ID, Policies };
    findUpdated(role, "Role", lookupWith(role, "role", roleLookup(acl)));
    return aclCommand.replicateRoles([{ ...role, Hash: roleHash(role) }]);
  }
  const rule = { ...(BindingRule as NonNullable<typeof BindingRule>), ID };
  const logins = await aclOf(context).logins();
  return aclCommand.setBindingRule(checkedBindingRule(context, rule, logins, rule));
}

/**
 * Returns each link of a role once. The links to deleted policies stay, so that a role and its
 * policy can be restored in any order.
 *
 * The state store of Consul refuses a role with a link that is not a UUID, while ours accepts it.
 * Such a role would exist on only some servers of a mixed cluster, so the leader refuses it.
 *
 * @throws {RollcallError} `request/refused`
 */
function checkedLinks(links: readonly AclLink[] | null, acl: AclView): readonly AclLink[] | null {
  const byId = new Map<string, AclLink>();
  for (const link of links ?? []) {
    if (validateUuid(link.ID) !== undefined) {
      throw refused(`Invalid restore: the role's policy ID ${goQuote(link.ID)} is not a UUID`);
    }
    const { ID, Name } = acl.policy(link.ID) ?? { ...link, ID: link.ID.toLowerCase() };
    byId.set(ID, { ID, Name });
  }
  return listOrNull([...byId.values()]);
}

/**
 * Returns a lookup in which `record` exists.
 *
 * @throws {RollcallError} `request/refused` if another record has its name
 */
function lookupWith<T extends NamedRecord>(
  record: T,
  noun: "policy" | "role",
  { byId, byName }: RecordLookup<T>,
): RecordLookup<T> {
  const { ID } = byName(record.Name) ?? record;
  if (ID === record.ID) return { byName, byId: (id) => byId(id) ?? record };
  throw refused(
    `another ${noun} now has the name ${goQuote(record.Name)}. Rename it first: rollcall acl ${noun} update -id=${ID} -name=NEW-NAME`,
  );
}
