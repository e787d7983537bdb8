/**
 * Finds the parts of a policy's rules that are invalid, have no effect, or are risky. The servers
 * report a line only for syntax errors, and silently ignore words that they don't know.
 */
import { classifyError } from "../errors/index.ts";
import { similarNames } from "./similar-names.ts";
import { parseSettings, type Setting, type Token } from "./rule-settings.ts";

export interface RuleFault {
  readonly line: number;
  /** The offsets of the faulty word, if they are known. */
  readonly range?: Token["range"];
  readonly text: string;
  /** Whether the policy cannot be saved. Otherwise the fault is a warning. */
  readonly isRefused: boolean;
}

const CLUSTER_RESOURCES = ["acl", "keyring", "operator", "mesh", "peering"];
const NAMED_RESOURCES = ["agent", "key", "node", "service", "session", "event", "query"].flatMap(
  (name) => [name, `${name}_prefix`],
);
const ENTERPRISE_BLOCK = /^(namespace|partition)(_prefix)?$/;
/** Of two rules for the same name, the one whose level comes later here wins. */
const LEVELS = ["read", "list", "write", "deny"];

const refusal = ({ line, range }: Token, text: string): RuleFault => ({
  line,
  range,
  text,
  isRefused: true,
});
const warning = (token: Token, text: string): RuleFault => ({
  ...refusal(token, text),
  isRefused: false,
});
const wordOf = (token: Token | undefined): string => token?.text.toLowerCase() ?? "";

function suggestion({ text }: Token, words: readonly string[]): string {
  // `key_prfx` contains `key`, but following that suggestion would change what the rule matches.
  const alike = words.filter((word) => Math.abs(word.length - text.length) <= 3);
  const [similar] = [...similarNames(text, alike), ...similarNames(text, words)];
  return similar === undefined ? "" : ` Did you mean ${similar}?`;
}

function faultOfLevel(
  field: Token,
  value: Token | undefined,
  mayList: boolean,
): RuleFault | undefined {
  const valid = mayList ? '"read", "list", "write" or "deny"' : '"read", "write" or "deny"';
  if (value?.isQuoted !== true) {
    return refusal(field, `Set ${field.text} to ${valid}, with the quotes.`);
  }
  if (valid.includes(`"${wordOf(value)}"`)) return undefined;
  return refusal(value, `"${value.text}" is not a valid value for ${field.text}. Use ${valid}.`);
}

const isUnset = (value: Token | undefined): boolean =>
  value !== undefined && value.text === (value.isQuoted ? "" : "null");

function faultOfClusterRule(resource: Token, value: Token | undefined): RuleFault | undefined {
  if (isUnset(value)) return undefined;
  const fault = faultOfLevel(resource, value, false);
  if (fault !== undefined || value === undefined || value.text === wordOf(value)) return fault;
  return warning(
    value,
    `"${value.text}" has no effect on ${resource.text}. Did you mean "${wordOf(value)}"?`,
  );
}

function faultOfUnknownResource(resource: Token): RuleFault {
  const hint = ENTERPRISE_BLOCK.test(wordOf(resource))
    ? " Move its rules to the top level."
    : suggestion(resource, [...NAMED_RESOURCES, ...CLUSTER_RESOURCES]);
  return warning(
    resource,
    `${resource.text} is not a resource, so this rule has no effect.${hint}`,
  );
}

/** @param complete the names of the rules that have a `policy` field */
function faultOf({ keys, value }: Setting, complete: ReadonlySet<Token>): RuleFault | undefined {
  const [resource, name, field] = keys;
  const kind = wordOf(resource);
  if (resource === undefined) return undefined;
  if (CLUSTER_RESOURCES.includes(kind)) {
    return faultOfClusterRule(resource, name ? undefined : value);
  }
  if (!NAMED_RESOURCES.includes(kind)) return faultOfUnknownResource(resource);

  if (field === undefined && value !== undefined) {
    const text = `This rule needs a name, as in ${resource.text} "web" { policy = "read" }.`;
    return (wordOf(name) === "policy" ? warning : refusal)(resource, text);
  }
  if (name === undefined) return undefined;
  if (!complete.has(name)) return refusal(name, 'This rule needs a field such as policy = "read".');
  if (field === undefined) return undefined;

  const fields = kind.startsWith("service") ? ["policy", "intentions"] : ["policy"];
  if (!fields.includes(wordOf(field))) {
    const text = `${field.text} is not a field of ${resource.text}, so it has no effect.`;
    return warning(field, text + suggestion(field, fields));
  }
  if (wordOf(field) === "intentions" && isUnset(value)) return undefined;
  return faultOfLevel(field, value, kind.startsWith("key"));
}

