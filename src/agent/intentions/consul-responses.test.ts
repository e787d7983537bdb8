import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { startTestAgent } from "../testkit.ts";
import { replayTranscript } from "./testkit.ts";

test("responds to reads and writes of intentions as Consul 1.16.4 did", async () => {
  await using agent = await startTestAgent("");
  const recorded = readFileSync(new URL("testdata/consul-1.16.txt", import.meta.url), "utf8");
  expect(await replayTranscript(recorded, (request) => agent.send(request))).toBe(recorded);
});
