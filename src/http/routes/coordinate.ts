/** `/v1/coordinate` (Consul HTTP API, "Coordinates"). */
import { RollcallError } from "../../errors/index.ts";
import {
  COMMON_MEANINGS,
  described,
  list,
  NetworkCoordinate,
  NodeCoordinate,
  pointer,
  struct,
  text,
} from "../../model/index.ts";
import { DC_PARAMETERS, queryOptions, READ_PARAMETERS, tokenOf } from "../query-options.ts";
import { indexHeaders, read } from "../read.ts";
import { jsonBodyReader, type HttpRequest } from "../request.ts";
import {
  cachedJsonBody,
  EMPTY_RESPONSE,
  jsonBody,
  respond,
  respondEmpty,
  type HttpResponse,
} from "../response.ts";
import { defineRoute, type Operation, type Parameters } from "../route.ts";

const COORDINATES = list(NodeCoordinate);
const DATACENTERS = list(
  struct("DatacenterMap", {
    Datacenter: text({ description: "The name of the datacenter whose servers are listed." }),
    AreaID: text({
      description: "Always `wan`: the gossip pool in which the coordinates were measured.",
    }),
    Coordinates: described(
      "The coordinates of the datacenter's servers. They're comparable only with other WAN coordinates.",
      COORDINATES,
    ),
  }),
);
const UpdateRequest = struct("CoordinateUpdateRequest", {
  Datacenter: text({ description: COMMON_MEANINGS.Datacenter }),
  Node: text({ description: "The name of the node to update." }),
  Segment: text({ description: COMMON_MEANINGS.Segment }),
  Coord: described(
    "The node's new coordinate, which must have 8 dimensions.",
    pointer(NetworkCoordinate),
  ),
});
type Coordinates = { readonly Coordinates: readonly NodeCoordinate[] };

const nodesBody = cachedJsonBody(COORDINATES, ({ Coordinates }: Coordinates) => Coordinates);
const filteredBody = jsonBody(COORDINATES);
const datacentersBody = jsonBody(DATACENTERS);
const readUpdate = jsonBodyReader(UpdateRequest, { unknown: "refuse" });

async function listDatacenters({ context }: HttpRequest): Promise<HttpResponse> {
  return respond(datacentersBody(await context.agent.datacenterMaps()));
}

async function listNodes(request: HttpRequest): Promise<HttpResponse> {
  const { value, meta } = await read(request, "Coordinate.ListNodes", queryOptions(request));
  const headers = indexHeaders(meta);
  const segment = request.query.get("segment");
  if (segment === "") return respond(nodesBody(value), headers);
  return respond(filteredBody(inSegment(value, segment)), headers);
}

async function getNode(request: HttpRequest): Promise<HttpResponse> {
  const args = { ...queryOptions(request), Node: request.pathParameter };
  const { value, meta } = await read(request, "Coordinate.Node", args);
  const segment = request.query.get("segment");
  const found = segment === "" ? value.Coordinates : inSegment(value, segment);
  return found.length === 0 ? respondEmpty(404) : respond(filteredBody(found), indexHeaders(meta));
}

const inSegment = ({ Coordinates }: Coordinates, segment: string): readonly NodeCoordinate[] =>
  Coordinates.filter(({ Segment }) => Segment === segment);

async function update(request: HttpRequest): Promise<HttpResponse> {
  const body = await readUpdate(request);
  const Datacenter = request.query.get("dc") || body.Datacenter.toLowerCase();
  const args = { ...body, Datacenter, Token: tokenOf(request) };
  await request.context.delegate.call("Coordinate.Update", args);
  return EMPTY_RESPONSE;
}

/** Wraps an operation so that it rejects requests if `disable_coordinates` is set. */
function unlessDisabled(operation: Operation): Operation {
  return {
    ...operation,
    responses: { ...operation.responses, 401: { description: "Coordinates are disabled" } },
    handle: (request) => {
      if (!request.config.disableCoordinates) return operation.handle(request);
      throw new RollcallError("feature/disabled", "Coordinate support disabled");
    },
  };
}

const TAG = "Coordinates";
const SEGMENT: Parameters = {
  segment: {
    description: "Filters by network segment. Rollcall has no segments, so omit this parameter.",
    type: "text",
  },
};

export const coordinateRoutes = [
  defineRoute("/v1/coordinate/datacenters", TAG, {
    scope: "cluster",
    GET: unlessDisabled({
      summary: "List WAN coordinates for servers in all datacenters",
      permission: "none",
      query: DC_PARAMETERS,
      responses: { 200: { description: "By datacenter", schema: DATACENTERS } },
      handle: listDatacenters,
    }),
  }),
  defineRoute("/v1/coordinate/nodes", TAG, {
    scope: "partition",
    GET: unlessDisabled({
      summary: "List the coordinates of all nodes",
      permission: "by-server",
      query: { ...READ_PARAMETERS, ...SEGMENT },
      responseHeaders: "index",
      responses: { 200: { description: "Sorted by node", schema: COORDINATES } },
      handle: listNodes,
    }),
  }),
  defineRoute("/v1/coordinate/node/:node", TAG, {
    scope: "partition",
    GET: unlessDisabled({
      summary: "List a node's coordinates, one per network segment",
      permission: "by-server",
      query: { ...READ_PARAMETERS, ...SEGMENT },
      responseHeaders: "index",
      responses: {
        200: { description: "The coordinates", schema: COORDINATES },
        404: { description: "The node has no coordinates; the body is empty" },
      },
      handle: getNode,
    }),
  }),
  defineRoute("/v1/coordinate/update", TAG, {
    scope: "namespace",
    audit: ({ body }) => [{ kind: "node", name: body.Node }],
    PUT: unlessDisabled({
      summary: "Update a node's coordinate",
      description: "Updates are batched and written after a few seconds.",
      permission: "by-server",
      query: DC_PARAMETERS,
      requestBody: { description: "The node and its coordinate", schema: UpdateRequest },
      responses: { 200: { description: "Accepted; the body is empty" } },
      handle: update,
    }),
  }),
];
