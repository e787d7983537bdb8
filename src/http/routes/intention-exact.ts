/**
 * `/v1/connect/intentions/exact` (Consul HTTP API, "Intentions - Connect"): intentions by their source and destination. Uses only
 * methods that servers of Consul 1.8 have too.
 */
import { parseServiceName } from "../../connect/intentions/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { bool, foldCase, Intention, ZERO_INTENTION } from "../../model/index.ts";
import { DEFAULT_QUERY } from "../../rpc/index.ts";
import { DC_PARAMETERS, queryOptions, READ_PARAMETERS, tokenOf } from "../query-options.ts";
import { indexHeaders, sendRead } from "../read.ts";
import { badRequest, type HttpRequest } from "../request.ts";
import { EMPTY_RESPONSE, jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute, type Parameters } from "../route.ts";
import { applyIntention, intentionBody, readIntention } from "./intention.ts";

interface Pair {
  readonly SourceName: string;
  readonly DestinationName: string;
}

function pairOf({ query }: HttpRequest): Pair {
  for (const name of ["source", "destination"]) {
    if (query.get(name) === "") throw badRequest(`required query parameter '${name}' not set`);
  }
  return {
    SourceName: parseServiceName(query.get("source")),
    DestinationName: parseServiceName(query.get("destination")),
  };
}

const trueBody = jsonBody(bool())(true);

async function find(
  request: HttpRequest,
  { SourceName, DestinationName }: Pair,
  options = { ...DEFAULT_QUERY, Datacenter: request.query.get("dc"), Token: tokenOf(request) },
) {
  const { value, meta } = await sendRead(request, "Intention.List", { ...options, Filter: "" });
  const source = foldCase(SourceName);
  const destination = foldCase(DestinationName);
  const intention = value.Intentions.find(
    (one) => foldCase(one.SourceName) === source && foldCase(one.DestinationName) === destination,
  );
  return { intention, meta };
}

async function get(request: HttpRequest): Promise<HttpResponse> {
  const { intention, meta } = await find(request, pairOf(request), queryOptions(request));
  if (intention !== undefined) return respond(intentionBody(intention), indexHeaders(meta));
  throw new RollcallError("request/not-found", "Intention not found");
}

async function put(request: HttpRequest): Promise<HttpResponse> {
  const pair = pairOf(request);
  const given = { ...(await readIntention(request)), ...pair };
  const write = async (): Promise<void> => {
    const ID = (await find(request, pair)).intention?.ID ?? "";
    await applyIntention(request, ID === "" ? "create" : "update", { ...given, ID });
  };
  try {
    await write();
  } catch (error) {
    // Another request has just created or deleted it.
    if (!/duplicate intention found|non-existent intention/.test(messageOf(error))) throw error;
    await write();
  }
  return respond(trueBody);
}

/** Deleting an unknown intention succeeds. */
async function remove(request: HttpRequest): Promise<HttpResponse> {
  const { intention } = await find(request, pairOf(request));
  if (intention !== undefined) {
    await applyIntention(request, "delete", { ...ZERO_INTENTION, ID: intention.ID });
  }
  return EMPTY_RESPONSE;
}

const PAIR: Parameters = {
  source: { description: "Name of the service that connects; * for all", type: "text" },
  destination: { description: "Name of the service that receives connections", type: "text" },
};

export const exactIntentionRoute = defineRoute("/v1/connect/intentions/exact", "Service mesh", {
  GET: {
    summary: "Get the intention for a source and a destination",
    permission: "by-server",
    query: { ...READ_PARAMETERS, ...PAIR },
    responseHeaders: "index",
    responses: {
      200: { description: "The intention", schema: Intention },
      404: { description: "There is no such intention" },
    },
    handle: get,
  },
  PUT: {
    summary: "Write the intention for a source and a destination",
    permission: "by-server",
    query: { ...DC_PARAMETERS, ...PAIR },
    requestBody: { description: "Its action or its permissions", schema: Intention },
    responses: { 200: { description: "true", schema: bool() } },
    handle: put,
  },
  DELETE: {
    summary: "Delete the intention for a source and a destination",
    permission: "by-server",
    query: { ...DC_PARAMETERS, ...PAIR },
    responses: { 200: { description: "Empty" } },
    handle: remove,
  },
});
