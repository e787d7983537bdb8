/** The workload "mix", a production mix. Its cluster and its load are in bench/mix/. */
import { join } from "node:path";
import { atSameTime } from "../harness/at-same-time.ts";
import { WARM_SUFFIX, warmRowsOf } from "../harness/warm-rows.ts";
import type { Comparison, Row } from "../harness/workload.ts";
import { measureMix } from "../mix/measure-mix.ts";
import { DEFAULT_SETTINGS, describe, type MixSettings } from "../mix/prepare-mix.ts";

const row = (title: string, unit: string): Row => ({ title, unit, better: "lower" });
// Each kind has its own median. Consul's delays for keys and for services are so far apart that
// their common median would depend on chance.
const firstRows = {
  "mix-cpu": row("CPU of all agents", "% of a core"),
  "mix-key-p50": row("From a key's change to its last watcher, median", "ms"),
  "mix-lock-p50": row("From a lock's change to its last watcher, median", "ms"),
  "mix-service-p50": row("From a service's change to its last watcher, median", "ms"),
  "mix-all-p99": {
    ...row("From any change to its last watcher, p99 of all rounds", "ms"),
    pooledPercentile: 99,
  },
  "mix-server-memory": row("Memory of a server", "MB"),
  "mix-client-memory": row("Memory of a client agent", "MB"),
};
const warmRows = warmRowsOf(firstRows);

export const mixWorkload: Comparison<MixSettings> = {
  name: "mix",
  title: "Production mix",
  describe,
  settings: DEFAULT_SETTINGS,
  limitSeconds: 2400,
  rows: { ...firstRows, ...warmRows },
  async run({ products, rounds, directory, settings, inOrder, measuresAny, record, fail }) {
    for (let round = 1; round <= rounds; round += 1) {
      const warmsUp = measuresAny(Object.keys(warmRows), round);
      await atSameTime(inOrder(round, products), async ({ name, command }, schedule) => {
        const own = { ...settings, command, schedule, round, directory: join(directory, name) };
        if (!warmsUp) own.warmAfterSeconds = 0;
        const measured = await measureMix(own).catch((error: Error) => {
          const ids = Object.keys({ ...firstRows, ...(warmsUp && warmRows) });
          for (const id of ids) fail(id, name, error);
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
          record(`mix-key-p50${suffix}`, name, figures.keyP50Ms);
          record(`mix-lock-p50${suffix}`, name, figures.lockP50Ms);
          record(`mix-service-p50${suffix}`, name, figures.serviceP50Ms);
          record(`mix-server-memory${suffix}`, name, figures.serverMB, {
            privateMB: figures.serverPrivateMB,
          });
          record(`mix-client-memory${suffix}`, name, figures.clientMB, {
            privateMB: figures.clientPrivateMB,
          });
          record(`mix-all-p99${suffix}`, name, figures.p99Ms, {
            ...figures.counts,
            latenciesMs: figures.latenciesMs,
          });
        }
      });
    }
  },
};
