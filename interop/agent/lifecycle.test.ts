/** Checks that a stopped agent leaves no open socket, active timer or child process. */
import { expect, test } from "vitest";
import { startAgentAt, eventually, http } from "../harness/testkit.ts";

const ADDRESS = "127.0.0.61";
const ROUNDS = 50;

const countResources = (): Record<string, number> => {
  const counts: Record<string, number> = {};
  for (const name of process.getActiveResourcesInfo()) counts[name] = (counts[name] ?? 0) + 1;
  return counts;
};

/** Waits until the sockets of the first agent are gone: Node removes closed handles in a later iteration of the event loop. */
const waitForBaseline = (): Promise<Record<string, number>> =>
  eventually(
    "only pipes and timers are left",
    async () => countResources(),
    (now) => Object.keys(now).every((name) => name === "PipeWrap" || name === "Timeout"),
    5000,
  );

test(`releases all handles of an agent that is started and stopped ${ROUNDS} times`, async () => {
  await using first = await startAgentAt(ADDRESS);
  await first[Symbol.asyncDispose]();
  const before = await waitForBaseline();
  for (let round = 0; round < ROUNDS; round++) {
    const agent = await startAgentAt(ADDRESS, ["-enable-script-checks"]);
    const body = JSON.stringify({
      Name: "web",
      Checks: [
        { HTTP: `http://${ADDRESS}:8500/v1/status/leader`, Interval: "1s" },
        { Args: ["sleep", "5"], Interval: "1s" },
        { TTL: "30s" },
      ],
    });
    const registered = await http(ADDRESS, "/v1/agent/service/register", { method: "PUT", body });
    expect(registered.status).toBe(200);
    // A blocking query that still waits when the agent stops.
    const blockingQuery = http(ADDRESS, "/v1/kv/never?index=1&wait=60s").catch(() => undefined);
    await http(ADDRESS, "/v1/session/create", { method: "PUT", body: '{"TTL":"10s"}' });
    await agent[Symbol.asyncDispose]();
    await blockingQuery;
  }
  await eventually(
    "no more resources than before",
    async () => countResources(),
    (now) => Object.entries(now).every(([name, count]) => count <= (before[name] ?? 0)),
    5000,
  );
}, 120_000);
