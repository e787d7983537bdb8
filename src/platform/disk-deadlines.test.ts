import { expect, test, vi } from "vitest";
import { DISK_DEADLINE_MS, withDiskDeadlines, withoutDiskDeadlines } from "./disk-deadlines.ts";
import { simPlatform } from "./sim/index.ts";
import { pause } from "./timers.ts";

const HUNG = /the disk does not respond/;
const PATHS = Array.from({ length: 200 }, (_, i) => `/${i}`);
const statusesOf = async (calls: readonly Promise<unknown>[]): Promise<Set<string>> =>
  new Set((await Promise.allSettled(calls)).map(({ status }) => status));

test("a call that returns after its deadline does not overwrite a later change", async () => {
  const machine = simPlatform({ seed: 1 });
  const { clock, disk } = withDiskDeadlines(machine);
  const hang = machine.disk.hang((_, path) => path === "/a");
  await expect(machine.clock.until(disk.replace("/a", Uint8Array.of(1)))).rejects.toThrow(HUNG);
  expect(clock.now()).toBe(simPlatform({ seed: 1 }).clock.now() + DISK_DEADLINE_MS);
  await expect(disk.replace("/a", Uint8Array.of(2))).rejects.toThrow(HUNG);
  await disk.replace("/b", Uint8Array.of(2));
  hang[Symbol.dispose]();
  await machine.clock.run(1);
  await disk.replace("/a", Uint8Array.of(3));
  expect(await disk.read("/a")).toEqual(Uint8Array.of(3));
});

test("hung changes occupy four threads, all fail at the first deadline, and leave reads alone", async () => {
  const machine = simPlatform({ seed: 1 });
  const { disk } = withDiskDeadlines(machine);
  const remove = vi.spyOn(machine.disk, "remove");
  using _hang = machine.disk.hang((operation) => operation === "remove");
  const statuses = statusesOf(PATHS.map((path) => disk.remove(path)));
  expect(await machine.clock.until(statuses, DISK_DEADLINE_MS + 1)).toEqual(new Set(["rejected"]));
  expect(remove).toHaveBeenCalledTimes(4);
  expect(await disk.list("/")).toEqual([]);
});

test("a disk that needs a second for each call fails none, however long the queue is", async () => {
  const machine = simPlatform({ seed: 1 });
  const { clock, disk } = withDiskDeadlines(machine);
  machine.disk.pace = () => pause(clock, 1000, new AbortController().signal);
  const statuses = statusesOf(PATHS.map((path) => disk.replace(path, Uint8Array.of(1))));
  expect(await machine.clock.until(statuses, 60_000)).toEqual(new Set(["fulfilled"]));
});

test("an open file has deadlines too, and the original disk has none", async () => {
  const machine = simPlatform({ seed: 1 });
  const limited = withDiskDeadlines(withDiskDeadlines(machine));
  const file = await limited.disk.open("/a");
  using _hang = machine.disk.hang();
  await expect(machine.clock.until(file.sync())).rejects.toThrow(HUNG);
  expect(withoutDiskDeadlines(limited).disk).toBe(machine.disk);
});
