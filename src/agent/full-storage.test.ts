/** A cluster whose storage is full, as its clients see it. */
import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { startAgentCluster, startTestAgent, writeFile, type ClusterAgent } from "./testkit.ts";

const QUOTA = "limits { storage_max_bytes = 100000 }";

test("limits.storage_max_bytes makes all agents refuse new data with status 507, while checks still report", async () => {
  await using cluster = await startAgentCluster(2, QUOTA);
  const { clock } = cluster.world;
  const leader = await cluster.leader();
  const client = await cluster.addClient("");
  await clock.run(5000);
  const send = (to: ClusterAgent, method: string, path: string, body: unknown = "") =>
    clock.until(to.send({ method, path: `/v1/${path}`, body: JSON.stringify(body) }, to.host));
  const read = async (path: string) =>
    JSON.parse((await send(leader, "GET", path)).body) as unknown;
  const ttl = (CheckID: string) => ({ CheckID, TTL: "1h", Status: "passing" });
  for (const Name of ["web", "db"])
    await send(client, "PUT", "agent/service/register", { Name, Check: ttl(Name) });
  expect(await read("operator/autopilot/health")).not.toHaveProperty("Storage");

  let count = 0;
  for (const length of [20_000, 2000, 0]) {
    const put = () => send(leader, "PUT", `kv/data/${(count += 1)}`, "x".repeat(length));
    while ((await put()).status === 200);
  }
  for (const agent of [...cluster.agents, client]) {
    const refusals = [
      await send(agent, "PUT", "kv/new", "value"),
      await send(agent, "PUT", "txn", [{ KV: { Verb: "set", Key: "new", Value: "eA==" } }]),
      await send(agent, "PUT", "catalog/register", { Node: "new", Address: "10.9.9.9" }),
      await send(agent, "PUT", "config", { Kind: "service-defaults", Name: "new" }),
      await send(agent, "PUT", "session/create", {}),
    ];
    const refusal = { status: 507, body: expect.stringMatching(/full.*\(limit: storage\)$/) };
    expect(refusals).toMatchObject(refusals.map(() => refusal));
  }
  expect(await read("operator/autopilot/health")).toMatchObject({
    Storage: { QuotaBytes: 100_000 },
  });
  for (const { lines } of cluster.agents) expect(lines.join()).toContain("storage is nearly full");
  await clock.run(10_000);
  const metrics = leader.agent.dumpMetrics();
  expect(metrics).toMatch(/limits\.exceeded.*storage/);
  expect(metrics).toMatch(/state\.size_bytes': 99\d{3}\b/);
  expect(metrics).toMatch(/state\.quota_bytes': 100000\b/);

  // The new tag and the new check are refused. The status of the known check is not.
  const Checks = [ttl("web"), ttl("second")];
  await send(client, "PUT", "agent/service/register", { Name: "web", Tags: ["new"], Checks });
  await send(client, "PUT", "agent/check/fail/web");
  await clock.run(1000);
  expect(await read("health/checks/web")).toMatchObject([{ CheckID: "web", Status: "critical" }]);
  // Maintenance needs a new check, so the agent removes the instance instead.
  await send(client, "PUT", "agent/service/maintenance/db?enable=true");
  expect(await read("health/service/db?passing")).toEqual([]);

  expect(await send(client, "DELETE", "kv/data/?recurse")).toMatchObject({ status: 200 });
  expect(await send(client, "PUT", "kv/new", "value")).toMatchObject({ status: 200 });
  await clock.run(120_000);
  expect(await read("health/service/web")).toMatchObject([{ Service: { Tags: ["new"] } }]);
  expect(await read("health/checks/db")).toHaveLength(2);
});

test("a check reports to a full storage although the node of its agent has changed", async () => {
  const platform = simPlatform({ seed: "full", hostname: "n1" });
  const configure = (text: string) => writeFile(platform, "/agent.hcl", text);
  await configure("");
  const argv = ["-dev", "-bind=127.0.0.1", "-config-file=/agent.hcl"];
  await using running = await startTestAgent("", { platform, argv });
  await running.put("/v1/agent/check/register", { Name: "c", TTL: "1h", Status: "passing" });
  await configure('limits { storage_max_bytes = 1 } node_meta { rack = "a" }');
  await platform.clock.until(running.agent.reload());
  // A full sync finds the difference of the node again.
  await platform.clock.run(120_000);
  await running.put("/v1/agent/check/fail/c");
  await platform.clock.run(1000);
  expect(await running.get("/v1/health/state/critical")).toMatchObject([{ CheckID: "c" }]);
  expect(await running.get("/v1/catalog/nodes?node-meta=rack:a")).toEqual([]);

  await configure('node_meta { rack = "a" }');
  await platform.clock.until(running.agent.reload());
  await platform.clock.run(120_000);
  expect(await running.get("/v1/catalog/nodes?node-meta=rack:a")).toHaveLength(1);
});
