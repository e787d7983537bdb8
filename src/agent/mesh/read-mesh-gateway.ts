/** Reads where a mesh gateway passes connections on: to the proxies of its datacenter, and to the gateways of the others. */
import type { GatewayDestination } from "../../connect/xds/index.ts";
import type { ServiceResolver } from "../../model/index.ts";
import { pause } from "../../platform/index.ts";
import { DEFAULT_QUERY } from "../../rpc/index.ts";
import {
  readRequiredQuery,
  readServiceNames,
  repeat,
  type SourceOptions,
} from "./proxy-sources.ts";
import { readExposedServers, withReportedGateways } from "./read-exposed-servers.ts";
import { readGateways, readProxies, type Read, type SnapshotContext } from "./read-upstream.ts";
import type { Source } from "./shared-sources.ts";

const DATACENTERS_EVERY_MS = 30_000;

/** The names of all datacenters. No blocking query returns them. */
const datacentersSource = (options: SourceOptions): Source<readonly string[]> => ({
  follow: (emit, signal) => {
    let last = "";
    return repeat(options, { name: "datacenters" }, signal, async () => {
      const names = await options.delegate.call("Catalog.ListDatacenters", {}, { signal });
      const text = JSON.stringify(names);
      if (text !== last) emit(names);
      last = text;
      await pause(options.clock, DATACENTERS_EVERY_MS, signal);
      return 0;
    });
  },
});

/**
 * Returns what is known: a datacenter that does not respond does not affect the others.
 * @param hasServers whether the gateway also connects the servers of datacenters
 */
export function readMeshGateway(
  context: SnapshotContext,
  Token: string,
  trustDomain: string,
  read: Read,
  hasServers: boolean,
): readonly GatewayDestination[] {
  const { datacenter } = context.config();
  const nameOf = (dc: string): string => `${dc}.internal.${trustDomain}`;
  const datacenters = read("datacenters", datacentersSource(context)) ?? [];
  const ofCatalogs = new Map(
    datacenters
      .filter((name) => name !== datacenter)
      .map((name) => [name, readGateways(context, name, Token, read) ?? []]),
  );
  const gateways = hasServers ? withReportedGateways(context, Token, ofCatalogs, read) : ofCatalogs;
  const servers = hasServers ? readExposedServers(context, Token, gateways, read) : [];
  const remote = [...gateways].map(([name, instances]): GatewayDestination => {
    return { name: nameOf(name), service: "", datacenter: name, instances, onlyPassing: false };
  });
  const services = readServiceNames(context, Token, read) ?? [];
  const kind = { ...DEFAULT_QUERY, Token, Kind: "service-resolver", Name: "" };
  const list = readRequiredQuery(context, "ConfigEntry.List", kind, read);
  const resolvers = (list?.Entries ?? []) as readonly ServiceResolver[];
  const resolversByService = new Map(resolvers.map((one) => [one.Name, one]));
  const local = services.flatMap((service) => {
    const resolver = resolversByService.get(service);
    const all = [
      ["", { Filter: "", OnlyPassing: false }] as const,
      ...Object.entries(resolver?.Subsets ?? {}),
    ];
    return all.flatMap(([subset, { Filter, OnlyPassing }]): readonly GatewayDestination[] => {
      const instances =
        readProxies(context, { service, Filter, Token, datacenter: "" }, read) ?? [];
      if (instances.length === 0) return [];
      const prefix = subset === "" ? service : `${subset}.${service}`;
      const name = `${prefix}.default.${nameOf(datacenter)}`;
      return [{ name, service, datacenter, instances, onlyPassing: OnlyPassing }];
    });
  });
  return [...remote, ...servers, ...local];
}
