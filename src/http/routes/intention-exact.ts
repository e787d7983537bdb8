/**
 * `/v1/connect/intentions/exact` (Consul HTTP API, "Intentions - Connect"): intentions by their
 * source and destination.
 */
import { parseServiceName, parseSourceName } from "../../mesh/intentions/index.ts";
import { refused } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import { bool, Intention, ZERO_INTENTION } from "../../model/index.ts";
import { DC_PARAMETERS, queryOptions, READ_PARAMETERS } from "../query-options.ts";
import { sendRead } from "../read.ts";
import type { HttpRequest } from "../request.ts";
import { jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute, type Parameters } from "../route.ts";
import {
  applyIntention,
  readIntention,
  requireQueryParameter,
  respondWithIntention,
} from "./intention.ts";

const namesOf = (request: HttpRequest) => ({
  ...parseSourceName(requireQueryParameter(request, "source")),
  DestinationName: parseServiceName(requireQueryParameter(request, "destination")),
});

const trueBody = jsonBody(bool())(true);

async function get(request: HttpRequest): Promise<HttpResponse> {
  const [Exact, options] = [namesOf(request), queryOptions(request)];
  return respondWithIntention(
    sendRead(request, "Intention.Get", { ...options, IntentionID: "", Exact }),
  );
}

/** Writes or deletes the intention between two names. Deleting an unknown intention succeeds. */
async function write(request: HttpRequest, op: "upsert" | "delete"): Promise<HttpResponse> {
  const names = namesOf(request);
  if (names.SourcePeer !== "") {
    const source = goQuote(request.query.get("source"));
    throw refused(`source ${source} is invalid: cannot specify a peer here`);
  }
  const body = op === "delete" ? ZERO_INTENTION : await readIntention(request);
  await applyIntention(request, op, { ...body, ...names, ID: "" });
  return respond(trueBody);
}

const PAIR: Parameters = {
  source: {
    description:
      "The name of the calling service, or `*` for all services. Reads also accept `peer:PEER/NAME` for a service in a peer cluster. Required.",
    type: "text",
  },
  destination: {
    description:
      "The name of the service that receives the connections, or `*` for all services. Required.",
    type: "text",
  },
};

export const exactIntentionRoute = defineRoute("/v1/connect/intentions/exact", "Service mesh", {
  audit: ({ query }) => [
    { kind: "intention", name: `${query.get("source")} => ${query.get("destination")}` },
  ],
  GET: {
    summary: "Get an intention by source and destination",
    permission: "by-server",
    query: { ...READ_PARAMETERS, ...PAIR },
    responseHeaders: "index",
    responses: {
      200: { description: "The intention", schema: Intention },
      404: { description: "The intention doesn't exist" },
    },
    handle: get,
  },
  PUT: {
    summary: "Write an intention by source and destination",
    permission: "by-server",
    query: { ...DC_PARAMETERS, ...PAIR },
    requestBody: { description: "The intention's action or permissions", schema: Intention },
    responses: { 200: { description: "true", schema: bool() } },
    handle: (request) => write(request, "upsert"),
  },
  DELETE: {
    summary: "Delete an intention by source and destination",
    permission: "by-server",
    query: { ...DC_PARAMETERS, ...PAIR },
    responses: { 200: { description: "true", schema: bool() } },
    handle: (request) => write(request, "delete"),
  },
});
