/** Reads the state of the demo's servers and services from the HTTP API, for the terminal. */
import { overviewOf, serverMembers } from "../health-rules/index.ts";
import { CONSUL_SERVICE } from "../model/index.ts";
import type { DemoCluster } from "./demo-cluster.ts";

/** The state of dc1, which includes the services that the user has registered. */
export interface DemoState {
  readonly servers: readonly Readonly<{ name: string; role: "leader" | "follower" | "failed" }>[];
  readonly services: readonly Readonly<{ name: string; passing: number; total: number }>[];
}

/** @throws {Error} if the client agent reaches no server */
export async function readDemoState(cluster: DemoCluster): Promise<DemoState> {
  const client = cluster.connect("client-1");
  const [leader, members, summary] = await Promise.all([
    cluster.findLeader(),
    client.agent.members(),
    client.call("GET /v1/internal/ui/summary", { consistency: "stale" }),
  ]);

  return {
    servers: serverMembers(members, "dc1")
      .toSorted((a, b) => (a.name < b.name ? -1 : 1))
      .map(({ name, isReachable }) => ({
        name,
        role: name === leader ? "leader" : isReachable ? "follower" : "failed",
      })),
    services: [...overviewOf(summary.value).all.values()].filter(
      ({ name }) => name !== CONSUL_SERVICE,
    ),
  };
}
