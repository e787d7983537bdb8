/**
 * Restarts of a wrapper while its successor can't register. A plain registration survives those, so
 * the instance must too. test/interop/platforms/outages.test.ts compares the two under systemd.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import type { SimWrapper, WrapperOptions } from "../../../src/cli/run/testkit.ts";
import {
  accessorOf,
  PREFIX,
  secretOf,
  startOrdersCluster,
  type OrdersCluster,
} from "./orders-cluster.ts";

const PORT = 8001;

async function start(cluster: OrdersCluster, options: Partial<WrapperOptions> = {}) {
  const wrapper = cluster.start({ port: PORT, ...options });
  await cluster.clock.run(6000);
  return wrapper;
}

async function stop(cluster: OrdersCluster, wrapper: SimWrapper): Promise<void> {
  wrapper.signal("SIGTERM");
  await cluster.waitFor(() => !wrapper.isRunning);
}

async function countListed(cluster: OrdersCluster): Promise<number> {
  const all = await cluster.instances();
  return all.filter(({ Checks }) => Checks?.every(({ Status }) => Status === "passing")).length;
}

const deleteToken = (cluster: OrdersCluster) =>
  cluster.request("DELETE", `acl/token/${accessorOf(1)}`);

const BAD_FILES: Record<string, (cluster: OrdersCluster) => Promise<unknown>> = {
  "is missing": ({ clock, clients }) => clock.until(clients[0]!.disk.rename("/token", "/gone")),
  "is empty": (cluster) => cluster.writeTokenFile(""),
  "has an unknown token": (cluster) => cluster.writeTokenFile(secretOf(9)),
};

test.each(Object.keys(BAD_FILES))(
  "a restarted app is listed if the token file %s",
  async (name) => {
    await using cluster = await startOrdersCluster();
    const first = await start(cluster);
    await BAD_FILES[name]?.(cluster);
    await stop(cluster, first);
    await cluster.clock.run(3000);
    expect([first.exitCode, await countListed(cluster)]).toEqual([0, 0]);

    const second = await start(cluster);
    expect([second.servedMode, await countListed(cluster)]).toEqual(["v1", 1]);

    // With a token again, the wrapper takes over, and its stop is an ordinary one.
    await cluster.writeTokenFile(secretOf(2));
    await cluster.clock.run(3000);
    await stop(cluster, second);
    expect(await cluster.instances()).toEqual([]);
  },
);

test.each(Object.keys(BAD_FILES))("a crashed app returns if the token file %s", async (name) => {
  await using cluster = await startOrdersCluster();
  const first = await start(cluster);
  await BAD_FILES[name]?.(cluster);
  await cluster.clock.run(2000);
  first.apps[0]?.exit({ kind: "exit", code: 37 });
  await cluster.clock.run(3000);
  expect([first.exitCode, await countListed(cluster)]).toEqual([37, 0]);

  const second = await start(cluster);
  expect([second.servedMode, await countListed(cluster)]).toEqual(["v1", 1]);
});

test("a restarted app is listed after its token was deleted", async () => {
  await using cluster = await startOrdersCluster();
  const first = await start(cluster);
  await deleteToken(cluster);
  await cluster.clock.run(5000);
  await stop(cluster, first);

  const second = await start(cluster);
  expect([second.servedMode, await countListed(cluster)]).toEqual(["v1", 1]);
});

test("an instance that stops without a leader stays registered", async () => {
  await using cluster = await startOrdersCluster();
  const [server] = cluster.servers;
  const wrapper = await start(cluster);
  server?.crash();
  await stop(cluster, wrapper);
  expect(wrapper.log).toContain("rollcall services deregister -id=orders-");

  await cluster.clock.until(server!.start());
  await cluster.clock.run(150_000);
  expect([await cluster.instances(), await countListed(cluster)]).toMatchObject([[{}], 0]);
});

test("an instance stays in lookups when the servers return after its machine's reboot", async () => {
  await using cluster = await startOrdersCluster();
  const [server, client] = [cluster.servers[0]!, cluster.clients[0]!];
  const first = await start(cluster);
  server.crash();
  await stop(cluster, first);
  client.crash();
  await cluster.clock.until(client.start());
  await start(cluster);
  await cluster.clock.run(30_000);

  await cluster.clock.until(server.start());
  for (let sample = 0; sample < 150; sample += 1) {
    expect(await countListed(cluster)).toBe(1);
    await cluster.clock.run(200);
  }
});

test("a worker deregisters even without its token file, because it has no probe", async () => {
  await using cluster = await startOrdersCluster();
  const wrapper = await start(cluster, { port: 0, flags: [`-config=${PREFIX}`] });
  expect(await countListed(cluster)).toBe(1);
  await cluster.writeTokenFile("");
  await stop(cluster, wrapper);
  expect(await cluster.instances()).toEqual([]);
});

test("restarts that can't see the probe don't count against settings on probation", async () => {
  await using cluster = await startOrdersCluster();
  const first = await start(cluster);
  await cluster.set("mode", "v2");
  await cluster.clock.run(15_000);
  await deleteToken(cluster);
  await cluster.clock.run(5000);

  await stop(cluster, first);
  await stop(cluster, await start(cluster));
  expect((await start(cluster)).modes).toEqual(["v2"]);
});
