/**
 * `/v1/health` (Consul HTTP API, "Health"). Rollcall's `?explain` also lists the excluded instances
 * and the reasons.
 */
import { RollcallError } from "../../errors/index.ts";
import { parseBool } from "../../encoding/go/index.ts";
import {
  any,
  bool,
  CheckServiceNode,
  described,
  foldCase,
  HealthCheck,
  list,
  omitEmpty,
  oncePer,
  struct,
  SYNC_ERROR_TAG,
  syncErrorFor,
  text,
  type NodeService,
  type Static,
} from "../../model/index.ts";
import {
  failOpen,
  filterByStatus,
  type Answer,
  type ExcludedInstance,
  type FailOpenRead,
  type HealthServiceQuery,
  type Instances as CatalogInstances,
} from "../../rpc/index.ts";
import { ALIVE } from "../local-agent.ts";
import { callerOf } from "../permission.ts";
import {
  INSTANCES_PARAMETERS,
  CATALOG_PARAMETERS,
  NEAR_PARAMETERS,
  nearOf,
  NODE_META_PARAMETERS,
  nodeMetaFilters,
  catalogOptions,
  requireParameter,
} from "../query-options.ts";
import { discoveryHeaders, read, readCacheable } from "../read.ts";
import { badRequest, type HttpRequest } from "../request.ts";
import {
  checkWithNonNullTags,
  instanceWithNonNullLists,
  instanceWithWanAddress,
  translateAddresses,
} from "../response-records.ts";
import { cachedJsonBody, jsonBody, respond, type Body, type HttpResponse } from "../response.ts";
import { defineRoute, type Parameters } from "../route.ts";
import { withDnsToken } from "./dns-token.ts";

const CHECKS = list(HealthCheck);
const INSTANCES = list(CheckServiceNode);
const EXCLUDED = struct("ExcludedInstance", {
  Node: text({ description: "The node that the excluded instance runs on." }),
  ServiceID: text({ description: "The ID of the instance omitted from the result." }),
  Reasons: list(any(), {
    description:
      "Why the instance was excluded. Each reason is an object whose `Kind` is `check`, `maintenance`, `filter`, `tag`, `node-meta`, `truncation`, `registration` or `dns-token`.",
  }),
});
const UnsyncedNode = struct("UnsyncedNode", {
  Node: text({ description: "The name of a node whose agent cannot update the catalog." }),
  Reason: text({ description: "Why the agent cannot update the catalog." }),
});
const UNSYNCED = omitEmpty(
  list(UnsyncedNode, {
    description:
      "The nodes hosting these instances whose agents can't update the catalog, so their health may be stale. Reported only for the agent's own datacenter.",
  }),
);
const EXPLANATION = {
  Instances: described("The instances that the same request returns without `explain`.", INSTANCES),
  Excluded: list(EXCLUDED, {
    description: "The service's other instances, each with the reasons it was excluded.",
  }),
  Unsynced: UNSYNCED,
  FailOpen: omitEmpty(
    bool({
      description:
        "True if no instance is healthy, and failing instances are returned because the service is configured to fail open.",
    }),
  ),
};
const EXPLAINED = struct("ExplainedInstances", EXPLANATION);
const EXPLAINED_FOR_DNS = struct("InstancesInDns", {
  ...EXPLANATION,
  Limit: text({
    description:
      "A description of the maximum number of addresses in a DNS response and the settings that determine it.",
  }),
});

type Checks = { readonly HealthChecks: readonly HealthCheck[] };
type Instances = CatalogInstances & { readonly Unsynced?: readonly Static<typeof UnsyncedNode>[] };
type InstancesMethod = "Health.ServiceNodes" | "Health.ConnectNodes" | "Health.IngressNodes";
type Found = { readonly reply: Answer<Instances>; readonly cache: readonly string[] };

/**
 * The longest wait of a blocking query while no instance is healthy. The query would not notice
 * that the service's config entry turns failing open on or off.
 */
const FAIL_OPEN_WAIT_MS = 5000;

const checksBody = cachedJsonBody(CHECKS, (value: Checks) =>
  value.HealthChecks.map(checkWithNonNullTags),
);
/**
 * Encodes a list of instances, and caches the body for that list, because the replies to several
 * callers of a client agent share it.
 */
const instancesBody = cachedJsonBody(INSTANCES, (nodes: Instances["Nodes"]) =>
  nodes.map(instanceWithNonNullLists),
);
const explainedBody = cachedJsonBody(EXPLAINED, (value: Instances) => ({
  Instances: value.Nodes.map(instanceWithNonNullLists),
  Excluded: value.Excluded,
  Unsynced: value.Unsynced ?? [],
  FailOpen: value.FailOpen === true,
}));

