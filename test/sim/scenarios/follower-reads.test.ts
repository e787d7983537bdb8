// Reads on servers that do not lead: in Raft clusters under faults (`npm run sim -- --reads` for
// more), and on complete agents.
import { expect, test } from "vitest";
import { headerOf } from "../../../src/http/testkit.ts";
import { SimRandom } from "../../../src/platform/sim/index.ts";
import { kvs } from "../../../src/server/endpoints/testkit.ts";
import { SERVER_RULES } from "../../../src/server/server-rules.ts";
import { Store } from "../../../src/server/state/index.ts";
import { runReads } from "../cluster/cluster-run.ts";
import { Datacenter } from "../datacenter/datacenter.ts";
import { drawDatacenterSwarm } from "../datacenter/datacenter-swarm.ts";
import { httpClient } from "../harness/http-client.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const SLOW = { tags: "extended" };
const LATENCY_MS = 0.5;

test("reads on followers and nonvoters are linearizable under faults", SLOW, async () => {
  let [followerReads, nonvoterReads] = [0, 0];
  for (let seed = 1; seed <= 20; seed += 1) {
    const { violation, localReads } = await runReads({ seed });
    expect(violation, `seed ${seed}`).toBeUndefined();
    followerReads += localReads.follower;
    nonvoterReads += localReads.nonvoter;
  }
  expect(Math.min(followerReads, nonvoterReads)).toBeGreaterThan(50);
});

async function startDatacenter(serverCount = 3, raftMultiplier = 1) {
  const swarm = {
    ...drawDatacenterSwarm(new SimRandom(1)),
    serverCount,
    clientCount: 0,
    raftMultiplier,
    snapshotThreshold: 16_384,
    lossRatio: 0,
    drift: 0,
  };
  const stores = new Map<SimAgent, Store>();
  /** These servers receive heartbeats, but store no commands. */
  const stalled = new Set<SimAgent>();
  const rulesOf = (agent: SimAgent) => ({
    newStore: () => stores.set(agent, new Store()).get(agent) as Store,
    faultOfCommand: (data: Uint8Array) =>
      stalled.has(agent) ? "stalled" : SERVER_RULES.faultOfCommand(data),
  });
  const datacenter = new Datacenter({ seed: "reads", swarm, rulesOf });
  const { clock, links, servers } = datacenter;
  links.everywhere({ latency: { kind: "fixed", ms: LATENCY_MS }, lossRatio: 0 });
  await datacenter.startAll();
  await clock.run(30_000);
  const leader = datacenter.leader as SimAgent;
  const follower = servers.find((server) => server !== leader) as SimAgent;
  const http = httpClient(datacenter.world, "10.0.9.1");
  const send = async ({ host }: SimAgent, path: string, method = "GET", body = "") => {
    const response = await http({ host, path, method, timeoutMs: 400_000, ...(body && { body }) });
    if (response === undefined) throw new Error(`no response to ${path}`);
    return { ...response, atMs: clock.now() };
  };
  const call = (...args: Parameters<typeof send>) => clock.until(send(...args));
  const put = (value: string) => call(datacenter.leader as SimAgent, "/v1/kv/a", "PUT", value);
  await put("0");
  return {
    datacenter,
    clock,
    leader,
    follower,
    stalled,
    send,
    call,
    put,
    /** Starts a blocking query, and returns once it waits. */
    async watch(agent: SimAgent, query = "") {
      const index = headerOf(await call(agent, "/v1/kv/a"), "X-Consul-Index");
      const response = send(agent, `/v1/kv/a?raw&index=${index}${query}`);
      await clock.run(100);
      return { response };
    },
    /**
     * Creates a key that only the follower has, so that responses show which server has answered.
     */
    mark() {
      const store = stores.get(follower) as Store;
      store.apply(store.lastIndex, kvs("set", "mark", {}));
    },
    [Symbol.asyncDispose]: () => datacenter.stop(),
  };
}

