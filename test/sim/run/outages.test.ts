/**
 * No fault of the agent, the servers, the token or the keys stops an app, hides a healthy one, or
 * keeps one from starting.
 *
 * @module-tag extended
 */
import { describe, expect, test } from "vitest";
import { SimWrapper } from "../../../src/cli/run/testkit.ts";
import {
  accessorOf,
  PREFIX,
  startOrders,
  startOrdersCluster,
  type OrdersCluster,
} from "./orders-cluster.ts";

const STATE_FILE = "/state/run-orders-8001.json";

/** Stops the first wrapper, and starts it again after `meanwhile`. */
async function restartFirst(cluster: OrdersCluster, meanwhile = (): unknown => undefined) {
  const [first] = cluster.wrappers as [SimWrapper];
  first.signal("SIGTERM");
  await cluster.waitFor(() => !first.isRunning);
  await meanwhile();
  return cluster.restart(first);
}

/** Restarts the client agent while all servers are down. */
async function cutPower({ servers, clients, clock }: OrdersCluster): Promise<void> {
  for (const agent of [...servers, ...clients]) agent.crash();
  await clock.until(clients[0]!.start());
}

test("a deleted token hides no healthy instance, but a failing one still leaves", async () => {
  await using cluster = await startOrders(2);
  await cluster.request("DELETE", `acl/token/${accessorOf(1)}`);
  for (let sample = 0; sample < 30; sample += 1) {
    await cluster.clock.run(10_000);
    expect(await cluster.passingPorts()).toEqual([8001, 8002]);
  }

  cluster.wrappers[1]!.interpret = () => "sick";
  await cluster.clock.run(150_000);
  expect(await cluster.passingPorts()).toEqual([8001]);

  // As with any service, the agent can't bring an instance back that it had to remove.
  const restarted = await restartFirst(cluster);
  await cluster.clock.run(2200);
  expect(restarted.servedMode).toBe("v1");
  expect(restarted.log).toContain("the ACL token does not exist");
});

describe("an app starts within a few seconds", () => {
  test("with its saved settings while the quorum is lost", async () => {
    await using cluster = await startOrders(1);
    const wrapper = await restartFirst(cluster, () => cluster.servers[0]?.crash());
    await cluster.clock.run(2200);
    expect(wrapper.servedMode).toBe("v1");
  });

  test("with a stale read if it has no saved settings", async () => {
    await using cluster = await startOrdersCluster({ serverCount: 3 });
    cluster.start({ flags: [] });
    await cluster.clock.run(2000);
    for (const server of cluster.servers.slice(1)) server.crash();
    await cluster.clock.run(15_000);

    const wrapper = cluster.start();
    await cluster.clock.run(3000);
    expect(wrapper.servedMode).toBe("v1");
  });

  test("without settings after a power cut, and blames the servers, not its token", async () => {
    await using cluster = await startOrdersCluster();
    await cutPower(cluster);
    const wrapper = cluster.start({ flags: [] });
    await cluster.clock.run(100);
    expect(wrapper.apps).toHaveLength(1);

    await cluster.clock.run(20_000);
    expect(wrapper.log).toContain("the servers");
    expect(wrapper.log).not.toContain("needs");

    await cluster.clock.until(cluster.servers[0]!.start());
    await cluster.clock.run(30_000);
    expect([wrapper.apps.length, await cluster.passingPorts()]).toEqual([1, [8001]]);
  });

  test("with its saved settings if the keys were deleted", async () => {
    await using cluster = await startOrders(1);
    const empty = () => cluster.request("DELETE", `kv/${PREFIX}?recurse`);
    const wrapper = await restartFirst(cluster, empty);
    const added = cluster.start();
    await cluster.clock.run(5000);

    expect([wrapper.modes, added.modes]).toEqual([["v1"], []]);
    expect(await cluster.passingPorts()).toEqual([8001]);
    expect((await cluster.rollout()).text).toMatch(/^rejected by .*: there are no keys under/);
  });

  test("with the keys if its state file is damaged", async () => {
    await using cluster = await startOrders(1);
    const { disk } = cluster.clients[0]!;
    const damage = () => cluster.clock.until(disk.overwrite(STATE_FILE, Buffer.from('{"x')));
    const wrapper = await restartFirst(cluster, damage);
    await cluster.clock.run(500);
    expect([wrapper.servedMode, wrapper.log]).toEqual(["v1", expect.stringContaining("ignoring")]);
  });

  test("if it cannot save its state, and warns once", async () => {
    await using cluster = await startOrdersCluster();
    const wrapper = cluster.start({ flags: [`-config=${PREFIX}`, "-state-dir=/token"] });
    await cluster.clock.run(5000);
    await cluster.set("mode", "v2");
    await cluster.clock.run(10_000);
    expect(wrapper.modes).toEqual(["v1", "v2"]);
    expect(wrapper.log.match(/cannot save/g)).toHaveLength(1);
  });
});

