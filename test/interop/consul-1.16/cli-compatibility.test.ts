/**
 * Compares every command and flag of Consul 1.16.4 with Rollcall's. The transcripts in
 * src/cli/testdata have Consul's output and exit codes. Rollcall's commands with a Rollcall agent
 * must give the same, except for scripts/codegen/consul-differences.ts. With `CONSUL_1_16`, the
 * commands of each program also run with the agent of the other.
 *
 *     RECORD=1 npx vitest run test/interop/consul-1.16/cli-compatibility.test.ts -t recording
 *
 * records the transcripts again. Review the diff as you would code.
 *
 * @module-tag ci
 */
import { readFileSync, writeFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { listInvocations, printTranscript } from "../../../src/cli/transcript.testkit.ts";
import { CLI_DIFFERENCES, describeDifference } from "./cli-differences.ts";
import {
  readTranscript,
  replayTranscript,
  TRANSCRIPT_FOLDER,
  TRANSCRIPTS,
  type Replayed,
} from "./cli-runner.ts";
import { PROGRAMS, run, TEST_TIMEOUT_MS } from "../harness/index.ts";

const CONSUL = PROGRAMS["consul-1.16"];
const RECORD = process.env["RECORD"] === "1";

/** The entries of the list that a comparison has needed. */
const needed = new Set<RegExp>();

const findDifferences = (results: readonly Replayed[]): string =>
  results
    .map(({ step, outcome }) => describeDifference(step.command, [step.outcome, outcome], needed))
    .join("");

/** The flags of each command, also those that Consul's help omits. */
const FLAGS = new Map(
  readFileSync("src/cli/flag-effects/testdata/consul-1.16-flags.txt", "utf8")
    .split("\n")
    .filter((line) => /^(?!environment)\w/.test(line))
    .map((line) => {
      const [command = "", names = ""] = line.split(":");
      return [command, names.split(" ").slice(1)] as const;
    }),
);

test("the transcripts have every command with every flag", () => {
  const lines = TRANSCRIPTS.flatMap((name) =>
    readTranscript(name).flatMap((step) => (step.kind === "agent" ? [`agent ${step.flags}`] : [])),
  );
  for (const name of TRANSCRIPTS) {
    lines.push(...listInvocations(readTranscript(name)).map(({ command }) => command));
  }
  const missing = [...FLAGS].flatMap(([command, names]) => {
    const own = lines.filter((line) => `${line} `.startsWith(`${command} `));
    const given = new Set(own.flatMap((line) => line.match(/(?<= -)[\w-]+/g) ?? []));
    if (own.length === 0) return [command];
    return names.filter((name) => !given.has(name)).map((name) => `${command} -${name}`);
  });
  expect(missing).toEqual([]);
});

test("the comparison does not depend on how a random ID is sorted", () => {
  const steps = readTranscript("acl-token.txt").flatMap((step) =>
    "outcome" in step && step.outcome.stdout.includes("ExpandedPolicies") ? [step] : [],
  );
  expect(steps).not.toEqual([]);
  for (const { command, outcome } of steps) {
    for (const start of ["01234567", "fedcba98"]) {
      const stdout = outcome.stdout.replace(/(?<="ID": ")\w{8}(?=-)/g, start);
      expect(describeDifference(command, [outcome, { ...outcome, stdout }])).toBe("");
    }
  }
});

test("Rollcall's commands with its agent differ only as listed", async () => {
  let differences = "";
  for (const name of TRANSCRIPTS) {
    const programs = { commands: "rollcall", agent: "rollcall" };
    differences += findDifferences(await replayTranscript(readTranscript(name), programs));
  }
  expect(differences, differences).toBe("");
  expect(CLI_DIFFERENCES.filter((entry) => !needed.has(entry))).toEqual([]);
});

/** Each command of Consul starts a process, and the longest transcript has hundreds of commands. */
const REPLAY_TIMEOUT_MS =
  TEST_TIMEOUT_MS + 1000 * Math.max(...TRANSCRIPTS.map((name) => readTranscript(name).length));

describe("with Consul 1.16", { tags: ["consul-1_16"], timeout: REPLAY_TIMEOUT_MS }, () => {
  /** Returns `command` and `command -flag` for all commands in the help of a group. */
  async function listHelp(words: readonly string[]): Promise<string[]> {
    const { stdout, stderr } = await run([CONSUL, ...words, "-help"]);
    const [usage = "", below] = (stdout + stderr).split(
      /^(?:Subcommands|Available commands are):$/m,
    );
    const flags = (usage.match(/(?<=^ {2})-[\w-]+/gm) ?? []).map((flag) => [...words, flag]);
    const found = [...(below === undefined ? [words] : []), ...flags].map((all) => all.join(" "));
    for (const name of below?.match(/(?<=^ {4})\S+/gm) ?? []) {
      found.push(...(await listHelp([...words, name])));
    }
    return found;
  }

  test("the list of commands and flags has all that its help names", async () => {
    const listed = [...FLAGS].flatMap(([command, names]) => [
      command,
      ...names.map((name) => `${command} -${name}`),
    ]);
    const found = await listHelp([]);
    expect(found).toContain("acl token create -local");
    expect(found.filter((title) => !listed.includes(title))).toEqual([]);
  });

  test.each(TRANSCRIPTS)("the recording %s is true", async (name) => {
    const steps = readTranscript(name);
    const results = await replayTranscript(steps, { commands: CONSUL, agent: CONSUL });
    if (RECORD) {
      for (const { step, ...result } of results) Object.assign(step, result);
      writeFileSync(new URL(name, TRANSCRIPT_FOLDER), printTranscript(steps));
    }
    expect(findDifferences(results)).toBe("");
  });

  test.each(TRANSCRIPTS)("its commands work with a Rollcall agent: %s", async (name) => {
    const programs = { commands: CONSUL, agent: "rollcall" };
    expect(findDifferences(await replayTranscript(readTranscript(name), programs))).toBe("");
  });

  test.each(TRANSCRIPTS)("its agent works with Rollcall's commands: %s", async (name) => {
    const programs = { commands: "rollcall", agent: CONSUL };
    expect(findDifferences(await replayTranscript(readTranscript(name), programs))).toBe("");
  });
});
