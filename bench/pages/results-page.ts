/** Generates bench/RESULTS.md. */
import { groupBy } from "../../src/collections/index.ts";
import { SAME_TIME_AGENTS_MAX } from "../fleet/settings.ts";
import { SAMPLE_SECONDS, WARM_UP_SECONDS } from "../harness/load.ts";
import type { Entry, Results, Run } from "../harness/results.ts";
import { sum } from "../harness/statistics.ts";
import { surveySection } from "../survey/section.ts";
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
import { scaleOutSection } from "./scale-out.ts";

const NAMES: Record<string, string> = {
  rollcall: "Rollcall",
  consul: "Consul",
  etcd: "etcd",
  bare: "the bare Node server",
};
/** Responses whose sizes differ by more are not the same work. */
const SIZE_FACTOR_MAX = 1.25;

/**
 * The rows that begin the page, by their IDs, with titles that need no context. They are chosen by
 * what a typical cluster does all day, whatever their results are.
 */
export const HEADLINE_ROWS: Readonly<Record<string, string>> = {
  "mix-cpu": "CPU of a small, newly started cluster under everyday load",
  "mix-server-memory": "Memory of one of its servers",
  "mix-client-memory": "Memory of one of its client agents",
  "mix-service-p50": "Time until all watchers see a service change, median",
  "mix-key-p50": "Time until all watchers see a key change, median",
  "fleet-2000-p99": "Time until all watchers see a change with 2,000 agents, p99",
  "dns-a": "DNS lookups on one server",
  "kv-read": "Key reads on one server",
  "secure-write-64": "Durable writes through a client agent, with TLS and ACLs",
  failover: "Pause in writes after the leader crashes",
};

const marked = (ratio: number | undefined) => {
  if (ratio === undefined) return "";
  return isLoss(ratio) ? `**${formatRatio(ratio)}**` : formatRatio(ratio);
};

function valueOf({ values, failures }: ComparedRow, product: string) {
  if (product in failures) return "failed";
  const value = values[product];
  return value === undefined ? "" : formatNumber(value);
}

export const HEADLINE_HEAD = ["Measure", "Ratio to Consul", "Rollcall", "Consul", "Unit"];

/** Returns the cells of those rows in `titles` that have been measured. */
export function headlineLines(results: Results, titles: Readonly<Record<string, string>>) {
  const rows = compare(results).flatMap((group) => group.rows);
  return Object.entries(titles).flatMap(([id, title]) => {
    const row = rows.find((one) => one.id === id);
    if (row === undefined) return [];
    const values = [valueOf(row, "rollcall"), valueOf(row, "consul")];
    return [[title, marked(row.ratio?.median), ...values, row.unit]];
  });
}

export const headlineTable = (results: Results) =>
  markdownTable([HEADLINE_HEAD, ...headlineLines(results, HEADLINE_ROWS)]);

function cellsOf(row: ComparedRow) {
  const { title, unit, ratio, share, cpuRatio, p99Ratio } = row;
  const hasRange = ratio !== undefined && ratio.lowest < ratio.highest;
  const range = hasRange ? ` (${formatRatio(ratio.lowest)}–${formatRatio(ratio.highest)})` : "";
  return [
    title,
    marked(ratio?.median) + range,
    share === undefined ? "" : formatShare(share),
    marked(cpuRatio),
    marked(p99Ratio),
    ...["rollcall", "consul", "etcd"].map((product) => valueOf(row, product)),
    unit,
  ];
}

/** Returns the row that follows a row of resident memory; none for other rows. */
function privateRowsOf({ privateMB, privateRatio, unit }: ComparedRow) {
  if (privateRatio === undefined) return [];
  const values = privateMB.map(formatNumber);
  return [["… of which private", marked(privateRatio), "", "", "", ...values, "", unit]];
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
    ...rows.flatMap((row) => [cellsOf(row), ...privateRowsOf(row)]),
  ]);
  return markdownTable([head, ...rows]);
}

const GROWTH_SECTION = `## Growing data

![The table's "Growing data" rows as line charts](../docs/drawings/growth.svg)

`;

function summary(rows: readonly ComparedRow[]) {
  const ratios = rows.flatMap(({ ratio }) => ratio?.median ?? []);
  const [wins, losses] = [ratios.filter(isWin).length, ratios.filter(isLoss).length];
  const missing = rows.length - ratios.length;
  return (
    `Of ${rows.length} rows, Rollcall is ahead of Consul in ${wins}, tied in ${ratios.length - wins - losses}, and behind in ${losses}.` +
    (missing === 0 ? "" : ` The other ${missing} failed or weren't measured.`)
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
          `- ${workload}: figures are missing for ${[...products].join(", ")}. First error: \`${reason}\`\n`,
        ]),
    ...rows.flatMap(({ title, elections }) =>
      elections.map(
        ([name, count]) => `- ${title}. Leader elections in ${NAMES[name]}: ${count}.\n`,
      ),
    ),
    ...rows
      .filter(({ sizeRatio = 1 }) => Math.max(sizeRatio, 1 / sizeRatio) > SIZE_FACTOR_MAX)
      .map(
        ({ title, sizeRatio = 1 }) =>
          `- ${title}: Rollcall's responses are ${formatShare(sizeRatio)} the size of Consul's.\n`,
      ),
  ];
}

