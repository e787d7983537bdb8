/**
 * Leaders are killed and restarted at once, beside Consul servers. Writes and reads through every
 * server stay linearizable, and a Rollcall leader with a Rollcall follower resumes without waiting
 * for a timeout.
 *
 * @module-tag nightly
 */
import { expect, test } from "vitest";
import { eventually, fetchRaftServers, type AgentProcess, type Cluster } from "../harness/index.ts";
import { checkCalls, RegisterClients } from "./register-clients.ts";
import { startStableCluster, waitUntilHealthy } from "./stable-cluster.ts";

const CONSUL = "consul-1.16";
/**
 * The timeouts are 10 s, so that a slow machine restarts a server before they end. Without
 * coordinates, only the test's clients write.
 */
const FLAGS = ["-hcl=performance { raft_multiplier = 10 } disable_coordinates = true"];
const RESUMED = "resuming leadership after a restart";

const MIXTURES = [
  ["one Consul server", ["rollcall", "rollcall", CONSUL]],
  ["two Consul servers", ["rollcall", CONSUL, CONSUL]],
  ["a majority of Consul servers", ["rollcall", "rollcall", CONSUL, CONSUL, CONSUL]],
] as const;

/** Transfers the leadership. Consul can append an entry meanwhile, so that another wins. */
async function makeLeader(cluster: Cluster, server: AgentProcess): Promise<void> {
  const transfer = async (): Promise<string> => {
    const leader = await waitUntilHealthy(cluster);
    if (leader === server) return leader.name;
    const id = (await fetchRaftServers(leader)).find(({ Node }) => Node === server.name)?.ID;
    await leader.request(`/v1/operator/raft/transfer-leader?id=${id}`, { method: "POST" });
    return leader.name;
  };
  await eventually(`${server.name} leads`, transfer, (name) => name === server.name);
}

test.for(MIXTURES)(
  "reads stay linearizable while leaders restart beside %s",
  { tags: ["consul-1_16"] },
  async ([, servers]) => {
    await using cluster = await startStableCluster({ servers, flags: FLAGS, bootstrap: "first" });
    const names = cluster.servers.map(({ name }) => name);
    await using clients = new RegisterClients(names, (name) => cluster.agent(name).address);
    const restart = async (server: AgentProcess): Promise<void> => {
      await server.kill("SIGKILL");
      server.start();
    };

    // A leader that is killed during a write may lack an entry of its followers, and cannot resume
    // then. So writes pause for these kills, and only the reads continue.
    const own = cluster.servers.filter(({ implementation }) => implementation === "rollcall");
    for (const server of own) {
      await makeLeader(cluster, server);
      await clients.waitForAnswers(names);
      await clients.withoutWrites(() => restart(server));
      await clients.waitForAnswers(names);
      expect(server.output.includes(RESUMED), server.output).toBe(own.length > 1);
    }
    // A new Consul leader answers default reads before it has applied its log.
    const rollcallLedUntil = own.length > 1 ? performance.now() : 0;

    // Now a leader of each kind is killed during writes.
    for (const server of [cluster.agent("s1"), cluster.agent(`s${names.length}`)]) {
      await makeLeader(cluster, server);
      await clients.waitForAnswers(names);
      await restart(server);
      await clients.waitForAnswers(names);
    }
    await clients[Symbol.asyncDispose]();

    const calls = clients.calls.filter(({ mode, returnedAt }) =>
      mode === "default" ? returnedAt < rollcallLedUntil : mode !== "stale",
    );
    expect(checkCalls(calls)).toEqual({ kind: "linearizable" });
  },
);
