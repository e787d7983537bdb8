/**
 * Saved settings outlive the flags and the cluster that they came from.
 *
 * @module-tag extended
 */
import { describe, expect, test } from "vitest";
import { SimWrapper } from "../../../src/cli/run/testkit.ts";
import { PREFIX, startOrders, startOrdersCluster, type OrdersCluster } from "./orders-cluster.ts";
import { statusOf } from "./status-of.ts";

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

test("settings on probation are the ones to return to if a restarted instance fails with newer ones", async () => {
  await using cluster = await startOrders(1);
  await cluster.set("mode", "v2");
  await cluster.clock.run(15_000);
  const first = await stopFirst(cluster);
  await cluster.set("mode", "crash");

  const second = cluster.restart(first);
  await cluster.clock.run(5000);
  expect(second.modes).toEqual(["crash", "v2"]);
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
    await cluster.clock.run(5000);
    await cluster.clock.until(agent.start());
    await cluster.clock.run(10_000);
    return wrapper;
  }

  const hostnameOf = ({ clients }: OrdersCluster) => clients[0]!.platform.host.hostname;

  test.each([
    ["are missing", undefined, []],
    ["fail their trial", "crash", ["crash"]],
  ])("are neither used nor erased if the keys %s", async (_, mode, modes) => {
    await using cluster = await startClone(mode);
    const wrapper = cluster.start();
    await cluster.clock.run(10_000);
    expect([wrapper.modes, await cluster.passingPorts()]).toEqual([modes, []]);
    expect(wrapper.log).toContain("another cluster");

    const state = await cluster.clock.until(cluster.clients[0]!.disk.read(STATE_FILE));
    expect(Buffer.from(state!).toString()).toContain(btoa("staging"));
  });

  test("don't start a cloned machine's app while its agent is down", async () => {
    await using cluster = await startClone(undefined);
    const wrapper = await startBeforeAgent(cluster, "clone");
    expect([wrapper.modes, await cluster.passingPorts()]).toEqual([[], []]);

    await cluster.set("mode", "v1");
    await cluster.clock.run(5000);
    expect([wrapper.modes, await cluster.passingPorts()]).toEqual([["v1"], [8001]]);

    await stopFirst(cluster);
    expect((await startBeforeAgent(cluster, "clone")).log).not.toContain("another cluster");
  });

  test("stay with an app that runs, but don't start the next one", async () => {
    await using cluster = await startClone(undefined);
    const wrapper = await startBeforeAgent(cluster, hostnameOf(cluster));
    expect([wrapper.modes, await cluster.passingPorts()]).toEqual([["staging"], [8001]]);

    const next = cluster.restart(await stopFirst(cluster));
    await cluster.clock.run(5000);
    expect(next.modes).toEqual([]);
  });

  test("belong to a rebuilt cluster once its keys have them, without a restart", async () => {
    await using cluster = await startClone(undefined);
    const wrapper = await startBeforeAgent(cluster, hostnameOf(cluster));
    await cluster.set("mode", "staging");
    await cluster.clock.run(5000);
    await cluster.set("mode", "crash");
    const next = cluster.restart(await stopFirst(cluster));
    await cluster.clock.run(10_000);
    expect([wrapper.modes, next.modes]).toEqual([["staging"], ["crash", "staging"]]);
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

describe("on a full disk", () => {
  /** Fills the file system of one directory, and returns the function that frees it. */
  function fill({ clients }: OrdersCluster, directory: string): () => void {
    const { disk } = clients[0]!;
    disk.failSyncs = (path) => path.startsWith(directory);
    return () => void (disk.failSyncs = () => false);
  }

  async function restartDuringOutage(cluster: OrdersCluster): Promise<SimWrapper> {
    cluster.wrappers[0]!.kill();
    cluster.servers[0]!.crash();
    const next = cluster.restart(cluster.wrappers[0]!);
    await cluster.clock.run(10_000);
    return next;
  }

  test("no app starts with settings that a rollout has replaced, and status warns", async () => {
    await using cluster = await startOrders(1);
    fill(cluster, "/state");
    await cluster.set("mode", "v2");
    await cluster.clock.run(15_000);
    expect(await statusOf(cluster)).toMatch(/orders: an instance cannot save its state/);
    expect((await restartDuringOutage(cluster)).modes).toEqual([]);
  });

  test("the state is saved once there is space, without another change", async () => {
    await using cluster = await startOrders(1);
    await cluster.set("mode", "v2");
    await cluster.waitFor(() => cluster.wrappers[0]!.modes.includes("v2"));
    const free = fill(cluster, "/state");
    await cluster.clock.run(35_000);
    free();
    await cluster.clock.run(10_000);
    expect(await statusOf(cluster)).not.toContain("cannot save");

    const next = await restartDuringOutage(cluster);
    expect([next.modes, next.log]).toEqual([["v2"], expect.stringContaining("may be outdated")]);
  });

  test("an app keeps running if its -config-dir can't take the new settings", async () => {
    await using cluster = await startOrdersCluster();
    await cluster.set("extra", "x");
    const wrapper = cluster.start({ flags: [`-config=${PREFIX}`, "-config-dir=/settings"] });
    await cluster.clock.run(5000);
    const free = fill(cluster, "/settings");
    await cluster.request("DELETE", `kv/${PREFIX}extra`);
    await cluster.clock.run(20_000);
    expect(wrapper.apps.map(({ isRunning }) => isRunning)).toEqual([true]);
    expect((await cluster.rollout()).text).toMatch(/^blocked by .*cannot write the settings/);

    free();
    await cluster.clock.run(80_000);
    expect([wrapper.apps.length, (await cluster.rollout()).state]).toEqual([2, "applied"]);
  });
});
