/**
 * The agent stops probing the port of an app with a check command, and still notices its end.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { accessorOf, startOrdersCluster, type OrdersCluster } from "./orders-cluster.ts";

type Checks = Record<string, { Status: string }>;

function startDatabase(cluster: OrdersCluster, command = () => 0) {
  cluster.clients[0]!.platform.processes.register("/bin/sh", command);
  return cluster.start({ flags: ["-check=", "-check-command=ping", "-timeout=30s"] });
}

test("a healthy app gets no more probes, and leaves lookups if its wrapper is killed", async () => {
  await using cluster = await startOrdersCluster();
  const wrapper = startDatabase(cluster);
  await cluster.clock.run(30_000);
  expect(await cluster.passingPorts()).toEqual([8001]);
  expect(wrapper.apps[0]?.connectionCount).toBeLessThan(3);

  wrapper.kill();
  await cluster.clock.run(1500);
  expect(await cluster.passingPorts()).toEqual([]);
});

test("the app stays in lookups after its token is deleted, also after a restart", async () => {
  await using cluster = await startOrdersCluster();
  const wrapper = startDatabase(cluster);
  await cluster.clock.run(5000);
  await cluster.request("DELETE", `acl/token/${accessorOf(1)}`);
  await cluster.clock.run(120_000);
  expect(await cluster.passingPorts()).toEqual([8001]);

  wrapper.signal("SIGTERM");
  await cluster.waitFor(() => !wrapper.isRunning);
  cluster.restart(wrapper);
  await cluster.clock.run(60_000);
  expect(await cluster.passingPorts()).toEqual([8001]);
});

test("a failing check command takes the app out of lookups, also without a token", async () => {
  await using cluster = await startOrdersCluster();
  let exitCode = 0;
  startDatabase(cluster, () => exitCode);
  await cluster.clock.run(5000);
  await cluster.request("DELETE", `acl/token/${accessorOf(1)}`);
  await cluster.clock.run(5000);
  const probeStatus = async () => {
    const checks = JSON.parse(await cluster.requestClient("GET", "agent/checks")) as Checks;
    return checks["orders-8001:run:probe"]?.Status;
  };

  exitCode = 1;
  await cluster.clock.run(3000);
  expect(await probeStatus()).toBe("critical");
  exitCode = 0;
  await cluster.clock.run(3000);
  expect([await probeStatus(), await cluster.passingPorts()]).toEqual(["passing", [8001]]);

  exitCode = 1;
  await cluster.clock.run(20_000);
  expect(await cluster.passingPorts()).toEqual([]);
});

test("an agent that can't reach the wrapper keeps probing the app, without a gap", async () => {
  await using cluster = await startOrdersCluster();
  using _otherNamespace = cluster.world.network.silence("127.0.0.1");
  const wrapper = startDatabase(cluster);

  let listed = "";
  for (let sample = 0; sample < 100; sample += 1) {
    await cluster.clock.run(200);
    listed += (await cluster.passingPorts()).length;
  }
  expect(listed).toMatch(/^0+1+$/);
  expect(wrapper.apps[0]?.connectionCount).toBeGreaterThan(5);
});
