/** Validates a `service-resolver`: its subsets, and what refers to them. */
import { messageOf } from "../../errors/index.ts";
import { parseExpression } from "../../model/filter/index.ts";
import type { ServiceResolver } from "../../model/index.ts";
import { validateLoadBalancer } from "./validate-load-balancer.ts";

const SUBSET_NAME = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;
const SUBSET_NAME_RULE =
  "must be 63 characters or fewer, begin or end with lower case alphanumeric characters, and contain lower case alphanumeric characters or '-' in between";

/** Converts the names of datacenters to lower case, as agents do with their own. */
export function normalizeResolver(entry: ServiceResolver): ServiceResolver {
  const { Redirect, Failover } = entry;
  const fold = <T extends { readonly Datacenter: string }>(target: T): T => ({
    ...target,
    Datacenter: target.Datacenter.toLowerCase(),
  });
  const failovers = Object.entries(Failover ?? {}).map(([subset, one]) => {
    const Datacenters = one.Datacenters?.map((name) => name.toLowerCase()) ?? null;
    return [subset, { ...one, Datacenters, Targets: one.Targets?.map(fold) ?? null }] as const;
  });
  return {
    ...entry,
    Redirect: Redirect && fold(Redirect),
    Failover: Failover && Object.fromEntries(failovers),
  };
}

export function validateResolver(entry: ServiceResolver): string | undefined {
  const { DefaultSubset, ConnectTimeout, RequestTimeout, LoadBalancer } = entry;
  for (const [name, { Filter }] of Object.entries(entry.Subsets ?? {})) {
    if (name === "") return "Subset defined with empty name";
    if (!SUBSET_NAME.test(name)) return `Subset "${name}" is invalid: ${SUBSET_NAME_RULE}`;
    try {
      if (Filter !== "") parseExpression(Filter);
    } catch (error) {
      return `Filter for subset "${name}" is not a valid expression: ${messageOf(error)}`;
    }
  }
  if (!hasSubset(entry, DefaultSubset)) {
    return `DefaultSubset "${DefaultSubset}" is not a valid subset`;
  }
  const error = validateLocality(entry) ?? validateRedirect(entry) ?? validateFailover(entry);
  if (error !== undefined) return error;
  for (const [name, timeout] of Object.entries({ ConnectTimeout, RequestTimeout })) {
    if (timeout < 0) return `Bad ${name} '${timeout / 1e9}s', must be >= 0`;
  }
  return LoadBalancer === null ? undefined : validateLoadBalancer(LoadBalancer);
}

export const validateLocality = ({
  PrioritizeByLocality,
}: Pick<ServiceResolver, "PrioritizeByLocality">): string | undefined =>
  PrioritizeByLocality?.Mode ? "Prioritize-by-locality requires Consul Enterprise " : undefined;

const hasSubset = ({ Subsets }: ServiceResolver, name: string): boolean =>
  name === "" || Object.hasOwn(Subsets ?? {}, name);

function validateRedirect(entry: ServiceResolver): string | undefined {
  const { Name, Redirect, Failover } = entry;
  if (Redirect === null) return undefined;
  if (Object.keys(Failover ?? {}).length > 0) return "Redirect and Failover cannot both be set";
  const { Service, ServiceSubset, Namespace, Datacenter, Peer } = Redirect;
  const conflict = conflictWithPeer(Redirect, "Redirect.");
  if (conflict !== undefined) return conflict;
  if (Service === Name && !hasSubset(entry, ServiceSubset) && Service !== "") {
    return `Redirect.ServiceSubset "${ServiceSubset}" is not a valid subset of "${Service}"`;
  }
  if (Service !== "") return undefined;
  if (ServiceSubset !== "") return "Redirect.ServiceSubset defined without Redirect.Service";
  if (Namespace !== "") return "Redirect.Namespace defined without Redirect.Service";
  if (Peer !== "") return "Redirect.Peer defined without Redirect.Service";
  return Datacenter === "" ? "Redirect is empty" : undefined;
}

/**
 * Returns an error text if a target combines a peer with a subset, partition or datacenter. A peer
 * exports a service as a whole, from one datacenter.
 *
 * @param path precedes the names of fields in the error
 */
function conflictWithPeer(
  target: Readonly<Record<"Peer" | "ServiceSubset" | "Partition" | "Datacenter", string>>,
  path = "",
): string | undefined {
  if (target.Peer === "") return undefined;
  if (target.ServiceSubset !== "") return `${path}Peer cannot be set with ${path}ServiceSubset`;
  if (target.Partition !== "") return `${path}Partition cannot be set with ${path}Peer`;
  return target.Datacenter === "" ? undefined : `${path}Peer cannot be set with ${path}Datacenter`;
}

function validateFailover(entry: ServiceResolver): string | undefined {
  for (const [subset, failover] of Object.entries(entry.Failover ?? {})) {
    const { Service, ServiceSubset, Namespace, Datacenters } = failover;
    const name = `Bad Failover["${subset}"]`;
    if (failover.Policy?.Mode) {
      return `${name}: Setting failover policies requires Consul Enterprise`;
    }
    if (subset !== "*" && !hasSubset(entry, subset)) return `${name}: not a valid subset subset`;
    if (failover.Targets?.length) {
      const error = validateTargets(entry, subset);
      if (error !== undefined) return `${name}${error}`;
      continue;
    }
    if (`${Service}${ServiceSubset}${Namespace}` === "" && !Datacenters?.length) {
      return `${name}: one of Service, ServiceSubset, Namespace, Targets, SamenessGroup, or Datacenters is required`;
    }
    const isOwn = Service === "" || Service === entry.Name;
    if (isOwn && !hasSubset(entry, ServiceSubset)) {
      return `${name}: ServiceSubset "${ServiceSubset}" is not a valid subset of "${Service}"`;
    }
    if (Datacenters?.includes("") === true) return `${name}.Datacenters: found empty datacenter`;
  }
  return undefined;
}

/**
 * Returns the first error in the `Targets` of a subset's failover. They cannot be combined with
 * `Datacenters`, `ServiceSubset` or `Service`.
 */
function validateTargets(entry: ServiceResolver, subset: string): string | undefined {
  const { Service = "", ServiceSubset = "", Datacenters, Targets } = entry.Failover?.[subset] ?? {};
  if (Datacenters?.length) return ": Targets cannot be set with Datacenters";
  if (ServiceSubset !== "") return ": Targets cannot be set with ServiceSubset";
  if (Service !== "") return ": Targets cannot be set with Service";
  for (const [i, target] of (Targets ?? []).entries()) {
    const conflict = conflictWithPeer(target);
    if (conflict !== undefined) return `.Targets[${i}]: ${conflict}`;
    const isOwn = target.Service === "" || target.Service === entry.Name;
    if (isOwn && !hasSubset(entry, target.ServiceSubset)) {
      return `.Targets[${i}]: ServiceSubset "${target.ServiceSubset}" is not a valid subset of "${entry.Name}"`;
    }
  }
  return undefined;
}
