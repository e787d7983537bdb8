/** A token with the content of its policies and roles, for `rollcall acl token read -expanded`. */
import {
  formatRule,
  nodeIdentityPolicy,
  serviceIdentityPolicy,
  templatedPolicy,
  TEMPLATES,
  type NamedPolicy,
} from "../../acl/index.ts";
import {
  AclRole,
  jsonEncoder,
  list,
  struct,
  text,
  type AclLink,
  type Static,
} from "../../model/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import { Failure, prefixErrors } from "../base/command.ts";
import {
  formatNodeIdentity,
  formatServiceIdentity,
  formatTemplatedPolicy,
  type PermissionLinks,
} from "./permission-links.ts";
import { Policy } from "./policy-kind.ts";
import { formatTokenHead, Token } from "./token-kind.ts";

/**
 * A token with its policies and roles, in the order in which -format=json prints the fields.
 * `ExpandedPolicies` includes the policies of the roles.
 */
const ExpandedToken = struct("ACLTokenExpanded", {
  ExpandedPolicies: list(Policy),
  ExpandedRoles: list(AclRole),
  NamespaceDefaultPolicyIDs: list(text()),
  NamespaceDefaultRoleIDs: list(text()),
  AgentACLDefaultPolicy: text(),
  AgentACLDownPolicy: text(),
  ResolvedByAgent: text(),
  ...Token.properties,
});
type ExpandedToken = Static<typeof ExpandedToken>;
export const expandedTokenToJson = jsonEncoder(ExpandedToken, "pretty");

/**
 * Reads a token together with its policies and roles.
 *
 * @throws {Failure}
 */
export async function readExpandedToken(api: ApiClient, id: string): Promise<ExpandedToken> {
  const reading = api.call("GET /v1/acl/token/:accessor?expanded=true", { path: id });
  const token = await prefixErrors(`Error reading token "${id}"`, reading);
  if (token.ResolvedByAgent !== "") return token;
  throw new Failure("-expanded requires an agent running Rollcall, or Consul 1.12 or later");
}

export function formatExpandedToken(token: ExpandedToken, withMetadata: boolean): string {
  const policies = token.ExpandedPolicies ?? [];
  const roles = token.ExpandedRoles ?? [];
  return [
    ...formatTokenHead(token, withMetadata),
    ...formatPermissions(token, policies),
    ...(roles.length === 0 ? [] : ["Roles:"]),
    ...roles.flatMap((role) =>
      tabbed([
        `Role Name: ${role.Name}`,
        ...tabbed([
          `ID: ${role.ID}`,
          `Description: ${role.Description}`,
          ...formatPermissions(role, policies),
        ]),
      ]),
    ),
    "=== End of Authorizer Layer 0: Token ===",
    "=== Start of Authorizer Layer 2: Agent Configuration Defaults (Inherited) ===",
    "Description: Settings from the agent that resolved the token. Other agents may be " +
      "configured differently.",
    `Resolved By Agent: "${token.ResolvedByAgent}"`,
    "",
    `Default Policy: ${token.AgentACLDefaultPolicy}`,
    "\tDescription: Applies if no rule above matches (acl.default_policy).",
    "",
    `Down Policy: ${token.AgentACLDownPolicy}`,
    "\tDescription: Applies when the token cannot be read from the servers (acl.down_policy).",
    "",
    "",
  ].join("\n");
}

const tabbed = (lines: readonly string[]): readonly string[] =>
  lines.map((line) => (line === "" ? "" : `\t${line}`));

/**
 * Returns the lines that describe the policies and identities of a token or role. Each of them ends
 * with an empty line.
 */
function formatPermissions(
  links: Omit<PermissionLinks, "Roles">,
  policies: readonly Policy[],
): readonly string[] {
  const withRules = (title: string, details: readonly string[], rules: string) => [
    title,
    ...tabbed([...details, "Rules:", ...tabbed(rules.trim().split("\n"))]),
    "",
  ];
  const policyLines = ({ ID }: AclLink): readonly string[] => {
    const policy = policies.find((one) => one.ID === ID);
    const details = [`ID: ${ID}`, `Description: ${policy?.Description ?? ""}`];
    return withRules(`Policy Name: ${policy?.Name ?? ""}`, details, policy?.Rules ?? "");
  };

  const sections: readonly [title: string, items: readonly string[]][] = [
    ["Policies", (links.Policies ?? []).flatMap(policyLines)],
    [
      "Service Identities",
      (links.ServiceIdentities ?? []).flatMap((identity) =>
        withRules(
          `Name: ${formatServiceIdentity(identity)}`,
          [`Description: synthetic policy for service identity "${identity.ServiceName}"`],
          rulesOf(serviceIdentityPolicy(identity.ServiceName)),
        ),
      ),
    ],
    [
      "Node Identities",
      (links.NodeIdentities ?? []).flatMap((identity) =>
        withRules(
          `Name: ${formatNodeIdentity(identity)}`,
          [`Description: synthetic policy for node identity "${identity.NodeName}"`],
          rulesOf(nodeIdentityPolicy(identity.NodeName)),
        ),
      ),
    ],
    [
      "Templated Policies",
      (links.TemplatedPolicies ?? []).flatMap((policy) => {
        const { TemplateName, TemplateVariables } = policy;
        const rules = TEMPLATES.has(TemplateName)
          ? rulesOf(templatedPolicy(TemplateName, TemplateVariables.Name))
          : "";
        return withRules(formatTemplatedPolicy(policy), [], rules);
      }),
    ],
  ];

  return sections
    .filter(([, items]) => items.length > 0)
    .flatMap(([title, items]) => [`${title}:`, ...tabbed(items)]);
}

const rulesOf = ({ rules }: NamedPolicy): string =>
  rules.rules
    .map((rule) => formatRule(rule).replace(/ \{ (policy.*) \}$/, " {\n\t$1\n}"))
    .join("\n");
