/** The survey: the CPU time of every route, DNS query and command, at two sizes. */
import { range } from "../harness/workload-data.ts";
import type { Context, Product, Workload } from "../harness/workload.ts";
import { SCALES } from "./call.ts";
import { measure, type Cost } from "./measure.ts";
import { PICKED_COUNT, recordsOf, SERVICE_COUNT } from "./records.ts";
import { Server } from "./server.ts";
import { ROWS, STAGES, type Stage } from "./stages.ts";

const SETTINGS = {
  /** The CPU time that one sample should take. */
  sampleMs: 20,
  /** The same for the calls with the tighter bound, and for the second look at a doubtful one. */
  longSampleMs: 200,
};
type Survey = Context<typeof SETTINGS>;

/**
 * The multiple of Consul's time above which a call is measured again. Short samples can end before
 * V8 has compiled the call, and then include the compiler's time.
 */
const DOUBTFUL_RATIO = 1.6;

function isDoubtful(costs: readonly Cost[]) {
  const msOf = (name: string) => costs.find(({ product }) => product === name)?.ms ?? NaN;
  return msOf("rollcall") > DOUBTFUL_RATIO * msOf("consul");
}

/** Starts a server of each product, with the data and the watchers of one size. */
function startServers(
  { products, directory }: Survey,
  { watched = [], isEmpty, setUp }: Stage,
  scale: number,
) {
  const records = isEmpty ? [] : recordsOf(scale, watched.length > 0 ? PICKED_COUNT : 0);
  const start = async (product: Product) => {
    const server = new Server(product, directory);
    await server.start(scale, [...records, ["", setUp?.(scale) ?? []]]);
    for (const path of watched) {
      for (const i of range(SERVICE_COUNT * scale)) await server.watch(path, PICKED_COUNT + i);
    }
    return server;
  };
  return Promise.all(products.map(start));
}

async function runStage(context: Survey, stage: Stage) {
  const { settings, record, fail } = context;
  const [small, large] = await Promise.all([
    startServers(context, stage, SCALES.small),
    startServers(context, stage, SCALES.large),
  ]);

  for (const { id, call } of stage.rows) {
    const hasCall = ({ product }: Server) => !call.isOwn || product.name === "rollcall";
    const sampleMs = call.isKnown ? settings.longSampleMs : settings.sampleMs;
    try {
      const smallCosts = await measure(small.filter(hasCall), call, SCALES.small, sampleMs);
      let costs = await measure(large.filter(hasCall), call, SCALES.large, sampleMs);
      if (sampleMs < settings.longSampleMs && isDoubtful(costs)) {
        costs = await measure(large, call, SCALES.large, settings.longSampleMs);
      }
      for (const [i, { product, ms, commandMs }] of costs.entries()) {
        record(id, product, ms, {
          smallMs: smallCosts[i]?.ms,
          ...(commandMs > 0 && { commandMs }),
        });
      }
    } catch (error) {
      fail(id, "rollcall", error);
    }
  }
  await Promise.all([...small, ...large].map((server) => server.stop()));
}

export const surveyWorkload: Workload<typeof SETTINGS> = {
  name: "survey",
  rows: Object.fromEntries(ROWS.map(({ id }) => [id, { unit: "ms" }])),
  fullRounds: 1,
  limitSeconds: 1500,
  settings: SETTINGS,
  async run(context) {
    const { rounds, measuresAny } = context;
    for (const stage of range(rounds).flatMap(() => STAGES)) {
      const rows = stage.rows.filter(({ id }) => measuresAny([id]));
      if (rows.length > 0) await runStage(context, { ...stage, rows });
    }
  },
};
