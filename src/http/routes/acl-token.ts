/** `/v1/acl/token` (Consul HTTP API, "ACL Tokens"). */
import { expandToken } from "../../acl/index.ts";
import { parseBool } from "../../encoding/go/index.ts";
import {
  AclPolicy,
  AclRole,
  AclToken,
  AclTokenListStub,
  list,
  struct,
  text,
  ZERO_TOKEN,
} from "../../model/index.ts";
import type { TokenQuery } from "../../rpc/index.ts";
import { CAS_PARAMETERS, CAS_RESPONSES, withCas } from "../check-and-set.ts";
import {
  DC_PARAMETERS,
  givenTokenOf,
  queryOptions,
  READ_PARAMETERS,
  requireParameter,
  writeOptions,
} from "../query-options.ts";
import { indexHeaders, read } from "../read.ts";
import { badRequest, jsonBodyReader, type HttpRequest } from "../request.ts";
import { cachedJsonBody, jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute } from "../route.ts";
import { findToken, readLinkedRecords } from "./acl-links.ts";
import {
  ACL_TAG,
  aclNotFound,
  aclOperation,
  aclQuery,
  auditToken,
  DELETED,
  respondDeleted,
} from "./acl-operation.ts";

const TOKENS = list(AclTokenListStub);
type Tokens = { readonly Tokens: readonly AclTokenListStub[] };
const tokensBody = cachedJsonBody(TOKENS, ({ Tokens }: Tokens) => Tokens);
const tokenBody = jsonBody(AclToken);
const readBody = jsonBodyReader(AclToken, {
  unknown: "refuse",
  errorPrefix: "Token decoding failed: ",
});

async function listTokens(request: HttpRequest): Promise<HttpResponse> {
  const { query } = request;
  const { value, meta } = await read(request, "ACL.TokenList", {
    ...queryOptions(request),
    IncludeLocal: true,
    IncludeGlobal: true,
    Policy: query.get("policy"),
    Role: query.get("role"),
    AuthMethod: query.get("authmethod"),
    ServiceName: query.get("servicename"),
  });
  return respond(tokensBody(value), indexHeaders(meta));
}

async function respondWithToken(
  request: HttpRequest,
  wanted: Pick<TokenQuery, "TokenID" | "TokenIDType">,
): Promise<HttpResponse> {
  const args = { ...queryOptions(request), ...wanted };
  const { value, meta } = await read(request, "ACL.TokenRead", args);
  if (value.Token === null) throw aclNotFound(request, meta, "token");
  return respond(tokenBody(value.Token), indexHeaders(meta));
}

const MISSING = "Missing token AccessorID";

function getToken(request: HttpRequest): Promise<HttpResponse> {
  const TokenID = requireParameter(request, MISSING);
  const { query } = request;
  const isExpanded = query.has("expanded") && parseBool(query.get("expanded") || "true").value;
  return isExpanded === true
    ? respondWithExpandedToken(request, TokenID)
    : respondWithToken(request, { TokenID, TokenIDType: "accessor" });
}

/** The token with the records that it links to, as Consul sends it since version 1.12. */
const ExpandedToken = struct("ACLTokenExpanded", {
  ExpandedPolicies: list(AclPolicy, {
    description:
      "The full definitions of the policies that apply to the token, directly or through its roles.",
  }),
  ExpandedRoles: list(AclRole, { description: "The full definitions of the token's roles." }),
  NamespaceDefaultPolicyIDs: list(text(), {
    description: "Always null, because Rollcall has no namespaces.",
  }),
  NamespaceDefaultRoleIDs: list(text(), {
    description: "Always null, because Rollcall has no namespaces.",
  }),
  AgentACLDefaultPolicy: text({
    description: "The responding agent's `acl.default_policy`, which applies when no rule matches.",
  }),
  AgentACLDownPolicy: text({
    description:
      "The responding agent's `acl.down_policy`, which applies when tokens can't be resolved.",
  }),
  ResolvedByAgent: text({ description: "The responding agent's node name." }),
  ...AclToken.properties,
});
const expandedBody = jsonBody(ExpandedToken);

async function respondWithExpandedToken(
  request: HttpRequest,
  accessor: string,
): Promise<HttpResponse> {
  const { config, context } = request;
  const { token, args, meta } = await findToken(request, queryOptions(request), accessor);
  const records = await readLinkedRecords(context.delegate, args, [token], "any");
  const expanded = {
    ...token,
    ...expandToken(records, token),
    NamespaceDefaultPolicyIDs: null,
    NamespaceDefaultRoleIDs: null,
    AgentACLDefaultPolicy: config.acl.defaultPolicy,
    AgentACLDownPolicy: config.acl.downPolicy,
    ResolvedByAgent: config.nodeName,
  };
  return respond(expandedBody(expanded), indexHeaders(meta));
}

