/** Starts the agents of a browser test in the selected setting. */
import { eventually, startCluster, type AgentProcess, type Cluster } from "../../harness/index.ts";
import { waitForMesh } from "../../mesh/mesh-agent.ts";
import { startSecureCluster } from "./secure-cluster.ts";
import { SETTING, type Setting, type UiAgentOptions } from "./setting.ts";
import { skipInapplicableTests } from "./skipped-tests.ts";

skipInapplicableTests();

const clientsOf = ({ clients = [] }: UiAgentOptions) => clients.map((name) => ({ name }));

function startPlain(options: UiAgentOptions, server: object = {}): Promise<Cluster> {
  const servers = [{ name: options.name, ...server }];
  return startCluster({ ...options, servers, clients: clientsOf(options), serverFlags: ["-ui"] });
}

function startBehindConsul(options: UiAgentOptions): Promise<Cluster> {
  const { name, token } = options;
  const agentToken = token === undefined ? [] : [`-hcl=acl { tokens { agent = "${token}" } }`];
  return startCluster({
    ...options,
    servers: [{ name: "consul-server", implementation: "consul-1.16" }],
    clients: [{ name }, ...clientsOf(options)],
    serverFlags: ["-hcl=disable_update_check = true"],
    clientFlags: ["-ui", ...agentToken],
  });
}

async function startAfterWeek(options: UiAgentOptions): Promise<Cluster> {
  // That file loads all sources of the agent.
  const { recordWeek } = await import("./recorded-week.ts");
  return await startPlain({ ...options, isDev: false }, await recordWeek(options));
}

const STARTERS: Readonly<Record<Setting, (options: UiAgentOptions) => Promise<Cluster>>> = {
  plain: startPlain,
  secure: startSecureCluster,
  consul: startBehindConsul,
  week: startAfterWeek,
};

/** Returns the cluster, and its agent that serves the UI. They run until the test file ends. */
export async function startUiAgents(
  options: UiAgentOptions,
): Promise<Readonly<{ agents: Cluster; agent: AgentProcess }>> {
  const agents = await STARTERS[SETTING](options);
  const agent = agents.agent(options.name);
  await waitForMesh(agent);
  await eventually(
    `${agent.name} is in the catalog`,
    () => agent.request(`/v1/health/node/${agent.name}`),
    ({ body }) => body.includes("serfHealth"),
  );
  return { agents, agent };
}

/** Returns the agent that serves the UI. In the plain setting, it is one server with `-dev`. */
export const startUiAgent = async (options: UiAgentOptions): Promise<AgentProcess> =>
  (await startUiAgents({ isDev: true, ...options })).agent;
