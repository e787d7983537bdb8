/** ACL.AuthMethod* and ACL.BindingRule*: which logins create tokens, with which permissions. */
import { refused } from "../../errors/index.ts";
import { formatDuration, goQuote, MINUTE } from "../../encoding/go/index.ts";
import {
  validateUuid,
  type AclAuthMethod,
  type AclAuthMethodListStub,
  type AclBindingRule,
  type AclToken,
} from "../../model/index.ts";
import { aclCommand, indexRow, type IndexView } from "../state/index.ts";
import {
  NAME_RULE,
  newId,
  missingRecord,
  requireLookupId,
  requireTemplateSupport,
} from "./acl-id.ts";
import type { Logins } from "../login/index.ts";
import { afterOtherWrites } from "./after-other-writes.ts";
import { cacheKeyOf, queryHandler } from "./blocking-query.ts";
import { requireIndex } from "./check-and-set.ts";
import { markSecrets, markWriterOf } from "./deleted-secrets.ts";
import { aclOf, valueOf, type EndpointContext, type Handlers } from "./handler.ts";

const AUTH_METHOD_RESULT = {
  index: (indexes: IndexView): number => indexes.index(indexRow.aclAuthMethods),
};
const BINDING_RULE_RESULT = {
  index: (indexes: IndexView): number => indexes.index(indexRow.aclBindingRules),
};

export const aclAuthMethodHandlers: Handlers<"ACL.AuthMethod"> & Handlers<"ACL.BindingRule"> = {
  "ACL.AuthMethodRead": queryHandler(({ AuthMethodName }) => ({
    cacheKey: cacheKeyOf("ACL.AuthMethodRead", AuthMethodName),
    evaluate: ({ acl }) => ({ AuthMethod: acl.authMethod(AuthMethodName) ?? null }),
    ...AUTH_METHOD_RESULT,
  })),
  "ACL.AuthMethodList": queryHandler(() => ({
    cacheKey: cacheKeyOf("ACL.AuthMethodList"),
    evaluate: ({ acl }) => ({ AuthMethods: acl.authMethods().map(stubOf) }),
    ...AUTH_METHOD_RESULT,
  })),
  "ACL.AuthMethodSet": async (context, { AuthMethod: given, isConditional }) => {
    const logins = await aclOf(context).logins();
    const Type = given.Type || (context.store.view().acl.authMethod(given.Name)?.Type ?? "");
    const method = { ...given, Type };
    checkAuthMethod(context, method, logins);
    const fault = await logins.findFault(method);
    if (fault !== undefined) throw refused(`Invalid Auth Method: ${fault}`);
    // The queue starts only here, so that a slow provider delays no other write.
    return afterOtherWrites(context, `acl method ${method.Name.toLowerCase()}`, async () => {
      const stored = () => context.store.view().acl.authMethod(method.Name);
      if (isConditional) requireIndex("auth method", stored(), method);
      // Another request may have created the auth method while its provider responded.
      checkAuthMethod(context, method, logins);
      valueOf(await context.apply(aclCommand.setAuthMethod(method)));
      return stored() ?? method;
    });
  },
  "ACL.AuthMethodDelete": async (context, { AuthMethodName }) => {
    const method = context.store.view().acl.authMethod(AuthMethodName);
    if (method === undefined) throw missingRecord("auth method");
    const name = method.Name.toLowerCase();
    const tokens = context.store.view().acl.tokensOfMethod(name);
    await markSecrets(markWriterOf(context), tokens);
    // Delete the tokens first, so that the request can be repeated if the second command fails.
    await deleteOldTokens(context, method, tokens);
    const remove = () => context.apply(aclCommand.deleteAuthMethods(AuthMethodName));
    valueOf(await afterOtherWrites(context, `acl method ${name}`, remove));
    return true;
  },

  "ACL.BindingRuleRead": queryHandler(({ BindingRuleID }) => {
    requireLookupId(BindingRuleID, "binding rule");
    return {
      cacheKey: cacheKeyOf("ACL.BindingRuleRead", BindingRuleID),
      evaluate: ({ acl }) => ({ BindingRule: acl.bindingRule(BindingRuleID) ?? null }),
      ...BINDING_RULE_RESULT,
    };
  }),
  "ACL.BindingRuleList": queryHandler(({ AuthMethod }) => ({
    cacheKey: cacheKeyOf("ACL.BindingRuleList", AuthMethod),
    evaluate: ({ acl }) => ({ BindingRules: acl.bindingRules(AuthMethod) }),
    ...BINDING_RULE_RESULT,
  })),
  "ACL.BindingRuleSet": async (context, { BindingRule: given }) => {
    const logins = await aclOf(context).logins();
    const { acl } = context.store.view();
    const checked = checkedBindingRule(context, given, logins);
    const ID = checked.ID || newId(context, (id) => acl.bindingRule(id) !== undefined);
    const rule = { ...checked, ID };
    valueOf(await context.apply(aclCommand.setBindingRule(rule)));
    return context.store.view().acl.bindingRule(ID) ?? rule;
  },
  "ACL.BindingRuleDelete": async (context, { BindingRuleID }) => {
    requireLookupId(BindingRuleID, "binding rule");
    if (context.store.view().acl.bindingRule(BindingRuleID) === undefined) {
      throw missingRecord("binding rule");
    }
    valueOf(await context.apply(aclCommand.deleteBindingRules(BindingRuleID)));
    return true;
  },
};

