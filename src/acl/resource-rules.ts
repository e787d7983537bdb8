/** The merged rules of one resource, and the search for the one that decides about a name. */
import { lowerBound } from "../collections/index.ts";
import { commonLengthOf } from "../encoding/go/index.ts";
import {
  foldCase,
  intervalOfKey,
  intervalOfPrefix,
  selectIntervals,
  type KeyInterval,
} from "../model/index.ts";
import type { AclAccess, Rule, RuleLevel } from "./policy-rules.ts";

/** The rank of each level of access. A higher rank includes the lower ones. */
export const RANKS: Readonly<Record<RuleLevel, number>> = { deny: 0, read: 1, list: 2, write: 3 };

/** A rule with the policy that contains it. */
export interface SourcedRule {
  readonly policy: string;
  readonly rule: Rule;
  readonly rank: number;
}

/** The rules of all policies by name, before they are merged into `ResourceRules`. */
export class RuleTable {
  readonly exact = new Map<string, SourcedRule>();
  readonly prefix = new Map<string, SourcedRule>();
  /** Whether names in upper and lower case are the same. */
  readonly ignoresCase: boolean;

  constructor(ignoresCase: boolean) {
    this.ignoresCase = ignoresCase;
  }

  /**
   * Adds a rule. Of several rules for the same name, a denial wins, and otherwise the highest
   * level.
   */
  add(match: "exact" | "prefix", givenName: string, rule: SourcedRule): void {
    const name = this.ignoresCase ? foldCase(givenName) : givenName;
    const old = this[match].get(name);
    const isStronger =
      old === undefined || (old.rank > 0 && (rule.rank === 0 || rule.rank > old.rank));
    if (isStronger) this[match].set(name, rule);
  }
}

/**
 * Finds the rule that decides about a name: the exact rule, otherwise the one with the longest
 * prefix of the name.
 *
 * The prefixes are sorted, and each has a parent: the longest other prefix that it begins with. A
 * binary search finds the last prefix that is not greater than the name. Either this prefix or one
 * of its ancestors is the longest one of the name. For example, with `a/`, `a/b/` and `a/c/`, the
 * search for `a/d` ends at `a/c/`, whose parent `a/` is the result.
 */
export class ResourceRules {
  readonly #exact: ReadonlyMap<string, SourcedRule>;
  readonly #prefixes: readonly string[];
  readonly #prefixRules: readonly SourcedRule[];
  /** The index of each prefix's parent, or -1. */
  readonly #parents: Int32Array;
  readonly #defaultRank: number;
  readonly #ignoresCase: boolean;
  /**
   * The number of characters at the start of a name whose case is folded. The rest cannot matter:
   * all rules have shorter names, even if the cut splits a surrogate pair.
   */
  readonly #decisiveChars: number;
  #readableIntervals: readonly KeyInterval[] | undefined;
  /** Where the last search ended. Lists are filtered in order, so the next often ends there too. */
  #lastPosition = 0;

  constructor({ exact, prefix, ignoresCase }: RuleTable, defaultRank: number) {
    this.#defaultRank = defaultRank;
    this.#ignoresCase = ignoresCase;
    this.#exact = exact;
    const sorted = [...prefix].sort(([a], [b]) => (a < b ? -1 : 1));
    this.#prefixes = sorted.map(([name]) => name);
    this.#prefixRules = sorted.map(([, rule]) => rule);
    this.#parents = findParents(this.#prefixes);
    this.#decisiveChars =
      2 + [...exact.keys(), ...prefix.keys()].reduce((max, { length }) => Math.max(max, length), 0);
  }

  /**
   * Finds the rule that decides the access to a name.
   *
   * @returns undefined if the default policy decides
   */
  find(givenName: string): SourcedRule | undefined {
    const name = this.#ignoresCase ? foldCase(givenName.slice(0, this.#decisiveChars)) : givenName;
    return this.#exact.get(name) ?? this.#findPrefix(name);
  }

  rankOf(rule: SourcedRule | undefined): number {
    return rule === undefined ? this.#defaultRank : rule.rank;
  }

