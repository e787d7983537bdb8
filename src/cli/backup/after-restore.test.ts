/**
 * The backups of servers whose data a restore has replaced.
 *
 * @module-tag ci
 */
import { buffer } from "node:stream/consumers";
import { expect, test, vi } from "vitest";
import type { BackupStatus } from "../../model/index.ts";
import { archiveOf } from "../../server/backup/testkit.ts";
import { COMMANDS } from "../registry.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";
import { startWorld, type SimAgent, namesOf } from "../../agent/simulation/world.testkit.ts";

// Commands load their code in real time, in which `clock.until` would let their timeouts pass.
for (const name of ["snapshot restore", "backup restore"]) await COMMANDS[name]?.load();

const RESTORED_INDEX = 900;
const ARCHIVE = await buffer(archiveOf(RESTORED_INDEX, { keyCount: 1 }));

async function runOn({ platform, host: address }: SimAgent, line: string): Promise<string> {
  platform.host.setEnv("CONSUL_HTTP_ADDR", `${address}:8500`);
  const { host, output } = createTestHost(platform);
  await platform.clock.until(runCli(line.split(" "), host));
  return output.stdout + output.stderr;
}

async function restoreOn(agent: SimAgent): Promise<void> {
  await agent.platform.disk.replace("/a.snap", ARCHIVE);
  expect(await runOn(agent, "snapshot restore /a.snap")).toBe("Restored snapshot\n");
}

/** Starts servers that have saved a backup of their empty state. */
async function startBackedUpCluster(count: number) {
  const cluster = await startWorld(namesOf("s", count), {
    hcl: 'backup { path = "/backups", retain = 1 }',
  });
  const { clock } = cluster;
  const call = async (agent: SimAgent, method: string, path: string) => {
    const response = await agent.call(`${method} ${path}`);
    expect(response.status, response.body).toBe(200);
    return response.body;
  };
  const readStatus = async (): Promise<BackupStatus> => {
    await clock.run(2000);
    return JSON.parse(await call(await cluster.leader(), "GET", "/v1/operator/backup")) as never;
  };

  const leader = await cluster.leader();
  const empty = await readStatus();
  expect(empty.Healthy).toBe(true);
  return { cluster, leader, empty, call, readStatus };
}

test("the leader saves a backup right after a restore, and keeps the one from before", async () => {
  const { cluster, leader, empty, readStatus } = await startBackedUpCluster(1);
  await using _running = cluster;
  expect(await runOn(leader, "backup restore")).toContain(
    "contains no keys, services or config entries",
  );

  await restoreOn(leader);
  const { Healthy, Index, Newest } = await readStatus();
  expect(Healthy).toBe(true);
  expect(Index).toBeGreaterThan(RESTORED_INDEX);
  const files = await leader.platform.disk.list("/backups");
  expect(files?.map(({ name }) => name)).toEqual([empty.Newest, Newest]);
  expect(await runOn(leader, "backup restore")).toContain(`Restored ${Newest}`);
});

test("a leader that restarts before that backup saves it afterward", async () => {
  const { cluster, leader, readStatus } = await startBackedUpCluster(1);
  await using _running = cluster;

  vi.spyOn(leader.platform.disk, "isOpenToOthers").mockReturnValueOnce(new Promise(() => {}));
  await restoreOn(leader);
  expect(await readStatus()).toMatchObject({ Healthy: false, LastError: "", RestoredIndex: 901 });

  await cluster.restart(leader);
  await cluster.leader();
  expect((await readStatus()).Index).toBeGreaterThan(RESTORED_INDEX);
});

test("the next leader does not count a backup from before the restore", async () => {
  const { cluster, leader, empty, call, readStatus } = await startBackedUpCluster(2);
  await using _running = cluster;

  // The copy stands for a directory that the servers share.
  const path = `/backups/${empty.Newest}`;
  for (const { platform } of cluster.servers.filter((agent) => agent !== leader)) {
    await platform.disk.makeDirectory("/backups");
    await platform.disk.replace(path, leader.platform.disk.peek(path));
  }
  vi.spyOn(leader.platform.disk, "isOpenToOthers").mockResolvedValue(true);
  await restoreOn(leader);
  await readStatus();

  await call(leader, "POST", "/v1/operator/raft/transfer-leader");
  expect((await readStatus()).Index).toBeGreaterThan(RESTORED_INDEX);
});
