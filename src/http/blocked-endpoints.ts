/**
 * `http_config.block_endpoints`: prefixes of paths that the agent rejects. Like in Consul, a path
 * is blocked if it starts with one of them. In addition, a blocked key is blocked in lists of keys,
 * transactions, watches and snapshots, which would return it too, and in the history. A blocked
 * change of this agent's services cannot be made at other agents either.
 */
import { RollcallError } from "../errors/index.ts";
import { CHANGE_KINDS, foldCase, type ChangeKind } from "../model/index.ts";
import type { Query } from "./query-string.ts";

export const BLOCKED_TEXT = "Endpoint is blocked by agent configuration";

const KV = "/v1/kv/";
/** The query parameters that make a request concern all keys that begin with its path. */
const TREE_PARAMETERS = ["recurse", "keys", "count"];
/** The endpoints that return the records of a kind of change. */
const PATHS_OF_CHANGES: Readonly<Record<Exclude<ChangeKind, "key">, readonly string[]>> = {
  node: ["catalog/node"],
  service: ["catalog/node", "catalog/service", "catalog/connect", "health/"],
  check: ["health/"],
  session: ["session/info", "session/list", "session/node"],
  "config-entry": ["config/"],
  intention: ["config/service-intentions", "connect/intentions"],
  acl: ["acl/token", "acl/polic", "acl/role", "acl/auth-method", "acl/binding-rule"],
  query: ["query"],
  leader: ["status/leader"],
  snapshot: [],
};
/** The path of the endpoint that makes the changes of `AGENT_CHANGES` at another agent. */
const OTHER_AGENT = "/v1/internal/ui/agent/";
const AGENT_CHANGES: readonly string[] = [
  "/v1/agent/maintenance",
  "/v1/agent/service/maintenance/",
  "/v1/agent/service/deregister/",
];
/** Endpoints that return the records of another one. */
const ORIGINAL_PATHS: ReadonlyMap<string, string> = new Map([
  ["/v1/watch/services", "/v1/catalog/services"],
]);
const WATCH_KV = "/v1/watch/kv/";
const WATCH_SERVICE = "/v1/watch/service/";

/**
 * Whether `block_endpoints` forbids a request.
 *
 * @param path decoded, and clean up to the name of a record
 */
export function isBlocked(
  blockEndpoints: readonly string[],
  path: string,
  query: Pick<Query, "has" | "get">,
): boolean {
  // Names of nodes, services and config entries ignore case, and keys do not.
  const isPathBlocked = (other: string): boolean =>
    other.startsWith(KV) || other.startsWith(WATCH_KV)
      ? blockEndpoints.some((prefix) => other.startsWith(prefix))
      : blockEndpoints.some((prefix) => foldCase(other).startsWith(foldCase(prefix)));
  if (isPathBlocked(path)) return true;
  if (path.startsWith(KV)) {
    // The response tells whether the lock's key has this fencing number, so that key must not be
    // blocked either.
    if (query.has("lock") && isPathBlocked(`${KV}${query.get("lock")}`)) return true;
    const isTree = TREE_PARAMETERS.some((name) => query.has(name));
    return isTree && isTreeBlocked(blockEndpoints, path.slice(KV.length));
  }
  if (path.startsWith(WATCH_KV)) return isTreeBlocked(blockEndpoints, path.slice(WATCH_KV.length));
  if (path.startsWith(WATCH_SERVICE)) {
    const service = path.slice(WATCH_SERVICE.length);
    return ["health", "catalog"].some((of) => isPathBlocked(`/v1/${of}/service/${service}`));
  }
  if (path.startsWith(OTHER_AGENT)) {
    return AGENT_CHANGES.some((change) => isSubtreeBlocked(blockEndpoints, change));
  }
  const original = ORIGINAL_PATHS.get(path);
  if (original !== undefined) return isPathBlocked(original);
  return path === "/v1/snapshot" && isTreeBlocked(blockEndpoints, "");
}

/**
 * Returns the kinds whose changes can describe a blocked record.
 *
 * @param namePrefix of the requested changes
 */
export function blockedChangeKinds(
  blockEndpoints: readonly string[],
  namePrefix: string,
): readonly ChangeKind[] {
  const folded = blockEndpoints.map((prefix) => foldCase(prefix));
  return CHANGE_KINDS.filter((kind) =>
    kind === "key"
      ? isTreeBlocked(blockEndpoints, namePrefix)
      : PATHS_OF_CHANGES[kind].some((path) => isSubtreeBlocked(folded, `/v1/${path}`)),
  );
}

/**
 * Refuses access to a key that `block_endpoints` forbids.
 *
 * @throws {RollcallError} `request/forbidden` if the key, or for a tree a key that starts with it,
 *   is blocked
 */
export function rejectBlockedKey(
  blockEndpoints: readonly string[],
  key: string,
  scope: "key" | "tree",
): void {
  const isKeyBlocked =
    scope === "tree"
      ? isTreeBlocked(blockEndpoints, key)
      : blockEndpoints.some((prefix) => `${KV}${key}`.startsWith(prefix));
  if (isKeyBlocked) throw new RollcallError("request/forbidden", BLOCKED_TEXT);
}

/** Whether a key that starts with `keyPrefix` can be blocked. */
const isTreeBlocked = (blockEndpoints: readonly string[], keyPrefix: string): boolean =>
  isSubtreeBlocked(blockEndpoints, KV + keyPrefix);

/** Whether a path that starts with `tree` can be blocked. */
function isSubtreeBlocked(blockEndpoints: readonly string[], tree: string): boolean {
  return blockEndpoints.some((prefix) => tree.startsWith(prefix) || prefix.startsWith(tree));
}