  /**
   * Returns the weakest rule for any possible name that begins with the prefix, whether something
   * has this name or not.
   *
   * @returns undefined if the default policy decides about some of the names, and no rule is weaker
   */
  findWeakest(givenPrefix: string): SourcedRule | undefined {
    const prefix = this.#ignoresCase ? foldCase(givenPrefix) : givenPrefix;
    let weakest = this.#findPrefix(prefix);
    for (const [name, rule] of this.#all()) {
      if (rule.rank < this.rankOf(weakest) && name.startsWith(prefix)) weakest = rule;
    }
    return weakest;
  }

  /**
   * Returns the strongest rule for any possible name.
   *
   * @returns undefined if the default policy decides about some of the names, and no rule is
   *   stronger
   */
  findStrongest(): SourcedRule | undefined {
    let strongest = this.#findPrefix("");
    for (const [, rule] of this.#all()) {
      if (rule.rank > this.rankOf(strongest)) strongest = rule;
    }
    return strongest;
  }

  /**
   * Returns whether one of the names has at least this rank. Unless the default policy grants it,
   * only the names that begin with that of a granting rule are visited.
   *
   * @param names sorted, and folded if the resource ignores case
   */
  grantsOneOf(names: readonly string[], rank: number): boolean {
    const starts = [...this.#all()].flatMap(([name, rule]) => (rule.rank >= rank ? name : []));
    const isDefaultEnough = this.#defaultRank >= rank && this.#findPrefix("") === undefined;
    return (isDefaultEnough ? [""] : starts).some((start) => {
      const from = lowerBound(names, (name) => name < start);
      const to = lowerBound(names, (name) => name.startsWith(start), from);
      for (let i = from; i < to; i += 1) {
        if (this.rankOf(this.find(names[i] as string)) >= rank) return true;
      }
      return false;
    });
  }

  /**
   * The sorted intervals that contain all readable names. Only for a resource whose names are
   * case-sensitive.
   */
  get readableIntervals(): readonly KeyInterval[] {
    return (this.#readableIntervals ??= selectIntervals(
      [...[...this.#exact.keys()].map(intervalOfKey), ...this.#prefixes.map(intervalOfPrefix)],
      (name) => this.rankOf(this.find(name)) >= RANKS.read,
    ));
  }

  *#all(): Iterable<readonly [name: string, rule: SourcedRule]> {
    yield* this.#exact;
    for (const [i, rule] of this.#prefixRules.entries()) yield [this.#prefixes[i] as string, rule];
  }

  /** Returns the index of the last prefix that is not greater than the name, or -1. */
  #positionOf(name: string): number {
    const prefixes = this.#prefixes;
    const last = prefixes[this.#lastPosition];
    const next = prefixes[this.#lastPosition + 1];
    if (last === undefined || last > name || (next !== undefined && next <= name)) {
      const position = lowerBound(prefixes, (prefix) => prefix <= name) - 1;
      if (position < 0) return position;
      this.#lastPosition = position;
    }
    return this.#lastPosition;
  }

  #findPrefix(name: string): SourcedRule | undefined {
    const prefixes = this.#prefixes;
    let at = this.#positionOf(name);
    if (at < 0) return undefined;
    const common = commonLengthOf(prefixes[at] as string, name);
    while (at >= 0 && (prefixes[at] as string).length > common) at = this.#parents[at] as number;
    return this.#prefixRules[at];
  }
}

function findParents(sorted: readonly string[]): Int32Array {
  const parents = new Int32Array(sorted.length);
  for (const [i, name] of sorted.entries()) {
    let at = i - 1;
    while (at >= 0 && !name.startsWith(sorted[at] as string)) at = parents[at] as number;
    parents[i] = at;
  }
  return parents;
}

/**
 * Returns the rank that a rule needs to allow an access. Only keys have the level `list`, which
 * means `read` for other resources.
 */
export function requiredRank(resource: string, access: AclAccess): number {
  return access === "list" && resource !== "key" ? RANKS.read : RANKS[access];
}
