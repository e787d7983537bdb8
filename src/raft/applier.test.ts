import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { Applier } from "./applier.ts";
import { toWalEntry } from "./entry.ts";
import { memoryWal } from "./wal/index.ts";

test.each([
  [300, 1],
  [1, 10],
])("applies entries of %i ms in portions of %i, and all in order", async (entryMs, portion) => {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const wal = memoryWal();
  const indexes = Array.from({ length: 40 }, (_, at) => at + 1);
  await wal.append(
    indexes.map((index) => toWalEntry({ index, term: 1, type: "command", data: Uint8Array.of(0) })),
  );
  const applied: number[] = [];
  const apply = ({ index }: { readonly index: number }): void => {
    applied.push(index);
    scheduler.spend(entryMs);
  };
  const options = { scheduler, wal, stateMachine: { apply }, skipped: new Set() };
  const applier = new Applier(options as never, { index: 0, term: 0 });
  applier.commit(40);
  await clock.settle();
  expect(applied).toHaveLength(portion);
  await clock.until(applier.waitForIndex(40));
  expect(applied).toEqual(indexes);
});
