/** `/v1/agent/service` and `/v1/agent/services`: the services registered with this agent. */
import { RollcallError } from "../../errors/index.ts";
import { compileFilter } from "../../model/filter/index.ts";
import {
  bool,
  COMMON_MEANINGS,
  described,
  ExposeConfig,
  ExposePath,
  int,
  isProxyKind,
  list,
  map,
  NodeService,
  omitEmpty,
  pointer,
  ProxyDefinition,
  SERVICE_MEANINGS,
  ServiceAddress,
  ServiceAi,
  ServiceConnect,
  ServiceDefinition,
  ServicePort,
  struct,
  text,
  Upstream,
  Weights,
  type Static,
} from "../../model/index.ts";
import { auditId, maintenanceVerb } from "../audit.ts";
import type { LocalService } from "../local-agent.ts";
import { callerOf } from "../permission.ts";
import {
  blockingOf,
  blockingTimeoutMs,
  FILTER_PARAMETERS,
  requireParameter,
  TOKEN_PARAMETERS,
  givenTokenOf,
  tokenOf,
} from "../query-options.ts";
import { filteredHeaders } from "../read.ts";
import { badRequest, jsonBodyReader, type HttpRequest } from "../request.ts";
import { EMPTY_RESPONSE, jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute, EMPTY_SUCCESS, type Audit, type Names } from "../route.ts";
import { authorizeService, authorizeServiceChange, readableService } from "./agent-access.ts";
import { maintenanceOptions, maintenanceParameters } from "./agent.ts";

const AgentExposePath = struct("AgentExposePath", {
  ...ExposePath.properties,
  ParsedFromCheck: bool({ description: SERVICE_MEANINGS.ParsedFromCheck }),
});
const { CentrallyConfigured: _central, ...upstreamFields } = Upstream.properties;
const AgentProxy = struct("AgentServiceConnectProxyConfig", {
  ...ProxyDefinition.properties,
  Upstreams: omitEmpty(
    list(
      struct("AgentUpstream", {
        ...upstreamFields,
        DestinationType: omitEmpty(text({ description: SERVICE_MEANINGS.DestinationType })),
        Datacenter: omitEmpty(text({ description: SERVICE_MEANINGS.UpstreamDatacenter })),
      }),
      { description: SERVICE_MEANINGS.Upstreams },
    ),
  ),
  Expose: described(
    SERVICE_MEANINGS.Expose,
    struct("ExposeConfig", {
      ...ExposeConfig.properties,
      Paths: omitEmpty(list(AgentExposePath, { description: SERVICE_MEANINGS.ExposePaths })),
    }),
  ),
});

export const AgentService = struct("AgentService", {
  Kind: omitEmpty(text({ description: SERVICE_MEANINGS.Kind })),
  ID: text({ description: SERVICE_MEANINGS.ID }),
  Service: text({ description: SERVICE_MEANINGS.Service }),
  Tags: list(text(), { description: SERVICE_MEANINGS.Tags }),
  Meta: map(text(), { description: SERVICE_MEANINGS.Meta }),
  Port: int({ description: SERVICE_MEANINGS.Port }),
  Ports: omitEmpty(list(ServicePort, { description: SERVICE_MEANINGS.Ports })),
  Address: text({ description: SERVICE_MEANINGS.Address }),
  SocketPath: omitEmpty(text({ description: SERVICE_MEANINGS.SocketPath })),
  TaggedAddresses: omitEmpty(
    map(ServiceAddress, { description: SERVICE_MEANINGS.TaggedAddresses }),
  ),
  Weights: described(SERVICE_MEANINGS.Weights, Weights),
  EnableTagOverride: bool({ description: SERVICE_MEANINGS.EnableTagOverride }),
  ContentHash: omitEmpty(
    text({
      description:
        "A hash of the instance's definition. Pass it as the `hash` parameter to wait until the definition changes.",
    }),
  ),
  Proxy: described(SERVICE_MEANINGS.Proxy, omitEmpty(pointer(AgentProxy))),
  Connect: described(SERVICE_MEANINGS.Connect, omitEmpty(pointer(ServiceConnect))),
  Datacenter: text({ description: "The name of this agent's datacenter." }),
  Locality: described(
    SERVICE_MEANINGS.Locality,
    omitEmpty(
      pointer(
        struct("AgentLocality", {
          Region: text({ description: COMMON_MEANINGS.Region }),
          Zone: text({ description: COMMON_MEANINGS.Zone }),
        }),
      ),
    ),
  ),
  AI: omitEmpty(ServiceAi),
});
export type AgentService = Static<typeof AgentService>;

