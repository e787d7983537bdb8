/**
 * Access to the catalog: nodes, services and checks, also as the health endpoints and the web UI
 * show them.
 */
import {
  readerOfImports,
  requireAccess,
  requireAccessToStored,
  type Authorizer,
  type ResolvedToken,
} from "../../acl/index.ts";
import { filterInSteps, type Steps } from "../../collections/index.ts";
import {
  ANONYMOUS_ACCESSOR_ID,
  entriesOf,
  statusTimes,
  type CheckServiceNode,
  type HealthCheck,
  type NodeInfo,
  type ServiceNode,
} from "../../model/index.ts";
import type { Answer, Instances, NodeDump } from "../../rpc/index.ts";
import type { ServiceRecord } from "../state/index.ts";
import { summarizeAfterOthers } from "./catalog-summary.ts";
import { requireDeregistration, requireRegistration } from "./affected-records.ts";
import {
  filterLargeValue,
  filterValue,
  type AccessContext,
  type AccessRules,
  type ReplyFilter,
} from "./access-rule.ts";
import { historyFilterOf } from "./history.ts";
import { requireUsageAccess } from "./usage.ts";

export const canReadNode = ({ authorizer }: ResolvedToken, node: string): boolean =>
  authorizer.allows("node", node, "read");
export const canReadService = ({ authorizer }: ResolvedToken, service: string): boolean =>
  authorizer.allows("service", service, "read");
const canReadAllNodes = (authorizer: Authorizer): boolean => authorizer.allowsAll("node", "read");

/**
 * Combines two permissions without a short circuit. Both are always checked, so that a recording of
 * the token's checks contains both.
 */
const areBoth = (nodes: boolean, services: boolean): boolean => nodes && services;
/** Returns whether a result with any nodes and services needs no filter. */
export const canReadCatalog = (authorizer: Authorizer): boolean =>
  areBoth(canReadAllNodes(authorizer), authorizer.allowsAll("service", "read"));
/**
 * Whether a token may read all nodes and one service, so that a reply about that service needs no
 * filter.
 */
const canReadServiceOnAllNodes = (authorizer: Authorizer, service: string): boolean =>
  areBoth(canReadAllNodes(authorizer), authorizer.allowsAll("service", "read", service));
/**
 * Whether a token may read one node and all services, so that a reply about that node needs no
 * filter.
 */
const canReadAllServicesOnNode = (authorizer: Authorizer, node: string): boolean =>
  areBoth(authorizer.allowsAll("node", "read", node), authorizer.allowsAll("service", "read"));

type ServiceNodes = { readonly ServiceNodes: readonly ServiceNode[] };

/** Returns whether the caller may read a check: its node, and its service if it has one. */
export const canReadCheck = (caller: ResolvedToken, { Node, ServiceName }: HealthCheck): boolean =>
  canReadNode(caller, Node) && (ServiceName === "" || canReadService(caller, ServiceName));

export const canReadInstance = (caller: ResolvedToken, node: string, service: string): boolean =>
  canReadNode(caller, node) && canReadService(caller, service);

export const filterNodes = (
  caller: ResolvedToken,
  instances: readonly CheckServiceNode[],
): readonly CheckServiceNode[] =>
  instances.filter(({ Node, Service }) => canReadInstance(caller, Node.Node, Service.Service));

const filterNodesInSteps = (
  caller: ResolvedToken,
  instances: readonly CheckServiceNode[],
): Steps<CheckServiceNode[]> =>
  filterInSteps(instances, ({ Node, Service }) =>
    canReadInstance(caller, Node.Node, Service.Service),
  );

/** Returns the instances of a service that the caller may see. */
export function* readableInstances(
  caller: ResolvedToken,
  service: string,
  instances: readonly ServiceRecord[],
): Steps<readonly ServiceRecord[]> {
  if (canReadServiceOnAllNodes(caller.authorizer, service)) return instances;
  return yield* filterInSteps(instances, ({ Node, Service }) =>
    canReadInstance(caller, Node, Service.Service),
  );
}

function filterInstances(
  caller: ResolvedToken,
  service: string,
): ReplyFilter<Answer<Instances>> | undefined {
  if (canReadServiceOnAllNodes(caller.authorizer, service)) return undefined;
  return filterValue(caller, (value) => ({
    Nodes: filterNodes(caller, value.Nodes),
    Excluded: value.Excluded.filter(({ Node, Service = service }) =>
      canReadInstance(caller, Node, Service),
    ),
  }));
}

