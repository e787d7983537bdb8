import { describe, expect, test } from "vitest";
import { noLogger, type Logger } from "../../platform/index.ts";
import type { SimPlatform } from "../../platform/sim/index.ts";
import type { Entry } from "../../raft/index.ts";
import { encodePeers, type LogType } from "../../raft/wire/index.ts";
import { writeImportRecord } from "./consul-data-dir.ts";
import { splitCommand } from "../state/index.ts";
import {
  boltFiles,
  CANDIDATE,
  checksumsOf,
  describeEntry,
  encodeSegment,
  entriesOf,
  entryAt,
  flipBit,
  machineWith,
  readImported,
  runImport,
  segmentPath,
  snapshotFiles,
  walFiles,
  withChange,
  without,
  type Files,
} from "./testkit.ts";

const BOLT = "raft/raft.db";
const LOG = entriesOf(1, 40);
const SNAPSHOT = await snapshotFiles(20);
const OLDER_SNAPSHOT = await snapshotFiles(9);
const LATER_SNAPSHOT = await snapshotFiles(30);
const UNKNOWN_SNAPSHOT = await snapshotFiles(20, 2, [50, 0xc0]);
const [STATE = "", META = ""] = Object.keys(SNAPSHOT);
const SEALED = segmentPath(1, 0);
const TAIL = segmentPath(21, 1);
const TAIL_BATCHES = [entriesOf(21, 25), entriesOf(26, 30), entriesOf(31, 40)];
const WAL = walFiles([{ batches: [entriesOf(1, 20)] }, { batches: TAIL_BATCHES }]);
/** The offsets at which the batches of the last segment end. */
const [FIRST_END = 0, SECOND_END = 0, LAST_END = 0] = [1, 2, 3].map(
  (count) => encodeSegment(21, 1, TAIL_BATCHES.slice(0, count)).length,
);
const inTail = (change: (bytes: Buffer) => unknown): Files => withChange(WAL, TAIL, change);
const inBolt = (change: (bytes: Buffer) => unknown): Files =>
  withChange(boltFiles(LOG), BOLT, change);
const endingWith = (entry: Partial<Entry>): Entry[] => [...LOG, { ...entryAt(41), ...entry }];
const truncated = (files: Files, path: string, sizeBytes: number): Files => ({
  ...files,
  [path]: Buffer.from(files[path] ?? "").subarray(0, sizeBytes),
});

async function importFiles(files: Files) {
  const platform = await machineWith(files);
  await platform.clock.until(runImport(platform));
  return await platform.clock.until(readImported(platform));
}

async function expectRefusal(platform: SimPlatform, text: string | RegExp): Promise<void> {
  const before = [checksumsOf(platform), await platform.disk.list("/data/raft")];
  const importing = platform.clock.until(runImport(platform));
  await expect(importing).rejects.toThrow(text);
  await expect(importing).rejects.toThrow(
    /^cannot import Consul's data in .* Nothing was changed$/,
  );
  expect([checksumsOf(platform), await platform.disk.list("/data/raft")]).toEqual(before);
}

function recordingLogger(lines: string[]): Logger {
  const record = (message: string): void => void lines.push(message);
  const logger: Logger = { ...noLogger, info: record, warn: record, named: () => logger };
  return logger;
}

