/** The workload "wan": three datacenters behind slow links. Its parts are in bench/wan/. */
import { join } from "node:path";
import type { Comparison, Context, Product } from "../harness/workload.ts";
import { withFederation } from "../wan/federation.ts";
import { LARGE_SERVICE, PHASES, SMALL_SERVICE } from "../wan/phases.ts";
import { registerService } from "../wan/remote-watchers.ts";
import { DEFAULT_SETTINGS, describe, type WanSettings } from "../wan/settings.ts";

function measureRound(
  { directory, settings, measuresAny, record, fail }: Context<WanSettings>,
  { name, command }: Product,
  round: number,
) {
  const own = { command, directory: join(directory, `${name}-${round}`) };
  return withFederation(own, settings, async (federation) => {
    await registerService(federation, LARGE_SERVICE, settings.instances);
    await registerService(federation, SMALL_SERVICE, settings.fewInstances);
    for (const phase of PHASES) {
      const ids = Object.keys(phase.rows);
      if (!measuresAny(ids)) continue;
      await phase.measure(federation, settings).then(
        (values) => Object.entries(values).forEach(([id, value]) => record(id, name, value)),
        (error: unknown) => ids.forEach((id) => fail(id, name, error)),
      );
    }
  });
}

export const wanWorkload: Comparison<WanSettings> = {
  name: "wan",
  title: "Slow links between datacenters",
  describe,
  settings: DEFAULT_SETTINGS,
  limitSeconds: 3600,
  rows: Object.fromEntries(PHASES.flatMap(({ rows }) => Object.entries(rows))),
  async run(context) {
    const { products, rounds } = context;
    for (let round = 1; round <= rounds; round += 1) {
      // Each product has its own links, and mostly waits for them.
      await Promise.all(products.map((product) => measureRound(context, product, round)));
    }
  },
};
