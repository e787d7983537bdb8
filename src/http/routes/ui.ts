/** `/v1/internal`: the endpoints of the web interface, and the one for virtual IPs. */
import { requireAccess } from "../../acl/index.ts";
import { refused } from "../../errors/index.ts";
import {
  AgentChange,
  CatalogOverview,
  CatalogSummary,
  isAgentAction,
  list,
  ManualVirtualIps,
  ManualVirtualIpsResult,
  NodeInfo,
} from "../../model/index.ts";
import type { NodeDump } from "../../rpc/index.ts";
import { serviceObject } from "../audit.ts";
import { callerOf } from "../permission.ts";
import {
  catalogOptions,
  PEER_PARAMETERS,
  DC_PARAMETERS,
  FILTER_PARAMETERS,
  givenTokenOf,
  queryOptions,
  READ_PARAMETERS,
  requireParameter,
  TOKEN_PARAMETERS,
  tokenOf,
} from "../query-options.ts";
import { indexHeaders, read } from "../read.ts";
import { jsonBodyReader, type HttpRequest } from "../request.ts";
import { nodeInfoWithNonNullLists } from "../response-records.ts";
import {
  cachedJsonBody,
  EMPTY_RESPONSE,
  jsonBody,
  respond,
  respondEmpty,
  type HttpResponse,
} from "../response.ts";
import { defineRoute, EMPTY_SUCCESS, type Audit } from "../route.ts";
import { authorizeServiceChange } from "./agent-access.ts";
import { metricsProxyRoute } from "./metrics-proxy.ts";
import { exportedSummaryRoute, serviceSummaryRoute } from "./service-summary.ts";

const NODES = list(NodeInfo);

const nodesBody = cachedJsonBody(NODES, ({ Dump, ImportedDump = [] }: NodeDump) =>
  [...Dump, ...ImportedDump].map(nodeInfoWithNonNullLists),
);
const nodeBody = jsonBody(NodeInfo);
const catalogBody = cachedJsonBody(CatalogSummary, (value: CatalogSummary) => value);

async function listNodes(request: HttpRequest): Promise<HttpResponse> {
  const { value, meta } = await read(request, "Internal.NodeDump", queryOptions(request));
  return respond(nodesBody(value), indexHeaders(meta));
}

async function getNode(request: HttpRequest): Promise<HttpResponse> {
  const args = { ...catalogOptions(request), Node: requireParameter(request, "Missing node name") };
  const { value, meta } = await read(request, "Internal.NodeInfo", args);
  const [found] = value.Dump;
  return found === undefined
    ? respondEmpty(404)
    : respond(nodeBody(nodeInfoWithNonNullLists(found)), indexHeaders(meta));
}

async function summarizeAll(request: HttpRequest): Promise<HttpResponse> {
  const { value, meta } = await read(request, "Internal.CatalogSummary", queryOptions(request));
  return respond(catalogBody(value), indexHeaders(meta));
}

const readAgentChange = jsonBodyReader(AgentChange, { unknown: "refuse" });

async function changeAgent(request: HttpRequest): Promise<HttpResponse> {
  const Node = requireParameter(request, "Missing node name");
  const change = await readAgentChange(request);
  const caller = { Datacenter: request.query.get("dc"), Token: tokenOf(request) };
  const { nodeName, datacenter } = request.config;
  const isOwn = Node === nodeName && ["", datacenter].includes(caller.Datacenter);
  if (isOwn) await changeOwnAgent(request, change);
  else await request.context.delegate.call("AgentTask.Request", { ...change, ...caller, Node });
  return EMPTY_RESPONSE;
}

/** Makes a change as the `/v1/agent` endpoints do, without the servers, which may be Consul's. */
async function changeOwnAgent(request: HttpRequest, change: AgentChange): Promise<void> {
  const { Action, ServiceID, Reason: reason } = change;
  if (!isAgentAction(Action)) throw refused(`Unknown action "${Action}"`);
  if (Action === "deregister" && ServiceID === "") throw refused("ServiceID missing");

  const { agent } = request.context;
  const callerToken = tokenOf(request);
  const enable = Action === "start-maintenance";
  const options = { enable, reason, token: givenTokenOf(request), callerToken };
  if (ServiceID === "") {
    requireAccess(await callerOf(request), "node", request.config.nodeName, "write");
    return await agent.setNodeMaintenance(options);
  }
  await authorizeServiceChange(request, ServiceID);
  if (Action === "deregister") await agent.deregisterService(ServiceID, callerToken);
  else await agent.setServiceMaintenance(ServiceID, options);
}

