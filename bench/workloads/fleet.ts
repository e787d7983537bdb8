/** The workloads "fleet" and "large-fleet". Their generator of client agents is in bench/fleet/. */
import { join } from "node:path";
import type { PhaseFigures, Phases } from "../fleet/measure-fleet.ts";
import {
  DEFAULT_SETTINGS,
  describe,
  SAME_TIME_AGENTS_MAX,
  type FleetSettings,
} from "../fleet/settings.ts";
import { atSameTime, SINGLE, type Schedule } from "../harness/at-same-time.ts";
import { sum } from "../harness/statistics.ts";
import type { Comparison, Product, Row } from "../harness/workload.ts";

const cpuMs = ({ cpu, seconds }: PhaseFigures) => 10 * sum(cpu) * seconds;

interface Figure extends Omit<Row, "better"> {
  readonly phase: keyof Phases;
  readonly read: (figures: PhaseFigures) => number;
  /** If true, the sample also has all other figures of its phase. */
  readonly hasDetails?: boolean;
}

const FIGURES: Record<string, Figure> = {
  "leader-cpu": {
    title: "CPU of the leader",
    unit: "% of a core",
    phase: "steady",
    read: ({ cpu }) => cpu[0] ?? NaN,
  },
  cpu: {
    title: "CPU of all servers",
    unit: "% of a core",
    phase: "steady",
    read: ({ cpu }) => sum(cpu),
  },
  p50: {
    title: "from a change to its last watcher, median",
    unit: "ms",
    phase: "steady",
    read: ({ p50Ms }) => p50Ms,
  },
  memory: {
    title: "memory of the largest server",
    unit: "MB",
    phase: "steady",
    read: ({ memoryMB }) => Math.max(...memoryMB),
  },
  p99: {
    title: "from a change to its last watcher, p99",
    unit: "ms",
    phase: "steady",
    read: ({ p99Ms }) => p99Ms,
    hasDetails: true,
  },
  deployment: {
    title: "from a change to its last watcher in a deployment, p99",
    unit: "ms",
    phase: "deployment",
    read: ({ p99Ms }) => p99Ms,
    hasDetails: true,
  },
  "deployment-cpu": {
    title: "CPU time of all servers in a deployment",
    unit: "ms",
    phase: "deployment",
    read: cpuMs,
  },
  "loss-cpu": {
    title: "CPU time of the other servers after the loss of a follower",
    unit: "ms",
    phase: "loss",
    read: cpuMs,
  },
  loss: {
    title: "from the loss of a follower until all agents have a change",
    unit: "ms",
    phase: "loss",
    read: ({ seconds }) => 1000 * seconds,
    hasDetails: true,
  },
};

const rowOf = (agents: number, id: string) => `fleet-${agents}-${id}`;

/** Returns the figures of a fleet. Only the largest of a workload has all phases. */
const figuresOf = (isLargest: boolean) =>
  Object.entries(FIGURES).filter(([, { phase }]) => isLargest || phase === "steady");

/** Returns the workload for fleets with these numbers of agents, which ascend. */
const workloadOf = (sizes: readonly number[]): Comparison<FleetSettings> => ({
  name: "fleet",
  title: "Fleet",
  describe,
  limitSeconds: 3600,
  settings: { ...DEFAULT_SETTINGS, agents: sizes.join() },
  rows: Object.fromEntries(
    sizes.flatMap((agents) => {
      const isLargest = agents === sizes.at(-1);
      return figuresOf(isLargest).map(([id, { title, unit }]): [string, Row] => [
        rowOf(agents, id),
        {
          title: `${agents.toLocaleString("en-US")} agents: ${title}`,
          unit,
          better: "lower",
          isLong: !isLargest,
        },
      ]);
    }),
  ),
  async run({ products, rounds, directory, settings, inOrder, measuresAny, record, fail }) {
    // The generator needs the build, and the pages do not.
    const { measureFleet } = await import("../fleet/measure-fleet.ts");
    const selectedSizes = settings.agents.split(",").map(Number);
    if (!selectedSizes.every((size) => sizes.includes(size))) {
      throw new Error(`Set agents to some of ${sizes.join()}.`);
    }
    const measure = async (
      agents: number,
      wanted: [string, Figure][],
      product: Product,
      schedule: Schedule,
    ) => {
      const own = { ...settings, agents, schedule, directory: join(directory, product.name) };
      if (wanted.every(([, { phase }]) => phase === "steady")) own.replacements = 0;
      const phases = await measureFleet(product, own).catch((error: Error): Partial<Phases> => {
        for (const [id] of wanted) fail(rowOf(agents, id), product.name, error);
        return {};
      });
      for (const [id, { phase, read, hasDetails }] of wanted) {
        const figures = phases[phase];
        if (figures === undefined) continue;
        const details = hasDetails ? { figures } : {};
        record(rowOf(agents, id), product.name, read(figures), details);
      }
    };
    for (const agents of selectedSizes) {
      for (let round = 1; round <= rounds; round += 1) {
        const wanted = figuresOf(agents === sizes.at(-1)).filter(([id]) =>
          measuresAny([rowOf(agents, id)], round),
        );
        if (wanted.length === 0) continue;
        const ordered = inOrder(round, products);
        if (agents * products.length <= SAME_TIME_AGENTS_MAX) {
          await atSameTime(ordered, (product, schedule) =>
            measure(agents, wanted, product, schedule),
          );
        } else for (const product of ordered) await measure(agents, wanted, product, SINGLE);
      }
    }
  },
});

export const fleetWorkload = workloadOf([500, 2000]);

/** The largest size for which docs/deploy/sizing.md gives advice. */
export const largeFleetWorkload: Comparison<FleetSettings> = {
  ...workloadOf([5000]),
  name: "large-fleet",
  title: "Large fleet",
  describe: ({ steadySeconds, warmUpSeconds } = DEFAULT_SETTINGS) =>
    `The same as the fleet, measured for ${steadySeconds} s after ${warmUpSeconds} s of warm-up.`,
  fullRounds: 1,
};
