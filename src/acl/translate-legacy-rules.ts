/** Translates the rules of legacy tokens, for `rules/translate`. */
import { refused, RollcallError } from "../errors/index.ts";
import { formatHcl } from "../hcl/index.ts";
import { parsePolicy } from "./parse-policy.ts";
import { formatRule, NAMED_RESOURCES } from "./policy-rules.ts";

/**
 * Rewrites legacy rules in the current syntax: `key "a"` becomes `key_prefix "a"`. Comments and
 * unknown rules remain, and levels are not checked, except in JSON.
 *
 * @throws {RollcallError} `request/refused`, with Consul's text
 */
export function translateLegacyRules(rules: string): string {
  try {
    const isJson = /^\s*\{/.test(rules);
    const hcl = isJson ? parsePolicy(rules, "legacy").rules.map(formatRule).join("\n") : rules;
    return formatHcl(hcl, currentKeyword);
  } catch (error) {
    if (!(error instanceof RollcallError) || error.code !== "config/invalid") throw error;
    throw refused(`Failed to parse rules: ${error.message}`);
  }
}

/**
 * Returns the keyword that replaces a legacy one, such as `key_prefix` for `key`. Unlike Consul, it
 * also renames keywords in upper case, such as `Key`, which would otherwise become rules for exact
 * names.
 */
function currentKeyword(key: string): string {
  const keyword = key.replaceAll('"', "").toLowerCase();
  return NAMED_RESOURCES.some((resource) => resource === keyword) ? `${keyword}_prefix` : key;
}