/** The `policy` field of a rule such as `key "a" { policy = "read" }`. */
interface Grant {
  /** The resource in lower case, such as `key_prefix`. */
  readonly kind: string;
  readonly name: Token;
  readonly level: Token;
}

const grantsOf = (settings: readonly Setting[]): readonly Grant[] =>
  settings.flatMap(({ keys: [resource, name, field], value: level }) => {
    const kind = wordOf(resource);
    const isGrant = NAMED_RESOURCES.includes(kind) && wordOf(field) === "policy";
    return isGrant && name && level ? [{ kind, name, level }] : [];
  });

/** Finds the levels that lose to a later value of their field, or to a rule for the same name. */
function findOverridden(settings: readonly Setting[]): readonly RuleFault[] {
  const winners = new Map<Token, Token>();
  const latest = new Map<string, Token>();
  for (const { keys, value, blockAt } of settings.toReversed()) {
    if (value === undefined) continue;
    const field = `${blockAt} ${keys.map(wordOf).join(" ")}`;
    const later = latest.get(field);
    if (later === undefined) latest.set(field, value);
    else winners.set(value, later);
  }

  const rankOf = ({ level }: Grant): number => LEVELS.indexOf(wordOf(level));
  const grants = grantsOf(settings).filter(({ level }) => !winners.has(level));
  const strongest = new Map<string, Token>();
  for (const { kind, name, level } of grants.toSorted((a, b) => rankOf(b) - rankOf(a))) {
    const stronger = strongest.get(`${kind} ${name.text}`);
    if (stronger === undefined) strongest.set(`${kind} ${name.text}`, level);
    else winners.set(level, stronger);
  }

  return [...winners]
    .filter(([loser, winner]) => wordOf(loser) !== wordOf(winner))
    .map(([loser, { text, line }]) =>
      warning(
        loser,
        `"${loser.text}" has no effect because "${text}" on line ${line} overrides it.`,
      ),
    );
}

/** Returns one fault for each word that the servers refuse or ignore, in the order of the text. */
export function findRuleFaults(rules: string): readonly RuleFault[] {
  const { settings } = parseSettings(rules);
  const complete = new Set(grantsOf(settings).map(({ name }) => name));
  const faults = settings.flatMap((setting) => faultOf(setting, complete) ?? []);

  // An overridden value is never validated, so its warning replaces a refusal.
  const byWord = new Map([...faults, ...findOverridden(settings)].map((one) => [one.range, one]));
  return [...byWord.values()].toSorted((a, b) => (a.range?.[0] ?? 0) - (b.range?.[0] ?? 0));
}

const prefixRuleOf = ({ kind, name }: Grant): string =>
  `${kind.replace("_prefix", "")}_prefix "${name.text.replace(/\*.*/s, "")}"`;

/** Warns about a name that looks like a pattern, but matches only itself. */
function faultOfName(grant: Grant): RuleFault | undefined {
  const { kind, name } = grant;
  const prefixRule = prefixRuleOf(grant);
  if (name.text.includes("*")) {
    return warning(name, `* is not a wildcard in rules. Did you mean ${prefixRule}?`);
  }
  if (!kind.endsWith("_prefix") && /(^|\/)$/.test(name.text)) {
    return warning(name, `This rule matches only the exact name. Did you mean ${prefixRule}?`);
  }
  return undefined;
}

function riskOf({ kind, name, level }: Grant): RuleFault | undefined {
  if (name.text !== "" || wordOf(level) !== "write") return undefined;
  const resource = kind.replace("_prefix", "");
  return warning(
    level,
    `An empty prefix grants write access to every ${resource} that no other rule matches.`,
  );
}

