/**
 * The permissions that a token used, and the smallest policy that grants them.
 *
 * The memory is limited. When the names are too long together, rules for their common prefixes
 * replace them, which grant more than the token used: `folded` lists the resources for which this
 * has happened.
 */
import {
  CLUSTER_RESOURCES,
  formatRule,
  NAMED_RESOURCES,
  type AclAccess,
  type AclResource,
  type ClusterResource,
  type NamedResource,
  type NameRule,
  type Rule,
} from "./policy-rules.ts";
import { RANKS } from "./resource-rules.ts";

/** The default limit for the total size of the recorded rules, in characters. */
const TEXT_MAX = 500_000;
/** The estimated size of a rule without its name, in characters. */
const RULE_SIZE = 50;
/**
 * Number of path segments that remain of keys when there is too much text: first 4, then fewer.
 * Other names have no segments.
 */
const KEY_DEPTH_MAX = 4;

export class UsedPermissions {
  readonly #cluster = new Map<ClusterResource, Rule>();
  readonly #named = new Map<NamedResource, NamedPermissions>();
  readonly #textMax: number;

  constructor(textMax = TEXT_MAX) {
    this.#textMax = textMax;
  }

  /** Resources whose rules are for common prefixes, because there were too many names. */
  get folded(): readonly NamedResource[] {
    return [...this.#named].flatMap(([resource, { isFolded }]) => (isFolded ? [resource] : []));
  }

  /** Adds an access that was allowed. The rules for intentions are in those for services. */
  add(resource: AclResource, match: NameRule["match"], name: string, access: AclAccess): void {
    if (resource === "intention") {
      const ofService =
        name === "*" ? ALL_SERVICES : ({ resource: "service", match, name } as const);
      // Reading a service permits reading its intentions.
      const intentions = access === "write" ? ({ intentions: "write" } as const) : {};
      this.addRule({ ...ofService, level: "read", ...intentions });
      return;
    }
    const level = access === "list" && resource !== "key" ? "read" : access;
    this.addRule(
      isClusterResource(resource) ? { resource, level } : { resource, match, name, level },
    );
  }

  addRule(rule: Rule): void {
    if (!("name" in rule)) {
      const known = this.#cluster.get(rule.resource);
      if (known === undefined || RANKS[rule.level] > RANKS[known.level]) {
        this.#cluster.set(rule.resource, rule);
      }
      return;
    }
    let named = this.#named.get(rule.resource);
    if (named === undefined) this.#named.set(rule.resource, (named = new NamedPermissions()));
    if (named.add(rule)) this.#limitText();
  }

  /**
   * Replaces the rules for long keys by rules for their first path segments.
   *
   *     keyDepth 1:  key "app/web/port"  →  key_prefix "app/"
   */
  foldKeys(keyDepth: number): void {
    this.#named.get("key")?.fold(keyDepth);
  }

  /** Returns the smallest set of rules that allows everything that was added. */
  rules(): readonly Rule[] {
    return [
      ...CLUSTER_RESOURCES.flatMap((resource) => this.#cluster.get(resource) ?? []),
      ...NAMED_RESOURCES.flatMap((resource) => this.#named.get(resource)?.neededRules() ?? []),
    ];
  }

  /** Returns the rules in HCL, one in each line. */
  format(): string {
    return this.rules()
      .map((rule) => `${formatRule(rule)}\n`)
      .join("");
  }

  #limitText(): void {
    const sizeOf = (): number => {
      let size = 0;
      for (const named of this.#named.values()) size += named.textSize;
      return size;
    };
    while (sizeOf() > this.#textMax) {
      const [largest] = [...this.#named.values()].toSorted((a, b) => b.textSize - a.textSize);
      if (largest?.foldFurther() !== true) return;
    }
  }
}

const ALL_SERVICES = { resource: "service", match: "prefix", name: "" } as const;

const isClusterResource = (
  resource: Exclude<AclResource, "intention">,
): resource is ClusterResource => (CLUSTER_RESOURCES as readonly string[]).includes(resource);

/** The permissions for the names of one resource. */
class NamedPermissions {
  readonly #rules = { exact: new Map<string, NameRule>(), prefix: new Map<string, NameRule>() };
  #keyDepth = Infinity;
  textSize = 0;
  isFolded = false;

  /** Returns whether there is another rule now. */
  add(given: NameRule): boolean {
    const rule = this.#keyDepth === Infinity ? given : foldRule(given, this.#keyDepth);
    const rules = this.#rules[rule.match];
    const known = rules.get(rule.name);
    if (known !== undefined && allows(known, rule)) return false;
    rules.set(rule.name, known === undefined ? rule : strongest(known, rule));
    if (known === undefined) this.textSize += rule.name.length + RULE_SIZE;
    return known === undefined;
  }

  fold(keyDepth: number): void {
    if (keyDepth >= this.#keyDepth) return;
    this.#keyDepth = keyDepth;
    const rules = [...this.#rules.prefix.values(), ...this.#rules.exact.values()];
    this.#rules.prefix.clear();
    this.#rules.exact.clear();
    this.textSize = 0;
    for (const rule of rules) this.add(rule);
  }

  /**
   * Merges the recorded rules into fewer rules with shorter prefixes. Returns false if only one
   * rule is left.
   */
  foldFurther(): boolean {
    if (this.#keyDepth === 0) return false;
    this.isFolded = true;
    this.fold(Math.min(this.#keyDepth - 1, KEY_DEPTH_MAX));
    return true;
  }

  /** Omits the rules for names that a prefix rule allows already. */
  neededRules(): readonly NameRule[] {
    const sorted = [...this.#rules.prefix.values(), ...this.#rules.exact.values()].toSorted(
      (a, b) => (a.name === b.name ? 0 : a.name < b.name ? -1 : 1),
    );
    const needed: NameRule[] = [];
    /** The needed prefixes of the current name. Each has a higher level than the ones before. */
    const prefixes: NameRule[] = [];
    for (const rule of sorted) {
      let outer = prefixes.at(-1);
      while (outer !== undefined && !rule.name.startsWith(outer.name)) {
        prefixes.pop();
        outer = prefixes.at(-1);
      }
      if (outer !== undefined && allows(outer, rule)) continue;
      needed.push(rule);
      if (rule.match === "prefix") prefixes.push(rule);
    }
    return needed;
  }
}

/**
 * Returns the rank of a rule's access to intentions. A rule without `intentions` permits reading
 * them.
 */
const intentionRank = ({ intentions = "read" }: NameRule): number => RANKS[intentions];

/** Whether a rule grants everything that another one for the same names grants. */
const allows = (rule: NameRule, other: NameRule): boolean =>
  RANKS[rule.level] >= RANKS[other.level] && intentionRank(rule) >= intentionRank(other);

function strongest(a: NameRule, b: NameRule): NameRule {
  const { level } = RANKS[a.level] > RANKS[b.level] ? a : b;
  const { intentions } = intentionRank(a) > intentionRank(b) ? a : b;
  return { ...a, level, ...(intentions === undefined ? {} : { intentions }) };
}

/**
 * Returns a prefix rule for the first `keyDepth` path segments of a rule's name. A name with fewer
 * slashes keeps its rule, so the names of services are only replaced at depth 0.
 */
function foldRule(rule: NameRule, keyDepth: number): NameRule {
  let end = 0;
  for (let depth = 0; depth < keyDepth; depth++) {
    const slash = rule.name.indexOf("/", end);
    if (slash === -1) return rule;
    end = slash + 1;
  }
  return { ...rule, match: "prefix", name: rule.name.slice(0, end) };
}
