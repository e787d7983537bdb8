/** Finds out which keys a service reads, from the servers' record of usage. */
import type { CallOptions, Client, Use } from "@rollcall/client";
import { catalog } from "../api/catalog.ts";

/** Each group of keys costs a request to all servers. */
const GROUPS_MAX = 8;
const TOKENS_MAX = 20;

/** The servers record the uses of keys by their first two segments. */
const groupOf = (key: string): string => /^[^/]*\/[^/]*\//.exec(key)?.[0] ?? key;

/**
 * Returns those of the keys that the service is known to read. A use belongs to the service if its
 * token has the identity of the service. If the token has no identity, or cannot be read, the use
 * must come from one of the service's nodes, and be a watch unless that node runs nothing else.
 *
 * @param keys the most relevant first, because only the first eight groups are examined
 */
export async function keysReadBy(
  api: Client,
  { service, keys }: Readonly<{ service: string; keys: readonly string[] }>,
  options: CallOptions = {},
): Promise<ReadonlySet<string>> {
  if (keys.length === 0) return new Set();
  const instances = await api.call("GET /v1/catalog/service/:service", {
    ...options,
    path: service,
  });
  const nodes = (instances.value ?? []).map(({ Node }) => Node);
  const runsNothingElse = (node: string): boolean =>
    catalog.peek().value?.Nodes?.find(({ Node }) => Node === node)?.Instances ===
    nodes.filter((one) => one === node).length;

  const identities = new Map<string, readonly string[]>();
  async function isOwn({ Node, AccessorID, IsWatching }: Use): Promise<boolean> {
    if (/^\w/.test(AccessorID) && !identities.has(AccessorID) && identities.size < TOKENS_MAX) {
      const token = await api.acl.token.get(AccessorID, options).catch(() => undefined);
      identities.set(AccessorID, token?.ServiceIdentities?.map((one) => one.ServiceName) ?? []);
    }
    const names = identities.get(AccessorID) ?? [];
    if (names.length > 0) return names.includes(service);
    return nodes.includes(Node) && (IsWatching || runsNothingElse(Node));
  }

  const read = new Set<string>();
  for (const group of [...new Set(keys.map(groupOf))].slice(0, GROUPS_MAX)) {
    // A token may read a key without the permission for the report on its whole group.
    const report = await api.usage.key(group, options).catch(() => undefined);
    for (const use of report?.Uses ?? []) {
      if (!read.has(group) && (await isOwn(use))) read.add(group);
    }
  }
  return new Set(keys.filter((key) => read.has(groupOf(key))));
}