const explainedForDnsBody = jsonBody(EXPLAINED_FOR_DNS);

async function listNodeChecks(request: HttpRequest): Promise<HttpResponse> {
  const args = { ...catalogOptions(request), Node: requireParameter(request, "Missing node name") };
  const { value, meta } = await read(request, "Health.NodeChecks", args);
  return respond(checksBody(value), discoveryHeaders(meta, args));
}

async function listServiceChecks(request: HttpRequest): Promise<HttpResponse> {
  const args = {
    ...catalogOptions(request),
    ...nearOf(request),
    ServiceName: requireParameter(request, "Missing service name"),
    // Consul 1.16 does not filter checks by tag.
    ServiceTags: [],
    NodeMetaFilters: nodeMetaFilters(request),
  };
  const { value, meta } = await read(request, "Health.ServiceChecks", args);
  return respond(checksBody(value), discoveryHeaders(meta, args));
}

async function listChecksInState(request: HttpRequest): Promise<HttpResponse> {
  const args = {
    ...catalogOptions(request),
    ...nearOf(request),
    State: requireParameter(request, "Missing check state"),
    NodeMetaFilters: nodeMetaFilters(request),
  };
  const { value, meta } = await read(request, "Health.ChecksInState", args);
  return respond(checksBody(value), discoveryHeaders(meta, args));
}

async function listInstances(request: HttpRequest, method: InstancesMethod): Promise<HttpResponse> {
  const { query } = request;
  const args = {
    ...catalogOptions(request),
    ...nearOf(request),
    ServiceName: requireParameter(request, "Missing service name"),
    // Ignore the tags for ingress gateways, because with a tag, a server would list the service
    // instead of its gateways.
    ServiceTags: method === "Health.IngressNodes" ? [] : query.all("tag"),
    MergeCentralConfig: request.query.has("merge-central-config"),
    NodeMetaFilters: nodeMetaFilters(request),
    Status: requestedStatus(request),
    ...(query.has("explain") && ({ IsExplained: true } as const)),
  };
  // `?passing` alone never fails open, because deployments use it to wait for healthy instances.
  const mayFailOpen = isForDns(request) || isSet(request, "fail-open");
  const { reply, cache } = await (method === "Health.ServiceNodes" && mayFailOpen
    ? readFailingOpen(request, args)
    : readInstances(request, method, args));
  const { meta } = reply;
  if (method !== "Health.ServiceNodes" && reply.value.Nodes.length === 0) {
    await requireServiceRead(request, args);
  }
  const value = isForDns(request)
    ? await withDnsToken(request, method, args, reply.value)
    : reply.value;
  const translated = translateAddresses(request, args.Datacenter, value, (found) => ({
    ...found,
    Nodes: found.Nodes.map(instanceWithWanAddress),
  }));
  const headers = [...discoveryHeaders(meta, args), ...cache];
  const isExplained = query.has("explain") && method !== "Health.IngressNodes";
  const found = isExplained
    ? withUnsynced(request, args, await withRefused(request, method, args, translated))
    : translated;
  return respond(serviceBody(request, found), headers);
}

async function readInstances(
  request: HttpRequest,
  method: InstancesMethod,
  args: HealthServiceQuery,
): Promise<Found> {
  if (!request.wantsCached || args.Status !== "passing" || request.query.has("explain")) {
    return await readCacheable(request, method, args);
  }
  // As in Consul, requests with and without `?passing` share a cached result.
  const { reply, cache } = await readCacheable(request, method, { ...args, Status: "any" });
  return { reply: { ...reply, value: passingOf(reply.value) }, cache };
}

async function readFailingOpen(request: HttpRequest, args: HealthServiceQuery): Promise<Found> {
  const readMore: FailOpenRead = async (method, query) =>
    (await readCacheable(request, method, query)).reply;
  const readWith = async (wait: Partial<HealthServiceQuery>): Promise<Found> => {
    const strict = await readInstances(request, "Health.ServiceNodes", { ...args, ...wait });
    return { ...strict, reply: await failOpen(readMore, args, strict.reply) };
  };
  let found = await readWith({ MinQueryIndex: 0 });
  const { value, meta } = found.reply;
  // Block only if the index equals the client's. Any other index is a change, even a lower one,
  // because the index can decrease when the config entry no longer contributes to the result.
  if (Math.max(meta.Index, 1) === args.MinQueryIndex) {
    const isHealthy = value.Nodes.length > 0 && value.FailOpen !== true;
    const MaxQueryTimeMs = Math.min(args.MaxQueryTimeMs || Infinity, FAIL_OPEN_WAIT_MS);
    // A blocking query does not notice a change of the permissions of DNS either.
    const dependsOnToken = isForDns(request) && request.context.permissions !== undefined;
    found = await readWith(isHealthy && !dependsOnToken ? {} : { MaxQueryTimeMs });
  }
  if (!request.query.has("explain")) request.context.reportFailOpen(found.reply.value);
  return found;
}

