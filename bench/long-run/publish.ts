/**
 * Prints the verdict of a long run, also of one that is still going or was cut short.
 *
 *     npx node bench/long-run/publish.ts [DIRECTORY] [--dry-run]
 *
 * Unless it is a dry run, it also copies the samples from DIRECTORY into this folder, and generates
 * the results in README.md and their chart. Without DIRECTORY, it uses the samples in this folder.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { longRunChart } from "../pages/long-run-chart.ts";
import { longRunText, withLongRunText } from "../pages/long-run-text.ts";
import { parseLongRun, SAMPLES_FILE } from "./samples.ts";

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { "dry-run": { type: "boolean" } },
});
const [directory = import.meta.dirname] = positionals;
const samples = readFileSync(join(directory, SAMPLES_FILE), "utf8");
const run = parseLongRun(samples);
console.log(longRunText(run));

if (!options["dry-run"]) {
  const page = join(import.meta.dirname, "README.md");
  writeFileSync(join(import.meta.dirname, SAMPLES_FILE), samples);
  writeFileSync(page, withLongRunText(readFileSync(page, "utf8"), run));
  writeFileSync(join(import.meta.dirname, "chart.svg"), longRunChart(run));
}
