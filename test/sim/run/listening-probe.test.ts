/**
 * The default probe connects to an app once, and still notices when the app stops listening.
 *
 * @module-tag ci
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { httpClient } from "../harness/http-client.ts";
import { accessorOf, secretOf, startOrdersCluster, type OrdersCluster } from "./orders-cluster.ts";

type Checks = Record<string, { Status: string }>;

function startDatabase(cluster: OrdersCluster, command = () => 0) {
  cluster.clients[0]!.platform.processes.register("/bin/sh", command);
  return cluster.start({ flags: ["-check=", "-check-command=ping", "-timeout=30s"] });
}

/** Hides the app's socket from the agent, as another container or another system does. */
function hideSockets({ world }: OrdersCluster): void {
  const spy = vi.spyOn(Object.getPrototypeOf(world.network), "isListening");
  spy.mockResolvedValue(false);
  onTestFinished(() => spy.mockRestore());
}

test("a healthy app gets no more probes, and leaves lookups if its wrapper is killed", async () => {
  await using cluster = await startOrdersCluster();
  const wrapper = cluster.start({ flags: ["-check="] });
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

test("an app that closes its port leaves lookups, although its check command passes", async () => {
  await using cluster = await startOrdersCluster();
  const wrapper = startDatabase(cluster);
  await cluster.clock.run(5000);
  expect(await cluster.passingPorts()).toEqual([8001]);

  wrapper.apps[0]?.listener?.stopAccepting();
  await cluster.clock.run(1500);
  expect(await cluster.passingPorts()).toEqual([]);
});

test("a failing check command takes the app out of lookups", async () => {
  await using cluster = await startOrdersCluster();
  let exitCode = 0;
  startDatabase(cluster, () => exitCode);
  await cluster.clock.run(5000);

  for (const expected of [[], [8001]]) {
    exitCode = 1 - exitCode;
    await cluster.clock.run(2000);
    expect(await cluster.passingPorts()).toEqual(expected);
  }
});

test.each<[string, (cluster: OrdersCluster) => Promise<unknown>]>([
  ["is deleted", (cluster) => cluster.request("DELETE", `acl/token/${accessorOf(1)}`)],
  ["has lost its permission", (cluster) => cluster.revoke("service")],
])("a failing check command takes the app out of lookups if the token %s", async (_, revoke) => {
  await using cluster = await startOrdersCluster();
  let exitCode = 0;
  startDatabase(cluster, () => exitCode);
  await cluster.clock.run(5000);
  await revoke(cluster);
  await cluster.clock.run(5000);
  const status = async () => {
    const checks = JSON.parse(await cluster.requestClient("GET", "agent/checks")) as Checks;
    return checks["orders-8001:run"]?.Status;
  };

  exitCode = 1;
  await cluster.clock.run(3000);
  expect(await status()).toBe("critical");
  exitCode = 0;
  await cluster.clock.run(3000);
  expect([await status(), await cluster.passingPorts()]).toEqual(["passing", [8001]]);

  exitCode = 1;
  await cluster.clock.run(20_000);
  expect(await cluster.passingPorts()).toEqual([]);
});

test("a deleted token can update only its own process check, from the app's machine", async () => {
  await using cluster = await startOrdersCluster();
  const { host } = cluster.clients[0]!;
  startDatabase(cluster);
  await cluster.clock.run(5000);
  for (const number of [1, 2]) await cluster.request("DELETE", `acl/token/${accessorOf(number)}`);
  await cluster.clock.run(5000);

  async function send(from: string, token: string, action: string) {
    const call = { host, method: "PUT", path: `/v1/agent/check/${action}`, timeoutMs: 5000 };
    const content = { headers: { "X-Consul-Token": token }, body: '{"Status":"critical"}' };
    const sending = httpClient(cluster.world, from)({ ...call, ...content });
    return (await cluster.clock.until(sending))?.status;
  }
  expect([
    await send("10.0.9.2", secretOf(1), "update/orders-8001:run"),
    await send(host, secretOf(2), "update/orders-8001:run"),
    await send(host, "", "update/orders-8001:run"),
    await send(host, secretOf(1), "update/orders-8001:run:probe"),
    await send(host, secretOf(1), "deregister/orders-8001:run"),
    await send(host, secretOf(1), "update/orders-8001:run"),
  ]).toEqual([403, 403, 403, 403, 403, 200]);
});

test.each([
  ["-check=tcp", "-check=tcp", () => {}],
  ["a socket that the agent can't see", "-check=", hideSockets],
])("each probe connects with %s", async (_, flag, prepare) => {
  await using cluster = await startOrdersCluster();
  prepare(cluster);
  const wrapper = cluster.start({ flags: [flag] });
  await cluster.clock.run(10_000);
  expect(await cluster.passingPorts()).toEqual([8001]);
  expect(wrapper.apps[0]?.connectionCount).toBeGreaterThan(5);
});

test("a check command and a TTL replace a probe that can't see the socket, without a gap", async () => {
  await using cluster = await startOrdersCluster();
  hideSockets(cluster);
  const wrapper = startDatabase(cluster);

  let listed = "";
  for (let sample = 0; sample < 250; sample += 1) {
    await cluster.clock.run(200);
    listed += (await cluster.passingPorts()).length;
  }
  expect(listed).toMatch(/^0*1+$/);
  expect(wrapper.apps[0]?.connectionCount).toBeLessThan(3);

  wrapper.kill();
  await cluster.clock.run(31_000);
  expect(await cluster.passingPorts()).toEqual([]);
});

test("an app whose probe a check command has replaced outlasts its token", async () => {
  await using cluster = await startOrdersCluster();
  hideSockets(cluster);
  startDatabase(cluster);
  await cluster.clock.run(5000);
  await cluster.request("DELETE", `acl/token/${accessorOf(1)}`);
  await cluster.clock.run(60_000);
  expect(await cluster.passingPorts()).toEqual([8001]);
});