const NO_TAGS: readonly string[] = [];
const NO_META: Readonly<Record<string, string>> = {};

/**
 * Returns a service as `/v1/agent` shows it: with other fields, in another order, than in the
 * catalog.
 */
export function agentService(
  service: NodeService,
  { config }: HttpRequest,
  contentHash = "",
): AgentService {
  return {
    Kind: service.Kind,
    ID: service.ID,
    Service: service.Service,
    Tags: service.Tags ?? NO_TAGS,
    Meta: service.Meta ?? NO_META,
    Port: service.Port,
    Ports: service.Ports,
    Address: service.Address,
    SocketPath: service.SocketPath,
    TaggedAddresses: service.TaggedAddresses,
    Weights: service.Weights,
    EnableTagOverride: service.EnableTagOverride,
    ContentHash: contentHash,
    Proxy: isProxyKind(service.Kind) ? service.Proxy : null,
    Connect: service.Connect.Native ? service.Connect : null,
    Datacenter: config.datacenter,
    Locality: service.Locality,
    AI: service.AI,
  };
}

const SERVICES = map(AgentService);
const servicesBody = jsonBody(SERVICES);
const serviceBody = jsonBody(AgentService);
const readDefinition = jsonBodyReader(ServiceDefinition, { unknown: "refuse" });

async function listServices(request: HttpRequest): Promise<HttpResponse> {
  const filter = request.query.get("filter");
  const matches = filter === "" ? undefined : compileFilter(filter, NodeService);
  const caller = await callerOf(request);
  const { authorizer } = caller;
  const readsAll = authorizer.allowsAll("service", "read");
  const found = Object.create(null) as Record<string, AgentService>;
  let isPartial = false;
  for (const [id, { service }] of request.context.agent.services()) {
    if (!readsAll && !authorizer.allows("service", service.Service, "read")) {
      isPartial = true;
      continue;
    }
    if (matches === undefined || matches(service)) found[id] = agentService(service, request);
  }
  return respond(servicesBody(found), filteredHeaders(request, caller, isPartial));
}

/**
 * Responds with the definition of a service. With `?hash`, the request first waits until the
 * definition has another hash.
 */
async function getService(request: HttpRequest): Promise<HttpResponse> {
  const { MaxQueryTimeMs } = blockingOf(request);
  const { agent, platform } = request.context;
  const hash = request.query.get("hash");
  if (hash !== "" && (await requireService(request)).contentHash === hash) {
    const waitMs = blockingTimeoutMs(MaxQueryTimeMs, platform.random);
    await agent.waitForServiceChange(request.pathParameter, hash, waitMs, request.signal);
  }
  const found = await requireService(request);
  const body = serviceBody(agentService(found.service, request, found.contentHash));
  return respond(body, ["X-Consul-Contenthash", found.contentHash]);
}

/**
 * Returns the agent's service that the path names, if the caller may read it.
 *
 * @throws {RollcallError} `request/not-found`, also for callers without permissions;
 *   `request/forbidden`
 */
async function requireService(request: HttpRequest): Promise<LocalService> {
  const found = await readableService(request);
  if (found !== undefined) return found;
  throw new RollcallError("request/not-found", `unknown service ID: ${request.pathParameter}`);
}

