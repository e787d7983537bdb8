/**
 * A cluster whose storage is full, as its clients see it.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { startTestAgent, writeFile } from "../../../src/agent/testkit.ts";
import { startWorld, type SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const QUOTA = "limits { storage_max_bytes = 100000 }";

test("limits.storage_max_bytes makes all agents refuse new data with status 507, while checks still report", async () => {
  await using cluster = await startWorld("s1 s2", { hcl: QUOTA });
  const { clock } = cluster;
  const leader = await cluster.leader();
  const client = await cluster.startClient();
  await clock.run(5000);
  const send = (to: SimAgent, method: string, path: string, body: unknown = "") =>
    to.call(`${method} /v1/${path}`, JSON.stringify(body));
  const read = async (path: string) =>
    JSON.parse((await send(leader, "GET", path)).body) as unknown;
  const ttl = (CheckID: string) => ({ CheckID, TTL: "1h", Status: "passing" });
  for (const Name of ["web", "db"]) {
    await send(client, "PUT", "agent/service/register", { Name, Check: ttl(Name) });
  }
  await send(client, "PUT", "agent/service/register", { Name: "moved", Port: 80 });
  expect(await read("operator/autopilot/health")).not.toHaveProperty("Storage");

  let count = 0;
  for (const length of [20_000, 2000, 0]) {
    const put = () => send(leader, "PUT", `kv/data/${(count += 1)}`, "x".repeat(length));
    while ((await put()).status === 200);
  }
  expect(await read("operator/storage")).toMatchObject({ SizeBytes: expect.closeTo(90_000, -3) });
  for (const length of [200, 0]) {
    const put = () =>
      send(leader, "PUT", "catalog/register", {
        Node: `x${(count += 1)}`,
        Address: "10.9.9.9",
        NodeMeta: { a: "x".repeat(length) },
      });
    while ((await put()).status === 200);
  }
  for (const agent of [...cluster.servers, client]) {
    const refusals = [
      await send(agent, "PUT", "kv/new", "value"),
      await send(agent, "PUT", "txn", [{ KV: { Verb: "set", Key: "new", Value: "eA==" } }]),
      await send(agent, "PUT", "catalog/register", {
        Node: "new-node",
        Address: "10.9.9.9",
        NodeMeta: { a: "b" },
      }),
      await send(agent, "PUT", "config", { Kind: "service-defaults", Name: "new" }),
      await send(agent, "PUT", "session/create", {}),
    ];
    const refusal = { status: 507, body: expect.stringMatching(/full.*\(limit: storage\)$/) };
    expect(refusals).toMatchObject(refusals.map(() => refusal));
  }
  expect(await read("operator/autopilot/health")).toMatchObject({
    Storage: { QuotaBytes: 100_000 },
  });
  for (const { lines } of cluster.servers) expect(lines.join()).toContain("storage is nearly full");
  await clock.run(10_000);
  const metrics = leader.agent.dumpMetrics();
  expect(metrics).toMatch(/limits\.exceeded.*storage/);
  expect(metrics).toMatch(/state\.size_bytes': 9[89]\d{3}\b/);
  expect(metrics).toMatch(/state\.quota_bytes': 100000\b/);

  // The new tag and the new check are refused. The status of the known check is not.
  const Tags = ["new".repeat(500)];
  const Checks = [ttl("web"), ttl("second")];
  await send(client, "PUT", "agent/service/register", { Name: "web", Tags, Checks });
  await send(client, "PUT", "agent/check/fail/web");
  await clock.run(1000);
  expect(await read("health/checks/web")).toMatchObject([{ CheckID: "web", Status: "critical" }]);
  // Maintenance needs a new check, so the agent removes the instance instead.
  await send(client, "PUT", "agent/service/maintenance/db?enable=true");
  expect(await read("health/service/db?passing")).toEqual([]);
  // The catalog cannot get the new port, so the agent removes the instance with the old one.
  expect(await read("catalog/service/moved")).toHaveLength(1);
  await send(client, "PUT", "agent/service/register", {
    Name: "moved",
    Port: 81,
    Tags: ["x".repeat(5000)],
  });
  await clock.run(1000);
  expect(await read("catalog/service/moved")).toEqual([]);

  expect(await send(client, "DELETE", "kv/data/?recurse")).toMatchObject({ status: 200 });
  expect(await send(client, "PUT", "kv/new", "value")).toMatchObject({ status: 200 });
  await clock.run(120_000);
  expect(await read("health/service/web")).toMatchObject([{ Service: { Tags } }]);
  expect(await read("health/checks/db")).toHaveLength(2);
  expect(await read("catalog/service/moved")).toMatchObject([{ ServicePort: 81 }]);
});

test("a cluster whose KV store a token has filled still locks, registers and takes access away", async () => {
  const acl =
    'acl { enabled = true default_policy = "deny" tokens { initial_management = "root" default = "root" } }';
  await using running = await startTestAgent(`${acl} limits { storage_max_bytes = 500000 }`);
  const send = (method: string, path: string, body: unknown = "") =>
    running.call(`${method} /v1/${path}`, JSON.stringify(body));
  const put = async (path: string, body: unknown = "") => {
    const response = await send("PUT", path, body);
    expect(response, path).toMatchObject({ status: 200 });
    return JSON.parse(response.body || "{}") as Record<"ID" | "SecretID", string>;
  };
  const rules = (policy: string) => ({
    Name: "logs",
    Rules: `key_prefix "logs/" { policy = "${policy}" } session_prefix "" { policy = "write" }`,
  });
  const intend = (source: string, Action: string) =>
    put(`connect/intentions/exact?source=${source}&destination=pg`, { Action });
  const policy = await put("acl/policy", rules("write"));
  const filler = (await put("acl/token", { Policies: [{ ID: policy.ID }] })).SecretID;
  await put("agent/service/register", { Name: "pg", Port: 5432, Tags: ["primary"] });
  await intend("web", "allow");
  const [first, second] = [
    await put("session/create", { Behavior: "delete", LockDelay: "0s" }),
    await put("session/create", {}),
  ];
  await put(`kv/service/pg/leader?acquire=${first.ID}`, "pg1");

  const own = await put(`session/create?token=${filler}`, {});
  let count = 0;
  for (const query of ["", `&acquire=${own.ID}`]) {
    for (const length of [50_000, 2000, 0]) {
      const fill = () =>
        send("PUT", `kv/logs/${(count += 1)}?token=${filler}${query}`, "x".repeat(length));
      while ((await fill()).status === 200);
    }
  }
  expect(await send("PUT", `session/create?token=${filler}`, {})).toMatchObject({ status: 507 });

  await put("session/create", {});
  await put(`session/destroy/${first.ID}`);
  expect(await put(`kv/service/pg/leader?acquire=${second.ID}`, "pg2")).toBe(true);
  await put("agent/service/deregister/pg");
  await put("agent/service/register", { Name: "pg", Port: 5433, Tags: ["replica", "sync"] });
  await running.platform.clock.run(1000);
  expect(await running.get("/v1/catalog/service/pg")).toMatchObject([{ ServicePort: 5433 }]);
  await put("acl/token", {});

  const fillCatalog = () =>
    send("PUT", "catalog/register", { Node: `n${(count += 1)}`, Address: "10.9.9.9" });
  while ((await fillCatalog()).status === 200);
  expect(await send("PUT", "acl/token", {})).toMatchObject({ status: 507 });
  await intend("web", "deny");
  await intend("api", "deny");
  await put(`acl/policy/${policy.ID}`, rules("read"));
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

test("a server announces its quota, and is unhealthy while its state exceeds it", async () => {
  const platform = simPlatform({ seed: 1 });
  const { clock } = platform;
  await writeFile(platform, "/etc/quota.hcl", "");
  const argv = ["-server", "-bootstrap", "-data-dir=/data", "-bind=127.0.0.1"];
  await using server = await startTestAgent("", { platform, argv: [...argv, "-config-dir=/etc"] });
  const send = async (method: string, path: string, body = "") =>
    (await server.call(`${method} /v1/${path}`, body)).body;
  const read = async (path: string) => {
    await clock.run(10_000);
    return JSON.parse(await send("GET", path)) as unknown;
  };
  const healthy = { Servers: [{ Healthy: true }] };
  await clock.run(20_000);
  await send("PUT", "kv/large", "x".repeat(120_000));
  expect(await read("operator/autopilot/health")).toMatchObject(healthy);

  await writeFile(platform, "/etc/quota.hcl", QUOTA);
  await send("PUT", "agent/reload");
  expect(await read("agent/members")).toMatchObject([{ Tags: { quota: "100000" } }]);
  // A leader that runs Consul sees only the term.
  expect(await read("operator/autopilot/health")).toMatchObject({
    Servers: [{ Healthy: false, Condition: "full", LastTerm: 0 }],
  });
  await send("DELETE", "kv/large");
  expect(await read("operator/autopilot/health")).toMatchObject(healthy);
});

test("keys with ever new names do not fill the storage if they are deleted again", async () => {
  await using agent = await startTestAgent(QUOTA);
  const send = (method: string, path: string) => agent.call(`${method} /v1/kv/${path}`);
  const indexOfJobs = async () =>
    Number(new Map((await send("GET", "jobs/?keys")).headers).get("X-Consul-Index"));
  await send("PUT", "jobs/stays");
  for (let i = 0; i < 250; i += 1) {
    const key = `jobs/${i}-${"x".repeat(400)}`;
    expect(await send("PUT", key)).toMatchObject({ status: 200 });
    const before = await indexOfJobs();
    await send("DELETE", key);
    // The latest tombstone stays, so a blocking query notices each deletion.
    expect(await indexOfJobs()).toBeGreaterThan(before);
  }
});

test("the index of a prefix does not go back when its tombstone is reaped early", async () => {
  await using agent = await startTestAgent(QUOTA);
  const send = (method: string, path: string) => agent.call(`${method} /v1/kv/${path}`);
  const indexOfQuiet = async () =>
    Number(new Map((await send("GET", "quiet/?keys")).headers).get("X-Consul-Index"));
  await send("PUT", "quiet/stays");
  await send("PUT", "quiet/goes");
  await send("DELETE", "quiet/goes");
  const indexOfDeletion = await indexOfQuiet();
  for (let i = 0; i < 250; i += 1) {
    const key = `jobs/${i}-${"x".repeat(400)}`;
    await send("PUT", key);
    await send("DELETE", key);
  }
  // The list of keys can come from the cache, and the entries cannot.
  const { headers } = await send("GET", "quiet/?recurse");
  const indexes = [Number(new Map(headers).get("X-Consul-Index")), await indexOfQuiet()];
  expect(Math.min(...indexes)).toBeGreaterThanOrEqual(indexOfDeletion);
});
