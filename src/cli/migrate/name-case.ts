/**
 * Finds the decisions of intentions and ACL rules that change because Rollcall ignores the case of
 * names.
 */
import {
  createAuthorizer,
  policiesOfToken,
  type AclResource,
  type NamedPolicy,
  type Rule,
} from "../../acl/index.ts";
import { groupBy } from "../../collections/index.ts";
import { WILDCARD } from "../../mesh/intentions/index.ts";
import { RollcallError } from "../../errors/index.ts";
import {
  AclToken,
  enforceableIntentions,
  foldCase,
  oncePer,
  zeroValue,
  type Intention,
} from "../../model/index.ts";
import type { ReadView } from "../../server/state/index.ts";

/** Descriptions of the accesses that Rollcall adds, and of those that it takes away. */
export interface AccessChanges {
  readonly gained: string[];
  readonly lost: string[];
}

/**
 * The default ACL policies, both of which are checked: neither a snapshot nor the members tell
 * which one applies.
 */
const DEFAULT_POLICIES = ["deny", "allow"] as const;

const byFoldedName = (names: Iterable<string>): ReadonlyMap<string, readonly string[]> =>
  groupBy(new Set(names), foldCase);

/** Returns the names of all services, including those that only a sidecar represents. */
const serviceNamesOf = (state: ReadView): readonly string[] =>
  state
    .services()
    .flatMap(({ Service }) => [Service.Service, Service.Proxy.DestinationServiceName])
    .filter(Boolean);

/** Compares the decisions for each spelling of each source that the catalog or an intention has. */
export const intentionChanges = oncePer((state: ReadView): AccessChanges => {
  const changes: AccessChanges = { gained: [], lost: [] };
  const intentions = state.intentions.all();
  const registered = new Set(serviceNamesOf(state));
  const sources = intentions.map(({ SourceName }) => SourceName);
  // A source without instances can be a misspelling of a service that is stopped.
  const usual = sources.filter((name) => !registered.has(name)).map(foldCase);
  const spellings = byFoldedName([...registered, ...sources, ...usual]);
  const ambiguous = intentions.filter(
    ({ SourceName }) => (spellings.get(foldCase(SourceName))?.length ?? 0) > 1,
  );
  const destinations = [...new Set(intentions.map(({ DestinationName }) => DestinationName))];
  const match = state.intentions.matcher("destination", destinations);
  for (const { SourcePeer: peer, SourceName, DestinationName } of ambiguous) {
    const isSource = (one: Intention, matches: (name: string) => boolean): boolean =>
      one.SourcePeer === peer && (one.SourceName === WILDCARD || matches(one.SourceName));
    // An intention for all destinations can take precedence for only some of them.
    const applying = match(DestinationName);
    const folded = applying.filter((one) =>
      isSource(one, (name) => foldCase(name) === foldCase(SourceName)),
    );
    const [after] = enforceableIntentions(folded);
    for (const source of spellings.get(foldCase(SourceName)) ?? []) {
      const before = applying.find((one) => isSource(one, (name) => name === source));
      const text =
        `${source}${peer && ` from peer ${peer}`} => ${DestinationName} (intention for ` +
        `${SourceName})`;
      if (source === SourceName) continue;
      for (const policy of DEFAULT_POLICIES) {
        const [old, next] = [before, after].map((one) => decisionOf(one) ?? policy);
        if (old === next) continue;
        if (old !== "allow" && next !== "deny") changes.gained.push(text);
        if (old !== "deny" && next !== "allow") changes.lost.push(text);
      }
    }
  }
  return changes;
});

/** Returns `allow`, `deny`, or another text for each list of permissions. */
const decisionOf = (one: Intention | undefined): string | undefined =>
  one?.Permissions?.length ? JSON.stringify(one.Permissions) : one?.Action;

