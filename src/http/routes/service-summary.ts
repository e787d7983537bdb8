/** `/v1/internal/ui/services`: each service with the numbers of its instances and checks. */
import {
  forEachInSteps,
  getOrCreate,
  groupBy,
  runInPortions,
  runPortion,
  type Steps,
} from "../../collections/index.ts";
import {
  bool,
  COMMON_MEANINGS,
  described,
  int,
  list,
  omitEmpty,
  SERVICE_MEANINGS,
  struct,
  text,
  type CheckServiceNode,
  type GatewayService,
  type Static,
} from "../../model/index.ts";
import type { QueryOptions, ServiceDump } from "../../rpc/index.ts";
import {
  CATALOG_PARAMETERS,
  catalogOptions,
  queryOptions,
  READ_PARAMETERS,
} from "../query-options.ts";
import { indexHeaders, read } from "../read.ts";
import type { HttpRequest } from "../request.ts";
import { cachedJsonBody, respond, type HttpResponse, type Pause } from "../response.ts";
import { defineRoute } from "../route.ts";

const ServiceSummary = struct(
  "ServiceSummary",
  {
    Kind: omitEmpty(text({ description: SERVICE_MEANINGS.Kind })),
    Name: text({ description: SERVICE_MEANINGS.Service }),
    Tags: list(text(), { description: "The combined tags of all the service's instances." }),
    Nodes: list(text(), { description: "The names of the nodes that the instances run on." }),
    InstanceCount: int({ description: "The number of registered instances of the service." }),
    ChecksPassing: int({
      description:
        "The number of passing checks across the instances, their nodes and their proxies.",
    }),
    ChecksWarning: int({
      description:
        "The number of warning checks across the instances, their nodes and their proxies.",
    }),
    ChecksCritical: int({
      description:
        "The number of critical checks across the instances, their nodes and their proxies.",
    }),
    ExternalSources: list(text(), {
      description:
        "The instances' `external-source` metadata values, which identify the tools that registered them.",
    }),
    GatewayConfig: described(
      "Details that apply only if the service is a gateway.",
      struct("GatewayConfig", {
        AssociatedServiceCount: omitEmpty(
          int({
            description: "The number of services behind this gateway.",
          }),
        ),
      }),
    ),
    Datacenter: text({ description: "The datacenter where the instances run." }),
    TransparentProxy: bool({
      description: "True if the service has proxies and they all use `transparent` mode.",
    }),
    ConnectNative: bool({
      description: "True if the service participates in the service mesh without a proxy.",
    }),
    ConnectedWithProxy: bool({
      description: "True if the service has at least one mesh proxy.",
    }),
    ConnectedWithGateway: bool({
      description: "True if the service has instances and a gateway forwards connections to it.",
    }),
  },
  { PeerName: omitEmpty(text({ description: COMMON_MEANINGS.PeerName })) },
);
type ServiceSummary = Static<typeof ServiceSummary>;
const SUMMARIES = list(ServiceSummary);
const EXTERNAL_SOURCE = "external-source";

type Instances = readonly CheckServiceNode[];

const summariesBody = cachedJsonBody(
  SUMMARIES,
  (summaries: readonly ServiceSummary[]) => summaries,
);
/** The summaries that depend on nothing but a dump. */
const cachedSummaries = new WeakMap<ServiceDump, ServiceSummary[]>();

async function listServices(request: HttpRequest): Promise<HttpResponse> {
  const options = catalogOptions(request);
  const { value, meta } = await read(request, "Internal.ServiceDump", options);
  const links = await readLinks(request, options, value.Nodes);

  const findCached = () => (links.length === 0 ? cachedSummaries.get(value) : undefined);
  function* summarizeAll(): Steps<ServiceSummary[]> {
    const local = yield* summarize(value.Nodes, links);
    const summaries = [...local, ...(yield* summarizeImported(value))];
    if (links.length === 0) cachedSummaries.set(value, summaries);
    return summaries;
  }
  const inPortions = async (pause: Pause) =>
    findCached() ?? (await runInPortions(summarizeAll(), pause));
  const summaries =
    findCached() ??
    runPortion(summarizeAll())?.value ??
    (await request.encodeLarge(inPortions, value));
  return respond(summariesBody(summaries), indexHeaders(meta));
}

/** Returns the services of all gateways that have instances. */
async function readLinks(
  request: HttpRequest,
  options: QueryOptions,
  instances: Instances,
): Promise<readonly GatewayService[]> {
  const gateways = instances.filter(({ Service }) => /^(ingress|terminating)-/.test(Service.Kind));
  const links: (readonly GatewayService[])[] = [];
  for (const ServiceName of new Set(gateways.map(({ Service }) => Service.Service))) {
    const args = { ...options, ServiceName, MinQueryIndex: 0, Filter: "" };
    links.push((await read(request, "Catalog.GatewayServices", args)).value.Services ?? []);
  }
  return links.flat();
}

