/**
 * A leader that was just elected blames neither the healthy servers nor the backups.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { startWorld } from "../../../src/agent/simulation/world.testkit.ts";

type Health = {
  readonly Healthy: boolean;
  readonly Servers: readonly { Name: string; Healthy: boolean }[];
};

test("the first reports of a new leader name only the dead server", async () => {
  await using cluster = await startWorld("s1 s2 s3", { hcl: 'backup { path = "/backups" }' });
  const { clock, network } = cluster;
  const dead = await cluster.leader();
  await clock.run(30_000);

  const others = cluster.servers.filter((agent) => agent !== dead);
  const names = others.map(({ name }) => name);
  // Gossip still reaches the former leader, so the new one waits for its response.
  const hosts = others.map(({ host }) => host);
  using _cut = network.links.partition([dead.host], hosts, 8300);

  // The requests wait for the election, so they reach the new leader in its first moments.
  const asked = others[0]!;
  const [healthyLists, backupStates] = [new Set<string>(), new Set<boolean>()];
  const read = async (path: string, note: (body: Health) => void): Promise<void> => {
    const { status, body } = await asked.send({ path: `/v1/operator/${path}` });
    if (status !== 500) note(JSON.parse(body) as Health);
  };
  const reads: Promise<void>[] = [];
  for (let count = 0; count < 60; count += 1) {
    reads.push(
      read("backup", ({ Healthy }) => backupStates.add(Healthy)),
      read("autopilot/health", ({ Servers }) => {
        const healthy = Servers.filter(({ Healthy }) => Healthy).map(({ Name }) => Name);
        healthyLists.add(healthy.toSorted().join());
      }),
    );
    await clock.run(250);
  }
  await clock.until(Promise.all(reads));

  expect.soft([...healthyLists]).toEqual([names.join()]);
  expect.soft([...backupStates]).toEqual([true]);
});
