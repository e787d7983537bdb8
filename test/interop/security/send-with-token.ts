/** Sends requests to agents with ACLs. */
import { eventually, http, type AgentProcess, type HttpResponse } from "../harness/index.ts";

/** The secret of the initial management token. */
export const MANAGEMENT = "11111111-2222-4333-8444-555555555555";

export interface SendOptions {
  /** Default: PUT with a body, else GET. */
  readonly method?: string;
  /** Is sent as JSON. */
  readonly body?: unknown;
}

/** @param token "" for a request without one */
export function sendWithToken(
  { address }: AgentProcess,
  path: string,
  token: string,
  { body, method = body === undefined ? "GET" : "PUT" }: SendOptions = {},
): Promise<HttpResponse> {
  return http(address, path, {
    method,
    headers: token === "" ? {} : { "X-Consul-Token": token },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });
}

/** Waits until the leader has created the management token. */
export async function waitForAcls(...agents: readonly AgentProcess[]): Promise<void> {
  for (const agent of agents) {
    await eventually(
      `${agent.name} accepts the management token`,
      () => sendWithToken(agent, "/v1/acl/policies", MANAGEMENT),
      ({ status, body }) => status === 200 && body.includes("global-management"),
    );
  }
}
