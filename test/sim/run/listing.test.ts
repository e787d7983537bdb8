/**
 * An instance is listed exactly while it should get traffic, whatever its agent has lost.
 *
 * @module-tag ci
 */
import { describe, expect, test } from "vitest";
import type { SimWrapper } from "../../../src/cli/run/testkit.ts";
import { startOrders, startOrdersCluster, type OrdersCluster } from "./orders-cluster.ts";

async function stop(cluster: OrdersCluster, wrapper: SimWrapper): Promise<void> {
  wrapper.signal("SIGTERM");
  await cluster.waitFor(() => !wrapper.isRunning);
}

/** Returns how many instances each lookup returns during this time, without repetitions. */
async function watchLookups(cluster: OrdersCluster, durationMs: number): Promise<number[]> {
  const counts: number[] = [];
  for (let waitedMs = 0; waitedMs < durationMs; waitedMs += 50) {
    const { length } = await cluster.passingPorts();
    if (length !== counts.at(-1)) counts.push(length);
    await cluster.clock.run(50);
  }
  return counts;
}

/** Restarts the client agent without its registrations. */
async function wipeAgent({ clients, clock }: OrdersCluster): Promise<void> {
  const agent = clients[0]!;
  agent.crash();
  for (const folder of ["/data/services", "/data/checks"]) {
    await clock.until(agent.disk.rename(folder, `${folder}-lost`));
  }
  await clock.run(1500);
  await clock.until(agent.start());
}

describe("maintenance", () => {
  const PATH = "agent/service/maintenance/orders-8001";

  test("survives a restart of the wrapper with its reason, until it is disabled", async () => {
    await using cluster = await startOrders(1);
    await cluster.requestClient("PUT", `${PATH}?enable=true&reason=failover`);
    await stop(cluster, cluster.wrappers[0]!);
    const second = cluster.restart(cluster.wrappers[0]!);
    expect(await watchLookups(cluster, 4000)).toEqual([0]);
    const critical = (await cluster.instances())[0]?.Checks?.filter(
      (one) => one.Status !== "passing",
    );
    expect(critical).toMatchObject([{ Notes: "failover" }]);

    await cluster.requestClient("PUT", `${PATH}?enable=false`);
    await stop(cluster, second);
    cluster.restart(second);
    expect(await watchLookups(cluster, 4000)).toEqual([0, 1]);
  });

  test("survives an agent that loses the instance", async () => {
    await using cluster = await startOrders(1);
    await cluster.requestClient("PUT", `${PATH}?enable=true`);
    await cluster.clock.run(1500);
    await wipeAgent(cluster);
    expect(await watchLookups(cluster, 7000)).toEqual([0]);
    expect(await cluster.instances()).toHaveLength(1);
  });

  test("can be disabled while the app is down after a crash", async () => {
    await using cluster = await startOrders(1);
    await cluster.requestClient("PUT", `${PATH}?enable=true`);
    cluster.wrappers[0]?.apps[0]?.exit({ kind: "exit", code: 3 });
    await cluster.clock.run(3000);
    await cluster.requestClient("PUT", `${PATH}?enable=false`);
    cluster.restart(cluster.wrappers[0]!);
    expect(await watchLookups(cluster, 4000)).toEqual([0, 1]);
  });
});

describe("a healthy instance", () => {
  test("registers as healthy with an agent that has lost it", async () => {
    await using cluster = await startOrders(1);
    await cluster.requestClient("PUT", "agent/service/deregister/orders-8001");
    let instances = await cluster.instances();
    while (instances.length === 0) instances = await cluster.instances();
    expect(instances[0]?.Checks?.map(({ Status }) => Status).join()).toBe(
      "passing,passing,passing",
    );
  });

  test("stays in lookups while its agent restarts without its data", async () => {
    await using cluster = await startOrders(1);
    await wipeAgent(cluster);
    expect(await watchLookups(cluster, 7000)).toEqual([1]);
  });

  test.each([
    ["a check command", 8001, 20_000],
    ["an app that has just started", 8001, 500],
    ["a worker", 0, 20_000],
  ])("stays in lookups when the servers return after a reboot: %s", async (_, port, downMs) => {
    await using cluster = await startOrdersCluster();
    const [server, client] = [cluster.servers[0]!, cluster.clients[0]!];
    client.platform.processes.register("/bin/sh", () => 0);
    const first = cluster.start({ port, flags: ["-check=", "-check-command=ping"] });
    await cluster.clock.run(4000);
    server.crash();
    await stop(cluster, first);
    client.crash();
    await cluster.clock.until(client.start());
    cluster.restart(first);
    await cluster.clock.run(downMs);

    await cluster.clock.until(server.start());
    expect(await watchLookups(cluster, 15_000)).toEqual([1]);
  });
});

test("an agent without its data soon removes an instance whose wrapper is gone", async () => {
  await using cluster = await startOrders(1);
  cluster.wrappers[0]?.kill();
  await wipeAgent(cluster);
  await cluster.clock.run(7000);
  expect(await cluster.instances()).toEqual([]);
});
