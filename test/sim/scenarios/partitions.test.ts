/**
 * Three complete servers and one partition: what Consul's clients rely on while it lasts and after
 * it.
 *
 * @module-tag extended
 */
import { expect, test } from "vitest";
import { headerOf } from "../../../src/http/testkit.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { Datacenter } from "../datacenter/datacenter.ts";
import { drawDatacenterSwarm } from "../datacenter/datacenter-swarm.ts";
import { httpClient } from "../harness/http-client.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

async function startDatacenter(seed: string) {
  const swarm = {
    ...drawDatacenterSwarm(new SimRandom(1)),
    serverCount: 3,
    clientCount: 0,
    raftMultiplier: 1,
    latencyMs: 1,
    lossRatio: 0,
    drift: 0,
  };
  // By default, autopilot would keep all three voters in any case.
  const settings = "autopilot { min_quorum = 1 }";
  const datacenter = new Datacenter({ seed, swarm, rulesOf: () => ({}), settings });
  const { clock, links, servers } = datacenter;
  await datacenter.startAll();
  await clock.run(30_000);
  const { leader } = datacenter;
  if (leader === undefined) throw new Error("there is no leader");
  const send = httpClient(datacenter.world, "10.0.9.1");
  const call = (agent: SimAgent, path: string, method = "GET", body = "") =>
    clock.until(send({ host: agent.host, path, method, timeoutMs: 60_000, ...(body && { body }) }));
  const isolate = (agent: SimAgent): Disposable =>
    links.partition(
      [agent.host],
      servers.filter((server) => server !== agent).map(({ host }) => host),
    );
  return { datacenter, clock, leader, call, isolate };
}

test("a leader that loses its majority answers stale reads at once", async () => {
  const { datacenter, clock, leader, call, isolate } = await startDatacenter("1");
  await call(leader, "/v1/kv/a", "PUT", "1");
  isolate(leader);
  await clock.run(10_000);
  const startedAt = clock.now();
  expect(await call(leader, "/v1/kv/a?stale&raw")).toMatchObject({ status: 200, body: "1" });
  expect(clock.now() - startedAt).toBeLessThan(100);
  await datacenter.stop();
});

test.each(["leader", "follower"])(
  "a %s that restarts without a quorum answers stale reads at once, with the age of its data",
  async (role) => {
    const { datacenter, clock, leader, call } = await startDatacenter("3");
    const { servers } = datacenter;
    await call(leader, "/v1/kv/a", "PUT", "1");
    await clock.run(1000);
    const remaining = role === "leader" ? leader : servers.find((server) => server !== leader);
    if (remaining === undefined) throw new Error("there is no follower");
    const lostAt = clock.now();
    for (const server of servers) if (server !== remaining) datacenter.crash(server);
    await clock.run(10_000);
    // The second restart begins without any contact to a leader since the first.
    for (let restarts = 0; restarts < 2; restarts += 1) {
      datacenter.crash(remaining);
      await clock.until(datacenter.restart(remaining));
      await clock.run(5000);
    }
    const startedAt = clock.now();
    const response = await call(remaining, "/v1/kv/a?stale&raw");
    expect(response).toMatchObject({ status: 200, body: "1" });
    expect(clock.now() - startedAt).toBeLessThan(100);
    const header = (name: string) => response && headerOf(response, name);
    expect(header("x-consul-knownleader")).toBe("false");
    const ageMs = Number(header("x-consul-lastcontact"));
    expect(Math.abs(ageMs - (startedAt - lostAt))).toBeLessThan(2000);
    expect(await call(remaining, "/v1/kv/a?raw")).toMatchObject({ status: 500 });
    await datacenter.stop();
  },
);

// Here, the datagrams of gossip stay lost after the partition. In real networks, connections also
// recover at different times. All simulated ones recover at once, so the random runs of datacenters
// do not find this.
test(
  "a server that was isolated stays a peer and keeps its node in the catalog",
  { tags: "extended" },
  async () => {
    const { datacenter, clock, leader, call, isolate } = await startDatacenter("2");
    const { servers, links } = datacenter;
    const follower = servers.find((server) => server !== leader);
    if (follower === undefined) throw new Error("there is no follower");
    const partition = isolate(follower);
    while (leader.failedUntilMs.get(follower.name) !== Infinity) await clock.run(10);
    links.fault(({ kind, from, to }) =>
      kind === "datagram" && [from, to].includes(follower.host) ? "drop" : "pass",
    );
    partition[Symbol.dispose]();
    await clock.run(2000);
    expect(leader.failedUntilMs.get(follower.name)).toBe(Infinity);
    for (let second = 0; second < 60; second += 1) {
      await clock.run(1000);
      const peers = await call(leader, "/v1/status/peers");
      expect(JSON.parse(peers?.body ?? "")).toHaveLength(servers.length);
      const nodes = await call(leader, "/v1/catalog/nodes");
      expect(JSON.parse(nodes?.body ?? "")).toHaveLength(servers.length);
    }
    await datacenter.stop();
  },
);
