/**
 * The flags of v8-settings.ts, in the Node that runs this test. Each night, that is also the newest
 * LTS release. If a flag is gone there, look for its successor, or add it to `REMOVED_FLAGS`.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { REMOVED_FLAGS } from "./v8-settings.ts";

const MODULE = fileURLToPath(new URL("v8-settings.ts", import.meta.url));
/** Matches the name of a flag in a string, also after a computed "no-". */
const FLAG = /["`]--(?:no-|\$\{[^}]*\})?([a-z][a-z\d-]+)/g;

test("this Node has exactly the flags that are not listed as removed", () => {
  const used = new Set(
    [...readFileSync(MODULE, "utf8").matchAll(FLAG)].map(([, name = ""]) => name),
  );
  expect(used).toContain("turbofan");

  const options = execFileSync(process.execPath, ["--v8-options"], { encoding: "utf8" });
  const isKnown = (name: string): boolean =>
    options.includes(`\n  --${name} `) || process.allowedNodeEnvironmentFlags.has(`--${name}`);
  const removed = Object.entries(REMOVED_FLAGS)
    .filter(([, major]) => major <= Number.parseInt(process.versions.v8))
    .map(([name]) => name);
  expect(
    [...used].filter((name) => !isKnown(name)).toSorted(),
    `the flags that Node ${process.version} lacks`,
  ).toEqual(removed.toSorted());
});

test.for([
  { v8: "12.4", flags: "" },
  { v8: "13.6", flags: "scavenger semi invocation minimum no-maglev no-maglev" },
  { v8: "14.6", flags: "semi invocation minimum no-maglev no-maglev" },
])("V8 $v8 gets the flags that it has", { tags: "ci" }, ({ v8, flags }) => {
  const program = `
    Object.defineProperty(process.versions, "v8", { value: "${v8}" });
    require("node:v8").setFlagsFromString = console.log;
    require(process.argv[1]).tuneV8(["forward"]);
  `;
  const { status, stdout } = spawnSync(process.execPath, ["-e", program, MODULE]);
  const firstWords = String(stdout).match(/(?<=^--)(no-)?[a-z]+/gm) ?? [];
  expect([status, firstWords.join(" ")]).toEqual([0, flags]);
});
