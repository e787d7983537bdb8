/** @module-tag ci */
import { expect, test } from "vitest";
import { runCli } from "../../../src/cli/run-cli.ts";
import { createTestHost } from "../../../src/cli/testkit.ts";
import { ProcessLifetime, processPlatform } from "../../../src/platform/sim/index.ts";
import { PREFIX, secretOf, startOrdersCluster } from "./orders-cluster.ts";
// Before the simulated clock starts: loading takes real time.
import "../../../src/cli/kv/sync/sync.ts";

test("kv sync -wait follows a rollout through a lost quorum and an election", async () => {
  await using cluster = await startOrdersCluster({ serverCount: 3 });
  const { clock, servers, clients } = cluster;
  const { platform: machine, host } = clients[0]!;
  const wrappers = [cluster.start(), cluster.start()];
  await clock.run(15_000);
  await clock.until(machine.disk.makeDirectory("/repo"));
  await clock.until(machine.disk.replace("/repo/mode", Buffer.from("v2")));
  await cluster.set("mode", "v2");

  const platform = processPlatform({ life: new ProcessLifetime(), machine, host });
  const cli = createTestHost(machine, { platform });
  const flags = ["-wait", `-http-addr=${host}:8500`, `-token=${secretOf(1)}`];
  const syncing = runCli(["kv", "sync", ...flags, "/repo", PREFIX], cli.host);
  await cluster.waitFor(() => cli.output.stdout.includes("is taking its turn"));

  const leader = await cluster.request("GET", "status/leader");
  const survivor = servers.find((server) => !leader.includes(server.host));
  const crashed = servers.filter((server) => server !== survivor);
  for (const server of crashed) server.crash();
  await cluster.waitFor(() => cli.output.stderr.includes("Retrying"));
  await clock.until(Promise.all(crashed.map((server) => server.start())));

  expect(await clock.until(syncing), cli.output.stderr).toBe(0);
  expect(wrappers.map(({ servedMode }) => servedMode)).toEqual(["v2", "v2"]);
});
