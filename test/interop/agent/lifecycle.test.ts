/**
 * Checks that a stopped agent leaves no open socket, active timer or child process.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { startAgentAt } from "../harness/embedded-agent.ts";
import { http, nextAddress } from "../harness/index.ts";
import { expectNoMoreResources, waitForBaseline } from "./resources.ts";

const ADDRESS = nextAddress();
const ROUNDS = 50;

test(`releases all handles of an agent that is started and stopped ${ROUNDS} times`, async () => {
  await using first = await startAgentAt(ADDRESS);
  await first[Symbol.asyncDispose]();
  const baseline = await waitForBaseline();
  for (let round = 0; round < ROUNDS; round++) {
    const agent = await startAgentAt(ADDRESS, ["-enable-script-checks"]);
    const body = JSON.stringify({
      Name: "web",
      Checks: [
        { HTTP: `http://${ADDRESS}:8500/v1/status/leader`, Interval: "1s" },
        { Args: ["sleep", "600"], Interval: "1s", Timeout: "10m" },
        { TTL: "30s" },
      ],
    });
    const registered = await http(ADDRESS, "/v1/agent/service/register", { method: "PUT", body });
    expect(registered.status).toBe(200);
    // A blocking query that still waits when the agent stops.
    const blockingQuery = http(ADDRESS, "/v1/kv/never?index=1&wait=10m").catch(() => undefined);
    await http(ADDRESS, "/v1/session/create", { method: "PUT", body: '{"TTL":"10s"}' });
    await agent[Symbol.asyncDispose]();
    await blockingQuery;
  }
  await expectNoMoreResources(baseline);
});