/**
 * Refuses a caller that may not read the service. Servers return an empty list instead, which
 * proxies and subscriptions rely on. Another datacenter resolves the token itself.
 */
async function requireServiceRead(
  request: HttpRequest,
  { ServiceName, Datacenter, PeerName }: HealthServiceQuery,
): Promise<void> {
  const { datacenter } = request.config;
  if ((Datacenter || datacenter) !== datacenter) return;
  const { authorizer, isUnresolved } = await callerOf(request);
  const isAllowed = PeerName
    ? authorizer.allowsImported("service")
    : authorizer.allows("service", ServiceName, "read");
  // While no server responds, the permissions are unknown (`isUnresolved`), and the empty list
  // comes from the saved agent cache. So it is no sign of a missing permission.
  if (!isAllowed && !isUnresolved) throw new RollcallError("request/forbidden");
}

/**
 * Adds the instances of this agent that the servers refused to register, if the caller may see
 * them.
 */
async function withRefused(
  request: HttpRequest,
  method: "Health.ServiceNodes" | "Health.ConnectNodes",
  { ServiceName, Datacenter, PeerName }: HealthServiceQuery,
  found: Instances,
): Promise<Instances> {
  const { nodeName: Node, datacenter } = request.config;
  const nameOf = ({ Service, Proxy, Connect }: NodeService): string =>
    method === "Health.ServiceNodes" || Connect.Native ? Service : Proxy.DestinationServiceName;
  const refused = request.context.agent
    .refusedServices()
    .filter(({ service }) => foldCase(nameOf(service)) === foldCase(ServiceName));
  if (refused.length === 0 || (Datacenter || datacenter) !== datacenter || PeerName) return found;
  const { authorizer } = await callerOf(request);
  if (!authorizer.allows("node", Node, "read")) return found;
  // The catalog can have an earlier version of a local instance, which must not be listed twice.
  const listed = new Set([
    ...found.Nodes.filter((one) => one.Node.Node === Node).map(({ Service }) => Service.ID),
    ...found.Excluded.filter((one) => one.Node === Node).map(({ ServiceID }) => ServiceID),
  ]);
  const added = refused
    .filter(
      ({ service: { ID, Service } }) =>
        !listed.has(ID) && authorizer.allows("service", Service, "read"),
    )
    .map(({ service, error }): ExcludedInstance => ({
      Node,
      ServiceID: service.ID,
      Reasons: [{ Kind: "registration", Error: error }],
    }));
  return { ...found, Excluded: [...found.Excluded, ...added] };
}

/**
 * Adds the nodes whose checks may be outdated. The caller may read each node that the result names.
 */
function withUnsynced(
  { config: { datacenter }, context }: HttpRequest,
  { Datacenter, PeerName, ServiceName }: HealthServiceQuery,
  found: Instances,
): Instances {
  if ((Datacenter || datacenter) !== datacenter || PeerName) return found;
  const names = [...found.Nodes.map(({ Node }) => Node), ...found.Excluded];
  const nodes = new Set(names.map(({ Node }) => Node));
  const related = found.Nodes.flatMap(({ Service }) => [
    Service.Service,
    Service.Proxy.DestinationServiceName,
  ]);
  const services = [...new Set([ServiceName, ...related])];
  const Unsynced = context.agent.members("lan").flatMap(({ Name: Node, Status, Tags }) => {
    const Reason = syncErrorFor(Tags[SYNC_ERROR_TAG], services);
    return Reason !== "" && Status === ALIVE && nodes.has(Node) ? [{ Node, Reason }] : [];
  });
  return Unsynced.length === 0 ? found : { ...found, Unsynced };
}

const passingOf = oncePer(({ Nodes }: Instances) => filterByStatus(Nodes, "passing"));

const isForDns = ({ query }: HttpRequest): boolean => query.get("explain") === "dns";

function requestedStatus(request: HttpRequest): HealthServiceQuery["Status"] {
  if (wantsPassing(request)) return "passing";
  if (!isForDns(request)) return "any";
  return request.config.dns.onlyPassing ? "passing" : "not-critical";
}