test.each([3, 5])("a follower among %i servers answers reads itself", SLOW, async (count) => {
  await using dc = await startDatacenter(count);
  dc.mark();
  for (const query of ["", "&consistent"]) {
    const response = await dc.call(dc.follower, `/v1/kv/mark?raw${query}`);
    expect(response.status).toBe(200);
    expect(headerOf(response, "X-Consul-KnownLeader")).toBe("true");
    expect(headerOf(response, "X-Consul-LastContact")).toBe("0");
    for (const value of ["1", "2", "3"]) {
      await dc.put(value);
      expect((await dc.call(dc.follower, `/v1/kv/a?raw${query}`)).body).toBe(value);
    }
  }
  // Each server keeps its own history.
  expect((await dc.call(dc.follower, "/v1/kv/mark?versions")).body.trim()).toBe("[]");
  // The leader creates the authority at the first read.
  expect((await dc.call(dc.follower, "/v1/connect/ca/roots")).body).toContain("BEGIN CERTIFICATE");
  // Once the follower knows that its state differs, it forwards.
  await dc.call(dc.leader, "/v1/operator/verify", "PUT");
  expect((await dc.call(dc.follower, "/v1/kv/mark")).status).toBe(404);
});

test("a blocking query on a follower wakes one message after the leader's", SLOW, async () => {
  await using dc = await startDatacenter();
  const [direct, local] = [await dc.watch(dc.leader), await dc.watch(dc.follower)];
  await dc.put("1");
  const [first, second] = await dc.clock.until(Promise.all([direct.response, local.response]));
  expect(second.body).toBe("1");
  expect(second.atMs - first.atMs).toBeLessThan(2 * LATENCY_MS);
});

test("a blocking query on a follower returns all writes from before its start", SLOW, async () => {
  await using dc = await startDatacenter();
  const { clock, follower } = dc;
  // Beside another one, a query blocks without a read index of its own.
  const other = dc.send(follower, "/v1/kv/other?index=999999&wait=10s");
  await clock.run(2500);
  const index = headerOf(await dc.call(follower, "/v1/kv/a"), "X-Consul-Index");
  await dc.put("1");
  await clock.run(100);
  dc.stalled.add(follower);
  await dc.put("2");
  expect((await dc.call(follower, `/v1/kv/a?raw&index=${index}`)).body).toBe("2");
  dc.stalled.clear();
  expect((await clock.until(other)).status).toBe(404);
});

test("a blocking query on a follower ends at its timeout during an election", SLOW, async () => {
  await using dc = await startDatacenter(3, 5);
  const { clock, follower } = dc;
  const other = await dc.watch(follower, "&wait=30s");
  await clock.run(2500);
  const { response } = await dc.watch(follower, "&wait=3s");
  await clock.run(2000);
  dc.datacenter.crash(dc.leader);
  const crashedAtMs = clock.now();
  const { body, atMs } = await clock.until(response);
  expect(body).toBe("0");
  expect(atMs - crashedAtMs).toBeLessThan(1500);
  await clock.until(other.response);
});

test("a blocking query on a follower continues under the next leader", SLOW, async () => {
  await using dc = await startDatacenter(3, 5);
  const watches = [await dc.watch(dc.follower), await dc.watch(dc.follower, "&consistent")];
  dc.datacenter.crash(dc.leader);
  await dc.clock.run(20_000);
  await dc.put("1");
  for (const { response } of watches) expect((await dc.clock.until(response)).body).toBe("1");
});

test("an isolated follower fails reads, also those that block", SLOW, async () => {
  await using dc = await startDatacenter();
  const { follower, datacenter, clock } = dc;
  const watches = [await dc.watch(follower), await dc.watch(follower, "&consistent&wait=500ms")];
  const others = datacenter.servers.filter((server) => server !== follower).map(({ host }) => host);
  datacenter.links.partition([follower.host], others);
  const isolatedAtMs = clock.now();
  await dc.put("1");
  const responses = [dc.send(follower, "/v1/kv/a"), ...watches.map(({ response }) => response)];
  for (const { status, body, atMs } of await clock.until(Promise.all(responses))) {
    expect([status, body]).toEqual([500, expect.stringContaining("No cluster leader")]);
    expect(atMs - isolatedAtMs).toBeLessThan(12_000);
  }
});

test("a follower that does not apply the log forwards its reads", SLOW, async () => {
  await using dc = await startDatacenter();
  const { response } = await dc.watch(dc.follower);
  dc.stalled.add(dc.follower);
  const written = await dc.put("1");
  const read = await dc.call(dc.follower, "/v1/kv/a?raw");
  expect(read.body).toBe("1");
  expect(read.atMs - written.atMs).toBeLessThan(150);
  const next = await dc.call(dc.follower, "/v1/kv/a?raw");
  expect(next.atMs - read.atMs).toBeLessThan(20);
  dc.clock.after(5000, () => dc.stalled.clear());
  expect((await dc.clock.until(response)).body).toBe("1");
});
