/**
 * A full journal: the heaviest writer loses its data first.
 *
 * @module-tag extended
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { runSteps } from "../../collections/index.ts";
import { noLogger, noMeter } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { eventOf, type RecordedChange } from "../state/index.ts";
import { JournalFiles } from "./journal-files.ts";
import { Journal } from "./journal.ts";
import { mergeEntries, summarize, SUMMARIZED } from "./reduce-entries.ts";

const MAX_BYTES = 4 * 1024 * 1024;

const change = (Name: string, valueBytes = 1): RecordedChange => ({
  ...eventOf("key", "changed", ""),
  Name,
  previous: { ModifyIndex: 1, LockIndex: 0, Flags: 0n, Value: new Uint8Array(valueBytes) },
});

async function start(platform = simPlatform({ seed: 1 })) {
  const { clock, disk } = platform;
  await disk.makeDirectory("/data");
  const warnings: string[] = [];
  const warn = (text: string, fields = {}) =>
    void warnings.push(`${text} ${JSON.stringify(fields)}`);
  const counters = new Map<string, number>();
  const countOne = (name: string): void => void counters.set(name, (counters.get(name) ?? 0) + 1);
  const meter = { ...noMeter, count: countOne };
  const shared = { logger: { ...noLogger, warn }, meter };
  const journal: Journal = new Journal({
    ...shared,
    name: "keys",
    kinds: ["key"],
    maxBytes: MAX_BYTES,
    retentionMs: 0,
    clock,
    readFile: (segment) => files.read("keys", segment),
  });
  const place = { platform, dataDir: "/data", isDurable: true };
  const files: JournalFiles = new JournalFiles({ ...shared, ...place, journals: [journal] });
  const found = await clock.until(files.load("keys"));
  if (found === undefined) journal.begin(0);
  else journal.resume(found.segments, found.lastIndex);
  const add = (accessorId: string, ...changes: RecordedChange[]): void => {
    const author = { accessorId, description: "", address: "", node: "" };
    journal.add({ index: (journal.lastIndex ?? 0) + 1, wallMs: 1, author, changes });
  };
  const write = async (): Promise<void> => {
    while (journal.encodeNext());
    await clock.until(files.sync());
    journal.trim();
  };
  const shrink = async (): Promise<void> => {
    await write();
    await clock.until(
      journal.shrink(
        () => undefined,
        () => files.sync(),
      ),
    );
    await write();
  };
  /** Also waits until the write budget is full again. */
  const flush = async (): Promise<void> => {
    await shrink();
    await clock.run(60_000);
  };
  const batches = () => journal.read({ afterIndex: 0, throughIndex: Infinity });
  /** Returns the changes, oldest first. */
  const read = async (from = batches()) => {
    const rows = [];
    for await (const { entries } of from) {
      for (const { gap, author, changes } of entries) {
        expect(["", SUMMARIZED]).toContain(gap);
        for (const { Name, previous, count = 1 } of changes) {
          rows.push({ writer: author?.accessorId, Name, hasValue: !!previous, count, gap });
        }
      }
    }
    return rows.toReversed();
  };
  const fileSizes = () => [...disk.filesBelow("/data/history").values()];
  const expectWithinLimit = (): void =>
    expect(fileSizes().reduce((sum, size) => sum + size)).toBeLessThanOrEqual(MAX_BYTES);
  const steps = { add, write, shrink, flush, batches, read, fileSizes, expectWithinLimit };
  return { platform, journal, warnings, counters, ...steps };
}

const QUIET_ROW = { writer: "quiet", Name: "prod/a", hasValue: true, count: 1, gap: "" };

test("drops the oldest values of the heaviest writer, and keeps all rows, also across a restart", async () => {
  let lab = await start();
  lab.add("quiet", change("prod/a", 300_000));
  for (let at = 0; at < 80; at += 1) {
    if (at === 40) lab = await start(lab.platform);
    lab.add("loud", change("team/a", 300_000));
    await lab.flush();
    lab.expectWithinLimit();
  }
  const [first, ...others] = await lab.read();
  expect(first).toEqual(QUIET_ROW);
  expect(others.map(({ hasValue }) => Number(hasValue)).join("")).toMatch(/^0{68}1{12}$/);
  expect([...lab.counters.keys()]).toEqual(["history.reductions"]);
  expect(lab.fileSizes().length).toBeLessThan(20);
  expect(lab.warnings).toEqual([
    expect.stringMatching(/covers less than history.retention.*previous values.*loud/),
  ]);
});