test("an instance returns to a new password without servers, after a power cut on probation", async () => {
  await using cluster = await startOrders(1);
  await cluster.set("mode", "v2");
  await cluster.clock.run(10_000);
  const [first] = cluster.wrappers as [SimWrapper];
  first.interpret = (mode) => (mode === "v1" ? "crash" : mode);
  first.kill();
  await cutPower(cluster);

  for (let count = 0; count < 50 && cluster.wrappers[0]?.servedMode !== "v2"; count += 1) {
    if (!cluster.wrappers[0]?.isRunning) cluster.restart(cluster.wrappers[0]!);
    await cluster.clock.run(2500);
  }
  expect(cluster.wrappers[0]?.servedMode).toBe("v2");
});

test("instances stay in lookups when the servers return after a power cut", async () => {
  await using cluster = await startOrders(2);
  for (const wrapper of cluster.wrappers) wrapper.kill();
  await cutPower(cluster);
  for (const wrapper of cluster.wrappers) cluster.restart(wrapper);
  await cluster.clock.run(30_000);

  await cluster.clock.until(cluster.servers[0]!.start());
  for (let sample = 0; sample < 150; sample += 1) {
    expect(await cluster.passingPorts()).toEqual([8001, 8002]);
    await cluster.clock.run(200);
  }
});

test("an app with a check command stays in lookups when the servers return after a power cut", async () => {
  await using cluster = await startOrdersCluster();
  cluster.clients[0]!.platform.processes.register("/bin/sh", () => 0);
  const wrapper = cluster.start({ flags: ["-check=", "-check-command=ping"] });
  await cluster.clock.run(10_000);
  wrapper.kill();
  await cutPower(cluster);
  cluster.restart(wrapper);
  await cluster.clock.run(30_000);

  await cluster.clock.until(cluster.servers[0]!.start());
  for (let sample = 0; sample < 600; sample += 1) {
    expect(await cluster.passingPorts()).toEqual([8001]);
    await cluster.clock.run(50);
  }
  expect(cluster.wrappers[0]?.log).toContain("orders-8001 is healthy");
});

test("after a short power cut, a check command can't list an app that doesn't listen", async () => {
  await using cluster = await startOrdersCluster();
  cluster.clients[0]!.platform.processes.register("/bin/sh", () => 0);
  const first = cluster.start({ flags: ["-check=", "-check-command=ping"] });
  await cluster.clock.run(8000);
  first.kill();
  await cutPower(cluster);
  const flags = [...(first.options.flags ?? []), "-port=8001"];
  cluster.wrappers[0] = new SimWrapper({ ...first.options, port: 0, flags });
  await cluster.clock.run(1500);

  await cluster.clock.until(cluster.servers[0]!.start());
  await cluster.clock.run(20_000);
  expect(await cluster.passingPorts()).toEqual([]);
});

test("a failing instance is never listed while it returns to an agent that has lost it", async () => {
  await using cluster = await startOrders(1);
  cluster.wrappers[0]!.interpret = () => "sick";
  await cluster.clock.run(3000);
  await cluster.requestClient("PUT", "agent/service/deregister/orders-8001");
  cluster.clients[0]!.crash();
  await cluster.clock.run(2000);
  await cluster.clock.until(cluster.clients[0]!.start());

  // Each lookup takes about a millisecond.
  const endAt = cluster.clock.now() + 3000;
  while (cluster.clock.now() < endAt) expect(await cluster.passingPorts()).toEqual([]);
  expect(await cluster.instances()).toHaveLength(1);
});

test("oversized keys are refused, and the instances keep serving", async () => {
  await using cluster = await startOrders(2);
  for (const count of [3, 5]) {
    for (let at = 0; at < count; at += 1) await cluster.set(`import/${at}`, "x".repeat(450_000));
    await cluster.clock.run(3000);
    expect((await cluster.rollout()).text).toMatch(/^blocked by .*: the keys exceed 1 MB/);
  }
  expect(await cluster.passingPorts()).toEqual([8001, 8002]);

  await cluster.request("DELETE", `kv/${PREFIX}import/?recurse`);
  await cluster.clock.run(3000);
  expect([(await cluster.rollout()).state, cluster.wrappers[0]?.modes]).toEqual([
    "applied",
    ["v1"],
  ]);
});

test("a service keeps its arrows on the map after its token is deleted", async () => {
  await using cluster = await startOrdersCluster();
  // With a second service on the node, only the token shows which of them makes the lookups.
  const db = { Name: "db", Port: 5432 };
  await cluster.request("PUT", "agent/service/register", db, cluster.clients);
  const Rules = 'service "orders" { policy = "write" } service "db" { policy = "read" }';
  await cluster.request("PUT", "acl/policy", { Name: "calls", Rules });
  const Policies = [{ Name: "calls" }, { Name: "nodes" }];
  await cluster.request("PUT", `acl/token/${accessorOf(1)}`, { Policies });
  cluster.start({ flags: ["-upstream=db:9191"] });
  await cluster.clock.run(5000);

  await cluster.request("DELETE", `acl/token/${accessorOf(1)}`);
  await cluster.clock.run(5000);
  expect(JSON.parse(await cluster.request("GET", "usage/graph"))).toMatchObject({
    Edges: [{ FromKind: "service", From: "orders", To: "db" }],
  });
});
