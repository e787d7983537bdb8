import { beforeEach, describe, expect, test } from "vitest";
import { noLogger } from "../../platform/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { openWal, type Wal } from "./index.ts";
import {
  contentOf,
  entries,
  entry,
  formatEntry,
  formatModel,
  openWithSmallSegments,
  StoppingDisk,
} from "./testkit.ts";

let platform: SimPlatform;
beforeEach(() => {
  platform = simPlatform({ seed: 1 });
});
const open = (): Promise<Wal> => openWithSmallSegments(platform.disk, platform.clock, "/wal");
const reopen = async (wal: Wal): Promise<Wal> => {
  await wal[Symbol.asyncDispose]();
  return open();
};
const bounds = ({ firstIndex, lastIndex }: Wal) => [firstIndex, lastIndex];
const contents = async (wal: Wal) => formatModel((await contentOf(wal)).found);
const filesIn = async () =>
  ((await platform.disk.list("/wal")) ?? [])
    .map(({ name }) => name)
    .filter((name) => name.endsWith(".wal"));

describe("a write-ahead log", () => {
  test("is empty at first and after reopening", async () => {
    let wal = await open();
    for (let again = 0; again < 2; again += 1) {
      expect(bounds(wal)).toEqual([1, 0]);
      expect([wal.term(0), wal.term(1)]).toEqual([0, undefined]);
      expect(wal.hardState).toEqual({ term: 0, vote: "" });
      expect(wal.state).toBe("ok");
      wal = await reopen(wal);
    }
  });

  test("returns appended entries immediately, and after reopening", async () => {
    let wal = await open();
    const appending = wal.append(entries(1, 3, 1));
    expect(bounds(wal)).toEqual([1, 3]);
    expect(wal.term(3)).toBe(1);
    expect((await wal.read(1, 3, 1000)).map(formatEntry)).toEqual([
      "1:1 entry 1 of term 1",
      "2:1 entry 2 of term 1",
      "3:1 entry 3 of term 1",
    ]);
    await appending;
    for (let index = 4; index <= 30; index += 1) await wal.append([entry(index, 7)]);
    const before = await contents(wal);
    wal = await reopen(wal);
    expect(bounds(wal)).toEqual([1, 30]);
    expect([3, 4, 30, 31].map((index) => wal.term(index))).toEqual([1, 7, 7, undefined]);
    expect(await contents(wal)).toEqual(before);
    expect((await filesIn()).length).toBeGreaterThan(3);
  });

  test("stores bytes of any length and content", async () => {
    let wal = await open();
    const bodies = [0, 1, 7, 8, 100, 511, 512, 5000, 200_000].flatMap((length) => [
      new Uint8Array(length),
      new Uint8Array(length).fill(255),
      platform.random.bytes(length),
      Uint8Array.from({ length }, (_, at) => at >> 9),
    ]);
    const written = bodies.map((bytes, at) => ({ index: at + 1, term: 1, bytes }));
    await wal.append(written);
    wal = await reopen(wal);
    for (const { index, bytes } of written) {
      const [read] = await wal.read(index, index, 0);
      expect(Buffer.compare(read?.bytes ?? Buffer.from("missing"), bytes)).toBe(0);
    }
  });

  test("continues after a truncation", async () => {
    let wal = await open();
    await wal.append(entries(1, 20, 1));
    await wal.truncateFrom(15);
    expect(bounds(wal)).toEqual([1, 14]);
    expect([14, 15].map((index) => wal.term(index))).toEqual([1, undefined]);
    wal = await reopen(wal);
    expect(bounds(wal)).toEqual([1, 14]);
    await wal.append(entries(15, 16, 2));
    await wal.truncateFrom(3);
    await wal.append([entry(3, 3)]);
    wal = await reopen(wal);
    expect(await contents(wal)).toEqual([
      "@0:0",
      "1:1 entry 1 of term 1",
      "2:1 entry 2 of term 1",
      "3:3 entry 3 of term 3",
    ]);
    await wal.truncateFrom(4);
    await wal.truncateFrom(1);
    wal = await reopen(wal);
    expect(bounds(wal)).toEqual([1, 0]);
  });

  test("deletes whole segments, and keeps the term before the first remaining entry", async () => {
    let wal = await open();
    await wal.append(entries(1, 30, 1));
    for (let index = 31; index <= 60; index += 1) await wal.append([entry(index, 2)]);
    const before = wal.sizeBytes;
    await wal.dropThrough(45);
    expect(wal.firstIndex).toBeLessThanOrEqual(46);
    expect(wal.firstIndex).toBeGreaterThan(40);
    expect(wal.sizeBytes).toBeLessThan(before / 2);
    const first = wal.firstIndex;
    wal = await reopen(wal);
    expect(bounds(wal)).toEqual([first, 60]);
    expect([first - 2, first - 1, first].map((index) => wal.term(index))).toEqual([
      undefined,
      2,
      2,
    ]);
    await wal.dropThrough(1000);
    expect(wal.lastIndex).toBe(60);
    expect(await filesIn()).toHaveLength(1);
  });

  test("deletes a segment whose later entries were truncated", async () => {
    const wal = await open();
    await wal.append(entries(1, 10, 1));
    await wal.truncateFrom(5);
    await wal.append(entries(5, 6, 2));
    await wal.dropThrough(4);
    expect(wal.firstIndex).toBe(5);
    expect(await filesIn()).toHaveLength(1);
  });

  test("resetTo removes all entries and continues at another index", async () => {
    let wal = await open();
    await wal.append(entries(1, 20, 1));
    const resetting = wal.resetTo(100, 3);
    expect(bounds(wal)).toEqual([101, 100]);
    await resetting;
    wal = await reopen(wal);
    expect(bounds(wal)).toEqual([101, 100]);
    expect([20, 99, 100, 101].map((index) => wal.term(index))).toEqual([
      undefined,
      undefined,
      3,
      undefined,
    ]);
    await wal.append([entry(101, 4)]);
    wal = await reopen(wal);
    expect(await contents(wal)).toEqual(["@100:3", "101:4 entry 101 of term 4"]);
    await wal.resetTo(5, 1);
    expect(bounds(await reopen(wal))).toEqual([6, 5]);
  });

  test("stores term and vote", async () => {
    let wal = await open();
    const saving = wal.saveHardState({ term: 3, vote: "größer" });
    expect(wal.hardState).toEqual({ term: 0, vote: "" });
    await saving;
    expect(wal.hardState).toEqual({ term: 3, vote: "größer" });
    wal = await reopen(wal);
    expect(wal.hardState).toEqual({ term: 3, vote: "größer" });
    await Promise.all([
      wal.saveHardState({ term: 4, vote: "" }),
      wal.saveHardState({ term: 4, vote: "a" }),
      wal.saveHardState({ term: 5, vote: "" }),
    ]);
    expect((await reopen(wal)).hardState).toEqual({ term: 5, vote: "" });
  });

  test("keeps term and vote if their files are lost one after the other", async () => {
    let wal = await open();
    await wal.saveHardState({ term: 5, vote: "a" });
    for (const name of ["hard-state", "manifest", "hard-state"]) {
      await wal[Symbol.asyncDispose]();
      await platform.disk.remove(`/wal/${name}`);
      wal = await open();
      expect(wal.hardState).toEqual({ term: 5, vote: "a" });
    }
  });

  test("does not open without term and vote", async () => {
    const wal = await open();
    await wal.append([entry(1, 1)]);
    await wal[Symbol.asyncDispose]();
    await platform.disk.remove("/wal/hard-state");
    await platform.disk.remove("/wal/manifest");
    await expect(open()).rejects.toMatchObject({ code: "disk/failed", message: /missing/ });
    await platform.disk.replace("/wal/hard-state", Buffer.from("invalid"));
    await expect(open()).rejects.toMatchObject({ code: "disk/failed", message: /corrupt/ });
  });

  test("reads at least one entry and respects the size limit, from memory and from disk", async () => {
    let wal = await open();
    const all = Array.from({ length: 10 }, (_, at) => entry(at + 1, 1, "x".repeat(100)));
    await wal.append(all);
    for (let again = 0; again < 2; again += 1) {
      expect(await wal.read(2, 10, 0)).toEqual(all.slice(1, 2));
      expect(await wal.read(10, 10, 1)).toEqual(all.slice(9));
      const some = await wal.read(1, 10, 350);
      expect(some.length).toBeGreaterThan(0);
      expect(some).toEqual(all.slice(0, some.length));
      expect(some.length * 100).toBeLessThanOrEqual(350);
      wal = await reopen(wal);
    }
  });

  test("reads entries from disk that are no longer in memory", async () => {
    const logger = noLogger;
    await using wal = await openWal({ ...platform, directory: "/wal", logger });
    const body = "x".repeat(500_000);
    for (let index = 1; index <= 20; index += 1) await wal.append([entry(index, 1, body)]);
    expect((await wal.read(1, 1, 1))[0]?.bytes).toHaveLength(500_000);
    expect((await wal.read(20, 20, 1))[0]?.bytes).toHaveLength(500_000);
  });
});

