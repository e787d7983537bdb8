// Two client agents use the same follower. The busy one sends its writes to the leader, and must
// never wait longer than the quiet one, whose writes the follower forwards.
import { expect, test, vi } from "vitest";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";
import type { KvsRequest } from "../../../src/model/index.ts";
import { RpcPool } from "../../../src/rpc/index.ts";
import { startSteeredCluster, type SteeredCluster } from "../scenarios/steered-cluster.ts";

const RPC_PORT = 8300;
const BUSY_INTERVAL_MS = 16;
/** The quiet agent makes one write for this many of the busy one. */
const QUIET_EVERY = 4;

interface Write {
  readonly key: string;
  readonly startedAt: number;
  endedAt: number;
  body: string;
}

async function startWriters(settings = "") {
  const cluster = await startSteeredCluster({ used: "follower", clientCount: 2, settings });
  const { clock, send } = cluster;
  const [busy, quiet] = cluster.clients as [SimAgent, SimAgent];
  const calls = vi.spyOn(RpcPool.prototype, "call");
  const writes = { busy: [] as Write[], quiet: [] as Write[] };
  const start = (agent: SimAgent, list: Write[]): void => {
    const key = `${agent.name}/${list.length}`;
    const write = { key, startedAt: clock.now(), endedAt: Infinity, body: "" };
    list.push(write);
    // With `cas=0`, a write that is executed twice returns false.
    void send(agent, `PUT /v1/kv/${key}?cas=0`).then(({ body }) =>
      Object.assign(write, { endedAt: clock.now(), body: body.trim() }),
    );
  };

  return {
    cluster,
    busy,
    writes,
    calls,
    async write(durationMs: number): Promise<void> {
      for (let count = 0; count * BUSY_INTERVAL_MS < durationMs; count += 1) {
        start(busy, writes.busy);
        if (count % QUIET_EVERY === 0) start(quiet, writes.quiet);
        await clock.run(BUSY_INTERVAL_MS);
      }
    },
    /** Returns the servers to which a client agent has sent its last write. */
    lastServersOf: (list: readonly Write[]): string[] =>
      calls.mock.calls
        .filter(([, , , options]) => options?.origin === undefined)
        .filter(([, , args]) => (args as Partial<KvsRequest>).DirEnt?.Key === list.at(-1)?.key)
        .map(([{ name }]) => name),
    async [Symbol.asyncDispose]() {
      calls.mockRestore();
      await cluster.end();
    },
  };
}

const failuresOf = (list: readonly Write[]) => list.filter(({ body }) => body !== "true");
const longestMs = (list: readonly Write[]): number =>
  Math.max(...list.map(({ startedAt, endedAt }) => endedAt - startedAt));

function cutOff({ links, leader }: SteeredCluster, others: readonly SimAgent[]): void {
  const hosts = others.filter((one) => one !== leader).map(({ host }) => host);
  links.cut([leader.host], hosts, RPC_PORT);
  links.cut(hosts, [leader.host], RPC_PORT);
}

test("only a busy agent writes to the leader, reads its writes, and then disconnects", async () => {
  await using writers = await startWriters();
  const { cluster, busy, writes, calls, write, lastServersOf } = writers;
  using closeIfIdle = vi.spyOn(RpcPool.prototype, "closeIfIdle");
  await write(1200);
  expect(lastServersOf(writes.busy)).toEqual([cluster.leader.name]);
  expect(lastServersOf(writes.quiet)).toEqual([cluster.used.name]);

  await cluster.call(busy, "PUT /v1/kv/a", "new");
  expect((await cluster.call(busy, "GET /v1/kv/a?raw")).body).toBe("new");
  const reads = calls.mock.calls.filter(([, method]) => method === "KVS.Get");
  expect(reads.map(([{ name }]) => name)).toEqual([cluster.used.name]);

  await cluster.clock.run(10_000);
  expect(closeIfIdle.mock.contexts).toMatchObject([{ closedCount: 1 }]);
  expect(failuresOf(writes.busy)).toEqual([]);
});

test.each<[string, (cluster: SteeredCluster) => unknown]>([
  ["crashes", ({ leader }) => leader.crash()],
  ["freezes", ({ leader }) => leader.pause()],
  ["has a hung disk", ({ leader }) => leader.disk.hang()],
  ["is cut off from the servers", (cluster) => cutOff(cluster, cluster.servers)],
  ["hands over", ({ send, healthy }) => send(healthy, "POST /v1/operator/raft/transfer-leader")],
])(
  "a busy agent recovers no later than a quiet one when the leader %s",
  { tags: "extended" },
  async (_name, fault) => {
    await using writers = await startWriters();
    const { cluster, writes, write, lastServersOf } = writers;
    await write(1200);
    void fault(cluster);
    await write(8000);
    await cluster.clock.run(10_000);

    const toleranceMs = 2 * QUIET_EVERY * BUSY_INTERVAL_MS;
    expect(writes.busy.filter(({ body }) => body === "false")).toEqual([]);
    expect(longestMs(writes.busy)).toBeLessThan(longestMs(writes.quiet) + toleranceMs);
    // The quiet agent can happen to have no write in flight when the leader fails.
    const failuresMax = QUIET_EVERY * (failuresOf(writes.quiet).length + 1);
    expect(failuresOf(writes.busy).length).toBeLessThan(failuresMax);
    const next = cluster.servers.find((one) => one !== cluster.leader && one.isLeader);
    expect(lastServersOf(writes.busy)).toEqual([next?.name]);
  },
);

test("an agent that cannot reach the leader loses no write and no time", async () => {
  await using writers = await startWriters();
  const { cluster, busy, writes, write } = writers;
  cutOff(cluster, [busy]);
  await write(2000);
  await cluster.clock.run(200);
  expect(failuresOf(writes.busy)).toEqual([]);
  expect(longestMs(writes.busy)).toBeLessThan(200);
});

test("an agent that loses its link to the leader fails only the writes of half a second", async () => {
  await using writers = await startWriters();
  const { cluster, busy, writes, write, lastServersOf } = writers;
  await write(1200);
  cutOff(cluster, [busy]);
  const cutAt = cluster.clock.now();
  await write(3000);
  await cluster.clock.run(200);

  const failures = failuresOf(writes.busy);
  expect(failures[0]?.body).toContain("may have taken effect");
  expect(failures.filter(({ startedAt }) => startedAt > cutAt + 500)).toEqual([]);
  expect(longestMs(writes.busy)).toBeLessThan(2500);
  expect(lastServersOf(writes.busy)).toEqual([cluster.used.name]);
});
