/** Generates bench/RESULTS.md. */
import { SAME_TIME_AGENTS_MAX } from "../fleet/settings.ts";
import { SAMPLE_SECONDS, WARM_UP_SECONDS } from "../harness/load.ts";
import type { Entry, Results, Run } from "../harness/results.ts";
import { sum } from "../harness/statistics.ts";
import {
  compare,
  formatNumber,
  formatRatio,
  formatShare,
  isLoss,
  isWin,
  LEVEL,
  markdownTable,
  trialWarning,
  type ComparedRow,
  type ComparedWorkload,
} from "./comparison.ts";

const NAMES: Record<string, string> = {
  rollcall: "Rollcall",
  previous: "the earlier release",
  consul: "Consul",
  etcd: "etcd",
  bare: "the bare program",
};
/** Responses whose sizes differ by more are not the same work. */
const SIZE_FACTOR_MAX = 1.25;

const marked = (ratio: number | undefined) => {
  if (ratio === undefined) return "";
  return isLoss(ratio) ? `**${formatRatio(ratio)}**` : formatRatio(ratio);
};

function cellsOf({ title, unit, values, failures, ratio, share, cpuRatio, p99Ratio }: ComparedRow) {
  const valueOf = (product: string) => {
    if (product in failures) return "failed";
    const value = values[product];
    return value === undefined ? "" : formatNumber(value);
  };
  const hasRange = ratio !== undefined && ratio.lowest < ratio.highest;
  const range = hasRange ? ` (${formatRatio(ratio.lowest)}–${formatRatio(ratio.highest)})` : "";
  return [
    title,
    marked(ratio?.median) + range,
    share === undefined ? "" : formatShare(share),
    marked(cpuRatio),
    marked(p99Ratio),
    ...["rollcall", "consul", "etcd"].map(valueOf),
    unit,
  ];
}

function table(groups: readonly ComparedWorkload[]) {
  const head = [
    "Workload",
    "Ratio to Consul",
    "Share of bare Node",
    "CPU ratio",
    "p99 ratio",
    "Rollcall",
    "Consul",
    "etcd",
    "Unit",
  ];
  const rows = groups.flatMap(({ title, rows }) => [
    [`_${title}_`, ...head.slice(1).fill("")],
    ...rows.map(cellsOf),
  ]);
  return markdownTable([head, ...rows]);
}

const GROWTH_SECTION = `## Growing data

![The rows of "Growing data" from the table, as lines](../docs/drawings/growth.svg)

`;

/** Returns the section that compares with an earlier release; "" if the run had none. */
function previousSection(groups: readonly ComparedWorkload[]) {
  const rows = groups.flatMap(({ title: workload, rows }) =>
    rows
      .filter(({ previousRatio }) => previousRatio !== undefined)
      .map(({ title, previousRatio }) => [`${workload}: ${title}`, marked(previousRatio)]),
  );
  if (rows.length === 0) return "";
  const text = markdownTable([["Workload", "Ratio to the earlier release"], ...rows]);
  return `## Beside an earlier release\n\n[Method](#method) names its version for each workload.\n\n${text}\n\n`;
}

function summary(rows: readonly ComparedRow[]) {
  const ratios = rows.flatMap(({ ratio }) => ratio?.median ?? []);
  const [wins, losses] = [ratios.filter(isWin).length, ratios.filter(isLoss).length];
  const missing = rows.length - ratios.length;
  return (
    `Of ${rows.length} rows, Rollcall is ahead of Consul in ${wins}, level in ${ratios.length - wins - losses}, and behind in ${losses}.` +
    (missing === 0 ? "" : ` The other ${missing} failed or were not measured.`)
  );
}

/**
 * Returns a list item for each failure, and for each row with elections or with responses that
 * differ in size.
 */
function problemsOf({ title: workload, rows }: ComparedWorkload) {
  const failed = rows.flatMap(({ failures }) => Object.values(failures));
  const reason = failed[0]?.split("\n")[0]?.replaceAll("`", "'").slice(0, 150);
  const products = new Set(
    rows.flatMap(({ failures }) => Object.keys(failures).map((name) => NAMES[name])),
  );
  return [
    ...(reason === undefined
      ? []
      : [
          `- ${workload}: figures are missing for ${[...products].join(", ")}. The first error: \`${reason}\`\n`,
        ]),
    ...rows.flatMap(({ title, elections }) =>
      elections.map(([name, count]) => `- ${title}. Elections of ${NAMES[name]}: ${count}.\n`),
    ),
    ...rows
      .filter(({ sizeRatio = 1 }) => Math.max(sizeRatio, 1 / sizeRatio) > SIZE_FACTOR_MAX)
      .map(
        ({ title, sizeRatio = 1 }) =>
          `- ${title}: Rollcall's responses have ${formatShare(sizeRatio)} of the size of Consul's.\n`,
      ),
  ];
}

