/**
 * `/v1/operator/top` and `/v1/agent/top`: the callers that cause the most load (`rollcall top`).
 */
import { requireAccess } from "../../acl/index.ts";
import {
  durationError,
  ipText,
  MILLISECOND,
  parseDuration,
  parseIp,
} from "../../encoding/go/index.ts";
import { checkTopQuery, leadingRows, Top, type TopQuery } from "../../model/index.ts";
import { callerOf, ownNode } from "../permission.ts";
import { DC_PARAMETERS, TOKEN_PARAMETERS, tokenOf } from "../query-options.ts";
import { badRequest, type HttpRequest } from "../request.ts";
import { jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute, type Parameters } from "../route.ts";

const topBody = jsonBody(Top);

/**
 * Parses the parameters of a request for the top callers.
 *
 * @throws {RollcallError} `request/bad`
 */
function topQueryOf({ query }: HttpRequest): TopQuery {
  const duration = query.get("duration") || "5s";
  const durationNs = parseDuration(duration);
  if (durationNs === undefined) throw badRequest(durationError(duration));
  const ip = parseIp(query.get("source"));
  if (!ip && query.get("source") !== "") throw badRequest("Invalid source: use an IP address");
  const WaitMs = Math.round(durationNs / MILLISECOND);
  const topQuery = { By: query.get("by") || "source", Source: ip ? ipText(ip) : "", WaitMs };
  checkTopQuery(topQuery);
  return topQuery;
}

async function recordServers(request: HttpRequest): Promise<HttpResponse> {
  const { context, query, signal } = request;
  const target = { Datacenter: query.get("dc"), Token: tokenOf(request), Forwarded: false };
  const args = { ...topQueryOf(request), ...target };
  return respond(topBody(await context.delegate.call("Operator.Top", args, { signal })));
}

async function recordAgent(request: HttpRequest): Promise<HttpResponse> {
  const { config, context, signal } = request;
  const { recorder, permissions } = context;
  const query = topQueryOf(request);
  const caller = await callerOf(request);
  if (query.By === "token") requireAccess(caller, "acl", "", "read");
  const options = { query, config, permissions, authorizer: caller.authorizer };
  const top = await recorder.record({ ...options, scope: "agent" }, signal);
  return respond(topBody({ ...top, Rows: leadingRows(top.Rows ?? []) }));
}

const PARAMETERS: Parameters = {
  by: {
    description:
      "How calls are grouped into rows: by `source` address (the default), by `token` (requires `acl:read`), by `method`, or by `subject`, such as the service or key.",
    type: "text",
  },
  source: {
    description: "Records only the calls from this IP address. Default: all calls.",
    type: "text",
  },
  duration: {
    description: "How long to record calls before responding. Default: `5s`; at most `60s`.",
    type: "duration",
  },
};
const responses = { 200: { description: "The recorded calls", schema: Top } };

export const topRoutes = [
  defineRoute("/v1/operator/top", "Operator", {
    scope: "cluster",
    priority: "liveness",
    GET: {
      summary: "Record which callers put the most load on the servers, even without a leader",
      permission: "by-server",
      query: { ...DC_PARAMETERS, ...PARAMETERS },
      responses,
      handle: recordServers,
    },
  }),
  defineRoute("/v1/agent/top", "Agent", {
    scope: "cluster",
    isVital: true,
    GET: {
      summary: "Record which callers put the most HTTP and DNS load on this agent",
      permission: ownNode("agent", "read"),
      query: { ...TOKEN_PARAMETERS, ...PARAMETERS },
      responses,
      handle: recordAgent,
    },
  }),
];