/**
 * How a caller gets the answers of a feed. With the filter note, an answer to a query that selects
 * by content says that ACLs may have filtered it. See `hidingMatches`.
 */
export type FeedAccess = "plain" | "with filter note";

/**
 * Decides whether a caller may use the shared feed of a service. Returns undefined unless the
 * caller may read a service on all nodes, so that `filterInstances` and `filterProxies` would
 * remove nothing.
 *
 * @param names those of the instances
 */
export function feedAccessOf(
  caller: ResolvedToken,
  service: string,
  names: readonly string[],
): FeedAccess | undefined {
  if (canReadServiceOnAllNodes(caller.authorizer, service)) return "plain";
  const canReadAll = [service, ...names].every((name) => canReadService(caller, name));
  if (!canReadAll || !canReadAllNodes(caller.authorizer)) return undefined;
  return caller.accessor === ANONYMOUS_ACCESSOR_ID ? "plain" : "with filter note";
}

function filterServiceNodes(
  caller: ResolvedToken,
  service: string,
): ReplyFilter<Answer<ServiceNodes>> | undefined {
  if (canReadServiceOnAllNodes(caller.authorizer, service)) return undefined;
  return filterValue(caller, ({ ServiceNodes }) => ({
    ServiceNodes: ServiceNodes.filter(({ Node, ServiceName }) =>
      canReadInstance(caller, Node, ServiceName),
    ),
  }));
}

function filterChecks(
  caller: ResolvedToken,
  context: AccessContext,
  readsAll: boolean,
): ReplyFilter<Answer<{ readonly HealthChecks: readonly HealthCheck[] }>> | undefined {
  if (readsAll) return undefined;
  return filterLargeValue(caller, context, function* ({ HealthChecks }) {
    const isReadable = (check: HealthCheck): boolean => canReadCheck(caller, check);
    return { HealthChecks: yield* filterInSteps(HealthChecks, isReadable) };
  });
}

export const catalogAccess: AccessRules<"Catalog"> = {
  "Catalog.Register": (caller, request, records) => {
    requireRegistration(caller, request, records);
    return undefined;
  },
  "Catalog.Deregister": (caller, request, records) => {
    requireDeregistration(caller, request, records);
    return undefined;
  },
  "Catalog.ListDatacenters": "public",
  "Catalog.ListNodes": (caller) =>
    canReadAllNodes(caller.authorizer)
      ? undefined
      : filterValue(caller, ({ Nodes }) => ({
          Nodes: Nodes.filter(({ Node }) => canReadNode(caller, Node)),
        })),
  "Catalog.ListServices": (caller) =>
    caller.authorizer.allowsAll("service", "read")
      ? undefined
      : filterValue(caller, ({ Services }) => ({
          Services: readableKeys(Services, (name) => canReadService(caller, name)),
        })),
  "Catalog.ServiceNodes": (caller, { ServiceName }) => filterServiceNodes(caller, ServiceName),
  "Catalog.ConnectNodes": (caller, { ServiceName }) =>
    canReadService(caller, ServiceName)
      ? filterServiceNodes(caller, ServiceName)
      : filterValue<ServiceNodes>(caller, () => ({ ServiceNodes: [] })),
  "Catalog.VirtualIPForService": (caller, { ServiceName }) => {
    requireAccess(caller, "service", ServiceName, "read");
    return undefined;
  },
  "Catalog.GatewayServices": (caller, { ServiceName }) => {
    requireAccess(caller, "service", ServiceName, "read");
    return filterValue(caller, ({ Services }) => ({
      Services: Services?.filter(({ Service }) => canReadService(caller, Service.Name)) ?? null,
    }));
  },
  /** A node that the caller may not see looks like an unknown one. */
  "Catalog.NodeServices": (caller, { Node }) =>
    canReadAllServicesOnNode(caller.authorizer, Node)
      ? undefined
      : filterValue(caller, ({ NodeServices }) => {
          if (NodeServices === null || !canReadNode(caller, NodeServices.Node.Node)) {
            return { NodeServices: null };
          }
          const Services = readableKeys(NodeServices.Services ?? {}, (_, { Service }) =>
            canReadService(caller, Service),
          );
          return { NodeServices: { ...NodeServices, Services } };
        }),
  "Catalog.NodeServiceList": (caller, { Node: node }) =>
    canReadAllServicesOnNode(caller.authorizer, node)
      ? undefined
      : filterValue(caller, ({ NodeServices: { Node, Services } }) => {
          if (Node === null || !canReadNode(caller, Node.Node)) {
            return { NodeServices: { Node: null, Services: null } };
          }
          return {
            NodeServices: {
              Node,
              Services: Services?.filter(({ Service }) => canReadService(caller, Service)) ?? null,
            },
          };
        }),
};

