/**
 * Policies that Consul computes: full access, and the rules of identities and templated policies.
 */
import { refused } from "../errors/index.ts";
import { GLOBAL_MANAGEMENT_ID } from "../model/index.ts";
import { createAuthorizer, type Authorizer, type NamedPolicy } from "./authorizer.ts";
import {
  type ClusterResource,
  type NamedResource,
  type Rule,
  type RuleLevel,
} from "./policy-rules.ts";

const clusterRule = (resource: ClusterResource, level: RuleLevel): Rule => ({ resource, level });
const exact = (resource: NamedResource, name: string, level: RuleLevel): Rule => ({
  resource,
  match: "exact",
  name,
  level,
});
const all = (resource: NamedResource, level: RuleLevel): Rule => ({
  resource,
  match: "prefix",
  name: "",
  level,
});

/** Returns the rules of `global-management` or `builtin/global-read-only`, in Consul's order. */
export const globalRules = (level: "read" | "write"): readonly Rule[] => [
  clusterRule("acl", level),
  all("agent", level),
  all("event", level),
  all("key", level),
  clusterRule("keyring", level),
  all("node", level),
  clusterRule("operator", level),
  clusterRule("mesh", level),
  clusterRule("peering", level),
  all("query", level),
  { resource: "service", match: "prefix", name: "", level, intentions: level },
  all("session", level),
];

/** Allows everything, including access to ACLs. */
export const MANAGE_ALL: Authorizer = createAuthorizer(
  [{ id: GLOBAL_MANAGEMENT_ID, name: "global-management", rules: { rules: globalRules("write") } }],
  "deny",
);
/** Allows everything except access to ACLs, like `default_policy = "allow"` without rules. */
export const ALLOW_ALL: Authorizer = createAuthorizer([], "allow");
export const DENY_ALL: Authorizer = createAuthorizer([], "deny");

const serviceRules = (name: string): readonly Rule[] => [
  exact("service", name, "write"),
  exact("service", `${name}-sidecar-proxy`, "write"),
  all("service", "read"),
  all("node", "read"),
];
const nodeRules = (name: string): readonly Rule[] => [
  exact("node", name, "write"),
  all("service", "read"),
];

export function serviceIdentityPolicy(service: string): NamedPolicy {
  return policyOf(`service identity "${service}"`, serviceRules(service));
}

export function nodeIdentityPolicy(node: string): NamedPolicy {
  return policyOf(`node identity "${node}"`, nodeRules(node));
}

interface Template {
  readonly needsName: boolean;
  readonly rules: (name: string) => readonly Rule[];
}

const nomadClient: readonly Rule[] = [
  all("agent", "read"),
  all("node", "read"),
  all("service", "write"),
];

export const TEMPLATES: ReadonlyMap<string, Template> = new Map<string, Template>([
  ["builtin/service", { needsName: true, rules: serviceRules }],
  ["builtin/node", { needsName: true, rules: nodeRules }],
  [
    "builtin/dns",
    {
      needsName: false,
      rules: () => [all("node", "read"), all("service", "read"), all("query", "read")],
    },
  ],
  [
    "builtin/api-gateway",
    {
      needsName: false,
      rules: (name) => [
        clusterRule("mesh", "read"),
        all("node", "read"),
        all("service", "read"),
        ...(name === "" ? [] : [exact("service", name, "write")]),
      ],
    },
  ],
  ["builtin/nomad-client", { needsName: false, rules: () => nomadClient }],
  [
    "builtin/nomad-server",
    { needsName: false, rules: () => [clusterRule("acl", "write"), ...nomadClient] },
  ],
]);

/**
 * Returns the policy that a template, such as `builtin/service`, yields for a name.
 *
 * @throws {RollcallError} `request/refused` for an unknown template, or a missing name
 */
export function templatedPolicy(template: string, name = ""): NamedPolicy {
  const known = TEMPLATES.get(template);
  if (known === undefined) throw refused(`no such ACL templated policy with Name "${template}"`);
  if (known.needsName && name === "") {
    throw refused(`templated policy "${template}" requires the Name variable`);
  }
  const title = name === "" ? template : `${template} "${name}"`;
  return policyOf(`templated policy ${title}`, known.rules(name));
}

const policyOf = (name: string, rules: readonly Rule[]): NamedPolicy => ({
  id: name,
  name,
  rules: { rules },
});
