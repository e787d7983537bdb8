/**
 * The V8 code cache that the build creates for the bundle (scripts/build/code-cache.ts,
 * bin/launch.cjs).
 *
 * @module-tag extended
 */
import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { beforeAll, expect, test } from "vitest";
import { AGENT_NODE } from "../harness/index.ts";

/**
 * Runs `agent -help` as bin/rollcall does, then changes a flag of V8 as a busy agent does, and
 * loads all other chunks. Prints as the last line for each chunk whether V8 rejected its code
 * cache.
 */
const REPORT = `
  const { DIR, load, loaded } = require(process.argv[1]);
  const { readdirSync, readFileSync, writeSync } = require("node:fs");
  process.argv.splice(1, Infinity, "rollcall", "agent", "-help");
  process.on("exit", () => {
    const listClasses = () =>
      [...loaded.keys()].map((name) => readFileSync(DIR + "/" + name, "utf8")).join("").match(/\\w+(?= = class\\b)/g);
    // The demo shares the chunk of the agent, so the help alone does not load that chunk.
    const hasAgent = (name) => readFileSync(DIR + "/" + name, "utf8").includes("AntiEntropy = class");
    load(readdirSync(DIR).find((name) => name.endsWith(".cjs") && hasAgent(name)));
    const classes = listClasses();
    require("node:v8").setFlagsFromString("--heap-growing-percent=100");
    for (const name of readdirSync(DIR)) if (name.endsWith(".cjs")) load(name);
    const rejected = [...loaded].map(([name, { script }]) => [name, script.cachedDataRejected]);
    writeSync(1, JSON.stringify({ classes, allClasses: listClasses(), rejected }));
  });
  load("rollcall.cjs");
`;
interface Report {
  /** Names of the classes in the chunks that the command loads. */
  readonly classes: readonly string[];
  readonly allClasses: readonly string[];
  /** Whether V8 rejected the code cache, by chunk; undefined if there is none. */
  readonly rejected: readonly (readonly [string, boolean | undefined])[];
}

const launch = fileURLToPath(new URL("../../../bin/launch.cjs", import.meta.url));
let report: Report;
beforeAll(() => {
  const printed = execFileSync(AGENT_NODE, ["-e", REPORT, launch], { encoding: "utf8" });
  report = JSON.parse(printed.trimEnd().split("\n").at(-1) ?? "") as Report;
});

test("V8 accepts the code cache of every chunk, also after a change of its flags", () => {
  expect(report.rejected.length).toBeGreaterThan(50);
  expect(report.rejected.filter(([, isRejected]) => isRejected !== false)).toEqual([]);
});

test("an agent loads no classes that only servers need", () => {
  expect(report.classes).toContain("AntiEntropy");
  for (const serverClass of ["RaftLog", "Store", "ExternalNodes"]) {
    expect(report.classes).not.toContain(serverClass);
  }
});

test.each(["RE2JS", "YamuxSession", "XMLParser", "JOSEError"])(
  "an agent loads %s at its first use",
  (name) => {
    expect(report.allClasses).toContain(name);
    expect(report.classes).not.toContain(name);
  },
);
