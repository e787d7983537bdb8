/**
 * Local ports stop using an instance before its app stops, even if the catalog can't tell them.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { startTestAgent } from "../../../src/agent/testkit.ts";
import { ask, startForward } from "../../../src/cli/forward/testkit.ts";
import type { SimWrapper } from "../../../src/cli/run/testkit.ts";
import { httpClient } from "../harness/http-client.ts";
import { secretOf, startOrdersCluster, type OrdersCluster } from "./orders-cluster.ts";

const [OK, SICK] = ["200", "503"];

/** Starts an instance on each of two clients, and a local port on the third. */
async function startCaller(cluster: OrdersCluster, flags: readonly string[]) {
  for (const _ of [1, 2]) cluster.start({ flags: ["-drain=5s", "-stop-timeout=60s", ...flags] });
  await cluster.clock.run(5000);

  const { host, platform: machine } = cluster.clients[2]!;
  const platform = { ...machine, clock: cluster.clock, network: cluster.world.network.at(host) };
  const address = `-http-addr=${host}:8500`;
  const forward = await startForward(platform, address, "-token-file=/token", "orders:9191");

  /** Returns the different status codes of 20 calls. */
  async function call(): Promise<readonly string[]> {
    const codes = new Set<string>();
    for (let count = 0; count < 20; count += 1) {
      codes.add((await ask(platform)).split(" ")[1] ?? "");
    }
    return [...codes].toSorted();
  }
  return { forward, call };
}

async function stopServers({ servers, clock }: OrdersCluster): Promise<void> {
  for (const server of servers) server.crash();
  await clock.run(60_000);
}

test("a draining instance gets no connections while the servers are down", async () => {
  await using cluster = await startOrdersCluster({ clientCount: 3 });
  const { forward, call } = await startCaller(cluster, []);
  await using _forward = forward;
  const [first] = cluster.wrappers as [SimWrapper];
  await stopServers(cluster);

  // The app takes a minute to stop. Its responses show which connections have reached it.
  first.interpret = () => "stubborn";
  first.signal("SIGTERM");
  await cluster.waitFor(() => first.apps[0]!.signals.length > 0);
  first.interpret = () => "sick";
  expect(await call()).toEqual([OK]);
  await cluster.clock.run(30_000);
  expect(await call()).toEqual([OK]);

  // The notices end with the app, and its successor gets connections again.
  await cluster.waitFor(() => !first.isRunning);
  cluster.restart(first);
  await cluster.clock.run(11_000);
  expect(await call()).toEqual([OK, SICK]);
});

test("of two instances that restart in turn, the one that is back gets the connections", async () => {
  await using cluster = await startOrdersCluster({ clientCount: 3 });
  const { forward, call } = await startCaller(cluster, ["-drain=2s"]);
  await using _forward = forward;
  const [first, second] = cluster.wrappers as [SimWrapper, SimWrapper];
  await stopServers(cluster);

  first.signal("SIGTERM");
  await cluster.waitFor(() => !first.isRunning);
  cluster.restart(first);
  second.interpret = () => "stubborn";
  second.signal("SIGTERM");
  await cluster.waitFor(() => second.apps[0]!.signals.length > 0);
  second.interpret = () => "sick";
  expect(await call()).toEqual([OK]);
});

test("a notice needs service:write, and is hidden without service:read or node:read", async () => {
  await using cluster = await startOrdersCluster({ clientCount: 2 });
  cluster.start();
  await cluster.clock.run(5000);
  const send = async (at: number, method: string, path: string, token: string) => {
    const { host } = cluster.clients[at]!;
    const headers = { "X-Consul-Token": token };
    const call = { host, method, path: `/v1/agent/${path}`, headers, body: "", timeoutMs: 5000 };
    return await cluster.clock.until(httpClient(cluster.world, "10.0.9.2")(call));
  };
  const list = async (): Promise<unknown> =>
    JSON.parse((await send(1, "GET", "drains", secretOf(1)))?.body ?? "");

  expect((await send(0, "PUT", "drain/orders-8001", ""))?.status).toBe(403);
  expect((await send(0, "PUT", "drain/other", secretOf(1)))?.status).toBe(404);
  expect(await list()).toEqual([]);

  for (const rule of [undefined, "service", "nodes"] as const) {
    await cluster.revoke(rule);
    expect((await send(0, "PUT", "drain/orders-8001", secretOf(2)))?.status).toBe(200);
    await cluster.clock.run(3000);
    const notice = { Node: "c1", ServiceID: "orders-8001", ServiceName: "orders" };
    expect(await list()).toMatchObject(rule === undefined ? [notice] : []);
  }

  await cluster.revoke();
  await cluster.clock.run(10_000);
  expect(await list()).toEqual([]);
});

test("a service's token can't flood the gossip pool with notices", async () => {
  await using cluster = await startOrdersCluster();
  cluster.start();
  await cluster.clock.run(5000);
  const send = httpClient(cluster.world, "10.0.9.2");
  const { host } = cluster.clients[0]!;
  const path = "/v1/agent/drain/orders-8001";
  const headers = { "X-Consul-Token": secretOf(1), Connection: "keep-alive" };
  const call = { host, method: "PUT", path, headers, body: "", timeoutMs: 5000 };

  const statuses = new Set<number | undefined>();
  for (let count = 0; count < 100; count += 1) {
    statuses.add((await cluster.clock.until(send(call)))?.status);
  }
  expect([...statuses]).toEqual([200, 429]);
});

test("an instance that can leave the catalog sends no notice", async () => {
  await using cluster = await startOrdersCluster();
  const wrapper = cluster.start();
  await cluster.clock.run(5000);
  wrapper.signal("SIGTERM");
  await cluster.waitFor(() => !wrapper.isRunning);
  expect(JSON.parse(await cluster.requestClient("GET", "agent/drains"))).toEqual([]);
});

test("names the instance whose ID is too long for a notice", async () => {
  await using running = await startTestAgent("");
  const announce = async (length: number) => {
    const ID = "i".repeat(length);
    await running.put("/v1/agent/service/register", { ID, Name: "web" });
    return await running.platform.clock.until(running.request(`PUT /v1/agent/drain/${ID}`));
  };
  const responses = [];
  for (let length = 390; length < 430; length += 1) responses.push(await announce(length));
  expect([...new Set(responses.map(({ status }) => status))]).toEqual([200, 400]);
  expect(responses.at(-1)?.body).toContain("Cannot announce the drain of iii");
});
