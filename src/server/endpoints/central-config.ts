/** `?merge-central-config`: instances that are proxies, with the settings of config entries. */
import type { ResolvedToken } from "../../acl/index.ts";
import { mapInSteps, type Steps } from "../../collections/index.ts";
import {
  mergeCompletely,
  resolveServiceConfig,
  serviceConfigRequest,
} from "../../mesh/proxy-config/index.ts";
import { LimitError, LIMITS, memoryUpTo } from "../../limits/index.ts";
import { isProxyKind } from "../../model/index.ts";
import type { ServiceQuery } from "../../rpc/index.ts";
import { indexRow, type IndexView, type ReadView, type ServiceRecord } from "../state/index.ts";
import { permissionKeyOf } from "./blocking-query.ts";
import { partialReader } from "./list-options.ts";

type Options = Pick<ServiceQuery, "MergeCentralConfig">;

/** Returns the part of a cache key that identifies the merge. */
export function centralConfigKeyOf(
  { MergeCentralConfig = false }: Options,
  caller: ResolvedToken | undefined,
): string {
  if (!MergeCentralConfig) return "";
  const reader = partialReader(caller);
  return reader === undefined ? "all" : permissionKeyOf(reader);
}

/**
 * Merges the settings of the services that the caller may read. The proxies of others stay as they
 * were registered.
 *
 * @throws {LimitError} if the settings of all instances together are too large: each repeats those
 *   of the entries
 */
export function* withCentralConfig(
  view: ReadView,
  { MergeCentralConfig = false }: Options,
  caller: ResolvedToken | undefined,
  instances: readonly ServiceRecord[],
): Steps<readonly ServiceRecord[]> {
  if (!MergeCentralConfig) return instances;
  const maxBytes = LIMITS.merged_settings_size.value;
  let totalBytes = 0;
  const { find } = view.configEntries;
  const merged = yield* mapInSteps(instances, (record) => {
    const { Service } = record;
    if (!isProxyKind(Service.Kind)) return record;
    const request = serviceConfigRequest(Service);
    if (caller?.authorizer.allows("service", request.Name, "read") === false) return record;
    const settings = resolveServiceConfig(find, request);
    // `Service.Proxy` counts toward the size too, because the merge also copies these settings.
    totalBytes += memoryUpTo([settings, Service.Proxy], maxBytes);
    if (totalBytes > maxBytes) {
      const text = "the merged proxy settings are too large: request fewer instances";
      throw new LimitError("merged_settings_size", text);
    }
    return { ...record, Service: mergeCompletely(Service, settings) };
  });
  view.copiedBytes += totalBytes;
  return merged;
}

/** Returns an index that also rises when a config entry changes, if the result depends on them. */
export const withCentralConfigIndex =
  ({ MergeCentralConfig = false }: Options, index: (indexes: IndexView) => number) =>
  (indexes: IndexView): number =>
    MergeCentralConfig
      ? Math.max(index(indexes), indexes.index(indexRow.configEntries))
      : index(indexes);
