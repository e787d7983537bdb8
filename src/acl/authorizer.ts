/**
 * Decides whether policies allow an access.
 *
 * The rules of all policies form one set. Of several rules for the same name, deny decides,
 * otherwise the highest level. The exact rule for a name decides, otherwise the longest prefix,
 * otherwise the default policy. Names are compared as the state store compares them: only those of
 * keys and events are case-sensitive.
 */
import { clipIntervals, intervalOfPrefix, type KeyInterval } from "../model/index.ts";
import {
  CLUSTER_RESOURCES,
  formatRule,
  NAMED_RESOURCES,
  type AclAccess,
  type AclResource,
  type PolicyRules,
} from "./policy-rules.ts";
import {
  RANKS,
  requiredRank,
  ResourceRules,
  RuleTable,
  type SourcedRule,
} from "./resource-rules.ts";

/** A policy as a source of rules. `name` is for explanations. */
export interface NamedPolicy {
  readonly id: string;
  readonly name: string;
  readonly rules: PolicyRules;
  /** The text of the rules, if the policy is a stored record. */
  readonly text?: string;
}

export interface Decision {
  readonly isAllowed: boolean;
  /** The rule that decided. Absent: the default policy decided. */
  readonly rule?: {
    /** Name of the policy. */
    readonly policy: string;
    /** The rule in HCL, such as `key_prefix "a/" { policy = "read" }`. */
    readonly text: string;
  };
}

export interface Authorizer {
  /**
   * Reports whether the permissions grant this access to the resource with this name.
   *
   * @param name ignored for resources that have one rule for the whole cluster
   */
  allows(resource: AclResource, name: string, access: AclAccess): boolean;
  /**
   * Returns whether the access is allowed for every possible name that begins with the prefix
   * (recursive delete).
   */
  allowsPrefix(resource: "key" | "service", prefix: string, access: AclAccess): boolean;
  /**
   * Returns whether the access is allowed for every possible name. Results then need no filter.
   *
   * @param requested set if the request is about one name ("" if that is not known yet). While the
   *   token is recorded, such results are always filtered, so that the recording contains this name
   *   and not a rule for all
   */
  allowsAll(resource: AclResource, access: AclAccess, requested?: string): boolean;
  /** Returns whether the access is allowed for at least one possible name. */
  allowsAny(resource: AclResource, access: AclAccess): boolean;

  /**
   * Returns whether one of the names may be written, without trying each of them.
   *
   * @param names the results of `foldCase`, sorted
   */
  writesOneOf(resource: "node" | "service", names: readonly string[]): boolean;
  /**
   * Returns whether all nodes, or all services, that were imported from peers may be read. The
   * rules for their names do not apply.
   */
  allowsImported(resource: "node" | "service"): boolean;
  /** Returns all possible readable keys that begin with the prefix, sorted. */
  readableKeysUnder(prefix: string): readonly KeyInterval[];
  explain(resource: AclResource, name: string, access: AclAccess): Decision;
  /** The services that a rule for their exact name allows to register, as the rules spell them. */
  readonly ownServices: readonly string[];
  readonly policies: readonly NamedPolicy[];
  /** Returns the permissions of other policies, with the same default policy. */
  withPolicies(policies: readonly NamedPolicy[]): Authorizer;
}

/** The token of a request, with its permissions. */
export interface ResolvedToken {
  /** The accessor ID of the token, or "" for a legacy token that no leader has upgraded. */
  readonly accessor: string;
  /** The token's permissions. Tokens with equal permissions share the same object. */
  readonly authorizer: Authorizer;
  /** Marks a token that has no permissions only because no server responds. */
  readonly isUnresolved?: true;
  /**
   * A text that is equal for equal permissions, also after a restart. It is set, with the expiry,
   * for a token that a client agent has read from a server.
   */
  readonly fingerprint?: string;
  readonly expiresAtMs?: number;
}

export function createAuthorizer(
  policies: readonly NamedPolicy[],
  defaultPolicy: "allow" | "deny",
): Authorizer {
  return new RuleAuthorizer(policies, defaultPolicy);
}

/** The authorizers for imported records, by the list of the resources that they may read. */
const importReaders = new Map<string, Authorizer>();

/** Returns the permissions of a token for imported records, as rules that apply to all names. */
export function readerOfImports(caller: ResolvedToken): ResolvedToken {
  const { accessor, authorizer, isUnresolved } = caller;
  const readable = (["node", "service"] as const).filter((one) => authorizer.allowsImported(one));
  let reader = importReaders.get(readable.join());
  if (reader === undefined) {
    const rules = readable.map(
      (resource) => ({ resource, match: "prefix", name: "", level: "read" }) as const,
    );
    reader = createAuthorizer([{ id: "", name: "imported records", rules: { rules } }], "deny");
    importReaders.set(readable.join(), reader);
  }
  return { accessor, authorizer: reader, ...(isUnresolved && { isUnresolved }) };
}

type Tables = Readonly<Record<AclResource, RuleTable>>;
type RulesByResource = Readonly<Record<AclResource, ResourceRules>>;

const ALL_RESOURCES: readonly AclResource[] = [
  ...CLUSTER_RESOURCES,
  ...NAMED_RESOURCES,
  "intention",
];

const CASE_SENSITIVE: ReadonlySet<AclResource> = new Set(["key", "event"]);

function byResource<T>(create: (resource: AclResource) => T): Readonly<Record<AclResource, T>> {
  return Object.fromEntries(
    ALL_RESOURCES.map((resource) => [resource, create(resource)]),
  ) as Record<AclResource, T>;
}

