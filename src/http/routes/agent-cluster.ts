/** `/v1/agent/cluster`: creates the cluster of a datacenter whose servers are all empty. */
import { createHash, timingSafeEqual } from "node:crypto";
import { RollcallError } from "../../errors/index.ts";
import { ClusterState, type ClusterCreation } from "../../model/index.ts";
import { givenTokenOf, TOKEN_PARAMETERS } from "../query-options.ts";
import type { HttpRequest } from "../request.ts";
import { EMPTY_RESPONSE, jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute, EMPTY_SUCCESS } from "../route.ts";

const stateBody = jsonBody(ClusterState);
const BACKUP_NAME = /^[\x21-\x7e]{1,255}$/;

const digestOf = (secret: string): Buffer => createHash("sha256").update(secret).digest();

/**
 * Returns the server's part of the endpoint. It compares the secret itself, because a policy can't
 * grant the right to create a cluster, and neither can the absence of ACLs.
 *
 * @throws {RollcallError} `request/forbidden` without the agent's recovery token
 */
function authorize(request: HttpRequest): ClusterCreation {
  const secret = request.config.tokens.agentRecovery;
  if (secret === "" || !timingSafeEqual(digestOf(secret), digestOf(givenTokenOf(request)))) {
    throw new RollcallError(
      "request/forbidden",
      "Permission denied: this endpoint requires the agent's acl.tokens.agent_recovery token",
    );
  }
  const { clusterCreation } = request.context;
  if (clusterCreation !== undefined) return clusterCreation;
  throw new RollcallError("request/bad", "This agent is not a server with a data directory");
}

async function create(request: HttpRequest): Promise<HttpResponse> {
  const creation = authorize(request);
  const { query } = request;
  const name = query.get("backup");
  if (query.has("backup") ? !BACKUP_NAME.test(name) : (await request.readBody()).length > 0) {
    throw new RollcallError("request/bad", "Pass the name of the uploaded backup in ?backup");
  }

  const backup = name === "" ? undefined : { name, archive: request.bodyChunks() };
  await creation.create(query.all("server"), backup);
  return EMPTY_RESPONSE;
}

const NEEDS =
  "Requires the `acl.tokens.agent_recovery` token from the agent's configuration. Not available in Consul.";

export const agentClusterRoute = defineRoute("/v1/agent/cluster", "Agent", {
  audit: ({ query }) => [
    { kind: "cluster", verb: "create" },
    query.has("backup") && { kind: "backup", name: query.get("backup") },
  ],
  GET: {
    summary: "Check whether the datacenter has a cluster",
    description: `Asks each server that this server can find whether it has data. It works without a leader. ${NEEDS}`,
    permission: "by-handler",
    query: TOKEN_PARAMETERS,
    responses: { 200: { description: "The servers and their states", schema: ClusterState } },
    handle: async (request) => respond(stateBody(await authorize(request).readState())),
  },
  PUT: {
    summary: "Create the datacenter's cluster",
    description: `Creates a cluster of the listed servers, which then elect a leader. Of concurrent requests, at most one succeeds. It creates no empty cluster while this server's backup location has a backup of the datacenter. A backup's data is in place before any request is served, and must fit the storage quota. ${NEEDS}`,
    permission: "by-handler",
    query: {
      ...TOKEN_PARAMETERS,
      server: {
        description: "The node name of a server. List all servers, including this one.",
        type: "text",
        repeatable: true,
      },
      backup: { description: "The name of the backup in the body, if any.", type: "text" },
    },
    requestBody: { description: "A snapshot, or nothing", contentType: "application/x-gzip" },
    responses: {
      ...EMPTY_SUCCESS,
      409: {
        description:
          "Nothing was changed, because a server has data, doesn't answer, has `bootstrap_expect` or isn't listed",
      },
    },
    handle: create,
  },
});
