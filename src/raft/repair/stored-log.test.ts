/**
 * The log, the snapshots, the damage mark and the list of voters overlap. If they disagree, a start
 * must use the right one.
 */
import { expect, test } from "vitest";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { StoredSnapshot } from "../api.ts";
import type { Configuration } from "../core/configuration.ts";
import { NO_DAMAGE, readDamageMark, saveDamageMark } from "./damage-mark.ts";
import { NO_DATA, toWalEntry, type Position } from "../core/entry.ts";
import { saveKnownVoters } from "./known-voters.ts";
import { memorySnapshotStore, openSnapshotStore } from "../snapshots/snapshot-store.ts";
import { inspectStoredLog, readEntries, readStoredLog } from "./stored-log.ts";
import { memoryWal } from "../wal/index.ts";

const configurationOf = (ids: string): Configuration => ({
  servers: ids.split("").map((id) => ({ id, address: `${id}:8300`, suffrage: "voter" })),
});

const snapshotAt = (index: number, term: number, voters = "abc"): StoredSnapshot => ({
  id: "snapshot",
  sizeBytes: 0,
  index,
  term,
  configuration: configurationOf(voters),
  configurationIndex: 1,
});

/** Returns the storage of server `a`, whose log has the entries 6 to 9, all of term 2. */
async function storageWithLog(data = NO_DATA) {
  const { disk, clock } = simPlatform({ seed: 1 });
  await disk.makeDirectory("/raft");
  const wal = memoryWal();
  await wal.saveHardState({ term: 3, vote: "" });
  await wal.resetTo(5, 2);
  await wal.append(
    [6, 7, 8, 9].map((index) => toWalEntry({ index, term: 2, type: "command", data })),
  );
  return { id: "a", wal, disk, clock, directory: "/raft", logger: noLogger };
}

test.each([
  ["keeps a log that starts right after the snapshot", snapshotAt(5, 2), [6, 9]],
  ["keeps a log that has the last entry of the snapshot", snapshotAt(7, 2), [6, 9]],
  ["keeps a log that ends with the snapshot", snapshotAt(9, 2), [6, 9]],
  ["replaces a log that ends before the snapshot", snapshotAt(10, 2), [11, 10]],
  ["replaces a log whose first entry conflicts with the snapshot", snapshotAt(6, 3), [7, 6]],
  ["replaces a log whose last entry conflicts with the snapshot", snapshotAt(9, 3), [10, 9]],
])("%s, and reports no damage", async (_, snapshot, bounds) => {
  const { log, mark } = await readStoredLog(await storageWithLog(), snapshot);
  expect([log.firstIndex, log.lastIndex]).toEqual(bounds);
  expect(mark).toBeUndefined();
});

test.each<[earlier: Position, kept: Position]>([
  [
    { index: 8, term: 2 },
    { index: 9, term: 2 },
  ],
  [
    { index: 10, term: 2 },
    { index: 10, term: 2 },
  ],
  [
    { index: 20, term: 1 },
    { index: 9, term: 2 },
  ],
  [
    { index: 4, term: 3 },
    { index: 4, term: 3 },
  ],
])(
  "a server that has lost %o, and then loses its log, votes as if it had %o",
  async (lost, kept) => {
    const storage = await storageWithLog();
    await saveDamageMark(storage, { ...NO_DAMAGE, lost });
    const { mark } = await readStoredLog(storage, snapshotAt(4, 2));
    expect(mark?.lost).toEqual(kept);
    expect(await readDamageMark(storage, 3)).toEqual(mark);
  },
);

test.each([
  { known: "abc", inSnapshot: "a", isOnlyCopy: false },
  { known: "a", inSnapshot: "abc", isOnlyCopy: true },
  { known: undefined, inSnapshot: "abc", isOnlyCopy: false },
  { known: undefined, inSnapshot: "a", isOnlyCopy: true },
])(
  "with the voters $known in voters.json and $inSnapshot in the snapshot, a damaged log is the only copy: $isOnlyCopy",
  async ({ known, inSnapshot, isOnlyCopy }) => {
    const storage = await storageWithLog();
    if (known !== undefined) await saveKnownVoters(storage, known.split(""));
    const outcome = await readStoredLog(storage, snapshotAt(4, 2, inSnapshot)).then(
      () => "repaired",
      String,
    );
    expect(outcome).toContain(isOnlyCopy ? "no other server has a copy" : "repaired");
    expect(storage.wal.lastIndex).toBe(isOnlyCopy ? 9 : 4);
  },
);

test.each([
  ["a higher index", snapshotAt(9, 2), snapshotAt(10, 2)],
  ["a higher term and a lower index", snapshotAt(20, 9), snapshotAt(10, 10)],
])(
  "the snapshot with %s is the newest, in any order and after a restart",
  async (_, older, newer) => {
    for (const order of [
      [older, newer],
      [newer, older],
    ]) {
      const storage = await storageWithLog();
      const stores = [memorySnapshotStore(), await openSnapshotStore(storage)];
      for (const store of stores) {
        for (const meta of order) await (await store.create(meta)).commit();
      }
      for (const store of [...stores, await openSnapshotStore(storage)]) {
        expect(store.newest).toMatchObject({ index: newer.index, term: newer.term });
      }
    }
  },
);

test("an inspection reads a log that needs several reads", async () => {
  const storage = await storageWithLog(new Uint8Array(100_000));
  const indexes: number[] = [];
  for await (const { index } of readEntries(storage.wal, 6, 9)) indexes.push(index);
  expect(indexes).toEqual([6, 7, 8, 9]);
  const snapshots = memorySnapshotStore();
  await (await snapshots.create(snapshotAt(5, 2))).commit();
  const inspection = await inspectStoredLog({ ...storage, snapshots });
  expect(inspection).toMatchObject({ last: { index: 9, term: 2 }, faults: [] });
});
