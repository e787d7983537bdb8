/**
 * Parses the rules of a policy, in HCL or JSON, with Consul's error texts.
 *
 * Like Consul, ignores upper and lower case, and unknown resources and fields. So a misspelled rule
 * has no effect, nor has `identity`, which applies only to the experimental catalog of Consul 1.17.
 * Unlike Consul:
 *
 * - `DENY` acts like `deny`. In Consul, another rule for the same name overrides a level that is in
 *   upper case.
 * - `acl { }` is refused. In Consul it closes the connection.
 */
import { refused, RollcallError } from "../errors/index.ts";
import { parseStoredHcl, type MapValue, type Value } from "../encoding/hcl/index.ts";
import { goQuote } from "../encoding/go/index.ts";
import { LimitError, LIMITS } from "../limits/index.ts";
import {
  CLUSTER_RESOURCES,
  NAMED_RESOURCES,
  type ClusterResource,
  type NamedResource,
  type PolicyRules,
  type Rule,
  type RuleLevel,
} from "./policy-rules.ts";

/**
 * The syntax of a policy. In the legacy syntax, which only legacy tokens use, `key "a"` is a rule
 * for the prefix "a".
 */
export type RuleSyntax = "current" | "legacy";

/** How to read the rules of a resource, and how Consul's error texts show them. */
interface Block {
  readonly keyword: string;
  readonly resource: NamedResource;
  readonly match: "exact" | "prefix";
}
/** A rule whose levels have not been checked yet. */
interface RawRule {
  readonly block: Block;
  readonly name: string;
  readonly policy: string;
  readonly intentions: string;
}

const ENTERPRISE = ", EnterpriseRule:acl.EnterpriseRule{}";
const GO_STRUCTS: Readonly<Record<NamedResource, { type: string; name: string; end: string }>> = {
  agent: { type: "AgentRule", name: "Node", end: "" },
  key: { type: "KeyRule", name: "Prefix", end: ENTERPRISE },
  node: { type: "NodeRule", name: "Name", end: ENTERPRISE },
  service: { type: "ServiceRule", name: "Name", end: ENTERPRISE },
  session: { type: "SessionRule", name: "Node", end: "" },
  event: { type: "EventRule", name: "Event", end: "" },
  query: { type: "PreparedQueryRule", name: "Prefix", end: "" },
};

const BLOCKS: Readonly<Record<RuleSyntax, readonly Block[]>> = {
  current: NAMED_RESOURCES.flatMap((resource): Block[] => [
    { keyword: resource, resource, match: "exact" },
    { keyword: `${resource}_prefix`, resource, match: "prefix" },
  ]),
  legacy: NAMED_RESOURCES.map((resource) => ({ keyword: resource, resource, match: "prefix" })),
};
const CLUSTER: Readonly<Record<RuleSyntax, readonly ClusterResource[]>> = {
  current: CLUSTER_RESOURCES,
  legacy: ["keyring", "operator"],
};

/**
 * Checks the length of ACL rules from a client. Call this before you parse them. Stored rules have
 * no limit, since Consul has none.
 *
 * @throws {LimitError}
 */
export function requireShortRules(lengthChars: number): void {
  const { value } = LIMITS.acl_rules_size;
  if (lengthChars <= value) return;
  const text = `ACL rules are too long (${lengthChars} > ${value} characters); use fewer or shorter policies`;
  throw new LimitError("acl_rules_size", text);
}

/**
 * Parses the rules of an ACL policy.
 *
 * @throws {RollcallError} `request/refused`, with Consul's text. Of several errors, it reports the
 *   same one as Consul: first those of the document, then invalid levels in the order of the
 *   resources
 */
export function parsePolicy(rules: string, syntax: RuleSyntax = "current"): PolicyRules {
  const document = parseDocument(rules);
  const levels = CLUSTER[syntax].map((resource) => ({
    resource,
    level: levelText(document, resource),
  }));
  const namedRules = BLOCKS[syntax].flatMap((block) => rulesOf(document, block));
  const isAcl = ({ resource }: { resource: ClusterResource }): boolean => resource === "acl";
  return {
    rules: [
      ...levels.filter((rule) => isAcl(rule)).flatMap(parseClusterRule),
      ...namedRules.map(parseNamedRule),
      ...levels.filter((rule) => !isAcl(rule)).flatMap(parseClusterRule),
    ],
  };
}

/**
 * Finds the place at which `parsePolicy` stops reading the rules without an error, as it does after
 * a missing comma in JSON. Stored policies keep that meaning, and new rules are refused.
 *
 * @returns `At 3:3: …`; undefined also for rules that `parsePolicy` refuses
 */
