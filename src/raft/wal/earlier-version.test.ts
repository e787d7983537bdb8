/** Rollcall 1.0.0 can use the log between two starts of this version. It does not update the manifest. */
import { beforeEach, expect, test } from "vitest";
import { noLogger } from "../../platform/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { openWal, type Wal } from "./index.ts";
import { FILL } from "./segment-format.ts";
import { contentOf, entries, entry, openWithSmallSegments } from "./testkit.ts";

let platform: SimPlatform;
beforeEach(() => {
  platform = simPlatform({ seed: 1 });
});
const pathsEndingWith = (end: string): string[] =>
  [...platform.disk.filesBelow("/wal").keys()].filter((path) => path.endsWith(end));

/** Makes the changes as 1.0.0 does: it deletes temporary files at its start, and leaves the manifest as it is. */
async function runEarlierVersion(change: () => Promise<void>): Promise<void> {
  const { disk } = platform;
  const manifest = disk.peek("/wal/manifest").slice();
  await change();
  await disk.replace("/wal/manifest", manifest);
  for (const path of pathsEndingWith(".tmp")) await disk.remove(path);
}

test("reports no damage after 1.0.0 has replaced the filler that a crash left", async () => {
  const { disk } = platform;
  const open = (): Promise<Wal> => openWal({ ...platform, directory: "/wal", logger: noLogger });
  await (await open()).append(entries(1, 3, 1));
  disk.crash();
  const [path = ""] = pathsEndingWith(".wal");
  const bytes = disk.peek(path).slice();
  const end = bytes.findLastIndex((byte) => byte !== 0 && byte !== FILL) + 1;
  await runEarlierVersion(() => disk.replace(path, bytes.fill(0, end)));
  const wal = await open();
  expect([wal.state, wal.lastIndex]).toEqual(["ok", 3]);
  await wal.append([entry(4, 1)]);
  disk.crash();
  await disk.remove(path);
  expect((await open()).state).toMatchObject({ kind: "corrupt" });
});

test("reports no damage after 1.0.0 has compacted all segments of the manifest", async () => {
  const open = (): Promise<Wal> => openWithSmallSegments(platform.disk, platform.clock, "/wal");
  await using first = await open();
  await first.append([entry(1, 1)]);
  await runEarlierVersion(async () => {
    for (const one of entries(2, 30, 1)) await first.append([one]);
    await first.dropThrough(25);
    await first[Symbol.asyncDispose]();
  });
  await using wal = await open();
  expect([(await contentOf(wal)).lost, wal.lastIndex]).toEqual([[], 30]);
});

test("does not use the copy of a vote that 1.0.0 has replaced", async () => {
  const open = (): Promise<Wal> => openWithSmallSegments(platform.disk, platform.clock, "/wal");
  await using first = await open();
  await first.append([entry(1, 1)]);
  await runEarlierVersion(() => first.saveHardState({ term: 2, vote: "a" }));
  await platform.disk.remove("/wal/hard-state");
  await expect(open()).rejects.toThrow("term and vote are missing");
});
