/**
 * Saved settings outlive the flags and the cluster that they came from.
 *
 * @module-tag extended
 */
import { describe, expect, test } from "vitest";
import { SimWrapper } from "../../../src/cli/run/testkit.ts";
import { PREFIX, startOrders, startOrdersCluster, type OrdersCluster } from "./orders-cluster.ts";

test.each([
  ["keystore", "secret\0", "keystore is not text"],
  ["ld_preload", "/secret.so", "would set LD_PRELOAD"],
])("the saved file %s becomes no variable without -config-dir", async (name, value, reason) => {
  await using cluster = await startOrdersCluster();
  await cluster.set(name, value);
  const first = cluster.start({ flags: [`-config=${PREFIX}`, "-config-dir=/settings"] });
  await cluster.clock.run(5000);
  first.signal("SIGTERM");
  await cluster.waitFor(() => !first.isRunning);

  const flags = [...first.options.flags, "-config-dir="];
  const second = new SimWrapper({ ...first.options, flags });
  cluster.wrappers.push(second);
  await cluster.clock.run(3000);

  expect([first.apps.length, second.apps.length, second.exitCode]).toEqual([1, 0, 1]);
  expect((await cluster.processCheck())?.Output).toContain(reason);
});

async function stopFirst(cluster: OrdersCluster): Promise<SimWrapper> {
  const [first] = cluster.wrappers as [SimWrapper];
  first.signal("SIGTERM");
  await cluster.waitFor(() => !first.isRunning);
  return first;
}

describe("settings on probation", () => {
  test("roll back if they make every app with a port exit with 0", async () => {
    await using cluster = await startOrders(3);
    await cluster.set("mode", "v2");
    await cluster.clock.run(30_000);
    for (const { apps } of cluster.wrappers) apps.at(-1)?.exit({ kind: "exit", code: 0 });
    await cluster.clock.run(5000);

    expect(await cluster.passingPorts()).toEqual([8001, 8002, 8003]);
    for (const { modes } of cluster.wrappers) expect(modes).toEqual(["v1", "v2", "v1"]);
    expect((await cluster.rollout()).state).toBe("failed");
  });

  /** Lets an app run for a while, and then exit with 0. */
  async function finishAfter(cluster: OrdersCluster, wrapper: SimWrapper, ms: number) {
    await cluster.clock.run(ms);
    wrapper.apps.at(-1)?.exit({ kind: "exit", code: 0 });
    await cluster.clock.run(3000);
  }

  test("roll back if they make a worker exit with 0 that used to run for long", async () => {
    await using cluster = await startOrdersCluster();
    const first = cluster.start({ port: 0 });
    await finishAfter(cluster, first, 11 * 60_000);
    const second = cluster.restart(first);
    await cluster.clock.run(5000);

    await cluster.set("mode", "v2");
    await finishAfter(cluster, second, 15_000);
    expect([second.modes, second.isRunning]).toEqual([["v1", "v2", "v1"], true]);
    expect((await cluster.rollout()).state).toBe("failed");
  });

  test("roll back if they make a worker exit with 0 that has outlasted a probation since", async () => {
    await using cluster = await startOrdersCluster();
    const first = cluster.start({ port: 0 });
    await finishAfter(cluster, first, 15_000);
    const second = cluster.restart(first);
    await cluster.clock.run(11 * 60_000);

    await cluster.set("mode", "v2");
    await finishAfter(cluster, second, 15_000);
    expect(second.modes).toEqual(["v1", "v2", "v1"]);
  });

  test("stay when a short-lived worker exits with 0 as usual, and are good from then on", async () => {
    await using cluster = await startOrdersCluster();
    const earlier = cluster.start({ port: 0 });
    await finishAfter(cluster, earlier, 15_000);
    const first = cluster.restart(earlier);
    await cluster.clock.run(5000);

    await cluster.set("mode", "v2");
    await finishAfter(cluster, first, 15_000);
    expect([first.modes, first.exitCode]).toEqual([["v1", "v2"], 0]);

    const second = cluster.restart(first);
    await cluster.clock.run(5000);
    second.apps[0]?.exit({ kind: "exit", code: 3 });
    await cluster.clock.run(3000);
    expect([second.modes, second.exitCode]).toEqual([["v2"], 3]);
  });

  test("roll back if the app fails its check before it exits with 0", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = cluster.start({ flags: [`-config=${PREFIX}`, "-timeout=30s"] });
    await cluster.clock.run(5000);
    await cluster.set("mode", "v2");
    await cluster.clock.run(15_000);
    wrapper.interpret = (mode) => (mode === "v2" ? "sick" : mode);
    await cluster.clock.run(7000);
    wrapper.apps.at(-1)?.exit({ kind: "exit", code: 0 });
    await cluster.clock.run(3000);
    expect(wrapper.modes).toEqual(["v1", "v2", "v1"]);
  });

  test("are the ones to return to if a restarted instance fails with newer ones", async () => {
    await using cluster = await startOrders(1);
    await cluster.set("mode", "v2");
    await cluster.clock.run(15_000);
    const first = await stopFirst(cluster);
    await cluster.set("mode", "crash");

    const second = cluster.restart(first);
    await cluster.clock.run(5000);
    expect(second.modes).toEqual(["crash", "v2"]);
  });
});

