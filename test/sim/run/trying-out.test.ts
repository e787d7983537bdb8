/**
 * Trying `rollcall run` on a developer's machine holds up nobody else.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { PREFIX, startOrders, startOrdersCluster } from "./orders-cluster.ts";

test.each([
  ["is stopped", ["sick"], 2],
  ["crashes", ["crash"], 2],
  ["crashes, and is then stopped", ["crash", "sick"], 2],
  ["is stopped beside a single one", ["sick"], 1],
  ["crashes beside a single one", ["crash"], 1],
])("a new instance that %s before it is healthy delays no rollout", async (_, modes, count) => {
  await using cluster = await startOrders(count);
  for (const mode of modes) {
    const wrapper = cluster.start({ port: 9000 });
    wrapper.interpret = () => mode;
    await cluster.clock.run(5000);
    wrapper.signal("SIGTERM");
    await cluster.waitFor(() => !wrapper.isRunning);
  }

  await cluster.set("mode", "v2");
  await cluster.clock.run(20_000);
  expect((await cluster.rollout()).state).toBe("applied");
});

test("with -no-register, the app follows its settings and leaves no trace", async () => {
  await using cluster = await startOrdersCluster();
  const wrapper = cluster.start({ flags: ["-no-register", "-name=", `-config=${PREFIX}`] });
  await cluster.clock.run(1000);
  for (const mode of ["skipped", "v2"]) await cluster.set("mode", mode);
  await cluster.clock.run(3000);
  await cluster.request("DELETE", `kv/${PREFIX}mode`);
  await cluster.clock.run(3000);
  expect([wrapper.modes, wrapper.servedMode]).toEqual([["v1", "v2"], "v2"]);
  expect(await cluster.requestClient("GET", "agent/services")).toBe("{}");

  wrapper.apps[1]?.exit({ kind: "exit", code: 37 });
  await cluster.clock.run(100);
  const saved = await cluster.clock.until(wrapper.options.machine.disk.list("/state"));
  expect([wrapper.exitCode, await cluster.instances(), saved]).toEqual([37, [], undefined]);
});

test("with -no-register, replaced settings don't stay on the disk", async () => {
  await using cluster = await startOrdersCluster();
  const flags = ["-no-register", `-config=${PREFIX}`, "-config-dir=/settings"];
  const wrapper = cluster.start({ flags });
  for (const mode of ["v2", "v3"]) {
    await cluster.clock.run(3000);
    await cluster.set("mode", mode);
  }
  await cluster.clock.run(3000);

  const stored = wrapper.options.machine.disk.list("/settings/..rollcall-run");
  expect([wrapper.apps.length, await cluster.clock.until(stored)]).toEqual([3, []]);
});

test("with -no-register, a stop needs no drain", async () => {
  await using cluster = await startOrdersCluster();
  const wrapper = cluster.start({ flags: ["-no-register"] });
  await cluster.clock.run(1000);
  wrapper.signal("SIGINT");
  await cluster.clock.run(10);
  expect([wrapper.apps[0]?.signals, wrapper.exitCode]).toEqual([["SIGTERM to tree"], 0]);
});

test("the wrapper says that its agent is on another machine", async () => {
  await using cluster = await startOrdersCluster();
  // The app listens only on this machine's loopback address, so no probe reaches it.
  const flags = ["-check=", `-http-addr=${cluster.servers[0]?.host}:8500`];
  const wrapper = cluster.start({ host: "127.0.0.1", flags });
  await cluster.clock.run(10_000);
  expect(wrapper.log).toMatch(/^rollcall: Warning: the agent at 10.0.0.1 is on another machine/);
  expect(wrapper.log).not.toContain("all interfaces");
  expect((await cluster.processCheck())?.Output).toContain("not an address of the app's machine");
});
