/**
 * The copies of backups in the directories of the servers, and the verdict of `status` on them.
 *
 * @module-tag ci
 */
import { expect, test, vi } from "vitest";
import { startWorld, type SimAgent } from "../../agent/simulation/world.testkit.ts";
import type { BackupStatus } from "../../model/index.ts";
import { COMMANDS } from "../registry.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";

// Commands load their code in real time, in which `clock.until` would let their timeouts pass.
for (const name of ["status", "backup list"]) await COMMANDS[name]?.load();

async function runOn({ platform, host: address }: SimAgent, line: string): Promise<string> {
  platform.host.setEnv("CONSUL_HTTP_ADDR", `${address}:8500`);
  const { host, output } = createTestHost(platform);
  await platform.clock.until(runCli(line.split(" "), host));
  return output.stdout + output.stderr;
}

const filesOf = async ({ disk }: SimAgent) => (await disk.list("/data/backups")) ?? [];

test.for([
  ["/data/backups", /^Backups +warning .*\n.*on the same disk as the data/m],
  ["/mnt/other/backups", /^Backups +ok /m],
] as const)("judges the backups of a single server in %s", async ([path, verdict]) => {
  await using cluster = await startWorld("s1", { hcl: `backup { path = "${path}" }` });
  const server = await cluster.leader();
  await cluster.clock.run(2000);
  expect(await runOn(server, "status")).toMatch(verdict);
});

test("every server saves its own backups, and status names one that cannot", async () => {
  const hcl = 'backup { path = "/data/backups", interval = "1m" }';
  await using cluster = await startWorld("s1 s2 s3", { hcl });
  const { clock, servers } = cluster;
  const leader = await cluster.leader();
  const [follower = leader] = servers.filter((one) => one !== leader);
  await clock.run(5000);
  expect(await Promise.all(servers.map(async (one) => (await filesOf(one)).length))).toEqual([
    1, 1, 1,
  ]);
  expect(await runOn(leader, "status")).toMatch(/^Backups +ok /m);

  await leader.call("PUT /v1/kv/a", "b");
  vi.spyOn(follower.platform.disk, "isOpenToOthers").mockResolvedValue(true);
  await clock.run(60_000);
  expect(await runOn(leader, "status")).toMatch(
    new RegExp(`^Backups +warning .*\\n.*${follower.name}: all users`, "m"),
  );
  expect(await runOn(follower, "backup list")).toContain("Warning: the leader's newest backup");
});

test("a follower's own newest backup is no reason for a warning", async () => {
  await using cluster = await startWorld("s1 s2", { hcl: 'backup { path = "/data/backups" }' });
  const leader = await cluster.leader();
  const [follower = leader] = cluster.servers.filter((one) => one !== leader);
  await cluster.clock.run(5000);
  await leader.call("PUT /v1/kv/a", "b");
  for (const { name } of await filesOf(follower)) {
    await follower.disk.remove(`/data/backups/${name}`);
  }
  await cluster.restart(follower);
  await cluster.clock.run(15_000);

  const { Index } = JSON.parse((await leader.call("GET /v1/operator/backup")).body) as BackupStatus;
  const list = await runOn(follower, "backup list");
  expect(Number(/Z-(\d+)-/.exec(list)?.[1])).toBeGreaterThan(Index);
  expect(list).not.toContain("Warning");
});
