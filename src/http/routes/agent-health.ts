/**
 * `/v1/agent/health/service`: the health of this agent's service instances as status codes for load
 * balancers: 200 passing, 429 warning, 503 critical or in maintenance, 404 unknown.
 */
import type { ResolvedToken } from "../../acl/index.ts";
import { refused } from "../../errors/index.ts";
import { encodeKeyText } from "../../encoding/go/index.ts";
import { requireReplyFits } from "../../limits/index.ts";
import {
  bool,
  CHECK_MEANINGS,
  described,
  duration,
  HealthCheck,
  isMaintenance,
  list,
  map,
  pointer,
  struct,
  text,
  type NodeService,
  type Static,
  type TSchema,
} from "../../model/index.ts";
import { callerOf } from "../permission.ts";
import { TOKEN_PARAMETERS } from "../query-options.ts";
import type { HttpRequest } from "../request.ts";
import { jsonBody, respond, textBody, type HttpResponse } from "../response.ts";
import { defineRoute, type Operation, type Parameters } from "../route.ts";
import { canReadCheck, readableService } from "./agent-access.ts";
import { agentService, AgentService } from "./agent-service.ts";

const { Interval: _interval, Timeout: _timeout, ...checkFields } = HealthCheck.properties;
/** A check with all the fields that Consul's Go client defines, as these endpoints return it. */
const FullCheck = struct("FullCheck", {
  ...checkFields,
  Definition: described(
    CHECK_MEANINGS.Unfilled,
    struct("FullCheckDefinition", {
      Interval: duration({ output: "string", description: CHECK_MEANINGS.Unfilled }),
      Timeout: duration({ output: "string", description: CHECK_MEANINGS.Unfilled }),
      DeregisterCriticalServiceAfter: duration({
        output: "string",
        description: CHECK_MEANINGS.Unfilled,
      }),
      HTTP: text({ description: CHECK_MEANINGS.Unfilled }),
      Header: map(list(text()), { description: CHECK_MEANINGS.Unfilled }),
      Method: text({ description: CHECK_MEANINGS.Unfilled }),
      Body: text({ description: CHECK_MEANINGS.Unfilled }),
      TLSSkipVerify: bool({ description: CHECK_MEANINGS.Unfilled }),
      TCP: text({ description: CHECK_MEANINGS.Unfilled }),
      TLSServerName: text({ description: CHECK_MEANINGS.Unfilled }),
      TCPUseTLS: bool({ description: CHECK_MEANINGS.Unfilled }),
      UDP: text({ description: CHECK_MEANINGS.Unfilled }),
      GRPC: text({ description: CHECK_MEANINGS.Unfilled }),
      GRPCUseTLS: bool({ description: CHECK_MEANINGS.Unfilled }),
      OSService: text({ description: CHECK_MEANINGS.Unfilled }),
    }),
  ),
});
const ServiceHealth = struct("AgentServiceChecksInfo", {
  AggregatedStatus: text({
    description:
      "The worst status among the checks: `passing`, `warning`, `critical`, or `maintenance` in maintenance mode.",
  }),
  Service: described("The service instance as registered with this agent.", pointer(AgentService)),
  Checks: list(FullCheck, { description: "The checks used to compute `AggregatedStatus`." }),
});
type ServiceHealth = Static<typeof ServiceHealth>;
const SERVICES_HEALTH = list(ServiceHealth);

const oneBody = jsonBody(ServiceHealth);
const allBody = jsonBody(SERVICES_HEALTH);
const jsonText = jsonBody(text());

/** The statuses of an instance, from best to worst. */
const STATUSES = ["passing", "warning", "critical", "maintenance"] as const;
type AggregatedStatus = (typeof STATUSES)[number];
const STATUS_CODES: Readonly<Record<AggregatedStatus, number>> = {
  passing: 200,
  warning: 429,
  critical: 503,
  maintenance: 503,
};

function statusOf(check: HealthCheck): AggregatedStatus {
  if (isMaintenance(check)) return "maintenance";
  return check.Status === "passing" || check.Status === "warning" ? check.Status : "critical";
}

/** Returns the worst status of an instance's checks, which include those of its node. */
function worstStatus(checks: readonly HealthCheck[]): AggregatedStatus {
  const statuses = new Set(checks.map(statusOf));
  return STATUSES.findLast((status) => statuses.has(status)) ?? "passing";
}

interface InstanceHealth {
  readonly status: AggregatedStatus;
  readonly health: ServiceHealth;
}

/**
 * Returns the health of one instance. Its status considers all checks, but its list has only the
 * checks that the caller may read.
 *
 * @param checksOfNode which the health of each instance contains
 */
