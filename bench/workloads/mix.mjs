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
  fullRounds: 3,
  limitSeconds: 1200,
  rows,
  async run({ products, rounds, directory, inOrder, record, fail }) {
    for (let round = 1; round <= rounds; round += 1) {
      for (const { name, command } of inOrder(round, products)) {
        const figures = await measureMix({ command, directory: join(directory, name) }).catch(
          (error) => Object.keys(rows).forEach((id) => fail(id, name, error)),
        );
        if (figures === undefined) continue;
        const { leaderCpu: leader, followerCpu: follower, clientCpu: client, loadCpu } = figures;
        record("mix-cpu", name, figures.cpu, { leader, follower, client, load: loadCpu });
        record("mix-server-memory", name, figures.serverMB);
        record("mix-client-memory", name, figures.clientMB);
        record("mix-p99", name, figures.p99Ms, {
          p50: figures.p50Ms,
          changes: figures.changes,
          ...figures.counts,
        });
      }
    }
  },
};
