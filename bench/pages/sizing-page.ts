/** Generates the figures of docs/deploy/sizing.md. */
import { figuresOf, type Entry, type Results, type ServerFigures } from "../harness/results.ts";
import { median } from "../harness/statistics.ts";
import { NODE_COUNTS } from "../workloads/sizing.ts";
import { markdownTable, trialWarning } from "./comparison.ts";
import { scaleOutProjection } from "./scale-out.ts";

/** The storage quota is a quarter of 75 % of the memory. */
const QUOTA_SHARE = 0.75 / 4;
/**
 * docs/reference/limits.md: 4 GB suffice for 10,000 connections of 8 KiB with two queries of 5 KiB
 * each. A node has four queries.
 */
const CONNECTIONS_MB_PER_NODE = (4000 * (8 + 4 * 5)) / (10_000 * (8 + 2 * 5));
/** The CPU time, in percent of a core, that leaves a server room for bursts. */
const CPU_MAX = 70;

/** Returns the median of a field of Rollcall's samples; NaN without any. */
function figureOf(entry: Entry | undefined, row: string, field = "value") {
  return median(figuresOf(entry?.rows[row]?.rollcall, field));
}

/** Returns the median of a figure of the fleet, in the phase of this row; NaN without any. */
function fleetFigureOf(
  fleets: readonly Entry[],
  nodes: number,
  row: string,
  read: (figures: ServerFigures) => number,
) {
  const samples = fleets.flatMap(({ rows }) => rows[`fleet-${nodes}-${row}`]?.rollcall ?? []);
  return median(
    samples.flatMap(({ figures: { cpu, memoryMB } = {} }) =>
      cpu && memoryMB ? read({ cpu, memoryMB }) : [],
    ),
  );
}

const format = (value: number, unit: string) =>
  Number.isNaN(value)
    ? "(not measured)"
    : `${value.toLocaleString("en-US", { maximumSignificantDigits: 2 })}${unit === "%" ? "" : " "}${unit}`;

const tableByNodes = (
  title: string,
  rows: Record<string, (nodes: number) => string>,
  sizes = NODE_COUNTS,
) =>
  markdownTable([
    [title, ...sizes.map((nodes) => `${nodes.toLocaleString("en-US")} nodes`)],
    ...Object.entries(rows).map(([name, cellOf]) => [name, ...sizes.map(cellOf)]),
  ]);

function partsOf(results: Results): Record<string, string> {
  const { sizing, mix, start, fleet } = results;
  const fleets = [fleet, results["large-fleet"]].filter((entry) => entry !== undefined);

  const measured = (nodes: number, field: string) => figureOf(sizing, `nodes-${nodes}`, field);
  const megabytes = (field: string) => (nodes: number) => format(measured(nodes, field), "MB");
  const withAgents = (
    nodes: number,
    read: (figures: ServerFigures) => number,
    row: string = "p99",
  ) => fleetFigureOf(fleets, nodes, row, read);
  const fleetSizes = fleets.flatMap(
    ({ settings }) => settings?.agents?.toString().split(",").map(Number) ?? [],
  );
  const largestMB = (figures: ServerFigures) => Math.max(...figures.memoryMB);
  const followerCpu = (nodes: number) => withAgents(nodes, ({ cpu }) => Math.max(...cpu.slice(1)));
  const memoryGB = (nodes: number) => {
    const needs = [
      2 * measured(nodes, "peakMB"),
      (2 * measured(nodes, "dataMB")) / QUOTA_SHARE,
      nodes * CONNECTIONS_MB_PER_NODE,
      2 * withAgents(nodes, largestMB) || 0,
    ];
    return 2 ** Math.ceil(Math.log2(Math.max(1000, ...needs) / 1000));
  };
  const warning = trialWarning(
    [sizing, mix, start, results["scale-out"], ...fleets].filter((entry) => entry !== undefined),
  );
  return {
    recommendations: [
      tableByNodes("Per server", {
        Cores: (nodes) =>
          followerCpu(nodes) > CPU_MAX ? "≈ 2, plus [read replicas](#scaling-out)" : "≈ 2",
        Memory: (nodes) => `≈ ${format(memoryGB(nodes), "GB")}`,
        Disk: (nodes) => `≈ ${format(2 * memoryGB(nodes), "GB")}`,
      }),
      `A client agent uses ${format(figureOf(start, "idle-client"), "MB")} when idle. Under the benchmark's production mix, a steady load of health checks, lookups and writes for 1,000 instances on five agents, a newly started agent uses ` +
        `${format(figureOf(mix, "mix-client-memory"), "MB")} and ${format(figureOf(mix, "mix-cpu", "client"), "%")} of a core.`,
      ...(warning === undefined
        ? []
        : [`**${warning}** The figures on this page are preliminary.`]),
    ].join("\n\n"),
    measurements: tableByNodes("One server", {
      "Data counted toward the storage quota": megabytes("dataMB"),
      "Resident memory": megabytes("value"),
      "Peak resident memory during a restore": megabytes("peakMB"),
      "Data directory, with one snapshot": megabytes("diskMB"),
      "`snapshot save` file": megabytes("snapshotMB"),
      "Restore time": (nodes) => format(measured(nodes, "restoreMs") / 1000, "s"),
    }),
    fleet: [
      tableByNodes(
        "Three servers with agents",
        {
          "Leader CPU (share of one core)": (nodes) =>
            format(
              withAgents(nodes, ({ cpu }) => cpu[0] ?? NaN),
              "%",
            ),
          "Follower CPU (share of one core)": (nodes) => format(followerCpu(nodes), "%"),
          "Follower resident memory": (nodes) => format(withAgents(nodes, largestMB), "MB"),
        },
        fleetSizes,
      ),
      `After we deployed a service and killed one follower in the largest cluster, the other follower took over its agents and used ${format(withAgents(fleetSizes.at(-1) ?? NaN, largestMB, "loss"), "MB")} of memory. ` +
        `Benchmark CPU: ${fleet?.run.machine.cpu ?? "(not measured)"}.`,
    ].join("\n\n"),
    "scale-out": scaleOutProjection(results["scale-out"]),
  };
}

/** Returns the page with new text between each `<!-- generated: NAME -->` and `<!-- end -->`. */
export function sizingPage(results: Results, markdown: string) {
  const parts = partsOf(results);
  return markdown.replace(
    /(<!-- generated: (\S+) -->\n).*?(<!-- end -->)/gs,
    (_, start: string, name: string, end: string) => `${start}\n${parts[name]}\n\n${end}`,
  );
}
