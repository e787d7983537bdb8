/** `/v1/query` (Consul HTTP API, "Prepared Queries"). */
import { refused, RollcallError } from "../../errors/index.ts";
import { atoi, ipVersion, parseBool } from "../../encoding/go/index.ts";
import {
  CheckServiceNode,
  described,
  int,
  list,
  PreparedQuery,
  QueryDnsOptions,
  struct,
  text,
  ZERO_QUERY,
} from "../../model/index.ts";
import type { PreparedQueryExecution } from "../../rpc/index.ts";
import { CAS_PARAMETERS, CAS_RESPONSES, withCas } from "../check-and-set.ts";
import {
  CACHED_PARAMETERS,
  DC_PARAMETERS,
  NEAR_PARAMETERS,
  queryOptions,
  READ_PARAMETERS,
  tokenOf,
} from "../query-options.ts";
import {
  discoveryHeaders,
  failRead,
  META_FIELDS,
  metaFields,
  read,
  readCacheable,
} from "../read.ts";
import { jsonBodyReader, type HttpRequest } from "../request.ts";
import { instanceWithWanAddress, translateAddresses } from "../response-records.ts";
import {
  cachedJsonBody,
  EMPTY_RESPONSE,
  jsonBody,
  plainJsonBody,
  respond,
  textBody,
  type HttpResponse,
} from "../response.ts";
import { defineRoute, EMPTY_SUCCESS, type Audit } from "../route.ts";

const QUERIES = list(PreparedQuery);
const CREATED = struct("preparedQueryCreateResponse", {
  ID: text({
    description: "The new query's UUID, used to run, update or delete it.",
  }),
});
const EXECUTED = struct("PreparedQueryExecuteResponse", {
  Service: text({ description: "The name of the service that the query looked up." }),
  Nodes: list(CheckServiceNode, {
    description: "The healthy instances that the query found, each with its node and checks.",
  }),
  DNS: described("Settings for the query's DNS responses.", QueryDnsOptions),
  Datacenter: text({
    description: "The datacenter where the instances were found. Empty if they come from a peer.",
  }),
  Failovers: int({
    description:
      "The number of other datacenters and peers tried, or 0 if the query didn't fail over.",
  }),
  PeerName: text({
    description: "The peer where the instances were found. Empty for instances in this cluster.",
  }),
  ...META_FIELDS,
});
const EXPLAINED = struct("PreparedQueryExplainResponse", {
  Query: described(
    "The query that the name resolves to, with any template variables filled in.",
    PreparedQuery,
  ),
  ...META_FIELDS,
});

type Queries = { readonly Queries: readonly PreparedQuery[] };
const queriesBody = cachedJsonBody(QUERIES, ({ Queries }: Queries) => Queries);
const createdBody = jsonBody(CREATED);
const executedBody = jsonBody(EXECUTED);
const explainedBody = jsonBody(EXPLAINED);
const readDefinition = jsonBodyReader(PreparedQuery, { unknown: "refuse" });
const readUpdate = jsonBodyReader(PreparedQuery, { unknown: "refuse", emptyBody: "{}" });

async function create(request: HttpRequest): Promise<HttpResponse> {
  const Query = await readDefinition(request);
  return respond(createdBody({ ID: await apply(request, "create", Query) }));
}

async function update(request: HttpRequest): Promise<HttpResponse> {
  if (actionOf(request.path) !== undefined) return otherMethods("PUT", request.path);
  const Query = await readUpdate(request);
  await apply(request, "update", { ...Query, ID: request.pathParameter });
  return EMPTY_RESPONSE;
}

async function remove(request: HttpRequest): Promise<HttpResponse> {
  if (actionOf(request.path) !== undefined) return otherMethods("DELETE", request.path);
  await apply(request, "delete", { ...ZERO_QUERY, ID: request.pathParameter });
  return EMPTY_RESPONSE;
}

