/**
 * Three complete servers and a client agent: a server with wrong or missing state is found, and
 * answers nobody with it.
 *
 * @module-tag extended
 */
import { describe, expect, test } from "vitest";
import { testMemory } from "../../../src/limits/testkit.ts";
import type { Verification } from "../../../src/model/index.ts";
import { noLogger } from "../../../src/platform/index.ts";
import { SimRandom, SimScheduler } from "../../../src/platform/sim/index.ts";
import { plaintextRpc, RpcPool } from "../../../src/rpc/index.ts";
import { kvs } from "../../../src/server/endpoints/testkit.ts";
import { Store } from "../../../src/server/state/index.ts";
import type { ServerRules } from "../../../src/server/index.ts";
import { Datacenter } from "../datacenter/datacenter.ts";
import { drawDatacenterSwarm } from "../datacenter/datacenter-swarm.ts";
import { httpClient } from "../harness/http-client.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const ROOT = "11111111-1111-1111-1111-111111111111";
const ACLS = `acl { enabled = true, default_policy = "deny", tokens { initial_management = "${ROOT}", agent = "${ROOT}" } }`;

interface Health {
  readonly Servers: readonly { readonly Name: string; readonly Healthy: boolean }[];
}
interface Metrics {
  readonly Gauges: readonly { Name: string; Value: number; Labels: Record<string, string> }[];
}

async function startDatacenter(seed: string, rules: Partial<ServerRules> = {}) {
  const swarm = {
    ...drawDatacenterSwarm(new SimRandom(1)),
    serverCount: 3,
    clientCount: 1,
    raftMultiplier: 1,
    latencyMs: 1,
    lossRatio: 0,
    drift: 0,
  };
  const stores = new Map<SimAgent, Store>();
  const rulesOf = (agent: SimAgent) => ({
    ...rules,
    newStore: () => stores.set(agent, new Store()).get(agent) as Store,
  });
  const datacenter = new Datacenter({ seed, swarm, rulesOf, settings: ACLS });
  const { clock, servers, agents } = datacenter;
  await datacenter.startAll();
  await clock.run(30_000);
  const leader = datacenter.leader as SimAgent;
  const [follower, other] = servers.filter((server) => server !== leader) as [SimAgent, SimAgent];
  const client = agents.at(-1) as SimAgent;
  const http = httpClient(datacenter.world, "10.0.9.1");
  const send = (
    { host }: SimAgent,
    request: string,
    { body = "", token = ROOT, timeoutMs = 60_000 } = {},
  ) => {
    const [method = "", path = ""] = request.split(" ");
    const headers = { "X-Consul-Token": token, Connection: "keep-alive" };
    return http({ host, method, path, headers, timeoutMs, ...(body && { body }) });
  };
  const call = (...args: Parameters<typeof send>) => clock.until(send(...args));
  const json = async <T>(agent: SimAgent, request: string): Promise<T> =>
    JSON.parse((await call(agent, request))?.body ?? "") as T;
  return {
    datacenter,
    clock,
    leader,
    follower,
    other,
    client,
    send,
    call,
    json,
    /** Changes a key on one server only. */
    corrupt(server: SimAgent, op: "set" | "delete", key: string) {
      const store = stores.get(server) as Store;
      store.apply(store.lastIndex, kvs(op, key, {}));
    },
    lastIndexOf: (server: SimAgent) => stores.get(server)?.lastIndex ?? 0,
    /** Returns the unhealthy servers in the view of autopilot. */
    async unhealthy() {
      const { Servers } = await json<Health>(client, "GET /v1/operator/autopilot/health");
      return Servers.filter(({ Healthy }) => !Healthy);
    },
    /** Returns the gauges of a server by the end of their name, and the values of their labels. */
    async gauge(server: SimAgent, name: string, ...labels: string[]) {
      const { Gauges } = await json<Metrics>(server, "GET /v1/agent/metrics");
      return Gauges.find(
        ({ Name, Labels }) => Name.endsWith(name) && Object.values(Labels).join() === labels.join(),
      )?.Value;
    },
    verify: async () => (await json<Verification>(client, "PUT /v1/operator/verify")).Servers ?? [],
    [Symbol.asyncDispose]: () => datacenter.stop(),
  };
}

