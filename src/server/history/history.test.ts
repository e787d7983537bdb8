import * as fc from "fast-check";
import { expect, test } from "vitest";
import { timeAt } from "../../encoding/go/index.ts";
import type { HealthCheck } from "../../model/index.ts";
import { noLogger, noMeter } from "../../platform/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { kvs, registration } from "../endpoints/testkit.ts";
import { Store } from "../state/index.ts";
import { History } from "./history.ts";
import { decodeEntries } from "./journal-format.ts";

/** A server whose test plays the part of Raft. */
async function start(platform: SimPlatform = simPlatform({ seed: 1 }), minIndex = 0) {
  await platform.disk.makeDirectory("/data");
  const store = new Store();
  const raft = { isLive: true, snapshotIndex: 0 };
  const history = new History({
    platform,
    logger: noLogger,
    meter: noMeter,
    log: {
      appliedIndex: () => store.lastIndex,
      snapshotIndex: () => raft.snapshotIndex,
      isLive: () => raft.isLive,
    },
    server: "s1",
    dataDir: "/data",
    retentionMs: 3_600_000,
    excludePrefixes: [],
    maxVersions: 20,
  });
  store.observe(history);
  await platform.clock.until(history.open(minIndex));
  return {
    platform,
    store,
    raft,
    history,
    /** Sets the key `k` at each index. */
    apply(from: number, through = from): void {
      for (let index = from; index <= through; index += 1) {
        store.apply(index, kvs("set", "k", { Value: Buffer.from(`value ${index}.`) }));
      }
    },
    restore(index: number): void {
      raft.snapshotIndex = index;
      store.restore({ tables: store.snapshot(), lastIndex: index });
    },
    /** Returns the indexes of changes and gaps in a journal, oldest first. */
    async read(at = 0): Promise<string> {
      const found: string[] = [];
      for await (const { entries } of history.journals[at]?.read({
        afterIndex: 0,
        throughIndex: Infinity,
      }) ?? []) {
        for (const { afterIndex, index, gap, changes } of entries) {
          if (gap !== "") found.unshift(`gap ${afterIndex + 1}-${index}`);
          else if ([...changes].length > 0) found.unshift(String(index));
        }
      }
      return found.join();
    },
    flush: () => platform.clock.run(1000),
    stop: () => platform.clock.until(history[Symbol.asyncDispose]()),
  };
}

const filesOf = ({ disk }: SimPlatform): string[] => [...disk.filesBelow("/data/history").keys()];
const contentOf = (platform: SimPlatform): string =>
  filesOf(platform)
    .map((path) => Buffer.from(platform.disk.peek(path)).toString("latin1"))
    .join();

test("records nothing that a new server applies before it has caught up, also after a restart", async () => {
  const first = await start();
  first.raft.isLive = false;
  first.apply(1, 3);
  first.raft.isLive = true;
  first.apply(4);
  await first.stop();
  const second = await start(first.platform);
  second.raft.isLive = false;
  second.apply(1, 5);
  await second.flush();
  expect(await second.read()).toBe("4,5");
  expect(contentOf(first.platform).match(/value \d/g)).toEqual(["value 3", "value 4"]);
});

test("writes its last segments again after another program has deleted the folder", async () => {
  const first = await start();
  first.apply(1, 2);
  await first.flush();
  for (const path of filesOf(first.platform)) await first.platform.disk.remove(path);
  await first.platform.disk.removeDirectory("/data/history");
  first.apply(3);
  await first.stop();
  expect(await (await start(first.platform)).read()).toBe("1,2,3");
});

test("counts the size of each segment after a restart, so that the journal stays within its limit", async () => {
  const first = await start();
  for (const index of [1, 2, 3]) {
    first.apply(index);
    // A segment gets no further entries after a sixteenth of the retention.
    await first.platform.clock.run(240_000);
  }
  await first.stop();
  const files = [...first.platform.disk.filesBelow("/data/history")];
  const sizes = files
    .filter(([path]) => path.includes("keys-"))
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([, size]) => size);
  expect(sizes.length).toBeGreaterThan(2);
  const second = await start(first.platform);
  expect(second.history.journals[0]?.segments.map(({ sizeBytes }) => sizeBytes)).toEqual(sizes);
});

