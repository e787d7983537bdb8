/** `/v1/acl/policy` and `/v1/acl/role` (Consul HTTP API, "ACL Policies", "ACL Roles"). */
import { AclPolicy, AclPolicyListStub, AclRole, list } from "../../model/index.ts";
import { auditId } from "../audit.ts";
import { queryOptions, READ_PARAMETERS, requireParameter } from "../query-options.ts";
import { indexHeaders, read } from "../read.ts";
import type { HttpRequest } from "../request.ts";
import { cachedJsonBody, jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute } from "../route.ts";
import { ACL_TAG, aclNotFound, aclQuery, writeOperations } from "./acl-operation.ts";

const POLICIES = list(AclPolicyListStub);
const ROLES = list(AclRole);
type Policies = { readonly Policies: readonly AclPolicyListStub[] };
type Roles = { readonly Roles: readonly AclRole[] };
const policiesBody = cachedJsonBody(POLICIES, ({ Policies }: Policies) => Policies);
const policyBody = jsonBody(AclPolicy);
const rolesBody = cachedJsonBody(ROLES, ({ Roles }: Roles) => Roles);
const roleBody = jsonBody(AclRole);

async function listPolicies(request: HttpRequest): Promise<HttpResponse> {
  const { value, meta } = await read(request, "ACL.PolicyList", queryOptions(request));
  return respond(policiesBody(value), indexHeaders(meta));
}

const getPolicy =
  (by: "PolicyID" | "PolicyName") =>
  async (request: HttpRequest): Promise<HttpResponse> => {
    const missing = `Missing policy ${by === "PolicyID" ? "ID" : "Name"}`;
    // Consul's Go client escapes the slash in a name twice, so decode it once more.
    const given = requireParameter(request, missing).replace(/%2F/gi, "/");
    const named = { PolicyID: "", PolicyName: "", [by]: given };
    const args = { ...queryOptions(request), ...named };
    const { value, meta } = await read(request, "ACL.PolicyRead", args);
    if (value.Policy === null) throw aclNotFound(request, meta, "policy");
    return respond(policyBody(value.Policy), indexHeaders(meta));
  };

async function listRoles(request: HttpRequest): Promise<HttpResponse> {
  const args = { ...queryOptions(request), Policy: request.query.get("policy") };
  const { value, meta } = await read(request, "ACL.RoleList", args);
  return respond(rolesBody(value), indexHeaders(meta));
}

const getRole =
  (by: "RoleID" | "RoleName") =>
  async (request: HttpRequest): Promise<HttpResponse> => {
    const missing = `Missing role ${by === "RoleID" ? "ID" : "Name"}`;
    const named = { RoleID: "", RoleName: "", [by]: requireParameter(request, missing) };
    const args = { ...queryOptions(request), ...named };
    const { value, meta } = await read(request, "ACL.RoleRead", args);
    if (value.Role === null) throw aclNotFound(request, meta, "role");
    return respond(roleBody(value.Role), indexHeaders(meta));
  };

const policyWrites = writeOperations<"ID", typeof AclPolicy>({
  schema: AclPolicy,
  key: "ID",
  title: "Policy",
  noun: "policy",
  set: ({ context }, { record, ...options }) =>
    context.delegate.call("ACL.PolicySet", { ...options, Policy: record }),
  remove: ({ context }, { key, ...options }) =>
    context.delegate.call("ACL.PolicyDelete", { ...options, PolicyID: key }),
});
const roleWrites = writeOperations<"ID", typeof AclRole>({
  schema: AclRole,
  key: "ID",
  title: "Role",
  noun: "role",
  set: ({ context }, { record, ...options }) =>
    context.delegate.call("ACL.RoleSet", { ...options, Role: record }),
  remove: ({ context }, { key, ...options }) =>
    context.delegate.call("ACL.RoleDelete", { ...options, RoleID: key }),
});

const POLICY = {
  200: { description: "The policy", schema: AclPolicy },
  404: { description: "Unknown policy" },
};
const ROLE = {
  200: { description: "The role", schema: AclRole },
  404: { description: "Unknown role" },
};

export const aclPolicyRoutes = [
  defineRoute("/v1/acl/policies", ACL_TAG, {
    GET: aclQuery({
      summary: "List policies, without their rules",
      permission: "by-server",
      responses: { 200: { description: "Sorted by name", schema: POLICIES } },
      handle: listPolicies,
    }),
  }),
  defineRoute("/v1/acl/policy", ACL_TAG, { audit: auditId("policy"), PUT: policyWrites.create }),
  defineRoute("/v1/acl/policy/:policy", ACL_TAG, {
    audit: auditId("policy"),
    GET: aclQuery({
      summary: "Get a policy by ID",
      permission: "by-server",
      responses: POLICY,
      handle: getPolicy("PolicyID"),
    }),
    PUT: policyWrites.update,
    DELETE: policyWrites.remove,
  }),
  defineRoute("/v1/acl/policy/name/:name", ACL_TAG, {
    GET: aclQuery({
      summary: "Get a policy by name",
      permission: "by-server",
      responses: POLICY,
      handle: getPolicy("PolicyName"),
    }),
  }),
  defineRoute("/v1/acl/roles", ACL_TAG, {
    GET: aclQuery({
      summary: "List roles",
      permission: "by-server",
      query: {
        ...READ_PARAMETERS,
        policy: {
          description: "Returns only roles linked to this policy ID.",
          type: "text",
        },
      },
      responses: { 200: { description: "Sorted by name", schema: ROLES } },
      handle: listRoles,
    }),
  }),
  defineRoute("/v1/acl/role", ACL_TAG, { audit: auditId("role"), PUT: roleWrites.create }),
  defineRoute("/v1/acl/role/:role", ACL_TAG, {
    audit: auditId("role"),
    GET: aclQuery({
      summary: "Get a role by ID",
      permission: "by-server",
      responses: ROLE,
      handle: getRole("RoleID"),
    }),
    PUT: roleWrites.update,
    DELETE: roleWrites.remove,
  }),
  defineRoute("/v1/acl/role/name/:name", ACL_TAG, {
    GET: aclQuery({
      summary: "Get a role by name",
      permission: "by-server",
      responses: ROLE,
      handle: getRole("RoleName"),
    }),
  }),
];