/**
 * The rule for queries that find the proxies or gateways of a service. They need access to the
 * service itself, too.
 */
const filterProxies: AccessRules<"Health">["Health.ConnectNodes"] = (caller, { ServiceName }) =>
  canReadService(caller, ServiceName)
    ? filterInstances(caller, ServiceName)
    : filterValue<Instances>(caller, () => ({ Nodes: [], Excluded: [] }));

export const healthAccess: AccessRules<"Health"> = {
  "Health.ServiceNodes": (caller, { ServiceName }) => filterInstances(caller, ServiceName),
  "Health.ConnectNodes": filterProxies,
  "Health.IngressNodes": filterProxies,
  "Health.NodeChecks": (caller, { Node }, context) =>
    filterChecks(caller, context, canReadAllServicesOnNode(caller.authorizer, Node)),
  "Health.ServiceChecks": (caller, { ServiceName }, context) =>
    filterChecks(caller, context, canReadServiceOnAllNodes(caller.authorizer, ServiceName)),
  "Health.ChecksInState": (caller, _, context) =>
    filterChecks(caller, context, canReadCatalog(caller.authorizer)),
};

function filterNodeDump(
  caller: ResolvedToken,
  context: AccessContext,
  readsAll: boolean,
): ReplyFilter<Answer<NodeDump>> | undefined {
  if (readsAll) return undefined;
  return filterLargeValue(caller, context, function* ({ Dump, ImportedDump }) {
    const imported = ImportedDump && (yield* readableParts(readerOfImports(caller), ImportedDump));
    return {
      Dump: yield* readableParts(caller, Dump),
      ...(imported && { ImportedDump: imported }),
    };
  });
}

function* readableParts(caller: ResolvedToken, nodes: readonly NodeInfo[]): Steps<NodeInfo[]> {
  const parts: NodeInfo[] = [];
  for (const node of nodes) {
    const part = readablePart(caller, node);
    if (part !== undefined) parts.push(part);
    yield;
  }
  return parts;
}

/** Returns what the caller may read of a node; undefined: nothing. */
export const readablePart = (caller: ResolvedToken, info: NodeInfo): NodeInfo | undefined =>
  canReadNode(caller, info.Node)
    ? {
        ...info,
        Services: info.Services?.filter(({ Service }) => canReadService(caller, Service)) ?? null,
        Checks: info.Checks?.filter((check) => canReadCheck(caller, check)) ?? null,
      }
    : undefined;

function requireAclWrite(caller: ResolvedToken): undefined {
  requireAccess(caller, "acl", "", "write");
  return undefined;
}

const readableNames = (caller: ResolvedToken) =>
  filterValue<{ readonly Services: readonly { readonly Name: string }[] }>(
    caller,
    ({ Services }) => ({
      Services: Services.filter(({ Name }) => canReadService(caller, Name)),
    }),
  );

