/** ACL: all methods for tokens, policies, roles, binding rules and auth methods. */
import type { MethodName, Methods } from "../../rpc/index.ts";
import { aclAuthMethodHandlers } from "./acl-auth-method.ts";
import { aclCallerHandlers, callerOf } from "./acl-caller.ts";
import { aclLoginHandlers } from "./acl-login.ts";
import { aclPolicyHandlers } from "./acl-policy.ts";
import { restoreAclRecord, restoredIdOf } from "./acl-restore.ts";
import { aclRoleHandlers } from "./acl-role.ts";
import { aclTokenHandlers } from "./acl-token.ts";
import { afterOtherWrites } from "./after-other-writes.ts";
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

/** Refuses the call if access control is disabled, and queues the change of a record. */
const guard =
  <M extends MethodName>(method: M, handler: Handler<M>): Handler<M> =>
  (context, args, signal) => {
    aclOf(context);
    const id = CHANGED_IDS[method]?.(args, context) ?? "";
    if (id === "") return handler(context, args, signal);
    return afterOtherWrites(context, `acl ${id.toLowerCase()}`, () =>
      handler(context, args, signal),
    );
  };

export const aclHandlers = Object.fromEntries(
  Object.entries(HANDLERS).map(([method, handler]) => [
    method,
    guard(method as MethodName, handler as never),
  ]),
) as unknown as Handlers<"ACL">;
