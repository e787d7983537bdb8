/**
 * Tests of durability after power failures and of corruption detection, on two disks: the simulated
 * one, which loses and tears unsynced writes, and a real one, on which a crash keeps the current
 * content of the files.
 */
import { describe, expect, test } from "vitest";
import type { Clock, Disk } from "../../platform/index.ts";
import type { HardState } from "./index.ts";
import { RECORD_HEAD_BYTES } from "./segment-format.ts";
import {
  contentOf,
  EMPTY_LOG,
  entries,
  entry,
  expectedLog,
  formatModel,
  isPossible,
  openWithSmallSegments,
  perform,
  StoppingDisk,
  type CrashedRun,
  type Operation,
} from "./testkit.ts";

export interface DurabilitySubject extends AsyncDisposable {
  readonly disk: Disk;
  readonly clock: Clock;
  /** Current directory of the log. */
  readonly directory: string;
  /** Simulates a power failure; the last call of `stopped` may still be in progress. */
  crash(stopped?: StoppingDisk): Promise<void>;
}

export interface DurabilityOptions {
  readonly make: (seed: number) => Promise<DurabilitySubject>;
  /** Runs per crash, with different losses. */
  readonly seeds: number;
  /** The bits to flip in a byte. */
  readonly bitsOf: (offset: number) => readonly number[];
}

/** Contains all kinds of operations, across several segments. */
const OPERATIONS: readonly Operation[] = [
  { kind: "vote", term: 1, vote: "a" },
  { kind: "append", entries: entries(1, 1, 1) },
  { kind: "append", entries: entries(2, 6, 1) },
  { kind: "append", entries: entries(7, 8, 2) },
  { kind: "append", entries: [entry(9, 2, "\0".repeat(1500))] },
  { kind: "vote", term: 3, vote: "" },
  { kind: "append", entries: entries(10, 12, 3) },
  { kind: "truncateFrom", index: 11 },
  { kind: "append", entries: entries(11, 14, 4) },
  { kind: "truncateFrom", index: 5 },
  { kind: "vote", term: 5, vote: "a-server-with-a-longer-name" },
  { kind: "append", entries: entries(5, 9, 5) },
  { kind: "append", entries: entries(10, 15, 5) },
  { kind: "dropThrough", index: 9 },
  { kind: "append", entries: entries(16, 22, 5) },
  { kind: "resetTo", index: 40, term: 6 },
  { kind: "append", entries: entries(41, 43, 6) },
  { kind: "append", entries: entries(44, 60, 6) },
  { kind: "dropThrough", index: 60 },
  { kind: "append", entries: entries(61, 61, 6) },
];
/**
 * Ends with three segments. Nothing follows the last two batches, so nothing shows that they were
 * synced.
 */
const SHORT_OPERATIONS: readonly Operation[] = [
  { kind: "vote", term: 1, vote: "a" },
  { kind: "append", entries: entries(1, 3, 1) },
  { kind: "append", entries: [entry(4, 1, ""), entry(5, 1, "\0".repeat(20))] },
  { kind: "vote", term: 2, vote: "b" },
  { kind: "append", entries: entries(6, 8, 2) },
  { kind: "truncateFrom", index: 7 },
  { kind: "append", entries: entries(7, 7, 3) },
  { kind: "append", entries: entries(8, 9, 3) },
];

/** A sync can take a tenth of a second, and there are thousands. */
const TIMEOUT_MS = 600_000;

export function durabilitySuite(name: string, options: DurabilityOptions): void {
  describe(`on a ${name} disk`, () => {
    test(
      "keeps all acknowledged entries after a power failure at any call, and reports no corruption",
      { timeout: TIMEOUT_MS },
      async () => {
        const calls = await callsOf(OPERATIONS, options);
        expect(calls).toBeGreaterThan(50);
        for (let callsLeft = 0; callsLeft <= calls; callsLeft += 1) {
          for (let seed = 0; seed < options.seeds; seed += 1) {
            await using subject = await options.make(seed);
            await expectDurable(await runUntilCrash(OPERATIONS, subject, callsLeft), subject);
          }
        }
      },
    );

    test(
      "keeps them after another power failure while the log is opened",
      { timeout: TIMEOUT_MS },
      async () => {
        const calls = await callsOf(SHORT_OPERATIONS, options);
        for (let seed = 0; seed < options.seeds; seed += 1) {
          for (let callsLeft = calls - 3; callsLeft <= calls; callsLeft += 1) {
            for (let again = 0; again < 8; again += 1) {
              await using subject = await options.make(seed);
              const run = await runUntilCrash(SHORT_OPERATIONS, subject, callsLeft);
              await runUntilCrash([], subject, again);
              await expectDurable(run, subject);
            }
          }
        }
      },
    );

    test(
      "reports only the affected entry after any bit flip",
      { timeout: TIMEOUT_MS },
      async () => {
        await using subject = await options.make(1);
        await runUntilCrash(SHORT_OPERATIONS, subject, Number.POSITIVE_INFINITY);
        await flipEachBit(subject, options);
      },
    );
  });
}

interface StoppedRun extends CrashedRun {
  readonly disk: StoppingDisk;
}

