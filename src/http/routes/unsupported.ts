/**
 * The endpoints of mesh gateways and other features that are not supported. They respond like a Consul server on which the
 * feature is not used: reads find nothing.
 */
import { RollcallError } from "../../errors/index.ts";
import { any, list, map, type Static, type TSchema } from "../../model/index.ts";
import type { QueryMeta } from "../../rpc/index.ts";
import { queryOptions, READ_PARAMETERS, requireParameter } from "../query-options.ts";
import { FAILED_READ_HEADERS, indexHeaders } from "../read.ts";
import type { HttpRequest } from "../request.ts";
import { jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute, type Method, type Operation, type Route } from "../route.ts";
import { SERVICE_SUMMARIES } from "./ui.ts";

const LIST = list(any());
const OBJECT = map(any());
const ERROR = { description: "Error text" };

/** Summary of all operations in this file. */
export const UNSUPPORTED_SUMMARY = "Not supported; responds as if the feature were disabled";

/** @param schema of successful responses, if there are any */
function unsupported(handle: Operation["handle"], schema?: TSchema): Operation {
  return {
    summary: UNSUPPORTED_SUMMARY,
    permission: "none",
    query: READ_PARAMETERS,
    responses: {
      ...(schema === undefined ? {} : { 200: { description: "An empty result", schema } }),
      401: ERROR,
      404: ERROR,
    },
    handle,
  };
}

const notFound = (reason: string): RollcallError => new RollcallError("request/not-found", reason);

/** Returns the metadata of a read that finds nothing. */
async function emptyMeta(request: HttpRequest, Datacenter: string): Promise<QueryMeta> {
  const leader = await request.context.delegate.call("Status.Leader", { Datacenter });
  return { Index: 1, KnownLeader: leader !== "", LastContactMs: 0 };
}

interface EmptyReadOptions {
  /** Error text if the path parameter is empty. */
  readonly missing?: string;
}

/** Returns a read that finds nothing. */
function emptyRead<T extends TSchema>(
  schema: T,
  value: Static<T>,
  { missing }: EmptyReadOptions = {},
): Operation {
  const body = jsonBody(schema)(value);
  const handle: Operation["handle"] = async (request) => {
    if (missing !== undefined) requireParameter(request, missing);
    const options = queryOptions(request);
    request.errorHeaders = FAILED_READ_HEADERS;
    const meta = await emptyMeta(request, options.Datacenter);
    return respond(body, indexHeaders(meta));
  };
  return { ...unsupported(handle, schema), responseHeaders: "index" };
}

async function getFederationState(request: HttpRequest): Promise<HttpResponse> {
  requireParameter(request, "Bad request: Missing datacenter name");
  const { Datacenter } = queryOptions(request);
  request.errorHeaders = FAILED_READ_HEADERS;
  await emptyMeta(request, Datacenter);
  request.errorHeaders = [];
  throw notFound("");
}

const NO_TOPOLOGY = {
  Protocol: "",
  TransparentProxy: false,
  Upstreams: [],
  Downstreams: [],
  FilteredByACLs: false,
};

const NO_METRICS_PROXY = unsupported(() => {
  throw notFound("Metrics proxy is not enabled");
});

type Operations = Readonly<Partial<Record<Method, Operation>>>;

/** By tag and path. */
const ENDPOINTS: Readonly<Record<string, Readonly<Record<string, Operations>>>> = {
  "Service mesh": {
    "/v1/internal/ui/metrics-proxy/:path": { GET: NO_METRICS_PROXY },
    "/v1/internal/federation-states": { GET: emptyRead(LIST, []) },
    "/v1/internal/federation-states/mesh-gateways": { GET: emptyRead(OBJECT, {}) },
    "/v1/internal/federation-state/:datacenter": { GET: unsupported(getFederationState) },
  },
  "Web interface": {
    "/v1/internal/ui/gateway-services-nodes/:gateway": {
      GET: emptyRead(SERVICE_SUMMARIES, [], { missing: "Missing gateway name" }),
    },
    "/v1/internal/ui/gateway-intentions/:gateway": {
      GET: emptyRead(LIST, [], { missing: "Missing gateway name" }),
    },
    "/v1/internal/ui/service-topology/:service": {
      GET: emptyRead(OBJECT, NO_TOPOLOGY, { missing: "Missing service name" }),
    },
    "/v1/internal/ui/exported-services": { GET: emptyRead(SERVICE_SUMMARIES, []) },
  },
};

export const unsupportedRoutes: readonly Route[] = Object.entries(ENDPOINTS).flatMap(
  ([tag, endpoints]) =>
    Object.entries(endpoints).map(([path, operations]) => defineRoute(path, tag, operations)),
);
