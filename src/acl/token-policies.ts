/**
 * Collects the policies of a token: its own, and those of its roles, identities and legacy rules.
 */
import { oncePer, type AclPolicy, type AclRole, type AclToken } from "../model/index.ts";
import type { NamedPolicy } from "./authorizer.ts";
import {
  nodeIdentityPolicy,
  serviceIdentityPolicy,
  templatedPolicy,
  TEMPLATES,
} from "./built-in-policies.ts";
import { parsePolicy, requireShortRules } from "./parse-policy.ts";

/** The records that a token can link to. */
export interface PolicyRecords {
  policy(id: string): AclPolicy | undefined;
  role(id: string): AclRole | undefined;
}

/** The length that the rules of an identity or a templated policy count as, in characters. */
const IDENTITY_CHARS = 100;

/**
 * Returns the policies that apply in a datacenter. Links to unknown records are ignored.
 *
 * @throws {LimitError} if their rules are too long together
 */
export function policiesOfToken(
  records: PolicyRecords,
  token: AclToken,
  datacenter: string,
): readonly NamedPolicy[] {
  const roles = (token.Roles ?? []).flatMap(({ ID }) => records.role(ID) ?? []);
  const sources: ReadonlyArray<AclToken | AclRole> = [token, ...roles];
  const named = policyIdsOf(token, roles).flatMap((id) => records.policy(id) ?? []);
  const applies = (Datacenters: readonly string[] | null): boolean =>
    Datacenters === null || Datacenters.length === 0 || Datacenters.includes(datacenter);
  const policies = named.filter((policy) => applies(policy.Datacenters));
  requireLimitedRules(policies, sources);
  return [
    ...policies.map(toNamedPolicy),
    ...sources.flatMap(({ ServiceIdentities, NodeIdentities, TemplatedPolicies }) => [
      ...(ServiceIdentities ?? [])
        .filter((identity) => applies(identity.Datacenters))
        .map(({ ServiceName }) => serviceIdentityPolicy(ServiceName)),
      ...(NodeIdentities ?? [])
        .filter((identity) => identity.Datacenter === datacenter)
        .map(({ NodeName }) => nodeIdentityPolicy(NodeName)),
      ...(TemplatedPolicies ?? [])
        // A template of a later version grants nothing.
        .filter((policy) => applies(policy.Datacenters) && TEMPLATES.has(policy.TemplateName))
        .map(({ TemplateName, TemplateVariables }) =>
          templatedPolicy(TemplateName, TemplateVariables.Name),
        ),
    ]),
    ...(token.Rules === ""
      ? []
      : // Legacy tokens may have no AccessorID, so the SecretID is used.
        [{ id: token.SecretID, name: "legacy", rules: parsePolicy(token.Rules, "legacy") }]),
  ];
}

function requireLimitedRules(
  policies: readonly AclPolicy[],
  sources: ReadonlyArray<AclToken | AclRole>,
): void {
  let chars = 0;
  for (const { Rules } of policies) chars += Rules.length;
  for (const { ServiceIdentities, NodeIdentities, TemplatedPolicies } of sources) {
    for (const identities of [ServiceIdentities, NodeIdentities, TemplatedPolicies]) {
      chars += (identities?.length ?? 0) * IDENTITY_CHARS;
    }
  }
  requireShortRules(chars);
}

/** Returns the IDs of the policies that a token and its roles link to, without duplicates. */
export function policyIdsOf(token: AclToken, roles: readonly AclRole[]): readonly string[] {
  const links = [token, ...roles].flatMap(({ Policies }) => Policies ?? []);
  return [...new Set(links.map(({ ID }) => ID))];
}

const toNamedPolicy = oncePer(({ ID, Name, Rules, Syntax }: AclPolicy): NamedPolicy => {
  const rules = parsePolicy(Rules, Syntax === 1 ? "legacy" : "current");
  return { id: ID, name: Name, rules, text: Rules };
});
