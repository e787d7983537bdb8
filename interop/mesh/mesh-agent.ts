/** Starts agents for tests of the service mesh. */
import {
  eventually,
  startDevAgent,
  type AgentOptions,
  type AgentProcess,
} from "../harness/index.ts";

/** Starts an agent in development mode, and waits like `waitForMesh`. */
export async function startMeshAgent(options: AgentOptions = {}): Promise<AgentProcess> {
  const agent = await startDevAgent(options);
  await waitForMesh(agent);
  return agent;
}

/** Waits for the work of a new leader of a primary datacenter: its ACLs, its CA, and the migration of intentions to config entries. */
export async function waitForMesh(agent: AgentProcess): Promise<void> {
  const waitForSuccess = (description: string, ...request: Parameters<AgentProcess["request"]>) =>
    eventually(
      `${agent.name} ${description}`,
      () => agent.request(...request),
      ({ status }) => status === 200,
    );
  await waitForSuccess("has a CA", "/v1/discovery-chain/a");
  if (agent.implementation.endsWith("1.8")) return;
  // Only a config entry can store the name of a peer.
  const Sources = [{ Name: "probe", Peer: "probe", Action: "deny" }];
  const body = JSON.stringify({ Kind: "service-intentions", Name: "probe", Sources });
  await waitForSuccess("has migrated its intentions", "/v1/config", { method: "PUT", body });
  const deleted = await agent.request("/v1/config/service-intentions/probe", { method: "DELETE" });
  if (deleted.status !== 200) throw new Error(deleted.body);
}
