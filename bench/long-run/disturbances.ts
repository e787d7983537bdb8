/**
 * Kills a leader every ten minutes.
 *
 * A killed server starts with fresh memory, which would hide a leak. So the first server is never
 * killed, and leads for most of each cycle. A minute before each kill it hands the leadership to
 * one of the two others, which take turns.
 */
import { required } from "../../scripts/required.ts";
import { messageOf } from "../harness/message-of.ts";
import { inTurn, retry } from "../mix/load.ts";
import type { SecureAgent } from "../mix/secure-agent.ts";
import type { SecureCluster } from "../mix/secure-cluster.ts";
import type { Stage } from "./lives.ts";

const CYCLE_MINUTES = 10;
/** The minutes of a cycle in which its steps begin. */
const STEPS = { handOver: 4, kill: 5, handBack: 6, certificates: 8 };
const LIMIT_MS = 120_000;

/**
 * Runs the cycles that fit into the run. A step that fails is logged, and the run goes on.
 *
 * @param reachMinute resolves when the run has reached a minute
 */
export async function disturb(
  stage: Stage,
  minutes: number,
  reachMinute: (minute: number) => Promise<void>,
) {
  const { cluster, counts, log } = stage;
  const [survivor, ...others] = cluster.servers;

  for (let cycle = 0; cycle * CYCLE_MINUTES + STEPS.handBack < minutes; cycle += 1) {
    const victim = inTurn(others, cycle);
    const step = async (name: keyof typeof STEPS, action: () => Promise<void>) => {
      await reachMinute(cycle * CYCLE_MINUTES + STEPS[name]);
      log(`step: ${name}`);
      await action().catch((error: unknown) => log(`step ${name} failed: ${messageOf(error)}`));
    };

    await step("handOver", () => makeLeader(stage, victim));
    await step("kill", async () => {
      // An unplanned election may have chosen another leader since.
      await makeLeader(stage, victim);
      counts.kills += 1;
      await cluster.restart(victim, "SIGKILL");
    });
    await step("handBack", () => makeLeader(stage, survivor));
    await step("certificates", () => replaceCertificates(cluster));
  }
}

export async function makeLeader({ cluster, counts }: Stage, target: SecureAgent) {
  type Configuration = { Servers: { ID: string; Node: string }[] };
  let hasAsked = false;
  await retry(LIMIT_MS, async () => {
    if ((await cluster.findLeader()) === target) return;
    const path = "/v1/operator/raft";
    const { Servers } = await cluster.manage<Configuration>("GET", `${path}/configuration`);
    const server = Servers.find(({ Node }) => Node === target.name);
    hasAsked = true;
    await cluster.manage("POST", `${path}/transfer-leader?id=${required(server, target.name).ID}`);
    throw new Error(`${target.name} has not become the leader`);
  });
  if (hasAsked) counts.handOvers += 1;
}

async function replaceCertificates(cluster: SecureCluster) {
  await cluster.createCertificates();
  for (const agent of cluster.agents) {
    await retry(LIMIT_MS, () => cluster.manage("PUT", "/v1/agent/reload", "", agent));
  }
}
