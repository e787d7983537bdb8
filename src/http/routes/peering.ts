/**
 * `/v1/peering` and the lists of exported and imported services (Consul HTTP API, "Cluster
 * Peering", "Exported Services").
 */
import { RollcallError } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import {
  COMMON_MEANINGS,
  ImportedService,
  list,
  map,
  PeeringInfo,
  PeeringTokenResponse,
  requireLocalScope,
  ResolvedExportedService,
  struct,
  text,
  toPeeringInfo,
} from "../../model/index.ts";
import type { QueryOptions } from "../../rpc/index.ts";
import {
  DC_PARAMETERS,
  queryOptions,
  READ_PARAMETERS,
  requireParameter,
  writeOptions,
} from "../query-options.ts";
import { indexHeaders, read, sendRead } from "../read.ts";
import { badRequest, jsonBodyReader, type HttpRequest } from "../request.ts";
import { EMPTY_RESPONSE, jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute, EMPTY_SUCCESS, type Audit } from "../route.ts";

const COMMON_FIELDS = {
  PeerName: text({
    description: "The local name for the peer cluster. Must be a valid DNS label. Required.",
  }),
  Partition: text({ description: COMMON_MEANINGS.Partition }),
  Meta: map(text(), {
    description: "Arbitrary key/value pairs stored with the peering.",
  }),
};
const TokenRequest = struct("PeeringGenerateTokenRequest", {
  ...COMMON_FIELDS,
  ServerExternalAddresses: list(text(), {
    description:
      "The `host:port` addresses that the peer should dial instead of the servers' own, such as a load balancer's address.",
  }),
});
const EstablishRequest = struct("PeeringEstablishRequest", {
  ...COMMON_FIELDS,
  PeeringToken: text({
    description:
      "The token that the other cluster generated with `POST /v1/peering/token`. Required.",
  }),
});
const Established = struct("PeeringEstablishResponse", {});

const BODY = { unknown: "refuse", errorPrefix: "Body decoding failed: " } as const;
const readTokenRequest = jsonBodyReader(TokenRequest, BODY);
const readEstablishRequest = jsonBodyReader(EstablishRequest, BODY);
const peeringBody = jsonBody(PeeringInfo);
const peeringsBody = jsonBody(list(PeeringInfo));
const tokenBody = jsonBody(PeeringTokenResponse);
const establishedBody = jsonBody(Established);
const exportedBody = jsonBody(list(ResolvedExportedService));
const importedBody = jsonBody(list(ImportedService));

const MISSING_NAME = "Must specify a name to fetch.";

/**
 * Returns the query options without `stale`, because only the leader knows the state of the
 * streams.
 */
function leaderOptions(request: HttpRequest): QueryOptions {
  const options = queryOptions(request);
  if (options.Consistency !== "stale") return options;
  return { ...options, Consistency: "default", MaxStaleMs: undefined };
}

async function getPeering(request: HttpRequest): Promise<HttpResponse> {
  const Name = requireParameter(request, MISSING_NAME);
  const args = { ...leaderOptions(request), Name };
  const { value, meta } = await sendRead(request, "Peering.Read", args);
  if (value.Peering === undefined) {
    request.errorHeaders = indexHeaders(meta);
    throw new RollcallError("request/not-found", `Peering not found for ${goQuote(Name)}`);
  }
  return respond(peeringBody(toPeeringInfo(value.Peering)), indexHeaders(meta));
}

async function listPeerings(request: HttpRequest): Promise<HttpResponse> {
  const { value, meta } = await sendRead(request, "Peering.List", leaderOptions(request));
  return respond(peeringsBody(value.Peerings.map(toPeeringInfo)), indexHeaders(meta));
}

async function deletePeering(request: HttpRequest): Promise<HttpResponse> {
  const Name = requireParameter(request, MISSING_NAME);
  await request.context.delegate.call("Peering.Delete", { ...writeOptions(request), Name });
  return EMPTY_RESPONSE;
}

