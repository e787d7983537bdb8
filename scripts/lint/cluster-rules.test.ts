/**
 * The lint rules for clusters, on lines with known faults.
 *
 * @module-tag ci
 */
/* oxlint-disable clusters/use-the-starter -- these lines are the input of the rule */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

const OXLINT = join(import.meta.dirname, "../../node_modules/oxlint/bin/oxlint");

/** Returns the lines that a rule reports. */
function findReported(rule: string, lines: readonly string[]): string[] {
  const cwd = mkdtempSync(join(tmpdir(), "cluster-rules-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const jsPlugins = [join(import.meta.dirname, "cluster-rules.ts")];
  const config = { jsPlugins, rules: { [`clusters/${rule}`]: "error" } };
  writeFileSync(join(cwd, ".oxlintrc.json"), JSON.stringify(config));
  writeFileSync(join(cwd, "a.ts"), lines.join("\n"));

  const argv = [OXLINT, "--format=unix", "a.ts"];
  const { stdout } = spawnSync(process.execPath, argv, { cwd, encoding: "utf8" });
  return lines.filter((_, at) => RegExp(`^a\\.ts:${at + 1}:.*${rule}`, "m").test(stdout));
}

test("use-the-starter rejects each spelling of a join", () => {
  const rejected = [
    "start(`-retry-join=${host}`);",
    'start("--retry-join=10.0.0.1");',
    'start("-join-wan", host);',
    "start(`agent -retry-join ${host}`);",
    "start({ retry_join: [host] });",
    "start('-hcl=start_join = [\"10.0.0.1\"]');",
  ];
  const accepted = ['run("serf", "join", host);', 'start("-rejoin", "-retry-interval=1s");'];

  expect(findReported("use-the-starter", [...rejected, ...accepted])).toEqual(rejected);
});

test("use-the-builder rejects the imports that start an agent, but not their types", () => {
  const rejected = [
    'import { startAgent } from "../src/agent/index.ts";',
    'import { SimAgent } from "./agent.testkit.ts";',
  ];
  const accepted = ['import type { SimAgent as Type } from "./agent.testkit.ts";'];

  expect(findReported("use-the-builder", [...rejected, ...accepted])).toEqual(rejected);
});
