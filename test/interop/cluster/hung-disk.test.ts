/**
 * `strace` delays each write and sync of one agent for longer than the test runs.
 *
 * @module-tag strace
 * @module-tag nightly
 */
import { Resolver } from "node:dns/promises";
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { eventually, Program, type AgentProcess } from "../harness/index.ts";
import { expectRepaired, putKeys, serversByRole } from "./raft-damage.ts";
import { fetchAliveMembers, put, startStableCluster } from "./stable-cluster.ts";

const CALLS = "pwrite64,fsync,fdatasync";

/** The disk works again after the disposal. */
async function hangDisk({ program: { child } }: AgentProcess): Promise<Program> {
  const injection = ["-e", `trace=${CALLS}`, "-e", `inject=${CALLS}:delay_enter=400s`];
  const strace = new Program(["strace", "-fqq", "-o/dev/null", `-p${child.pid}`, ...injection]);
  const tasks = `/proc/${child.pid}/task`;
  await eventually(
    "strace has attached to all threads",
    async () => readdirSync(tasks).map((id) => readFileSync(`${tasks}/${id}/status`, "utf8")),
    (threads) => threads.every((status) => !/TracerPid:\s+0\n/.test(status)),
  );
  return strace;
}

/**
 * Sends SIGTERM, and waits until the main thread has ended. `strace` keeps the delayed threads
 * until it ends itself.
 */
async function terminate({ program }: AgentProcess): Promise<void> {
  program.child.kill("SIGTERM");
  const hasEnded = (): boolean =>
    !program.isRunning || readFileSync(`/proc/${program.child.pid}/stat`, "utf8").includes(") Z ");
  await expect.poll(hasEnded).toBe(true);
}

async function resolveDb({ address }: AgentProcess): Promise<readonly string[]> {
  const resolver = new Resolver();
  resolver.setServers([`${address}:8600`]);
  return resolver.resolve4("db.service.consul");
}

async function registerDb(agent: AgentProcess, Address: string): Promise<void> {
  const node = { Node: "db", Address, Service: { Service: "db" } };
  expect(await put(agent, "/v1/catalog/register", node)).toMatchObject({ status: 200 });
}

test("a leader with a hung disk hands over, and catches up when the disk works again", async () => {
  await using cluster = await startStableCluster("s1 s2 s3");
  const [hung, follower] = await serversByRole(cluster);
  {
    await using _hang = await hangDisk(hung);
    const write = () => put(follower, "/v1/kv/large", "0".repeat(400_000));
    await eventually(
      "a write under another leader",
      async () => ({ status: (await write()).status, leader: await follower.fetchLeader() }),
      ({ status, leader }) => status === 200 && ![hung.address, ""].includes(leader),
    );
    for (let count = 0; count < 100; count += 1) expect((await write()).status).toBe(200);
  }
  await expectRepaired(cluster);
});

test("a follower with a hung disk is unhealthy, returns no old address, and stops at a signal", async () => {
  await using cluster = await startStableCluster("s1 s2 s3");
  const [leader, hung] = await serversByRole(cluster);
  await registerDb(leader, "192.0.2.1");
  await expect.poll(() => resolveDb(hung)).toEqual(["192.0.2.1"]);
  await using _hang = await hangDisk(hung);
  await putKeys(leader, "k", 400);
  await registerDb(leader, "192.0.2.2");
  await expect.poll(() => resolveDb(hung)).toEqual(["192.0.2.2"]);
  const { body } = await hung.request("/v1/catalog/service/db?max_stale=1s");
  expect(body).toContain("192.0.2.2");
  await expect
    .poll(async () => (await leader.request("/v1/operator/autopilot/health")).json())
    .toMatchObject({ Healthy: false });
  await terminate(hung);
});

test("a client agent with a hung disk keeps its checks, DNS, gossip and threads, and leaves at a signal", async () => {
  await using cluster = await startStableCluster("s1 c1");
  const [server, client] = cluster.agents as [AgentProcess, AgentProcess];
  await put(server, "/v1/kv/large", "0".repeat(400_000));
  await using _hang = await hangDisk(client);
  const Check = { TCP: `${server.address}:8500`, Interval: "1s" };
  const registrations = Array.from({ length: 40 }, (_, i) =>
    put(client, "/v1/agent/service/register", { ID: `db${i}`, Name: "db", Check }),
  );
  await expect.poll(() => resolveDb(client)).toEqual([client.address]);
  // A thread compresses a response of this size.
  const headers = { "Accept-Encoding": "gzip" };
  const large = await client.request("/v1/kv/large?raw", { headers });
  expect(large.headers).toMatchObject({ "content-encoding": "gzip" });
  for (const { status } of await Promise.all(registrations)) expect(status).toBe(500);
  expect(await fetchAliveMembers(server)).toContain(client.name);

  await terminate(client);
  expect(server.output).toContain(`EventMemberLeave: ${client.name}`);
});
