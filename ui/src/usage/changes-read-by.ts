/** Finds out which changes of keys can have reached a service. */
import type { CallOptions, Client, StateChange, Use } from "@rollcall/client";
import { runMetadataOf } from "../../../src/status/index.ts";

/** Each group of keys costs a request to all servers. */
const GROUPS_MAX = 8;

/** The servers record the uses of keys by their first two segments. */
const groupOf = (key: string): string => /^[^/]*\/[^/]*\//.exec(key)?.[0] ?? key;

/**
 * Returns the changes of the keys that a service is known to read: its settings under `rollcall
 * run`, and the keys in its record of usage. A watch that the servers can't attribute to any
 * service counts for those on its node, unless they name their settings.
 *
 * A key that was created before all instances is part of the service's setup, and not a change.
 *
 * @param changes the most relevant first, because only the first eight groups of keys are examined
 */
export async function changesReadBy(
  api: Pick<Client, "call" | "usage">,
  { service, changes }: Readonly<{ service: string; changes: readonly StateChange[] }>,
  options: CallOptions = {},
): Promise<readonly StateChange[]> {
  if (changes.length === 0) return [];
  const request = { ...options, path: service };
  const instances = (await api.call("GET /v1/catalog/service/:service", request)).value ?? [];
  const prefixes = instances.flatMap(({ ServiceMeta }) => runMetadataOf(ServiceMeta).prefixes);
  const isSetting = ({ Name }: StateChange) => prefixes.some((prefix) => Name.startsWith(prefix));

  const later = changes.filter(
    ({ Action, Index }) =>
      Action !== "created" || instances.some(({ CreateIndex }) => CreateIndex < Index),
  );
  // The record of usage can't tell the settings of a service from other keys of their group.
  const settingGroups = new Set(prefixes.map(groupOf));
  const groups = new Set(later.map(({ Name }) => groupOf(Name)));

  const isOwn = ({ Service, Node, IsWatching }: Use): boolean =>
    Service
      ? Service.toLowerCase() === service.toLowerCase()
      : IsWatching && prefixes.length === 0 && instances.some((one) => one.Node === Node);
  const read = new Set<string>();
  for (const group of [...groups].filter((one) => !settingGroups.has(one)).slice(0, GROUPS_MAX)) {
    // A token may read a key without the permission for the report on its whole group.
    const report = await api.usage.key(group, options).catch(() => undefined);
    if (report?.Uses?.some(isOwn)) read.add(group);
  }
  return later.filter((change) => isSetting(change) || read.has(groupOf(change.Name)));
}
