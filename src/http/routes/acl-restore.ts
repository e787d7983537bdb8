/**
 * `/v1/acl/restore`: the write with which `rollcall undo` reverts a change of a policy, role or
 * binding rule.
 */
import { RollcallError } from "../../errors/index.ts";
import { AclRestore, bool } from "../../model/index.ts";
import { BLOCKED_TEXT, blockedChangeKinds } from "../blocked-endpoints.ts";
import { writeOptions } from "../query-options.ts";
import { jsonBodyReader, type HttpRequest } from "../request.ts";
import { respond, type HttpResponse } from "../response.ts";
import { defineRoute, type Audit } from "../route.ts";
import { ACL_TAG, aclOperation, doneBody } from "./acl-operation.ts";

const readBody = jsonBodyReader(AclRestore, {
  unknown: "refuse",
  errorPrefix: "Restore decoding failed: ",
});

async function restore(request: HttpRequest): Promise<HttpResponse> {
  // If the operator has blocked ACL endpoints, refuse this one too, because it can make the same
  // changes.
  if (blockedChangeKinds(request.config.http.blockEndpoints, "").includes("acl")) {
    throw new RollcallError("request/forbidden", BLOCKED_TEXT);
  }
  const args = { ...writeOptions(request), Restore: await readBody(request) };
  return respond(doneBody(await request.context.delegate.call("ACL.Restore", args)));
}

const audit: Audit<AclRestore> = ({ body: { Policy, Role, BindingRule, Delete, DryRun } }) => {
  const verb = DryRun ? "dry-run" : Delete ? "delete" : "restore";
  // A deletion ignores the name in the request, so a caller could use that name to disguise which
  // record it deletes.
  const name = Delete ? undefined : (Policy ?? Role)?.Name;
  return [
    Policy && { kind: "policy", id: Policy.ID, name, verb },
    Role && { kind: "role", id: Role.ID, name, verb },
    BindingRule && { kind: "binding-rule", id: BindingRule.ID, verb },
    !Policy && !Role && !BindingRule && { kind: "acl", verb },
  ];
};

export const aclRestoreRoute = defineRoute("/v1/acl/restore", ACL_TAG, {
  audit,
  PUT: aclOperation({
    summary: "Restore a policy, role or binding rule with its original ID",
    description:
      "Writes back an earlier version returned by `GET /v1/history?values`. Requires `acl:write`. Policies and roles must be restored in the primary datacenter. Not available in Consul.",
    permission: "by-server",
    requestBody: { description: "The record and its expected index", schema: AclRestore },
    responses: {
      200: { description: "False if the record's index doesn't match", schema: bool() },
    },
    handle: restore,
  }),
});
