/** ACL.Policy*: policies, which contain rules. */
import { parsePolicy, requireShortRules, requireUncutRules } from "../../acl/index.ts";
import { refused } from "../../errors/index.ts";
import {
  BUILT_IN_POLICIES,
  policyHash,
  type AclPolicy,
  type AclPolicyListStub,
} from "../../model/index.ts";
import { findIgnoredDenials } from "../../status/index.ts";
import { aclCommand, indexRow, type IndexView } from "../state/index.ts";
import { withLowerCaseDatacenters } from "./acl-datacenters.ts";
import { findUpdated, newId, missingRecord, requireLookupId, type RecordLookup } from "./acl-id.ts";
import { findAll, policyLookup } from "./acl-links.ts";
import { cacheKeyOf, queryHandler } from "./blocking-query.ts";
import { valueOf, type Handlers } from "./handler.ts";

const POLICY_RESULT = {
  index: (indexes: IndexView): number => indexes.index(indexRow.aclPolicies),
};

export const aclPolicyHandlers: Omit<Handlers<"ACL.Policy">, "ACL.PolicyResolve"> = {
  "ACL.PolicyRead": queryHandler(({ PolicyID, PolicyName }) => {
    if (PolicyID !== "") requireLookupId(PolicyID, "policy");
    return {
      cacheKey: cacheKeyOf("ACL.PolicyRead", PolicyID, PolicyName),
      evaluate: ({ acl }) => ({
        Policy: (PolicyID === "" ? acl.policyByName(PolicyName) : acl.policy(PolicyID)) ?? null,
      }),
      ...POLICY_RESULT,
    };
  }),
  "ACL.PolicyList": queryHandler(() => ({
    cacheKey: cacheKeyOf("ACL.PolicyList"),
    evaluate: ({ acl }) => ({ Policies: acl.policies().map(stubOf) }),
    ...POLICY_RESULT,
  })),
  "ACL.PolicyBatchRead": queryHandler(({ PolicyIDs }) => ({
    cacheKey: cacheKeyOf("ACL.PolicyBatchRead", JSON.stringify(PolicyIDs)),
    evaluate: ({ acl }) => ({ Policies: findAll(PolicyIDs, (id) => acl.policy(id)) }),
    ...POLICY_RESULT,
  })),
  "ACL.PolicySet": async (context, { Policy: given }) => {
    const { acl } = context.store.view();
    const known = checkPolicy(given, policyLookup(acl));
    // These checks are not in `checkPolicy`, because an undo must be able to restore any rules.
    requireUncutRules(given.Rules, known?.Rules);
    if (given.Rules !== known?.Rules) requireNoIgnoredDenial(given.Rules);
    const ID = known?.ID ?? newId(context, (id) => acl.policy(id) !== undefined);
    const policy = { ...withLowerCaseDatacenters(given, known), ID, Syntax: 0 };
    valueOf(await context.apply(aclCommand.setPolicy({ ...policy, Hash: policyHash(policy) })));
    return context.store.view().acl.policy(ID) ?? policy;
  },
  "ACL.PolicyDelete": async (context, { PolicyID }) => {
    requireLookupId(PolicyID, "policy");
    const policy = context.store.view().acl.policy(PolicyID);
    if (policy === undefined) throw missingRecord("policy");
    const name = BUILT_IN_POLICIES.get(policy.ID);
    if (name !== undefined) {
      throw refused(`Delete operation not permitted on the builtin ${name} policy`);
    }
    valueOf(await context.apply(aclCommand.deletePolicies(policy.ID)));
    return policy.Name;
  },
};

function requireNoIgnoredDenial(rules: string): void {
  const [fault] = findIgnoredDenials(rules);
  if (fault === undefined) return;
  throw refused(`A deny rule would be ignored. Fix or remove line ${fault.line}: ${fault.text}`);
}

const stubOf = (policy: AclPolicy): AclPolicyListStub => {
  const { ID, Name, Description, Datacenters, Hash, CreateIndex, ModifyIndex } = policy;
  return { ID, Name, Description, Datacenters, Hash, CreateIndex, ModifyIndex };
};

/**
 * Checks a policy before it is written.
 *
 * @returns the policy to update, or undefined for a new one
 */
export function checkPolicy(
  policy: AclPolicy,
  lookup: RecordLookup<AclPolicy>,
): AclPolicy | undefined {
  const known = findUpdated(policy, "Policy", lookup);
  const name = BUILT_IN_POLICIES.get(policy.ID);
  if (name !== undefined && (policy.Datacenters ?? []).length > 0) {
    throw refused(`Changing the Datacenters of the ${name} policy is not permitted`);
  }
  if (name !== undefined && policy.Rules !== known?.Rules) {
    throw refused(`Changing the Rules for the builtin ${name} policy is not permitted`);
  }
  requireShortRules(policy.Rules.length);
  parsePolicy(policy.Rules);
  return known;
}