/**
 * Deletes tokens that were created while the auth method had another `TokenLocality`: the log
 * command deletes only those with its current one. A secondary datacenter keeps the global tokens,
 * which belong to an auth method of the primary one.
 */
async function deleteOldTokens(
  context: EndpointContext,
  { TokenLocality }: AclAuthMethod,
  tokens: readonly AclToken[],
): Promise<void> {
  const isOldLocal = TokenLocality === "global";
  if (!isOldLocal && !aclOf(context).tokens.isPrimary) return;
  const old = tokens
    .filter(({ Local }) => Local === isOldLocal)
    .map(({ AccessorID }) => AccessorID);
  if (old.length > 0) valueOf(await context.apply(aclCommand.deleteTokens(...old)));
}

function stubOf(method: AclAuthMethod): AclAuthMethodListStub {
  const {
    Name,
    Type,
    DisplayName,
    Description,
    MaxTokenTTL,
    TokenLocality,
    CreateIndex,
    ModifyIndex,
  } = method;
  return {
    Name,
    Type,
    DisplayName,
    Description,
    MaxTokenTTL,
    TokenLocality,
    CreateIndex,
    ModifyIndex,
  };
}

const METHOD_NAME = /^[A-Za-z0-9\-_]{1,128}$/;

/** Checks everything but the settings that depend on the type. */
function checkAuthMethod(context: EndpointContext, method: AclAuthMethod, logins: Logins): void {
  const fault = (text: string): Error => refused(`Invalid Auth Method: ${text}`);
  const { Name, Type, MaxTokenTTL, TokenLocality } = method;
  if (Name === "") throw fault("no Name is set");
  if (!METHOD_NAME.test(Name)) {
    throw fault(`invalid Name. ${NAME_RULE}`);
  }
  const known = context.store.view().acl.authMethod(Name);
  if (known !== undefined && known.Type !== Type) {
    throw refused("the Type field of an Auth Method is immutable");
  }
  const typeFault = logins.typeFault(Type);
  if (typeFault !== undefined) throw fault(typeFault);
  if (MaxTokenTTL !== 0 && MaxTokenTTL < MINUTE) {
    throw refused(`MaxTokenTTL ${formatDuration(MaxTokenTTL)} cannot be less than 1m0s`);
  }
  if (!["", "local", "global"].includes(TokenLocality)) {
    throw fault("TokenLocality should be one of 'local' or 'global'");
  }
  if (TokenLocality === "global" && !aclOf(context).tokens.isPrimary) {
    throw fault("TokenLocality 'global' can only be used in the primary datacenter");
  }
}

/**
 * Checks a binding rule before it is written.
 *
 * @param deleted stands for the stored rule if there is none with the ID
 * @returns the rule with the fields that an update may omit
 */
export function checkedBindingRule(
  context: EndpointContext,
  given: AclBindingRule,
  logins: Logins,
  deleted?: AclBindingRule,
): AclBindingRule {
  const { acl } = context.store.view();
  if (given.ID !== "" && validateUuid(given.ID) !== undefined) {
    throw refused("Binding Rule ID invalid UUID");
  }
  const known = given.ID === "" ? undefined : (acl.bindingRule(given.ID) ?? deleted);
  if (given.ID !== "" && known === undefined) throw refused(`cannot find binding rule ${given.ID}`);
  const rule = { ...given, AuthMethod: given.AuthMethod || (known?.AuthMethod ?? "") };
  const { AuthMethod } = rule;
  if (known !== undefined && AuthMethod !== known.AuthMethod) {
    throw refused("the AuthMethod field of an Binding Rule is immutable");
  }
  if (AuthMethod === "") throw refused("Invalid Binding Rule: no AuthMethod is set");
  const method = acl.authMethod(AuthMethod);
  if (method === undefined) {
    throw refused(`cannot find auth method with name ${goQuote(AuthMethod)}`);
  }
  const fault = logins.bindingRuleFault(rule, method);
  if (fault !== undefined) throw refused(fault);
  if (rule.BindType.endsWith("policy")) {
    requireTemplateSupport(context, `Binding rules of the type ${rule.BindType}`);
  }
  return rule;
}
