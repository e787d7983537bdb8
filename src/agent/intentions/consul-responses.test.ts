import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { startTestAgent } from "../testkit.ts";
import { replayTranscript, TRANSCRIPT } from "./testkit.ts";

test("responds to reads and writes of intentions as Consul 1.16.4 did", async () => {
  await using agent = await startTestAgent("");
  const transcript = await replayTranscript((request) => agent.send(request));
  expect(transcript).toBe(readFileSync(TRANSCRIPT, "utf8"));
});
