/** The CPU time of agents that receive no requests. */
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster, type Agent } from "../harness/cluster.ts";
import { range } from "../harness/workload-data.ts";
import type { Comparison, Product, Row } from "../harness/workload.ts";

const WARM_UP_SECONDS = 45;
const SECONDS = 60;

const row = (title: string): Row => ({ title, unit: "% of a core", better: "lower" });

/** Returns the CPU time of each agent during `SECONDS`, in percent of a core. */
async function measureCpu(agents: readonly Agent[]) {
  const read = () => agents.map(({ program }) => program.exactCpuSeconds());
  const before = read();
  await sleep(1000 * SECONDS);
  return read().map((after, i) => (100 * (after - (before[i] ?? NaN))) / SECONDS);
}

export const idleWorkload: Comparison = {
  name: "idle",
  title: "Idle cluster",
  describe: () =>
    `Three servers and one client agent have no services and receive no requests. This is measured for ${SECONDS} s, after ${WARM_UP_SECONDS} s.`,
  limitSeconds: 240,
  rows: {
    "idle-leader-cpu": row("CPU of the leader"),
    "idle-follower-cpu": row("CPU of a follower"),
    "idle-client-cpu": row("CPU of a client agent"),
  },
  /**
   * Idle agents hardly affect each other, so those of all rounds and products run at the same time.
   */
  async run({ products, rounds, directory, record }) {
    const clusters = [];
    for (const _ of range(rounds)) {
      const start = (product: Product) => new Cluster(product, directory, "s1 s2 s3 c1").start();
      clusters.push(...(await Promise.all(products.map(start))));
    }
    await sleep(1000 * WARM_UP_SECONDS);
    const measure = async (cluster: Cluster) => {
      const agents = [await cluster.leader(), await cluster.follower(), cluster.client()];
      return { name: cluster.product.name, figures: await measureCpu(agents) };
    };
    for (const { name, figures } of await Promise.all(clusters.map(measure))) {
      for (const [i, id] of Object.keys(this.rows).entries()) record(id, name, figures[i] ?? NaN);
    }
  },
};
