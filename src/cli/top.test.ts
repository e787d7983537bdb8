import { expect, test } from "vitest";
import { NO_CALLS } from "../model/index.ts";
import { runScripted } from "./testkit.ts";

const run = (args: string, top: object) =>
  runScripted({ args: args.split(" "), responses: [{ status: 200, body: JSON.stringify(top) }] });

test("prints rates, the missing servers and the possible error", async () => {
  const counts = { Calls: 4500, Blocking: 1, Bytes: 900_000, Errors: 0 };
  const { stdout, requests } = await run("top", {
    DurationMs: 5000,
    Rows: [{ Name: "10.0.0.12", Description: "app-12\u001b[2J", ...counts }],
    Total: { ...counts, Calls: 5000 },
    BetweenServers: { ...NO_CALLS, Calls: 10 },
    MaxMissedCalls: 2,
    Agents: ["s1", "s2"],
    Missing: { s3: "it runs Consul" },
  });
  expect(requests).toMatchObject([{ request: "GET /v1/operator/top?by=source" }]);
  expect(stdout).toBe(`Source           Calls/s  Blocking/s  Bytes/s  Errors/s  Description
10.0.0.12        900      0.2         180000   0         app-12\\u001b[2J
Total            1000     0.2         180000   0
Between servers  2.0      0           0        0

Recorded for 5.0s on s1, s2
Missing: s3: it runs Consul
Each row may undercount by up to 0.4 calls/s. The total is exact.
`);
});

test("records one agent with -agent", async () => {
  const args = "top -agent -by=token -source=10.0.0.1 -duration=1.5s";
  const { requests } = await run(args, { DurationMs: 1500 });
  expect(requests).toMatchObject([
    { request: "GET /v1/agent/top?by=token&duration=1500ms&source=10.0.0.1" },
  ]);
});