/** Returns a summary of each service, including the services that have only proxies. */
function* summarize(
  instances: Instances,
  links: readonly GatewayService[],
): Steps<ServiceSummary[]> {
  const byName = yield* groupByName(instances);
  const proxiesOf = groupBy(
    instances.filter(({ Service }) => Service.Kind === "connect-proxy"),
    ({ Service }) => Service.Proxy.DestinationServiceName,
  );
  const linksOf = groupBy(links, ({ Gateway }) => Gateway.Name);
  const linked = new Set(links.map(({ Service }) => Service.Name));

  const summaries: ServiceSummary[] = [];
  for (const name of [...new Set([...byName.keys(), ...proxiesOf.keys()])].toSorted()) {
    const own = byName.get(name) ?? [];
    const proxies = proxiesOf.get(name) ?? [];
    const statuses = new Map<string, string>();
    yield* forEachInSteps([...own, ...proxies], ({ Checks }) => {
      for (const { Node, CheckID, Status } of Checks ?? []) {
        statuses.set(`${Node}\0${CheckID}`, Status);
      }
    });
    summaries.push({
      ...summaryOf(name, own, [...statuses.values()]),
      GatewayConfig: { AssociatedServiceCount: linksOf.get(name)?.length ?? 0 },
      TransparentProxy:
        proxies.length > 0 && proxies.every(({ Service }) => Service.Proxy.Mode === "transparent"),
      ConnectedWithProxy: proxies.length > 0,
      ConnectedWithGateway: own.length > 0 && linked.has(name),
    });
    yield;
  }
  return summaries;
}

function* groupByName(instances: Instances): Steps<Map<string, CheckServiceNode[]>> {
  const byName = new Map<string, CheckServiceNode[]>();
  yield* forEachInSteps(instances, (one) =>
    getOrCreate(byName, one.Service.Service, () => []).push(one),
  );
  return byName;
}

function* summarizeImported({ ImportedNodes = [] }: ServiceDump): Steps<ServiceSummary[]> {
  const summaries: ServiceSummary[] = [];
  for (const [PeerName, instances] of groupBy(ImportedNodes, ({ Service }) => Service.PeerName)) {
    for (const summary of yield* summarize(instances, [])) summaries.push({ ...summary, PeerName });
  }
  return summaries;
}

function summaryOf(
  Name: string,
  instances: Instances,
  statuses: readonly string[],
): ServiceSummary {
  const count = (status: string): number => statuses.filter((each) => each === status).length;
  return {
    Kind: instances[0]?.Service.Kind ?? "",
    Name,
    Tags: distinct(instances.flatMap(({ Service }) => Service.Tags ?? [])),
    Nodes: distinct(instances.map(({ Node }) => Node.Node)),
    InstanceCount: instances.length,
    ChecksPassing: count("passing"),
    ChecksWarning: count("warning"),
    ChecksCritical: count("critical"),
    ExternalSources: distinct(
      instances.map(({ Service }) => Service.Meta?.[EXTERNAL_SOURCE] ?? ""),
    ),
    GatewayConfig: { AssociatedServiceCount: 0 },
    Datacenter: instances[0]?.Node.Datacenter ?? "",
    TransparentProxy: false,
    ConnectNative: instances.some(({ Service }) => Service.Connect.Native),
    ConnectedWithProxy: false,
    ConnectedWithGateway: false,
  };
}

/** Returns the distinct non-empty texts, sorted; null if there are none. */
function distinct(texts: readonly string[]): readonly string[] | null {
  const found = [...new Set(texts.filter((each) => each !== ""))].toSorted();
  return found.length === 0 ? null : found;
}

export const serviceSummaryRoute = defineRoute("/v1/internal/ui/services", "Web interface", {
  returnsServices: "all",
  GET: {
    summary: "List all services with instance and check counts",
    permission: "by-server",
    query: CATALOG_PARAMETERS,
    responseHeaders: "index",
    responses: { 200: { description: "Sorted by peer and name", schema: SUMMARIES } },
    handle: listServices,
  },
});

export const exportedSummaryRoute = defineRoute(
  "/v1/internal/ui/exported-services",
  "Web interface",
  {
    returnsServices: "configured",
    GET: {
      summary: "List the names of the services exported to a peer",
      permission: "by-server",
      query: {
        ...READ_PARAMETERS,
        peer: {
          description: "The peer cluster to list exported services for.",
          type: "text",
        },
      },
      responseHeaders: "index",
      responses: { 200: { description: "Summaries without instances", schema: SUMMARIES } },
      handle: async (request) => {
        const args = { ...queryOptions(request), PeerName: request.query.get("peer") };
        const { value, meta } = await read(request, "Internal.ExportedServicesForPeer", args);
        const Datacenter = args.Datacenter || request.config.datacenter;
        const summaries = value.Services.map(({ Name }) => ({
          ...summaryOf(Name, [], []),
          Datacenter,
        }));
        return respond(summariesBody(summaries), indexHeaders(meta));
      },
    },
  },
);
