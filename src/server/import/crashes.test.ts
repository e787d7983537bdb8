/**
 * The power fails before each disk operation of an import, and again before each operation of the
 * start after it. After each crash, Consul finds either all its files or none that it can open. The
 * next start then has the complete state, and the backup is complete.
 */
import { describe, expect, test } from "vitest";
import { noLogger } from "../../platform/index.ts";
import { processPlatform, ProcessLifetime, type SimPlatform } from "../../platform/sim/index.ts";
import { findConsulData } from "./consul-data-dir.ts";
import {
  boltFiles,
  CANDIDATE,
  checksumsOf,
  describeEntry,
  entriesOf,
  machineWith,
  readImported,
  runImport,
  snapshotFiles,
  walFiles,
  type Files,
} from "./testkit.ts";

const IS_FULL_SIZE = process.env["FULL_SIZE"] === "1";
const COMMON = { ...(await snapshotFiles(3)), "raft/peers.info": Buffer.from("info") };
const STORES: readonly (readonly [string, Files])[] = [
  ["BoltDB", { ...COMMON, ...boltFiles(entriesOf(1, 8), { pageBytes: 1024 }) }],
  [
    "a write-ahead log",
    {
      ...COMMON,
      ...walFiles([{ batches: [entriesOf(1, 5)] }, { batches: [entriesOf(6, 8)] }], {
        pageBytes: 1024,
      }),
    },
  ],
];
const EXPECTED = {
  term: 2,
  vote: CANDIDATE,
  snapshot: 3,
  lastIndex: 8,
  entries: entriesOf(4, 8).map(describeEntry),
};

/**
 * Starts an import, and crashes the machine at a disk operation.
 *
 * @returns false if the import has ended before it
 */
async function crashAt(machine: SimPlatform, operation: number): Promise<boolean> {
  const life = new ProcessLifetime();
  let count = 0;
  // A crash before a read leaves the same files as one before the next operation, so only the full
  // size counts reads.
  let isCounted = true;
  using _observer = machine.disk.hang((name) => {
    isCounted = IS_FULL_SIZE || name !== "read";
    return false;
  });
  const crashed = new Promise<true>((resolve) => {
    machine.disk.pace = async () => {
      if (!isCounted || count++ < operation) return;
      life.end();
      resolve(true);
      await new Promise(() => {});
    };
  });
  const importing = runImport(processPlatform({ life, machine, host: "127.0.0.1" }), noLogger);
  const hasCrashed = await machine.clock.until(
    Promise.race([crashed, importing.then(() => false)]),
  );
  life.end();
  machine.disk.pace = () => Promise.resolve();
  machine.disk.crash();
  return hasCrashed;
}

/** @returns false if the import has ended before the last crash */
async function checkCrashes(files: Files, operations: readonly number[]): Promise<boolean> {
  const name = `crashes at ${operations.join(" and ")}`;
  const machine = await machineWith(files, name);
  const original = checksumsOf(machine, "/data/raft");
  let hasCrashed = true;
  for (const operation of operations) {
    hasCrashed = await crashAt(machine, operation);
    const found = await findConsulData(machine.disk, "/data/raft");
    expect(found, name).toBeDefined();
    if (found === "consul") {
      expect(checksumsOf(machine, "/data/raft"), name).toMatchObject(original);
    }
    const backup = checksumsOf(machine, "/data/raft/consul-backup");
    if (Object.keys(backup).length > 0) expect(backup, name).toEqual(original);
  }
  expect(await machine.clock.until(runImport(machine)), name).toBe(8);
  machine.disk.crash();
  expect(await machine.clock.until(readImported(machine)), name).toEqual(EXPECTED);
  expect(checksumsOf(machine, "/data/raft/consul-backup"), name).toEqual(original);
  const names = (await machine.disk.list("/data/raft"))?.map((entry) => entry.name);
  expect(names, name).toEqual(["consul-backup", "peers.info", "raft.db", "snapshots", "wal"]);
  expect([...machine.disk.filesBelow("/data/raft/wal").keys()].join(), name).not.toMatch(
    /wal-meta|\d{20}/,
  );
  return hasCrashed;
}

describe.each(STORES)("the import of %s loses nothing", (_, files) => {
  test("after a crash right after its end", async () => {
    expect(await checkCrashes(files, [Infinity])).toBe(false);
  });

  test("after a crash at each disk operation", { tags: ["extended"] }, async () => {
    let count = 0;
    while (await checkCrashes(files, [count])) count += 1;
    expect(count).toBeGreaterThan(80);
    // Some second crashes, after a first one near the commit. The next test has all pairs.
    for (let first = count - 1; first > count - 30; first -= 5) {
      await checkCrashes(files, [first, (first * 7) % (count - first + 10)]);
    }
  });

  test("after each pair of crashes", { tags: ["nightly"], timeout: 3_600_000 }, async () => {
    let count = 0;
    for (let first = 0; await crashAt(await machineWith(files), first); first += 1) {
      for (let second = 0; await checkCrashes(files, [first, second]); second += 1) count += 1;
    }
    expect(count).toBeGreaterThan(4000);
  });
});
