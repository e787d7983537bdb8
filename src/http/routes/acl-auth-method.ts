/**
 * `/v1/acl/auth-method`, `/v1/acl/binding-rule` and logins (Consul HTTP API, "ACL Auth Methods",
 * "ACL Binding Rules").
 */
import { RollcallError } from "../../errors/index.ts";
import {
  AclAuthMethod,
  AclAuthMethodListStub,
  AclBindingRule,
  AclLoginParams,
  AclOidcAuthUrl,
  AclOidcAuthUrlParams,
  AclOidcCallbackParams,
  AclOidcMethod,
  AclToken,
  list,
} from "../../model/index.ts";
import { auditId, auditName } from "../audit.ts";
import {
  DC_PARAMETERS,
  queryOptions,
  READ_PARAMETERS,
  requireParameter,
  writeOptions,
} from "../query-options.ts";
import { indexHeaders, read } from "../read.ts";
import { jsonBodyReader, type HttpRequest } from "../request.ts";
import { cachedJsonBody, jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute, type Audit } from "../route.ts";
import {
  ACL_TAG,
  aclNotFound,
  aclOperation,
  aclQuery,
  auditToken,
  DONE,
  doneBody,
  writeOperations,
} from "./acl-operation.ts";

const METHODS = list(AclAuthMethodListStub);
const OIDC_METHODS = list(AclOidcMethod);
const RULES = list(AclBindingRule);
type AuthMethods = { readonly AuthMethods: readonly AclAuthMethodListStub[] };
type BindingRules = { readonly BindingRules: readonly AclBindingRule[] };
const methodsBody = cachedJsonBody(METHODS, ({ AuthMethods }: AuthMethods) => AuthMethods);
const methodBody = jsonBody(AclAuthMethod);
const rulesBody = cachedJsonBody(RULES, ({ BindingRules }: BindingRules) => BindingRules);
const ruleBody = jsonBody(AclBindingRule);
const tokenBody = jsonBody(AclToken);
const oidcMethodsBody = jsonBody(OIDC_METHODS);
const authUrlBody = jsonBody(AclOidcAuthUrl);
const BODY = { unknown: "refuse", errorPrefix: "Failed to decode request body: " } as const;
const readLogin = jsonBodyReader(AclLoginParams, BODY);
const readAuthUrlParams = jsonBodyReader(AclOidcAuthUrlParams, BODY);
const readCallbackParams = jsonBodyReader(AclOidcCallbackParams, BODY);

async function listMethods(request: HttpRequest): Promise<HttpResponse> {
  const { value, meta } = await read(request, "ACL.AuthMethodList", queryOptions(request));
  return respond(methodsBody(value), indexHeaders(meta));
}

async function getMethod(request: HttpRequest): Promise<HttpResponse> {
  const AuthMethodName = requireParameter(request, "Missing auth method name");
  const args = { ...queryOptions(request), AuthMethodName };
  const { value, meta } = await read(request, "ACL.AuthMethodRead", args);
  if (value.AuthMethod === null) throw aclNotFound(request, meta, "auth method");
  return respond(methodBody(value.AuthMethod), indexHeaders(meta));
}

async function listRules(request: HttpRequest): Promise<HttpResponse> {
  const args = { ...queryOptions(request), AuthMethod: request.query.get("authmethod") };
  const { value, meta } = await read(request, "ACL.BindingRuleList", args);
  return respond(rulesBody(value), indexHeaders(meta));
}

async function getRule(request: HttpRequest): Promise<HttpResponse> {
  const BindingRuleID = requireParameter(request, "Missing binding rule ID");
  const args = { ...queryOptions(request), BindingRuleID };
  const { value, meta } = await read(request, "ACL.BindingRuleRead", args);
  if (value.BindingRule === null) throw aclNotFound(request, meta, "binding rule");
  return respond(ruleBody(value.BindingRule), indexHeaders(meta));
}

/** Exchanges a bearer token for an ACL token. An ACL token in the request has no effect. */
async function login(request: HttpRequest): Promise<HttpResponse> {
  const Auth = await readLogin(request);
  const { Datacenter } = writeOptions(request);
  return respond(tokenBody(await request.context.delegate.call("ACL.Login", { Datacenter, Auth })));
}

async function listBrowserLogins(request: HttpRequest): Promise<HttpResponse> {
  const { Datacenter } = writeOptions(request);
  const args = { Datacenter, RedirectURI: request.query.get("redirect-uri") };
  return respond(oidcMethodsBody(await request.context.delegate.call("ACL.OIDCMethods", args)));
}

async function startBrowserLogin(request: HttpRequest): Promise<HttpResponse> {
  const Auth = await readAuthUrlParams(request);
  const { Datacenter } = writeOptions(request);
  const AuthURL = await request.context.delegate.call("ACL.OIDCAuthURL", { Datacenter, Auth });
  return respond(authUrlBody({ AuthURL }));
}

async function completeBrowserLogin(request: HttpRequest): Promise<HttpResponse> {
  const Auth = await readCallbackParams(request);
  const { Datacenter } = writeOptions(request);
  const token = await request.context.delegate.call("ACL.OIDCCallback", { Datacenter, Auth });
  return respond(tokenBody(token));
}

async function logout(request: HttpRequest): Promise<HttpResponse> {
  const args = writeOptions(request);
  if (args.Token === "") {
    throw new RollcallError("feature/disabled", "Supplied token does not exist");
  }
  await request.context.delegate.call("ACL.Logout", args);
  return respond(doneBody(true));
}

