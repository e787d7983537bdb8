/**
 * `rollcall forward` in a simulated cluster whose agents stop, leave and restart.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { ask, startApp, startForward } from "./testkit.ts";
import { startWorld } from "../../agent/simulation/world.testkit.ts";

const DATABASE = `service {
  name = "db" port = 5432
  check { tcp = "10.0.1.1:5432" interval = "10s" }
}`;

async function setUp() {
  const cluster = await startWorld("s1 s2 s3");
  const { clock } = cluster;
  await cluster.leader();
  const app = await startApp(cluster, "db", "10.0.1.1", 5432);
  const [database, caller] = [await cluster.startClient(DATABASE), await cluster.startClient()];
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
  await clock.until(database.stop());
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
  await clock.until(database.stop());
  await cluster.app[Symbol.asyncDispose]();

  const { agent } = await cluster.restart(database);
  void agent.joinConfigured("lan");
  await clock.run(20_000);
  expect(forward.count("closing new")).toBe(1);
});

test("a start without a leader and without a saved list uses the last server's", async () => {
  await using cluster = await setUp();
  for (const server of cluster.servers.slice(1)) {
    await cluster.clock.until(server.stop());
  }
  await cluster.clock.run(30_000);
  await using _forward = await cluster.start();
  expect(await cluster.callFor(1)).toEqual(["db"]);
});
