/** Three servers with the default settings, which have a leader. */
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";
import { faultWorld } from "../harness/fault-world.ts";

export async function startDefaultCluster(seed: string) {
  const world = faultWorld(seed, { latencyMs: 0.5, peers: ["10.0.0.1"] });
  const { clock, agents } = world;
  /** Starts a server if the name starts with "s", and otherwise a client agent. */
  const add = (name: string, hcl = "") => world.startAlone(name, { hcl });
  for (const name of ["s1", "s2", "s3"]) await add(name, "bootstrap_expect = 3");
  await clock.run(20_000);
  const leader = agents.find(({ isLeader }) => isLeader);
  if (leader === undefined) throw new Error("the servers have elected no leader");
  /**
   * Sends an HTTP request to an agent.
   *
   * @param request such as `GET /v1/kv/a`
   */
  const send = async (to: SimAgent, request: string, body = "") => {
    const response = await world.http(to, request, { timeoutMs: 60_000, ...(body && { body }) });
    return { status: response?.status ?? 0, body: response?.body ?? "" };
  };

  /** Sends an HTTP request to an agent, and runs the clock until it is answered. */
  const call = (...request: Parameters<typeof send>) => clock.until(send(...request));
  return { ...world, world, leader, add, send, call };
}
