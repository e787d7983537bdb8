/** R13, a production mix. Its cluster and its load are in bench/mix/. */
import { join } from "node:path";
import { measureMix } from "../mix/measure-mix.mjs";
import { DESCRIPTION } from "../mix/start-mix.mjs";

const row = (title, unit) => ({ title, unit, better: "lower" });
const rows = {
  "mix-cpu": row("CPU of all agents", "% of a core"),
  "mix-server-memory": row("Memory of a server", "MB"),
  "mix-client-memory": row("Memory of a client agent", "MB"),
  "mix-p99": row("From a change to its last watcher, p99", "ms"),
};

export default {
  name: "mix",
  title: "Production mix (R13)",
  description: DESCRIPTION,
  limitSeconds: 660,
  rows,
  async run({ products, rounds, directory, record, fail }) {
    for (const { name, command } of products) {
      const measured = await measureMix({
        command,
        rounds,
        directory: join(directory, name),
      }).catch((error) => {
        for (const id of Object.keys(rows)) fail(id, name, error);
        return [];
      });
      for (const figures of measured) {
        const { leaderCpu: leader, followerCpu: follower, clientCpu: client, loadCpu } = figures;
        record("mix-cpu", name, figures.cpu, { leader, follower, client, load: loadCpu });
        record("mix-server-memory", name, figures.serverMB);
        record("mix-client-memory", name, figures.clientMB);
        record("mix-p99", name, figures.p99Ms, { p50: figures.p50Ms, changes: figures.changes });
      }
    }
  },
};
