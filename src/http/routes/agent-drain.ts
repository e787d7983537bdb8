/** The notices of instances that are about to stop (model/reports/drain-notice.ts). */
import { DrainNotice, list } from "../../model/index.ts";
import { auditId } from "../audit.ts";
import { callerOf } from "../permission.ts";
import {
  blockingOf,
  blockingTimeoutMs,
  requireParameter,
  TOKEN_PARAMETERS,
} from "../query-options.ts";
import type { HttpRequest } from "../request.ts";
import { EMPTY_RESPONSE, jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute, EMPTY_SUCCESS } from "../route.ts";
import { authorizeServiceChange } from "./agent-access.ts";

const NOTICES = list(DrainNotice);
const noticesBody = jsonBody(NOTICES);

async function announce(request: HttpRequest): Promise<HttpResponse> {
  const { agent } = request.context;
  const id = requireParameter(request, "Missing service ID");
  await authorizeServiceChange(request, id);

  const found = agent.services().get(id);
  if (found !== undefined) agent.drainNotices.send(found.service);
  return EMPTY_RESPONSE;
}

async function listNotices(request: HttpRequest): Promise<HttpResponse> {
  const { agent, platform } = request.context;
  const { drainNotices } = agent;
  const { MinQueryIndex, MaxQueryTimeMs } = blockingOf(request);
  // Notices are sent during outages, in which a token's refresh can take longer than a drain. So
  // the token is resolved before the wait, and not again after it.
  const { authorizer } = await callerOf(request);

  if (MinQueryIndex === drainNotices.index) {
    const waitMs = blockingTimeoutMs(MaxQueryTimeMs, platform.random);
    await drainNotices.waitForNotice(waitMs, request.signal);
    request.signal.throwIfAborted();
  }

  const readable = drainNotices
    .list()
    .filter(({ Node }) => authorizer.allows("node", Node, "read"))
    .filter(({ ServiceName }) => authorizer.allows("service", ServiceName, "read"));
  return respond(noticesBody(readable), ["X-Consul-Index", String(drainNotices.index)]);
}

const TAG = "Agent: services";

export const agentDrainRoutes = [
  defineRoute("/v1/agent/drain/:service", TAG, {
    audit: auditId("drain"),
    PUT: {
      summary: "Announce that an instance is about to stop",
      description:
        "Tells all agents of the datacenter through gossip, so it works without servers. Local ports then try the instance last for 10 seconds. Lookups don't change. Requires `service:write` on the instance's service.",
      permission: "by-handler",
      query: TOKEN_PARAMETERS,
      responses: {
        ...EMPTY_SUCCESS,
        400: { description: "The service ID is missing, or too long to announce" },
        404: { description: "Unknown service" },
        429: { description: "The agent is sending more than ten announcements a second" },
      },
      handle: announce,
    },
  }),
  defineRoute("/v1/agent/drains", TAG, {
    GET: {
      summary: "List the instances that are about to stop",
      description:
        "Returns the announcements that this agent has received in the last 10 seconds, for the services and nodes that the token can read.",
      permission: "by-handler",
      query: {
        ...TOKEN_PARAMETERS,
        index: {
          description:
            "Makes this a blocking query: if this is the current `X-Consul-Index`, the response waits for the next announcement.",
          type: "integer",
        },
        wait: {
          description:
            "The maximum time a request with `index` waits. Default: 5 minutes; at most 10 minutes.",
          type: "duration",
        },
      },
      responses: { 200: { description: "The announcements, oldest first", schema: NOTICES } },
      handle: listNotices,
    },
  }),
];
