/** `/v1/catalog` (Consul HTTP API, "Catalog"). */
import { mapValues } from "../../collections/index.ts";
import {
  bool,
  DeregisterRequest,
  GatewayService,
  list,
  map,
  Node,
  NodeServiceList,
  NodeServices,
  omitEmpty,
  pointer,
  RegisterRequest,
  requireLocalScope,
  ServiceNode,
  struct,
  text,
} from "../../model/index.ts";
import type { Methods } from "../../rpc/index.ts";
import { checkObject, serviceObject } from "../audit.ts";
import { rejectHiddenSecrets } from "../check-secrets.ts";
import {
  CACHED_PARAMETERS,
  CATALOG_PARAMETERS,
  catalogOptions,
  consistencyOf,
  DATACENTERS_PARAMETERS,
  INSTANCES_PARAMETERS,
  LIST_PARAMETERS,
  MERGE_PARAMETERS,
  NEAR_PARAMETERS,
  nearOf,
  NODE_META_PARAMETERS,
  nodeMetaFilters,
  queryOptions,
  READ_PARAMETERS,
  requireParameter,
  TOKEN_PARAMETERS,
  tokenOf,
} from "../query-options.ts";
import { discoveryHeaders, read, readCacheable } from "../read.ts";
import { jsonBodyReader, type HttpRequest } from "../request.ts";
import { cacheHeaders, parseCacheControl } from "../cache-control.ts";
import {
  nodeWithWanAddress,
  serviceNodeWithNonNullLists,
  serviceNodeWithWanAddress,
  serviceWithWanAddress,
  translateAddresses,
  withNonNullTags,
} from "../response-records.ts";
import { cachedJsonBody, jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute, type Audit } from "../route.ts";

const NODES = list(Node);
const SERVICES = map(list(text()));
const SERVICE_NODES = list(ServiceNode);
const NODE_SERVICES = pointer(NodeServices);
const DATACENTERS = list(text());

type Value<M extends keyof Methods> = Methods[M]["reply"] extends { readonly value: infer V }
  ? V
  : never;

const nodesBody = cachedJsonBody(NODES, (value: Value<"Catalog.ListNodes">) => value.Nodes);
const servicesBody = cachedJsonBody(
  SERVICES,
  (value: Value<"Catalog.ListServices">) => value.Services,
);
const serviceNodesBody = cachedJsonBody(SERVICE_NODES, (value: Value<"Catalog.ServiceNodes">) =>
  value.ServiceNodes.map(serviceNodeWithNonNullLists),
);
const nodeServicesBody = cachedJsonBody(
  NODE_SERVICES,
  ({ NodeServices: found }: Value<"Catalog.NodeServices">) =>
    found === null ? null : { Node: found.Node, Services: servicesWithNonNullTags(found) },
);
const nodeServiceListBody = cachedJsonBody(
  NodeServiceList,
  ({ NodeServices: found }: Value<"Catalog.NodeServiceList">) => ({
    Node: found.Node,
    Services: found.Services?.map(withNonNullTags) ?? null,
  }),
);
const datacentersBody = jsonBody(DATACENTERS);
const doneBody = jsonBody(bool());

const readRegistration = jsonBodyReader(RegisterRequest, { unknown: "refuse" });
const Deregistration = struct("DeregisterRequest", {
  ...DeregisterRequest.properties,
  Address: omitEmpty(
    text({ description: "Ignored. Accepted for compatibility with older clients." }),
  ),
});
const readDeregistration = jsonBodyReader(Deregistration, { unknown: "refuse" });

function servicesWithNonNullTags({ Services }: NodeServices): NodeServices["Services"] {
  return Services === null ? {} : mapValues(Services, withNonNullTags);
}

const fromCaller = <T extends { readonly Datacenter: string }>(request: HttpRequest, body: T) => ({
  ...body,
  Datacenter: body.Datacenter.toLowerCase(),
  Token: tokenOf(request),
  IsFromCaller: true,
});

async function register(request: HttpRequest): Promise<HttpResponse> {
  const body = await readRegistration(request);
  requireLocalScope({ PeerName: body.Service?.PeerName ?? "" });
  for (const check of [body.Check, ...(body.Checks ?? [])]) {
    if (check !== null) rejectHiddenSecrets(check);
  }
  await request.context.delegate.call("Catalog.Register", fromCaller(request, body));
  return respond(doneBody(true));
}

async function deregister(request: HttpRequest): Promise<HttpResponse> {
  const { Address: _obsolete, ...body } = await readDeregistration(request);
  await request.context.delegate.call("Catalog.Deregister", fromCaller(request, body));
  return respond(doneBody(true));
}

