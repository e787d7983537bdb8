/**
 * `rollcall run -upstream` in virtual time.
 *
 * @module-tag ci
 */
import { expect, test, vi } from "vitest";
import { startTestAgent } from "../../agent/testkit.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { ask, askOn, connect, LOCAL_PORT, startApp } from "../forward/testkit.ts";
import { SimWrapper } from "./testkit.ts";

const HOST = "127.0.0.1";
const startWrapper = (machine: SimPlatform, ...flags: readonly string[]) =>
  new SimWrapper({ machine, host: HOST, port: 0, flags: ["-upstream=db:9191", ...flags] });

async function startDatabase() {
  const agent = await startTestAgent('service { name = "db" port = 5432 }');
  await startApp(agent.platform, "db", HOST, 5432);
  await agent.platform.clock.run(5000);
  return agent;
}

test("keeps the port open until the app has ended", async () => {
  await using agent = await startDatabase();
  const { platform } = agent;
  const wrapper = startWrapper(platform);
  wrapper.interpret = () => "stubborn";
  await platform.clock.run(3000);
  expect(wrapper.log).toContain("rollcall: Forwarding 127.0.0.1:9191 to db (1 healthy instance)\n");

  wrapper.signal("SIGTERM");
  await platform.clock.run(20_000);
  const open = await connect(platform);
  expect([wrapper.apps[0]?.signals.length, await askOn(platform, open)]).toEqual([1, "db"]);

  // A connection that stays open delays the exit by one second.
  wrapper.apps[0]?.exit({ kind: "exit", code: 0 });
  await platform.clock.run(1100);
  expect([wrapper.exitCode, await askOn(platform, open)]).toEqual([0, "closed"]);
  await expect(connect(platform)).rejects.toThrow("connection refused");
});

test("publishes that the instances cannot be saved, until they can", async () => {
  await using agent = await startDatabase();
  const { platform } = agent;
  const wrapper = startWrapper(platform);
  await platform.clock.run(20_000);
  const readServices = async (): Promise<string> => {
    await platform.clock.run(10_000);
    return (await agent.call("GET /v1/agent/services")).body;
  };

  const { disk } = platform;
  const replace = disk.replace.bind(disk);
  const full = vi
    .spyOn(disk, "replace")
    .mockImplementation((path, ...rest) =>
      path.includes("/upstreams/") ? Promise.reject(new Error("no space")) : replace(path, ...rest),
    );
  await agent.call("PUT /v1/agent/service/register", { ID: "db-2", Name: "db", Port: 5433 });
  expect(await readServices()).toContain('"run-unsaved": "no space"');
  full.mockRestore();
  expect(await readServices()).not.toContain("run-unsaved");
  wrapper.kill();
});

test("starts the app without the agent, and forwards to the saved instances", async () => {
  await using agent = await startDatabase();
  const { platform } = agent;
  const first = startWrapper(platform);
  await platform.clock.run(3000);
  first.kill();
  await platform.clock.until(agent.stop());

  const second = startWrapper(platform);
  await platform.clock.run(100);
  expect([second.apps.length, await ask(platform)]).toEqual([1, "db"]);
  expect(second.log).toContain(
    "rollcall: Warning: Using the saved instances until the agent answers (upstream: db)\n",
  );
  second.kill();
});

test.each([
  ["-upstream=db:9191", "bind: address already in use"],
  ["-upstream=db", 'invalid upstream "db"'],
])("does not start the app if it cannot open %s", async (flag, text) => {
  const platform = simPlatform({ seed: "upstream" });
  await startApp(platform, "other", HOST, LOCAL_PORT);
  const wrapper = startWrapper(platform, flag);
  await platform.clock.run(3000);
  expect([wrapper.exitCode, wrapper.apps]).toEqual([1, []]);
  expect(wrapper.log).toContain(text);
});
