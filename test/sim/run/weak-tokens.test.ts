/**
 * A token with too few permissions can delay a rollout, but can't make one unsafe, and the token of
 * another service can't harm an instance.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { httpClient } from "../harness/http-client.ts";
import { secretOf, startOrders, startOrdersCluster, type OrdersCluster } from "./orders-cluster.ts";

/** Creates a token with these rules and existing policies, and returns its secret. */
async function createToken(
  cluster: OrdersCluster,
  number: number,
  Rules: string,
  existing: readonly string[] = [],
): Promise<string> {
  const [Name, SecretID] = [`extra-${number}`, secretOf(number)];
  await cluster.request("PUT", "acl/policy", { Name, Rules });
  const Policies = [Name, ...existing].map((one) => ({ Name: one }));
  await cluster.request("PUT", "acl/token", { SecretID, Policies });
  return SecretID;
}

test("instances whose tokens can read only their own nodes take no turns", async () => {
  await using cluster = await startOrdersCluster({ clientCount: 2 });
  for (const [at, { disk }] of cluster.clients.entries()) {
    const rules = `node "c${at + 1}" { policy = "read" }`;
    const secret = await createToken(cluster, 3 + at, rules, ["service", "settings"]);
    await cluster.clock.until(disk.replace("/token", Buffer.from(secret)));
    cluster.start();
  }
  await cluster.clock.run(5000);
  await cluster.set("mode", "v2");
  await cluster.clock.run(10_000);

  expect(cluster.wrappers.map(({ modes }) => modes)).toEqual([["v1"], ["v1"]]);
  expect((await cluster.rollout()).text).toMatch(/^blocked by .*node:read on all nodes$/);
});

const UNUSABLE_TOKENS = {
  "doesn't exist": undefined,
  "belongs to another service": 'service "shop" { policy = "write" }',
  "can only read": 'service "orders" { policy = "read" } node_prefix "" { policy = "read" }',
};

test.each(Object.entries(UNUSABLE_TOKENS))(
  "trials still end while the new token in the file %s",
  async (_, rules) => {
    await using cluster = await startOrders(2);
    if (rules !== undefined) await createToken(cluster, 3, rules);
    await cluster.writeTokenFile(secretOf(3));

    await cluster.set("mode", "v2");
    await cluster.clock.run(25_000);
    expect((await cluster.rollout()).text).toBe("applied by 2 of 2");

    await cluster.set("mode", "sick");
    await cluster.clock.run(15_000);
    expect(cluster.wrappers.map(({ servedMode }) => servedMode)).toEqual(["v2", "v2"]);
    expect((await cluster.rollout()).state).toBe("failed");
  },
);

test("another service's token can't change an instance through its agent", async () => {
  await using cluster = await startOrders(1);
  const secret = await createToken(cluster, 3, 'service "shop" { policy = "write" }');
  const send = httpClient(cluster.world, "10.0.9.2");
  const host = cluster.clients[0]!.host;
  const headers = { Connection: "keep-alive", "X-Consul-Token": secret };
  const put = async (path: string, given: object) => {
    const call = { host, method: "PUT", path: `/v1/agent/${path}`, headers, timeoutMs: 5000 };
    return (await cluster.clock.until(send({ ...call, body: JSON.stringify(given) })))?.status;
  };
  expect(await put("service/register", { Name: "shop" })).toBe(200);
  const before = await cluster.instances();

  const statuses = [await put("service/register", { Name: "shop", ID: "orders-8001" })];
  for (const id of ["orders-8001:run", "orders-8001:run:probe"]) {
    const check = { Name: "x", TTL: "1h" };
    statuses.push(
      await put("service/register", { Name: "shop", Check: { ...check, CheckID: id } }),
      await put("check/register", { ...check, ID: id, ServiceID: "shop" }),
      await put(`check/update/${id}`, { Status: "critical" }),
      await put(`check/deregister/${id}`, {}),
    );
  }
  await cluster.clock.run(3000);

  expect(statuses).toEqual(statuses.map(() => 403));
  expect(await cluster.instances()).toEqual(before);
});
