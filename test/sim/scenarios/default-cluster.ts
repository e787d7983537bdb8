/** Three servers with the default settings, which have a leader. */
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { httpClient } from "../harness/http-client.ts";
import { SimAgent } from "../harness/simulated-agent.ts";

export async function startDefaultCluster(seed: string) {
  const world = simPlatform({ seed });
  const { clock, network } = world;
  network.links.everywhere({ latency: { kind: "uniform", minMs: 0.1, maxMs: 0.5 } });
  const agents: SimAgent[] = [];
  /** Starts a server if the name starts with "s", and otherwise a client agent. */
  const add = async (name: string, settings = ""): Promise<SimAgent> => {
    const hooks = { rulesOf: () => ({}), onEvent: () => {} };
    const options = { name, isServer: name.startsWith("s"), settings, seed, world, clockRate: 1 };
    const agent = new SimAgent({ ...options, ...hooks }, `10.0.0.${agents.length + 1}`);
    agent.peers = ["10.0.0.1"];
    agents.push(agent);
    await clock.until(agent.start());
    return agent;
  };
  for (const name of ["s1", "s2", "s3"]) await add(name, "bootstrap_expect = 3");
  await clock.run(20_000);
  const leader = agents.find(({ isLeader }) => isLeader);
  if (leader === undefined) throw new Error("the servers have elected no leader");
  const http = httpClient(world, "10.0.9.1");
  /**
   * Sends an HTTP request to an agent.
   *
   * @param request such as `GET /v1/kv/a`
   */
  const send = async ({ host }: SimAgent, request: string, body = "") => {
    const [method = "", path = ""] = request.split(" ");
    const response = await http({ host, method, path, timeoutMs: 60_000, ...(body && { body }) });
    return { status: response?.status ?? 0, body: response?.body ?? "" };
  };
  /** Sends an HTTP request to an agent, and runs the clock until it is answered. */
  const call = (...request: Parameters<typeof send>) => clock.until(send(...request));
  return {
    world,
    clock,
    links: network.links,
    agents,
    leader,
    add,
    send,
    call,
    async [Symbol.asyncDispose]() {
      for (const agent of agents) agent.crash();
      await clock.settle();
    },
  };
}
