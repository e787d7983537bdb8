import { beforeEach, expect, test } from "vitest";
import { overlayDisk } from "./overlay-disk.ts";
import type { Disk } from "./platform.ts";
import { simPlatform } from "./sim/index.ts";

const textOf = (bytes: Uint8Array | undefined): string | undefined =>
  bytes === undefined ? undefined : Buffer.from(bytes).toString();

let base: Disk;
let overlay: Disk;
beforeEach(async () => {
  base = simPlatform({ seed: 1 }).disk;
  await base.makeDirectory("/d/sub");
  await base.replace("/d/a", Buffer.from("alpha"));
  await base.replace("/d/b", Buffer.from("beta"));
  overlay = overlayDisk(base);
});
const namesOf = async (disk: Disk, path: string) =>
  (await disk.list(path))?.map(({ name }) => name);

test("reads from the base disk and never changes it", async () => {
  await overlay.replace("/d/a", Buffer.from("changed"));
  await overlay.remove("/d/b");
  await overlay.makeDirectory("/d/new/deep");
  await overlay.replace("/d/new/c", Buffer.from("gamma"));
  await overlay.removeDirectory("/d/sub");
  expect(await namesOf(overlay, "/d")).toEqual(["a", "new"]);
  expect(await namesOf(overlay, "/d/new")).toEqual(["c", "deep"]);
  expect(textOf(await overlay.read("/d/a"))).toBe("changed");
  expect(await overlay.read("/d/b")).toBeUndefined();
  expect(await overlay.list("/nowhere")).toBeUndefined();

  expect(await namesOf(base, "/d")).toEqual(["a", "b", "sub"]);
  expect(textOf(await base.read("/d/a"))).toBe("alpha");
});

test("an open file reads from the base disk until it is written", async () => {
  await using file = await overlay.open("/d/a");
  expect([file.sizeBytes, textOf(await file.read(1, 3))]).toEqual([5, "lph"]);
  await file.write(3, Buffer.from("XYZ"));
  expect([file.sizeBytes, textOf(await file.read(0, 99))]).toEqual([6, "alpXYZ"]);
  await file.truncate(2);
  await file.sync();
  expect(textOf(await overlay.read("/d/a"))).toBe("al");
  expect(textOf(await base.read("/d/a"))).toBe("alpha");
});

test("reads an unchanged file into spare memory", async () => {
  await using file = await overlay.open("/d/a");
  const spare = new ArrayBuffer(8);
  const bytes = await file.read(0, 99, spare);
  expect(textOf(bytes)).toBe("alpha");
  expect(bytes.buffer).toBe(spare);
});

test("creates a new file in the overlay only", async () => {
  await using file = await overlay.open("/d/new");
  await file.write(2, Buffer.from("x"));
  expect(textOf(await overlay.read("/d/new"))).toBe("\0\0x");
  expect(await base.read("/d/new")).toBeUndefined();
  await overlay.remove("/d/a");
  await using again = await overlay.open("/d/a");
  expect(again.sizeBytes).toBe(0);
});
