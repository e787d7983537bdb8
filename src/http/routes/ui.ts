/** `/v1/internal/ui`: the endpoints of the web interface. */
import {
  AgentChange,
  bool,
  CatalogSummary,
  DistinctTags,
  int,
  list,
  NodeInfo,
  omitEmpty,
  struct,
  text,
  type CheckServiceNode,
  type Static,
} from "../../model/index.ts";
import { RecentChanges } from "../../rpc/index.ts";
import {
  DC_PARAMETERS,
  FILTER_PARAMETERS,
  queryOptions,
  READ_PARAMETERS,
  requireParameter,
  tokenOf,
} from "../query-options.ts";
import { indexHeaders, read } from "../read.ts";
import { badRequest, jsonBodyReader, type HttpRequest } from "../request.ts";
import { nodeInfoWithNonNullLists } from "../response-records.ts";
import {
  cachedJsonBody,
  EMPTY_RESPONSE,
  jsonBody,
  respond,
  respondEmpty,
  type HttpResponse,
} from "../response.ts";
import { defineRoute, EMPTY_SUCCESS } from "../route.ts";

const ServiceSummary = struct("ServiceSummary", {
  Kind: omitEmpty(text()),
  Name: text(),
  Tags: list(text()),
  Nodes: list(text(), { description: "The node of each instance" }),
  InstanceCount: int(),
  ProxyFor: omitEmpty(list(text())),
  ChecksPassing: int(),
  ChecksWarning: int(),
  ChecksCritical: int(),
  ExternalSources: list(text()),
  GatewayConfig: struct("GatewayConfig", { Addresses: omitEmpty(list(text())) }),
  Datacenter: text(),
  TransparentProxy: bool({ description: "Whether all its proxies are transparent" }),
  ConnectNative: bool(),
  ConnectedWithProxy: bool({ description: "Whether it has a proxy of the service mesh" }),
  ConnectedWithGateway: bool(),
});
type ServiceSummary = Static<typeof ServiceSummary>;
const NODES = list(NodeInfo);
const SERVICE_SUMMARIES = list(ServiceSummary);
const EXTERNAL_SOURCE = "external-source";

type Dump = { readonly Dump: readonly NodeInfo[] };
const nodesBody = cachedJsonBody(NODES, ({ Dump }: Dump) => Dump.map(nodeInfoWithNonNullLists));
const nodeBody = jsonBody(NodeInfo);
const catalogBody = cachedJsonBody(CatalogSummary, (value: CatalogSummary) => value);
const changesBody = cachedJsonBody(RecentChanges, (value: RecentChanges) => value);
const summariesBody = cachedJsonBody(
  SERVICE_SUMMARIES,
  ({ Nodes }: { readonly Nodes: readonly CheckServiceNode[] }) => summarize(Nodes),
);

async function listNodes(request: HttpRequest): Promise<HttpResponse> {
  const { value, meta } = await read(request, "Internal.NodeDump", queryOptions(request));
  return respond(nodesBody(value), indexHeaders(meta));
}

async function getNode(request: HttpRequest): Promise<HttpResponse> {
  const args = { ...queryOptions(request), Node: requireParameter(request, "Missing node name") };
  const { value, meta } = await read(request, "Internal.NodeInfo", args);
  const [found] = value.Dump;
  return found === undefined
    ? respondEmpty(404)
    : respond(nodeBody(nodeInfoWithNonNullLists(found)), indexHeaders(meta));
}

async function listServices(request: HttpRequest): Promise<HttpResponse> {
  const { value, meta } = await read(request, "Internal.ServiceDump", queryOptions(request));
  return respond(summariesBody(value), indexHeaders(meta));
}

function summarize(instances: readonly CheckServiceNode[]): readonly ServiceSummary[] {
  const byName = groupBy(instances, ({ Service }) => Service.Service);
  const proxies = groupBy(
    instances.filter(({ Service }) => Service.Kind === "connect-proxy"),
    ({ Service }) => Service.Proxy.DestinationServiceName,
  );
  const tags = new DistinctTags();
  for (const { Service } of instances) tags.add(Service.Service, Service.Tags);
  return [...byName]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, instancesOfService]) =>
      summaryOf(name, instancesOfService, proxies.get(name) ?? [], tags.of(name)),
    );
}

function groupBy(
  instances: readonly CheckServiceNode[],
  keyOf: (instance: CheckServiceNode) => string,
): ReadonlyMap<string, readonly CheckServiceNode[]> {
  const groups = new Map<string, CheckServiceNode[]>();
  for (const instance of instances) {
    const key = keyOf(instance);
    const known = groups.get(key);
    if (known === undefined) groups.set(key, [instance]);
    else known.push(instance);
  }
  return groups;
}

