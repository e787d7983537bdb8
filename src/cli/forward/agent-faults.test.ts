/**
 * `rollcall forward` in a simulated cluster whose agents stop, leave and restart.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { ask, startApp, startForward } from "./testkit.ts";
import { exchangeBytes } from "../../http/testkit.ts";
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
  return { ...cluster, clock, app, database, caller, start, callFor };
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

test.each([
  ["at once", 0, ""],
  ["at once with -prune", 0, "?prune=1"],
  ["after its failure with -prune", 30_000, "?prune=1"],
  ["after its failure", 30_000, ""],
])("drops an instance whose killed agent is forced to leave %s", async (_, afterMs, query) => {
  await using cluster = await setUp();
  const { clock, database, caller, callFor } = cluster;
  await using _forward = await cluster.start();
  await clock.until(database.stop());
  await clock.run(afterMs);
  expect(await callFor(1)).toEqual(["db"]);

  await caller.json(`PUT /v1/agent/force-leave/c1${query}`);
  await clock.run(afterMs === 0 ? 20_000 : 2000);
  expect(await callFor(1)).toEqual(["closed"]);
  expect(await caller.json("GET /v1/catalog/node/c1")).toBeNull();
});

test("drops an instance that is pruned at once, after the caller's agent has restarted", async () => {
  await using cluster = await setUp();
  const { clock, database, callFor } = cluster;
  await using _forward = await cluster.start();
  await clock.until(cluster.caller.stop());
  await clock.run(2000);
  const caller = await cluster.restart(cluster.caller);
  void caller.agent.joinConfigured("lan");
  await clock.run(10_000);

  await clock.until(database.stop());
  await caller.json("PUT /v1/agent/force-leave/c1?prune=1");
  await clock.run(20_000);
  expect(await callFor(1)).toEqual(["closed"]);
});

test("keeps an instance whose agent has left, after the caller's agent has restarted", async () => {
  await using cluster = await setUp();
  const { clock, database, caller, callFor } = cluster;
  await using _forward = await cluster.start();
  await clock.until(database.agent.leave());
  await clock.until(database.stop());
  await clock.run(5000);
  void (await cluster.restart(caller)).agent.joinConfigured("lan");
  expect(await callFor(40)).toEqual(["db"]);
});

test("no call fails if the servers restore a backup from before the instance", async () => {
  await using cluster = await setUp();
  const { clock, database, caller, callFor } = cluster;
  const register = async (path: string, json?: object) => {
    await database.json(`PUT /v1/agent/service/${path}`, json);
    await clock.run(3000);
  };
  await register("deregister/db");
  const exchange = (request: string, body = "") =>
    exchangeBytes(caller.platform.network, caller.host, request, body);
  const backup = await clock.until(exchange("GET /v1/snapshot"));
  await register("register", { Name: "db", Port: 5432 });
  await using forward = await cluster.start();

  const restoring = exchange("PUT /v1/snapshot", backup.body);
  expect(await callFor(10)).toEqual(["db"]);
  expect([(await restoring).status, forward.count("healthy last")]).toEqual([200, 1]);
});
