/**
 * `/v1/connect/intentions` and `/v1/agent/connect/authorize` (Consul HTTP API, "Intentions -
 * Connect", "Connect - Agent").
 */
import { requireAccess } from "../../acl/index.ts";
import {
  decidingIntention,
  parseServiceName,
  isOtherNamespace,
  NO_NAMESPACES,
  toLocalIntention,
} from "../../mesh/intentions/index.ts";
import { parseSpiffeId, type SpiffeId } from "../../mesh/csr/index.ts";
import { reasonOf, refused, RollcallError } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import {
  bool,
  Intention,
  intentionText,
  requiresJwt,
  list,
  map,
  struct,
  text,
  unenforceableFieldsOf,
  validateUuidPrefix,
  ZERO_INTENTION,
} from "../../model/index.ts";
import { DEFAULT_QUERY, type Answer } from "../../rpc/index.ts";
import { cacheHeaders, parseCacheControl } from "../cache-control.ts";
import {
  CACHED_PARAMETERS,
  DC_PARAMETERS,
  LIST_PARAMETERS,
  queryOptions,
  READ_PARAMETERS,
  TOKEN_PARAMETERS,
  tokenOf,
} from "../query-options.ts";
import { callerOf } from "../permission.ts";
import { discoveryHeaders, indexHeaders, read, readCacheable } from "../read.ts";
import { badRequest, jsonBodyReader, type HttpRequest } from "../request.ts";
import { jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute, type Audit, type Parameters } from "../route.ts";

const CreatedIntention = struct("intentionCreateResponse", {
  ID: text({
    description: "The new intention's UUID, used to read, update or delete it.",
  }),
});
const CheckResult = struct("IntentionQueryCheckResponse", {
  Allowed: bool({
    description:
      "True if the source is allowed to connect to the destination. False if the matching intention has `Permissions`, because those are evaluated per request.",
  }),
});
const AuthorizeRequest = struct("ConnectAuthorizeRequest", {
  Target: text({ description: "The name of the service that receives the connection. Required." }),
  ClientCertURI: text({
    description:
      "The SPIFFE URI from the caller's certificate, which identifies the calling service. Required.",
  }),
  ClientCertSerial: text({
    description: "Ignored. Clients send the serial number of the caller's certificate here.",
  }),
});
const AuthorizeResult = struct("connectAuthorizeResp", {
  Authorized: bool({
    description: "True if intentions allow the connection, meaning the service should accept it.",
  }),
  Reason: text({
    description: "A human-readable description of the intention or default policy that applied.",
  }),
});
const Matches = map(list(Intention));

const intentionBody = jsonBody(Intention);
const listBody = jsonBody(list(Intention));
const matchesBody = jsonBody(Matches);
const createdBody = jsonBody(CreatedIntention);
const checkBody = jsonBody(CheckResult);
const trueBody = jsonBody(bool())(true);
const authorizeBody = jsonBody(AuthorizeResult);
const readBody = jsonBodyReader(Intention, {
  unknown: "refuse",
  errorPrefix: "Failed to decode request body: ",
});
export const readIntention = async (request: HttpRequest): Promise<Intention> =>
  toLocalIntention(await readBody(request));

/**
 * Reads the intention of a request to the endpoints that use IDs. It refuses a JWT requirement,
 * which Consul's servers would drop.
 */
async function readIntentionWithId(request: HttpRequest): Promise<Intention> {
  const intention = await readIntention(request);
  if (![intention, ...(intention.Permissions ?? [])].some(requiresJwt)) return intention;
  throw refused("JWT field is not supported on this endpoint. Use config entries instead");
}
const readAuthorizeRequest = jsonBodyReader(AuthorizeRequest, { unknown: "refuse" });

async function listIntentions(request: HttpRequest): Promise<HttpResponse> {
  const { value, meta } = await read(request, "Intention.List", queryOptions(request));
  return respond(listBody(value.Intentions), indexHeaders(meta));
}

export async function applyIntention(
  request: HttpRequest,
  Op: "create" | "update" | "upsert" | "delete",
  intention: Intention,
): Promise<string> {
  const args = { Datacenter: request.query.get("dc"), Token: tokenOf(request), Op };
  return request.context.delegate.call("Intention.Apply", { ...args, Intention: intention });
}

async function createIntention(request: HttpRequest): Promise<HttpResponse> {
  const intention = await readIntentionWithId(request);
  for (const field of ["SourceNS", "DestinationNS"] as const) {
    if (isOtherNamespace(intention[field])) {
      throw new RollcallError(
        "request/bad",
        `Invalid ${field}(${intention[field]}): ${NO_NAMESPACES}`,
      );
    }
  }
  const ID = await applyIntention(request, "create", intention);
  return respond(createdBody({ ID }));
}

/**
 * Returns the ID of the intention in the path.
 *
 * @throws {RollcallError} `request/bad` if the path has no UUID
 */
