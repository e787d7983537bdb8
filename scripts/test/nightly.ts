/**
 * Runs the nightly suite, or some of its parts (parts.ts).
 *
 *     npm run test:nightly                    all parts, which takes hours
 *     npm run test:nightly ui docs            only these parts
 *     npm run test:nightly -- --since=v3.0.0  only the parts whose folders have changed since then
 *     npm run test:nightly -- ui -t "login"   passes the other flags on to Vitest
 *     npm run test:nightly -- --list          prints the names of the parts, instead of running them
 */
import { execFileSync } from "node:child_process";
import { listParts } from "./parts.ts";
import { downloads, npmScript, prepare, runVitest } from "./prepare.ts";

const SINCE_FLAG = "--since=";

/** Returns the files that differ from a commit, including edits that are not committed yet. */
function listChangedFiles(commit: string): string[] {
  const args = ["diff", "--name-only", "--no-renames", "-z", commit, "--"];
  return execFileSync("git", args, { encoding: "utf8", maxBuffer: Infinity }).split("\0");
}

const words = process.argv.slice(2);
const firstFlag = words.findIndex((word) => word.startsWith("-"));
const names = firstFlag === -1 ? words : words.slice(0, firstFlag);
const since = words.find((word) => word.startsWith(SINCE_FLAG));
const flags = words.slice(names.length).filter((word) => word !== since);

const allParts = listParts();
const unknown = names.find((name) => !allParts.some((part) => part.name === name));
if (unknown !== undefined) {
  console.error(`unknown part "${unknown}"; \`npm run test:nightly -- --list\` lists the parts`);
  process.exit(2);
}

const changed = since === undefined ? undefined : listChangedFiles(since.slice(SINCE_FLAG.length));
const parts = allParts
  .filter(({ name }) => names.length === 0 || names.includes(name))
  .filter(({ dependsOn }) => changed?.some(dependsOn) ?? true);
if (flags.includes("--list")) {
  for (const { name } of parts) console.log(name);
  process.exit(0);
}
if (parts.length === 0) {
  console.log("No part needs a new run, because none of their folders has changed.");
  process.exit(0);
}

const stages = parts.flatMap((part) => part.stages);
const needsPrograms = stages.some(({ kind }) => kind === "interop");

process.env["FULL_SIZE"] ??= "1";
await prepare([npmScript("build")], needsPrograms ? downloads() : []);
await runVitest("nightly", [...stages.map(({ name }) => `--project=${name}`), ...flags]);
