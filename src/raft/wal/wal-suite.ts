/** Tests for every implementation of `Wal`, compared with a simple model. */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { Wal } from "./index.ts";
import {
  contentOf,
  EMPTY_LOG,
  entries,
  entry,
  expectedLog,
  formatModel,
  perform,
  type Model,
  type Operation,
} from "./testkit.ts";

export interface WalSuiteOptions {
  /** Returns an empty log. */
  readonly make: () => Promise<Wal>;
  readonly runs: number;
}

export function walSuite(name: string, { make, runs }: WalSuiteOptions): void {
  describe(`a log ${name}`, () => {
    test("reads return each change at once, before it is durable", async () => {
      await fc.assert(
        fc.asyncProperty(fc.array(action, { maxLength: 30 }), async (actions) => {
          await using wal = await make();
          let model = EMPTY_LOG;
          const calls: Promise<unknown>[] = [];
          for (const drawn of actions) {
            const operation = toOperation(drawn, model);
            // Entries that are truncated before they are durable are rejected, as expected.
            const result = perform(wal, operation).catch(() => undefined);
            calls.push(result);
            // Only the log knows how many entries it deletes.
            if (operation.kind === "dropThrough") await result;
            model = withoutDeleted(wal, expectedLog([operation], model));
            await expectContent(wal, model);
          }
          await Promise.all(calls);
          await expectContent(wal, model);
        }),
        { numRuns: runs },
      );
    });

    test("keeps the last vote that was saved", async () => {
      await using wal = await make();
      expect(wal.hardState).toEqual({ term: 0, vote: "" });
      await Promise.all([
        wal.saveHardState({ term: 4, vote: "" }),
        wal.saveHardState({ term: 4, vote: "größer" }),
      ]);
      expect(wal.hardState).toEqual({ term: 4, vote: "größer" });
    });

    test("ignores the removal of entries that it no longer has", async () => {
      await using wal = await make();
      await wal.resetTo(5, 2);
      await wal.append([entry(6, 2)]);
      await wal.dropThrough(3);
      expect([wal.firstIndex, wal.lastIndex, wal.term(5)]).toEqual([6, 6, 2]);
    });

    test("resolves in the order of the calls", async () => {
      await using wal = await make();
      const order: string[] = [];
      const note = (what: string) => () => order.push(what);
      await Promise.all([
        wal.append([entry(1, 1)]).then(note("first")),
        wal.saveHardState({ term: 2, vote: "a" }).then(note("vote")),
        wal.append([entry(2, 2)]).then(note("second")),
        wal.truncateFrom(3).then(note("nothing to truncate")),
      ]);
      // Truncating nothing does not wait.
      expect(order.filter((what) => what !== "nothing to truncate")).toEqual([
        "first",
        "vote",
        "second",
      ]);
    });

    test("deletes entries up to the last one, and keeps the term before the first remaining entry", async () => {
      await using wal = await make();
      for (let index = 1; index <= 60; index += 1) await wal.append([entry(index, 3)]);
      await wal.dropThrough(1000);
      const { firstIndex } = wal;
      expect(firstIndex).toBeGreaterThan(40);
      expect(wal.lastIndex).toBe(60);
      const terms = [firstIndex - 2, firstIndex - 1, 60].map((index) => wal.term(index));
      expect(terms).toEqual([undefined, 3, 3]);
      await wal.append([entry(61, 4)]);
      expect(await wal.read(61, 99, 0)).toEqual([entry(61, 4)]);
    });

    test("reports its size, which shrinks when entries are deleted", async () => {
      await using wal = await make();
      const empty = wal.sizeBytes;
      for (let index = 1; index <= 50; index += 1) await wal.append([entry(index, 1)]);
      expect(wal.sizeBytes - empty).toBeGreaterThan(50 * entry(1, 1).bytes.length);
      const full = wal.sizeBytes;
      await wal.dropThrough(50);
      expect(wal.sizeBytes).toBeLessThan(full / 2);
    });

    test("rejects gaps and invalid indexes", async () => {
      await using wal = await make();
      await wal.append([entry(1, 1)]);
      await expect(wal.append([entry(3, 1)])).rejects.toThrow("entries must be consecutive");
      await expect(wal.append([entry(2, 0)])).rejects.toThrow("terms start at 1");
      await expect(wal.read(2, 2, 0)).rejects.toThrow("no such entry");
      expect(wal.lastIndex).toBe(1);
    });

    test("rejects changes once it is closed", async () => {
      const wal = await make();
      const last = wal.append([entry(1, 1)]);
      await wal[Symbol.asyncDispose]();
      await last;
      const refused = { code: "disk/failed", message: /closed/ };
      await expect(wal.append([entry(2, 1)])).rejects.toMatchObject(refused);
      await expect(wal.saveHardState({ term: 1, vote: "" })).rejects.toMatchObject(refused);
      await expect(wal.dropThrough(1)).rejects.toMatchObject(refused);
      await wal[Symbol.asyncDispose]();
    });
  });
}

interface Action {
  readonly kind: Operation["kind"];
  /** Position in the log, from its first entry to its end. */
  readonly place: number;
  readonly count: number;
  readonly termIncrease: number;
}
const action: fc.Arbitrary<Action> = fc.record({
  kind: fc.constantFrom<Operation["kind"]>(
    "append",
    "append",
    "append",
    "truncateFrom",
    "dropThrough",
    "resetTo",
  ),
  place: fc.double({ min: 0, max: 1, noNaN: true }),
  count: fc.integer({ min: 0, max: 20 }),
  termIncrease: fc.integer({ min: 0, max: 2 }),
});

function toOperation({ kind, place, count, termIncrease }: Action, model: Model): Operation {
  const first = model.previousIndex + 1;
  const last = model.previousIndex + model.entries.length;
  const term = (model.entries.at(-1)?.term ?? model.previousTerm) + termIncrease;
  const at = first + Math.round(place * (last - first + 1));
  switch (kind) {
    case "append":
      return { kind, entries: entries(last + 1, last + count, Math.max(1, term)) };
    case "truncateFrom":
    case "dropThrough":
      return { kind, index: at };
    case "resetTo":
      return { kind, index: at + count, term: Math.max(1, term) };
    case "vote":
      return { kind, term, vote: "" };
  }
}

/**
 * Removes the entries that the log has deleted. It may delete fewer than requested, but not more.
 */
function withoutDeleted(wal: Wal, model: Model): Model {
  const previousIndex = wal.firstIndex - 1;
  const dropped = model.entries.filter(({ index }) => index <= previousIndex);
  expect(dropped.length).toBe(previousIndex - model.previousIndex);
  return {
    previousIndex,
    previousTerm: dropped.at(-1)?.term ?? model.previousTerm,
    entries: model.entries.slice(dropped.length),
  };
}

async function expectContent(wal: Wal, model: Model): Promise<void> {
  const { previousIndex, previousTerm, entries: all } = model;
  expect(wal.state).toBe("ok");
  expect(wal.firstIndex).toBe(previousIndex + 1);
  expect(wal.lastIndex).toBe(previousIndex + all.length);
  expect(wal.term(previousIndex)).toBe(previousTerm);
  expect(wal.term(wal.lastIndex + 1)).toBeUndefined();
  if (previousIndex > 1) expect(wal.term(previousIndex - 1)).toBeUndefined();
  for (const { index, term } of all) expect(wal.term(index)).toBe(term);
  const { found } = await contentOf(wal);
  expect(formatModel(found)).toEqual(formatModel(model));
}
