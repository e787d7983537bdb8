/**
 * Replays the transcripts in testdata/: with the recorded responses, each command sends the same requests, prints the same
 * output and exits with the same code as Consul's.
 */
import { readFileSync, readdirSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { runScripted } from "./testkit.ts";
import {
  expectedOutcome,
  parseTranscript,
  listInvocations,
  withoutUsageTexts,
} from "./transcript.ts";

/** Clients encode the fields of config entries in different orders. */
const comparable = (request: string, body: string): unknown =>
  request.startsWith("PUT /v1/config") ? JSON.parse(body) : body;

const folder = new URL("testdata/", import.meta.url);
const transcripts = readdirSync(folder).filter((name) => name.endsWith(".txt"));

describe.each(transcripts)("%s", (name) => {
  const steps = parseTranscript(readFileSync(new URL(name, folder), "utf8"));
  test.each(listInvocations(steps))("$command", async (run) => {
    const { args, env, files, stdin, exchanges } = run;
    const actual = await runScripted({ args, env, files, stdin, responses: exchanges });
    expect({
      requests: actual.requests.map(({ request, body }) => ({
        request,
        body: comparable(request, body),
      })),
      exitCode: actual.exitCode,
      stdout: withoutUsageTexts(actual.stdout),
      stderr: withoutUsageTexts(actual.stderr),
    }).toEqual({
      requests: exchanges.map(({ request, requestBody }) => ({
        request,
        body: comparable(request, requestBody),
      })),
      ...expectedOutcome(run),
    });
  });
});