const TAG = "Web interface";

const overviewBody = cachedJsonBody(CatalogOverview, (value: CatalogOverview) => value);

async function getOverview(request: HttpRequest): Promise<HttpResponse> {
  const { value } = await read(request, "Internal.CatalogOverview", queryOptions(request));
  return respond(overviewBody(value));
}

const readRequest = jsonBodyReader(ManualVirtualIps, { unknown: "refuse" });
const resultBody = jsonBody(ManualVirtualIpsResult);

/**
 * Assigns manual virtual IPs to a service. On Kubernetes, these are the addresses that the service
 * has in the Kubernetes cluster.
 */
async function assignVirtualIps(request: HttpRequest): Promise<HttpResponse> {
  const args = { ...(await readRequest(request)), Token: tokenOf(request) };
  const { delegate } = request.context;
  return respond(resultBody(await delegate.call("Internal.AssignManualServiceVIPs", args)));
}

const auditAgentChange: Audit<AgentChange> = ({ pathParameter: node, body }) => {
  const { Action: verb, ServiceID: id } = body;
  return [id ? { kind: "service", id, node, verb } : { kind: "node", name: node, verb }];
};

export const uiRoutes = [
  defineRoute("/v1/internal/ui/summary", TAG, {
    returnsServices: "all",
    GET: {
      summary: "Get the state of all services and nodes, and the failing checks",
      description:
        "Returns about 100 bytes per service and node. Not available in Consul; if a Consul server responds, check timestamps are omitted.",
      permission: "by-server",
      query: READ_PARAMETERS,
      responseHeaders: "index",
      responses: { 200: { description: "The summary", schema: CatalogSummary } },
      handle: summarizeAll,
    },
  }),
  defineRoute("/v1/internal/ui/agent/:node", TAG, {
    audit: auditAgentChange,
    PUT: {
      summary: "Start or end maintenance, or deregister a service, on any node's agent",
      description:
        "Returns once that agent has applied the change. Requires `service:write`, or `node:write` if no service is specified. Not supported by Consul agents. With Consul servers, an agent can only change its own node.",
      permission: "by-server",
      query: DC_PARAMETERS,
      requestBody: { description: "The change", schema: AgentChange },
      responses: {
        ...EMPTY_SUCCESS,
        500: { description: "The agent didn't confirm the change" },
      },
      handle: changeAgent,
    },
  }),
  defineRoute("/v1/internal/ui/nodes", TAG, {
    returnsServices: "all",
    GET: {
      summary: "List all nodes with their services and checks",
      permission: "by-server",
      query: { ...READ_PARAMETERS, ...FILTER_PARAMETERS },
      responseHeaders: "index",
      responses: { 200: { description: "Sorted by peer and name", schema: NODES } },
      handle: listNodes,
    },
  }),
  defineRoute("/v1/internal/ui/node/:node", TAG, {
    returnsServices: "of-node",
    GET: {
      summary: "Get a node with its services and checks",
      permission: "by-server",
      query: { ...READ_PARAMETERS, ...PEER_PARAMETERS },
      responseHeaders: "index",
      responses: {
        200: { description: "The node", schema: NodeInfo },
        404: { description: "Unknown node; the body is empty" },
      },
      handle: getNode,
    },
  }),
  serviceSummaryRoute,
  exportedSummaryRoute,
  metricsProxyRoute,
  defineRoute("/v1/internal/service-virtual-ip", "Catalog", {
    audit: ({ body }) => [serviceObject(body)],
    PUT: {
      summary: "Set additional addresses that transparent proxies can use to reach a service",
      description:
        "Replaces the previous list and unassigns these addresses from any other services. Requires `mesh:write`.",
      permission: "by-server",
      query: TOKEN_PARAMETERS,
      requestBody: { description: "The service and its addresses", schema: ManualVirtualIps },
      responses: {
        200: {
          description: "`Found` is false for a service without a virtual IP",
          schema: ManualVirtualIpsResult,
        },
      },
      handle: assignVirtualIps,
    },
  }),
  defineRoute("/v1/internal/ui/catalog-overview", TAG, {
    returnsServices: "all",
    scope: "partition",
    GET: {
      summary: "Count the healthy and unhealthy nodes, service instances and checks",
      permission: "by-server",
      query: READ_PARAMETERS,
      responses: { 200: { description: "The counts, by name", schema: CatalogOverview } },
      handle: getOverview,
    },
  }),
];