describe("batches", () => {
  const openWithCallLog = async (): Promise<{ wal: Wal; calls: string[] }> => {
    const disk = new StoppingDisk(platform.disk);
    const wal = await openWal({ disk, clock: platform.clock, directory: "/wal", logger: noLogger });
    await wal.append([entry(1, 1)]);
    disk.calls.length = 0;
    return { wal, calls: disk.calls };
  };

  test("appends from one synchronous block are one write and one sync", async () => {
    const { wal, calls } = await openWithCallLog();
    await Promise.all(Array.from({ length: 50 }, (_, at) => wal.append([entry(at + 2, 1)])));
    expect(calls).toEqual(["write", "sync"]);
  });

  test("appends during a sync share the next one", async () => {
    const { wal, calls } = await openWithCallLog();
    let resume = (): void => {};
    platform.disk.pace = () => new Promise((resolve) => (resume = resolve));
    const appends = [wal.append([entry(2, 1)])];
    for (let ticks = 0; ticks < 10; ticks += 1) await Promise.resolve();
    for (let index = 3; index < 40; index += 1) appends.push(wal.append([entry(index, 1)]));
    platform.disk.pace = () => Promise.resolve();
    resume();
    await Promise.all(appends);
    expect(calls).toEqual(["write", "sync", "write", "sync"]);
  });

  test("term and vote are durable before later entries", async () => {
    const { wal, calls } = await openWithCallLog();
    const order: string[] = [];
    await Promise.all([
      wal.append([entry(2, 1)]).then(() => order.push("first")),
      wal.saveHardState({ term: 2, vote: "a" }).then(() => order.push("vote")),
      wal.append([entry(3, 2)]).then(() => order.push("second")),
    ]);
    expect(order).toEqual(["first", "vote", "second"]);
    expect(calls).toEqual(["write", "sync", "replace", "replace", "write", "sync"]);
  });

  test("keeps all entries in memory until they are durable, regardless of their size", async () => {
    const { wal } = await openWithCallLog();
    const first = wal.append([entry(2, 1)]);
    await Promise.resolve();
    const body = "x".repeat(500_000);
    const later = Array.from({ length: 12 }, (_, at) => wal.append([entry(at + 3, 1, body)]));
    await first;
    expect((await wal.read(3, 3, 0)).map(({ index }) => index)).toEqual([3]);
    await Promise.all(later);
    expect((await wal.read(3, 3, 0)).map(({ index }) => index)).toEqual([3]);
  });

  test("entries that are truncated before they are durable are rejected", async () => {
    const { wal } = await openWithCallLog();
    const remaining = wal.append([entry(2, 1)]);
    const truncated = wal.append([entry(3, 1), entry(4, 1)]);
    const truncating = wal.truncateFrom(4);
    await expect(truncated).rejects.toMatchObject({ code: "disk/failed", message: /truncated/ });
    await Promise.all([remaining, truncating, wal.append([entry(4, 2)])]);
    expect((await contents(wal)).slice(1)).toEqual([
      "1:1 entry 1 of term 1",
      "2:1 entry 2 of term 1",
      "3:1 entry 3 of term 1",
      "4:2 entry 4 of term 2",
    ]);
    const reset = wal.append([entry(5, 2)]);
    await Promise.all([expect(reset).rejects.toThrow("truncated"), wal.resetTo(9, 2)]);
  });

  test("a closed log accepts no changes", async () => {
    const { wal } = await openWithCallLog();
    const last = wal.append([entry(2, 1)]);
    await wal[Symbol.asyncDispose]();
    await last;
    await expect(wal.append([entry(3, 1)])).rejects.toThrow("closed");
    await expect(wal.saveHardState({ term: 1, vote: "" })).rejects.toThrow("closed");
    await wal[Symbol.asyncDispose]();
  });
});

