/** @module-tag ci */
import { pbkdf2 } from "node:crypto";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { startCluster } from "./index.ts";

/** A new leader can answer other reads before it has applied its log. */
const CONSISTENT = { consistency: "consistent" } as const;

test(
  "a cluster survives the loss of its leader, and the same seed produces the same run",
  { tags: "ci" },
  async () => {
    const recordRun = async (seed: number): Promise<readonly string[]> => {
      const record: string[] = [];
      await using cluster = await startCluster({ seed, servers: 3, clients: 1 });
      const client = cluster.client("node-4");
      await client.kv.put("app/color", "green");
      const first = await cluster.leader();
      record.push(first, String(cluster.wallMs));
      cluster.kill(first);
      expect((await client.kv.get("app/color", CONSISTENT))?.text()).toBe("green");
      const second = await cluster.leader();
      expect(second).not.toBe(first);
      record.push(second, String(cluster.wallMs));
      await cluster.start(first);
      await cluster.advance("20s");
      const members = await cluster.client(first).agent.members();
      expect(members.map(({ Status }) => Status)).toEqual([1, 1, 1, 1]);
      return record;
    };
    const one = await recordRun(7);
    expect(await recordRun(7)).toEqual(one);
    expect(await recordRun(8)).not.toEqual(one);
  },
);

test("an isolated leader cannot write, and its watches receive the change after the partition heals", async () => {
  await using cluster = await startCluster({ servers: 3 });
  const leader = await cluster.leader();
  const other = cluster.nodes.find((name) => name !== leader) ?? "";
  {
    using _split = cluster.partition(leader);
    const rejected = cluster.client(leader).kv.put("a", "lost", { timeoutMs: 5000 });
    await expect(rejected).rejects.toThrow();
    await cluster.advance("10s");
    await cluster.client(other).kv.put("a", "kept");
  }
  const watch = cluster.client(leader).kv.watch("a");
  await cluster.advance("10s");
  const { value } = await cluster.until(watch.next());
  expect(value?.text()).toBe("kept");
  await watch.return();
});

test.each(["10s", "5m"])(
  "signals the loss of a lock with a TTL of %s before another client can acquire it",
  async (ttl) => {
    await using cluster = await startCluster({ servers: 1, clients: 2 });
    const lock = await cluster.client("node-2").lock("job", { ttl });
    let lostAt = Number.POSITIVE_INFINITY;
    lock.signal.addEventListener("abort", () => (lostAt = cluster.wallMs));
    const split = cluster.partition("node-2");
    const other = await cluster.client("node-3").lock("job", { ttl: "10s" });
    // The node was marked as failed after about 5 s: then the lock delay applies.
    expect(cluster.wallMs - lostAt).toBeGreaterThan(1000);
    expect(other.fence.number).toBeGreaterThan(lock.fence.number);
    split[Symbol.dispose]();
    await Promise.all([lock.release(), other.release()]);
  },
  180_000,
);

test("rejects an unknown node", async () => {
  await using cluster = await startCluster({ servers: 1 });
  expect(() => cluster.kill("node-2")).toThrow("no node node-2: there are node-1");
});

test("virtual time stands still while busy threads delay a snapshot", { tags: "ci" }, async () => {
  await using cluster = await startCluster({ servers: 1 });
  const client = cluster.client();
  await client.kv.put("color", "blue");
  // Compression uses the thread pool of Node, which has four threads.
  const occupyThreads = () =>
    Promise.all([1, 2, 3, 4].map(() => promisify(pbkdf2)("a", "b", 400_000, 64, "sha512")));
  const save = async () => cluster.until(new Response(await client.snapshot.save()).arrayBuffer());
  const [, archive] = await Promise.all([occupyThreads(), save()]);
  await client.kv.delete("color");
  await Promise.all([occupyThreads(), client.snapshot.restore(new Uint8Array(archive))]);
  expect(await client.kv.keys("")).toEqual(["color"]);
});

test("advances the clock while an election starts, hands over and shuts down", async () => {
  await using cluster = await startCluster({ seed: 7, servers: 1 });
  const client = cluster.client();
  const stop = new AbortController();
  const leaders: string[] = [];
  const compete = async (name: string): Promise<void> => {
    for await (const term of client.election("jobs/leader", { signal: stop.signal })) {
      if (await term.put("jobs/last", name)) leaders.push(name);
      if (leaders.length === 1) break;
      stop.abort(new Error("shutdown"));
    }
  };

  await expect(Promise.all([compete("a"), compete("b")])).rejects.toThrow("shutdown");
  expect(leaders.toSorted()).toEqual(["a", "b"]);
  expect(await client.session.list()).toEqual([]);
});
