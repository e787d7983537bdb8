/** Random ACL policies, as texts in HCL or JSON. */
import { formatRule, type Rule } from "../../../src/acl/index.ts";
import type { SimRandom } from "../../../src/platform/sim/index.ts";

/** The resources whose rules have names. */
export const NAMED = ["agent", "key", "node", "service", "session", "event", "query"] as const;
export const CLUSTER = ["acl", "keyring", "operator"] as const;
export type NamedResource = (typeof NAMED)[number];

export const oneOf = <T>(chance: SimRandom, items: readonly T[]): T =>
  items[chance.between(0, items.length - 1)] as T;

export interface PolicyOptions {
  /** Each policy has rules for few resources, so that many rules compete. */
  readonly resources: readonly NamedResource[];
  /** The names and prefixes in the rules for a resource. */
  readonly namesOf: (resource: NamedResource) => readonly string[];
}

function randomRule(chance: SimRandom, { resources, namesOf }: PolicyOptions): Rule {
  const levels = ["deny", "read", "write"] as const;
  if (chance.between(0, 9) === 0) {
    return { resource: oneOf(chance, CLUSTER), level: oneOf(chance, levels) };
  }
  const resource = oneOf(chance, resources);
  const rule = {
    resource,
    match: oneOf(chance, ["exact", "prefix"] as const),
    name: oneOf(chance, namesOf(resource)),
    level: oneOf(chance, resource === "key" ? [...levels, "list" as const] : levels),
  };
  const hasIntentions = resource === "service" && chance.between(0, 1) === 1;
  return hasIntentions ? { ...rule, intentions: oneOf(chance, levels) } : rule;
}

/** Consul accepts JSON too. Repeated keys are repeated rules. */
function asJson(rule: Rule): string {
  if (!("name" in rule)) return `"${rule.resource}": "${rule.level}"`;
  const { resource, match, name, level: policy, intentions } = rule;
  const keyword = match === "prefix" ? `${resource}_prefix` : resource;
  return `"${keyword}": ${JSON.stringify({ [name]: { policy, intentions } })}`;
}

/** Returns the text of a policy with up to six rules. */
export function randomPolicy(chance: SimRandom, options: PolicyOptions): string {
  const rules = Array.from({ length: chance.between(0, 6) }, () => randomRule(chance, options));
  return chance.between(0, 3) === 0
    ? `{${rules.map(asJson).join(",")}}`
    : rules.map(formatRule).join("\n");
}