function apply(request: HttpRequest, Op: "create" | "update" | "delete", given: PreparedQuery) {
  const [Query, condition] = withCas(request, given);
  const args = {
    Datacenter: request.query.get("dc"),
    Op,
    Query,
    Token: tokenOf(request),
    ...condition,
  };
  return request.context.delegate.call("PreparedQuery.Apply", args);
}

async function listQueries(request: HttpRequest): Promise<HttpResponse> {
  const options = queryOptions(request);
  const { value, meta } = await read(request, "PreparedQuery.List", options);
  return respond(queriesBody(value), discoveryHeaders(meta, options));
}

async function get(request: HttpRequest): Promise<HttpResponse> {
  const action = actionOf(request.path);
  if (action !== undefined) return ACTIONS[action](request);
  const options = queryOptions(request);
  const args = { ...options, QueryID: request.pathParameter };
  const { value, meta } = await read(request, "PreparedQuery.Get", args);
  if (value.Queries.length === 0) {
    throw failRead(request, new RollcallError("request/not-found", "Query not found"));
  }
  return respond(queriesBody(value), discoveryHeaders(meta, options));
}

async function execute(request: HttpRequest): Promise<HttpResponse> {
  const { query, config } = request;
  const options = queryOptions(request);
  const args: PreparedQueryExecution = {
    ...options,
    QueryIDOrName: nameOf(request, "execute"),
    Limit: limitOf(query.get("limit")),
    Connect: connectOf(query.get("connect")),
    Source: { Node: nearOf(request), Ip: sourceIp(request) },
    Agent: { Node: config.nodeName },
  };
  const { reply, cache } = await readCacheable(request, "PreparedQuery.Execute", args);
  const { value, meta } = reply;
  // No server sees a query that the cache of a client agent answers.
  const isLocal = value.Datacenter === config.datacenter && value.Nodes.length > 0;
  if (request.wantsCached && isLocal && !request.isVisit && !config.server) {
    request.context.recorder.localLookups.add(value.Service);
  }
  const translated = translateAddresses(request, value.Datacenter, value, (found) => ({
    ...found,
    Nodes: found.Nodes.map(instanceWithWanAddress),
  }));
  const body = executedBody({ PeerName: "", ...translated, ...metaFields(meta, options) });
  return respond(body, [...discoveryHeaders(meta, options), ...cache]);
}

async function explain(request: HttpRequest): Promise<HttpResponse> {
  const options = queryOptions(request);
  const args = { ...options, QueryIDOrName: nameOf(request, "explain") };
  const { value, meta } = await read(request, "PreparedQuery.Explain", args);
  const body = explainedBody({ ...value, ...metaFields(meta, options) });
  return respond(body, discoveryHeaders(meta, options));
}

const ACTIONS = { execute, explain } as const;

function actionOf(path: string): keyof typeof ACTIONS | undefined {
  if (path.endsWith("/execute")) return "execute";
  return path.endsWith("/explain") ? "explain" : undefined;
}

function nameOf({ pathParameter }: HttpRequest, action: keyof typeof ACTIONS): string {
  const suffix = `/${action}`;
  return pathParameter.endsWith(suffix) ? pathParameter.slice(0, -suffix.length) : pathParameter;
}

/**
 * Returns the parameter `?near=`, with `_agent` replaced by this node's name. The server that runs
 * the query resolves `_ip` and the default.
 */
function nearOf({ query, config }: HttpRequest): string {
  const near = query.get("near");
  return near === "_agent" ? config.nodeName : near;
}

function limitOf(given: string): number {
  if (given === "") return 0;
  const { value, error } = atoi(given);
  if (value === undefined) throw refused(`Bad limit: ${error}`);
  return value;
}

function connectOf(given: string): boolean {
  if (given === "") return false;
  const { value, error } = parseBool(given);
  if (value !== undefined) return value;
  throw refused(`Error parsing 'connect' value: ${error}`);
}

