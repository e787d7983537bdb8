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
const rowsOf = (sizes: readonly number[]) =>
  Object.fromEntries(
    sizes.flatMap((agents) =>
      Object.entries(FIGURES).map(([id, { title, unit }]): [string, Row] => [
        rowOf(agents, id),
        { title: `${agents.toLocaleString("en-US")} agents: ${title}`, unit, better: "lower" },
      ]),
    ),
  );

/** Returns the workload for fleets with these numbers of agents. */
const workloadOf = (allSizes: readonly number[]): Comparison<FleetSettings> => ({
  name: "fleet",
  title: "Fleet",
  describe,
  compares: ["previous"],
  isOptional: true,
  fullRounds: 3,
  limitSeconds: 3 * 3600,
  settings: { ...DEFAULT_SETTINGS, agents: allSizes.join() },
  rows: rowsOf(allSizes),
  async run({ products, rounds, directory, settings, inOrder, record, fail }) {
    // The generator needs the build, and the pages do not.
    const { measureFleet } = await import("../fleet/measure-fleet.ts");
    const sizes = settings.agents.split(",").map(Number);
    if (!sizes.every((size) => allSizes.includes(size))) {
      throw new Error(`Set agents to some of ${allSizes.join()}.`);
    }
    const measure = async (agents: number, product: Product, schedule: Schedule) => {
      const own = { ...settings, agents, schedule, directory: join(directory, product.name) };
      if (agents < Math.max(...sizes)) own.replacements = 0;
      const phases = await measureFleet(product, own).catch((error: Error): Partial<Phases> => {
        for (const id of Object.keys(FIGURES)) fail(rowOf(agents, id), product.name, error);
        return {};
      });
      for (const [id, { phase, read, hasDetails }] of Object.entries(FIGURES)) {
        const figures = phases[phase];
        if (figures === undefined) continue;
        const details = hasDetails ? { figures } : {};
        record(rowOf(agents, id), product.name, read(figures), details);
      }
    };
    for (const agents of sizes) {
      for (let round = 1; round <= rounds; round += 1) {
        const ordered = inOrder(round, products);
        if (agents * products.length <= SAME_TIME_AGENTS_MAX) {
          await atSameTime(ordered, (product, schedule) => measure(agents, product, schedule));
        } else for (const product of ordered) await measure(agents, product, SINGLE);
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
    `The same as the fleet, measured for ${steadySeconds} s after ${warmUpSeconds} s of warm-up. It has only one round, so its ratios are less certain.`,
  fullRounds: 1,
  limitSeconds: 3600,
};
