/** Generates the results of the long run, as a part of bench/long-run/README.md. */
import { median } from "../harness/statistics.ts";
import type { Counts, LongRun, Sample } from "../long-run/samples.ts";
import { GROWTH_MAX, judge, RATIO_MAX, ROUND_MINUTES, samplesOf } from "../long-run/verdict.ts";
import type { AgentVerdict } from "../long-run/verdict.ts";

const START = "<!-- bench/long-run/publish.ts generates the text from here. -->";
const END = "<!-- End of the generated text. -->";

const COUNT_TITLES: Readonly<Record<keyof Counts, string>> = {
  lives: "Services created and deleted",
  acknowledged: "Acknowledged writes",
  verified: "Verified writes",
  lost: "Lost writes",
  staleReads: "Outdated answers to consistent reads",
  abandoned: "Services given up after five minutes of failures, or never started",
  failedRequests: "Failed requests, including those during elections",
  kills: "Leaders killed",
  handOvers: "Planned leadership transfers",
  crashes: "Crashes",
};

function format(value: number | undefined, unit = "", digits = 0) {
  if (value === undefined || Number.isNaN(value)) return "–";
  const options = { minimumFractionDigits: digits, maximumFractionDigits: digits };
  return `${value.toLocaleString("en-US", options)}${unit}`;
}

const table = (head: readonly string[], rows: readonly (readonly string[])[]) =>
  [head, head.map((_, at) => (at === 0 ? "---" : "--:")), ...rows]
    .map((cells) => `| ${cells.join(" | ")} |`)
    .join("\n");

/** Returns a table whose last `count` columns are about Consul, and omits them if it didn't run. */
function tableBesideConsul(run: LongRun, count: number, head: string[], rows: string[][]) {
  const end = run.versions.consul === undefined ? -count : undefined;
  return table(
    head.slice(0, end),
    rows.map((cells) => cells.slice(0, end)),
  );
}

const agentRow = (agent: AgentVerdict) => [
  `\`${agent.name}\`${agent.wasRestarted ? " (restarted)" : ""}`,
  format(agent.uptimeMinutes, " min"),
  format(agent.beforeMB, " MB"),
  format(agent.afterMB, " MB"),
  format(100 * agent.growth, "%", 1),
  format(agent.consulMB, " MB"),
  format(agent.ratio, "", 2),
];

function countsTable(run: LongRun) {
  const products = [samplesOf(run, "rollcall"), samplesOf(run, "consul")];
  const row = (title: string, valueOf: (samples: Sample[]) => number | undefined, unit = "") => [
    title,
    ...products.map((samples) => format(samples.length > 0 ? valueOf(samples) : undefined, unit)),
  ];
  const figures = (samples: Sample[], name: "terms" | "medianDelayMs" | "maxDelayMs") =>
    samples.flatMap((sample) => sample[name] ?? []);
  const unplannedTerms = (samples: Sample[]) => {
    const { kills = 0, handOvers = 0 } = samples.at(-1)?.counts ?? {};
    return Math.max(0, Math.max(...figures(samples, "terms")) - kills - handOvers);
  };

  return tableBesideConsul(
    run,
    1,
    ["", "Rollcall", "Consul"],
    [
      ...Object.entries(COUNT_TITLES).map(([name, title]) =>
        row(title, (samples) => samples.at(-1)?.counts[name as keyof Counts]),
      ),
      row("Further Raft terms: unplanned or repeated elections", unplannedTerms),
      row("Typical delay of a write", (all) => median(figures(all, "medianDelayMs")), " ms"),
      row("Longest delay of a write", (all) => Math.max(...figures(all, "maxDelayMs")), " ms"),
    ],
  );
}

/** Returns the verdict and its figures as Markdown. */
export function longRunText(run: LongRun) {
  const { minutes, isComplete, agents, isCorrect, isFlat, isNearConsul } = judge(run);
  const programs = Object.values(run.versions).join(" and ");
  const load = format(median(run.samples.map((sample) => sample.load)), "", 1);
  const answer = (isMet: boolean) => (isComplete ? (isMet ? "Yes" : "**No**") : "Not judged");
  const goals = [
    [
      "Every acknowledged write is verified, and no agent crashes",
      isCorrect ? answer(true) : "**No**",
    ],
    [`Each agent grows by less than ${100 * GROWTH_MAX}% in the last hour`, answer(isFlat)],
  ];
  const hasConsul = run.versions.consul !== undefined;
  if (hasConsul) {
    const goal = `Each agent stays within ${RATIO_MAX} times Consul's memory in that hour`;
    goals.push([goal, answer(isNearConsul)]);
  }

  return [
    `${programs} ran for ${format(minutes)} minutes on a shared machine with ${run.cores} cores and a median load average of ${load}.` +
      (isComplete ? "" : " **This is not a complete run of two hours, so it has no verdict.**"),
    table(["Goal", "Met"], goals),
    `The table shows the mean private memory in the first and the last ${ROUND_MINUTES} minutes of the last hour. The growth between them is scaled up to a full hour.` +
      (hasConsul
        ? " The ratio to Consul is the highest of that hour, from medians of ten minutes."
        : ""),
    tableBesideConsul(
      run,
      2,
      [
        "Agent",
        "Uptime",
        "Start of the hour",
        "End of the hour",
        "Growth per hour",
        "Consul",
        "Ratio",
      ],
      agents.map(agentRow),
    ),
    countsTable(run),
  ].join("\n\n");
}

/** Returns a page with its generated part replaced. */
export function withLongRunText(page: string, run: LongRun) {
  const [start, end] = [page.indexOf(START), page.indexOf(END)];
  if (start < 0 || end < start) throw new Error("the page has no place for the long run");
  return `${page.slice(0, start)}${START}\n\n${longRunText(run)}\n\n${page.slice(end)}`;
}
