import { expect, test, vi } from "vitest";
import { noLogger } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { Applier } from "./applier.ts";
import { toWalEntry } from "./core/entry.ts";
import { NO_SNAPSHOT } from "./core/raft-log.ts";
import { memorySnapshotStore } from "./snapshots/snapshot-store.ts";
import { memoryWal } from "./wal/index.ts";

const onIdle = (): void => {};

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
  const options = { scheduler, wal, stateMachine: { apply }, skipped: new Set(), onIdle };
  const applier = new Applier(options as never, { index: 0, term: 0 });
  applier.commit(40);
  await clock.settle();
  expect(applied).toHaveLength(portion);
  await clock.until(applier.waitForIndex(40));
  expect(applied).toEqual(indexes);
});

test("rejects a read that waits for an entry that cannot be applied", async () => {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const wal = memoryWal();
  await wal.append([toWalEntry({ index: 1, term: 1, type: "command", data: Uint8Array.of(0) })]);
  const apply = (): never => {
    throw new RangeError("Array buffer allocation failed");
  };
  const options = {
    scheduler,
    wal,
    snapshots: memorySnapshotStore(),
    stateMachine: { apply, reset: () => {} },
    logger: noLogger,
    skipped: new Set(),
    beforeRebuild: async () => {},
    onChange: () => {},
    onIdle,
  };
  const applier = new Applier(options as never, { index: 0, term: 0 });
  const reading = applier.waitForIndex(1);
  applier.commit(1);
  await expect(clock.until(reading)).rejects.toMatchObject({ reason: "notLeader" });
});

test.each([
  { snapshotIndex: undefined, refusal: "the log does not continue after entry 0" },
  { snapshotIndex: 4, refusal: "the log does not continue after entry 4" },
  { snapshotIndex: 5, refusal: undefined },
])(
  "rebuilds the state from a snapshot at $snapshotIndex only if the log continues it",
  async ({ snapshotIndex, refusal }) => {
    const { clock, scheduler } = simPlatform({ seed: 1 });
    const wal = memoryWal();
    await wal.resetTo(5, 1);
    await wal.append([toWalEntry({ index: 6, term: 1, type: "command", data: Uint8Array.of(0) })]);
    const snapshots = memorySnapshotStore();
    if (snapshotIndex !== undefined) {
      await (await snapshots.create({ ...NO_SNAPSHOT, index: snapshotIndex, term: 1 })).commit();
    }
    const apply = vi.fn().mockImplementationOnce(() => {
      throw new RangeError("Array buffer allocation failed");
    });
    const failures: string[] = [];
    const options = {
      scheduler,
      wal,
      snapshots,
      stateMachine: { apply, reset: () => {}, restore: async () => {} },
      logger: noLogger,
      skipped: new Set(),
      beforeRebuild: async () => {},
      onChange: () => {},
      onIdle,
      onFailure: ({ message }: Error) => failures.push(message),
    };
    const applier = new Applier(options as never, { index: 5, term: 1 });
    applier.commit(6);
    await clock.until(applier.idle);
    expect(failures).toEqual(refusal === undefined ? [] : [expect.stringContaining(refusal)]);
    expect(applier.hasState).toBe(refusal === undefined);
    expect(apply).toHaveBeenCalledTimes(refusal === undefined ? 2 : 1);
  },
);

/** Returns an applier whose state is at index 5, and whose log is empty. */
function idleApplier() {
  const { clock, scheduler } = simPlatform({ seed: 1 });
  const options = { scheduler, wal: memoryWal(), stateMachine: {}, skipped: new Set(), onIdle };
  return { clock, applier: new Applier(options as never, { index: 5, term: 1 }) };
}

test("does not wait for an index that it has applied", async () => {
  await expect(idleApplier().applier.waitForIndex(5)).resolves.toBeUndefined();
});

test("rejects all later calls with the first reason for which it was stopped", async () => {
  const { applier } = idleApplier();
  applier.stop(new Error("first"));
  applier.stop(new Error("second"));
  await expect(applier.waitForIndex(5)).rejects.toThrow("first");
  const result = new Promise((resolve, reject) =>
    applier.reportResult({ index: 6, term: 1 }, { resolve, reject }),
  );
  await expect(result).rejects.toThrow("first");
});

test.each([
  { index: 5, installs: 0 },
  { index: 6, installs: 1 },
])(
  "installs a snapshot at $index $installs times if its state is at 5",
  async ({ index, installs }) => {
    const { clock, applier } = idleApplier();
    const install = vi.fn();
    applier.restore({ ...NO_SNAPSHOT, index, term: 1, id: "snapshot", sizeBytes: 0 }, install);
    await clock.until(applier.idle);
    expect(install).toHaveBeenCalledTimes(installs);
    expect(applier.applied).toEqual({ index, term: 1 });
  },
);