export function findCutInRules(rules: string): string | undefined {
  // Servers check all stored policies. Native HCL ends early only at a lone CR or a last `=`.
  if (!/^\s*\{|\r(?!\n)/.test(rules) && !rules.trimEnd().endsWith("=")) return undefined;
  try {
    return parseStoredHcl(rules).fault;
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    return undefined;
  }
}

/**
 * Checks the rules that a client wants to store. Unchanged rules pass, so that the other fields of
 * a stored policy can still be updated.
 *
 * @throws {RollcallError} `request/refused` if a part of the rules would be ignored
 */
export function requireUncutRules(rules: string, stored: string | undefined): void {
  const cut = rules === stored ? undefined : findCutInRules(rules);
  if (cut !== undefined) throw parseFailure(cut);
}

function parseDocument(rules: string): MapValue {
  try {
    return parseStoredHcl(rules).document;
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    throw parseFailure(error.message);
  }
}

/** Returns the last value of all spellings of the key, or an empty text. */
function textOf(map: MapValue, key: string, path: string): string {
  let text = "";
  for (const [name, value] of map.entries) {
    if (name.toLowerCase() !== key) continue;
    if (value.kind === "string") text = value.value;
    else if (value.kind === "int") text = String(value.value);
    else if (value.kind === "null") text = "";
    else throw parseFailure(`${path}: unknown type for string ${goNodeOf(value)}`);
  }
  return text;
}

const levelText = (document: MapValue, resource: ClusterResource): string =>
  textOf(document, resource, `root.${resource}`);

function rulesOf(document: MapValue, block: Block): RawRule[] {
  const rules: RawRule[] = [];
  const { keyword, resource } = block;
  for (const [key, value] of document.entries) {
    if (key.toLowerCase() !== keyword) continue;
    if (value.kind !== "list") throw parseFailure("unknown slice type: *ast.LiteralType");
    for (const item of value.items) {
      const path = `root.${keyword}[${rules.length}]`;
      if (item.kind !== "map") throw notAnObject(item, path);
      if (value.from === "brackets") {
        throw parseFailure(`${path}: ${GO_STRUCTS[resource].name} asked for 'key', impossible`);
      }
      for (const [name, body] of item.entries) {
        for (const fields of bodiesOf(name, body, path)) {
          const policy = textOf(fields, "policy", `${path}.Policy`);
          const intentions =
            resource === "service" ? textOf(fields, "intentions", `${path}.Intentions`) : "";
          rules.push({ block, name, policy, intentions });
        }
      }
    }
  }
  return rules;
}

/**
 * Returns the fields of each rule that a block has for one name. `key { policy = "read" }` has no
 * name. Consul takes the name of the field, so this is a rule for the key "policy".
 */
function bodiesOf(name: string, body: Value, path: string): readonly MapValue[] {
  if (body.kind !== "list") return [{ kind: "map", entries: new Map([[name, body]]) }];
  if (body.from === "brackets") throw notAnObject(body, path);
  return body.items.map((item) => {
    if (item.kind !== "map") throw notAnObject(item, path);
    return item;
  });
}

/**
 * Parses the rule for a resource that has no names, such as `operator`. Ignores a level that is not
 * in lower case, such as `operator = "READ"`, like Consul.
 */
function parseClusterRule(raw: { resource: ClusterResource; level: string }): Rule[] {
  const { resource } = raw;
  if (raw.level === "") return [];
  const level = levelOf(raw.level, resource);
  if (level === undefined) throw refused(`Invalid ${resource} policy: ${goQuote(raw.level)}`);
  return level === raw.level ? [{ resource, level }] : [];
}

function parseNamedRule(raw: RawRule): Rule {
  const { resource, match, keyword } = raw.block;
  const level = levelOf(raw.policy, resource);
  if (level === undefined) throw refused(`Invalid ${keyword} policy: ${goStruct(raw)}`);
  const rule = { resource, match, name: raw.name, level };
  if (raw.intentions === "") return rule;
  const intentions = levelOf(raw.intentions, resource);
  if (intentions === undefined) {
    throw refused(`Invalid ${keyword} intentions policy: ${goStruct(raw)}`);
  }
  return { ...rule, intentions };
}

function levelOf(text: string, resource: ClusterResource | NamedResource): RuleLevel | undefined {
  const level = text.toLowerCase();
  if (level === "read" || level === "write" || level === "deny") return level;
  return level === "list" && resource === "key" ? level : undefined;
}

function goStruct({ block: { resource }, name, policy, intentions }: RawRule): string {
  const { type, name: nameField, end } = GO_STRUCTS[resource];
  const intentionsField = resource === "service" ? `, Intentions:${goQuote(intentions)}` : "";
  const fields = `${nameField}:${goQuote(name)}, Policy:${goQuote(policy)}${intentionsField}`;
  return `&acl.${type}{${fields}${end}}`;
}

/** Returns the name of the type that HCL's parser gives the value. */
function goNodeOf(value: Value): string {
  if (value.kind === "list") return value.from === "blocks" ? "*ast.ObjectList" : "*ast.ListType";
  return value.kind === "map" ? "*ast.ObjectType" : "*ast.LiteralType";
}

function notAnObject(value: Value, path: string): RollcallError {
  return parseFailure(`${path}: not an object type for struct (${goNodeOf(value)})`);
}

const parseFailure = (reason: string): RollcallError =>
  refused(`Failed to parse ACL rules: ${reason}`);
