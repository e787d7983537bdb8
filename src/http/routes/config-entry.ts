/** `/v1/config` and `/v1/discovery-chain` (Consul HTTP API, "Config", "Discovery Chain"). */
import { decodeConfigEntry, hasNewestFields } from "../../mesh/config-entries/index.ts";
import { messageOf, refused, RollcallError } from "../../errors/index.ts";
import { goQuote, parseUint } from "../../encoding/go/index.ts";
import { checkJsonValues, LimitError } from "../../limits/index.ts";
import {
  alias,
  any,
  bool,
  CONFIG_ENTRIES,
  described,
  DiscoveryChain,
  duration,
  ENTRY_JSON,
  isConfigEntryKind,
  jsonEncoder,
  list,
  map,
  MeshGatewayConfig,
  struct,
  text,
  zeroValue,
  type ConfigEntry,
  type ConfigEntryKind,
  type Static,
  type TSchema,
} from "../../model/index.ts";
import { auditName } from "../audit.ts";
import { BLOCKED_TEXT } from "../blocked-endpoints.ts";
import {
  CACHED_PARAMETERS,
  DC_PARAMETERS,
  LIST_PARAMETERS,
  queryOptions,
  READ_PARAMETERS,
  requireParameter,
  tokenOf,
} from "../query-options.ts";
import { discoveryHeaders, indexHeaders, read, readCacheable } from "../read.ts";
import {
  badRequest,
  decodeChecked,
  estimateDecodedBytes,
  jsonBodyReader,
  type HttpRequest,
} from "../request.ts";
import { jsonBody, rawJsonBody, respond, type Body, type HttpResponse } from "../response.ts";
import { defineRoute, type Audit, type Parameters } from "../route.ts";

type Bodies = {
  readonly one: (entry: ConfigEntry) => Body;
  readonly text: (entry: ConfigEntry) => string;
  readonly list: (entries: readonly ConfigEntry[]) => Body;
};
const BODIES = Object.fromEntries(
  Object.entries(ENTRY_JSON).map(([kind, schema]) => [
    kind,
    {
      one: jsonBody<TSchema>(schema),
      text: jsonEncoder<TSchema>(schema),
      list: jsonBody(list<TSchema>(schema)),
    },
  ]),
) as Readonly<Record<ConfigEntryKind, Bodies>>;
const EMPTY_OBJECT = jsonBody(map(any()))({});
const writtenBody = jsonBody(bool());

async function putEntry(request: HttpRequest, isRestore = false): Promise<HttpResponse> {
  const { query, context } = request;
  const body = await request.readBody();
  request.reserveMemory(estimateDecodedBytes(body));
  const entry = decodeBody(body);
  request.decodedBody = entry;
  if (isRestore && entry.Kind !== "service-intentions") {
    throw badRequest("Invalid restore: Kind must be service-intentions");
  }
  const ModifyIndex = expectedIndex(request);
  const isWritten = await context.delegate.call("ConfigEntry.Apply", {
    Datacenter: query.get("dc"),
    Token: tokenOf(request),
    Op: query.has("cas") ? "upsert-cas" : "upsert",
    Entry: { ...entry, ModifyIndex },
    ...(hasNewestFields(entry) && { hasNewestFields: true }),
    ...(isRestore && { isRestore }),
  });
  return respond(writtenBody(isWritten));
}

/**
 * Returns the `ModifyIndex` that `?cas` expects.
 *
 * @returns 0 without `?cas`
 */
function expectedIndex({ query }: HttpRequest): number {
  const { value, error } = parseUint(query.has("cas") ? query.get("cas") : "0");
  if (value === undefined) throw refused(error);
  return Number(value);
}

function decodeBody(body: Uint8Array): ConfigEntry {
  try {
    checkJsonValues(body);
    return decodeChecked(body, decodeConfigEntry);
  } catch (error) {
    if (!(error instanceof RollcallError) || error instanceof LimitError) throw error;
    throw badRequest(`Request decoding failed: ${messageOf(error)}`);
  }
}