function idOf(request: HttpRequest): string {
  const error = validateUuidPrefix(request.pathParameter);
  if (error === undefined) return request.pathParameter;
  throw badRequest(`failed config entry lookup: ${error}`);
}

async function getIntention(request: HttpRequest): Promise<HttpResponse> {
  const query = { ...queryOptions(request), IntentionID: idOf(request) };
  return respondWithIntention(request.context.delegate.call("Intention.Get", query));
}

/**
 * Responds with the one intention that a query has found.
 *
 * @throws {RollcallError} `request/not-found`
 */
export async function respondWithIntention(
  reading: Promise<Answer<{ readonly Intentions: readonly Intention[] }>>,
): Promise<HttpResponse> {
  try {
    const { value, meta } = await reading;
    const [found] = value.Intentions;
    if (found !== undefined) {
      return respond(intentionBody(found), indexHeaders(meta));
    }
  } catch (error) {
    if (reasonOf(error) !== "intention-missing") throw error;
  }
  throw new RollcallError("request/not-found", "Intention not found");
}

async function updateIntention(request: HttpRequest): Promise<HttpResponse> {
  const intention = await readIntentionWithId(request);
  const ID = await applyIntention(request, "update", { ...intention, ID: request.pathParameter });
  return respond(createdBody({ ID }));
}

async function deleteIntention(request: HttpRequest): Promise<HttpResponse> {
  // Without an ID, the servers would select the intention by its names.
  if (request.pathParameter === "") idOf(request);
  await applyIntention(request, "delete", { ...ZERO_INTENTION, ID: request.pathParameter });
  return respond(trueBody);
}

export function requireQueryParameter({ query }: HttpRequest, name: string): string {
  const value = query.get(name);
  if (value === "") throw refused(`required query parameter '${name}' not set`);
  return value;
}

const authorizationQuery = (request: HttpRequest, Names: readonly string[]) =>
  ({ ...DEFAULT_QUERY, Token: tokenOf(request), By: "destination", Names }) as const;

async function matchIntentions(request: HttpRequest): Promise<HttpResponse> {
  const By = requireQueryParameter(request, "by");
  if (By !== "source" && By !== "destination") {
    throw refused("'by' parameter must be one of 'source' or 'destination'");
  }
  requireQueryParameter(request, "name");
  const names = request.query.all("name");
  const query = { ...queryOptions(request), By, Names: names.map(parseServiceName) } as const;
  const { reply, cache } = await readCacheable(request, "Intention.Match", query);
  const { value, meta } = reply;
  // Proxies authorize their callers again when this query returns, and the cache may get the change
  // later.
  if (By === "destination") {
    const cached = authorizationQuery(request, query.Names);
    request.context.cache.discardOlder("Intention.Match", cached, reply);
  }
  const found = names.map((name, i) => {
    const matches = value.Matches[i] ?? [];
    return [name, matches.length === 0 ? null : matches] as const;
  });
  return respond(matchesBody(Object.fromEntries(found)), [
    ...discoveryHeaders(meta, query),
    ...cache,
  ]);
}

async function checkIntentions(request: HttpRequest): Promise<HttpResponse> {
  const type = request.query.get("source-type") || "consul";
  if (type !== "consul") throw refused(`unsupported SourceType: ${goQuote(type)}`);
  const Source = parseServiceName(requireQueryParameter(request, "source"));
  const Destination = parseServiceName(requireQueryParameter(request, "destination"));
  const query = { ...queryOptions(request), Source, Destination };
  return respond(checkBody(await request.context.delegate.call("Intention.Check", query)));
}

function identityOf(uri: string): SpiffeId {
  try {
    return parseSpiffeId(uri);
  } catch {
    throw badRequest("ClientCertURI not a valid Connect identifier");
  }
}

/** Decides about a connection from the name in the certificate of the caller. */
async function authorize(request: HttpRequest): Promise<HttpResponse> {
  const { Target, ClientCertURI } = await readAuthorizeRequest(request);
  if (Target === "") throw badRequest("Target service must be specified");
  const caller = identityOf(ClientCertURI);
  requireAccess(await callerOf(request), "service", Target, "write");
  const control = parseCacheControl(request.header("cache-control"));
  const { cache, agent } = request.context;
  const query = authorizationQuery(request, [Target]);
  const { reply, ageMs } = await cache.read("Intention.Match", query, control);
  const roots = await agent.caRoots({ minIndex: 0, waitMs: 0 }, request.disconnectSignal);
  const known = { trustDomain: roots.value.TrustDomain, intentions: reply.value.Matches[0] ?? [] };
  return respond(authorizeBody(decide(request, caller, Target, known)), cacheHeaders(ageMs));
}

