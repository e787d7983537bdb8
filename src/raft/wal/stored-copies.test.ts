/**
 * The log stores some values twice. After a crash or a damage the copies can differ, and the log
 * must use the right one.
 */
import { describe, expect, test } from "vitest";
import { noLogger } from "../../platform/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { openWal, type HardState, type Wal } from "./index.ts";
import { HEADER_BYTES } from "./segment-format.ts";
import { entry } from "./testkit.ts";

const FILES = ["/wal/hard-state", "/wal/manifest"] as const;

const open = ({ disk, clock }: SimPlatform): Promise<Wal> =>
  openWal({ disk, clock, logger: noLogger, directory: "/wal", segmentMaxBytes: 4096 });

async function storedHardState(platform: SimPlatform): Promise<HardState> {
  await using wal = await open(platform);
  return wal.hardState;
}

async function save(platform: SimPlatform, hardState: HardState): Promise<void> {
  await using wal = await open(platform);
  await wal.saveHardState(hardState);
}

describe.each(FILES)("after a crash that has left the previous term and vote in %s", (stale) => {
  test.each([
    ["a vote in the same term", { term: 3, vote: "" }, { term: 3, vote: "a" }],
    ["a vote in a later term", { term: 3, vote: "a" }, { term: 4, vote: "b" }],
    ["a later term without a vote", { term: 3, vote: "a" }, { term: 4, vote: "" }],
    ["a first vote in a later term", { term: 3, vote: "" }, { term: 4, vote: "a" }],
    ["a later term after one without a vote", { term: 3, vote: "" }, { term: 4, vote: "" }],
  ])("the log has %s, and stores it in both files again", async (_, previous, latest) => {
    const platform = simPlatform({ seed: 1 });
    const { disk } = platform;
    await save(platform, previous);
    const previousBytes = Uint8Array.from(disk.peek(stale));
    await save(platform, latest);
    await disk.replace(stale, previousBytes);
    expect(await storedHardState(platform)).toEqual(latest);
    for (const file of FILES) if (file !== stale) await disk.remove(file);
    expect(await storedHardState(platform)).toEqual(latest);
  });
});

test("uses the intact copy in hard-state, whichever byte of the other is wrong", async () => {
  const platform = simPlatform({ seed: 1 });
  const { disk } = platform;
  await save(platform, { term: 3, vote: "a" });
  const intact = Uint8Array.from(disk.peek("/wal/hard-state"));
  for (const at of intact.keys()) {
    await disk.remove("/wal/manifest");
    await disk.replace("/wal/hard-state", intact.with(at, (intact[at] ?? 0) ^ 1));
    expect(await storedHardState(platform), `byte ${at}`).toEqual({ term: 3, vote: "a" });
  }
});

test.each([FILES, [FILES[1], FILES[0]] as const])(
  "a log without entries is not taken for a new one if %s is missing and %s is corrupt",
  async (missing, corrupt) => {
    const platform = simPlatform({ seed: 1 });
    await save(platform, { term: 3, vote: "a" });
    await platform.disk.remove(missing);
    await platform.disk.replace(corrupt, Buffer.from("invalid"));
    await expect(open(platform)).rejects.toThrow("term and vote are missing or corrupt");
  },
);

test("a log is new if its directory has only other files", async () => {
  const platform = simPlatform({ seed: 1 });
  await platform.disk.makeDirectory("/wal");
  await platform.disk.replace("/wal/manifest.tmp", Buffer.from("{"));
  expect(await storedHardState(platform)).toEqual({ term: 0, vote: "" });
});

const COPY_BYTES = HEADER_BYTES / 2;

test.each([
  ["the second copy of its header if the first", [0]],
  ["the first copy of its header if the second", [COPY_BYTES]],
  ["its name if each copy of its header", [0, COPY_BYTES]],
])("a segment is opened with %s has a wrong byte", async (_, copies) => {
  for (let at = 0; at < COPY_BYTES; at += 4) {
    const platform = simPlatform({ seed: 1 });
    const { disk } = platform;
    {
      await using written = await open(platform);
      await written.resetTo(7, 2);
      await written.append([entry(8, 2, "x")]);
    }
    const others: readonly string[] = FILES;
    const segments = [...disk.filesBelow("/wal").keys()].filter(
      (path) => !others.includes(path) && !path.endsWith(".tmp"),
    );
    const path = segments.sort().at(-1) ?? "";
    const bytes = Uint8Array.from(disk.peek(path));
    for (const start of copies) bytes[start + at] = (bytes[start + at] ?? 0) ^ 1;
    await disk.replace(path, bytes);
    await using wal = await open(platform);
    expect([wal.firstIndex, wal.lastIndex, wal.term(8)], `byte ${at}`).toEqual([8, 8, 2]);
    // Only a header has the term before the first entry.
    if (copies.length === 1) expect(wal.term(7), `byte ${at}`).toBe(2);
  }
});
