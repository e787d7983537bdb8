/** Catalog: registers and lists nodes, services and checks. */
import type { ResolvedToken } from "../../acl/index.ts";
import { filterInSteps, forEachInSteps, type Steps } from "../../collections/index.ts";
import { refused } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import {
  catalogCheckType,
  COMMAND_BYTES_MAX,
  commandTooLarge,
  foldCase,
  Node as NodeSchema,
  NodeService as NodeServiceSchema,
  ServiceNode as ServiceNodeSchema,
  validateMeshFields,
  validatePorts,
  validateUuid,
  withDefaultPort,
  type HealthCheck,
  type Node,
  type NodeService,
  type RegisterRequest,
  type ServiceNode,
  type Command,
} from "../../model/index.ts";
import { missingMeta, type ServiceQuery } from "../../rpc/index.ts";
import {
  indexRow,
  respellCheckCommands,
  type ApplyResult,
  type IndexView,
  type ReadView,
  type ServiceRecord,
} from "../state/index.ts";
import { centralConfigKeyOf, withCentralConfig, withCentralConfigIndex } from "./central-config.ts";
import { CheckOwners } from "./check-owners.ts";
import { canReadInstance, canReadNode, unknownServiceOf } from "../access/index.ts";
import {
  connectIndex,
  connectInstances,
  gatewayIndex,
  servicesOfGateway,
} from "./gateway-services.ts";
import { valueOf, withAuthor, type EndpointContext, type Handlers } from "./handler.ts";
import {
  FilterCache,
  metaCacheKey,
  nearNodeOf,
  partialReader,
  readableFilter,
  selectComparableNodes,
  selectReadableNodes,
  selectRecords,
  sortByDistance,
  withNonNullTags,
  type ListSelection,
  type NodeSet,
} from "./list-options.ts";
import {
  cacheKeyOf,
  catalogQueryHandler,
  permissionKeyOf,
  queryHandler,
  type Query,
} from "./blocking-query.ts";

const nodeFilters = new FilterCache(NodeSchema);
const instanceFilters = new FilterCache(ServiceNodeSchema);
const serviceFilters = new FilterCache(NodeServiceSchema);

/**
 * Proposes a command that deletes instances. Before it, proposes the commands that correct the
 * spelling of `ServiceID` in their checks, which Consul needs
 * (server/state/catalog/check-spelling.ts). It does not wait in between, because the caller's
 * permissions could change meanwhile.
 */
export function applyDeletion(
  context: EndpointContext,
  command: Command,
  instances: readonly (readonly [node: string, id: string])[],
  token?: string,
): Promise<ApplyResult> {
  const seen = new Set<string>();
  for (const [node, id] of instances) {
    const key = JSON.stringify([foldCase(node), foldCase(id)]);
    if (seen.has(key)) continue;
    seen.add(key);
    for (const first of respellCheckCommands(context.store.view(), node, id)) {
      // A failure is ignored here, because all servers then refuse the deletion, which reports it.
      context.apply(first, { isDelete: true }).catch(() => {});
    }
  }
  return context.apply(command, { token });
}

