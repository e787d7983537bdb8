import { describe, expect, test } from "vitest";
import { yieldToEventLoop } from "../../platform/node/event-loop.ts";
import { collectGarbage } from "../../platform/testkit.ts";
import { entrySizeBytes, type Entry } from "./entry.ts";
import { EMPTY_LOG, RaftLog } from "./raft-log.ts";
import { commands, configuration, configurationEntry, snapshotAt } from "./scripted-testkit.ts";

test("entries that were removed from the recent ones use no memory", async () => {
  const log = new RaftLog(EMPTY_LOG);
  const references = Array.from({ length: 100 }, (_, at) => {
    const entry: Entry = {
      index: at + 1,
      term: 1,
      type: "command",
      data: new Uint8Array(10_000),
    };
    log.append([entry]);
    log.trimRecent(entry.index, 35_000);
    return new WeakRef(entry);
  });
  await yieldToEventLoop();
  collectGarbage();
  const alive = references.flatMap((reference) => reference.deref()?.index ?? []);
  expect(alive).toEqual([98, 99, 100]);
  expect(log.recent(98, 10, Infinity)).toHaveLength(3);
});

const ENTRY_BYTES = entrySizeBytes({ index: 1, term: 1, type: "command", data: Buffer.from("x") });

function logWith(terms: readonly number[]): RaftLog {
  const log = new RaftLog(EMPTY_LOG);
  log.append(commands(1, terms));
  return log;
}

/** Returns the terms from index 1 to one beyond the log, with "-" for an unknown one. */
function termsOf(log: RaftLog): string {
  return Array.from({ length: log.lastIndex + 1 }, (_, at) => log.termAt(at + 1) ?? "-").join(" ");
}

/** Returns the indexes of the entries that are in memory. */
function inMemory(log: RaftLog): readonly number[] {
  const indexes = Array.from({ length: log.lastIndex }, (_, at) => at + 1);
  return indexes.flatMap((index) => log.recent(index, 1, Infinity)?.[0]?.index ?? []);
}

describe("the terms of a log", () => {
  test("are known for each entry, and for the position before the first one", () => {
    const log = logWith([1, 1, 3]);
    expect([log.termAt(0), termsOf(log), log.last]).toEqual([0, "1 1 3 -", { index: 3, term: 3 }]);
  });

  test("have a first and a last index", () => {
    const log = logWith([1, 1, 3, 3, 4]);
    expect([1, 2, 3, 4, 5].map((index) => log.runStart(index))).toEqual([1, 1, 3, 3, 5]);
    expect([1, 2, 3, 4].map((term) => log.lastOfTerm(term))).toEqual([2, undefined, 4, 5]);
  });

  test("can go back after a truncation", () => {
    const log = logWith([1, 1, 3, 3]);
    log.truncateFrom(3);
    expect([termsOf(log), inMemory(log), log.lastOfTerm(3)]).toEqual(["1 1 -", [1, 2], undefined]);
    log.append(commands(3, [2]));
    expect(termsOf(log)).toBe("1 1 2 -");
    expect(log.recent(3, 9, Infinity)).toEqual(commands(3, [2]));
  });

  test.each([
    { through: 0, terms: "1 1 2 3 -", start: 1, last: [2, 3, 4] },
    { through: 1, terms: "- 1 2 3 -", start: 2, last: [2, 3, 4] },
    { through: 2, terms: "- - 2 3 -", start: 3, last: [undefined, 3, 4] },
    { through: 3, terms: "- - - 3 -", start: 4, last: [undefined, undefined, 4] },
    { through: 4, terms: "- - - 3 -", start: 5, last: [undefined, undefined, undefined] },
  ])("are $terms after a snapshot of all, and a deletion through $through", (row) => {
    const log = logWith([1, 1, 2, 3]);
    log.compact(snapshotAt(4, 3), row.through);
    expect([termsOf(log), log.firstIndex]).toEqual([row.terms, row.start]);
    expect([1, 2, 3].map((term) => log.lastOfTerm(term))).toEqual(row.last);
    expect(inMemory(log)).toEqual([1, 2, 3, 4].slice(row.through));
  });

  test("start at the first remaining entry, which a later snapshot does not bring back", () => {
    const log = logWith([1, 1, 1, 1]);
    log.compact(snapshotAt(3, 1), 2);
    log.compact(snapshotAt(4, 1), 0);
    expect([log.firstIndex, log.runStart(4), log.termAt(0)]).toEqual([3, 3, 0]);
  });

  test("are gone after a reset, except for that of the snapshot", () => {
    const log = logWith([1, 5, 5]);
    log.trimRecent(1, 0);
    log.resetTo(snapshotAt(2, 2));
    log.append(commands(3, [3]));
    log.trimRecent(3, ENTRY_BYTES);
    expect([termsOf(log), inMemory(log), log.firstIndex]).toEqual(["- 2 3 -", [3], 3]);
    expect(log.configuration).toEqual(snapshotAt(2, 2).configuration);
  });
});

