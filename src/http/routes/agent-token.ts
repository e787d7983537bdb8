/** `/v1/agent/token`: replaces the tokens that the agent itself uses. */
import type { TokenSlots } from "../../config/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import { struct, text } from "../../model/index.ts";
import { auditName } from "../audit.ts";
import { ownNode } from "../permission.ts";
import { TOKEN_PARAMETERS } from "../query-options.ts";
import { jsonBodyReader, type HttpRequest } from "../request.ts";
import { EMPTY_RESPONSE, type HttpResponse } from "../response.ts";
import { defineRoute, EMPTY_SUCCESS } from "../route.ts";

/**
 * The agent's tokens, by their names in the API. The names with `acl_` are from Consul before
 * 1.4.3.
 */
const SLOTS: ReadonlyMap<string, keyof TokenSlots> = new Map([
  ["default", "default"],
  ["agent", "agent"],
  ["agent_master", "agentRecovery"],
  ["agent_recovery", "agentRecovery"],
  ["replication", "replication"],
  ["config_file_service_registration", "configFileServiceRegistration"],
  ["dns", "dns"],
  ["acl_token", "default"],
  ["acl_agent_token", "agent"],
  ["acl_agent_master_token", "agentRecovery"],
  ["acl_replication_token", "replication"],
]);

const NewToken = struct("AgentToken", {
  Token: text({
    description: "The secret ID of the agent's new token. An empty string clears the token.",
  }),
});
const readToken = jsonBodyReader(NewToken, { unknown: "refuse" });

async function setToken(request: HttpRequest): Promise<HttpResponse> {
  const { config, context, pathParameter } = request;
  if (!config.acl.enabled) throw new RollcallError("feature/disabled", "ACL support disabled");
  const { Token } = await readToken(request);
  const slot = SLOTS.get(pathParameter);
  if (slot === undefined) {
    throw new RollcallError("request/not-found", `Token ${goQuote(pathParameter)} is unknown`);
  }
  await context.agent.setToken(slot, Token);
  return EMPTY_RESPONSE;
}

export const agentTokenRoutes = [
  defineRoute("/v1/agent/token/:slot", "Agent", {
    scope: "cluster",
    audit: auditName("agent-token"),
    PUT: {
      summary: "Replace one of the agent's own tokens",
      description: `Slots: ${[...SLOTS.keys()].filter((name) => !name.startsWith("acl_")).join(", ")}.`,
      permission: ownNode("agent", "write"),
      query: TOKEN_PARAMETERS,
      requestBody: { description: "The token", schema: NewToken },
      responses: {
        ...EMPTY_SUCCESS,
        401: { description: "Access control is disabled" },
        404: { description: "Unknown slot" },
      },
      handle: setToken,
    },
  }),
];
