/** Requests that a client agent receives before its first join has ended. */
import { expect, test } from "vitest";
import { simWorld } from "../../../src/agent/simulation/world.testkit.ts";

const SERVER = "10.0.0.1";
const NO_SERVERS = "500 No known Consul servers";

/**
 * Starts a server with a key, and a client whose join has not started: only `joinConfigured` joins
 * `start_join`.
 */
async function setup(hcl: string) {
  const world = simWorld("first join");
  const server = await world.startAlone("s", { flags: ["-dev"] });
  await server.put("/v1/kv/a", "v");
  const client = await world.startAlone("c", { hcl });
  const { clock } = world;
  const startedAt = clock.now();
  const response = client
    .send({ path: "/v1/kv/a?raw" })
    .then(({ status, body }) => ({ text: `${status} ${body}`, waitedMs: clock.now() - startedAt }));
  return {
    clock,
    response,
    join: () => client.agent.joinConfigured("lan"),
    [Symbol.asyncDispose]: world[Symbol.asyncDispose],
  };
}

test("a request waits until the join finds a server", async () => {
  await using agents = await setup(`start_join = ["${SERVER}"]`);
  await agents.clock.run(1000);
  await agents.clock.until(agents.join());
  const { text, waitedMs } = await agents.clock.until(agents.response);
  expect(text).toBe("200 v");
  expect(waitedMs).toBeLessThan(1100);
});

test.each([
  ["the first attempt has failed", 'retry_join = ["10.0.0.9"]', 0],
  ["no address is configured", "", 0],
  ["rpc_hold_timeout has passed", `start_join = ["${SERVER}"]`, 7000],
])("a request fails when %s", async (_, hcl, expectedMs) => {
  await using agents = await setup(hcl);
  const { text, waitedMs } = await agents.clock.until(agents.response);
  expect(text).toBe(NO_SERVERS);
  expect(waitedMs).toBeCloseTo(expectedMs, -2);
});
