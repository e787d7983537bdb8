/** Starts agents for tests of the service mesh. */
import { once } from "node:events";
import { connect } from "node:tls";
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

/**
 * Waits for the work of a new leader of a primary datacenter: its ACLs, its CA, and the migration
 * of intentions to config entries.
 */
export async function waitForMesh(agent: AgentProcess): Promise<void> {
  const waitForSuccess = (description: string, ...request: Parameters<AgentProcess["request"]>) =>
    eventually(
      `${agent.name} ${description}`,
      () => agent.request(...request),
      ({ status }) => status === 200,
    );
  await waitForSuccess("has a CA", "/v1/discovery-chain/a");
  // Only a config entry can store the name of a peer.
  const Sources = [{ Name: "probe", Peer: "probe", Action: "deny" }];
  const body = JSON.stringify({ Kind: "service-intentions", Name: "probe", Sources });
  await waitForSuccess("has migrated its intentions", "/v1/config", { method: "PUT", body });
  const deleted = await agent.request("/v1/config/service-intentions/probe", { method: "DELETE" });
  if (deleted.status !== 200) throw new Error(deleted.body);
}

/** Waits until a server with a CA has the certificate with which it accepts peers. */
export async function waitForPeeringCertificate(server: AgentProcess): Promise<void> {
  const read = async <T>(path: string) => (await server.request(path)).json() as T;
  const handshake = async (): Promise<boolean> => {
    const { Chain } = await read<{ Chain: { Datacenter: string } }>("/v1/discovery-chain/a");
    const { TrustDomain } = await read<{ TrustDomain: string }>("/v1/connect/ca/roots");
    const servername = `server.${Chain.Datacenter}.peering.${TrustDomain}`;
    const options = { host: server.address, port: 8503, servername, ALPNProtocols: ["h2"] };
    const socket = connect({ ...options, rejectUnauthorized: false });
    await once(socket, "secureConnect");
    const { subjectaltname = "" } = socket.getPeerCertificate();
    socket.destroy();
    return subjectaltname.includes(`DNS:${servername}`);
  };
  await eventually(`${server.name} accepts peers`, handshake, Boolean);
}
