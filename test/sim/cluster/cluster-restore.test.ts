/**
 * Restoring a snapshot in a cluster that continues to write, on a slow network: all servers end
 * with the restored state.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { inSlices } from "../../../src/collections/testkit.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { Cluster } from "./cluster.ts";
import type { SimServer } from "./cluster-server.ts";
import { History, Registers, encodeCommand } from "../checkers/registers.ts";
import { Invariants } from "../checkers/invariants.ts";
import { drawSwarm } from "./cluster-swarm.ts";

const SEEDS = 10;

/** A snapshot in the format of the simulated servers: the index, then the registers. */
function backup(): Uint8Array {
  const registers = new Registers();
  registers.apply(7, command("kept", "from the backup"));
  return Buffer.concat([Buffer.from("40\n"), registers.save()]);
}
function command(key: string, value: string): Uint8Array {
  return encodeCommand({ id: `${key} ${value}`, key, call: { kind: "set", value } });
}

async function startWithWrites(seed: number): Promise<{ cluster: Cluster; leader: SimServer }> {
  const swarm = { ...drawSwarm(new SimRandom(`swarm ${seed}`)), serverCount: 3, nonvoterCount: 1 };
  const history = new History();
  const invariants = new Invariants();
  const cluster = new Cluster({
    seed: `restore ${seed}`,
    swarm: { ...swarm, unconfiguredCount: 0 },
    invariants,
    history,
    mutation: {},
  });
  cluster.links.everywhere({ latency: swarm.latency, lossRatio: 0 });
  await cluster.clock.until(cluster.start());
  await cluster.clock.run(20 * swarm.heartbeatTimeoutMs);
  return { cluster, leader: cluster.leader as SimServer };
}

/**
 * With an even seed, the leader installs the decoded state; with an odd one, it reads the stored
 * snapshot.
 */
test.each(Array.from({ length: SEEDS }, (_, seed) => [seed]))(
  "all servers have the restored snapshot and later writes (seed %i)",
  async (seed) => {
    const { cluster, leader } = await startWithWrites(seed);
    const raft = leader.raft;
    if (raft === undefined) throw new Error("no leader");
    await cluster.clock.until(raft.apply(command("gone", "before")));
    const pending = raft.apply(command("gone", "meanwhile")).catch((error: Error) => error.message);
    // The command is in the log then, but not acknowledged.
    await cluster.clock.run(0);
    let installed = 0;
    const install = (): void => {
      installed += 1;
      leader.install(backup());
    };
    const restored = raft.restore(inSlices(backup(), 16), 40, seed % 2 === 0 ? install : undefined);
    await cluster.clock.until(restored);
    expect(["snapshot restored while committing log", true]).toContain(await pending);
    await cluster.clock.until(raft.apply(command("later", "after")));
    await cluster.clock.run(10_000);
    for (const { name, registers, raft: own } of cluster.servers) {
      const values = ["kept", "gone", "later"].map((key) => registers.read(key));
      expect([name, ...values]).toEqual([name, "from the backup", "", "after"]);
      expect(own?.applied.index).toBe(raft.commitIndex);
    }
    expect(raft.commitIndex).toBeGreaterThan(41);
    expect(installed).toBe(seed % 2 === 0 ? 1 : 0);
    cluster.assertHealthy();
    await cluster.stop();
  },
);

test("a restored snapshot survives a restart of all servers", async () => {
  const { cluster, leader } = await startWithWrites(99);
  const raft = leader.raft;
  if (raft === undefined) throw new Error("no leader");
  await cluster.clock.until(raft.restore(inSlices(backup(), 16), 40));
  for (const server of cluster.servers) server.crash();
  for (const server of cluster.servers) await cluster.clock.until(cluster.restart(server));
  await cluster.clock.run(20_000);
  for (const { registers } of cluster.servers) {
    expect(registers.read("kept")).toBe("from the backup");
  }
  await cluster.stop();
});
