/** ACL: all methods for tokens, policies, roles, binding rules and auth methods. */
import type { Conditional, MethodName, Methods } from "../../rpc/index.ts";
import type { AclView } from "../state/index.ts";
import { aclAuthMethodHandlers } from "./acl-auth-method.ts";
import { aclCallerHandlers, callerOf } from "./acl-caller.ts";
import { aclLoginHandlers } from "./acl-login.ts";
import { aclPolicyHandlers } from "./acl-policy.ts";
import { restoreAclRecord, restoredIdOf } from "./acl-restore.ts";
import { aclRoleHandlers } from "./acl-role.ts";
import { aclTokenHandlers } from "./acl-token.ts";
import { afterOtherWrites } from "./after-other-writes.ts";
import { requireIndex } from "./check-and-set.ts";
import { aclOf, type EndpointContext, type Handler, type Handlers } from "./handler.ts";

const HANDLERS: Handlers<"ACL"> = {
  ...aclTokenHandlers,
  ...aclPolicyHandlers,
  ...aclRoleHandlers,
  ...aclAuthMethodHandlers,
  ...aclLoginHandlers,
  ...aclCallerHandlers,
  "ACL.Restore": restoreAclRecord,
};

/**
 * The ID of the record that a method changes; "" for a new one. The changes of a record run one
 * after the other. Otherwise, an update would restore a record whose deletion is in the log, but
 * not applied yet.
 */
const CHANGED_IDS: {
  readonly [M in MethodName]?: (args: Methods[M]["args"], context: EndpointContext) => string;
} = {
  "ACL.TokenSet": ({ ACLToken }) => ACLToken.AccessorID,
  "ACL.TokenDelete": ({ TokenID }) => TokenID,
  "ACL.Logout": ({ Token = "" }, context) => callerOf(context, Token).AccessorID,
  "ACL.PolicySet": ({ Policy }) => Policy.ID,
  "ACL.PolicyDelete": ({ PolicyID }) => PolicyID,
  "ACL.RoleSet": ({ Role }) => Role.ID,
  "ACL.RoleDelete": ({ RoleID }) => RoleID,
  "ACL.BindingRuleSet": ({ BindingRule }) => BindingRule.ID,
  "ACL.BindingRuleDelete": ({ BindingRuleID }) => BindingRuleID,
  "ACL.Restore": ({ Restore }) => restoredIdOf(Restore),
};

/** Returns the stored and the given record of a write with check-and-set. */
const COMPARED: {
  readonly [M in MethodName]?: (
    args: Methods[M]["args"],
    acl: AclView,
  ) => Parameters<typeof requireIndex>;
} = {
  "ACL.TokenSet": ({ ACLToken }, acl) => ["token", acl.token(ACLToken.AccessorID), ACLToken],
  "ACL.PolicySet": ({ Policy }, acl) => ["policy", acl.policy(Policy.ID), Policy],
  "ACL.RoleSet": ({ Role }, acl) => ["role", acl.role(Role.ID), Role],
  "ACL.BindingRuleSet": ({ BindingRule: rule }, acl) => ["rule", acl.bindingRule(rule.ID), rule],
};

/** Refuses the call if access control is disabled, and queues the change of a record. */
const guard =
  <M extends MethodName>(method: M, handler: Handler<M>): Handler<M> =>
  (context, args, signal) => {
    aclOf(context);
    const id = CHANGED_IDS[method]?.(args, context) ?? "";
    if (id === "") return handler(context, args, signal);
    return afterOtherWrites(context, `acl ${id.toLowerCase()}`, () => {
      const compare = (args as Conditional).isConditional ? COMPARED[method] : undefined;
      if (compare !== undefined) requireIndex(...compare(args, context.store.view().acl));
      return handler(context, args, signal);
    });
  };

export const aclHandlers = Object.fromEntries(
  Object.entries(HANDLERS).map(([method, handler]) => [
    method,
    guard(method as MethodName, handler as never),
  ]),
) as unknown as Handlers<"ACL">;