test.each([[["loud"]], [["loud", "other"]]])(
  "summarizes the oldest rows of %j before another writer loses a value",
  async (writers) => {
    const lab = await start();
    for (let round = 0; round < 20; round += 1) {
      lab.add("quiet", change("prod/a", 1000));
      for (let at = 0; at < 500; at += 1) {
        lab.add(
          writers[at % writers.length] ?? "",
          change(`${at % 3 ? "a" : "z"}/${at}`.padEnd(1000, "x")),
        );
      }
      await lab.flush();
      lab.expectWithinLimit();
    }
    const rows = await (await start(lab.platform)).read();
    expect(rows.filter(({ writer }) => writer === "quiet")).toEqual(
      Array.from({ length: 20 }, () => QUIET_ROW),
    );
    expect(rows.reduce((sum, { count }) => sum + count, 0)).toBe(20 * 501);
    expect(rows.filter(({ gap, Name }) => gap !== "" && "prod/a".startsWith(Name))).toEqual([]);
    expect(rows.at(-1)).toMatchObject({ hasValue: true, gap: "" });
  },
);

test.each<[string, (at: number) => number]>([
  ["two writers in turns, one with larger requests,", (at) => at % 2],
  ["one writer in turns with eight others", (at) => (at % 2 === 0 ? 0 : at % 16)],
  ["40 writers", (at) => 1 + (at % 40)],
  ["300 writers", (at) => 1 + (at % 300)],
])("a flood from %s does not displace a quiet writer", async (_, writerAt) => {
  const lab = await start();
  lab.add("quiet", change("prod/a"));
  const large = Array.from({ length: 8 }, (_, at) => change(`team/${at}`.padEnd(120, "x")));
  let changeCount = 1;
  for (let at = 1; at <= 24_000; at += 1) {
    const writer = writerAt(at);
    const changes = writer === 0 ? large : [change(`team/${at}`.padEnd(200, "x"))];
    lab.add(`busy ${writer}`, ...changes);
    changeCount += changes.length;
    if (at % 1000 === 0) await lab.flush();
  }

  lab.expectWithinLimit();
  const rows = await lab.read();
  expect(rows[0]).toEqual(QUIET_ROW);
  expect(rows.reduce((sum, { count }) => sum + count, 0)).toBe(changeCount);
  expect(rows.at(-1)).toMatchObject({ hasValue: true, gap: "" });
  expect(lab.warnings).toEqual([expect.stringContaining("busy")]);
});

test("many writers of different sizes cause only a few rewrites of each segment", async () => {
  const lab = await start();
  const { random } = lab.platform;
  lab.add("quiet", change("prod/a"));
  // These changes fill about 30 segments.
  for (let at = 1; at <= 24_000; at += 1) {
    const writer = at % 2 === 0 ? at % 200 : Math.floor(random.float() ** 2 * 200);
    lab.add(`busy ${writer}`, change(`${writer}/${at}`.padEnd(100, "x"), 150));
    if (at % 1000 === 0) await lab.flush();
  }

  expect((await lab.read())[0]).toEqual(QUIET_ROW);
  expect(lab.counters.get("history.reductions")).toBeLessThan(90);
});

test("deletes the oldest changes if no writer is heavy", async () => {
  const lab = await start();
  for (let at = 1; at <= 3000; at += 1) {
    lab.add(`writer ${at}`, change("a", 2000));
    if (at % 300 === 0) await lab.flush();
  }
  lab.expectWithinLimit();
  expect((await lab.read()).map(({ hasValue }) => hasValue)).not.toContain(false);
  expect(lab.warnings).toEqual([expect.stringContaining("oldest changes")]);
});

test("a writer beyond its budget leaves room for the values of another one", async () => {
  const lab = await start();
  for (let at = 0; at < 2000; at += 1) lab.add("loud", change("team/a", at < 20 ? 100_000 : 1900));
  lab.add("quiet", change("prod/a", 400_000));
  const rows = await lab.read();
  expect([rows.length, rows[19]?.hasValue, rows.at(-1)]).toEqual([2001, false, QUIET_ROW]);
});

test("a request with too many names keeps its author, their prefixes and their number", async () => {
  const lab = await start();
  const many = Array.from({ length: 20_000 }, (_, at) => change(`team/pad/${at}`));
  lab.add("loud", ...many, change("shared"));
  await lab.flush();
  const summary = { writer: "loud", hasValue: false, gap: SUMMARIZED };
  expect(await lab.read()).toEqual([
    { ...summary, Name: "team/pad/", count: 20_000 },
    { ...summary, Name: "shared", count: 1 },
  ]);
});

test("a flood of requests that each get a summary does not displace another writer", async () => {
  const lab = await start();
  lab.add("quiet", change("prod/a"));
  const changes = Array.from({ length: 8 }, (_, at) => change(`team/${at}`.padEnd(300, "語")));
  for (let at = 1; at <= 2400; at += 1) {
    lab.add("loud", ...changes);
    // No time passes, so the budget stays empty.
    if (at % 200 === 0) await lab.shrink();
  }
  lab.expectWithinLimit();
  expect((await lab.read())[0]).toEqual(QUIET_ROW);
});

