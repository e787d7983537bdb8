/** Reads which services a terminating gateway represents: its config entry has the gateway's name. */
import type { LinkedService, ProxySnapshot } from "../../connect/xds/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { compileFilter } from "../../model/filter/index.ts";
import {
  CheckServiceNode,
  type NodeService,
  type ServiceResolver,
  type TerminatingGateway,
} from "../../model/index.ts";
import { DEFAULT_QUERY } from "../../rpc/index.ts";
import { readQuery, readServiceNames } from "./proxy-sources.ts";
import { readChain, readServices, type Read, type SnapshotContext } from "./read-upstream.ts";

type Entry = NonNullable<TerminatingGateway["Services"]>[number];

const ALL = "*";

/**
 * Returns undefined until everything is known.
 * @param identify returns the gateway with the certificate and the intentions of a service
 */
export function readTerminating(
  context: SnapshotContext,
  { Service: Name }: NodeService,
  Token: string,
  read: Read,
  identify: (service: string) => ProxySnapshot | undefined,
): readonly LinkedService[] | undefined {
  const query = { ...DEFAULT_QUERY, Token, Kind: "terminating-gateway", Name };
  const answer = readQuery(context, "ConfigEntry.Get", query, read);
  if (answer === undefined) return undefined;
  const entries = (answer.Entry as TerminatingGateway | null)?.Services ?? [];
  const wildcard = entries.find((entry) => entry.Name === ALL);
  const named = entries.filter((entry) => entry !== wildcard);
  const others = wildcard === undefined ? [] : readOthers(context, wildcard, named, Token, read);
  if (others === undefined) return undefined;
  // A service without a certificate, or that the token may not read, does not affect the others.
  return [...named, ...others].flatMap((entry): readonly LinkedService[] => {
    const proxy = identify(entry.Name);
    const instances = readServices(context, { Name: entry.Name, Token }, read);
    const chain = readChain(context, { Name: entry.Name, Token }, read);
    const ofResolver = { ...query, Kind: "service-resolver", Name: entry.Name };
    const resolver = readQuery(context, "ConfigEntry.Get", ofResolver, read)?.Entry as
      | ServiceResolver
      | null
      | undefined;
    if (proxy === undefined || instances === undefined) return [];
    if (chain === undefined || resolver === undefined) return [];
    const subsets = new Map(
      Object.entries(resolver?.Subsets ?? {}).map(([name, { Filter }]) => [
        name,
        filterInstances(instances, Filter),
      ]),
    );
    return [{ proxy, chain, instances, resolver, subsets, settings: entry }];
  });
}

/** Runs on the agent, so that a changed filter applies without a new query. A filter that fails matches no instance. */
function filterInstances(
  instances: readonly CheckServiceNode[],
  filter: string,
): readonly CheckServiceNode[] {
  try {
    return instances.filter(compileFilter(filter, CheckServiceNode));
  } catch (error) {
    if (error instanceof RollcallError) return [];
    throw error;
  }
}

/** Returns the settings of the wildcard for all services that have no proxy. */
function readOthers(
  context: SnapshotContext,
  wildcard: Entry,
  named: readonly Entry[],
  Token: string,
  read: Read,
): readonly Entry[] | undefined {
  const names = readServiceNames(context, Token, read)?.filter(
    (name) => name !== "consul" && named.every((entry) => entry.Name !== name),
  );
  if (names === undefined) return undefined;
  const instances = names.map((Name) => readServices(context, { Name, Token }, read));
  if (instances.includes(undefined)) return undefined;
  return names
    .filter((_, index) => instances[index]?.every(({ Service }) => Service.Kind === ""))
    .map((Name) => ({ ...wildcard, Name }));
}
