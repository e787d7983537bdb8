/**
 * The ACL endpoints that do not read or write a single record: bootstrap, replication, templated
 * policies and permissions.
 */
import {
  formatRule,
  parsePolicy,
  templatedPolicy,
  templatedPolicyRecord,
  TEMPLATES,
} from "../../acl/index.ts";
import { messageOf, reasonOf, RollcallError } from "../../errors/index.ts";
import { LimitError, LIMITS } from "../../limits/index.ts";
import {
  AclAuthorizationRequest,
  AclAuthorizationResponse,
  AclPolicy,
  AclReplicationStatus,
  AclToken,
  extension,
  list,
  map,
  struct,
  text,
} from "../../model/index.ts";
import { auditName } from "../audit.ts";
import { queryOptions, requireParameter, writeOptions } from "../query-options.ts";
import { badRequest, jsonBodyReader, type HttpRequest } from "../request.ts";
import { jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute, type Permission } from "../route.ts";
import { ACL_TAG, aclOperation, auditToken } from "./acl-operation.ts";

/**
 * The response to a bootstrap: the new token, with its secret repeated in `ID`, as in Consul before
 * 1.4.
 */
const BOOTSTRAPPED = struct("aclBootstrapResponse", {
  ID: text({ description: "A copy of `SecretID`, for clients that predate Consul 1.4." }),
  ...AclToken.properties,
});
const bootstrappedBody = jsonBody(BOOTSTRAPPED);
const BootstrapRequest = struct("ACLInitialTokenBootstrapRequest", {
  BootstrapSecret: extension(
    text({
      description:
        "The UUID to use as the initial management token's secret. Default: a random UUID.",
    }),
  ),
});
const readBootstrap = jsonBodyReader(BootstrapRequest, { unknown: "refuse", emptyBody: "{}" });

async function bootstrap(request: HttpRequest): Promise<HttpResponse> {
  const { BootstrapSecret } = await readBootstrap(request);
  const { Datacenter } = writeOptions(request);
  try {
    const token = await request.context.delegate.call("ACL.BootstrapTokens", {
      Datacenter,
      BootstrapSecret,
    });
    return respond(bootstrappedBody({ ID: token.SecretID, ...token }));
  } catch (error) {
    if (reasonOf(error) !== "acls-bootstrapped") throw error;
    throw new RollcallError("request/forbidden", `Permission denied: ${messageOf(error)}`);
  }
}

const replicationBody = jsonBody(AclReplicationStatus);

async function getReplication(request: HttpRequest): Promise<HttpResponse> {
  const { Datacenter } = queryOptions(request);
  const args = { Datacenter };
  return respond(
    replicationBody(await request.context.delegate.call("ACL.ReplicationStatus", args)),
  );
}

const REQUESTS = list(AclAuthorizationRequest);
const RESPONSES = list(AclAuthorizationResponse);
const responsesBody = jsonBody(RESPONSES);
const readRequests = jsonBodyReader(REQUESTS, {
  unknown: "refuse",
  errorPrefix: "Failed to decode request body: ",
});
const REQUESTS_MAX = 64;
/**
 * The size limit for the body of an authorization request. It is low because the endpoint needs no
 * permission, and the response repeats the request.
 */
const REQUESTS_LIMIT = {
  maxBytes: LIMITS.query_size.value / 4,
  tooLarge: () => new LimitError("query_size"),
};

async function authorize(request: HttpRequest): Promise<HttpResponse> {
  const Requests = await readRequests(request, REQUESTS_LIMIT);
  if ((Requests ?? []).length > REQUESTS_MAX) {
    throw badRequest(`Refusing to process more than ${REQUESTS_MAX} authorizations at once`);
  }
  if ((Requests ?? []).length === 0) return respond(responsesBody([]));
  const args = { ...queryOptions(request), Requests };
  try {
    return respond(responsesBody(await request.context.delegate.call("ACL.Authorize", args)));
  } catch (error) {
    if (reasonOf(error) !== "invalid-authorization") throw error;
    throw badRequest(messageOf(error));
  }
}

