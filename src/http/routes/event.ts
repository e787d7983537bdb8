/** `/v1/event` (Consul HTTP API, "Events"). */
import { createHash } from "node:crypto";
import { requireAccess } from "../../acl/index.ts";
import { parseUint } from "../../encoding/go/index.ts";
import { list, UserEvent } from "../../model/index.ts";
import { auditName } from "../audit.ts";
import { callerOf } from "../permission.ts";
import {
  blockingOf,
  blockingTimeoutMs,
  DC_PARAMETERS,
  requireParameter,
  TOKEN_PARAMETERS,
  tokenOf,
} from "../query-options.ts";
import { filteredHeaders } from "../read.ts";
import type { HttpRequest } from "../request.ts";
import { jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute } from "../route.ts";

const EVENTS = list(UserEvent);
const eventBody = jsonBody(UserEvent);
const eventsBody = jsonBody(EVENTS);

async function fire(request: HttpRequest): Promise<HttpResponse> {
  const { query, config, context } = request;
  const Name = requireParameter(request, "Missing name");
  const datacenter = query.get("dc");
  const token = tokenOf(request);
  const isHere = datacenter === "" || datacenter === config.datacenter;
  // Another datacenter checks the token itself.
  if (isHere) requireAccess(await callerOf(request), "event", Name, "write");
  const body = await request.readBody();
  const fields = {
    Name,
    Payload: body.length === 0 ? null : body,
    NodeFilter: query.get("node"),
    ServiceFilter: query.get("service"),
    TagFilter: query.get("tag"),
  };
  const event = await context.agent.fireEvent(fields, { datacenter, token });
  return respond(eventBody(event));
}

/**
 * Responds with the recent user events. Their index is derived from an event ID, and so has no
 * order: a blocking query waits as long as the index is the same.
 */
async function listEvents(request: HttpRequest): Promise<HttpResponse> {
  const { agent, platform } = request.context;
  const { MaxQueryTimeMs } = blockingOf(request);
  const given = request.query.get("index");
  const { value: knownIndex = 0n } = given === "" ? {} : parseUint(given);
  const waitMs = blockingTimeoutMs(MaxQueryTimeMs, platform.random);
  const deadline = platform.clock.now() + waitMs;
  for (;;) {
    const all = agent.events();
    const caller = await callerOf(request);
    const { authorizer } = caller;
    const name = request.query.get("name");
    const readsAll = authorizer.allowsAll("event", "read", name || undefined);
    const named = filterByName(all, name);
    const events = named.filter(
      (event) => readsAll || authorizer.allows("event", event.Name, "read"),
    );
    const last = events.at(-1);
    const index = last === undefined ? 1n : indexOfId(last.ID);
    const remainingMs = deadline - platform.clock.now();
    if (index !== knownIndex || remainingMs <= 0 || request.signal.aborted) {
      const filtered = filteredHeaders(request, caller, events.length < named.length);
      return respond(eventsBody(events), ["X-Consul-Index", String(index), ...filtered]);
    }
    await agent.waitForEventChange(all, remainingMs, request.signal);
    request.signal.throwIfAborted();
  }
}

const filterByName = (events: readonly UserEvent[], name: string): readonly UserEvent[] =>
  name === "" ? events : events.filter((event) => event.Name === name);

/**
 * Returns the exclusive or of a UUID's two halves, as Consul does. Another ID, which any member can
 * send, is hashed first.
 */
function indexOfId(id: string): bigint {
  const digits = id.replaceAll("-", "");
  const isUuid = /^[0-9a-f]{32}$/i.test(digits);
  const hex = isUuid ? digits : createHash("sha256").update(id).digest("hex").slice(0, 32);
  return BigInt(`0x${hex.slice(0, 16)}`) ^ BigInt(`0x${hex.slice(16)}`);
}

const TAG = "Events";

export const eventRoutes = [
  defineRoute("/v1/event/fire/:name", TAG, {
    scope: "partition",
    audit: auditName("event"),
    PUT: {
      summary: "Fire a user event",
      description: "The event is limited to 512 bytes, including its name and filters.",
      permission: "by-handler",
      query: {
        ...DC_PARAMETERS,
        node: {
          description:
            "A regular expression. Only agents whose node name matches accept the event.",
          type: "text",
        },
        service: {
          description:
            "A regular expression. Only agents with a service whose name or ID matches accept the event.",
          type: "text",
        },
        tag: {
          description:
            "A regular expression. The service matched by `service` must also have a matching tag.",
          type: "text",
        },
      },
      requestBody: { description: "The payload", contentType: "application/octet-stream" },
      responses: { 200: { description: "The event", schema: UserEvent } },
      handle: fire,
    },
  }),
  defineRoute("/v1/event/list", TAG, {
    scope: "partition",
    GET: {
      summary: "List the latest user events that this agent received",
      description:
        "Returns up to 256 events. The `X-Consul-Index` header is derived from the last event's ID.",
      permission: "by-handler",
      query: {
        ...TOKEN_PARAMETERS,
        name: {
          description: "Returns only events with this name. Default: all recent events.",
          type: "text",
        },
        index: {
          description:
            "Makes this a blocking query: the response waits until its `X-Consul-Index` differs from this value. The event index isn't monotonic.",
          type: "integer",
        },
        wait: {
          description:
            "The maximum time a request with `hash` waits for a change. Default: 5 minutes; at most 10 minutes.",
          type: "duration",
        },
      },
      responses: { 200: { description: "The events, oldest first", schema: EVENTS } },
      handle: listEvents,
    },
  }),
];