export const internalAccess: AccessRules<"Internal"> = {
  "Internal.HiddenReaders": (caller, { Prefix }): undefined => {
    requireAccess(caller, "key", Prefix, "read");
  },
  "Internal.IntentionUpstreams": readableNames,
  "Internal.IntentionUpstreamsDestination": readableNames,
  "Internal.PeeredUpstreams": (caller): undefined => {
    if (!caller.authorizer.allowsAny("service", "write")) {
      requireAccess(caller, "service", "any service", "write");
    }
  },
  "Internal.ExportedServicesForPeer": (caller) =>
    caller.authorizer.allows("mesh", "", "write") ? undefined : readableNames(caller),
  "Internal.ExportedPeeredServices": (caller) =>
    filterValue(caller, ({ Services }) => {
      const byPeer = entriesOf(Services).map(
        ([peer, names]) =>
          [peer, (names ?? []).filter(({ Name }) => canReadService(caller, Name))] as const,
      );
      return { Services: Object.fromEntries(byPeer.filter(([, names]) => names.length > 0)) };
    }),
  "Internal.ServiceGateways": (caller, { ServiceName }) => {
    requireAccess(caller, "service", ServiceName, "read");
    return filterValue(caller, ({ Nodes }) => ({ Nodes: filterNodes(caller, Nodes) }));
  },
  "Internal.GatewayServiceDump": (caller, { ServiceName }) => {
    requireAccess(caller, "service", ServiceName, "read");
    return filterValue(caller, ({ Dump }) => ({
      Dump: Dump.filter(
        ({ Node, GatewayService }) =>
          canReadService(caller, GatewayService.Service.Name) &&
          (Node === null || canReadNode(caller, Node.Node)),
      ),
    }));
  },
  "Internal.CatalogOverview": (caller): undefined => {
    requireAccess(caller, "operator", "", "read");
  },
  /**
   * The numbers of instances cannot be filtered, so they are counted again from the records that
   * the caller may see.
   */
  "Internal.CatalogSummary": (caller, _, { view, scheduler }) =>
    canReadCatalog(caller.authorizer)
      ? undefined
      : filterValue(caller, ({ FailingChecks }) =>
          summarizeAfterOthers(view, scheduler, {
            timeOf: statusTimes(FailingChecks ?? []),
            select: (node) => readablePart(caller, node),
          }),
        ),
  "Internal.RecentChanges": (caller, filter) => historyFilterOf(caller, filter),
  "Internal.PurgeHistory": requireAclWrite,
  "Internal.PurgeOwnHistory": requireAclWrite,
  "Internal.PurgeKeys": requireAclWrite,
  "Internal.PurgeStatus": requireAclWrite,
  "Internal.OwnPurgeStatus": requireAclWrite,
  "Internal.Usage": requireUsageAccess,
  "Internal.ExchangeUsage": requireAclWrite,
  /** The handler checks the secret in the request. */
  "Internal.HandOverUsage": "public",
  "Internal.AssignManualServiceVIPs": (caller) => {
    requireAccess(caller, "mesh", "", "write");
    return undefined;
  },
  "Internal.NodeDump": (caller, _, context) =>
    filterNodeDump(caller, context, canReadCatalog(caller.authorizer)),
  "Internal.NodeInfo": (caller, { Node }, context) =>
    filterNodeDump(caller, context, canReadAllServicesOnNode(caller.authorizer, Node)),
  "Internal.ServiceDump": (caller, _, context) =>
    canReadCatalog(caller.authorizer)
      ? undefined
      : filterLargeValue(caller, context, function* ({ Nodes, ImportedNodes }) {
          const imported =
            ImportedNodes && (yield* filterNodesInSteps(readerOfImports(caller), ImportedNodes));
          return {
            Nodes: yield* filterNodesInSteps(caller, Nodes),
            ...(imported && { ImportedNodes: imported }),
          };
        }),
};

export const coordinateAccess: AccessRules<"Coordinate"> = {
  "Coordinate.Update": (caller, { Node }) => {
    requireAccess(caller, "node", Node, "write");
    return undefined;
  },
  "Coordinate.ListNodes": (caller) =>
    canReadAllNodes(caller.authorizer)
      ? undefined
      : filterValue(caller, ({ Coordinates }) => ({
          Coordinates: Coordinates.filter(({ Node }) => canReadNode(caller, Node)),
        })),
  "Coordinate.Node": (caller, { Node }) => {
    requireAccess(caller, "node", Node, "read");
    return undefined;
  },
};

function readableKeys<T>(
  record: Readonly<Record<string, T>>,
  isReadable: (key: string, value: T) => boolean,
): Record<string, T> {
  const readable = Object.create(null) as Record<string, T>;
  for (const [key, value] of entriesOf(record)) {
    if (isReadable(key, value)) readable[key] = value;
  }
  return readable;
}

/** A task needs the permissions of the same change at the agent itself. */
export const agentTaskAccess: AccessRules<"AgentTask"> = {
  "AgentTask.Request": (caller, { Node, ServiceID }, { view }) => {
    const service = ServiceID === "" ? undefined : view.service(Node, ServiceID)?.Service.Service;
    if (service === undefined) requireAccess(caller, "node", Node, "write");
    else requireAccessToStored(caller, "service", service, "write");
    return undefined;
  },
  /** An agent fetches its tasks with its own token, which may write its node. */
  "AgentTask.Next": (caller, { Node }) => {
    requireAccess(caller, "node", Node, "write");
    return undefined;
  },
};