/** Node checks count once for each instance on the node. */
function summaryOf(
  Name: string,
  instances: readonly CheckServiceNode[],
  proxies: readonly CheckServiceNode[],
  tags: readonly string[],
): ServiceSummary {
  const statuses = instances.flatMap(({ Checks }) => (Checks ?? []).map(({ Status }) => Status));
  const count = (status: string): number => statuses.filter((each) => each === status).length;
  return {
    Kind: instances[0]?.Service.Kind ?? "",
    Name,
    Tags: distinct(tags),
    Nodes: instances.map(({ Node }) => Node.Node).toSorted(),
    InstanceCount: instances.length,
    ProxyFor: distinct(instances.map(({ Service }) => Service.Proxy.DestinationServiceName)),
    ChecksPassing: count("passing"),
    ChecksWarning: count("warning"),
    ChecksCritical: count("critical"),
    ExternalSources: distinct(
      instances.map(({ Service }) => Service.Meta?.[EXTERNAL_SOURCE] ?? ""),
    ),
    GatewayConfig: { Addresses: null },
    Datacenter: instances[0]?.Node.Datacenter ?? "",
    TransparentProxy:
      proxies.length > 0 && proxies.every(({ Service }) => Service.Proxy.Mode === "transparent"),
    ConnectNative: instances.some(({ Service }) => Service.Connect.Native),
    ConnectedWithProxy: proxies.length > 0,
    ConnectedWithGateway: false,
  };
}

/** Returns the distinct non-empty texts, sorted; null if there are none. */
function distinct(texts: readonly string[]): readonly string[] | null {
  const found = [...new Set(texts.filter((each) => each !== ""))].toSorted();
  return found.length === 0 ? null : found;
}

async function summarizeAll(request: HttpRequest): Promise<HttpResponse> {
  const { value, meta } = await read(request, "Internal.CatalogSummary", queryOptions(request));
  return respond(catalogBody(value), indexHeaders(meta));
}

async function listChanges(request: HttpRequest): Promise<HttpResponse> {
  const after = request.query.get("after");
  if (!/^\d{0,15}$/.test(after)) throw badRequest("Invalid after");
  const args = { ...queryOptions(request), After: Number(after) };
  const { value, meta } = await read(request, "Internal.RecentChanges", args);
  return respond(changesBody(value), indexHeaders(meta));
}

const readAgentChange = jsonBodyReader(AgentChange, { unknown: "refuse" });

async function changeAgent(request: HttpRequest): Promise<HttpResponse> {
  const Node = requireParameter(request, "Missing node name");
  const change = await readAgentChange(request);
  const caller = { Datacenter: request.query.get("dc"), Token: tokenOf(request) };
  await request.context.delegate.call("AgentTask.Request", { ...change, ...caller, Node });
  return EMPTY_RESPONSE;
}

const TAG = "Web interface";

export const uiRoutes = [
  defineRoute("/v1/internal/ui/summary", TAG, {
    GET: {
      summary: "Get the state of all services and nodes, and the failing checks",
      description:
        "Has about 100 bytes for each service and node. Consul does not have this endpoint; if its servers respond, the times of checks are missing.",
      permission: "by-server",
      query: READ_PARAMETERS,
      responseHeaders: "index",
      responses: { 200: { description: "The summary", schema: CatalogSummary } },
      handle: summarizeAll,
    },
  }),
  defineRoute("/v1/internal/ui/changes", TAG, {
    GET: {
      summary: "List the recent changes of services, checks, nodes, keys and sessions",
      description:
        "Each server records up to 10,000 changes in memory. Values of keys are not recorded. Consul does not have this endpoint; if its servers respond, Server is empty.",
      permission: "by-server",
      query: {
        ...READ_PARAMETERS,
        after: { description: "Only changes with a greater index", type: "integer" },
      },
      responseHeaders: "index",
      responses: { 200: { description: "Oldest first", schema: RecentChanges } },
      handle: listChanges,
    },
  }),
  defineRoute("/v1/internal/ui/agent/:node", TAG, {
    PUT: {
      summary: "Start or end maintenance, or deregister a service, at the agent of any node",
      description:
        "Returns when that agent has made the change. Needs `service:write`, or `node:write` without a service. Consul does not have this endpoint, and its agents and servers do not support it.",
      permission: "by-server",
      query: DC_PARAMETERS,
      requestBody: { description: "The change", schema: AgentChange },
      responses: {
        ...EMPTY_SUCCESS,
        500: { description: "The agent has not confirmed the change" },
      },
      handle: changeAgent,
    },
  }),
  defineRoute("/v1/internal/ui/nodes", TAG, {
    GET: {
      summary: "List all nodes with their services and checks",
      permission: "by-server",
      query: { ...READ_PARAMETERS, ...FILTER_PARAMETERS },
      responseHeaders: "index",
      responses: { 200: { description: "Sorted by name", schema: NODES } },
      handle: listNodes,
    },
  }),
  defineRoute("/v1/internal/ui/node/:node", TAG, {
    GET: {
      summary: "Get a node with its services and checks",
      permission: "by-server",
      query: READ_PARAMETERS,
      responseHeaders: "index",
      responses: {
        200: { description: "The node", schema: NodeInfo },
        404: { description: "Unknown node; the body is empty" },
      },
      handle: getNode,
    },
  }),
  defineRoute("/v1/internal/ui/services", TAG, {
    GET: {
      summary: "List all services with the numbers of their instances and checks",
      permission: "by-server",
      query: { ...READ_PARAMETERS, ...FILTER_PARAMETERS },
      responseHeaders: "index",
      responses: { 200: { description: "Sorted by name", schema: SERVICE_SUMMARIES } },
      handle: listServices,
    },
  }),
];