/**
 * Responds with the token that the request carries. For a request without a token, Consul returns
 * the agent's default token with its secret. Rollcall does not.
 */
const getOwnToken = (request: HttpRequest): Promise<HttpResponse> =>
  respondWithToken(request, { TokenID: givenTokenOf(request), TokenIDType: "secret" });

async function setToken(request: HttpRequest, given: AclToken, Create: boolean) {
  const [ACLToken, condition] = withCas(request, given);
  const args = { ...writeOptions(request), ...condition, ACLToken, Create };
  return respond(tokenBody(await request.context.delegate.call("ACL.TokenSet", args)));
}

const createToken = async (request: HttpRequest): Promise<HttpResponse> =>
  setToken(request, await readBody(request), true);

const CLONE = "/clone";

async function putToken(request: HttpRequest): Promise<HttpResponse> {
  const parameter = request.pathParameter;
  if (parameter === "") return createToken(request);
  if (parameter.endsWith(CLONE)) return cloneToken(request, parameter.slice(0, -CLONE.length));
  const given = await readBody(request);
  if (given.AccessorID !== "" && given.AccessorID !== parameter) {
    throw badRequest("Token Accessor ID in URL and payload do not match");
  }
  return setToken(request, { ...given, AccessorID: parameter }, false);
}

async function cloneToken(request: HttpRequest, AccessorID: string): Promise<HttpResponse> {
  const { Description } = await readBody(request);
  const ACLToken = { ...ZERO_TOKEN, AccessorID, Description };
  const args = { ...writeOptions(request), ACLToken, Create: true };
  return respond(tokenBody(await request.context.delegate.call("ACL.TokenClone", args)));
}

function deleteToken(request: HttpRequest): Promise<HttpResponse> {
  const TokenID = requireParameter(request, MISSING);
  const args = { ...writeOptions(request), TokenID };
  return respondDeleted("token", request.context.delegate.call("ACL.TokenDelete", args));
}

const TOKEN_RESPONSE = { 200: { description: "The token with its secret", schema: AclToken } };

export const aclTokenRoutes = [
  defineRoute("/v1/acl/tokens", ACL_TAG, {
    GET: aclQuery({
      summary: "List tokens",
      permission: "by-server",
      query: {
        ...READ_PARAMETERS,
        policy: {
          description: "Returns only tokens linked to this policy ID.",
          type: "text",
        },
        role: {
          description: "Returns only tokens linked to this role ID.",
          type: "text",
        },
        authmethod: {
          description: "Returns only tokens created by logging in with this auth method.",
          type: "text",
        },
        servicename: {
          description: "Returns only tokens with a service identity for this service.",
          type: "text",
        },
      },
      responses: { 200: { description: "The tokens", schema: TOKENS } },
      handle: listTokens,
    }),
  }),
  defineRoute("/v1/acl/token", ACL_TAG, {
    audit: auditToken,
    PUT: aclOperation({
      summary: "Create a token",
      permission: "by-server",
      requestBody: { description: "The token; IDs are generated if omitted", schema: AclToken },
      responses: TOKEN_RESPONSE,
      handle: createToken,
    }),
  }),
  defineRoute("/v1/acl/token/self", ACL_TAG, {
    scope: "cluster",
    GET: aclQuery({
      summary: "Get the current token",
      description:
        "The request must include its own token. The agent's `acl.tokens.default` doesn't apply here, because the response contains the secret.",
      permission: "by-server",
      responses: TOKEN_RESPONSE,
      handle: getOwnToken,
    }),
  }),
  defineRoute("/v1/acl/token/:accessor", ACL_TAG, {
    audit: auditToken,
    GET: aclQuery({
      summary: "Get a token by accessor ID",
      permission: "by-server",
      query: {
        ...READ_PARAMETERS,
        expanded: {
          description: "Includes the token's full policies and roles in the response.",
          type: "boolean",
        },
      },
      responses: {
        200: {
          description: "The token; its secret is hidden from callers without `acl:write`",
          alternatives: [AclToken, ExpandedToken],
        },
      },
      handle: getToken,
    }),
    PUT: aclOperation({
      summary: "Update a token, or append `/clone` to create one with the same permissions",
      permission: "by-server",
      query: { ...DC_PARAMETERS, ...CAS_PARAMETERS },
      requestBody: {
        description: "The token; with `/clone`, only the description is used",
        schema: AclToken,
      },
      responses: { ...TOKEN_RESPONSE, ...CAS_RESPONSES },
      handle: putToken,
    }),
    DELETE: aclOperation({
      summary: "Delete a token",
      permission: "by-server",
      responses: DELETED,
      handle: deleteToken,
    }),
  }),
];
