/**
 * Registrations of complete agents: with a failing disk, without a leader, and after a server's
 * restart.
 */
import { expect, test } from "vitest";
import { RollcallError } from "../../errors/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { startTestAgent } from "../testkit.ts";
import { startWorld } from "../simulation/world.testkit.ts";

const SERVER = ["-server", "-bootstrap", "-data-dir=/data", "-bind=127.0.0.1"];

// An unhandled rejection would end the process.
test("deregisters a service that is critical for too long, even if its file cannot be deleted", async () => {
  const platform = simPlatform({ seed: "disk", hostname: "n1" });
  await using running = await startTestAgent("", { platform, argv: SERVER });
  const Check = { TTL: "10s", DeregisterCriticalServiceAfter: "1m" };
  const { clock, disk } = platform;
  await clock.until(running.put("/v1/agent/service/register", { Name: "web", Check }));
  const remove = disk.remove.bind(disk);
  const failure = new RollcallError("disk/failed", "input/output error");
  disk.remove = (path, ...rest) =>
    path.startsWith("/data/raft") ? remove(path, ...rest) : Promise.reject(failure);
  await clock.run(120_000);
  expect(await running.get("/v1/agent/services")).toEqual({});
  expect(running.lines).toContainEqual(
    expect.stringMatching(/unable to deregister service .* error="?input\/output error/),
  );
});

test("a critical service stays without a quorum, and gets its whole time afterward", async () => {
  await using cluster = await startWorld("s1 s2 s3 c1");
  const { clock } = cluster;
  const client = cluster.agent("c1");
  const Check = { TTL: "10s", Status: "passing", DeregisterCriticalServiceAfter: "1m" };
  await client.json("PUT /v1/agent/service/register", { Name: "web", Check });
  const services = async () => Object.keys(await client.json("GET /v1/agent/services"));

  const lost = cluster.servers.slice(1);
  for (const server of lost) server.crash();
  await clock.run(300_000);
  expect(await services()).toEqual(["web"]);

  await clock.until(Promise.all(lost.map((server) => server.start())));
  await cluster.leader();
  await clock.run(55_000);
  expect(await services()).toEqual(["web"]);
  await clock.run(90_000);
  expect(await services()).toEqual([]);
});

test("without a leader, neither the start nor a reload waits for each registration", async () => {
  const platform = simPlatform({ seed: "alone", hostname: "n1" });
  const { clock } = platform;
  const elapsedMs = async (work: Promise<unknown>): Promise<number> => {
    const startedAt = clock.now();
    await clock.until(work);
    return clock.now() - startedAt;
  };
  const written = Array.from(
    { length: 20 },
    (_, i) => `{ name = "web${i}", check { ttl = "1m" } }`,
  );
  const argv = ["-server", "-bootstrap-expect=3", "-data-dir=/data", "-bind=127.0.0.1"];
  const starting = startTestAgent(`services = [${written.join(", ")}]`, { platform, argv });
  expect(await elapsedMs(starting)).toBeLessThan(500);
  await using running = await starting;
  expect(await elapsedMs(running.agent.reload())).toBeLessThanOrEqual(500);
});

// The restarted server syncs as soon as there is a leader. Its own store is outdated then: it has
// not applied its log.
test(
  "a restarted server keeps the tags that EnableTagOverride allowed others to set",
  { tags: "ci" },
  async () => {
    await using cluster = await startWorld("s1 s2 s3");
    const { clock } = cluster;
    const leader = await cluster.leader();
    const follower = cluster.servers.find((agent) => agent !== leader) ?? leader;
    const put = (path: string, body: object) => follower.json(`PUT ${path}`, body);
    const tags = async (): Promise<unknown> => {
      const found = await leader.json<{ ServiceTags: string[] }[]>("GET /v1/catalog/service/web");
      return found.map(({ ServiceTags }) => ServiceTags);
    };
    const web = { ID: "web", EnableTagOverride: true };
    await put("/v1/agent/service/register", { ...web, Name: "web", Tags: ["mine"] });
    await put("/v1/catalog/register", {
      Node: follower.name,
      Address: follower.host,
      SkipNodeUpdate: true,
      Service: { ...web, Service: "web", Tags: ["theirs"] },
    });
    expect(await tags()).toEqual([["theirs"]]);
    await cluster.restart(follower);
    await clock.run(10_000);
    expect(await tags()).toEqual([["theirs"]]);
  },
);
