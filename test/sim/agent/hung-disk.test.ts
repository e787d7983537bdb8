/** Each call to the disk of an agent hangs, in virtual time. */
import { expect, test } from "vitest";
import { DISK_DEADLINE_MS } from "../../../src/platform/index.ts";
import { startWorld, type SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const KEYS = [1, 2].map((byte) => Buffer.alloc(32, byte).toString("base64"));
const CONFIG = `encrypt = "${KEYS[0]}" performance { raft_multiplier = 1 }`;
const ALIVE = 1;
const LEFT = 3;

function send(agent: SimAgent, line: string, body?: object, maxMs = DISK_DEADLINE_MS + 1000) {
  return agent.platform.clock.until(agent.request(line, body), maxMs);
}
const get = async (agent: SimAgent, path: string): Promise<unknown> =>
  JSON.parse((await send(agent, `GET ${path}`)).body);

test(
  "a client agent refuses changes of its files, keeps its checks and gossip, and recovers",
  { tags: "ci" },
  async () => {
    await using cluster = await startWorld("s1", { hcl: CONFIG });
    const server = await cluster.leader();
    const client = await cluster.startClient(CONFIG);
    const { clock } = cluster;
    await clock.run(5000);
    const register = (Name: string, Check: object) =>
      send(client, "PUT /v1/agent/service/register", { Name, Check });
    await register("web", { TTL: "5s" });
    {
      using _hang = client.platform.disk.hang();
      expect(await register("db", { TCP: `${server.host}:8500`, Interval: "1s" })).toMatchObject({
        status: 500,
        body: expect.stringContaining("the disk is not responding") as unknown,
      });
      await expect(clock.until(client.agent.reload(), 60_000)).rejects.toThrow("is not responding");
      const installed = await send(server, "POST /v1/operator/keyring", { Key: KEYS[1] }, 60_000);
      expect(installed.status).toBe(500);
      for (let count = 0; count < 30; count += 1) {
        const passed = await send(client, "PUT /v1/agent/check/pass/service:web", undefined, 3000);
        expect(passed.status).toBe(200);
        await clock.run(2000);
      }
      expect(await get(server, "/v1/health/node/c1")).toMatchObject(
        Array.from({ length: 3 }, () => ({ Status: "passing" })),
      );
      expect(await get(client, "/v1/agent/members")).toMatchObject([
        { Status: ALIVE },
        { Status: ALIVE },
      ]);
    }
    await clock.run(1000);
    expect(await register("db", { TTL: "5s" })).toMatchObject({ status: 200 });
  },
);

test("a client agent leaves without a delay, and stops", async () => {
  await using cluster = await startWorld("s1", { hcl: CONFIG });
  const server = await cluster.leader();
  const client = await cluster.startClient(CONFIG);
  const { clock } = cluster;
  await clock.run(5000);
  using _hang = client.platform.disk.hang();
  const left = client.agent.leave();
  await clock.run(5000);
  expect(await get(server, "/v1/agent/members")).toContainEqual(
    expect.objectContaining({ Name: "c1", Status: LEFT }),
  );
  await clock.until(
    left.then(() => client[Symbol.asyncDispose]()),
    3 * DISK_DEADLINE_MS,
  );
});

test("a server stops, and keeps its directory reserved until Raft has closed its files", async () => {
  // The end of a process would release the directory too.
  await using cluster = await startWorld("s1", { hcl: CONFIG, isBare: true });
  const server = await cluster.leader();
  const { clock, disk } = server.platform;
  const lock = () => disk.lock("/data");
  {
    using _hang = disk.hang();
    void server.send({ method: "PUT", path: "/v1/kv/a" }).catch(() => {});
    await clock.run(1000);
    await clock.until(Promise.resolve(server[Symbol.asyncDispose]()), 5 * DISK_DEADLINE_MS);
    await expect(lock()).rejects.toThrow("is in use");
  }
  await clock.run(1000);
  await expect(lock()).resolves.toBeDefined();
});
