/** The workload "mix", a production mix. Its cluster and its load are in bench/mix/. */
import { join } from "node:path";
import { atSameTime } from "../harness/at-same-time.ts";
import { WARM_SUFFIX, warmRowsOf } from "../harness/warm-rows.ts";
import type { Comparison, Row } from "../harness/workload.ts";
import { measureMix } from "../mix/measure-mix.ts";
import { DEFAULT_SETTINGS, describe, type MixSettings } from "../mix/prepare-mix.ts";

const row = (title: string, unit: string): Row => ({ title, unit, better: "lower" });
const firstRows = {
  "mix-cpu": row("CPU of all agents", "% of a core"),
  "mix-p50": row("From a change to its last watcher, median", "ms"),
  "mix-server-memory": row("Memory of a server", "MB"),
  "mix-client-memory": row("Memory of a client agent", "MB"),
  "mix-p99": row("From a change to its last watcher, p99", "ms"),
};
const rows = { ...firstRows, ...warmRowsOf(firstRows) };

export const mixWorkload: Comparison<MixSettings> = {
  name: "mix",
  compares: ["previous"],
  title: "Production mix",
  describe,
  settings: DEFAULT_SETTINGS,
  fullRounds: 3,
  limitSeconds: 2400,
  rows,
  async run({ products, rounds, directory, settings, inOrder, record, fail }) {
    for (let round = 1; round <= rounds; round += 1) {
      await atSameTime(inOrder(round, products), async ({ name, command }, schedule) => {
        const own = { ...settings, command, schedule, round, directory: join(directory, name) };
        const measured = await measureMix(own).catch((error: Error) => {
          for (const id of Object.keys(rows)) fail(id, name, error);
          return undefined;
        });

        for (const [suffix, figures] of [
          ["", measured?.first],
          [WARM_SUFFIX, measured?.warm],
        ] as const) {
          if (figures === undefined) continue;
          const {
            leaderCpu: leader,
            followerCpu: follower,
            clientCpu: client,
            loadCpu: load,
          } = figures;
          record(`mix-cpu${suffix}`, name, figures.cpu, { leader, follower, client, load });
          record(`mix-p50${suffix}`, name, figures.p50Ms);
          record(`mix-server-memory${suffix}`, name, figures.serverMB, {
            privateMB: figures.serverPrivateMB,
          });
          record(`mix-client-memory${suffix}`, name, figures.clientMB, {
            privateMB: figures.clientPrivateMB,
          });
          record(`mix-p99${suffix}`, name, figures.p99Ms, {
            changes: figures.changes,
            ...figures.counts,
          });
        }
      });
    }
  },
};
