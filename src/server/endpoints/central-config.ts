/** `?merge-central-config`: instances that are proxies, with the settings of config entries. */
import type { ResolvedToken } from "../../acl/index.ts";
import {
  mergeCompletely,
  resolveServiceConfig,
  serviceConfigRequest,
} from "../../connect/proxy-config/index.ts";
import { refused } from "../../errors/index.ts";
import { expandedSize } from "../../limits/index.ts";
import { isProxyKind } from "../../model/index.ts";
import type { ServiceQuery } from "../../rpc/index.ts";
import { indexRow, type IndexView, type ReadView, type ServiceRecord } from "../state/index.ts";
import { permissionKeyOf } from "./blocking-query.ts";
import { partialReader } from "./list-options.ts";

type Options = Pick<ServiceQuery, "MergeCentralConfig">;

/** Each proxy repeats the settings, so a small entry can cause a large result. */
const SETTINGS_MAX_CHARS = 32 * 1024 * 1024;
/** The merge takes some microseconds for each upstream, also without settings. */
const UPSTREAM_CHARS = 256;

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
 * Merges the settings of the services that the caller may read. The proxies of others stay as they were registered.
 * @throws {RollcallError} `request/refused` if the settings of all instances together are too large
 */
export function withCentralConfig(
  view: ReadView,
  { MergeCentralConfig = false }: Options,
  caller: ResolvedToken | undefined,
  instances: readonly ServiceRecord[],
): readonly ServiceRecord[] {
  if (!MergeCentralConfig) return instances;
  let totalChars = 0;
  const { find } = view.configEntries;
  const merged = instances.map((record) => {
    const { Service } = record;
    if (!isProxyKind(Service.Kind)) return record;
    const { Config, Upstreams } = Service.Proxy;
    const request = serviceConfigRequest(Service);
    if (caller?.authorizer.allows("service", request.Name, "read") === false) return record;
    const settings = resolveServiceConfig(find, request);
    // The merge also copies the settings of the registration.
    totalChars += expandedSize(settings) + expandedSize(Config);
    totalChars += UPSTREAM_CHARS * (settings.UpstreamConfigs?.length ?? 0);
    for (const one of Upstreams ?? []) {
      totalChars += UPSTREAM_CHARS + one.DestinationName.length + expandedSize(one.Config);
    }
    if (totalChars > SETTINGS_MAX_CHARS) {
      throw refused(
        `the merged settings of the proxies have more than ${SETTINGS_MAX_CHARS} characters`,
      );
    }
    return { ...record, Service: mergeCompletely(Service, settings) };
  });
  view.copiedBytes += totalChars;
  return merged;
}

/** Returns an index that also rises when a config entry changes, if the result depends on them. */
export const withCentralConfigIndex =
  ({ MergeCentralConfig = false }: Options, index: (indexes: IndexView) => number) =>
  (indexes: IndexView): number =>
    MergeCentralConfig
      ? Math.max(index(indexes), indexes.index(indexRow.configEntries))
      : index(indexes);