describe("operator verify", () => {
  test("compares all servers at one index while clients write", async () => {
    await using dc = await startDatacenter("1");
    const writing = new AbortController();
    const write = async (agent: SimAgent): Promise<number> => {
      let count = 0;
      for (; !writing.signal.aborted; count += 1) {
        await dc.send(
          agent,
          `${count % 5 === 4 ? "DELETE" : "PUT"} /v1/kv/k${count % 7}?flags=${count}`,
        );
      }
      return count;
    };
    const writers = Promise.all([dc.leader, dc.follower, dc.other].map(write));
    const indexes = new Set<number>();
    for (let round = 0; round < 5; round += 1) {
      const servers = await dc.verify();
      expect(servers.map(({ Status }) => Status)).toEqual(["equal", "equal", "equal"]);
      for (const { Index } of servers) indexes.add(Index);
    }
    expect(indexes.size).toBe(5);
    writing.abort();
    expect(Math.min(...(await dc.clock.until(writers)))).toBeGreaterThan(5);
  });

  test.each([
    ["follower", "set", "key", "changed"],
    ["follower", "set", "another", "extra"],
    ["leader", "delete", "key", "missing"],
  ] as const)(
    "finds and repairs a %s after a wrong %s of %s",
    async (role, op, Record, Difference) => {
      await using dc = await startDatacenter("2");
      await dc.call(dc.leader, "PUT /v1/kv/key", { body: "value" });
      await dc.clock.run(1000);
      dc.corrupt(dc[role], op, Record);
      expect((await dc.verify()).filter(({ Status }) => Status !== "equal")).toMatchObject([
        {
          Name: dc[role].name,
          Status: "different",
          Table: "kv",
          Record,
          Difference,
          Verdict: "repairing",
        },
      ]);
      // From the verdict on, the server gives no wrong answer.
      for (let round = 0; round < 20; round += 1) {
        for (const mode of ["stale", "consistent"]) {
          const keys = await dc.call(dc[role], `GET /v1/kv/?recurse&${mode}`);
          if (keys?.status === 500) continue;
          expect(JSON.parse(keys?.body || "[]")).toMatchObject([
            { Key: "key", Value: btoa("value") },
          ]);
        }
        await dc.clock.run(round * 50);
      }
      expect(dc.datacenter.leader).not.toBe(dc[role]);
      await dc.clock.run(10_000);
      expect((await dc.verify()).map(({ Status }) => Status)).toEqual(["equal", "equal", "equal"]);
      expect(await dc.unhealthy()).toEqual([]);
    },
  );

  test("runs on the leader without a request", { tags: "extended" }, async () => {
    await using dc = await startDatacenter("3");
    const isPlanted = async () =>
      (await dc.call(dc.follower, "GET /v1/kv/planted?stale"))?.status !== 404;
    dc.corrupt(dc.follower, "set", "planted");
    await dc.clock.run(20_000);
    expect(await isPlanted()).toBe(true);
    await dc.clock.run(600_000);
    expect(await isPlanted()).toBe(false);
    expect([await dc.unhealthy(), await dc.gauge(dc.leader, "verify.different")]).toEqual([[], 0]);
  });

  test("keeps a verdict through a restart and a new leader", { tags: "extended" }, async () => {
    await using dc = await startDatacenter("8");
    dc.corrupt(dc.follower, "set", "planted");
    await dc.verify();
    // The server cannot receive a copy.
    const cut = dc.datacenter.links.partition([dc.follower.host], [dc.leader.host, dc.other.host]);
    await dc.call(dc.leader, "POST /v1/operator/raft/transfer-leader");
    await dc.clock.run(2000);
    dc.datacenter.crash(dc.follower);
    await dc.clock.until(dc.datacenter.restart(dc.follower));
    const ready = async () => dc.call(dc.follower, "GET /v1/agent/ready", { token: "" });
    expect(await ready()).toMatchObject({ status: 503, body: expect.stringContaining("damaged") });
    cut[Symbol.dispose]();
    await dc.clock.run(60_000);
    expect(await ready()).toMatchObject({ status: 200 });
    expect((await dc.verify()).map(({ Status }) => Status)).toEqual(["equal", "equal", "equal"]);
  });

  test("names no server while the third one is down", async () => {
    await using dc = await startDatacenter("9");
    dc.corrupt(dc.leader, "set", "planted");
    dc.datacenter.crash(dc.other);
    const verdicts = (await dc.verify()).map(({ Status, Verdict }) => Verdict || Status);
    expect(verdicts.toSorted()).toEqual(["no-majority", "no-majority", "unknown"]);
    await dc.clock.run(20_000);
    expect(await dc.gauge(dc.leader, "verify.different")).toBe(2);
  });

  test.each(["follower", "leader"] as const)("names a %s that it cannot reach", async (role) => {
    await using dc = await startDatacenter("4");
    dc.datacenter.crash(dc[role]);
    expect((await dc.verify()).filter(({ Status }) => Status !== "equal")).toMatchObject([
      { Name: dc[role].name, Status: "unknown", Error: expect.stringMatching(/./) },
    ]);
  });

  test("tells a caller without permissions nothing, also on the servers' port", async () => {
    await using dc = await startDatacenter("5");
    expect((await dc.call(dc.client, "PUT /v1/operator/verify", { token: "" }))?.status).toBe(403);
    const { connect: dial } = plaintextRpc(dc.datacenter.world.network.at("10.0.9.1"));
    await using pool = new RpcPool({
      memory: testMemory(),
      clock: dc.clock,
      scheduler: new SimScheduler(dc.clock, new SimRandom(1)),
      logger: noLogger,
      datacenter: "dc1",
      dial,
    });
    const server = { name: "follower", address: `${dc.follower.host}:8300` };
    const Coordinator = (await dc.verify()).find(({ Name }) => Name === dc.leader.name)?.ID ?? "";
    const request = { ID: "guessed", Coordinator, Index: 0, Table: "kv", Page: 0, Record: "" };
    for (const method of [
      "Replica.Open",
      "Replica.Hashes",
      "Replica.Records",
      "Replica.Repair",
    ] as const) {
      await expect(dc.clock.until(pool.call(server, method, request))).rejects.toThrow(
        "unknown verification",
      );
    }
  });
});

