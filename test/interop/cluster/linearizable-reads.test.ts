/**
 * Real processes under partitions and pauses: writes, and the default and consistent reads of
 * followers and read replicas, are linearizable. Three voters and two replicas have a machine each.
 * `FULL_SIZE=1` has each fault for each role, twice.
 *
 * @module-tag root-namespaces
 * @module-tag extended
 */
import { expect, test } from "vitest";
import { Cluster, fetchRaftServers, IS_FULL_SIZE } from "../harness/index.ts";
import { Machines } from "../harness/machines.ts";
import { checkCalls, RegisterClients } from "./register-clients.ts";
import { STABLE_FLAGS } from "./stable-cluster.ts";

const ROLES = ["replica", "follower", "leader"] as const;
const ALL_FAULTS = ROLES.flatMap((role) => [
  ["partition", role] as const,
  ["pause", role] as const,
]);
const FAULTS = IS_FULL_SIZE
  ? [...ALL_FAULTS, ...ALL_FAULTS]
  : ALL_FAULTS.filter(([fault, role]) => (fault === "pause") === (role === "follower"));
const VOTERS = ["s1", "s2", "s3"];
const REPLICAS = ["r1", "r2"];
const AGENTS = [...VOTERS, ...REPLICAS];

test("followers and read replicas answer linearizable reads under partitions and pauses", async () => {
  await using machines = await Machines.create(AGENTS);
  await using cluster = new Cluster(VOTERS.join(" "), { machines, flags: STABLE_FLAGS });
  for (const name of REPLICAS) cluster.addServer({ name, flags: ["-read-replica"] });
  const pause = async (agent: string): Promise<AsyncDisposable> => {
    const { child } = cluster.agent(agent).program;
    child.kill("SIGSTOP");
    return { [Symbol.asyncDispose]: async () => void child.kill("SIGCONT") };
  };
  const fetchRoles = async () =>
    (await fetchRaftServers(cluster.agent("s1")))
      .map(({ Node, Voter }) => `${Node} ${Voter}`)
      .toSorted();
  await expect.poll(fetchRoles).toEqual(["r1 false", "r2 false", "s1 true", "s2 true", "s3 true"]);

  await using clients = new RegisterClients(AGENTS, (name) => machines.address(name));
  await clients.waitForAnswers(AGENTS);
  for (const [fault, role] of FAULTS) {
    const leader = (await cluster.waitForLeader()).name;
    const agent = { leader, follower: leader === "s1" ? "s2" : "s1", replica: "r1" }[role];
    if (role === "leader") clients.replacedLeader = agent;
    {
      await using _fault = await (fault === "pause" ? pause(agent) : machines.cutOff(agent));
      await clients.waitForAnswers(AGENTS.filter((one) => one !== agent));
      // The others have acknowledged writes that this agent cannot have.
      if (fault === "partition") await clients.waitForAnswers([agent], ["stale"]);
    }
    // After a consistent read, a replaced leader has stepped down.
    await clients.waitForAnswers([agent], ["consistent"]);
    clients.replacedLeader = "";
    await clients.waitForAnswers(AGENTS);
  }
  await clients[Symbol.asyncDispose]();

  const { calls } = clients;
  expect(checkCalls(calls.filter(({ mode }) => mode !== "stale"))).toEqual({
    kind: "linearizable",
  });
  // The same check finds the old data that stale reads return behind a partition.
  expect(checkCalls(calls).kind).toBe("not linearizable");
});