/**
 * Returns the address in X-Forwarded-For or of the client, for `?near=_ip`; "" if neither is an IP
 * address.
 */
function sourceIp(request: HttpRequest): string {
  const [forwarded = ""] = request.header("x-forwarded-for").split(",");
  return [forwarded.trim(), request.peerHost].find((host) => ipVersion(host) !== 0) ?? "";
}

/**
 * Responds to a method that a path does not support. Consul treats these paths differently from
 * others: the `Allow` header of the error omits OPTIONS.
 */
function otherMethods(method: string, path: string): HttpResponse {
  const allow = actionOf(path) === undefined ? "GET,PUT,DELETE" : "GET";
  if (method === "OPTIONS") return respond(plainJsonBody({}), ["Allow", `OPTIONS,${allow}`]);
  return respond(textBody(`method ${method} not allowed`), ["Allow", allow], 405);
}

const TAG = "Prepared Queries";

/**
 * Returns the objects of a write of a prepared query for the audit log. The ID of a query lets
 * anyone run it with its token, so the log gets an ID only if the path has it.
 */
const auditQuery: Audit<PreparedQuery> = ({ pathParameter: id, body }) => [
  { kind: "query", id, name: body.Name },
  body.Service && { kind: "service", name: body.Service.Service },
];

export const queryRoutes = [
  defineRoute("/v1/query", TAG, {
    scope: "namespace",
    audit: auditQuery,
    GET: {
      summary: "List all prepared queries",
      permission: "by-server",
      query: READ_PARAMETERS,
      responseHeaders: "index and consistency",
      responses: { 200: { description: "Sorted by ID", schema: QUERIES } },
      handle: listQueries,
    },
    POST: {
      summary: "Create a prepared query",
      permission: "by-server",
      query: DC_PARAMETERS,
      requestBody: { description: "The query, without an ID", schema: PreparedQuery },
      responses: { 200: { description: "The query's ID", schema: CREATED } },
      handle: create,
    },
  }),
  defineRoute(
    "/v1/query/:query",
    TAG,
    {
      returnsServices: "of-query",
      scope: "namespace",
      audit: auditQuery,
      GET: {
        summary: "Get a prepared query, or append `/execute` to run it or `/explain` to render it",
        description:
          "Reading a query requires its ID. To run one, you can use its ID, its name or a name that matches a template.",
        permission: "by-server",
        query: {
          ...READ_PARAMETERS,
          ...NEAR_PARAMETERS,
          ...CACHED_PARAMETERS,
          limit: {
            description:
              "With `/execute`, the maximum number of instances to return. Default: all.",
            type: "integer",
          },
          connect: {
            description:
              "With `/execute`, returns the service's mesh-capable instances: its proxies and native instances.",
            type: "boolean",
          },
        },
        responseHeaders: "index and consistency",
        responses: {
          200: {
            description:
              "The query, the matching instances (`/execute`) or the rendered query (`/explain`)",
            alternatives: [QUERIES, EXECUTED, EXPLAINED],
          },
          404: { description: "Unknown query" },
        },
        handle: get,
      },
      PUT: {
        summary: "Update a prepared query",
        description:
          "With `cas=0`, recreates a deleted query under its ID. This requires `query:write` for the name that the history has for that ID, or else for the ID itself.",
        permission: "by-server",
        query: { ...DC_PARAMETERS, ...CAS_PARAMETERS },
        requestBody: { description: "The query, without an ID", schema: PreparedQuery },
        responses: { ...EMPTY_SUCCESS, ...CAS_RESPONSES },
        handle: update,
      },
      DELETE: {
        summary: "Delete a prepared query",
        permission: "by-server",
        query: { ...DC_PARAMETERS, ...CAS_PARAMETERS },
        responses: { ...EMPTY_SUCCESS, ...CAS_RESPONSES },
        handle: remove,
      },
    },
    otherMethods,
  ),
];