function serviceBody(request: HttpRequest, value: Instances): Body {
  if (!request.query.has("explain")) return instancesBody(value.Nodes);
  if (!isForDns(request)) return explainedBody(value);
  const { Nodes: nodes, Excluded: excluded } = value;
  const selection = request.context.dnsSelection({ nodes, excluded });
  return explainedForDnsBody({
    Instances: selection.included.map(instanceWithNonNullLists),
    Excluded: selection.excluded,
    Unsynced: value.Unsynced ?? [],
    FailOpen: value.FailOpen === true,
    Limit: selection.limit,
  });
}

export const wantsPassing = (request: HttpRequest): boolean => isSet(request, "passing");

function isSet({ query }: HttpRequest, name: "passing" | "fail-open"): boolean {
  if (!query.has(name)) return false;
  const text = query.get(name);
  const { value } = text === "" ? { value: true } : parseBool(text);
  if (value === undefined) throw badRequest(`Invalid value for ?${name}`);
  return value;
}

const TAG = "Health";
const SERVICE_PARAMETERS: Parameters = {
  ...INSTANCES_PARAMETERS,
  passing: {
    description:
      "Returns only instances whose service and node checks are all passing. `?passing` without a value means true. Default: all instances.",
    type: "boolean",
  },
  explain: {
    description:
      "Also returns excluded instances and why they were excluded. Set to `dns` to explain this agent's DNS response for the service, using its DNS token's permissions.",
    type: "text",
  },
};
const SERVICE_RESPONSES = {
  200: {
    description:
      "The instances or, with `explain`, an object listing included and excluded instances",
    alternatives: [INSTANCES, EXPLAINED, EXPLAINED_FOR_DNS],
  },
  400: { description: "Missing service name, or invalid value for `passing`" },
};

export const healthRoutes = [
  defineRoute("/v1/health/node/:node", TAG, {
    returnsServices: "of-node",
    GET: {
      summary: "List checks for a node and its services",
      permission: "by-server",
      query: CATALOG_PARAMETERS,
      responseHeaders: "index and consistency",
      responses: { 200: { description: "Sorted by check ID", schema: CHECKS } },
      handle: listNodeChecks,
    },
  }),
  defineRoute("/v1/health/checks/:service", TAG, {
    returnsServices: "named",
    GET: {
      summary: "List checks for a service's instances",
      permission: "by-server",
      query: { ...CATALOG_PARAMETERS, ...NODE_META_PARAMETERS, ...NEAR_PARAMETERS },
      responseHeaders: "index and consistency",
      responses: { 200: { description: "Sorted by node and check ID", schema: CHECKS } },
      handle: listServiceChecks,
    },
  }),
  defineRoute("/v1/health/service/:service", TAG, {
    returnsServices: "named",
    GET: {
      summary: "List a service's instances with their nodes and checks",
      permission: "by-server",
      query: {
        ...SERVICE_PARAMETERS,
        "fail-open": {
          description:
            "With `passing`, returns failing instances if none are healthy. Applies only if the service's `service-defaults` entry sets `fail-open` to `true` in its `Meta`.",
          type: "boolean",
        },
      },
      responseHeaders: "index and consistency",
      responses: SERVICE_RESPONSES,
      handle: (request) => listInstances(request, "Health.ServiceNodes"),
    },
  }),
  defineRoute("/v1/health/connect/:service", TAG, {
    returnsServices: "named",
    GET: {
      summary: "List a service's mesh-capable instances with their nodes and checks",
      permission: "by-server",
      query: SERVICE_PARAMETERS,
      responseHeaders: "index and consistency",
      responses: SERVICE_RESPONSES,
      handle: (request) => listInstances(request, "Health.ConnectNodes"),
    },
  }),
  defineRoute("/v1/health/ingress/:service", TAG, {
    returnsServices: "named",
    GET: {
      summary: "List a service's ingress gateways with their nodes and checks",
      permission: "by-server",
      query: SERVICE_PARAMETERS,
      responseHeaders: "index and consistency",
      responses: SERVICE_RESPONSES,
      handle: (request) => listInstances(request, "Health.IngressNodes"),
    },
  }),
  defineRoute("/v1/health/state/:state", TAG, {
    returnsServices: "all",
    GET: {
      summary: "List checks by state: any, passing, warning or critical",
      permission: "by-server",
      query: { ...CATALOG_PARAMETERS, ...NODE_META_PARAMETERS, ...NEAR_PARAMETERS },
      responseHeaders: "index and consistency",
      responses: { 200: { description: "The checks; empty for an unknown state", schema: CHECKS } },
      handle: listChecksInState,
    },
  }),
];