async function listDatacenters(request: HttpRequest): Promise<HttpResponse> {
  consistencyOf(request);
  const cacheControl = parseCacheControl(request.header("cache-control"));
  const method = "Catalog.ListDatacenters";
  const { delegate, cache } = request.context;
  if (!request.wantsCached) return respond(datacentersBody(await delegate.call(method, {})));
  const { reply, ageMs } = await cache.read(method, {}, cacheControl);
  return respond(datacentersBody(reply), cacheHeaders(ageMs));
}

async function listNodes(request: HttpRequest): Promise<HttpResponse> {
  const args = {
    ...catalogOptions(request),
    ...nearOf(request),
    NodeMetaFilters: nodeMetaFilters(request),
  };
  const { value, meta } = await read(request, "Catalog.ListNodes", args);
  const translated = translateAddresses(request, args.Datacenter, value, ({ Nodes }) => ({
    Nodes: Nodes.map(nodeWithWanAddress),
  }));
  return respond(nodesBody(translated), discoveryHeaders(meta, args));
}

async function listServices(request: HttpRequest): Promise<HttpResponse> {
  const args = { ...queryOptions(request), NodeMetaFilters: nodeMetaFilters(request) };
  const { reply, cache } = await readCacheable(request, "Catalog.ListServices", args);
  const { value, meta } = reply;
  return respond(servicesBody(value), [...discoveryHeaders(meta, args), ...cache]);
}

async function listInstances(
  request: HttpRequest,
  method: "Catalog.ServiceNodes" | "Catalog.ConnectNodes",
): Promise<HttpResponse> {
  const args = {
    ...catalogOptions(request),
    ...nearOf(request),
    ServiceName: requireParameter(request, "Missing service name"),
    ServiceTags: request.query.all("tag"),
    MergeCentralConfig: request.query.has("merge-central-config"),
    NodeMetaFilters: nodeMetaFilters(request),
  };
  const { reply, cache } = await readCacheable(request, method, args);
  const { value, meta } = reply;
  const translated = translateAddresses(request, args.Datacenter, value, ({ ServiceNodes }) => ({
    ServiceNodes: ServiceNodes.map(serviceNodeWithWanAddress),
  }));
  return respond(serviceNodesBody(translated), [...discoveryHeaders(meta, args), ...cache]);
}

async function getNode(request: HttpRequest): Promise<HttpResponse> {
  const args = { ...catalogOptions(request), Node: requireParameter(request, "Missing node name") };
  const { value, meta } = await read(request, "Catalog.NodeServices", args);
  const translated = translateAddresses(
    request,
    args.Datacenter,
    value,
    ({ NodeServices: found }) => ({
      NodeServices: found && {
        Node: nodeWithWanAddress(found.Node),
        Services: found.Services && mapValues(found.Services, serviceWithWanAddress),
      },
    }),
  );
  return respond(nodeServicesBody(translated), discoveryHeaders(meta, args));
}

async function listNodeServices(request: HttpRequest): Promise<HttpResponse> {
  const args = {
    ...catalogOptions(request),
    Node: requireParameter(request, "Missing node name"),
    MergeCentralConfig: request.query.has("merge-central-config"),
  };
  const { value, meta } = await read(request, "Catalog.NodeServiceList", args);
  const translated = translateAddresses(
    request,
    args.Datacenter,
    value,
    ({ NodeServices: found }) => ({
      NodeServices: {
        Node: found.Node && nodeWithWanAddress(found.Node),
        Services: found.Services?.map(serviceWithWanAddress) ?? null,
      },
    }),
  );
  return respond(nodeServiceListBody(translated), discoveryHeaders(meta, args));
}

const GATEWAY_SERVICES = list(GatewayService);
const gatewayServicesBody = jsonBody(GATEWAY_SERVICES);

async function listGatewayServices(request: HttpRequest): Promise<HttpResponse> {
  const args = {
    ...queryOptions(request),
    ServiceName: requireParameter(request, "Missing gateway name"),
  };
  const { value, meta } = await read(request, "Catalog.GatewayServices", args);
  return respond(gatewayServicesBody(value.Services ?? []), discoveryHeaders(meta, args));
}

const TAG = "Catalog";
const SUCCESS = { 200: { description: "Always true", schema: bool() } };

const auditRegistration: Audit<RegisterRequest> = ({ body }) => [
  { kind: "node", name: body.Node, id: body.ID },
  body.Service && serviceObject(body.Service),
  ...[body.Check, ...(body.Checks ?? [])].map((check) => check && checkObject(check)),
];

/**
 * Returns the object of a deregistration for the audit log. The request deletes only the first that
 * it names of a service, a check and a node.
 */
const auditDeregistration: Audit = ({ body: { Node: node, ServiceID, CheckID } }) => [
  (ServiceID && { kind: "service", id: ServiceID, node }) ||
    (CheckID && { kind: "check", id: CheckID, node }) || { kind: "node", name: node },
];