test.each<[fault: string, change: (log: RaftLog) => void]>([
  ["entries must be consecutive", (log) => log.append(commands(5, [2]))],
  ["terms never decrease", (log) => log.append(commands(4, [1]))],
  ["covered by a snapshot are not truncated", (log) => log.truncateFrom(2)],
  ["only entries covered by the snapshot", (log) => log.compact(snapshotAt(2, 2), 3)],
])("a log asserts: %s", (fault, change) => {
  const log = logWith([1, 2, 2]);
  log.compact(snapshotAt(2, 2), 0);
  expect(() => change(log)).toThrow(fault);
});

describe("recent entries", () => {
  test.each([
    { from: 2, count: 9, bytes: Infinity, indexes: [2, 3, 4] },
    { from: 2, count: 2, bytes: Infinity, indexes: [2, 3] },
    { from: 2, count: 9, bytes: 2 * ENTRY_BYTES, indexes: [2, 3] },
    { from: 2, count: 9, bytes: 2 * ENTRY_BYTES - 1, indexes: [2] },
    { from: 2, count: 9, bytes: 0, indexes: [2] },
    { from: 5, count: 9, bytes: Infinity, indexes: [] },
    { from: 1, count: 9, bytes: Infinity, indexes: undefined },
  ])(
    "from $from, at most $count and $bytes bytes, are $indexes",
    ({ from, count, bytes, indexes }) => {
      const log = logWith([1, 1, 1, 1]);
      log.trimRecent(1, 0);
      expect(log.recent(from, count, bytes)?.map(({ index }) => index)).toEqual(indexes);
    },
  );

  test("leave the memory while they exceed the limit, but only up to the given index", () => {
    const log = logWith([1, 1, 1, 1]);
    log.trimRecent(4, 3 * ENTRY_BYTES);
    expect(inMemory(log)).toEqual([2, 3, 4]);
    log.trimRecent(2, 0);
    expect(inMemory(log)).toEqual([3, 4]);
  });

  test("no longer count after a truncation, which can reach below them", () => {
    const log = logWith([1, 1, 1, 1]);
    log.trimRecent(2, 0);
    log.truncateFrom(2);
    log.append(commands(2, [2, 2]));
    log.trimRecent(3, 2 * ENTRY_BYTES);
    expect(inMemory(log)).toEqual([2, 3]);
  });

  test("stay available after thousands have left the memory", () => {
    const log = logWith(Array.from({ length: 2000 }, () => 1));
    log.trimRecent(2000, 2 * ENTRY_BYTES);
    expect(inMemory(log)).toEqual([1999, 2000]);
  });
});

describe("the configurations of a log", () => {
  const [TWO, FOUR] = [configuration(["a", "b"]), configuration(["a", "b", "c", "d"])];
  const ENTRIES = [configurationEntry(2, 1, TWO), configurationEntry(3, 1, FOUR)];
  const indexesOf = (log: RaftLog) => [1, 2, 3].map((index) => log.configurationAt(index).index);

  function configured(): RaftLog {
    const log = logWith([1]);
    log.append(ENTRIES);
    return log;
  }

  test("take effect at their own index", () => {
    expect(indexesOf(configured())).toEqual([0, 2, 3]);
    expect(configured()).toMatchObject({ configuration: FOUR, configurationIndex: 3 });
  });

  test("are undone by a truncation", () => {
    const log = configured();
    log.truncateFrom(3);
    expect(log).toMatchObject({ configuration: TWO, configurationIndex: 2 });
  });

  test("up to a snapshot are replaced by that of the snapshot", () => {
    const log = configured();
    log.compact(snapshotAt(2, 1), 0);
    expect(indexesOf(log)).toEqual([1, 1, 3]);
  });

  test("are read at the start, from the snapshot and the entries after it", () => {
    const stored = { firstIndex: 1, lastIndex: 3, runs: [{ index: 1, term: 1 }] };
    const log = new RaftLog({
      ...stored,
      snapshot: snapshotAt(2, 1),
      configurationEntries: ENTRIES,
    });
    expect(indexesOf(log)).toEqual([1, 1, 3]);
  });
});

test("a log that ends before its snapshot starts at the snapshot", () => {
  expect(new RaftLog({ ...EMPTY_LOG, snapshot: snapshotAt(7, 2) }).last).toEqual({
    index: 7,
    term: 2,
  });
});

test("a copy of a log has the same content, and does not change with the original", () => {
  const log = logWith([1, 2, 2, 2]);
  log.append([configurationEntry(5, 2, configuration(["a"]))]);
  log.compact(snapshotAt(2, 2), 1);
  const copy = log.clone();
  log.append([configurationEntry(6, 3, configuration(["b"]))]);

  expect([termsOf(copy), inMemory(copy)]).toEqual(["- 2 2 2 2 -", [2, 3, 4, 5]]);
  expect(copy).toMatchObject({ snapshot: { index: 2 }, firstIndex: 2, configurationIndex: 5 });
  copy.trimRecent(3, 0);
  expect(inMemory(copy)).toEqual([4, 5]);
});