function decide(
  request: HttpRequest,
  caller: SpiffeId,
  Target: string,
  known: { readonly trustDomain: string; readonly intentions: readonly Intention[] },
): { readonly Authorized: boolean; readonly Reason: string } {
  if (caller.kind !== "service") {
    return { Authorized: false, Reason: "Only services can connect to services" };
  }
  if (known.trustDomain.toLowerCase() !== caller.trustDomain.toLowerCase()) {
    const Reason = `Identity from an external trust domain: ${caller.trustDomain}`;
    return { Authorized: false, Reason };
  }
  const deciding = decidingIntention(known.intentions, caller.service, Target);
  if (deciding !== undefined) {
    const unknown = unenforceableFieldsOf(deciding).join(", ");
    const fault = unknown === "JWT" ? "needs Envoy" : "is not supported";
    const note = unknown === "" ? "" : `, because ${unknown} ${fault}`;
    const layer = deciding.Permissions?.length ? "L7" : "L4";
    const Reason = `Matched ${layer} intention: ${intentionText(deciding)}${note}`;
    return { Authorized: deciding.Action === "allow", Reason };
  }
  const { acl, defaultIntentionPolicy } = request.config;
  if (defaultIntentionPolicy !== "") {
    return { Authorized: defaultIntentionPolicy === "allow", Reason: "Default intention policy" };
  }
  const Authorized = !acl.enabled || acl.defaultPolicy === "allow";
  return { Authorized, Reason: "Default behavior configured by ACLs" };
}

const TAG = "Service mesh";
const MATCH: Parameters = {
  by: {
    description:
      "Whether to match `name` against each intention's `source` or `destination`. Required.",
    type: "text",
  },
  name: {
    description:
      "The service to find intentions for, including wildcard (`*`) intentions. Can be repeated. Required.",
    type: "text",
    repeatable: true,
  },
};
const CHECK: Parameters = {
  "source-type": {
    description: "The source type. The only value is `consul`, which is also the default.",
    type: "text",
  },
  source: {
    description: "The name of the service that opens the connection. Required.",
    type: "text",
  },
  destination: {
    description: "The name of the service that receives the connection. Required.",
    type: "text",
  },
};
const ID_RESPONSE = { 200: { description: "Its ID", schema: CreatedIntention } };

const auditIntention: Audit<Intention> = ({ pathParameter, body, result }) => {
  const name = body.SourceName && `${body.SourceName} => ${body.DestinationName ?? ""}`;
  return [{ kind: "intention", id: pathParameter || result.ID, name }];
};

export const intentionRoutes = [
  defineRoute("/v1/connect/intentions", TAG, {
    audit: auditIntention,
    GET: {
      summary: "List intentions",
      permission: "by-server",
      query: LIST_PARAMETERS,
      responseHeaders: "index",
      responses: { 200: { description: "Highest precedence first", schema: list(Intention) } },
      handle: listIntentions,
    },
    POST: {
      summary: "Create an intention",
      permission: "by-server",
      query: DC_PARAMETERS,
      requestBody: { description: "The intention, without an ID", schema: Intention },
      responses: ID_RESPONSE,
      handle: createIntention,
    },
  }),
  defineRoute("/v1/connect/intentions/match", TAG, {
    GET: {
      summary: "List the intentions that can apply to a service",
      permission: "by-server",
      query: { ...READ_PARAMETERS, ...CACHED_PARAMETERS, ...MATCH },
      responseHeaders: "index and consistency",
      responses: {
        200: {
          description: "The intentions, keyed by name; the first match applies",
          schema: Matches,
        },
      },
      handle: matchIntentions,
    },
  }),
  defineRoute("/v1/connect/intentions/check", TAG, {
    GET: {
      summary: "Check whether one service is allowed to connect to another",
      permission: "by-server",
      query: { ...READ_PARAMETERS, ...CHECK },
      responses: { 200: { description: "The decision", schema: CheckResult } },
      handle: checkIntentions,
    },
  }),
  defineRoute("/v1/connect/intentions/:intention", TAG, {
    scope: "cluster",
    audit: auditIntention,
    GET: {
      summary: "Get an intention",
      permission: "by-server",
      query: READ_PARAMETERS,
      responseHeaders: "index",
      responses: {
        200: { description: "The intention", schema: Intention },
        404: { description: "The intention doesn't exist" },
      },
      handle: getIntention,
    },
    PUT: {
      scope: "namespace",
      summary: "Update an intention",
      permission: "by-server",
      query: DC_PARAMETERS,
      requestBody: { description: "The replacement intention", schema: Intention },
      responses: ID_RESPONSE,
      handle: updateIntention,
    },
    DELETE: {
      summary: "Delete an intention",
      permission: "by-server",
      query: DC_PARAMETERS,
      responses: { 200: { description: "true", schema: bool() } },
      handle: deleteIntention,
    },
  }),
  defineRoute("/v1/agent/connect/authorize", TAG, {
    audit: ({ body }) => [{ kind: "service", name: body.Target }],
    POST: {
      summary: "Authorize a connection to a service on this agent",
      permission: "by-handler",
      query: TOKEN_PARAMETERS,
      requestBody: { description: "The service and the caller", schema: AuthorizeRequest },
      responses: { 200: { description: "The decision and its reason", schema: AuthorizeResult } },
      handle: authorize,
    },
  }),
];