function describeRun({ startedAt, commit, versions, machine }: Run, entries: readonly Entry[]) {
  const programs = Object.entries({ ...NAMES, bare: "Node" }).flatMap(([product, name]) =>
    product in versions ? `${name} ${versions[product]}` : [],
  );
  const minutes = Math.ceil(sum(entries.map(({ seconds }) => seconds)) / 60);
  const rounds = [...new Set(entries.map((entry) => entry.rounds))].join(" or ");
  return `${startedAt.slice(0, 10)}, ${rounds === "1" ? "1 round" : `${rounds} rounds`} in ${minutes} min, at commit ${commit}. ${programs.join(", ")}.
  The machine had ${machine.cores} cores (${machine.cpu}) and ${machine.memoryGB} GB of memory.`;
}

/** Workloads that were measured separately count as one run if their program and machine agree. */
function describeRuns(results: Results) {
  const runs = groupBy(Object.entries(results), ([, { run }]) =>
    JSON.stringify([run.commit, run.versions, run.machine]),
  );
  const lines = [...runs.values()].map((ofRun) => {
    const entries = ofRun.map(([, entry]) => entry);
    const text = oneLine(describeRun(ofRun[0][1].run, entries));
    return runs.size === 1
      ? `All figures come from one executable: ${text}`
      : `- \`${ofRun.map(([name]) => name).join(" ")}\`: ${text}`;
  });
  return lines.join("\n");
}

const oneLine = (text: string) => text.replace(/\s+/g, " ");

export function resultsPage(results: Results) {
  const groups = compare(results);
  const rows = groups.flatMap((group) => group.rows);
  const scaleOut = results["scale-out"];
  const warning = trialWarning(Object.values(results));
  return `# Benchmark results

<!-- bench/run.ts generates this page from results.json. -->

${warning === undefined ? "" : `**${warning}** Don't rely on these figures.\n\n`}These results matter most in a typical cluster. A ratio above 1 favors Rollcall: 2 means twice the throughput, or half the time or memory. Losses (below ${LEVEL.from}) are in bold.

${headlineTable(results)}

## All results

${summary(rows)} See [Method](#method) for the version and the machine, and [the survey](#survey-of-all-calls) for every other call.

${table(groups)}

![The table's ratios as a bar chart](../docs/drawings/benchmark.svg)

${scaleOut ? scaleOutSection(scaleOut) : ""}${results.growth ? GROWTH_SECTION : ""}## How to read the results

- All figures in a row come from the round with the median ratio to Consul. The range of the rounds is in parentheses. A row without a range has only one round, so it is less certain. A "p99 of all rounds" pools the samples of every round instead.
- **Share of bare Node** compares Rollcall with a [minimal server](harness/bare-agent.mjs) on the same Node version. That server has a log and a fixed leader, but no elections, gossip, checksums or validation, and it returns canned catalog and DNS responses.
- **CPU ratio** compares CPU time per operation across all servers. **p99 ratio** compares 99th-percentile latency under that row's load.
- **Memory** is the resident set size. Its private part (\`RssAnon\`) excludes the binary's pages and other mapped files, which processes share and the kernel can evict.
- **etcd** is driven through its HTTP/JSON gateway. A gRPC client would be faster, so treat its rates as a lower bound. Its single-server reads are serializable.
- An empty cell means the feature is unsupported or wasn't measured.
${groups.flatMap(problemsOf).join("")}
## What the results don't show

- **Large machines.** A Rollcall agent uses about one core, while Consul uses all of them. On a many-core machine, a single Consul server probably handles more small reads. Rollcall uses the extra cores through [read replicas](../docs/deploy/sizing.md#add-replicas).
- **Real networks and disks.** All agents and the load generator share the same cores and disk, and talk over loopback. Only the \`wan\` workload has slow links.
- **Small differences.** We run on a virtual machine whose speed varies with the load on its host. If a ratio's range includes 1, the result is inconclusive.
- **The service mesh and new TLS connections.** No row times the built-in proxy or TLS handshakes. Expect both to need more CPU time than Consul's.
- **Long runs and outages.** See [the long run](long-run/README.md) and [the game day](GAME-DAY.md).

## Workloads

ACLs and TLS are off unless noted. Rollcall and Consul use the same configuration: the defaults, plus \`raft_multiplier = 1\`, \`log_level = "WARN"\` and a limit of 10,000 connections per client. Servers write to disk, except with \`-dev\`.

${groups.map(({ title, description }) => `- **${title}.** ${oneLine(description)}`).join("\n")}

## Method

${describeRuns(results)}

Every round starts new processes. In the production mix, fleet and small-machine workloads, the products run simultaneously. They take turns only for the deployment and follower-failure phases, or when their fleets total more than ${SAME_TIME_AGENTS_MAX.toLocaleString("en-US")} agents. A mix or fleet round fails if its median delay exceeds 300 ms, because a CPU-starved process batches its work and looks deceptively cheap.

In the other workloads, the products take turns, and the order reverses each round. To measure throughput, wrk or dnsperf warms up each product for ${WARM_UP_SECONDS} s and then samples it for ${SAMPLE_SECONDS} s. The benchmark validates a response body beforehand and checks every status code during the run. A failed sample is retried once. The raw samples are in [results.json](results.json).

To reproduce these results on Linux, install wrk and dnsperf, point \`CONSUL_1_16\` at the Consul binary, and run \`npm run bench\` as root. To measure only the first table, run \`npm run bench -- --headline\`. See [run.ts](run.ts) for options.
${results.survey ? `\n${surveySection(results.survey).trimEnd()}\n` : ""}`;
}