function healthOf(
  request: HttpRequest,
  caller: ResolvedToken,
  service: NodeService,
  checksOfNode: readonly HealthCheck[],
): InstanceHealth {
  const ownChecks = request.context.agent.checksOfService(service.ID);
  const checks = [...checksOfNode, ...ownChecks].toSorted((a, b) =>
    a.CheckID < b.CheckID ? -1 : 1,
  );
  const status = worstStatus(checks);
  return {
    status,
    health: {
      AggregatedStatus: status,
      Service: agentService(service, request),
      Checks: checks.filter((check) => canReadCheck(caller, check)).map(fullCheck),
    },
  };
}

/**
 * Converts a check to the form that these endpoints return. As in Consul, empty tags are null, and
 * the type is not set.
 */
function fullCheck(check: HealthCheck): Static<typeof FullCheck> {
  const { ServiceTags } = check;
  return {
    ...check,
    ServiceTags: ServiceTags?.length === 0 ? null : ServiceTags,
    Type: "",
    Definition: check.Definition,
  };
}

async function getHealthById(request: HttpRequest): Promise<HttpResponse> {
  const { pathParameter } = request;
  if (pathParameter === "") throw refused("Missing serviceID");
  const found = await readableService(request);
  if (found === undefined) {
    const reason = `ServiceId ${pathParameter} not found`;
    const missing = { AggregatedStatus: "critical", Service: null, Checks: null };
    // As in Consul, this text is sent as JSON.
    const body = wantsText(request) ? jsonText(reason) : oneBody(missing);
    return respond(body, reasonHeader(reason), 404);
  }
  const checksOfNode = request.context.agent.checksOfService("");
  const caller = await callerOf(request);
  const { status, health } = healthOf(request, caller, found.service, checksOfNode);
  const body = wantsText(request) ? textBody(status, "text/plain") : oneBody(health);
  return respond(body, reasonHeader(status), STATUS_CODES[status]);
}

async function getHealthByName(request: HttpRequest): Promise<HttpResponse> {
  const { pathParameter } = request;
  if (pathParameter === "") throw refused("Missing service Name");
  const caller = await callerOf(request);
  const { agent } = request.context;
  const checksOfNode = agent.checksOfService("");
  const services = [...agent.services().values()].filter(
    ({ service }) => service.Service === pathParameter,
  );
  requireReplyFits(services.length * checksOfNode.length);
  const instances = services.map(({ service }) => healthOf(request, caller, service, checksOfNode));
  // Of several statuses with the same code, the first is returned.
  let worst = instances[0]?.status;
  for (const { status } of instances) {
    if (worst !== undefined && STATUS_CODES[status] > STATUS_CODES[worst]) worst = status;
  }
  const reason = worst ?? `ServiceName ${pathParameter} Not Found`;
  const body = wantsText(request)
    ? textBody(reason, "text/plain")
    : allBody(instances.map(({ health }) => health));
  return respond(body, reasonHeader(reason), worst === undefined ? 404 : STATUS_CODES[worst]);
}

function wantsText(request: HttpRequest): boolean {
  return (
    request.header("accept").startsWith("text/plain") || request.query.get("format") === "text"
  );
}

/** Encodes the reason as UTF-8, one character per byte, without control characters. */
function reasonHeader(reason: string): readonly string[] {
  const bytes = Array.from(encodeKeyText(reason), (byte) => String.fromCharCode(byte)).join("");
  return ["X-Consul-Reason", bytes.replace(/[\0-\x08\x0a-\x1f\x7f]/g, " ")];
}

const QUERY: Parameters = {
  ...TOKEN_PARAMETERS,
  format: {
    description:
      "Set to `text` to return only the status as plain text, like the `Accept: text/plain` header. Default: JSON.",
    type: "text",
  },
};
const healthResponses = (schema: TSchema, passing: string): Operation["responses"] => {
  const either = { schema, orText: "text/plain" };
  return {
    200: { description: passing, ...either },
    429: { description: "The worst status is warning", ...either },
    503: { description: "The worst status is critical, or maintenance mode is enabled", ...either },
    404: { description: "Unknown service", ...either },
  };
};

export const agentHealthRoutes = [
  defineRoute("/v1/agent/health/service/id/:service", "Agent: health", {
    returnsServices: "local-by-id",
    GET: {
      summary: "Get the health of a service instance on this agent",
      permission: "by-handler",
      query: QUERY,
      responses: {
        ...healthResponses(ServiceHealth, "All checks pass"),
        404: { description: "Unknown service", alternatives: [ServiceHealth, text()] },
      },
      handle: getHealthById,
    },
  }),
  defineRoute("/v1/agent/health/service/name/:service", "Agent: health", {
    returnsServices: "local-named",
    GET: {
      summary: "Get the health of all instances of a service on this agent",
      permission: ({ pathParameter }) => ({
        resource: "service",
        name: pathParameter,
        access: "read",
      }),
      query: QUERY,
      responses: healthResponses(SERVICES_HEALTH, "All checks pass on all instances"),
      handle: getHealthByName,
    },
  }),
];
