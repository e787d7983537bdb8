import { expect, test, vi } from "vitest";
import { DISK_DEADLINE_MS, withDiskDeadlines, withoutDiskDeadlines } from "./disk-deadlines.ts";
import { simPlatform } from "./sim/index.ts";
import { pause } from "./timers.ts";

const HUNG = /the disk is not responding/;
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

test("hung changes occupy 16 threads, all fail at the first deadline, and leave reads alone", async () => {
  const machine = simPlatform({ seed: 1 });
  const { disk } = withDiskDeadlines(machine);
  const remove = vi.spyOn(machine.disk, "remove");
  using _hang = machine.disk.hang((operation) => operation === "remove");
  const statuses = statusesOf(PATHS.map((path) => disk.remove(path)));
  expect(await machine.clock.until(statuses, DISK_DEADLINE_MS + 1)).toEqual(new Set(["rejected"]));
  expect(remove).toHaveBeenCalledTimes(16);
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

test.each([
  ["succeeds if the disk answers after the pause", 2000, "fulfilled"],
  ["fails if the disk still hangs for the time of the deadline", DISK_DEADLINE_MS, "rejected"],
])("a call during which the process is paused %s", async (_, hangMs, status) => {
  const machine = simPlatform({ seed: 1 });
  const { clock } = machine;
  const resumesAt = clock.now() + 3 * DISK_DEADLINE_MS;
  // The timers that become due during the pause fire at its end.
  const pausedClock = {
    now: () => clock.now(),
    wallMs: () => clock.wallMs(),
    after: (delayMs: number, fire: () => void) =>
      clock.after(Math.max(delayMs, resumesAt - clock.now()), fire),
  };
  const { disk } = withDiskDeadlines({ clock: pausedClock, disk: machine.disk });
  const hang = machine.disk.hang();
  const statuses = statusesOf([disk.replace("/a", Uint8Array.of(1))]);
  await clock.run(resumesAt - clock.now() + hangMs);
  hang[Symbol.dispose]();
  expect(await clock.until(statuses)).toEqual(new Set([status]));
});
