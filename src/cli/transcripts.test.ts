/**
 * Replays the transcripts in testdata/: with the recorded responses, each command sends the same
 * requests, prints the same output and exits with the same code as Consul's.
 */
import { readFileSync, readdirSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { runScripted } from "./testkit.ts";
import { listInvocations, parseTranscript, withoutUsageTexts } from "./transcript.testkit.ts";

/**
 * Clients encode the fields of config entries in different orders, and Consul omits more empty
 * ones.
 */
const comparable = (request: string, body: string): unknown =>
  request.startsWith("PUT /v1/config")
    ? JSON.parse(body, (_, value: unknown) => (value === "" ? undefined : value))
    : body;

const comparableOutput = (command: string, stdout: string): unknown =>
  command.startsWith("config read") && stdout !== "" ? JSON.parse(stdout) : stdout;

/** In this run, Consul removes a token's identity unasked. Rollcall needs a flag to do the same. */
const REMOVES_IDENTITY = /^acl token update \S+ -description=Changed$/;

/** In these runs, Consul ignores a part of the input. `documents.test.ts` has our results. */
const IGNORES_INPUT =
  /^(?:services (?:register (?:-(?:id|port)=\S+ web|both|nosvc)|deregister no(?:name|svc))|config write syntax|validate syn|intention create -file (?:bad|field))\.|^kv import .*"unknown"/;
/** Our additions to Consul's output: the place of a syntax error, and warnings. */
const ADDED = / \(line \d+, column \d+\)|^Warning: ignoring (?:the token|checks) .*\n/gm;

const folder = new URL("testdata/", import.meta.url);
const transcripts = readdirSync(folder)
  .map((name) => {
    const steps = parseTranscript(readFileSync(new URL(name, folder), "utf8"));
    const runs = listInvocations(steps).filter(({ isDirect }) => !isDirect);
    return { name, runs: runs.filter(({ command }) => !IGNORES_INPUT.test(command)) };
  })
  .filter(({ runs }) => runs.length > 0);

describe.each(transcripts)("$name", ({ runs }) => {
  test.each(runs)("$command", async (run) => {
    const { env, files, stdin, exchanges, outcome } = run;
    const args = REMOVES_IDENTITY.test(run.command)
      ? [...run.args, "-remove-service-identities"]
      : run.args;
    const input = { args, env, files, stdin, responses: exchanges };
    // Under its own name, the binary looks up the users of an ACL record before it deletes it.
    const isCalledAsConsul = args[0] === "acl" && args[2] === "delete" && exchanges.length > 0;
    const actual = await runScripted({ ...input, isCalledAsConsul });
    // Under its own name, the program gives advice for typos and for failed connections.
    const hasAdvice =
      /-help" for a list of|^No agent is listening|^To import a file|^The data must be a list/m.test(
        actual.stderr,
      );
    const { stderr } = hasAdvice ? await runScripted({ ...input, isCalledAsConsul: true }) : actual;
    expect({
      requests: actual.requests.map(({ request, body }) => ({
        // Consul has no check-and-set for ACL records, and ignores the parameter.
        request: request.replace(/(?<=^PUT \/v1\/acl\/.*)\?cas=\d+$/, ""),
        body: comparable(request, body),
      })),
      exitCode: actual.exitCode,
      stdout: comparableOutput(run.command, withoutUsageTexts(actual.stdout)),
      stderr: withoutUsageTexts(stderr).replaceAll(ADDED, ""),
    }).toEqual({
      requests: exchanges.map(({ request, requestBody }) => ({
        request,
        body: comparable(request, requestBody),
      })),
      exitCode: outcome.exitCode,
      stdout: comparableOutput(run.command, outcome.stdout),
      stderr: outcome.stderr,
    });
  });
});
