/**
 * Runs each procedure of an operator with Rollcall and with Consul 1.16.4, and compares how the two
 * clusters end. The procedures mostly wait, so several run at the same time.
 *
 * @module-tag nightly
 * @module-tag consul-1_16
 */
import { test } from "vitest";
import { messageOf } from "../../../../src/errors/index.ts";
import { eventually, type AgentProcess, type Implementation } from "../../harness/index.ts";
import { hasVote, ProcedureCluster } from "./procedure-cluster.ts";
import { PROCEDURES, type ProcedureRow } from "./procedures.ts";

type Goal = (agent: AgentProcess, cluster: ProcedureCluster) => Promise<boolean>;

const ENTRY = JSON.stringify({ Kind: "service-defaults", Name: "web", MaxInboundConnections: 5 });
const FIRST_KEY_COUNT = 3;

/** The conditions that each agent should meet at the end. */
const GOALS: Readonly<Record<string, Goal>> = {
  "the common leader": async (agent, { oldestServer }) => {
    const leader = await agent.fetchLeader();
    return leader !== "" && leader === (await oldestServer.fetchLeader());
  },
  "all keys": async (agent, { keys }) => {
    for (const mode of ["consistent", "stale"]) {
      const { body } = await agent.request(`/v1/kv/keys/?keys&${mode}`);
      if (!keys.every((key) => body.includes(`"${key}"`))) return false;
    }
    return true;
  },
  "a written config entry": async (agent) =>
    (await agent.request("/v1/config", { method: "PUT", body: ENTRY })).status === 200,
  "the vote of its role": async (agent) => (await hasVote(agent)) === (agent.role === "server"),
  "the catalog entry of its role": async (agent) => {
    const response = await agent.request("/v1/catalog/service/consul");
    const isListed = (response.json() as { Node: string; Address: string }[]).some(
      ({ Node, Address }) => Node === agent.name && Address === agent.address,
    );
    return isListed === (agent.role === "server");
  },
};

/** Returns the goals that an agent does not reach in time. */
async function findMissedGoals(cluster: ProcedureCluster): Promise<string[]> {
  const checks = cluster.agents.flatMap((agent) =>
    Object.entries(GOALS).map(([name, isMet]) =>
      eventually(name, () => isMet(agent, cluster), Boolean).then(
        () => [],
        () => [`${agent.name} lacks ${name}`],
      ),
    ),
  );
  return (await Promise.all(checks)).flat();
}

/** @throws {Error} if the cluster does not work before the procedure */
async function runProcedure(implementation: Implementation, [, serverCount, run]: ProcedureRow) {
  await using cluster = new ProcedureCluster(implementation);
  await cluster.addServers(serverCount, serverCount);
  for (let count = 0; count < FIRST_KEY_COUNT; count += 1) await cluster.write();

  const { steps } = cluster;
  try {
    await run(cluster);
    await cluster.write();
  } catch (error) {
    return { steps, faults: [messageOf(error)] };
  }
  return { steps, faults: await findMissedGoals(cluster) };
}

test.concurrent.for(PROCEDURES)("ends no worse than Consul: %s", async (row, { expect }) => {
  const [rollcall, consul] = await Promise.all([
    runProcedure("rollcall", row),
    runProcedure("consul-1.16", row),
  ]);
  const [ours, theirs] = [rollcall, consul].map(({ faults }) => faults.join(", ") || "no fault");
  process.stdout.write(`${row[0]}\n  Rollcall: ${ours}\n  Consul: ${theirs}\n`);

  // Some faults of Consul depend on timing. They excuse nothing, so that they cannot hide a fault.
  expect(rollcall.faults, [...rollcall.steps, `Consul: ${theirs}`].join("\n")).toEqual([]);
});