test("a reduction of many segments keeps the values of the light writers in them", async () => {
  const lab = await start();
  for (let round = 0; round < 27; round += 1) {
    lab.add("loud", change("team/a", 80_000));
    for (let at = 0; at < 12; at += 1) lab.add(`quiet ${at}`, change("prod/a", 10_000));
    await lab.write();
    await lab.platform.clock.run(60_000);
  }
  await lab.flush();
  lab.expectWithinLimit();
  const quiet = (await lab.read()).filter(({ writer, hasValue }) => writer !== "loud" && hasValue);
  expect(quiet).toHaveLength(27 * 12);
});

async function startOverfull() {
  const lab = await start();
  for (let at = 0; at < 20; at += 1) {
    lab.add("loud", change("team/a", 300_000));
    await lab.write();
    await lab.platform.clock.run(60_000);
  }
  return lab;
}

test("a reader gets each row although its segments are replaced meanwhile", async () => {
  const lab = await startOverfull();
  const batches = lab.batches();
  expect((await batches.next()).value?.entries).toEqual([]);
  await lab.flush();
  expect(await lab.read(batches)).toHaveLength(20);
});

test("a purge during a reduction leaves nothing", async () => {
  const { journal, platform } = await startOverfull();
  const shrinking = journal.shrink(
    () => undefined,
    async () => {},
  );
  journal.clear();
  await platform.clock.until(shrinking);
  expect(journal.segments).toEqual([]);
});

test("a summary has a prefix of each name, and at most eight", () => {
  const name = fc.string({ unit: fc.constantFrom("a", "b", "😀", "😁", "x".repeat(63)) });
  fc.assert(
    fc.property(fc.array(name, { maxLength: 40, size: "max" }), (names) => {
      const summary = runSteps(summarize(names.map((one) => change(one))));
      expect(summary.length).toBeLessThanOrEqual(8);
      expect(summary.reduce((sum, { count = 0 }) => sum + count, 0)).toBe(names.length);
      for (const one of names) expect(summary.some(({ Name }) => one.startsWith(Name))).toBe(true);
    }),
  );
});

/** The journal of keys from the data directory in `test/interop/testdata/releases/1.1.0`. */
const FILE_OF_1_1_0 =
  "AAAAgFUFrfwDAM8AAAGizJLpfqAAkBUSzwAAAaLMkuzIoAHaACRjMTFiNWFjMi1mYjMzLTRiNWQtOGRjYS04MTI3OWQ0NzNkZGG4SW5pdGlhbCBNYW5hZ2VtZW50IFRva2VuqzEyNy4wLjY0LjEwonMxkZWja2V5p2NyZWF0ZWSlZWFybHnCwAAAAJNjy020FwLPAAABosyS7QSgAdoAJGMxMWI1YWMyLWZiMzMtNGI1ZC04ZGNhLTgxMjc5ZDQ3M2RkYbhJbml0aWFsIE1hbmFnZW1lbnQgVG9rZW6rMTI3LjAuNjQuMTCiczGRnKdzZXNzaW9up2NyZWF0ZWSlZWFybHnCwKhkYXRhYmFzZaCgoKCgoCILzwAAAaLMku+CoACQ";

test("continues a journal of version 1.1.0, and keeps its changes during a flood", async () => {
  const platform = simPlatform({ seed: 1 });
  await platform.disk.makeDirectory("/data/history");
  {
    await using file = await platform.disk.open("/data/history/keys-0000000000000000-3-1.journal");
    await file.write(0, Buffer.from(FILE_OF_1_1_0, "base64"));
  }
  const lab = await start(platform);
  const old = await lab.read();
  expect(old.length).toBeGreaterThan(0);
  for (let at = 0; at < 20; at += 1) {
    lab.add("loud", change("team/a", 300_000));
    await lab.flush();
  }
  expect((await lab.read()).slice(0, -20)).toEqual(old);
});

test.each([
  [["a", "a"], "a"],
  [["a", "b"], undefined],
])("the summary of the writers %j names the author %s", (writers, expected) => {
  const entries = writers.map((accessorId, at) => ({
    afterIndex: at,
    index: at + 1,
    wallMs: 1,
    gap: "",
    author: { accessorId, description: "", address: "", node: "" },
    changes: [eventOf("key", "changed", `key-${at}`)],
  }));
  const merged = runSteps(mergeEntries(entries, new Set(writers)));
  expect(merged.map(({ author }) => author?.accessorId)).toEqual([expected]);
});