/** Performs the operations until the disk stops or none is left, then simulates a power failure. */
async function runUntilCrash(
  operations: readonly Operation[],
  subject: DurabilitySubject,
  callsLeft: number,
): Promise<StoppedRun> {
  const disk = new StoppingDisk(subject.disk, callsLeft);
  const opened = await Promise.race([
    openWithSmallSegments(disk, subject.clock, subject.directory),
    disk.stopped,
  ]);
  let done = 0;
  if (opened !== "stopped") {
    for (const operation of operations) {
      const performed = perform(opened, operation);
      if ((await Promise.race([performed, disk.stopped])) === "stopped") break;
      done += 1;
    }
  }
  await subject.crash(disk);
  await disk.closeFiles();
  const [acknowledged, unacknowledged] = [
    operations.slice(0, done),
    operations.slice(done, done + 1),
  ];
  return { before: EMPTY_LOG, acknowledged, unacknowledged, disk };
}

async function callsOf(
  operations: readonly Operation[],
  { make }: DurabilityOptions,
): Promise<number> {
  await using subject = await make(0);
  const { disk } = await runUntilCrash(operations, subject, Number.POSITIVE_INFINITY);
  return disk.calls.length;
}

async function expectDurable(run: StoppedRun, subject: DurabilitySubject): Promise<void> {
  const { disk, clock, directory } = subject;
  let wal = await openWithSmallSegments(disk, clock, directory);
  const { found, lost } = await contentOf(wal);
  expect(lost).toEqual([]);
  expect(wal.state).toBe("ok");
  expect(isPossible(run, found), formatModel(found).join("\n")).toBe(true);
  expect(votesOf(run)).toContainEqual(wal.hardState);

  const next = entry(wal.lastIndex + 1, 9);
  await wal.append([next]);
  await wal[Symbol.asyncDispose]();
  wal = await openWithSmallSegments(disk, clock, directory);
  expect((await wal.read(next.index, next.index, 1000))[0]).toEqual(next);
  await wal[Symbol.asyncDispose]();
}

/**
 * Returns the votes that may be on the disk after a crash: the last acknowledged one, and any that
 * were being saved after it.
 */
function votesOf({ acknowledged, unacknowledged }: StoppedRun): readonly HardState[] {
  const votesIn = (all: readonly Operation[]): readonly HardState[] =>
    all.flatMap((operation) =>
      operation.kind === "vote" ? [{ term: operation.term, vote: operation.vote }] : [],
    );
  const last = votesIn(acknowledged).at(-1) ?? { term: 0, vote: "" };
  return [last, ...votesIn(unacknowledged)];
}

/** Starts each time from the original files. */
async function flipEachBit(
  { disk, clock, directory }: DurabilitySubject,
  { bitsOf }: DurabilityOptions,
): Promise<void> {
  const files = await filesIn(disk, directory);
  const model = expectedLog(SHORT_OPERATIONS);
  let flipped = 0;
  let corruptions = 0;
  let restored = [...files.keys()];

  for (const [flippedName, bytes] of files) {
    for (const offset of bytes.keys()) {
      for (const bit of bitsOf(offset)) {
        for (const name of restored) {
          await disk.replace(`${directory}/${name}`, files.get(name) ?? bytes);
        }
        const corrupted = bytes.slice();
        corrupted[offset] = (corrupted[offset] ?? 0) ^ (1 << bit);
        await disk.replace(`${directory}/${flippedName}`, corrupted);

        const wal = await openWithSmallSegments(disk, clock, directory);
        const where = `${flippedName} ${offset}.${bit}`;
        const { found, lost } = await contentOf(wal);
        const [index] = lost;
        expect(wal.hardState, where).toEqual({ term: 2, vote: "b" });
        expect(lost.length, where).toBeLessThanOrEqual(1);
        const remaining = { ...model, entries: model.entries.filter((one) => one.index !== index) };
        expect(formatModel(found), where).toEqual(formatModel(remaining));
        const range = { kind: "corrupt", fromIndex: index, throughIndex: index };
        expect(wal.state, where).toEqual(index === undefined ? "ok" : range);
        flipped += 1;
        if (index !== undefined) corruptions += 1;

        await wal[Symbol.asyncDispose]();
        // Opening and closing write to the last segment and to the small files.
        restored =
          (await filesIn(disk, directory)).size === files.size
            ? changedBy(files, flippedName)
            : [...files.keys()];
      }
    }
  }

  expect(flipped).toBeGreaterThan(200);
  if (bitsOf(0).length < 8) return;
  const recordedBytes = model.entries.reduce(
    (sum, one) => sum + RECORD_HEAD_BYTES + one.bytes.length,
    0,
  );
  expect(corruptions).toBe(8 * recordedBytes);
}

function changedBy(files: ReadonlyMap<string, Uint8Array>, flipped: string): string[] {
  const last = [...files.keys()].findLast((name) => name.endsWith(".wal"));
  return [...new Set([flipped, last ?? flipped, "hard-state", "manifest"])];
}

async function filesIn(disk: Disk, directory: string): Promise<Map<string, Uint8Array>> {
  const files = new Map<string, Uint8Array>();
  for (const { name } of (await disk.list(directory)) ?? []) {
    const bytes = await disk.read(`${directory}/${name}`);
    if (bytes !== undefined) files.set(name, new Uint8Array(bytes));
  }
  return files;
}