export const catalogHandlers: Handlers<"Catalog"> = {
  "Catalog.Register": async (context, request) => {
    if (request.Node === "") throw refused("Must provide node");
    if (request.Address === "" && !request.SkipNodeUpdate) {
      throw refused("Must provide address if SkipNodeUpdate is not set");
    }
    if (request.ID !== "") {
      const fault = validateUuid(request.ID);
      if (fault !== undefined) throw refused(`Bad node ID: ${fault}`);
    }

    const service = request.Service && serviceWithDefaults(request.Service);
    const Checks = checksWithDefaults(request);
    // A deregistration with an empty ID would remove the whole node.
    if (service?.ID === "") throw refused(describeMissingId("service"));
    if (Checks.some(({ CheckID }) => CheckID === "")) {
      throw refused(`${describeMissingId("check")} on node ${goQuote(request.Node)}`);
    }
    requireFewRepeatedTags(context.store.view(), service === null ? [] : [service], Checks);
    const owners = new CheckOwners(context);
    const taken = Checks.map((check) => owners.set(check)).find(Boolean);
    if (taken !== undefined && request.IsFromCaller) throw refused(taken);

    const result = await withAuthor(context, { isCallerUnknown: !request.IsFromCaller }).apply({
      type: "Register",
      body: {
        Datacenter: context.datacenter,
        ID: request.ID,
        Node: request.Node,
        Address: request.Address,
        TaggedAddresses: request.TaggedAddresses,
        NodeMeta: request.NodeMeta,
        Service: service,
        Check: null,
        Checks,
        Locality: request.Locality,
        SkipNodeUpdate: request.SkipNodeUpdate,
      },
    });
    if (result.kind === "refused") {
      const isKnown = (id: string): boolean =>
        id === "" ||
        id === service?.ID ||
        context.store.view().service(request.Node, id) !== undefined;
      const orphan = Checks.find(({ ServiceID }) => !isKnown(ServiceID));
      if (orphan !== undefined) throw unknownServiceOf(orphan);
    }
    valueOf(result);
  },
  "Catalog.Deregister": async (context, { Node, ServiceID, CheckID, IsFromCaller }) => {
    if (Node === "") throw refused("Must provide node");
    const body = { Datacenter: context.datacenter, Node, ServiceID, CheckID, PeerName: "" };
    const authored = withAuthor(context, { isCallerUnknown: !IsFromCaller });
    valueOf(await applyDeletion(authored, { type: "Deregister", body }, [[Node, ServiceID]]));
  },
  "Catalog.ListDatacenters": ({ datacenters }) => datacenters.names(),
  "Catalog.VirtualIPForService": ({ store }, { ServiceName, PeerName }) =>
    store.view().virtualIp(ServiceName, PeerName)?.address ?? "",
  "Catalog.ListNodes": catalogQueryHandler((args, caller) => {
    const { matches, filterKey } = readableFilter<Node>(
      nodeFilters,
      args.Filter,
      caller,
      (reader, { Node }) => canReadNode(reader, Node),
    );
    const { NodeMetaFilters } = args;
    const nodes = selectComparableNodes(args, caller);
    return {
      cacheKey: cacheKeyOf(
        "Catalog.ListNodes",
        nodes.cacheKey,
        filterKey,
        metaCacheKey(NodeMetaFilters),
        nearNodeOf(args),
      ),
      *evaluate(view) {
        const found = yield* filterInSteps(
          view.nodes(),
          (node) =>
            nodes.has(node.Node) &&
            missingMeta(node.Meta, NodeMetaFilters) === undefined &&
            matches(node),
        );
        return { Nodes: yield* sortByDistance(view, nearNodeOf(args), found, ({ Node }) => Node) };
      },
      index: (indexes) => indexes.index(indexRow.nodes),
    };
  }),
  "Catalog.ListServices": queryHandler(({ NodeMetaFilters, Filter, PeerName }, caller) => {
    if (PeerName) throw refused("listing service names imported from a peer is not supported");
    const hasMetaFilter = Object.keys(NodeMetaFilters).length > 0;
    const matches = instanceFilters.get(Filter, caller);
    const reader = hasMetaFilter || Filter !== "" ? partialReader(caller) : undefined;
    const isReadable = ({ Node, Service }: ServiceRecord): boolean =>
      reader === undefined || canReadInstance(reader, Node, Service.Service);
    return {
      cacheKey: cacheKeyOf(
        "Catalog.ListServices",
        metaCacheKey(NodeMetaFilters),
        Filter,
        reader === undefined ? "" : permissionKeyOf(reader),
      ),
      // Gateways such as APISIX learn of a moved instance only from the index of this list. With a
      // filter, the value itself depends on all instances.
      watchedTable: hasMetaFilter || Filter !== "" ? undefined : "services",
      *evaluate(view) {
        if (!hasMetaFilter && Filter === "") return { Services: view.tagsByService() };
        const onNodes = hasMetaFilter
          ? yield* instancesByNodeMeta(view, NodeMetaFilters, selectReadableNodes(reader))
          : view.services();
        const instances = yield* filterInSteps(onNodes, isReadable);
        const found =
          Filter === ""
            ? instances
            : yield* filterInSteps(instances, (record) => {
                const node = view.nodeOf(record);
                return node !== undefined && matches(serviceNode(node, record.Service));
              });
        return { Services: yield* tagsByService(found) };
      },
      index: (indexes) =>
        indexes.index(
          indexRow.services,
          ...(hasMetaFilter || Filter !== "" ? [indexRow.nodes] : []),
        ),
    };
  }),
  "Catalog.ServiceNodes": catalogQueryHandler((args, caller) => {
    const { ServiceName, ServiceAddress = "" } = args;
    if (ServiceAddress !== "") {
      // Reverse DNS lookups select instances by their address.
      return {
        ...instancesQuery("Catalog.ServiceNodes", args, caller, (view) =>
          view.instancesAt(ServiceAddress),
        ),
        index: withCentralConfigIndex(args, nodeIndex),
      };
    }
    return {
      ...instancesQuery("Catalog.ServiceNodes", args, caller, (view) =>
        view.instances(ServiceName),
      ),
      index: withCentralConfigIndex(args, (indexes) =>
        indexes.serviceIndex(ServiceName, [indexRow.nodes, indexRow.services]),
      ),
    };
  }),
  /**
   * Lists the instances that accept mesh connections for a service. Ignores tags, like Consul. The
   * index covers all services, since any of them can be a proxy for this one.
   */
  "Catalog.ConnectNodes": catalogQueryHandler((args, caller) => ({
    ...instancesQuery("Catalog.ConnectNodes", { ...args, ServiceTags: [] }, caller, (view) =>
      connectInstances(view, args.ServiceName),
    ),
    index: withCentralConfigIndex(args, (indexes) => connectIndex(indexes)),
  })),
  "Catalog.GatewayServices": queryHandler(({ ServiceName }, caller) => ({
    cacheKey: cacheKeyOf("Catalog.GatewayServices", ServiceName, String(caller === undefined)),
    evaluate: (view) => {
      const services = servicesOfGateway(view, ServiceName);
      // Consul's ACL filter turns nil into an empty list.
      return { Services: services.length === 0 && caller === undefined ? null : services };
    },
    index: (indexes) => gatewayIndex(indexes, indexRow.services),
  })),
  "Catalog.NodeServices": catalogQueryHandler(({ Node, Filter }, caller) => {
    const { matches, filterKey } = serviceFilter(Filter, caller);
    const nodes = selectReadableNodes(caller, Node);
    return {
      cacheKey: cacheKeyOf("Catalog.NodeServices", Node, filterKey, nodes.cacheKey),
      *evaluate(view) {
        const found = yield* servicesOfNode(view, Node, nodes, matches);
        if (found === undefined) return { NodeServices: null };
        const Services = Object.create(null) as Record<string, NodeService>;
        for (const service of found.services) Services[service.ID] = service;
        return { NodeServices: { Node: found.node, Services } };
      },
      index: (indexes, { NodeServices }) =>
        NodeServices === null ? MISSING_NODE_INDEX : nodeIndex(indexes),
    };
  }),
  "Catalog.NodeServiceList": catalogQueryHandler((args, caller) => {
    const { Node, Filter } = args;
    const { matches, filterKey } = serviceFilter(Filter, caller);
    const nodes = selectReadableNodes(caller, Node);
    const indexOfKnown = withCentralConfigIndex(args, nodeIndex);
    return {
      cacheKey: cacheKeyOf(
        "Catalog.NodeServiceList",
        Node,
        filterKey,
        nodes.cacheKey,
        centralConfigKeyOf(args, caller),
      ),
      *evaluate(view) {
        const found = yield* servicesOfNode(view, Node, nodes, matches, (records) =>
          withCentralConfig(view, args, caller, records),
        );
        // As in Consul, `Services` is null for a node without services. With a filter, it is always
        // a list, even an empty one.
        const hasList = found !== undefined && (Filter !== "" || found.services.length > 0);
        return {
          NodeServices: { Node: found?.node ?? null, Services: hasList ? found.services : null },
        };
      },
      // Config entries do not count for a missing node. Otherwise the index could stay the same
      // when the node is removed.
      index: (indexes, { NodeServices }) =>
        NodeServices.Node === null ? MISSING_NODE_INDEX : indexOfKnown(indexes),
    };
  }),
};