describe("imports", () => {
  const large = endingWith(entryAt(41, 2, 300_000));
  const legacy = endingWith({ type: "removePeer", data: encodePeers([CANDIDATE]) });
  const ignorable = endingWith({ data: Uint8Array.of(0x80 + 50, 0xc0) });
  const replaced = [...entriesOf(1, 30), ...entriesOf(31, 35, 3)];
  test.each<[string, Files, readonly Entry[]]>([
    ["an empty log", boltFiles([]), []],
    ["an inline bucket", boltFiles(entriesOf(1, 2)), entriesOf(1, 2)],
    ["several levels of branches", boltFiles(LOG, { pageBytes: 128 }), LOG],
    ["pages of 16 KiB", boltFiles(LOG, { pageBytes: 16_384 }), LOG],
    ["the first meta page, if it is newer", boltFiles(LOG, { transactionId: 10 }), LOG],
    ["overflow pages", boltFiles(large), large],
    ["a configuration of Raft protocol 1", boltFiles(legacy), legacy],
    ["an unknown command with the ignore flag", boltFiles(ignorable), ignorable],
    ["raft.db, if a write-ahead log is beside it", { ...WAL, ...boltFiles(legacy) }, legacy],
    ["sealed and open segments", WAL, LOG],
    ["an empty last segment", walFiles([{ batches: [LOG] }, { batches: [] }]), LOG],
    ["an entry that is larger than a read", walFiles([{ batches: [large] }]), large],
    ["no segment that is not listed", { ...WAL, [segmentPath(41, 2)]: Buffer.from("x") }, LOG],
    [
      "no entries of a segment that a leader has replaced",
      walFiles([{ batches: [LOG], info: { MaxIndex: 30 } }, { batches: [replaced.slice(30)] }], {
        term: 3,
      }),
      replaced,
    ],
    ["no batch without its commit frame", inTail((b) => b.fill(0, LAST_END - 8)), LOG.slice(0, 30)],
    ["no batch that ends in an entry", inTail((b) => b.fill(0, SECOND_END + 99)), LOG.slice(0, 30)],
    [
      "no batch of which a power loss has left out a sector",
      inTail((bytes) => {
        const sector = Math.ceil(SECOND_END / 512) * 512;
        bytes.fill(0, sector, sector + 512);
      }),
      LOG.slice(0, 30),
    ],
  ])("%s", async (_, files, expected) => {
    expect((await importFiles(files)).entries).toEqual(expected.map(describeEntry));
  });

  test.each<[string, Files, readonly Entry[]]>([
    ["the entries after it", boltFiles(LOG, { pageBytes: 128 }), LOG.slice(20)],
    ["a log with a gap before it", boltFiles(LOG.toSpliced(5, 15)), LOG.slice(20)],
    ["a log that ends before it", boltFiles(LOG.slice(0, 5)), []],
    ["an empty log", boltFiles([]), []],
    ["a log that it has replaced", boltFiles(entriesOf(1, 30, 1)), []],
    ["a write-ahead log, without reading earlier segments", without(WAL, SEALED), LOG.slice(20)],
    ["an older one", { ...OLDER_SNAPSHOT, ...boltFiles(LOG) }, LOG.slice(20)],
    [
      "a later one that Consul has not completed",
      {
        ...boltFiles(LOG),
        ...Object.fromEntries(
          Object.entries(LATER_SNAPSHOT).map(([path, bytes]) => [
            path.replace(/\/(?=\w+\.\w+$)/, ".tmp/"),
            bytes,
          ]),
        ),
      },
      LOG.slice(20),
    ],
  ])("a snapshot and %s", async (_, files, expected) => {
    expect(await importFiles({ ...SNAPSHOT, ...files })).toMatchObject({
      snapshot: 20,
      lastIndex: 20 + expected.length,
      entries: expected.map(describeEntry),
    });
  });

  test.each([
    [300, CANDIDATE],
    [299, ""],
  ])("term 300, and a vote of term %i as %j", async (voteTerm, vote) => {
    const options = { term: 300, voteTerm };
    for (const files of [boltFiles(LOG, options), walFiles([{ batches: [LOG] }], options)]) {
      expect(await importFiles(files)).toMatchObject({ term: 300, vote });
    }
  });
});

