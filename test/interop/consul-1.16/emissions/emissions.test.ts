/**
 * Compares a cluster's metrics in each sink, and its log events in each format, with a recording of
 * Consul 1.16. `RECORD=1` rewrites the recording.
 *
 * @module-tag nightly
 */
import { readFileSync, writeFileSync } from "node:fs";
import { expect, test } from "vitest";
import { findDifferences } from "./compare.ts";
import type { Shapes } from "./log-events.ts";
import { collectEmissions } from "./workload.ts";

const RECORDING = new URL("../../testdata/emissions-1.16.json", import.meta.url);

type Emissions = Readonly<Record<string, Shapes>>;

function compareWithRecording(emissions: Emissions): readonly string[] {
  const recorded = JSON.parse(readFileSync(RECORDING, "utf8")) as Emissions;
  return Object.entries(emissions).flatMap(([output, actual]) => {
    const consul = recorded[output] ?? {};
    expect(Object.keys(consul).length, output).toBeGreaterThan(100);
    return findDifferences(consul, actual, output.endsWith("Log")).map((it) => `${output}: ${it}`);
  });
}

function record(emissions: Emissions): void {
  const keys = [emissions, ...Object.values(emissions)].flatMap((it) => Object.keys(it));
  writeFileSync(RECORDING, `${JSON.stringify(emissions, keys.toSorted(), 2)}\n`);
}

test("Consul 1.16 emits the recorded metrics and log events", { tags: "consul-1_16" }, async () => {
  const emissions = await collectEmissions("consul-1.16");
  if (process.env["RECORD"] === "1") record(emissions);

  // Consul's JSON endpoint fails for a whole interval if a gauge is NaN, which can hide any metric.
  const differences = compareWithRecording(emissions);
  expect(differences.filter((line) => !/^api: .*: missing$/.test(line))).toEqual([]);
});

test("Rollcall emits Consul's metrics and log events, apart from the known differences", async () => {
  expect(compareWithRecording(await collectEmissions("rollcall"))).toEqual([]);
});