export const MISSING_SERVICE_NAME =
  "Must provide service name (Service.Service) when service ID is provided";
export const ANY_ADDRESSES = new Set(["0.0.0.0", "::", "[::]"]);

const describeMissingId = (kind: "service" | "check"): string =>
  `failed inserting ${kind}: failed inserting ${kind}: object missing primary index`;

function serviceWithDefaults(given: NodeService): NodeService {
  const fault = validateMeshFields(given) ?? validatePorts(given);
  if (fault !== undefined) throw refused(fault);
  const service = withDefaultPort(given);
  const ID = service.ID === "" ? service.Service : service.ID;
  if (ID !== "" && service.Service === "") throw refused(MISSING_SERVICE_NAME);
  if (ANY_ADDRESSES.has(service.Address)) throw refused("Invalid service address");
  return ID === service.ID ? service : { ...service, ID };
}

function checksWithDefaults({ Node, Check, Checks }: RegisterRequest): readonly HealthCheck[] {
  const all = [...(Checks ?? []), ...(Check === null ? [] : [Check])];
  return all.map((check) => ({
    ...check,
    Node: check.Node === "" ? Node : check.Node,
    CheckID: check.CheckID === "" ? check.Name : check.CheckID,
    Type: check.Type === "" ? catalogCheckType(check.Definition) : check.Type,
  }));
}

