/** The ACL policy that `rollcall secure add-service` gives a service. */
import type { Policy } from "../acl/policy-kind.ts";
import { Failure } from "../base/command.ts";
import { overlaps } from "../kv/rollout-reader.ts";
import type { AclConnection } from "./acl-connection.ts";

export interface ServiceAccess {
  /** The key prefixes of the service's settings, each with its final slash. */
  readonly configs: readonly string[];
  /** The prefixes on which the service may run `rollcall lock`, each with its final slash. */
  readonly locks: readonly string[];
  /** The services and prepared queries that the service may look up. An empty list allows all. */
  readonly calls: readonly string[];
}

/** The description of a service's policy and tokens. By it, the command never takes over others. */
export const descriptionOfService = (service: string): string =>
  `Service ${service}, from rollcall secure add-service`;

const rule = (resource: string, name: string, access = "read"): string =>
  `${resource} "${name}" { policy = "${access}" }\n`;

/** A session belongs to a node, and the service can run on any node. */
const SESSIONS = rule("session_prefix", "", "write");

const sortedSet = (names: readonly string[]): string[] => [...new Set(names)].toSorted();

const withSidecar = (name: string): string[] => [name, `${name}-sidecar-proxy`];

/** Returns the rules by which the service looks up the called services and their sidecars. */
function formatLookups(service: string, calls: readonly string[]): string[] {
  const named = sortedSet(calls).flatMap((name) => [
    ...(name === service ? [] : withSidecar(name).map((one) => rule("service", one))),
    rule("query", name),
  ]);
  return [
    // A lookup omits every instance whose node the token may not read.
    rule("node_prefix", ""),
    ...(calls.length === 0 ? [rule("service_prefix", ""), rule("query_prefix", "")] : named),
  ];
}

function formatRules(service: string, { configs, calls, locks }: ServiceAccess): string {
  const rules = [
    ...withSidecar(service).map((name) => rule("service", name, "write")),
    ...formatLookups(service, calls),
    // This equals `read`, except with `acl.enable_key_list_policy`, where `read` can't list keys.
    ...sortedSet(configs).map((prefix) => rule("key_prefix", prefix, "list")),
    // A lock with several holders has a key for each of them.
    ...sortedSet(locks).map((prefix) => rule("key_prefix", prefix, "write")),
    locks.length === 0 ? "" : SESSIONS,
  ];
  return [...new Set(rules)].join("");
}

function parseRules(rules: string): ServiceAccess {
  const find = (pattern: RegExp) => [...rules.matchAll(pattern)].map(([, name = ""]) => name);
  return {
    configs: find(/^key_prefix "([^"]*)" \{ policy = "list" \}$/gm),
    locks: rules.includes(SESSIONS) ? find(/^key_prefix "([^"]*)" \{ policy = "write" \}$/gm) : [],
    calls: find(/^query "([^"]*)"/gm),
  };
}

/** @throws {Failure} if the service could write its own settings through the prefix of a lock */
function requireSeparateLocks(access: ServiceAccess): ServiceAccess {
  for (const lock of access.locks) {
    const config = access.configs.find((prefix) => overlaps(prefix, lock));
    if (config === undefined) continue;
    throw new Failure(
      `-lock=${lock} overlaps -config=${config}, so the service could change its own settings. Use a separate prefix for the lock, such as locks/NAME.`,
    );
  }
  return access;
}

/**
 * Creates or updates the service's policy. The parts that `wanted` omits stay as they are, so a
 * token rotation without flags takes no permission away.
 *
 * @throws {Failure} if the policy is not from this command, or an update would drop manual edits
 */
export async function writeServicePolicy(
  acl: AclConnection,
  service: string,
  wanted: Partial<ServiceAccess>,
): Promise<Policy> {
  const [Name, Description] = [`service-${service}`, descriptionOfService(service)];
  const formatWanted = (base: ServiceAccess): string =>
    formatRules(service, requireSeparateLocks({ ...base, ...wanted }));
  const initial = formatWanted({ configs: [], locks: [], calls: [] });
  const policy = await acl.findOrCreatePolicy({ Name, Description, Rules: initial });
  if (policy.Description !== Description) {
    throw new Failure(
      `The ${Name} policy already exists, and this command did not create it. Rename it with: rollcall acl policy update -id=${policy.ID} -name=NEW_NAME`,
    );
  }

  const current = parseRules(policy.Rules);
  const unedited = formatRules(service, current);
  const Rules = formatWanted(current);
  if (policy.Rules !== unedited) {
    // Manual edits stay, unless the flags ask for a change.
    if (Rules === unedited) return policy;
    throw new Failure(
      `The ${Name} policy was edited by hand, so nothing was changed. Use rollcall acl policy update to give it these rules:\n\n${Rules}`,
    );
  }
  return Rules === policy.Rules ? policy : await acl.updatePolicy({ ...policy, Rules });
}