test(
  "autopilot, metrics, info and readiness report a hung disk",
  { tags: "extended" },
  async () => {
    await using dc = await startDatacenter("10");
    const { follower } = dc;
    const report = async () => ({
      unhealthy: await dc.unhealthy(),
      stalled: await dc.gauge(follower, "server.condition", "stalled"),
      info: (await dc.json<{ Stats: { rollcall: object } }>(follower, "GET /v1/agent/self")).Stats
        .rollcall,
      ready: (await dc.call(follower, "GET /v1/agent/ready", { token: "" }))?.status,
    });
    const hang = follower.disk.hang((_, path) => path.includes("/wal/"));
    await dc.call(dc.leader, "PUT /v1/kv/key");
    await dc.clock.run(30_000);
    const reason = expect.stringContaining("disk") as unknown;
    expect(await report()).toMatchObject({
      unhealthy: [{ Name: follower.name, Condition: "stalled", Reason: reason, Voter: true }],
      stalled: 1,
      info: { condition: "stalled", condition_reason: reason },
      ready: 503,
    });
    expect(await dc.gauge(follower, "raft.wal.pending_write_age")).toBeGreaterThan(9000);
    expect(await dc.gauge(dc.other, "state.age")).toBeLessThan(1000);
    hang[Symbol.dispose]();
    await dc.clock.run(30_000);
    const info = { condition: "current" };
    expect(await report()).toMatchObject({ unhealthy: [], stalled: 0, info, ready: 200 });
    expect(await dc.gauge(follower, "raft.wal.pending_write_age")).toBe(0);
  },
);

describe("a server that cannot decode the log", () => {
  test.each(["has stopped applying", "has never caught up"])(
    "answers no stale reads itself when it %s",
    { tags: "extended" },
    async (fault) => {
      let isRefused = false;
      await using dc = await startDatacenter("6", {
        faultOfCommand: (data) =>
          isRefused && Buffer.from(data).includes("value") ? "unknown" : undefined,
      });
      if (fault === "has never caught up") dc.datacenter.crash(dc.follower);
      const partition = dc.datacenter.links.partition([dc.follower.host], [dc.leader.host]);
      await dc.call(dc.leader, "PUT /v1/kv/key", { body: "value" });
      const index = dc.lastIndexOf(dc.leader);
      // The other servers have stored this entry already.
      isRefused = true;
      partition[Symbol.dispose]();
      await dc.clock.until(dc.datacenter.restart(dc.follower));
      await dc.clock.run(15_000);
      expect(dc.lastIndexOf(dc.follower)).toBeLessThan(index);
      for (const path of ["kv/key", "catalog/service/consul", "snapshot"]) {
        const response = await dc.call(dc.follower, `GET /v1/${path}?stale`);
        expect(response, path).toMatchObject({ status: 500, body: "No cluster leader" });
      }
      // A client agent that has asked this server moves to another one.
      expect((await dc.call(dc.client, "GET /v1/kv/key?stale"))?.status).not.toBe(404);
      expect(await dc.call(dc.client, "GET /v1/kv/key?stale&raw")).toMatchObject({ body: "value" });
    },
  );
});

describe("a write that waits for a leader", () => {
  test.each([
    ["follower", "PUT /v1/kv/late", "", "/v1/kv/late"],
    ["client", "PUT /v1/kv/late", "", "/v1/kv/late"],
    ["client", "PUT /v1/txn", '[{"KV":{"Verb":"set","Key":"late"}}]', "/v1/kv/late"],
    ["follower", "PUT /v1/acl/policy", '{"Name":"late"}', "/v1/acl/policy/name/late"],
  ] as const)(
    "is dropped with its caller: %s, %s",
    { tags: "extended" },
    async (role, request, body, path) => {
      await using dc = await startDatacenter("7");
      dc.datacenter.crash(dc.leader);
      const partition = dc.datacenter.links.partition([dc.follower.host], [dc.other.host]);
      await dc.clock.run(30_000);
      expect(await dc.call(dc[role], request, { body, timeoutMs: 300 })).toBeUndefined();
      const patient = dc.send(dc[role], "PUT /v1/kv/patient");
      await dc.clock.run(100);
      partition[Symbol.dispose]();
      expect(await dc.clock.until(patient)).toMatchObject({ status: 200 });
      await dc.clock.run(10_000);
      expect((await dc.call(dc.follower, `GET ${path}`))?.status).toBe(404);
    },
  );
});
