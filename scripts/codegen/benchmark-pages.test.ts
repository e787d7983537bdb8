/**
 * The pages with figures of the benchmark are generated from bench/results.json. To update them:
 * `npm run generate`.
 */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

const RESULTS_PAGE = "bench/RESULTS.md";
const SIZING_PAGE = "docs/deploy/sizing.md";
const SCALE_OUT_CHART = "docs/drawings/scale-out.svg";
const PAGES = [
  RESULTS_PAGE,
  "docs/drawings/benchmark.svg",
  "docs/drawings/growth.svg",
  SIZING_PAGE,
  "README.md",
  "README.zh-CN.md",
];
const inCheckout = (path: string): string =>
  fileURLToPath(new URL(`../../${path}`, import.meta.url));

/** Returns the text of each of the pages for these results. */
function generate(results: string, pages: readonly string[]): string[] {
  const output = mkdtempSync(join(tmpdir(), "benchmark-pages-"));
  try {
    mkdirSync(join(output, "bench"));
    writeFileSync(join(output, "bench/results.json"), results);
    execFileSync(process.execPath, [inCheckout("bench/run.ts"), "--pages", `--output=${output}`]);
    return pages.map((page) => readFileSync(join(output, page), "utf8"));
  } finally {
    rmSync(output, { recursive: true });
  }
}

test("the pages match the results of the benchmark", async () => {
  const results = readFileSync(inCheckout("bench/results.json"), "utf8");
  const pages = "scale-out" in JSON.parse(results) ? [...PAGES, SCALE_OUT_CHART] : PAGES;
  const texts = generate(results, pages);
  for (const [i, page] of pages.entries()) {
    await expect(texts[i]).toMatchFileSnapshot(`../../${page}`);
  }
});

test("the page begins with ten key rows, all of them measured", () => {
  const [opening = ""] = readFileSync(inCheckout(RESULTS_PAGE), "utf8").split("\n## ");
  expect(opening.match(/^\| [^|]+ \| (\*\*)?\d/gm)).toHaveLength(10);
});

test(
  "the page shows the round with the median ratio, losses, failures, elections and trials",
  { tags: "ci" },
  () => {
    const samples = (...values: number[]) => values.map((value) => ({ value }));
    const rows = {
      "kv-read": {
        rollcall: samples(20, 90, 40),
        consul: samples(10, 10, 40),
        bare: samples(80, 360, 160),
      },
      "watch-key": { rollcall: samples(4, 4, 4), consul: samples(2, 2, 2) },
      "dns-a": {
        rollcall: samples(5, 5, 5),
        consul: [...samples(1, 1), { error: "lost queries" }],
      },
    };
    const loss = {
      rollcall: [2, 0, 1].map((elections) => ({ value: 1, figures: { elections } })),
    };
    const run = { startedAt: "2026-01-01", commit: "", versions: {}, machine: {} };
    const server = { run, rounds: 3, fullRounds: 5, seconds: 1, otherCores: 0, rows };
    const fleet = { ...server, rows: { "fleet-2000-loss": loss } };
    const memory = (privateMB: number) => [90, 90, 90].map((value) => ({ value, privateMB }));
    const start = {
      ...server,
      rows: { "idle-server": { rollcall: memory(40), consul: memory(20) } },
    };
    const [page] = generate(JSON.stringify({ server, fleet, start }), [RESULTS_PAGE]);
    expect(page).toContain("| … of which private | **0.50** |  |  |  | 40 | 20 |  | MB |");
    expect(page).toMatch(/^- 2,000 agents: from the loss .* Leader elections in Rollcall: 3\.$/m);
    expect(page).not.toContain("5,000 agents:");
    expect(page).toContain("**Only a trial: 3 of 5 rounds.**");
    expect(page).toContain("ahead of Consul in 1, tied in 1, and behind in 1.");
    expect(page).toContain("| Key reads on one server | 2.00 | 20 | 10 | /s |");
    expect(page).toContain("| DNS lookups on one server |  | 5 | failed | /s |");
    expect(page).toContain("| KV read | 2.00 (1.00–9.00) | 25% |  |  | 20 | 10 |");
    expect(page).toContain("| 1,000 watchers of a key | **0.50** |");
    expect(page).toContain("| DNS, 3 A records |  |  |  |  | 5 | failed |");
  },
);

test(
  "the pages show what replicas gain, and no figure for a cluster that failed a round",
  { tags: "ci" },
  () => {
    const rows = {
      "reads-0-replicas": { rollcall: [{ value: 100 }, { value: 200 }] },
      "reads-2-replicas": { rollcall: [{ value: 250 }, { error: "not linearizable" }] },
      "reads-4-replicas": { rollcall: [{ value: 300 }, { value: 400 }] },
    };
    const run = { startedAt: "2026-01-01", commit: "", versions: {}, machine: {} };
    const entry = {
      run,
      rounds: 2,
      seconds: 1,
      otherCores: 0,
      settings: { millicores: 250 },
      rows,
    };
    const [page, sizing, chart] = generate(JSON.stringify({ "scale-out": entry }), [
      RESULTS_PAGE,
      SIZING_PAGE,
      SCALE_OUT_CHART,
    ]);

    expect(page).toContain("| 200 (100–200) | no result | 400 (300–400) | 2.00 (2.00–3.00) |");
    expect(page).toContain("**A round failed:** `not linearizable`");
    expect(page).not.toContain("were linearizable");
    expect(sizing).toContain("| Consistent reads per second | ≈ 800 | no result | ≈ 1,600 |");
    expect(chart).toContain(">400<");
    expect(chart).not.toContain("NaN");
  },
);

test(
  "the p99 of the mix pools all rounds, and each kind of change has its own median",
  { tags: "ci" },
  () => {
    // Only the first round has slow changes, so the median of the rounds would hide them.
    const round = (ms: number, slowMs = ms) => ({
      value: slowMs,
      latenciesMs: Array.from({ length: 100 }, (_, i) => (i < 5 ? slowMs : ms)),
    });
    const rows = {
      "mix-all-p99": {
        rollcall: [round(10, 80), round(10), round(10)],
        consul: [round(20), round(20), round(20)],
      },
      "mix-key-p50": {
        rollcall: [10, 10, 10].map((value) => ({ value })),
        consul: [6, 6, 6].map((value) => ({ value })),
      },
    };
    const run = { startedAt: "2026-01-01", commit: "", versions: {}, machine: {} };
    const mix = { run, rounds: 3, seconds: 1, otherCores: 0, rows };
    const [page] = generate(JSON.stringify({ mix }), [RESULTS_PAGE]);

    expect(page).toContain("p99 of all rounds | **0.25** (0.25–2.00) |  |  |  | 80 | 20 |");
    expect(page).toContain("| From a key's change to its last watcher, median | **0.60** |");
    expect(page).not.toContain("From a change to its last watcher");
  },
);
