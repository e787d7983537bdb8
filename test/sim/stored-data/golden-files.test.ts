/**
 * Opens every golden file with today's code.
 *
 * @module-tag ci
 */
import { matchesGlob } from "node:path";
import { expect, test } from "vitest";
import { DISK_WRITERS } from "./disk-writers.ts";
import { listGoldenFiles, readGoldenFile, type Step } from "./golden-file.ts";
import { Replay } from "./replay.ts";

/**
 * The only warnings that are allowed. They concern settings, agents that don't run yet, and
 * requests that must fail. None of them may concern a stored file.
 */
const UNRELATED_WARNINGS: readonly RegExp[] = [
  /bootstrap = true|BootstrapExpect is set to 1/,
  /DNS responses will contain no services/,
  /connection refused|No known Consul servers|Failed to re-join any previously known node/,
  /heartbeat timeout reached/,
  /Server 'old' runs Consul [\d.]+, but this version of Rollcall needs/,
  /Answering from the agent cache/,
  // A server refuses the certificates of its own CA until it has applied its log.
  /TLS handshake failed on the RPC port|before its first reply|RPC failed to server: .*EOF/,
  /agent\.http: Request error/,
  // The simulated process has this ID, and its apps end at once.
  /as PID 1|the app ended as soon as it started/,
];

/** The warning that shows that a golden file was understood. */
const REQUIRED_WARNINGS: Readonly<Record<string, RegExp>> = {
  "3.0.0/damaged-server": /this server is damaged.*the log is corrupt from entry \d+ on/,
  "3.0.0/apps": /using the saved settings/,
};

/**
 * 3.0.0 rolled back after any crash on probation, so its app also printed the earlier settings.
 * run-state.test.ts shows that they are still read.
 */
const withoutRollback = (step: Step): Step =>
  step.kind === "command" && step.args.includes("printenv") && step.stdout !== undefined
    ? { ...step, stdout: step.stdout.replace(/\n1\n.*/s, "\n") }
    : step;

/** The JSON document of `secure export` may gain fields at its end. */
const withOpenEnd = (step: Step): Step =>
  step.kind === "command" && step.args.includes("export") && step.stdout !== undefined
    ? { ...step, stdout: step.stdout.replace(/\}\n$/, "") }
    : step;

/** 3.0.0 recreated a revoked token without its name. */
const withRecreatedName = (step: Step): Step =>
  step.kind === "command" && step.args.at(-1) === "-recreate"
    ? { ...step, args: [...step.args, "app-1"] }
    : step;

const isOfKind = (path: string, pattern: string): boolean => matchesGlob(path, `**/${pattern}`);

test.each(listGoldenFiles())("the files of %s open whole, and without a warning", async (name) => {
  const golden = readGoldenFile(name);
  await using replay = new Replay({
    ...golden,
    steps: golden.steps.map(withoutRollback).map(withOpenEnd).map(withRecreatedName),
  });
  await replay.run();

  const required = REQUIRED_WARNINGS[name];
  const allowed = [...UNRELATED_WARNINGS, ...(required === undefined ? [] : [required])];
  const warnings = replay.warnings.filter((line) => !allowed.some((one) => one.test(line)));
  expect(warnings, "warnings").toEqual([]);
  if (required !== undefined) expect(replay.warnings.join("\n")).toMatch(required);

  // A file that is no longer found under its name would be ignored silently.
  const read = Object.keys(golden.files).filter((path) => replay.readPaths.has(path));
  const unread = DISK_WRITERS.filter((writer) => writer.golden === name)
    .flatMap(({ patterns }) => patterns)
    .filter((pattern) => !read.some((path) => isOfKind(path, pattern)));
  expect(unread, "kinds of files that this golden file lacks, or that were not read").toEqual([]);

  const patterns = DISK_WRITERS.flatMap((writer) => writer.patterns);
  const unknown = replay.paths.filter(
    (path) => !(path in golden.files) && !patterns.some((pattern) => isOfKind(path, pattern)),
  );
  expect(unknown, "new files that disk-writers.ts doesn't name").toEqual([]);
});
