/** A simulated cluster of complete agents, whose names give their roles. */
import { faultWorld } from "../harness/fault-world.ts";

export const REPLICA = "read_replica = true";
/**
 * How long the cluster runs after a start: long enough for a join, the stabilization time and
 * several rounds of autopilot.
 */
export const SETTLE_MS = 35_000;

interface AutopilotState {
  readonly Healthy: boolean;
  readonly FailureTolerance: number;
  readonly ReadReplicas?: readonly string[];
  readonly Servers: Readonly<Record<string, Record<"ID" | "Name" | "Status" | "NodeType", string>>>;
}

/**
 * Creates a simulated cluster with the named agents.
 *
 * @param names of the agents: `s…` for a voter, `r…` for a read replica, `c…` for a client
 */
export function createCluster(names: string, serverSettings: string) {
  const common = `ports { serf_wan = -1 dns = -1 } disable_coordinates = true retry_interval = "1s"
    performance { raft_multiplier = 1 leave_drain_time = "1s" }`;
  const world = faultWorld(names, { latencyMs: 1, hcl: common, peers: ["10.0.0.1", "10.0.0.2"] });
  const { clock, agents, agent } = world;
  for (const name of names.split(" ")) {
    const added = world.add(name, { hcl: name.startsWith("c") ? "" : serverSettings });
    if (name.startsWith("r")) added.moreSettings = REPLICA;
  }
  const call = (name: string, request: string, body = "") =>
    clock.until(world.http(agent(name), request, { timeoutMs: 20_000, ...(body && { body }) }));
  const state = async (): Promise<AutopilotState> =>
    JSON.parse(
      (await call("s1", "GET /v1/operator/autopilot/state"))?.body ?? "",
    ) as AutopilotState;
  return {
    ...world,
    call,
    state,
    leader: () => agents.find(({ isLeader }) => isLeader)?.name ?? "",
    /** Returns the names of the Raft peers, with `?` after those of nonvoters. */
    peers: async () =>
      Object.values((await state()).Servers)
        .map(({ Name, Status }) => `${Name}${Status === "non-voter" ? "?" : ""}`)
        .toSorted()
        .join(" "),
    async start(some = names, runMs = SETTLE_MS) {
      await clock.until(world.startAll(some.split(" ").map(agent)));
      await clock.run(runMs);
    },
  };
}
