/** The workload "mix", a production mix. Its cluster and its load are in bench/mix/. */
import { join } from "node:path";
import { atSameTime } from "../harness/at-same-time.ts";
import type { Comparison, Row } from "../harness/workload.ts";
import { measureMix } from "../mix/measure-mix.ts";
import { DEFAULT_SETTINGS, describe, type MixSettings } from "../mix/start-mix.ts";

const row = (title: string, unit: string): Row => ({ title, unit, better: "lower" });
const rows = {
  "mix-cpu": row("CPU of all agents", "% of a core"),
  "mix-p50": row("From a change to its last watcher, median", "ms"),
  "mix-server-memory": row("Memory of a server", "MB"),
  "mix-client-memory": row("Memory of a client agent", "MB"),
  "mix-p99": row("From a change to its last watcher, p99", "ms"),
};

export const mixWorkload: Comparison<MixSettings> = {
  name: "mix",
  compares: ["previous"],
  title: "Production mix",
  describe,
  settings: DEFAULT_SETTINGS,
  fullRounds: 3,
  limitSeconds: 1200,
  rows,
  async run({ products, rounds, directory, settings, inOrder, record, fail }) {
    for (let round = 1; round <= rounds; round += 1) {
      await atSameTime(inOrder(round, products), async ({ name, command }, schedule) => {
        const own = { ...settings, command, schedule, directory: join(directory, name) };
        const figures = await measureMix(own).catch((error: Error) =>
          Object.keys(rows).forEach((id) => fail(id, name, error)),
        );
        if (figures === undefined) return;
        const { leaderCpu: leader, followerCpu: follower, clientCpu: client, loadCpu } = figures;
        record("mix-cpu", name, figures.cpu, { leader, follower, client, load: loadCpu });
        record("mix-p50", name, figures.p50Ms);
        record("mix-server-memory", name, figures.serverMB);
        record("mix-client-memory", name, figures.clientMB);
        record("mix-p99", name, figures.p99Ms, {
          changes: figures.changes,
          ...figures.counts,
        });
      });
    }
  },
};