/**
 * Groups the rules by resource. The rule of a cluster resource is stored for the prefix "", which
 * matches every name.
 */
function tablesOf(policies: readonly NamedPolicy[]): Tables {
  const tables = byResource((resource) => new RuleTable(!CASE_SENSITIVE.has(resource)));
  for (const { name: policy, rules } of policies) {
    for (const rule of rules.rules) {
      const { match, name } = "name" in rule ? rule : ({ match: "prefix", name: "" } as const);
      tables[rule.resource].add(match, name, { policy, rule, rank: RANKS[rule.level] });
      if ("intentions" in rule && rule.intentions !== undefined) {
        tables.intention.add(match, name, { policy, rule, rank: RANKS[rule.intentions] });
      }
    }
  }
  addDerivedIntentions(tables);
  return tables;
}

/**
 * Adds read access to the intentions of a service if its rule has no `intentions` and does not deny
 * the service.
 */
function addDerivedIntentions({ service, intention }: Tables): void {
  for (const match of ["exact", "prefix"] as const) {
    for (const [name, source] of service[match]) {
      if (intention[match].has(name)) continue;
      intention.add(match, name, { ...source, rank: Math.min(source.rank, RANKS.read) });
    }
  }
}

class RuleAuthorizer implements Authorizer {
  readonly policies: readonly NamedPolicy[];
  readonly #defaultPolicy: "allow" | "deny";
  readonly ownServices: readonly string[];
  /** The rules for the intentions of `*`, after their first use. */
  #wildcardRules: Readonly<Record<"read" | "write", SourcedRule | undefined>> | undefined;
  readonly #rules: RulesByResource;
  /** The lowest rank of any name. */
  readonly #lowestRanks: Readonly<Record<AclResource, number>>;
  /** Whether a rule, and not only the default policy, allows to write some service. */
  readonly #writesService: boolean;

  constructor(policies: readonly NamedPolicy[], defaultPolicy: "allow" | "deny") {
    this.policies = policies;
    this.#defaultPolicy = defaultPolicy;
    const tables = tablesOf(policies);
    const { exact, prefix } = tables.service;
    this.#writesService = [...exact.values(), ...prefix.values()].some(
      ({ rank }) => rank === RANKS.write,
    );
    this.ownServices = [...exact.values()].flatMap(({ rank, rule }) =>
      rank === RANKS.write && "name" in rule ? rule.name : [],
    );
    const defaultRank = defaultPolicy === "allow" ? RANKS.write : RANKS.deny;
    const rules = byResource(
      // The default policy never gives access to ACLs.
      (resource) =>
        new ResourceRules(tables[resource], resource === "acl" ? RANKS.deny : defaultRank),
    );
    this.#rules = {
      ...rules,
      mesh: tables.mesh.prefix.size === 0 ? rules.operator : rules.mesh,
      peering: tables.peering.prefix.size === 0 ? rules.operator : rules.peering,
    };
    this.#lowestRanks = byResource((resource) => {
      const rulesOfResource = this.#rules[resource];
      return rulesOfResource.rankOf(rulesOfResource.findWeakest(""));
    });
  }

  withPolicies(policies: readonly NamedPolicy[]): Authorizer {
    return new RuleAuthorizer(policies, this.#defaultPolicy);
  }

  allows(resource: AclResource, name: string, access: AclAccess): boolean {
    const rank = this.#rules[resource].rankOf(this.#find(resource, name, access));
    return rank >= requiredRank(resource, access);
  }

  allowsPrefix(resource: "key" | "service", prefix: string, access: AclAccess): boolean {
    const rules = this.#rules[resource];
    return rules.rankOf(rules.findWeakest(prefix)) >= requiredRank(resource, access);
  }

  allowsAll(resource: AclResource, access: AclAccess): boolean {
    return this.#lowestRanks[resource] >= requiredRank(resource, access);
  }

  allowsAny(resource: AclResource, access: AclAccess): boolean {
    const rules = this.#rules[resource];
    return rules.rankOf(rules.findStrongest()) >= requiredRank(resource, access);
  }

  writesOneOf(resource: "node" | "service", names: readonly string[]): boolean {
    return this.#rules[resource].grantsOneOf(names, RANKS.write);
  }

  allowsImported(resource: "node" | "service"): boolean {
    return this.#writesService || this.allowsAll(resource, "read");
  }

  readableKeysUnder(prefix: string): readonly KeyInterval[] {
    return clipIntervals(this.#rules.key.readableIntervals, intervalOfPrefix(prefix));
  }

  explain(resource: AclResource, name: string, access: AclAccess): Decision {
    const isAllowed = this.allows(resource, name, access);
    const source = this.#find(resource, name, access);
    if (source === undefined) return { isAllowed };
    return { isAllowed, rule: { policy: source.policy, text: formatRule(source.rule) } };
  }

  /**
   * Finds the rule that decides an access. Intentions for `*` apply to all services: one readable
   * service suffices to read them, and all must be writable to write them.
   */
  #find(resource: AclResource, name: string, access: AclAccess): SourcedRule | undefined {
    const rules = this.#rules[resource];
    if (resource !== "intention" || name !== "*") return rules.find(name);
    this.#wildcardRules ??= { write: rules.findWeakest(""), read: rules.findStrongest() };
    return this.#wildcardRules[access === "write" ? "write" : "read"];
  }
}