async function listAllKinds(request: HttpRequest): Promise<HttpResponse> {
  const query = { ...queryOptions(request), Kind: "", Name: "" };
  const { value, meta } = await read(request, "ConfigEntry.List", query);
  const body = rawJsonBody(function* () {
    yield Buffer.from("[");
    for (const [at, entry] of value.Entries.entries()) {
      yield Buffer.from((at === 0 ? "" : ",") + BODIES[entry.Kind as ConfigEntryKind].text(entry));
    }
    yield Buffer.from("]");
  });
  return respond(body, indexHeaders(meta));
}

async function getEntries(request: HttpRequest): Promise<HttpResponse> {
  if (request.pathParameter === "") return listAllKinds(request);
  const [Kind = "", ...names] = request.pathParameter.split("/");
  if (!isConfigEntryKind(Kind)) throw refused(`invalid config entry kind: ${Kind}`);
  const Name = names.join("/");
  const query = { ...queryOptions(request), Kind, Name };
  if (Name === "") {
    const { value, meta } = await read(request, "ConfigEntry.List", query);
    return respond(BODIES[Kind].list(value.Entries), indexHeaders(meta));
  }
  const { value, meta } = await read(request, "ConfigEntry.Get", query);
  if (value.Entry !== null) return respond(BODIES[Kind].one(value.Entry), indexHeaders(meta));
  request.errorHeaders = indexHeaders(meta);
  const text = `Config entry not found for ${goQuote(Kind)} / ${goQuote(Name)}`;
  throw new RollcallError("request/not-found", text);
}

/** Deletes a config entry. Deleting an unknown entry succeeds. */
async function deleteEntry(request: HttpRequest): Promise<HttpResponse> {
  const [Kind = "", ...names] = request.pathParameter.split("/");
  if (names.length === 0) {
    throw new RollcallError("request/not-found", "Must provide both a kind and name to delete");
  }
  if (!isConfigEntryKind(Kind)) throw badRequest(`invalid config entry kind: ${Kind}`);
  const Entry = {
    ...(zeroValue<TSchema>(CONFIG_ENTRIES[Kind]) as ConfigEntry),
    Kind,
    Name: names.join("/"),
    ModifyIndex: expectedIndex(request),
  };
  const isConditional = request.query.has("cas");
  const { Deleted } = await request.context.delegate.call("ConfigEntry.Delete", {
    Datacenter: request.query.get("dc"),
    Token: tokenOf(request),
    Op: isConditional ? "delete-cas" : "delete",
    Entry,
  });
  return respond(isConditional ? writtenBody(Deleted) : EMPTY_OBJECT);
}

const Overrides = struct("discoveryChainReadRequest", {
  OverrideMeshGateway: described(
    "Overrides the mesh gateway mode set by config entries.",
    alias(MeshGatewayConfig, "override_mesh_gateway"),
  ),
  OverrideProtocol: alias(
    text({
      description:
        "Overrides the protocol set by config entries. With `tcp`, routers and splitters are omitted.",
    }),
    "override_protocol",
  ),
  OverrideConnectTimeout: alias(
    duration({
      description: "Overrides the connection timeout that config entries set for every resolver.",
    }),
    "override_connect_timeout",
  ),
});
const readOverrides = jsonBodyReader(Overrides, {
  unknown: "ignore",
  errorPrefix: "Request decoding failed: ",
});
const NO_OVERRIDES = zeroValue(Overrides);
const MESH_GATEWAY_MODES: ReadonlySet<string> = new Set(["", "none", "local", "remote"]);
const ChainResponse = struct("discoveryChainReadResponse", {
  Chain: described(
    "The path that requests take to the service, compiled from its routers, splitters and resolvers.",
    DiscoveryChain,
  ),
});
const chainBody = jsonBody(ChainResponse);

async function getChain(
  request: HttpRequest,
  overrides: Static<typeof Overrides>,
): Promise<HttpResponse> {
  const Name = requireParameter(request, "Missing chain name");
  if (!MESH_GATEWAY_MODES.has(overrides.OverrideMeshGateway.Mode)) {
    throw badRequest("Invalid OverrideMeshGateway.Mode parameter");
  }
  const options = queryOptions(request);
  const { reply, cache } = await readCacheable(request, "DiscoveryChain.Get", {
    ...options,
    ...overrides,
    Name,
    EvaluateInDatacenter: request.query.get("compile-dc"),
    EvaluateInNamespace: "",
    EvaluateInPartition: "",
  });
  const Chain = reply.value.Chain ?? zeroValue(DiscoveryChain);
  return respond(chainBody({ Chain }), [...discoveryHeaders(reply.meta, options), ...cache]);
}

