/**
 * Real processes: a server that has lost its term does not form a majority with a deposed leader.
 *
 * A leader steps down when its followers are silent. But if its machine freezes while a response
 * waits in its socket, it reads that response after the freeze, and leads for a moment longer.
 *
 * @module-tag root-namespaces
 * @module-tag extended
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { Cluster, eventually, type AgentProcess } from "../harness/index.ts";
import { Machines } from "../harness/machines.ts";

const NAMES = ["s1", "s2", "s3"];
/** Long enough for the leader to send a heartbeat, and too short for an election. */
const HEARTBEAT_MS = 800;
/** The time in which the deposed leader can reach the damaged server. */
const REUNION_MS = 3000;

const write = (agent: AgentProcess, value: string) =>
  eventually(
    `${agent.name} writes ${value}`,
    () => agent.request("/v1/kv/color", { method: "PUT", body: value }),
    ({ status }) => status === 200,
  );

const read = async (agent: AgentProcess): Promise<string> =>
  (await agent.request("/v1/kv/color?raw&consistent")).body;

test("an acknowledged write survives a deposed leader and a server without its log", async () => {
  await using machines = await Machines.create(NAMES);
  const flags = ["-hcl=performance { raft_multiplier = 3 }"];
  await using cluster = new Cluster(NAMES.join(" "), { machines, flags });
  const deposed = await cluster.waitForLeader();
  const others = cluster.servers.filter((server) => server !== deposed);
  const [damaged, intact] = others as [AgentProcess, AgentProcess];
  await write(deposed, "old");

  damaged.program.child.kill("SIGSTOP");
  await sleep(HEARTBEAT_MS);
  deposed.program.child.kill("SIGSTOP");
  damaged.program.child.kill("SIGCONT");
  await sleep(HEARTBEAT_MS);
  {
    await using _partition = await machines.cutOff(deposed.name);
    await eventually(
      "the other servers elect a leader",
      () => intact.fetchLeader(),
      (leader) => others.some(({ address }) => address === leader),
    );
    await write(intact, "new");

    await Promise.all(others.map((server) => server.kill("SIGKILL")));
    rmSync(join(damaged.dataDirectory, "raft/wal"), { recursive: true });
    damaged.start();
    await eventually(
      "the server notices the loss",
      async () => damaged.output,
      (output) => output.includes("its log is missing"),
    );
  }
  deposed.program.child.kill("SIGCONT");
  await sleep(REUNION_MS);

  intact.start();
  for (const server of [deposed, intact]) {
    const isValue = (body: string): boolean => body === "old" || body === "new";
    expect(await eventually("a consistent read", () => read(server), isValue)).toBe("new");
  }
  expect(damaged.isRunning).toBe(false);
  expect(damaged.output).toContain("replace this server");

  // The runbook that the error names repairs the server.
  rmSync(damaged.dataDirectory, { recursive: true });
  damaged.start();
  await eventually(
    "a read",
    () => read(damaged),
    (body) => body === "new",
  );
});