/**
 * Returns the parts of a stored policy that have no effect, including rules that try to deny a
 * pattern such as `secret/*`.
 */
export function findIneffectiveRules(rules: string): readonly RuleFault[] {
  const { settings, stoppedAt } = parseSettings(rules);
  if (stoppedAt !== undefined) {
    return [warning(stoppedAt, "Rules with this syntax cannot be checked for typos.")];
  }

  const denials = grantsOf(settings).filter(({ level }) => wordOf(level) === "deny");
  return [
    ...findRuleFaults(rules).filter(({ isRefused }) => !isRefused),
    ...denials.flatMap((grant) => faultOfName(grant) ?? []),
  ];
}

const isDenial = ({ value }: Setting): boolean => wordOf(value) === "deny";

function ignoredDenialsIn(settings: readonly Setting[]): readonly RuleFault[] {
  const complete = new Set(grantsOf(settings).map(({ name }) => name));
  const denials = settings.filter(isDenial);
  const levels = new Set(denials.map(({ value }) => value?.range));
  return [
    ...denials.flatMap((setting) => faultOf(setting, complete) ?? []),
    ...findOverridden(settings).filter(({ range }) => levels.has(range)),
  ].filter(({ isRefused }) => !isRefused);
}

/** Whether a rule is about something that exists only in other editions or versions of Consul. */
function isAboutNothing({ keys: [resource, name] }: Setting): boolean {
  if (ENTERPRISE_BLOCK.test(wordOf(resource))) return !"default".startsWith(wordOf(name));
  return /^identity(_prefix)?$/.test(wordOf(resource));
}

/**
 * Returns the deny rules that are ignored, and so can leave access open. The servers refuse them in
 * new rules.
 */
export function findIgnoredDenials(rules: string): readonly RuleFault[] {
  if (!/deny/i.test(rules)) return [];
  return ignoredDenialsIn(parseSettings(rules).settings.filter((one) => !isAboutNothing(one)));
}

/**
 * Returns the deny rules that deny nothing, or only a name that looks like a pattern. The command
 * line and the web UI refuse them. A policy that also has the prefix rule for such a name is taken
 * at its word.
 */
export function findIneffectiveDenials(rules: string): readonly RuleFault[] {
  const { settings } = parseSettings(rules);
  const prefixRules = new Set(grantsOf(settings).map(({ kind, name }) => `${kind} "${name.text}"`));
  const faults = [
    ...ignoredDenialsIn(settings),
    ...grantsOf(settings.filter(isDenial))
      .filter((grant) => !prefixRules.has(prefixRuleOf(grant)))
      .flatMap((grant) => faultOfName(grant) ?? []),
  ];
  return [...new Map(faults.map((one) => [one.range, { ...one, isRefused: true }])).values()];
}

/** Returns warnings about valid rules that probably grant more or less than their author wants. */
export function findRuleRisks(rules: string): readonly RuleFault[] {
  const { settings, stoppedAt } = parseSettings(rules);
  if (stoppedAt !== undefined) {
    return [warning(stoppedAt, "The rules cannot be checked. Look for a missing quote or brace.")];
  }

  const grants = grantsOf(settings);
  const risks = grants.flatMap((grant) => faultOfName(grant) ?? riskOf(grant) ?? []);

  const lookup = grants.find(
    ({ kind, level }) => kind.startsWith("service") && wordOf(level) === "read",
  );
  const seesNodes = grants.some(
    ({ kind, level }) => kind.startsWith("node") && wordOf(level) !== "deny",
  );
  if (lookup === undefined || seesNodes) return risks;

  const text =
    'Service lookups return nothing without read access to nodes. Add node_prefix "" { policy = "read" }, unless another policy grants it.';
  return [...risks, warning(lookup.level, text)];
}

/** Returns the fault for an error text of the servers that has a position. */
export function faultOfRefusal(message: string): RuleFault | undefined {
  const { ruleFault } = classifyError(message);
  return ruleFault && { ...ruleFault, isRefused: true };
}
