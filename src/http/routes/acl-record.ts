/**
 * `/v1/acl/record/:accessor`: records what a token uses (`rollcall acl record`).
 *
 * All servers of the datacenter record, and also this agent, which authorizes requests about
 * itself. A client agent does not know the decisions of other client agents.
 */
import { parsePolicy, UsedPermissions } from "../../acl/index.ts";
import { durationError, MILLISECOND, parseDuration } from "../../encoding/go/index.ts";
import { AclRecording, type AclRecording as Recording } from "../../model/index.ts";
import { DC_PARAMETERS, queryOptions, requireParameter, writeOptions } from "../query-options.ts";
import { badRequest, type HttpRequest } from "../request.ts";
import { jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute } from "../route.ts";
import { findToken } from "./acl-links.ts";
import { ACL_TAG, aclOperation, auditToken } from "./acl-operation.ts";

const recordingBody = jsonBody(AclRecording);
const DEFAULT_DURATION = "1m";

async function record(request: HttpRequest): Promise<HttpResponse> {
  const given = request.query.get("for") || DEFAULT_DURATION;
  const durationNs = parseDuration(given);
  if (durationNs === undefined) throw badRequest(durationError(given));
  const DurationMs = Math.round(durationNs / MILLISECOND);
  const accessor = requireParameter(request, "Missing token AccessorID");
  const { token } = await findToken(request, queryOptions(request), accessor);
  const { AccessorID } = token;
  const query = { ...writeOptions(request), AccessorID, DurationMs, Forwarded: false };
  const ofServers = await request.context.delegate.call("ACL.Record", query);
  return respond(recordingBody(withThisAgent(request, ofServers, DurationMs)));
}

/** Adds what this agent has recorded. A server is among the servers already. */
function withThisAgent(
  { config, context, query }: HttpRequest,
  ofServers: Recording,
  durationMs: number,
): Recording {
  const isElsewhere = !["", config.datacenter].includes(query.get("dc"));
  if (config.server || isElsewhere) return ofServers;
  const own = context.permissions?.recorder.record(ofServers.AccessorID, durationMs);
  if (own === undefined) return ofServers;
  const used = new UsedPermissions();
  for (const rule of [...own.rules(), ...parsePolicy(ofServers.Rules).rules]) used.addRule(rule);
  return {
    ...ofServers,
    Rules: used.format(),
    Folded: [...new Set([...(ofServers.Folded ?? []), ...own.folded, ...used.folded])].toSorted(),
    Agents: [...(ofServers.Agents ?? []), config.nodeName],
  };
}

export const aclRecordRoutes = [
  defineRoute("/v1/acl/record/:accessor", ACL_TAG, {
    audit: auditToken,
    PUT: aclOperation({
      summary: "Record a token's activity and generate a least-privilege policy",
      description:
        "Starts or extends a recording and returns everything recorded so far. Requires `acl:write`.",
      permission: "by-server",
      query: {
        ...DC_PARAMETERS,
        for: {
          description:
            "How long the recording continues unless another request extends it. Default: `1m`; at most `10m`.",
          type: "duration",
        },
      },
      responses: {
        200: { description: "The permissions that the token used", schema: AclRecording },
      },
      handle: record,
    }),
  }),
];
