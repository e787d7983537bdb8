/** `/v1/agent/check` and `/v1/agent/checks`: the checks of this agent. */
import { messageOf, RollcallError } from "../../errors/index.ts";
import { LimitError } from "../../limits/index.ts";
import { compileFilter } from "../../model/filter/index.ts";
import {
  CheckDefinition,
  HealthCheck,
  map,
  struct,
  text,
  type CheckStatus,
} from "../../model/index.ts";
import { auditId, checkObject } from "../audit.ts";
import { callerOf } from "../permission.ts";
import { FILTER_PARAMETERS, TOKEN_PARAMETERS, givenTokenOf, tokenOf } from "../query-options.ts";
import { filteredHeaders } from "../read.ts";
import { badRequest, jsonBodyReader, type HttpRequest } from "../request.ts";
import { checkWithNonNullTags } from "../response-records.ts";
import { EMPTY_RESPONSE, jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute, EMPTY_SUCCESS, type Route } from "../route.ts";
import {
  authorizeCheck,
  authorizeCheckChange,
  authorizeCheckUpdate,
  canReadCheck,
} from "./agent-access.ts";

const CHECKS = map(HealthCheck);
const checksBody = jsonBody(CHECKS);
const CheckUpdate = struct("checkUpdate", {
  Status: text({
    description: "The new status of the TTL check: `passing`, `warning` or `critical`. Required.",
  }),
  Output: text({
    description: "A human-readable explanation of the status, stored as the check's output.",
  }),
});
const readDefinition = jsonBodyReader(CheckDefinition, { unknown: "refuse" });
const readUpdate = jsonBodyReader(CheckUpdate, { unknown: "refuse" });

async function listChecks(request: HttpRequest): Promise<HttpResponse> {
  const matches = compileCheckFilter(request.query.get("filter"));
  const caller = await callerOf(request);
  const found = Object.create(null) as Record<string, HealthCheck>;
  const readsServices = caller.authorizer.allowsAll("service", "read");
  let isPartial = false;
  for (const [id, check] of request.context.agent.checks()) {
    const isReadable = (readsServices && check.ServiceID !== "") || canReadCheck(caller, check);
    if (!isReadable) isPartial = true;
    else if (matches(check)) found[id] = checkWithNonNullTags(check);
  }
  return respond(checksBody(found), filteredHeaders(request, caller, isPartial));
}

const FILTER_ERROR_PREFIX = "Failed to create boolean expression evaluator: ";

/** Removes the prefix of a filter error, which Consul does not send on this endpoint. */
function compileCheckFilter(filter: string): (check: HealthCheck) => boolean {
  if (filter === "") return () => true;
  try {
    return compileFilter(filter, HealthCheck);
  } catch (error) {
    if (!(error instanceof RollcallError) || error instanceof LimitError) throw error;
    const text = messageOf(error);
    const isPrefixed = text.startsWith(FILTER_ERROR_PREFIX);
    throw new RollcallError(error.code, isPrefixed ? text.slice(FILTER_ERROR_PREFIX.length) : text);
  }
}

const STATUSES: ReadonlySet<string> = new Set(["passing", "warning", "critical"]);

function isStatus(status: string): status is CheckStatus {
  return STATUSES.has(status);
}

async function register(request: HttpRequest): Promise<HttpResponse> {
  const check = await readDefinition(request);
  if (check.Name === "") throw badRequest("Missing check name");
  if (check.Status !== "" && !isStatus(check.Status)) throw badRequest("Bad check status");
  await authorizeCheck(request, check);
  const Token = givenTokenOf(request) || check.Token;
  await request.context.agent.registerCheck(
    { ...check, Token },
    { source: "remote", callerToken: tokenOf(request) },
  );
  return EMPTY_RESPONSE;
}

async function deregister(request: HttpRequest): Promise<HttpResponse> {
  await authorizeCheckChange(request, request.pathParameter);
  await request.context.agent.deregisterCheck(request.pathParameter, tokenOf(request));
  return EMPTY_RESPONSE;
}

async function updateStatus(request: HttpRequest): Promise<HttpResponse> {
  const { Status, Output } = await readUpdate(request);
  if (!isStatus(Status)) throw badRequest(`Invalid check status: '${Status}'`);
  await authorizeCheckUpdate(request, request.pathParameter);
  await request.context.agent.updateTtl(request.pathParameter, Status, Output, tokenOf(request));
  return EMPTY_RESPONSE;
}

const TAG = "Agent: checks";
const CHANGE_RESPONSES = { ...EMPTY_SUCCESS, 404: { description: "Unknown check" } };

function statusRoute(verb: string, status: CheckStatus): Route {
  return defineRoute(`/v1/agent/check/${verb}/:check`, TAG, {
    priority: "liveness",
    audit: auditId("check"),
    PUT: {
      summary: `Set a TTL check to ${status} and reset its TTL`,
      permission: "by-handler",
      query: {
        ...TOKEN_PARAMETERS,
        note: {
          description: "A human-readable explanation of the status, stored as the check's output.",
          type: "text",
        },
      },
      responses: CHANGE_RESPONSES,
      handle: async (request) => {
        await authorizeCheckChange(request, request.pathParameter);
        await request.context.agent.updateTtl(
          request.pathParameter,
          status,
          request.query.get("note"),
          tokenOf(request),
        );
        return EMPTY_RESPONSE;
      },
    },
  });
}

export const agentCheckRoutes = [
  defineRoute("/v1/agent/checks", TAG, {
    returnsServices: "local-all",
    GET: {
      summary: "List this agent's checks",
      permission: "by-handler",
      query: { ...TOKEN_PARAMETERS, ...FILTER_PARAMETERS },
      responses: { 200: { description: "The checks, keyed by ID", schema: CHECKS } },
      handle: listChecks,
    },
  }),
  defineRoute("/v1/agent/check/register", TAG, {
    audit: ({ body }) => [
      checkObject(body),
      body.ServiceID && { kind: "service", id: body.ServiceID },
    ],
    PUT: {
      summary: "Register or update a check on this agent",
      permission: "by-handler",
      query: TOKEN_PARAMETERS,
      requestBody: { description: "The check", schema: CheckDefinition },
      responses: { ...EMPTY_SUCCESS, 404: { description: "Unknown service" } },
      handle: register,
    },
  }),
  defineRoute("/v1/agent/check/deregister/:check", TAG, {
    isVital: true,
    audit: auditId("check"),
    PUT: {
      summary: "Deregister a check from this agent",
      permission: "by-handler",
      query: TOKEN_PARAMETERS,
      responses: CHANGE_RESPONSES,
      handle: deregister,
    },
  }),
  statusRoute("pass", "passing"),
  statusRoute("warn", "warning"),
  statusRoute("fail", "critical"),
  defineRoute("/v1/agent/check/update/:check", TAG, {
    priority: "liveness",
    audit: auditId("check"),
    PUT: {
      summary: "Set a TTL check's status and output, and reset its TTL",
      permission: "by-handler",
      query: TOKEN_PARAMETERS,
      requestBody: { description: "Status and output", schema: CheckUpdate },
      responses: CHANGE_RESPONSES,
      handle: updateStatus,
    },
  }),
];