describe("refuses, and changes nothing", () => {
  const unknown = endingWith({ data: Uint8Array.of(50, 0xc0) });
  const chunked = splitCommand(Buffer.alloc(600_000, 2), () => 1n).map(
    ({ data, extensions = data }, at): Entry => ({ ...entryAt(at + 2), data, extensions }),
  );
  const invalidType = endingWith({ type: "later" as LogType });
  const withInfo = (info: Record<string, unknown>) => walFiles([{ batches: [LOG], info }]);
  const withSnapshot = { ...SNAPSHOT, ...boltFiles(LOG) };
  test.each<[string, Files, string | RegExp]>([
    ["an empty raft.db", { [BOLT]: Buffer.alloc(0) }, "meta page 0 is invalid"],
    ["a damaged older meta page", inBolt(flipBit(64)), "meta page 0 is invalid"],
    ["a damaged newer meta page", inBolt(flipBit(4096 + 64)), "meta page 1 is invalid"],
    ["a truncated raft.db", truncated(boltFiles(LOG), BOLT, 12_288), "has only 12288 of"],
    ["a page of zeros", inBolt((bytes) => bytes.fill(0, 8192, 12_288)), "page 2 is invalid"],
    ["a page with another count", inBolt(flipBit(8192 + 10)), "page 2 is invalid"],
    ["entries in the wrong order", boltFiles([...LOG, entryAt(40)]), "not in order"],
    ["a gap in the log", boltFiles(LOG.toSpliced(5, 2)), "entries 6 to 7 are neither"],
    ["a log without its snapshot", boltFiles(LOG.slice(20)), "entries 1 to 20 are neither"],
    ["a gap after the snapshot", { ...SNAPSHOT, ...boltFiles(LOG.slice(25)) }, "21 to 25 are"],
    ["a term that decreases", boltFiles(endingWith({ term: 1 })), "entry 41 has term 1"],
    ["an entry of a later term", boltFiles(endingWith({ term: 3 })), "log ends in term 3"],
    ["a snapshot of a later term", { ...SNAPSHOT, ...boltFiles([], { term: 0 }) }, "its term is 0"],
    ["a vote in a later term", boltFiles(LOG, { voteTerm: 3 }), "a vote in term 3"],
    ["an unknown type of entry", boltFiles(invalidType), "entry 41 has the unknown type"],
    ["an unknown command", boltFiles(unknown), /entry 41 .* type 50.*rollcall migrate check/],
    ["an unknown command in a segment", walFiles([{ batches: [unknown] }]), "command type 50"],
    ["an invalid chunked command", boltFiles([entryAt(1), ...chunked]), /entry 3 .* decoded/],
    ["an invalid configuration", boltFiles(endingWith({ type: "addPeer" })), /entry 41 .* decoded/],
    [
      "an unknown record",
      { ...boltFiles(LOG), ...UNKNOWN_SNAPSHOT },
      /type 50.*rollcall migrate check/,
    ],
    ["a damaged snapshot", withChange(withSnapshot, STATE, flipBit(3)), "match its checksum"],
    ["a snapshot without its state", without(withSnapshot, STATE), "match its checksum"],
    ["a snapshot without meta.json", without(withSnapshot, META), "meta.json is missing"],
    ["a damaged meta.json", withChange(withSnapshot, META, flipBit(0)), "meta.json is missing"],
    ["segments without their list", without(WAL, "raft/wal/wal-meta.db"), "meta.db is missing"],
    ["an unknown codec", withInfo({ Codec: 2 }), "list of segments is invalid"],
    ["deleted entries without a snapshot", withInfo({ MinIndex: 9 }), "entries 1 to 8 are neither"],
    ["a missing sealed segment", without(WAL, SEALED), `${SEALED} is missing`],
    ["a missing last segment", without(WAL, TAIL), `${TAIL} is missing`],
    ["a truncated sealed segment", truncated(WAL, SEALED, 999), "entry 1 is unreadable"],
    ["a truncated last segment", truncated(WAL, TAIL, SECOND_END), "has only"],
    ["another segment", { ...WAL, [TAIL]: WAL[SEALED] ?? Buffer.of() }, /has only|another segment/],
    ["a damaged batch", inTail(flipBit(FIRST_END + 50)), "entry 26 is unreadable"],
    ["a damaged last batch", inTail(flipBit(SECOND_END + 50)), "entry 31 is unreadable"],
    ["a damaged length", inTail(flipBit(FIRST_END + 6)), "entry 26 is unreadable"],
    ["a damaged commit frame", inTail(flipBit(SECOND_END - 7)), "entry 26 is unreadable"],
    ["zeros before a later batch", inTail((b) => b.fill(0, 0, 1024)), "entry 21 is unreadable"],
    [
      "a write-ahead log with a later term than raft.db",
      { ...walFiles([{ batches: [LOG] }], { term: 3 }), ...boltFiles(LOG) },
      "it has two logs",
    ],
    [
      "a log of Rollcall",
      { ...boltFiles(LOG), "raft/wal/hard-state": Buffer.of() },
      "both Consul and Rollcall",
    ],
    ["an earlier backup", { ...WAL, "raft/consul-backup/raft.db": Buffer.of() }, "earlier import"],
  ])("%s", async (_, files, text) => expectRefusal(await machineWith(files), text));

  test.each([
    [BOLT, boltFiles(LOG)],
    ["raft/wal/wal-meta.db", WAL],
  ])("a lock on %s", async (locked, files) => {
    const platform = await machineWith(files);
    platform.disk.hasForeignLock = (path) => path === `/data/${locked}`;
    await expectRefusal(platform, "Stop Consul first");
  });

  test("a lock that Consul takes during the import", async () => {
    const platform = await machineWith(WAL);
    platform.disk.hasForeignLock = () => platform.disk.filesBelow("/data/raft/wal.tmp").size > 0;
    await expectRefusal(platform, "Stop Consul first");
  });

  test("a process on the RPC port", async () => {
    const platform = await machineWith(WAL);
    await using _consul = await platform.network.listen(
      { host: "127.0.0.1", port: 8300 },
      () => {},
    );
    await expectRefusal(platform, "address already in use");
  });

  test("a disk with too little space", async () => {
    const platform = await machineWith(WAL);
    platform.disk.capacityBytes = 1_000_000;
    await expectRefusal(platform, "needs 33 MiB, and the disk has 0 MiB");
  });

  test.each([0, 1000, 5000])("a disk that is full after %i more bytes", async (moreBytes) => {
    const platform = await machineWith(WAL);
    const usedBytes = Object.values(WAL).reduce((sum, { length }) => sum + length, 0);
    platform.disk.capacityBytes = usedBytes + moreBytes;
    platform.disk.freeBytes = () => Promise.resolve(Infinity);
    await expectRefusal(platform, "no space left on device");
  });
});

