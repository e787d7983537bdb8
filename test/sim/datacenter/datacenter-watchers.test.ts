// A watcher reports a server that refuses a stale query after it has answered one, but not a server
// that has restarted.
import { expect, test } from "vitest";
import { simPlatform, SimRandom } from "../../../src/platform/sim/index.ts";
import type { Datacenter } from "./datacenter.ts";
import { Watcher } from "./datacenter-watchers.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

/**
 * Runs a watcher whose first query is answered and whose second one is refused. Returns the
 * reported violations.
 */
async function violationsOf({ restarts }: { readonly restarts: boolean }): Promise<string[]> {
  const { clock } = simPlatform({ seed: 1 });
  const agent = { name: "s1", host: "10.0.0.1", startCount: 1 };
  const datacenter = {
    clock,
    agents: [agent],
    servers: [agent],
    sleep: (durationMs: number) => new Promise<void>((resolve) => clock.after(durationMs, resolve)),
  };
  const violations: string[] = [];
  let requestCount = 0;
  const watcher = new Watcher(
    datacenter as unknown as Datacenter,
    async () => {
      requestCount += 1;
      await datacenter.sleep(10);
      if (requestCount === 1) {
        return { status: 200, headers: [["X-Consul-Index", "5"]], body: "[]" };
      }
      if (restarts) agent.startCount += 1;
      return { status: 500, headers: [], body: "No cluster leader" };
    },
    Object.assign(new SimRandom(1), { chance: () => true }), // stale queries
    (_server: SimAgent) => 5,
    (text) => violations.push(text),
  );
  await clock.run(25);
  watcher.stop();
  expect(requestCount).toBe(2);
  return violations;
}

test("reports a server that refuses a stale query after it has answered one", async () => {
  expect(await violationsOf({ restarts: false })).toEqual([
    expect.stringMatching(/^s1 refuses .*&stale: No cluster leader$/),
  ]);
});

// A request that is sent during the restart of a server can reach the new process, which has no
// contact with a leader yet.
test("a restarted server may refuse a stale query that was sent before its start", async () => {
  expect(await violationsOf({ restarts: true })).toEqual([]);
});
