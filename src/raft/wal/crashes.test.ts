/**
 * Several crashes in a row. Goal: acknowledged entries survive each crash or are reported, and torn
 * writes are never reported as corruption. Method: random operations that are not awaited, batches
 * across many sectors that are torn in the middle, bodies of zeros that look like unwritten
 * sectors, and finally a bit flip. `SEED=7` selects other runs, `SIZE=10000` more.
 *
 * @module-tag extended
 */
import process from "node:process";
import { expect, test } from "vitest";
import { noLogger } from "../../platform/index.ts";
import { simPlatform, SimRandom, type SimPlatform } from "../../platform/sim/index.ts";
import { openWal, type Wal } from "./index.ts";
import { FILL } from "./segment-format.ts";
import {
  contentOf,
  EMPTY_LOG,
  formatModel,
  isPossible,
  perform,
  StoppingDisk,
  type CrashedRun,
  type Model,
  type Operation,
} from "./testkit.ts";

const SEED = process.env["SEED"] ?? "1";
const RUNS = Number(process.env["SIZE"] ?? 300);
const CRASHES = 4;
const SEGMENT_BYTES = 12_000;

test(
  "acknowledged entries survive every crash, and torn writes are not reported as corruption",
  { tags: "extended" },
  async () => {
    const seen = { survived: 0, lost: 0 };
    for (let run = 0; run < RUNS; run += 1) {
      const log = new CrashingLog(`${SEED}/${run}`);
      let before = EMPTY_LOG;
      for (let run = 0; run < CRASHES; run += 1) {
        const crashed = await log.runUntilCrash(before);
        const { found, lost } = await log.inspect();
        const isExpected = lost.length === 0 && isPossible(crashed, found);
        if (!isExpected) throw new Error(describeRun(log.name, crashed, found, lost));
        const appended = [...crashed.acknowledged, ...crashed.unacknowledged].some(isAppend);
        if (appended) {
          seen[isPossible({ ...crashed, unacknowledged: [] }, found) ? "lost" : "survived"] += 1;
        }
        before = found;
      }
    }
    // Some unacknowledged entries must have survived and some not; otherwise the crashes came too
    // late.
    expect(Math.min(seen.survived, seen.lost)).toBeGreaterThan(RUNS / 4);
  },
);

test("a bit flip next to a torn write does not hide acknowledged entries", async () => {
  let reported = 0;
  for (let run = 0; run < RUNS; run += 1) {
    const log = new CrashingLog(`flip ${SEED}/${run}`);
    const first = await log.runUntilCrash(EMPTY_LOG);
    const { found: before } = await log.inspect();
    expect(isPossible(first, before)).toBe(true);
    const crashed = await log.runUntilCrash(before);
    const flipped = await log.flipBit();
    const { found, lost } = await log.inspect();
    if (!isPossible(crashed, found, lost)) {
      throw new Error(describeRun(log.name, crashed, found, lost));
    }
    reported += lost.length;
    expect(lost.length, `${log.name}: ${flipped}`).toBeLessThanOrEqual(1);
  }
  expect(reported).toBeGreaterThan(RUNS / 10);
});

/** A disk with a log, and the events that affect it. */
class CrashingLog {
  readonly name: string;
  readonly #random: SimRandom;
  readonly #platform: SimPlatform;

  constructor(name: string) {
    this.name = name;
    this.#random = new SimRandom(name);
    this.#platform = simPlatform({ seed: name });
  }

