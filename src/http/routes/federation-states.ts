/** `/v1/internal/federation-state*`: the mesh gateways that each datacenter has reported. */
import {
  CheckServiceNode,
  described,
  FederationState,
  list,
  map,
  struct,
} from "../../model/index.ts";
import { queryOptions, READ_PARAMETERS, requireParameter } from "../query-options.ts";
import { indexHeaders, read } from "../read.ts";
import type { HttpRequest } from "../request.ts";
import { jsonBody, respond, respondEmpty, type HttpResponse } from "../response.ts";
import { defineRoute } from "../route.ts";

const STATES = list(FederationState);
const GATEWAYS = map(list(CheckServiceNode));
const FOUND = struct("FederationStateResponse", {
  State: described("The requested datacenter's mesh gateways.", FederationState),
});

const statesBody = jsonBody(STATES);
const gatewaysBody = jsonBody(GATEWAYS);
const foundBody = jsonBody(FOUND);

async function listStates(request: HttpRequest): Promise<HttpResponse> {
  const { value, meta } = await read(request, "FederationState.List", queryOptions(request));
  return respond(statesBody(value.States), indexHeaders(meta));
}

async function listGateways(request: HttpRequest): Promise<HttpResponse> {
  const args = queryOptions(request);
  const { value, meta } = await read(request, "FederationState.ListMeshGateways", args);
  return respond(gatewaysBody(value.DatacenterNodes), indexHeaders(meta));
}

async function getState(request: HttpRequest): Promise<HttpResponse> {
  const Name = requireParameter(request, "Missing datacenter name");
  const args = { ...queryOptions(request), Name };
  const { value, meta } = await read(request, "FederationState.Get", args);
  const { State } = value;
  return State === null
    ? respondEmpty(404, indexHeaders(meta))
    : respond(foundBody({ State }), indexHeaders(meta));
}

const TAG = "Service mesh";
const READ = { permission: "by-server", query: READ_PARAMETERS, responseHeaders: "index" } as const;

export const federationStateRoutes = [
  defineRoute("/v1/internal/federation-states", TAG, {
    returnsServices: "configured",
    scope: "cluster",
    GET: {
      ...READ,
      summary: "List each datacenter's state for WAN federation through mesh gateways",
      responses: { 200: { description: "Sorted by datacenter", schema: STATES } },
      handle: listStates,
    },
  }),
  defineRoute("/v1/internal/federation-states/mesh-gateways", TAG, {
    returnsServices: "configured",
    scope: "cluster",
    GET: {
      ...READ,
      summary: "List each datacenter's reported mesh gateways",
      responses: { 200: { description: "By datacenter", schema: GATEWAYS } },
      handle: listGateways,
    },
  }),
  defineRoute("/v1/internal/federation-state/:datacenter", TAG, {
    returnsServices: "configured",
    scope: "cluster",
    GET: {
      ...READ,
      summary: "Get a datacenter's federation state",
      responses: {
        200: { description: "Its state", schema: FOUND },
        404: { description: "The datacenter hasn't reported its state; the body is empty" },
      },
      handle: getState,
    },
  }),
];