export const catalogRoutes = [
  defineRoute("/v1/catalog/register", TAG, {
    audit: auditRegistration,
    PUT: {
      summary: "Register a node, and optionally a service and checks",
      description:
        "Use this only for external services. If the node runs an agent, register services with that agent instead.",
      permission: "by-server",
      query: TOKEN_PARAMETERS,
      requestBody: { description: "The registration", schema: RegisterRequest },
      responses: SUCCESS,
      counter: "catalog_register",
      handle: register,
    },
  }),
  defineRoute("/v1/catalog/deregister", TAG, {
    isVital: true,
    audit: auditDeregistration,
    PUT: {
      summary: "Deregister a service, a check, or a node with its services and checks",
      permission: "by-server",
      query: TOKEN_PARAMETERS,
      requestBody: { description: "The node, service or check", schema: Deregistration },
      responses: SUCCESS,
      counter: "catalog_deregister",
      handle: deregister,
    },
  }),
  defineRoute("/v1/catalog/datacenters", TAG, {
    scope: "cluster",
    GET: {
      summary: "List the known datacenters",
      permission: "none",
      query: { ...DATACENTERS_PARAMETERS, ...CACHED_PARAMETERS },
      responses: {
        200: { description: "The datacenters, starting with the agent's own", schema: DATACENTERS },
      },
      counter: "catalog_datacenters",
      handle: listDatacenters,
    },
  }),
  defineRoute("/v1/catalog/nodes", TAG, {
    scope: "partition",
    GET: {
      summary: "List all nodes",
      permission: "by-server",
      query: { ...CATALOG_PARAMETERS, ...NODE_META_PARAMETERS, ...NEAR_PARAMETERS },
      responseHeaders: "index and consistency",
      responses: { 200: { description: "Sorted by name", schema: NODES } },
      counter: "catalog_nodes",
      handle: listNodes,
    },
  }),
  defineRoute("/v1/catalog/services", TAG, {
    returnsServices: "all",
    GET: {
      summary: "List all services and their tags",
      permission: "by-server",
      query: { ...LIST_PARAMETERS, ...NODE_META_PARAMETERS, ...CACHED_PARAMETERS },
      responseHeaders: "index and consistency",
      responses: { 200: { description: "Tags by service name", schema: SERVICES } },
      counter: "catalog_services",
      handle: listServices,
    },
  }),
  defineRoute("/v1/catalog/service/:service", TAG, {
    returnsServices: "named",
    GET: {
      summary: "List a service's instances, including unhealthy ones",
      permission: "by-server",
      query: INSTANCES_PARAMETERS,
      responseHeaders: "index and consistency",
      responses: { 200: { description: "Sorted by node and service ID", schema: SERVICE_NODES } },
      counter: "catalog_service_nodes",
      handle: (request) => listInstances(request, "Catalog.ServiceNodes"),
    },
  }),
  defineRoute("/v1/catalog/connect/:service", TAG, {
    returnsServices: "named",
    GET: {
      summary: "List a service's mesh-capable instances",
      permission: "by-server",
      query: INSTANCES_PARAMETERS,
      responseHeaders: "index and consistency",
      responses: { 200: { description: "Sorted by node and service ID", schema: SERVICE_NODES } },
      counter: "catalog_connect_service_nodes",
      handle: (request) => listInstances(request, "Catalog.ConnectNodes"),
    },
  }),
  defineRoute("/v1/catalog/node/:node", TAG, {
    returnsServices: "of-node",
    GET: {
      summary: "Get a node and its services, by node name or ID",
      permission: "by-server",
      query: CATALOG_PARAMETERS,
      responseHeaders: "index and consistency",
      responses: { 200: { description: "null for an unknown node", schema: NODE_SERVICES } },
      counter: "catalog_node_services",
      handle: getNode,
    },
  }),
  defineRoute("/v1/catalog/node-services/:node", TAG, {
    returnsServices: "of-node",
    GET: {
      summary: "Get a node and a list of its services, by node name or ID",
      permission: "by-server",
      query: { ...CATALOG_PARAMETERS, ...MERGE_PARAMETERS },
      responseHeaders: "index and consistency",
      responses: {
        200: { description: "Both fields are null for an unknown node", schema: NodeServiceList },
      },
      counter: "catalog_node_service_list",
      handle: listNodeServices,
    },
  }),
  defineRoute("/v1/catalog/gateway-services/:gateway", TAG, {
    returnsServices: "configured",
    GET: {
      summary: "List the services behind an ingress or terminating gateway",
      permission: "by-server",
      query: READ_PARAMETERS,
      responseHeaders: "index and consistency",
      responses: {
        200: { description: "Sorted by name", schema: GATEWAY_SERVICES },
      },
      counter: "catalog_gateway_services",
      handle: listGatewayServices,
    },
  }),
];
