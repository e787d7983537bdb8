/**
 * `rollcall forward` in a simulated cluster whose agents stop, leave and restart.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { startAgentCluster } from "../../agent/testkit.ts";
import { ask, startApp, startForward } from "./testkit.ts";

const DATABASE = `service {
  name = "db" port = 5432
  check { tcp = "10.0.1.1:5432" interval = "10s" }
}`;

async function setUp() {
  const cluster = await startAgentCluster(3, "");
  const { clock } = cluster.world;
  await cluster.leader();
  const app = await startApp(cluster.world, "db", "10.0.1.1", 5432);
  const [database, caller] = [await cluster.addClient(DATABASE), await cluster.addClient("")];
  for (const { agent } of [database, caller]) await clock.until(agent.joinConfigured("lan"));
  await clock.run(30_000);

  const { platform } = caller;
  const start = () => startForward(platform, `-http-addr=${caller.host}:8500`, "db:9191");
  /** Calls five times a second, and returns the different answers. */
  const callFor = async (seconds: number): Promise<readonly string[]> => {
    const answers = new Set<string>();
    for (let i = 0; i < 5 * seconds; i += 1) {
      answers.add(await ask(platform));
      await clock.run(200);
    }
    return [...answers];
  };
  return { ...cluster, clock, app, database, start, callFor };
}

test.each(["crashes", "leaves"])("no call fails if the only instance's agent %s", async (fault) => {
  await using cluster = await setUp();
  const { clock, database, callFor } = cluster;
  await using forward = await cluster.start();

  if (fault === "leaves") await clock.until(database.agent.leave());
  await clock.until(Promise.resolve(database[Symbol.asyncDispose]()));
  expect(await callFor(40)).toEqual(["db"]);
  expect(forward.count("trying those that were healthy last")).toBe(1);

  const { agent } = await cluster.restart(database);
  void agent.joinConfigured("lan");
  expect(await callFor(30)).toEqual(["db"]);
  expect(forward.output.stdout).toMatch(/Forwarding to healthy instances.*\n$/);
  expect(forward.count("closing new")).toBe(0);
});

test("drops an instance whose first check after its agent's restart fails", async () => {
  await using cluster = await setUp();
  const { clock, database } = cluster;
  await using forward = await cluster.start();
  await clock.until(database.agent.leave());
  await clock.until(Promise.resolve(database[Symbol.asyncDispose]()));
  await cluster.app[Symbol.asyncDispose]();

  const { agent } = await cluster.restart(database);
  void agent.joinConfigured("lan");
  await clock.run(20_000);
  expect(forward.count("closing new")).toBe(1);
});

test("a start without a leader and without a saved list uses the last server's", async () => {
  await using cluster = await setUp();
  for (const server of cluster.agents.slice(1)) {
    await cluster.clock.until(Promise.resolve(server[Symbol.asyncDispose]()));
  }
  await cluster.clock.run(30_000);
  await using _forward = await cluster.start();
  expect(await cluster.callFor(1)).toEqual(["db"]);
});