async function register(request: HttpRequest): Promise<HttpResponse> {
  const service = await readDefinition(request);
  if (service.Name === "") throw badRequest("Missing service name");
  await authorizeService(request, service);
  const { query } = request;
  const replace = query.get("replace-existing-checks");
  // The agent uses this token for all later updates of the service in the catalog.
  const Token = givenTokenOf(request) || service.Token;
  await request.context.agent.registerService(
    { ...service, Token },
    {
      replaceExistingChecks:
        replace === "true" || (replace === "" && query.has("replace-existing-checks")),
      source: "remote",
      callerToken: tokenOf(request),
    },
  );
  return EMPTY_RESPONSE;
}

async function deregister(request: HttpRequest): Promise<HttpResponse> {
  await authorizeServiceChange(request, request.pathParameter);
  await request.context.agent.deregisterService(request.pathParameter, tokenOf(request));
  return EMPTY_RESPONSE;
}

async function setMaintenance(request: HttpRequest): Promise<HttpResponse> {
  const serviceId = requireParameter(request, "Missing service ID");
  const options = maintenanceOptions(request);
  await authorizeServiceChange(request, serviceId);
  await request.context.agent.setServiceMaintenance(serviceId, options);
  return EMPTY_RESPONSE;
}

const TAG = "Agent: services";

const auditService: Audit<ServiceDefinition> = ({ body: { Name, ID, Connect } }) => {
  const sidecar = Connect?.SidecarService as Partial<Names> | null | undefined;
  return [
    { kind: "service", name: Name, id: ID },
    sidecar && { kind: "sidecar", name: sidecar.Name, id: sidecar.ID },
  ];
};

export const agentServiceRoutes = [
  defineRoute("/v1/agent/services", TAG, {
    returnsServices: "local-all",
    GET: {
      summary: "List this agent's services",
      permission: "by-handler",
      query: { ...TOKEN_PARAMETERS, ...FILTER_PARAMETERS },
      responses: { 200: { description: "The services, keyed by ID", schema: SERVICES } },
      handle: listServices,
    },
  }),
  defineRoute("/v1/agent/service/register", TAG, {
    audit: auditService,
    PUT: {
      summary: "Register or update a service on this agent",
      permission: "by-handler",
      query: {
        ...TOKEN_PARAMETERS,
        "replace-existing-checks": {
          description:
            "Removes any of the instance's existing checks that aren't in this definition. By default, they're kept.",
          type: "flag",
        },
      },
      requestBody: { description: "The service and its checks", schema: ServiceDefinition },
      responses: EMPTY_SUCCESS,
      handle: register,
    },
  }),
  defineRoute("/v1/agent/service/deregister/:service", TAG, {
    isVital: true,
    audit: auditId("service"),
    PUT: {
      summary: "Deregister a service and its checks from this agent",
      permission: "by-handler",
      query: TOKEN_PARAMETERS,
      responses: { ...EMPTY_SUCCESS, 404: { description: "Unknown service" } },
      handle: deregister,
    },
  }),
  defineRoute("/v1/agent/service/maintenance/:service", TAG, {
    audit: ({ pathParameter: id, query }) => [
      { kind: "service", id, verb: maintenanceVerb(query) },
    ],
    PUT: {
      summary: "Enable or disable maintenance mode for a service",
      permission: "by-handler",
      query: maintenanceParameters,
      responses: {
        ...EMPTY_SUCCESS,
        400: { description: "Missing service ID, or a missing or invalid value for `enable`" },
        404: { description: "Unknown service" },
      },
      handle: setMaintenance,
    },
  }),
  defineRoute("/v1/agent/service/:service", TAG, {
    returnsServices: "local-by-id",
    GET: {
      summary: "Get a service registered with this agent",
      permission: "by-handler",
      query: {
        ...TOKEN_PARAMETERS,
        hash: {
          description:
            "Makes this a blocking query: the response waits until the instance's `ContentHash` differs from this value.",
          type: "text",
        },
        wait: {
          description:
            "The maximum time a request with `hash` waits for a change. Default: 5 minutes; at most 10 minutes.",
          type: "duration",
        },
      },
      responses: {
        200: { description: "The service", schema: AgentService },
        404: { description: "Unknown service" },
      },
      handle: getService,
    },
  }),
];