test.each<[string, (wal: Wal) => Promise<void>, indexes: number[]]>([
  ["truncated", (wal) => wal.truncateFrom(2), [1]],
  [
    "replaced",
    async (wal) => void (await Promise.all([wal.truncateFrom(2), wal.append(entries(2, 3, 2))])),
    [1],
  ],
  ["reset to the first one", (wal) => wal.resetTo(1, 1), []],
  ["reset to a later one", (wal) => wal.resetTo(9, 1), []],
])(
  "a read from the disk omits the entries that are %s while it runs",
  async (_, change, indexes) => {
    const written = await open();
    await written.append(entries(1, 3, 1));
    await using wal = await reopen(written);
    const [read] = await Promise.all([wal.read(1, 3, 1000), change(wal)]);
    expect(read.map(({ index }) => index)).toEqual(indexes);
  },
);

test("durable entries leave the memory once they were read, and not before", async () => {
  const wal = await open();
  const large = (index: number) => ({ index, term: 1, bytes: new Uint8Array(50_000).fill(index) });
  const first = large(1);
  const readFirst = async () => (await wal.read(1, 3, Infinity))[0];
  await wal.append([first, large(2), large(3)]);
  expect((await readFirst()) === first).toBe(true);

  await wal.append([large(4)]);
  const reread = await readFirst();
  expect([reread === first, reread?.bytes.at(-1)]).toEqual([false, 1]);
});