test.each<[string, string, Files]>([
  ["changes its term", "wal.tmp", walFiles([{ batches: [LOG] }], { transactionId: 10 })],
  ["appends an entry", "wal.tmp", walFiles([{ batches: [LOG, [entryAt(41)]] }])],
  ["appends an entry late", "consul-backup.tmp", walFiles([{ batches: [LOG, [entryAt(41)]] }])],
])("does not commit if a Consul whose lock is invisible %s", async (change, trigger, later) => {
  const platform = await machineWith(walFiles([{ batches: [LOG] }], {}));
  const { disk } = platform;
  disk.hasForeignLock = () => undefined;
  const resumed = disk.hang((_operation, path) => path.startsWith(`/data/raft/${trigger}/`));
  const lines: string[] = [];
  const importing = runImport(platform, recordingLogger(lines));
  await platform.clock.run(100);
  for (const [path, bytes] of Object.entries(later)) {
    // Only an entry changes the segment, and only a transaction changes its list.
    if (path.endsWith(".wal") === change.includes("entry")) {
      await disk.replace(`/data/${path}`, bytes);
    }
  }
  resumed[Symbol.dispose]();
  await expect(platform.clock.until(importing)).rejects.toThrow(/stop (it|Consul)/i);
  expect(Object.keys(checksumsOf(platform)).sort()).toEqual(Object.keys(later).sort());
  expect(lines).toContainEqual(expect.stringContaining("cannot tell whether Consul"));
});

test("does not continue with an empty log if that of an interrupted import was deleted", async () => {
  const platform = await machineWith(WAL);
  await writeImportRecord(platform.disk, "/data/raft", { lastIndex: 40, isComplete: false });
  const before = checksumsOf(platform);
  await expect(platform.clock.until(runImport(platform))).rejects.toThrow("wal.tmp is missing");
  expect(checksumsOf(platform)).toEqual(before);
});

test.each<[string, Files, readonly string[]]>([
  ["a complete log", WAL, []],
  ["a torn write", inTail((bytes) => bytes.fill(0, LAST_END - 8)), ["did not complete"]],
  ["replaced entries", { ...SNAPSHOT, ...boltFiles(entriesOf(1, 30, 1)) }, ["has replaced"]],
  ["two logs", { ...WAL, ...boltFiles(LOG) }, ["raft.db exists"]],
])("warns once about what it leaves out of %s", async (_, files, texts) => {
  const platform = await machineWith(files);
  const lines: string[] = [];
  await platform.clock.until(runImport(platform, recordingLogger(lines)));
  expect(lines.filter((line) => line.startsWith("ignoring"))).toEqual(
    texts.map((text): unknown => expect.stringContaining(text)),
  );
});

test("logs its progress every few seconds", async () => {
  const entries = [entryAt(1), entryAt(2, 2, 500_000), entryAt(3, 2, 600_000)];
  const platform = await machineWith({ ...(await snapshotFiles(1, 1)), ...boltFiles(entries) });
  const { clock } = platform;
  platform.disk.pace = () => new Promise((resolve) => void clock.after(5000, resolve));
  const lines: string[] = [];
  await clock.until(runImport(platform, recordingLogger(lines)));
  expect([...new Set(lines)]).toEqual([
    "checking Consul's data",
    "checking the snapshot",
    "checking the log",
    "importing Consul's data",
    "writing the log",
    "verifying the log",
    "imported Consul's data",
  ]);
});