const TAG = "Service mesh";
const CAS: Parameters = {
  cas: {
    description:
      "Check-and-set: changes the entry only if its `ModifyIndex` equals this number. A write with 0 succeeds only if the entry does not exist.",
    type: "integer",
  },
};
const ENTRIES = Object.values(ENTRY_JSON);
const chain = {
  summary: "Get a service's discovery chain, which describes how proxies reach it",
  permission: "by-server",
  query: {
    ...READ_PARAMETERS,
    ...CACHED_PARAMETERS,
    "compile-dc": {
      description:
        "Computes the chain for callers in this datacenter. Default: the datacenter that handles the request.",
      type: "text",
    },
  },
  responseHeaders: "index and consistency",
  responses: { 200: { description: "The chain", schema: ChainResponse } },
} as const;

const auditEntry: Audit = ({ pathParameter, body: { Kind, Name = "" } }) => [
  { kind: "config-entry", name: Kind ? `${Kind}/${Name}` : pathParameter },
];

export const configEntryRoutes = [
  defineRoute("/v1/config", TAG, {
    audit: auditEntry,
    PUT: {
      summary: "Write a config entry",
      description: "The write is rejected if it conflicts with another entry.",
      permission: "by-server",
      query: { ...DC_PARAMETERS, ...CAS },
      requestBody: { description: "The entry, with its `Kind` and `Name`", schema: map(any()) },
      responses: { 200: { description: "Whether the entry was written", schema: bool() } },
      handle: (request) => putEntry(request),
    },
  }),
  defineRoute("/v1/connect/intentions/restore", TAG, {
    audit: auditEntry,
    PUT: {
      summary: "Restore a destination's intentions with their IDs and metadata",
      description:
        "Writes back an earlier version returned by `GET /v1/history?values`. The write is rejected if it would change the ID of an existing intention. Not available in Consul.",
      permission: "by-server",
      query: { ...DC_PARAMETERS, ...CAS },
      requestBody: { description: "The `service-intentions` entry", schema: map(any()) },
      responses: { 200: { description: "Whether the entry was written", schema: bool() } },
      handle: (request) => {
        // The operator may have blocked the endpoint that makes the same change.
        if (request.config.http.blockEndpoints.some((prefix) => "/v1/config".startsWith(prefix))) {
          throw new RollcallError("request/forbidden", BLOCKED_TEXT);
        }
        return putEntry(request, true);
      },
    },
  }),
  defineRoute("/v1/config/:kindAndName", TAG, {
    audit: auditEntry,
    GET: {
      summary: "Get a config entry, or list all entries of a kind",
      description: "Filtering is supported only when listing `service-defaults`.",
      permission: "by-server",
      query: LIST_PARAMETERS,
      responseHeaders: "index",
      responses: {
        200: {
          description:
            "The entry; a list of entries if the path has no name. Without a kind, the list contains the entries of all kinds",
          alternatives: ENTRIES.flatMap((entry) => [entry, list(entry)]),
          hasMixedLists: true,
        },
        404: { description: "The entry doesn't exist" },
      },
      handle: getEntries,
    },
    DELETE: {
      summary: "Delete a config entry",
      description: "The request is rejected if another entry depends on this one.",
      permission: "by-server",
      query: { ...DC_PARAMETERS, ...CAS },
      responses: {
        200: {
          description: "An empty object or, with `cas`, whether the entry was deleted",
          alternatives: [map(any()), bool()],
        },
        404: { description: "The kind or name is missing from the path" },
      },
      handle: deleteEntry,
    },
  }),
  defineRoute("/v1/discovery-chain/:service", TAG, {
    audit: auditName("service"),
    GET: { ...chain, handle: (request) => getChain(request, NO_OVERRIDES) },
    POST: {
      ...chain,
      handle: async (request) => getChain(request, await readOverrides(request)),
      requestBody: {
        description: "Overrides for config entry settings",
        schema: Overrides,
      },
    },
  }),
];