function* instancesByNodeMeta(
  view: ReadView,
  wanted: Readonly<Record<string, string>>,
  readable: NodeSet,
): Steps<ServiceRecord[]> {
  const nodes = yield* filterInSteps(
    view.nodes(),
    (node) => readable.has(node.Node) && missingMeta(node.Meta, wanted) === undefined,
  );
  // The index covers all instances, and blocking queries return when it rises.
  view.table("services");
  const found: ServiceRecord[] = [];
  for (const { Node } of nodes) {
    yield* forEachInSteps(view.servicesOfNode(Node), (record) => found.push(record));
    yield;
  }
  return found;
}

function* tagsByService(instances: readonly ServiceRecord[]): Steps<Record<string, string[]>> {
  const tags = new Map<string, Set<string>>();
  yield* forEachInSteps(instances, ({ Service }) => {
    const distinct = tags.get(Service.Service) ?? new Set();
    tags.set(Service.Service, distinct);
    for (const tag of Service.Tags ?? []) distinct.add(tag);
  });
  const byService = Object.create(null) as Record<string, string[]>;
  yield* forEachInSteps(tags, ([name, distinct]) => (byService[name] = [...distinct]));
  return byService;
}

function instancesQuery(
  method: string,
  args: ServiceQuery,
  caller: ResolvedToken | undefined,
  instances: (view: ReadView) => ServiceRecord[],
): Omit<Query<{ readonly ServiceNodes: readonly ServiceNode[] }>, "index"> {
  const { matches, filterKey } = readableFilter<ServiceNode>(
    instanceFilters,
    args.Filter,
    caller,
    (reader, { Node, ServiceName }) => canReadInstance(reader, Node, ServiceName),
  );
  const { ServiceName, ServiceTags, NodeMetaFilters } = args;
  const nodes = selectComparableNodes(args, caller);

  return {
    cacheKey: cacheKeyOf(
      method,
      nodes.cacheKey,
      ServiceName,
      args.ServiceAddress ?? "",
      JSON.stringify(ServiceTags),
      metaCacheKey(NodeMetaFilters),
      filterKey,
      nearNodeOf(args),
      centralConfigKeyOf(args, caller),
    ),
    evaluate: (view) => listInstances(view, instances(view), args, { caller, nodes, matches }),
  };
}

