/** The ACL policy that `rollcall secure add-service` gives a service. */
import type { Policy } from "../acl/policy-kind.ts";
import { Failure } from "../command.ts";
import type { AclConnection } from "./acl-connection.ts";

export interface ServiceAccess {
  /** The key prefix of the service's settings, with its final slash, or "" for none. */
  readonly config: string;
  /** The services and prepared queries that the service may look up. An empty list allows all. */
  readonly calls: readonly string[];
}

/** Marks the policies and tokens that the command has created, so it never takes over others. */
export const descriptionOf = (service: string): string =>
  `Service ${service}, from rollcall secure add-service`;

function formatRules(service: string, { config, calls }: ServiceAccess): string {
  const rule = (resource: string, name: string, access = "read"): string =>
    `${resource} "${name}" { policy = "${access}" }\n`;
  const lookups = [...new Set(calls)]
    .toSorted()
    .flatMap((name) => [name === service ? "" : rule("service", name), rule("query", name)]);
  const settings = [
    // This equals `read`, except with `acl.enable_key_list_policy`, where `read` can't list keys.
    rule("key_prefix", config, "list"),
    // A prefix rule would allow any number of keys that the history and the web UI don't show.
    rule("key", `${config}.run/${service}/turn`, "write"),
    rule("key", `${config}.run/${service}/good`, "write"),
  ];

  return [
    rule("service", service, "write"),
    // A lookup omits every instance whose node the token may not read.
    rule("node_prefix", ""),
    ...(calls.length === 0 ? [rule("service_prefix", ""), rule("query_prefix", "")] : lookups),
    ...(config === "" ? [] : settings),
  ].join("");
}

const parseRules = (rules: string): ServiceAccess => ({
  config: /^key_prefix "([^"]*)"/m.exec(rules)?.[1] ?? "",
  calls: [...rules.matchAll(/^query "([^"]*)"/gm)].map(([, name = ""]) => name),
});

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
  const [Name, Description] = [`service-${service}`, descriptionOf(service)];
  const initial = formatRules(service, { config: "", calls: [], ...wanted });
  const policy = await acl.findOrCreatePolicy({ Name, Description, Rules: initial });
  if (policy.Description !== Description) {
    throw new Failure(
      `The ${Name} policy already exists, and this command did not create it. Rename it with: rollcall acl policy update -id=${policy.ID} -name=NEW_NAME`,
    );
  }

  const current = parseRules(policy.Rules);
  const unedited = formatRules(service, current);
  const Rules = formatRules(service, { ...current, ...wanted });
  if (Rules === unedited) return policy;
  if (policy.Rules !== unedited) {
    throw new Failure(
      `The ${Name} policy was edited by hand, so nothing was changed. Use rollcall acl policy update to give it these rules:\n\n${Rules}`,
    );
  }
  return await acl.updatePolicy({ ...policy, Rules });
}
