/** The client's lookups with the name of a prepared query. */
import { NoInstanceError } from "@rollcall/client";
import { expect, onTestFinished, test } from "vitest";
import { startCluster } from "./index.ts";

/** Starts a cluster whose `main` query finds the instances of `db` that have the `main` tag. */
async function startWithQuery() {
  const cluster = await startCluster({ servers: 1 });
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const client = cluster.client();
  const register = (Port: number, tag = "main") =>
    client.catalog.register({
      Node: "app",
      Address: "10.0.0.1",
      Service: { ID: `db-${Port}`, Service: "db", Port, Tags: [tag] },
      Check: { CheckID: "noisy", Status: "critical" },
    });

  await register(1, "replica");
  await register(8500);
  await client.query.create({
    Name: "main",
    Service: { Service: "db", Tags: ["main"], IgnoreCheckIDs: ["noisy"] },
  });
  return { cluster, client, register };
}

test("resolve follows the query's rules, and refuses filters that it would ignore", async () => {
  const { client } = await startWithQuery();
  expect(await client.resolve("main.query.consul")).toMatchObject({ port: 8500 });
  expect(await client.resolve("other.query.consul")).toBeUndefined();
  await expect(client.resolve("main.query.dc9.consul")).rejects.toThrow("No path to datacenter");
  await expect(client.resolve("main.query.consul", { tag: "a" })).rejects.toThrow("the tag option");
});

test("a resolver reports each change once, and keeps the instances while the agent is down", async () => {
  const { cluster, client, register } = await startWithQuery();
  await using resolver = client.resolver("main.query.consul");
  const counts: number[] = [];
  resolver.subscribe(({ length }) => counts.push(length));
  await resolver.instances();

  await register(2);
  await cluster.advance("3s");
  expect(counts).toEqual([1, 2]);

  await cluster.advance("30s");
  cluster.kill("node-1");
  await cluster.advance("30s");
  expect(counts).toEqual([1, 2]);
  expect(await resolver.pick()).toBeDefined();
});

test("serviceFetch takes a query's name as the host, also on a slow network", async () => {
  const { cluster, client } = await startWithQuery();
  using _slow = cluster.degrade({ latency: { kind: "fixed", ms: 20 } });
  await using fetch = client.serviceFetch();

  // The instance has the address of the agent's HTTP API.
  expect((await fetch("http://main.query.consul/v1/status/leader")).status).toBe(200);
  await expect(fetch("http://other.query.consul/")).rejects.toThrow(NoInstanceError);
});
