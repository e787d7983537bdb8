/** Random and mutated rule texts for fuzz tests. */
import type { SimRandom } from "../platform/sim/index.ts";
import { CLUSTER_RESOURCES, NAMED_RESOURCES } from "./policy-rules.ts";

const PIECES = Array.from('"\\${}[]=,:#/*<>-.\n\0\uFFFD\uD800019xe').concat([
  "key",
  "acl",
  "policy",
  "read",
  "list",
  "deny",
  "intentions",
  "null",
  "true",
  "{}",
  "[[",
  "/*",
  "<<E\n",
  '"${',
  "\\u00",
]);

/** Replaces parts of the text. */
export function mutate(sample: string, chance: SimRandom, editsMax = 6): string {
  let text = sample;
  for (let edits = chance.between(1, editsMax); edits > 0; edits--) {
    const at = chance.between(0, text.length);
    const piece = PIECES[chance.between(0, PIECES.length - 1)] ?? "";
    text = text.slice(0, at) + piece + text.slice(at + chance.between(0, 8));
  }
  return text;
}

const KEYWORDS = [...NAMED_RESOURCES, ...NAMED_RESOURCES.map((name) => `${name}_prefix`)];
const NAMES = ["", "a", "a/b", "é\u{1F600}", "__proto__", 'a"\\\n', "policy", "${a}"];
const LEVELS = ["read", "write", "deny", "list", "READ", "", "zz"];
/** Deeper than the parser accepts. */
const DEPTH_MAX = 120;

const oneOf = <T>(chance: SimRandom, items: readonly T[]): T =>
  items[chance.between(0, items.length - 1)] as T;
/** The first item in 19 of 20 cases. */
const mostly = <T>(chance: SimRandom, usual: T, others: readonly T[]): T =>
  chance.chance(0.95) ? usual : oneOf(chance, others);

/** Returns a text in the grammar of policies, in HCL or JSON. Most of its rules are valid. */
export function randomPolicyText(chance: SimRandom): string {
  const isJson = chance.chance(0.3);
  const assign = isJson ? ":" : " = ";
  const value = (depth: number): string => {
    const inner = depth < DEPTH_MAX && chance.chance(depth === 0 ? 0.3 : 0.97);
    if (inner) {
      return chance.chance(0.5) ? `[${value(depth + 1)}]` : `{"a"${assign}${value(depth + 1)}}`;
    }
    return oneOf(chance, [
      "1",
      "-2.5e3",
      "true",
      '"x"',
      "{}",
      "[]",
      isJson ? "null" : "<<E\nx\nE\n",
    ]);
  };
  const level = (): string =>
    mostly(chance, JSON.stringify(oneOf(chance, LEVELS.slice(0, 3))), [
      value(0),
      ...LEVELS.map((text) => JSON.stringify(text)),
    ]);
  const field = (name: string): string => `${JSON.stringify(name)}${assign}${level()}`;
  const rule = (): string => {
    if (chance.chance(0.15)) return field(oneOf(chance, CLUSTER_RESOURCES));
    if (chance.chance(0.05)) return `"zz"${assign}${value(0)}`;
    const [keyword, name] = [oneOf(chance, KEYWORDS), JSON.stringify(oneOf(chance, NAMES))];
    const fields = chance.chance(0.2) ? [field("policy"), field("intentions")] : [field("policy")];
    if (isJson) return `"${keyword}":{${name}:{${fields.join(",")}}}`;
    return `${keyword} ${name} { ${fields.join(" ")} }`;
  };
  const rules = Array.from({ length: chance.between(0, 8) }, rule);
  return isJson ? `{${rules.join(",")}}` : rules.join(oneOf(chance, ["\n", " ", ",", " # c\n"]));
}