function describeRun({ startedAt, commit, versions, machine }: Run, entries: readonly Entry[]) {
  const programs = Object.entries(versions).map(
    ([name, version]) => `${name === "bare" ? "Node" : NAMES[name]} ${version}`,
  );
  const minutes = Math.ceil(sum(entries.map(({ seconds }) => seconds)) / 60);
  const rounds = [...new Set(entries.map((entry) => entry.rounds))].join(" or ");
  return `${startedAt.slice(0, 10)}, ${rounds === "1" ? "1 round" : `${rounds} rounds`} in ${minutes} min, with the single executable, at commit ${commit}. ${programs.join(", ")}.
  The machine has ${machine.cores} cores (${machine.cpu}) and ${machine.memoryGB} GB.`;
}

function describeRuns(results: Results) {
  const runs = new Map(Object.values(results).map(({ run }) => [run.startedAt, run]));
  const describe = (run: Run) => {
    const ofRun = Object.entries(results).filter(
      ([, entry]) => entry.run.startedAt === run.startedAt,
    );
    const names = ofRun.map(([name]) => name);
    const text = oneLine(
      describeRun(
        run,
        ofRun.map(([, entry]) => entry),
      ),
    );
    return runs.size === 1
      ? `All figures are from one run: ${text}`
      : `- The run of \`${names.join(" ")}\`: ${text}`;
  };
  return [...runs.values()].map(describe).join("\n");
}

const oneLine = (text: string) => text.replace(/\s+/g, " ");

export function resultsPage(results: Results) {
  const groups = compare(results);
  const warning = trialWarning(Object.values(results));
  return `# Benchmark results

<!-- bench/run.ts generates this page from results.json. -->

${warning === undefined ? "" : `**${warning}** Do not rely on these figures.\n\n`}${summary(groups.flatMap(({ rows }) => rows))}
A ratio above 1 means that Rollcall is better: 2 is twice the rate, or half the time or memory. Losses, below ${LEVEL.from}, are bold.

${table(groups)}

![The ratios to Consul, and the shares of bare Node, from the table](../docs/drawings/benchmark.svg)

${results.growth ? GROWTH_SECTION : ""}${previousSection(groups)}## How to read the figures

- Each figure is the median of the rounds. Each round has its own ratio; the lowest and the highest are in parentheses.
- **Share of bare Node** is the same ratio to a [program](harness/bare-agent.mjs) that does only the minimum, on the same Node. It has a log and
  a fixed leader, but no elections, gossip, checksums or validation. For the catalog and DNS, it repeats stored responses.
- **CPU ratio** compares the CPU time of all servers for one operation. **p99 ratio** compares the 99th percentile of the latency under the load of that row.
- **etcd** is driven through its HTTP/JSON gateway, which translates each request to gRPC. A gRPC client gets more from etcd, so its rates here are a lower bound.
  At the single server, its reads are serializable.
- An empty cell means that the program lacks the feature, or that the figure was not measured.
${groups.flatMap(problemsOf).join("")}
## What the figures do not show

- **Large machines.** An agent of Rollcall uses about one core, and Consul uses all. With many cores, Consul is probably ahead for small reads at one server.
  [Sizing](../docs/deploy/sizing.md) says how to use more cores.
- **Real networks and disks.** All agents and the load generator share the cores and one disk, and use loopback. Only the workload \`wan\` has slow links.
- **Small differences.** The machine is virtual, and its speed varies with the load of its host. If the range of a ratio includes 1, the rounds do not show which product is better.
- **The service mesh, and new TLS connections.** In earlier measurements, Rollcall's built-in proxy and a TLS handshake with X25519 needed 1.4 to 1.9 times Consul's CPU time.

## Workloads

ACLs and TLS are off, unless a workload names them. Rollcall and Consul have the same configuration: the defaults, except for
\`raft_multiplier = 1\`, \`log_level = "WARN"\` and 10,000 connections for each client. Servers write to the disk, except with \`-dev\`.

${groups.map(({ title, description }) => `- **${title}.** ${oneLine(description)}`).join("\n")}

## Method

${describeRuns(results)}

In the production mix, the fleet and on small machines, each round starts a new cluster of each product, and the products run at the same time.
They take turns only for the deployment, for the loss of a follower, and if their fleets together have more than ${SAME_TIME_AGENTS_MAX.toLocaleString("en-US")} agents. A round fails if its median delay exceeds 300 ms, because a process that lacks CPU time merges its work and looks cheap.
In the other workloads, the products take turns, and each round reverses their order.
For the rates, wrk or dnsperf first sends each product the same load for ${WARM_UP_SECONDS} s as a warm-up,
and then for ${SAMPLE_SECONDS} s in each round. The benchmark checks the content of a response before it measures, and the status of every response meanwhile.
A sample that fails is repeated once. [results.json](results.json) has all samples.

To repeat the run, on Linux with wrk and dnsperf, set \`CONSUL_1_16\` to Consul's program and run \`npm run bench\`. [run.ts](run.ts) lists the options.
`;
}