function serviceNode(node: Node, service: NodeService): ServiceNode {
  const instance = {
    ID: node.ID,
    Node: node.Node,
    Address: node.Address,
    Datacenter: node.Datacenter,
    TaggedAddresses: node.TaggedAddresses,
    NodeMeta: node.Meta,
    ServiceKind: service.Kind,
    ServiceID: service.ID,
    ServiceName: service.Service,
    ServiceTags: service.Tags ?? [],
    ServiceAddress: service.Address,
    ServiceTaggedAddresses: service.TaggedAddresses,
    ServiceWeights: service.Weights,
    ServiceMeta: service.Meta ?? {},
    ServicePort: service.Port,
    ServicePorts: service.Ports,
    ServiceSocketPath: service.SocketPath,
    ServiceEnableTagOverride: service.EnableTagOverride,
    ServiceProxy: service.Proxy,
    ServiceConnect: service.Connect,
    ServiceLocality: service.Locality,
    CreateIndex: service.CreateIndex,
    ModifyIndex: service.ModifyIndex,
  };
  return node.PeerName ? { ...instance, PeerName: node.PeerName } : instance;
}

function* servicesOfNode(
  view: ReadView,
  nameOrId: string,
  readable: NodeSet,
  matches: (record: ServiceRecord) => boolean,
  merge?: (records: readonly ServiceRecord[]) => Steps<readonly ServiceRecord[]>,
): Steps<{ readonly node: Node; readonly services: readonly NodeService[] } | undefined> {
  const node = view.nodeByNameOrId(nameOrId, readable.has);
  if (node === undefined) return undefined;
  const stored = view.servicesOfNode(node.Node);
  const records = merge === undefined ? stored : yield* merge(stored);
  const services = yield* filterInSteps(
    records.map(({ Service }) => withNonNullTags(Service)),
    (Service) => matches({ Node: node.Node, Service }),
  );
  return { node, services };
}

const serviceFilter = (expression: string, caller: ResolvedToken | undefined) =>
  readableFilter<ServiceRecord>(
    serviceFilters,
    expression,
    caller,
    (reader, { Node, Service }) => canReadInstance(reader, Node, Service.Service),
    ({ Service }) => Service,
  );

const MISSING_NODE_INDEX = 1;
const nodeIndex = (indexes: IndexView): number => indexes.index(indexRow.nodes, indexRow.services);

/**
 * Refuses a write that would repeat too many bytes in its checks. The state machine copies the name
 * and the tags of a service to each of its checks, and snapshots contain the copies. So they count
 * as part of the command that writes these services and checks.
 *
 * @throws {LimitError}
 */
export function requireFewRepeatedTags(
  view: ReadView,
  services: readonly NodeService[],
  checks: readonly HealthCheck[],
): void {
  let totalBytes = 0;
  for (const { Node, ServiceID } of checks) {
    const stored = view.service(Node, ServiceID)?.Service;
    const written = services.filter(({ ID }) => foldCase(ID) === foldCase(ServiceID));
    totalBytes += Node.length;
    for (const { Service, Tags } of written.length === 0 && stored !== undefined
      ? [stored]
      : written) {
      totalBytes += Service.length;
      for (const tag of Tags ?? []) totalBytes += tag.length + 1;
    }
    if (totalBytes > COMMAND_BYTES_MAX) throw commandTooLarge(totalBytes);
  }
}

function* listInstances(
  view: ReadView,
  stored: readonly ServiceRecord[],
  args: ServiceQuery,
  { caller, nodes, matches }: ListSelection<ServiceNode>,
): Steps<{ readonly ServiceNodes: readonly ServiceNode[] }> {
  const selected = yield* selectRecords(view, stored, args, nodes);
  const records = yield* withCentralConfig(view, args, caller, selected);
  const found: ServiceNode[] = [];
  yield* forEachInSteps(records, (record) => {
    const node = view.nodeOf(record);
    if (node === undefined) return;
    const instance = serviceNode(node, record.Service);
    if (matches(instance)) found.push(instance);
  });
  return {
    ServiceNodes: yield* sortByDistance(view, nearNodeOf(args), found, ({ Node }) => Node),
  };
}