test("knows since when a check has its failing status, unless it has missed that change", async () => {
  const { platform, store, raft, history, restore } = await start();
  const register = async (Status: HealthCheck["Status"], Output = "") => {
    await platform.clock.run(1000);
    const body = registration("n1", { checks: [{ CheckID: "c", Status, Output }] });
    store.apply(store.lastIndex + 1, { type: "Register", body });
    return timeAt(Math.floor(platform.clock.wallMs()));
  };
  const since = (Node = "n1", CheckID = "c") => history.failingSince({ Node, CheckID });
  await register("passing");
  expect(since()).toBeNull();
  expect(await register("warning")).toEqual(since());
  const criticalAt = await register("critical");
  await register("critical", "another output");
  expect([since(), since("n2"), since("n1", "other")]).toEqual([criticalAt, null, null]);
  await register("passing");
  expect(since()).toBeNull();

  await register("critical");
  const body = { Datacenter: "dc1", Node: "n1", ServiceID: "", CheckID: "c" };
  store.apply(store.lastIndex + 1, { type: "Deregister", body });
  expect(since()).toBeNull();

  await register("critical");
  restore(store.lastIndex + 1);
  expect(since()).toBeNull();

  await register("warning");
  raft.isLive = false;
  await register("critical");
  expect(since()).toBeNull();
});

test("a snapshot is a gap only if the journal ends before it", async () => {
  const first = await start();
  first.apply(1, 2);
  first.history.checkpoint();
  await first.stop();
  const second = await start(first.platform);
  second.restore(2);
  second.apply(3);
  second.restore(6);
  second.apply(7);
  expect([await second.read(), await second.read(1)]).toEqual(["1,2,3,gap 4-6,7", "gap 4-6"]);
});

test.each([
  ["an empty or imported log", 3],
  ["a log that has lost entries", 0],
])("deletes the journals beside %s", async (_, minIndex) => {
  const first = await start();
  first.apply(1, 2);
  await first.stop();
  const second = await start(first.platform, minIndex);
  second.store.apply(2, kvs("set", "other"));
  await second.flush();
  expect(await second.read()).toBe("2");
  expect(contentOf(first.platform)).not.toContain("value");
});

test("a purge covers the files, the queue, entries that arrive late, and a replay", async () => {
  const first = await start();
  first.apply(1, 2);
  await first.flush();
  first.apply(3);
  expect(await first.history.purge(4)).toBe(true);
  first.apply(4, 5);
  await first.stop();
  const second = await start(first.platform);
  second.raft.isLive = false;
  second.apply(1, 5);
  await second.flush();
  expect(await second.read()).toBe("5");
  expect(contentOf(first.platform).match(/value \d/g)).toEqual(["value 4"]);
});

test("a purge on a hung disk reports its failure, and ends when the disk works", async () => {
  const { platform, history, ...server } = await start();
  {
    using _hang = platform.disk.hang((operation) => operation === "write");
    server.apply(1, 2);
    await server.flush();
    expect(await platform.clock.until(history.purge(0))).toBe(false);
    expect(await server.read()).toBe("");
  }
  await server.flush();
  expect(contentOf(platform)).not.toContain("value");
});

test("deletes its files on a nearly full disk, and writes the recent changes again afterward", async () => {
  const { platform, ...server } = await start();
  server.apply(1);
  await server.flush();
  platform.disk.capacityBytes = 60_000_000;
  server.apply(2);
  await server.flush();
  expect(filesOf(platform)).toEqual([]);
  platform.disk.capacityBytes = Infinity;
  server.apply(3);
  await server.stop();
  expect(await (await start(platform)).read()).toBe("1,2,3");
});

