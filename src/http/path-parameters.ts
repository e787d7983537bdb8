/**
 * The meanings of the parameters at the end of paths, such as `:key` in `/v1/kv/:key`, for OpenAPI
 * and the reference.
 */
import type { Route } from "./route.ts";

/** The description of each path parameter, by its name. */
const MEANINGS = {
  accessor: "The token's accessor ID (its public UUID).",
  address: "The address of any agent in the cluster, as `host` or `host:port`.",
  check: "The ID of a check registered with this agent.",
  datacenter: "The name of the datacenter to look up.",
  gateway: "The gateway's registered service name.",
  intention: "The UUID assigned to the intention when it was created.",
  key: "The key name, which can contain slashes. Treated as a prefix with `recurse`, `keys` or `count`.",
  kindAndName:
    "The entry's kind and name, separated by a slash, such as `service-defaults/web`. Omit the name in a read to list all entries of that kind.",
  method: "The auth method's unique name.",
  node: "The name of the node (the machine) in its datacenter.",
  path: "The path to request from the metrics backend, such as `api/v1/query_range`.",
  policy: "The UUID assigned to the policy when it was created.",
  prefix: "The key prefix to watch, such as `app/config/`.",
  profile: "The kind of profile to record, such as `profile` for CPU time or `heap` for memory.",
  query:
    "The prepared query's ID. To run a query, pass its ID or name followed by `/execute`. Use `/explain` to see which query a name resolves to.",
  role: "The UUID assigned to the role when it was created.",
  rule: "The UUID assigned to the binding rule when it was created.",
  service: "The service name, shared by all of its instances.",
  session: "The UUID assigned to the session when it was created.",
  slot: "The agent token to set, such as `default` or `agent`.",
  state: "The status of the checks to list: `passing`, `warning`, `critical`, or `any` for all.",
};

const INSTANCE = "The ID of a service instance registered with this agent.";

/**
 * The descriptions of parameters whose name does not decide their meaning, by the start of the
 * path.
 */
const MEANINGS_BY_PATH: Readonly<Record<string, string>> = {
  "/v1/acl/policy/name/": "The policy's unique name.",
  "/v1/acl/role/name/": "The role's unique name.",
  "/v1/acl/templated-policy/": "The name of a built-in template, such as `builtin/service`.",
  "/v1/agent/drain/": INSTANCE,
  "/v1/agent/health/service/id/": INSTANCE,
  "/v1/agent/service/": INSTANCE,
  "/v1/event/fire/": "The event name, such as `deploy`. Watches can filter on it.",
  "/v1/usage/key/": "The key prefix, such as `app/config/`.",
  "/v1/usage/policy/": MEANINGS.policy,
  "/v1/usage/service/": MEANINGS.service,
  "/v1/usage/token/": MEANINGS.accessor,
  "/v1/peering/": "The local name for the peer cluster.",
};

/**
 * Returns the description of a route's path parameter. Returns "" for a parameter without a
 * meaning, which a test in scripts/lint/ reports.
 */
export function pathParameterMeaning({ prefix, parameter = "" }: Route): string {
  const [, own] =
    Object.entries(MEANINGS_BY_PATH).find(([start]) => prefix.startsWith(start)) ?? [];
  return own ?? (MEANINGS as Readonly<Record<string, string>>)[parameter] ?? "";
}