test("instances don't start with settings that a peer has failed, although it is now stopped", async () => {
  await using cluster = await startOrders(3);
  await cluster.set("mode", "sick");
  await cluster.clock.run(20_000);
  expect((await cluster.rollout()).state).toBe("failed");

  for (const wrapper of cluster.wrappers) wrapper.signal("SIGTERM");
  await cluster.waitFor(() => cluster.wrappers.every(({ isRunning }) => !isRunning));
  const untried = cluster.wrappers.filter(({ modes }) => !modes.includes("sick"));
  const restarted = untried.map((wrapper) => cluster.restart(wrapper));
  await cluster.clock.run(1500);
  expect(restarted.map(({ modes }) => modes)).toEqual([["v1"], ["v1"]]);
});

describe("settings that were saved in another cluster", () => {
  const STATE_FILE = "/state/run-orders-8001.json";

  /** Returns a cluster whose machine has the state file of another one, with the `staging` mode. */
  async function startClone(mode: string | undefined): Promise<OrdersCluster> {
    await using staging = await startOrdersCluster({ seed: "staging" });
    await staging.set("mode", "staging");
    staging.start();
    await staging.clock.run(5000);
    await stopFirst(staging);
    const state = await staging.clock.until(staging.clients[0]!.disk.read(STATE_FILE));

    const cluster = await startOrdersCluster();
    const { disk } = cluster.clients[0]!;
    await cluster.clock.until(disk.makeDirectory("/state"));
    await cluster.clock.until(disk.replace(STATE_FILE, state!));
    if (mode === undefined) await cluster.request("DELETE", `kv/${PREFIX}?recurse`);
    else await cluster.set("mode", mode);
    return cluster;
  }

  /** Starts an instance while its agent is down, and then the agent. */
  async function startBeforeAgent(cluster: OrdersCluster, hostname: string): Promise<SimWrapper> {
    const agent = cluster.clients[0]!;
    agent.crash();
    const wrapper = cluster.start({ hostname });
    await cluster.clock.run(3000);
    expect(wrapper.servedMode).toBe("staging");

    await cluster.clock.until(agent.start());
    await cluster.clock.run(10_000);
    return wrapper;
  }

  test.each([
    ["are missing", undefined, []],
    ["fail their trial", "crash", ["crash"]],
  ])("are not used if the keys %s", async (_, mode, modes) => {
    await using cluster = await startClone(mode);
    const wrapper = cluster.start({ hostname: "clone" });
    await cluster.clock.run(10_000);
    expect([wrapper.modes, wrapper.log]).toEqual([
      modes,
      expect.stringContaining("another cluster"),
    ]);
  });

  test("end on a cloned machine as soon as its agent responds", async () => {
    await using cluster = await startClone(undefined);
    const wrapper = await startBeforeAgent(cluster, "clone");
    expect([wrapper.servedMode, await cluster.passingPorts()]).toEqual([undefined, []]);

    await cluster.set("mode", "v1");
    await cluster.clock.run(5000);
    expect([wrapper.modes, await cluster.passingPorts()]).toEqual([["staging", "v1"], [8001]]);
  });

  test("start the app on the same machine, before a rebuilt cluster has its keys", async () => {
    await using cluster = await startClone(undefined);
    const wrapper = cluster.start();
    await cluster.clock.run(10_000);
    expect([wrapper.modes, await cluster.passingPorts()]).toEqual([["staging"], [8001]]);
    expect(wrapper.log).toContain("the cluster has a new ID");
  });

  test("stay on the same machine once the app runs, because the cluster was rebuilt", async () => {
    await using cluster = await startClone(undefined);
    const wrapper = await startBeforeAgent(cluster, cluster.clients[0]!.platform.host.hostname);
    expect([wrapper.modes, await cluster.passingPorts()]).toEqual([["staging"], [8001]]);

    const next = cluster.restart(await stopFirst(cluster));
    await cluster.clock.run(5000);
    expect(next.servedMode).toBe("staging");
  });
});

test("a container with a new hostname keeps its saved settings in the same cluster", async () => {
  await using cluster = await startOrders(1);
  await stopFirst(cluster);
  await cluster.request("DELETE", `kv/${PREFIX}?recurse`);

  const wrapper = cluster.start({ port: 8001, hostname: "new" });
  await cluster.clock.run(10_000);
  expect([wrapper.modes, await cluster.passingPorts()]).toEqual([["v1"], [8001]]);
});