function requireField(name: string, value: string, action: string): void {
  if (value === "") throw badRequest(`${name} is required in the payload when ${action}.`);
}

async function generateToken(request: HttpRequest): Promise<HttpResponse> {
  const { PeerName: Name, Partition, ...fields } = await readTokenRequest(request);
  requireField("PeerName", Name, "generating a new peering token");
  requireLocalScope({ Partition });
  const args = { ...writeOptions(request), ...fields, Name };
  return respond(tokenBody(await request.context.delegate.call("Peering.GenerateToken", args)));
}

async function establish(request: HttpRequest): Promise<HttpResponse> {
  const { PeerName: Name, Partition, ...fields } = await readEstablishRequest(request);
  requireField("PeerName", Name, "establishing a peering");
  requireField("PeeringToken", fields.PeeringToken, "establishing a peering");
  requireLocalScope({ Partition });
  const args = { ...writeOptions(request), ...fields, Name };
  await request.context.delegate.call("Peering.Establish", args);
  return respond(establishedBody({}));
}

const TAG = "Cluster peering";
const READ = { permission: "by-server", query: READ_PARAMETERS, responseHeaders: "index" } as const;
const WRITE = { permission: "by-server", query: DC_PARAMETERS } as const;
const OF_LEADER =
  "The leader always responds, even with `stale`. Changes to the stream's state don't wake a blocking query.";

const auditPeering: Audit = ({ pathParameter, body }) => [
  { kind: "peering", name: pathParameter || body.PeerName },
];

export const peeringRoutes = [
  defineRoute("/v1/peerings", TAG, {
    scope: "partition",
    GET: {
      ...READ,
      summary: "List peerings",
      description: OF_LEADER,
      responses: { 200: { description: "The peerings, by name", schema: list(PeeringInfo) } },
      handle: listPeerings,
    },
  }),
  defineRoute("/v1/peering/:name", TAG, {
    scope: "partition",
    audit: auditPeering,
    GET: {
      ...READ,
      summary: "Get a peering",
      description: OF_LEADER,
      responses: {
        200: { description: "The peering", schema: PeeringInfo },
        404: { description: "No such peering" },
      },
      handle: getPeering,
    },
    DELETE: {
      ...WRITE,
      summary: "Delete a peering",
      description: "Both clusters then delete the records they imported.",
      responses: EMPTY_SUCCESS,
      handle: deletePeering,
    },
  }),
  defineRoute("/v1/peering/token", TAG, {
    scope: "partition",
    audit: auditPeering,
    POST: {
      ...WRITE,
      summary: "Generate a peering token for another cluster",
      requestBody: { description: "The name of the peer", schema: TokenRequest },
      responses: { 200: { description: "The token", schema: PeeringTokenResponse } },
      handle: generateToken,
    },
  }),
  defineRoute("/v1/peering/establish", TAG, {
    scope: "partition",
    audit: auditPeering,
    POST: {
      ...WRITE,
      summary: "Establish a peering using another cluster's token",
      requestBody: { description: "The peer's name and token", schema: EstablishRequest },
      responses: { 200: { description: "The peer accepted the token", schema: Established } },
      handle: establish,
    },
  }),
  defineRoute("/v1/exported-services", TAG, {
    GET: {
      ...READ,
      summary: "List the exported services and their peers, with wildcards resolved",
      responses: { 200: { description: "The services", schema: list(ResolvedExportedService) } },
      handle: async (request) => {
        const { value, meta } = await read(
          request,
          "Peering.ExportedServices",
          queryOptions(request),
        );
        return respond(exportedBody(value.Services), indexHeaders(meta));
      },
    },
  }),
  defineRoute("/v1/imported-services", TAG, {
    GET: {
      ...READ,
      summary: "List services with instances imported from peers",
      responses: { 200: { description: "The services", schema: list(ImportedService) } },
      handle: async (request) => {
        const { value, meta } = await read(
          request,
          "Peering.ImportedServices",
          queryOptions(request),
        );
        return respond(importedBody(value.Services), indexHeaders(meta));
      },
    },
  }),
];