  /** Opens the log, starts some operations, and simulates a power failure at any point. */
  async runUntilCrash(before: Model): Promise<CrashedRun> {
    const disk = new StoppingDisk(this.#platform.disk);
    const wal = await this.#open(disk);
    const steps: Operation[] = [];
    let done = 0;
    for (let left = this.#random.between(1, 8); left > 0; left -= 1) {
      const step = this.#draw(wal);
      steps.push(step);
      const number = steps.length;
      const performed = perform(wal, step).then(
        () => (done = Math.max(done, number)),
        // Entries that were truncated while pending: the operations include the truncation.
        () => undefined,
      );
      if (this.#random.chance(0.4)) await performed;
      else await this.#yieldRandomly(10);
    }
    await this.#yieldRandomly(60);
    disk.callsLeft = -1;
    this.#platform.disk.crash();
    return { before, acknowledged: steps.slice(0, done), unacknowledged: steps.slice(done) };
  }

  async inspect(): ReturnType<typeof contentOf> {
    await using wal = await this.#open(this.#platform.disk);
    return await contentOf(wal);
  }

  /** Flips a bit in the written part of a segment. */
  async flipBit(): Promise<string> {
    const { disk } = this.#platform;
    const names = ((await disk.list("/wal")) ?? []).map(({ name }) => name);
    const segments = names.filter((name) => name.endsWith(".wal"));
    if (segments.length === 0) return "nothing";
    const path = `/wal/${segments[this.#random.between(0, segments.length - 1)]}`;
    const bytes = (await disk.read(path)) ?? new Uint8Array();
    const end = bytes.findLastIndex((byte) => byte !== 0 && byte !== FILL);
    const [offset, bit] = [this.#random.between(0, end), this.#random.between(0, 7)];
    disk.flipBit(path, offset, bit);
    return `${path} ${offset}.${bit}`;
  }

  #open(disk: SimPlatform["disk"] | StoppingDisk): Promise<Wal> {
    const { clock } = this.#platform;
    const logger = noLogger;
    return openWal({ disk, clock, directory: "/wal", logger, segmentMaxBytes: SEGMENT_BYTES });
  }

  #draw(wal: Wal): Operation {
    const { firstIndex, lastIndex } = wal;
    const kind = this.#random.between(0, 19);
    if (kind === 0) {
      return { kind: "dropThrough", index: this.#random.between(firstIndex, lastIndex + 1) };
    }
    if (kind === 1) return { kind: "vote", term: kind, vote: "a" };
    if (kind === 2 && this.#random.chance(0.2)) {
      return { kind: "resetTo", index: lastIndex + 5, term: (wal.term(lastIndex) ?? 0) + 1 };
    }
    if (kind < 6 && lastIndex >= firstIndex) {
      return { kind: "truncateFrom", index: this.#random.between(firstIndex, lastIndex) };
    }
    return { kind: "append", entries: this.#entries(lastIndex + 1, this.#random.between(1, 6)) };
  }

  #entries(from: number, count: number) {
    return Array.from({ length: count }, (_, at) => {
      // Entries that replace truncated ones must differ from them.
      const term = this.#random.between(1, 1_000_000);
      return { index: from + at, term, bytes: this.#body() };
    });
  }

  #body(): Uint8Array {
    const length = this.#random.between(0, [0, 20, 200, 2500][this.#random.between(0, 3)] ?? 0);
    const kind = this.#random.between(0, 2);
    if (kind === 0) return new Uint8Array(length);
    if (kind === 1) return Uint8Array.from({ length }, (_, at) => (at >> 9) & 1);
    return this.#random.bytes(length);
  }

  async #yieldRandomly(maxCount: number): Promise<void> {
    for (let left = this.#random.between(0, maxCount); left > 0; left -= 1) await Promise.resolve();
  }
}

function isAppend({ kind }: Operation): boolean {
  return kind === "append";
}

function describeRun(
  name: string,
  run: CrashedRun,
  found: Model,
  lost: readonly number[] = [],
): string {
  const formatOperation = (step: Operation): string =>
    step.kind === "append"
      ? `append ${step.entries.map(({ index, bytes }) => `${index} (${bytes.length})`).join(", ")}`
      : JSON.stringify(step);
  const short = (model: Model): string => {
    const all = formatModel(model).map((line) => line.split(" ")[0]);
    return all.join(" ");
  };
  return [
    name,
    `before: ${short(run.before)}`,
    ...run.acknowledged.map((step) => `acknowledged: ${formatOperation(step)}`),
    ...run.unacknowledged.map((step) => `unacknowledged: ${formatOperation(step)}`),
    `found: ${short(found)}`,
    `lost: ${lost.join()}`,
  ].join("\n");
}
