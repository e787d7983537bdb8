/** Starts clusters whose leader, voters and gossip do not depend on the speed of the machine. */
import { optionsOf, type ClusterArguments } from "../harness/cluster.ts";
import {
  eventually,
  fetchRaftServers,
  startCluster,
  type AgentProcess,
  type Cluster,
  type HttpResponse,
} from "../harness/index.ts";

/**
 * The default settings miss one of eight members in about 1 of 20 broadcasts. These send each
 * broadcast to all members.
 */
const GOSSIP = "{ gossip_nodes = 8 retransmit_mult = 16 }";

/**
 * The leader stays through a stall of more than a second. Autopilot removes no killed server, and
 * promotes a new one soon.
 */
export const STABLE_FLAGS = [
  `-hcl=gossip_lan ${GOSSIP} gossip_wan ${GOSSIP}`,
  '-hcl=performance { raft_multiplier = 3 leave_drain_time = "500ms" }',
  '-hcl=autopilot { cleanup_dead_servers = false last_contact_threshold = "10s" server_stabilization_time = "0s" }',
];

/** Starts a cluster with `STABLE_FLAGS`, and waits until it is healthy. */
export async function startStableCluster(...args: ClusterArguments): Promise<Cluster> {
  const options = optionsOf(...args);
  const flags = [...STABLE_FLAGS, ...(options.flags ?? [])];
  const cluster = await startCluster({ ...options, flags });
  await waitUntilHealthy(cluster);
  return cluster;
}

const ALIVE = 1;

/** Returns the sorted names of the members that this agent has in the state `alive`. */
export async function fetchAliveMembers(
  agent: Pick<AgentProcess, "request">,
  pool: "lan" | "wan" = "lan",
): Promise<readonly string[]> {
  const response = await agent.request(`/v1/agent/members${pool === "wan" ? "?wan=1" : ""}`);
  const members = response.json() as readonly { readonly Name: string; readonly Status: number }[];
  return members.flatMap(({ Name, Status }) => (Status === ALIVE ? [Name] : [])).toSorted();
}

/**
 * Waits until each running agent has all of them as alive members and as passing nodes, and the
 * running servers as voters.
 *
 * @returns the leader
 */
export async function waitUntilHealthy(cluster: Cluster): Promise<AgentProcess> {
  const agents = cluster.agents.filter(({ isRunning }) => isRunning);
  const findMissing = async (asked: AgentProcess): Promise<readonly string[]> => {
    const members = await fetchAliveMembers(asked);
    const checks = (await asked.request("/v1/health/state/passing?stale")).json() as readonly {
      readonly Node: string;
      readonly CheckID: string;
    }[];
    const servers = await fetchRaftServers(asked);
    const isHealthy = ({ name, address, role }: AgentProcess): boolean =>
      members.includes(name) &&
      checks.some(({ Node, CheckID }) => Node === name && CheckID === "serfHealth") &&
      (role === "client" || servers.some((it) => it.Voter && it.Address === `${address}:8300`));
    return agents.filter((agent) => !isHealthy(agent)).map(({ name }) => name);
  };
  await cluster.waitForLeader();
  for (const agent of agents) {
    await eventually(
      `all agents are healthy at ${agent.name}`,
      () => findMissing(agent),
      (missing) => missing.length === 0,
    );
  }
  return cluster.waitForLeader();
}

/**
 * Sends a PUT request.
 *
 * @param body a text, or a value that is sent as JSON
 */
export function put(agent: AgentProcess, path: string, body: unknown = ""): Promise<HttpResponse> {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  return agent.request(path, { method: "PUT", body: text });
}

export const addressesOf = (agents: readonly AgentProcess[]): readonly string[] =>
  agents.map(({ address }) => address);