/** Compares the permissions of each token and role for the names of the state. */
export const aclChanges = oncePer((state: ReadView): AccessChanges => {
  const changes: AccessChanges = { gained: [], lost: [] };
  const findNames = misspelledNames(state);
  for (const policies of policySets(state)) {
    const doubtful = policies.flatMap(({ rules }) => rules.rules.flatMap(findNames));
    for (const policy of doubtful.length === 0 ? [] : DEFAULT_POLICIES) {
      const consul = createAuthorizer(policies.map(withExactNames), policy);
      const rollcall = createAuthorizer(policies, policy);
      for (const [resource, name] of doubtful) {
        for (const access of ["read", "write"] as const) {
          const { isAllowed, rule } = rollcall.explain(resource, name, access);
          if (isAllowed === consul.allows(resource, exactName(name), access)) continue;
          const text = `${resource}:${access} for ${name} (${rule?.policy}: ${rule?.text})`;
          (isAllowed ? changes.gained : changes.lost).push(text);
        }
      }
    }
  }
  return changes;
});

/** Returns a test of whether ignoring case changes the read access of policies to a name. */
export function createCaseTest(
  policies: readonly NamedPolicy[],
  defaultPolicy: "allow" | "deny",
): (name: string) => boolean {
  const consul = createAuthorizer(policies.map(withExactNames), defaultPolicy);
  const rollcall = createAuthorizer(policies, defaultPolicy);
  return (name) =>
    (["node", "service", "intention", "session", "query"] as const).some(
      (resource) =>
        consul.allows(resource, exactName(name), "read") !==
        rollcall.allows(resource, name, "read"),
    );
}

/**
 * Encodes a name in hexadecimal, so that rules distinguish its upper and lower case. A prefix of a
 * name remains a prefix after the encoding.
 */
const exactName = (name: string): string => Buffer.from(name).toString("hex");

const withExactNames = (policy: NamedPolicy): NamedPolicy => ({
  ...policy,
  rules: {
    rules: policy.rules.rules.map((rule) =>
      "name" in rule ? { ...rule, name: exactName(rule.name) } : rule,
    ),
  },
});

/**
 * Returns the different combinations of policies. Roles count too, since later logins can get them.
 */
function policySets(state: ReadView): Iterable<readonly NamedPolicy[]> {
  const datacenter = state.nodes()[0]?.Datacenter ?? "";
  const ofRoles = state.acl
    .roles()
    .map(({ ID, Name }) => ({ ...ZERO_TOKEN, Roles: [{ ID, Name }] }));
  const sets = new Map<string, readonly NamedPolicy[]>();
  for (const token of [...state.acl.tokens(), ...ofRoles]) {
    try {
      const policies = policiesOfToken(state.acl, token, datacenter);
      sets.set(policies.map(({ id }) => id).join(), policies);
    } catch (error) {
      // A token whose policies cannot be loaded has no permissions, so it is skipped. The rows
      // `policies` and `acl_rules_size` report it.
      if (!(error instanceof RollcallError)) throw error;
    }
  }
  return sets.values();
}

const ZERO_TOKEN = zeroValue(AclToken);

/** Returns a function that returns the names to which a rule applies only if case is ignored. */
function misspelledNames(state: ReadView): (rule: Rule) => (readonly [AclResource, string])[] {
  const nodes = byFoldedName(state.nodes().map(({ Node }) => Node));
  const destinations = state.intentions.all().map(({ DestinationName }) => DestinationName);
  const known: Partial<Record<AclResource, typeof nodes>> = {
    node: nodes,
    agent: nodes,
    session: nodes,
    service: byFoldedName([...serviceNamesOf(state), ...destinations]),
    query: byFoldedName(state.preparedQueries().map(({ Name }) => Name)),
  };
  return oncePer((rule: Rule) => {
    const groups = known[rule.resource];
    if (groups === undefined || !("name" in rule) || rule.name === "") return [];
    const folded = foldCase(rule.name);
    const matching =
      rule.match === "exact"
        ? (groups.get(folded) ?? [])
        : [...groups].flatMap(([key, names]) => (key.startsWith(folded) ? names : []));
    const resources: AclResource[] =
      rule.resource === "service" ? ["service", "intention"] : [rule.resource];
    return matching
      .filter((name) => !name.startsWith(rule.name))
      .flatMap((name) => resources.map((resource) => [resource, name] as const));
  });
}