test("a flood of values keeps its rows, and displaces neither smaller changes nor the catalog", async () => {
  const { store, ...server } = await start();
  store.apply(1, { type: "Register", body: registration("n1") });
  for (let index = 2; index <= 70; index += 1) {
    store.apply(
      index,
      kvs("set", "large", { Value: new Uint8Array(512 * 1024), Flags: BigInt(index) }),
    );
  }
  server.apply(71);
  expect(await server.read()).toBe(Array.from({ length: 70 }, (_, at) => at + 2).join());
  expect(await server.read(1)).toBe("1");
});

test.each([
  ["a working disk", 129, 1],
  ["a hung disk", 0, 34],
])("limits files and memory with %s", { tags: "extended" }, async (disk, filesMiB, memoryMiB) => {
  const { platform, store, history, ...server } = await start();
  using _hang = platform.disk.hang(() => disk === "a hung disk");
  for (let index = 1; index <= 280; index += 1) {
    store.apply(
      index,
      kvs("set", "large", { Value: new Uint8Array(512 * 1024), Flags: BigInt(index) }),
    );
    await server.flush();
  }
  const sumMiB = (sizes: readonly number[]): number =>
    sizes.reduce((sum, size) => sum + size / 2 ** 20, 0);
  const segments = history.journals.flatMap((journal) => journal.segments);
  expect(sumMiB([...platform.disk.filesBelow("/data/history").values()])).toBeLessThanOrEqual(
    filesMiB,
  );
  expect(sumMiB(segments.map(({ bytes }) => bytes?.length ?? 0))).toBeLessThan(memoryMiB + 0.1);
  expect(await server.read()).toBe(Array.from({ length: 280 }, (_, at) => at + 1).join());
});

test("a burst within the limit has no gap on a slow disk", { tags: "extended" }, async () => {
  const { platform, store, ...server } = await start();
  using _hang = platform.disk.hang();
  for (let index = 1; index <= 60; index += 1) {
    store.apply(
      index,
      kvs("set", "large", { Value: new Uint8Array(512 * 1024), Flags: BigInt(index) }),
    );
  }
  await server.flush();
  server.apply(61);
  await server.flush();
  expect((await server.read()).split(",")).toHaveLength(61);
});

test("a new leader gets an index without a command", async () => {
  const server = await start();
  server.history.leaderChanged("s1");
  server.apply(1);
  server.history.leaderChanged("s2");
  server.apply(2);
  server.apply(4);
  expect(await server.read(2)).toBe("3");
});

test("decodes only the intact start of a damaged file", async () => {
  const { platform, ...server } = await start();
  for (const index of [1, 2, 3]) {
    server.apply(index);
    await server.flush();
  }
  const file = platform.disk.peek(filesOf(platform).find((path) => path.includes("keys")) ?? "");
  const show = (bytes: Uint8Array) =>
    decodeEntries(bytes).map((one) => ({ ...one, changes: [...one.changes] }));
  const intact = show(file);
  expect(intact.at(-1)?.index).toBe(3);
  fc.assert(
    fc.property(
      fc.nat(file.length),
      fc.uint8Array({ maxLength: 20 }),
      fc.nat(20),
      (at, bytes, count) => {
        const found = show(
          Uint8Array.from([...file.subarray(0, at), ...bytes, ...file.subarray(at + count)]),
        );
        expect(found).toEqual(intact.slice(0, found.length));
      },
    ),
    { numRuns: 300 },
  );
});

test("never stores the copies of settings that a log of version 2.0 replays", async () => {
  const { platform, store, apply, flush } = await start();
  for (const index of [1, 2]) {
    store.apply(
      index,
      kvs("set", "app/.run/web/good", { Value: Buffer.from(`password ${index}`) }),
    );
  }
  apply(3, 4);
  await flush();

  expect(contentOf(platform)).toContain("value 3");
  expect(contentOf(platform)).not.toContain("password");
});
