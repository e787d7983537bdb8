/**
 * Runs the commands of the transcripts in src/cli/testdata in three ways: `consul` with a Consul agent, `rollcall` with a
 * Consul agent, and `consul` with a Rollcall agent. The output must be as recorded, except for numbers and IDs.
 *
 *     UPDATE=1 npx vitest run interop/cli-compatibility.test.ts
 *
 * records the transcripts again. Review the diff as you would code.
 */
import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import {
  agentFlagsOf,
  expectedOutcome,
  parseTranscript,
  printTranscript,
  type Outcome,
} from "../src/cli/transcript.ts";
import { startConsulCli, replayTranscript, startRollcallCli } from "./cli-runner.ts";

const folder = new URL("../src/cli/testdata/", import.meta.url);
const transcripts = readdirSync(folder).filter((name) => name.endsWith(".txt"));
const UPDATE = process.env["UPDATE"] === "1";
const LIMIT_MS = 90_000;

/** The agent's address in transcripts. */
const RECORDED = "127.0.0.66";
const CONSUL_AGENT = "127.0.0.94";
const ROLLCALL_AGENT = "127.0.0.95";

/** Commands whose output differs with a Rollcall agent, with the reason. The test fails if an entry no longer differs. */
const KNOWN_DIFFERENCES: Readonly<Record<string, string>> = {
  info: "the agents have different internal statistics",
  "info x": "as for info",
  "acl auth-method create -name=m1 -type=nope": "the error lists the type oidc, too",
  "acl token read -id=22222222-aaaa-aaaa-aaaa-000000000001 -self":
    "Consul sends the secret of the agent's default token to requests without a token",
};
/** Transcripts that Rollcall agents cannot replay, with the reason. */
const ONLY_CONSUL_AGENTS: Readonly<Record<string, string>> = {
  "acl-legacy.txt": "legacy tokens cannot be created",
  "acl-login.txt": "logins are not supported yet",
};

const readTranscript = (name: string) =>
  parseTranscript(readFileSync(new URL(name, folder), "utf8"));

function mask(text: string): string {
  return text
    .replace(
      /(?<=Permission denied): (token with AccessorID .*|anonymous token) lacks permission '[^']*'( on "[^"]*")?(\. The anonymous[^.]*\.)?/g,
      "",
    )
    .replace(/\b[0-9a-f]{64}\b|[A-Za-z0-9+/]{43}=/g, "<hash>")
    .replace(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, "<id>")
    .replace(/\w+day, \d+-\w+-\d+/g, "<date>")
    .replace(/\d+(\.\d+)*/g, "#")
    .replace(/ +/g, " ");
}
/** Sorts the output of `maint`: Go iterates over a map, in random order. */
function sortMaintenance(text: string): string {
  return /^(Node|Service):\n/.test(text)
    ? text.trimEnd().split("\n\n").toSorted().join("\n\n")
    : text;
}
/** Sorts the query parameters: the order of several `node-meta` is random. */
function maskRequest(request: string): string {
  return mask(request).replace(/\?(\S*)/, (_, query: string) => {
    return `?${query.split("&").toSorted().join("&")}`;
  });
}
function maskOutcome({ exitCode, stdout, stderr }: Outcome): Outcome {
  return { exitCode, stdout: sortMaintenance(mask(stdout)), stderr: mask(stderr) };
}

describe.each(transcripts)("%s", (name) => {
  test("consul with a Consul agent", { timeout: LIMIT_MS }, async () => {
    const steps = readTranscript(name);
    await using runner = await startConsulCli(RECORDED, "consul", {
      records: true,
      agentFlags: agentFlagsOf(steps),
    });
    await replayTranscript(steps, runner, (step, { exchanges, ...outcome }) => {
      if (!UPDATE) {
        expect.soft(maskOutcome(outcome), step.command).toEqual(maskOutcome(step.outcome));
        const sent = exchanges.map(({ request }) => maskRequest(request));
        const recorded = step.exchanges.map(({ request }) => maskRequest(request));
        expect.soft(sent, step.command).toEqual(recorded);
      }
      step.outcome = outcome;
      step.exchanges = exchanges;
    });
    if (UPDATE) writeFileSync(new URL(name, folder), printTranscript(steps));
  });

  test("rollcall with a Consul agent", { timeout: LIMIT_MS }, async () => {
    const steps = readTranscript(name);
    await using runner = await startRollcallCli(CONSUL_AGENT, "consul", agentFlagsOf(steps));
    await replayTranscript(steps, runner, (step, outcome) => {
      expect.soft(maskOutcome(outcome), step.command).toEqual(maskOutcome(expectedOutcome(step)));
    });
  });

  const isReplayed = ONLY_CONSUL_AGENTS[name] === undefined;
  test.runIf(isReplayed)("consul with a Rollcall agent", { timeout: LIMIT_MS }, async () => {
    const steps = readTranscript(name);
    const agentFlags = agentFlagsOf(steps);
    await using runner = await startConsulCli(ROLLCALL_AGENT, "rollcall", { agentFlags });
    await replayTranscript(steps, runner, (step, outcome) => {
      const actual = maskOutcome(outcome);
      const difference = KNOWN_DIFFERENCES[step.command];
      if (difference === undefined) {
        expect.soft(actual, step.command).toEqual(maskOutcome(step.outcome));
      } else {
        expect
          .soft(actual, `${step.command}: ${difference}`)
          .not.toEqual(maskOutcome(step.outcome));
      }
    });
  });
});