const methodWrites = writeOperations<"Name", typeof AclAuthMethod>({
  schema: AclAuthMethod,
  key: "Name",
  title: "AuthMethod",
  noun: "auth method",
  set: ({ context }, { record, ...options }) =>
    context.delegate.call("ACL.AuthMethodSet", { ...options, AuthMethod: record }),
  remove: ({ context }, { key, ...options }) =>
    context.delegate.call("ACL.AuthMethodDelete", { ...options, AuthMethodName: key }),
});
const ruleWrites = writeOperations<"ID", typeof AclBindingRule>({
  schema: AclBindingRule,
  key: "ID",
  title: "BindingRule",
  noun: "binding rule",
  set: ({ context }, { record, ...options }) =>
    context.delegate.call("ACL.BindingRuleSet", { ...options, BindingRule: record }),
  remove: ({ context }, { key, ...options }) =>
    context.delegate.call("ACL.BindingRuleDelete", { ...options, BindingRuleID: key }),
});

const auditRule: Audit = (write) => [
  ...auditId("binding-rule")(write),
  write.body.AuthMethod && { kind: "auth-method", name: write.body.AuthMethod },
];

export const aclAuthMethodRoutes = [
  defineRoute("/v1/acl/auth-methods", ACL_TAG, {
    GET: aclQuery({
      summary: "List auth methods, without their settings",
      permission: "by-server",
      responses: { 200: { description: "Sorted by name", schema: METHODS } },
      handle: listMethods,
    }),
  }),
  defineRoute("/v1/acl/auth-method", ACL_TAG, {
    audit: auditName("auth-method"),
    PUT: methodWrites.create,
  }),
  defineRoute("/v1/acl/auth-method/:method", ACL_TAG, {
    audit: auditName("auth-method"),
    GET: aclQuery({
      summary: "Get an auth method",
      permission: "by-server",
      responses: {
        200: { description: "The auth method", schema: AclAuthMethod },
        404: { description: "Unknown auth method" },
      },
      handle: getMethod,
    }),
    PUT: methodWrites.update,
    DELETE: methodWrites.remove,
  }),
  defineRoute("/v1/acl/binding-rules", ACL_TAG, {
    GET: aclQuery({
      summary: "List binding rules",
      permission: "by-server",
      query: {
        ...READ_PARAMETERS,
        authmethod: {
          description: "Returns only binding rules for this auth method.",
          type: "text",
        },
      },
      responses: { 200: { description: "Sorted by ID", schema: RULES } },
      handle: listRules,
    }),
  }),
  defineRoute("/v1/acl/binding-rule", ACL_TAG, { audit: auditRule, PUT: ruleWrites.create }),
  defineRoute("/v1/acl/binding-rule/:rule", ACL_TAG, {
    audit: auditRule,
    GET: aclQuery({
      summary: "Get a binding rule",
      permission: "by-server",
      responses: {
        200: { description: "The binding rule", schema: AclBindingRule },
        404: { description: "Unknown binding rule" },
      },
      handle: getRule,
    }),
    PUT: ruleWrites.update,
    DELETE: ruleWrites.remove,
  }),
  defineRoute("/v1/acl/login", ACL_TAG, {
    audit: auditToken,
    POST: aclOperation({
      summary: "Exchange an identity for a token",
      permission: "none",
      requestBody: { description: "The auth method and its credentials", schema: AclLoginParams },
      responses: { 200: { description: "The new token", schema: AclToken } },
      handle: login,
    }),
  }),
  defineRoute("/v1/acl/oidc/methods", ACL_TAG, {
    GET: aclOperation({
      summary: "List the auth methods available for web UI login",
      permission: "none",
      query: {
        ...DC_PARAMETERS,
        "redirect-uri": {
          description:
            "The web UI's URL, followed by `oidc/callback`. Only auth methods that include it in `AllowedRedirectURIs` are listed.",
          type: "text",
        },
      },
      responses: { 200: { description: "Sorted by name", schema: OIDC_METHODS } },
      handle: listBrowserLogins,
    }),
  }),
  defineRoute("/v1/acl/oidc/auth-url", ACL_TAG, {
    audit: auditToken,
    POST: aclOperation({
      summary: "Start a browser login with an OpenID Connect provider",
      permission: "none",
      requestBody: { description: "The `oidc` auth method to use", schema: AclOidcAuthUrlParams },
      responses: { 200: { description: "The provider's login URL", schema: AclOidcAuthUrl } },
      handle: startBrowserLogin,
    }),
  }),
  defineRoute("/v1/acl/oidc/callback", ACL_TAG, {
    audit: auditToken,
    POST: aclOperation({
      summary: "Complete a browser login",
      permission: "none",
      requestBody: {
        description: "The parameters that the provider added to the redirect URI",
        schema: AclOidcCallbackParams,
      },
      responses: { 200: { description: "The new token", schema: AclToken } },
      handle: completeBrowserLogin,
    }),
  }),
  defineRoute("/v1/acl/logout", ACL_TAG, {
    scope: "cluster",
    audit: ({ accessor }) => [{ kind: "token", id: accessor }],
    POST: aclOperation({
      summary: "Log out by deleting the request's login token",
      permission: "by-server",
      responses: DONE,
      handle: logout,
    }),
  }),
];
