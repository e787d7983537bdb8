/**
 * `/v1/acl/explain`: which rule of which policy allows or denies an access.
 *
 * The agent reads the token, its roles and its policies with the caller's token, and decides like a
 * server. Therefore this also works with Consul's servers. It assumes that the servers have the
 * `default_policy` of this agent.
 */
import { createAuthorizer, parseAccess, policiesOfToken } from "../../acl/index.ts";
import { AclExplanation, list, type AclToken } from "../../model/index.ts";
import type { QueryOptions } from "../../rpc/index.ts";
import { DC_PARAMETERS, queryOptions } from "../query-options.ts";
import type { HttpRequest } from "../request.ts";
import { jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute, type Parameters } from "../route.ts";
import { findToken, readLinkedRecords, type RecordReader } from "./acl-links.ts";
import { ACL_TAG, aclOperation } from "./acl-operation.ts";

const EXPLANATIONS = list(AclExplanation);
const explanationBody = jsonBody(AclExplanation);
const explanationsBody = jsonBody(EXPLANATIONS);

/** Explains the decision about the token `accessor`, or about the caller's own token. */
async function explainToken(request: HttpRequest): Promise<HttpResponse> {
  const accessor = request.query.get("accessor");
  const { token, args } = await findToken(request, queryOptions(request), accessor);
  const reader = accessor === "" ? "own" : "any";
  const [explanation] = await explain(request, args, [token], reader);
  return respond(explanationBody(explanation as AclExplanation));
}

/** Lists the tokens that allow the access. */
async function listAllowedTokens(request: HttpRequest): Promise<HttpResponse> {
  const { delegate } = request.context;
  const args = queryOptions(request);
  const all = { IncludeLocal: true, IncludeGlobal: true, Policy: "", Role: "", AuthMethod: "" };
  const stubs = (await delegate.call("ACL.TokenList", { ...args, ...all })).value.Tokens;
  const AccessorIDs = stubs.map(({ AccessorID }) => AccessorID);
  const { Tokens } = (await delegate.call("ACL.TokenBatchRead", { ...args, AccessorIDs })).value;
  const explanations = await explain(request, args, Tokens, "any");
  return respond(explanationsBody(explanations.filter(({ Allowed }) => Allowed)));
}

/**
 * Finds for each token whether it has the access that the request names, and which rule decides.
 *
 * @param args of the reads: they can go to another datacenter than the one for which the decision
 *   is explained
 * @returns an explanation for each token
 * @throws {RollcallError} `request/bad`, `request/forbidden`
 */
async function explain(
  request: HttpRequest,
  args: QueryOptions,
  tokens: readonly AclToken[],
  reader: RecordReader,
): Promise<readonly AclExplanation[]> {
  const { query, config, context } = request;
  const { resource, access } = parseAccess(query.get("resource"), query.get("access"));
  const records = await readLinkedRecords(context.delegate, args, tokens, reader);
  const datacenter = query.get("dc") || config.datacenter;
  return tokens.map((token) => {
    const named = policiesOfToken(records, token, datacenter);
    const authorizer = createAuthorizer(named, config.acl.defaultPolicy);
    const { isAllowed, rule } = authorizer.explain(resource, query.get("name"), access);
    return {
      AccessorID: token.AccessorID,
      Description: token.Description,
      Allowed: isAllowed,
      Policy: rule?.policy ?? "",
      Rule: rule?.text ?? "",
    };
  });
}

const ACCESS_PARAMETERS: Parameters = {
  ...DC_PARAMETERS,
  resource: {
    description:
      "The resource type as written in ACL rules, such as `key`, `service` or `operator`.",
    type: "text",
  },
  name: {
    description:
      "The name of the key, service or other resource. The `acl`, `keyring`, `operator` and `mesh` resources don't have names.",
    type: "text",
  },
  access: {
    description: "The access level to explain: `read`, `list` or `write`.",
    type: "text",
  },
};

export const aclExplainRoutes = [
  defineRoute("/v1/acl/explain", ACL_TAG, {
    GET: aclOperation({
      summary: "Explain which rule allows or denies access",
      description: "Requires `acl:read` to explain a token other than your own.",
      permission: "by-server",
      query: {
        ...ACCESS_PARAMETERS,
        accessor: {
          description:
            "The accessor ID of the token to explain, or `anonymous`. Default: the request's token.",
          type: "text",
        },
      },
      responses: { 200: { description: "The decision", schema: AclExplanation } },
      handle: explainToken,
    }),
  }),
  defineRoute("/v1/acl/explain/tokens", ACL_TAG, {
    GET: aclOperation({
      summary: "List the tokens and rules that grant access to a resource",
      permission: "by-server",
      query: ACCESS_PARAMETERS,
      responses: { 200: { description: "The decisions", schema: EXPLANATIONS } },
      handle: listAllowedTokens,
    }),
  }),
];