const AclTemplate = struct("ACLTemplatedPolicyResponse", {
  TemplateName: text({
    description:
      "The name that tokens and roles use to reference the template, such as `builtin/service`.",
  }),
  Schema: text({
    description: "A JSON Schema string describing the template's variables. Empty if it has none.",
  }),
  Template: text({
    description: "The template's rules, with placeholders for its variables.",
  }),
});
const TEMPLATE_MAP = map(AclTemplate);
const templatesBody = jsonBody(TEMPLATE_MAP);
const templateBody = jsonBody(AclTemplate);
const policyBody = jsonBody(AclPolicy);

const SCHEMA = JSON.stringify({
  type: "object",
  properties: { name: { type: "string", minLength: 1 } },
  required: ["name"],
});

const describeTemplate = (TemplateName: string) => ({
  TemplateName,
  Schema: TEMPLATES.get(TemplateName)?.needsName === true ? SCHEMA : "",
  Template: templatedPolicy(TemplateName, "{{.Name}}").rules.rules.map(formatRule).join("\n"),
});

function requireTemplate(request: HttpRequest): string {
  const name = requireParameter(request, "Missing templated policy Name");
  if (TEMPLATES.has(name)) return name;
  throw badRequest(`Invalid templated policy Name: ${name}`);
}

const Variables = struct("ACLTemplatedPolicyVariables", {
  Name: text({
    description: "The value for the template's `name` variable, such as a service or node name.",
  }),
});
const readVariables = jsonBodyReader(Variables, { unknown: "refuse", emptyBody: "{}" });

async function previewTemplate(request: HttpRequest): Promise<HttpResponse> {
  const template = requireTemplate(request);
  const { Name } = await readVariables(request);
  const policy = templatedPolicyRecord(template, Name);
  parsePolicy(policy.Rules);
  return respond(policyBody(policy));
}

/** The permission `acl:read`, which the agent checks itself for the handlers that ask no server. */
const ACL_READ: Permission = () => ({ resource: "acl", name: "", access: "read" });

export const aclRoutes = [
  defineRoute("/v1/acl/bootstrap", ACL_TAG, {
    scope: "cluster",
    audit: auditToken,
    PUT: aclOperation({
      summary: "Create the initial management token",
      permission: "none",
      requestBody: { description: "Optional", schema: BootstrapRequest },
      responses: { 200: { description: "The token", schema: BOOTSTRAPPED } },
      handle: bootstrap,
    }),
  }),
  defineRoute("/v1/acl/replication", ACL_TAG, {
    scope: "cluster",
    GET: aclOperation({
      summary: "Get the status of ACL replication from the primary datacenter",
      permission: "none",
      responses: { 200: { description: "The state", schema: AclReplicationStatus } },
      handle: getReplication,
    }),
  }),
  defineRoute("/v1/acl/templated-policies", ACL_TAG, {
    GET: aclOperation({
      summary: "List templated policies",
      permission: ACL_READ,
      responses: { 200: { description: "By name", schema: TEMPLATE_MAP } },
      handle: () =>
        respond(
          templatesBody(
            Object.fromEntries([...TEMPLATES.keys()].map((name) => [name, describeTemplate(name)])),
          ),
        ),
    }),
  }),
  defineRoute("/v1/acl/templated-policy/name/:name", ACL_TAG, {
    GET: aclOperation({
      summary: "Get a templated policy",
      permission: ACL_READ,
      responses: { 200: { description: "The templated policy", schema: AclTemplate } },
      handle: (request) => respond(templateBody(describeTemplate(requireTemplate(request)))),
    }),
  }),
  defineRoute("/v1/acl/templated-policy/preview/:name", ACL_TAG, {
    audit: auditName("templated-policy"),
    POST: aclOperation({
      summary: "Preview a rendered templated policy",
      permission: ACL_READ,
      requestBody: { description: "The variables", schema: Variables },
      responses: { 200: { description: "The policy", schema: AclPolicy } },
      handle: previewTemplate,
    }),
  }),
  defineRoute("/v1/internal/acl/authorize", ACL_TAG, {
    scope: "namespace",
    audit: ({ accessor }) => [{ kind: "token", id: accessor }],
    POST: aclOperation({
      summary: "Check which requests the token is authorized to make",
      permission: "by-server",
      requestBody: { description: `Up to ${REQUESTS_MAX} requests`, schema: REQUESTS },
      responses: { 200: { description: "Each request with its decision", schema: RESPONSES } },
      handle: authorize,
    }),
  }),
];
