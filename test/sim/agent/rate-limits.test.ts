/**
 * Consul's rate limits in complete agents. Statuses, texts, labels and log records are those of
 * Consul 1.16.4.
 */
import { expect, test } from "vitest";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { startTestAgent, writeFile } from "../../../src/agent/testkit.ts";
import { startWorld, type SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const OF_AGENT = "429 RPC rate limit exceeded";
const ELSEWHERE = "429 rate limit exceeded, try again later or against a different server";
const LATER =
  "503 rate limit exceeded for operation that can only be performed by the leader, try again later";

/** Sends requests at once, and counts their outcomes. */
async function burst(agent: SimAgent, request: string, count: number) {
  const sent = Array.from({ length: count }, () => agent.request(request));
  const counts: Record<string, number> = {};
  for (const { status, body } of await agent.platform.clock.until(Promise.all(sent))) {
    const outcome = status === 200 ? "ok" : `${status} ${body}`;
    counts[outcome] = (counts[outcome] ?? 0) + 1;
  }
  return counts;
}

/** Starts a server without limits. `reload` sets them. */
async function serverUnderTest() {
  const platform = simPlatform({ seed: "rates", hostname: "n1" });
  await writeFile(platform, "/agent.hcl", "");
  const argv = ["-dev", "-bind=127.0.0.1", "-config-file=/agent.hcl"];
  const hcl = 'disable_coordinates = true telemetry { prometheus_retention_time = "1h" }';
  const running = await startTestAgent(hcl, { platform, argv });
  const reload = async (limits: string): Promise<void> => {
    await writeFile(platform, "/agent.hcl", `limits { ${limits} }`);
    await platform.clock.until(running.agent.reload());
    // The reload has synced the registrations.
    await platform.clock.run(20_000);
  };
  const metrics = async () =>
    (await running.send({ path: "/v1/agent/metrics?format=prometheus" })).body;
  return Object.assign(running, { reload, metrics });
}

const READ = "GET /v1/catalog/nodes";
const WRITE = "PUT /v1/kv/a";

test("limits.rpc_rate and limits.rpc_max_burst limit the calls of an agent", async () => {
  await using server = await serverUnderTest();
  await server.reload("rpc_rate = 2 rpc_max_burst = 5");
  expect(await burst(server, READ, 8)).toEqual({ ok: 5, [OF_AGENT]: 3 });
  for (const path of ["snapshot", "operator/keyring"]) {
    expect(await burst(server, `GET /v1/${path}`, 1)).toEqual({ [OF_AGENT]: 1 });
  }
  expect(await burst(server, "GET /v1/agent/services", 1)).toEqual({ ok: 1 });
  expect(await server.metrics()).toContain("consul_client_rpc_exceeded 5\n");
  await server.platform.clock.run(1000);
  expect(await burst(server, WRITE, 3)).toEqual({ ok: 2, [OF_AGENT]: 1 });
  await server.reload("rpc_max_burst = 5");
  expect(await burst(server, READ, 8)).toEqual({ ok: 8 });
});

const requestLimits = (mode: string): string =>
  `request_limits { mode = "${mode}" read_rate = 2 write_rate = 1 }`;

test("limits.request_limits.mode refuses calls above limits.request_limits.read_rate and limits.request_limits.write_rate", async () => {
  await using server = await serverUnderTest();
  await server.reload(requestLimits("enforcing"));
  expect(await burst(server, WRITE, 12)).toEqual({ ok: 10, [LATER]: 2 });
  expect(await burst(server, "GET /v1/health/connect/web", 23)).toEqual({ ok: 20, [ELSEWHERE]: 3 });
  expect(await burst(server, "GET /v1/operator/raft/configuration", 1)).toEqual({ ok: 1 });
  await server.platform.clock.run(1000);
  expect(await burst(server, READ, 3)).toEqual({ ok: 2, [ELSEWHERE]: 1 });

  await server.reload(requestLimits("permissive"));
  expect(await burst(server, WRITE, 14)).toEqual({ ok: 14 });
  await server.reload(requestLimits("disabled"));
  expect(await burst(server, WRITE, 14)).toEqual({ ok: 14 });
  const counters = (await server.metrics()).match(/(?<=^consul_rpc_rate_limit_exceeded){.*/gm);
  expect(counters?.toSorted()).toEqual([
    '{limit_type="global/read",op="Catalog.ListNodes",mode="enforcing"} 1',
    '{limit_type="global/read",op="Health.ServiceNodes",mode="enforcing"} 3',
    '{limit_type="global/write",op="KVS.Apply",mode="enforcing"} 2',
    '{limit_type="global/write",op="KVS.Apply",mode="permissive"} 4',
  ]);
});

test("a follower limits the writes that it would forward, and logs the address of a client agent", async () => {
  const settings = 'disable_coordinates = true performance { rpc_hold_timeout = "1ms" }';
  const limits = `log_level = "debug" limits { ${requestLimits("enforcing")} }`;
  await using cluster = await startWorld("s1 s2", { hcl: `${settings} ${limits}` });
  const leader = await cluster.leader();
  const client = await cluster.startClient(settings);
  await cluster.clock.run(20_000);
  const [follower = leader] = cluster.servers.filter((agent) => agent !== leader);
  expect(await burst(follower, WRITE, 15)).toMatchObject({ [ELSEWHERE]: 5 });
  // Its first writes succeed, because it is a light caller.
  expect(Object.keys(await burst(client, WRITE, 5)).join()).toMatch(/^ok,(429|503) .*rate limit/);
  expect(cluster.servers.flatMap(({ lines }) => lines).join("\n")).toContain(
    "server.rpc-rate-limit: RPC exceeded allowed rate limit: rpc=KVS.Apply source_addr=10.0.1.1 limit_type=global/write limit_enforced=true",
  );
});
