/**
 * Test fixtures: data directories that Consul recorded, and writers of its file formats for all
 * other cases.
 */
// oxlint-disable-next-line no-restricted-imports -- reads the recordings
import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import { gunzipSync } from "node:zlib";
import { testConfig } from "../../config/testkit.ts";
import { noLogger, type Logger, type Platform } from "../../platform/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { encodeConfiguration } from "../../raft/core/configuration.ts";
import { openSnapshotStore, type Entry } from "../../raft/index.ts";
import { readEntries } from "../../raft/repair/stored-log.ts";
import { crc32c } from "../../raft/wal/index.ts";
import { encodeLogEntry, LOG_TYPES } from "../../raft/wire/index.ts";
import { prepareImport } from "./prepare-import.ts";
import { kvs } from "../endpoints/testkit.ts";
import { openRaftStorage } from "../consensus/raft-storage.ts";
import { ChunkCollector, encodeCommand, encodeSnapshot, Store } from "../state/index.ts";
import { fnv1a } from "./bolt-file.ts";

/** Contents by their paths below the data directory. */
export type Files = Readonly<Record<string, Uint8Array>>;

export const SERVER_ID = "11111111-2222-4333-8444-555555555555";
const CONFIGURATION = {
  servers: [{ id: SERVER_ID, address: "127.0.0.1:8300", suffrage: "voter" as const }],
};

/** Leaves out the time of the last run, after which a server refuses to start. */
export function readRecording(name: "boltdb" | "wal"): Files {
  const tar = gunzipSync(
    readFileSync(new URL(`testdata/server-data-${name}.tgz`, import.meta.url)),
  );
  const files: Record<string, Uint8Array> = {};
  for (let at = 0; tar[at] !== 0;) {
    const path = tar.toString("latin1", at + 2, tar.indexOf(0, at));
    const sizeBytes = Number.parseInt(tar.toString("latin1", at + 124, at + 135), 8);
    const isFile = tar.toString("latin1", at + 156, at + 157) === "0";
    if (isFile && path !== "server_metadata.json") {
      files[path] = tar.subarray(at + 512, at + 512 + sizeBytes);
    }
    at += 512 + Math.ceil(sizeBytes / 512) * 512;
  }
  return files;
}

export async function machineWith(files: Files, seed: number | string = 1): Promise<SimPlatform> {
  const platform = simPlatform({ seed });
  for (const [path, bytes] of Object.entries(files)) {
    await platform.disk.makeDirectory(dirname(`/data/${path}`));
    await platform.disk.replace(`/data/${path}`, bytes);
  }
  return platform;
}

/** Returns the size and checksum of each file, by its relative path. */
export function checksumsOf({ disk }: SimPlatform, directory = "/data"): Record<string, string> {
  const files = [...disk.filesBelow(directory)].map(([path, sizeBytes]): [string, string] => [
    path.slice(directory.length + 1),
    `${sizeBytes} ${crc32c(disk.peek(path))}`,
  ]);
  return Object.fromEntries(files);
}

/**
 * Does what the start of a server does.
 *
 * @returns the last imported index
 */
export async function runImport(platform: Platform, logger: Logger = noLogger): Promise<number> {
  const config = { ...testConfig, dataDir: "/data", bindAddr: "127.0.0.1" };
  return await (
    await prepareImport({ platform, logger, config })
  )();
}

/** Returns the Raft state that a server would start with. */
export async function readImported(platform: Platform) {
  const { wal, snapshots } = await openRaftStorage(platform, noLogger, "/data");
  await using _wal = wal;
  const entries: string[] = [];
  for await (const entry of readEntries(wal, wal.firstIndex, wal.lastIndex)) {
    entries.push(describeEntry(entry));
  }
  const { newest } = snapshots;
  const snapshot = newest && (await snapshots.verify(newest)) ? newest.index : undefined;
  return { ...wal.hardState, snapshot, lastIndex: wal.lastIndex, entries };
}

export function describeEntry({ index, term, type, data, extensions }: Entry): string {
  const sums = [data, extensions].map((bytes) => bytes && `${bytes.length}:${crc32c(bytes)}`);
  return `${index} ${term} ${type} ${sums.join(" ")}`;
}

/** Entry 1 makes the server the only voter. The others write the key `k/<index>`. */
export function entryAt(index: number, term = 2, valueBytes = 100): Entry {
  if (index === 1) {
    return { index, term: 1, type: "configuration", data: encodeConfiguration(CONFIGURATION) };
  }
  const Value = Buffer.alloc(valueBytes, `value ${index} `);
  return { index, term, type: "command", data: encodeCommand(kvs("set", `k/${index}`, { Value })) };
}

export const entriesOf = (from: number, through: number, term = 2): Entry[] =>
  Array.from({ length: through - from + 1 }, (_, at) => entryAt(from + at, term));

/** Yields writes to 100 keys, so that the state stays small, and then one to the key `last`. */
export function* manyWrites(count: number, valueBytes: number): Generator<Entry> {
  yield entryAt(1);
  const Value = Buffer.alloc(valueBytes, "value");
  for (let index = 2; index <= count + 2; index += 1) {
    const key = index === count + 2 ? "last" : `k/${index % 100}`;
    yield { index, term: 2, type: "command", data: encodeCommand(kvs("set", key, { Value })) };
  }
}

/**
 * Returns a snapshot of an empty state.
 *
 * @param records appended to the state
 */
export async function snapshotFiles(
  index: number,
  term = 2,
  records: readonly number[] = [],
): Promise<Files> {
  const platform = simPlatform({ seed: 1 });
  const store = await openSnapshotStore({ ...platform, logger: noLogger, directory: "/raft" });
  const meta = { index, term, configuration: CONFIGURATION, configurationIndex: 1 };
  const sink = await store.create(meta);
  const tables = new Store().snapshot();
  const content = { tables, lastIndex: index, chunks: new ChunkCollector().state };
  for (const slice of encodeSnapshot(content)) await sink.write(slice);
  await sink.write(Uint8Array.from(records));
  await sink.commit();
  const paths = [...platform.disk.filesBelow("/raft").keys()];
  return Object.fromEntries(paths.map((path) => [path.slice(1), platform.disk.peek(path)]));
}

type Pair = readonly [key: Uint8Array, value: Uint8Array];
type WriteAt = (offset: number, bytes: Uint8Array) => void;

interface BoltOptions {
  readonly pageBytes?: number;
  /** Unused pages before the data. */
  readonly freePages?: number;
  readonly transactionId?: number;
}

const u32 = (...values: readonly number[]): Buffer => Buffer.from(Uint32Array.from(values).buffer);
const u64 = (...values: readonly (number | bigint)[]): Buffer =>
  Buffer.from(BigUint64Array.from(values.map(BigInt)).buffer);

/**
 * Writes a BoltDB file without a freelist. A small bucket is inline.
 *
 * @returns the size of the file
 */
function writeBolt(
  write: WriteAt,
  buckets: Readonly<Record<string, Iterable<Pair>>>,
  { pageBytes = 4096, freePages = 0, transactionId = 9 }: BoltOptions,
): number {
  type Kind = "branch" | "leaf" | "buckets";
  let pageCount = 2 + freePages;
  const encode = (kind: Kind, pairs: readonly Pair[]): Buffer => {
    let position = 16 * pairs.length;
    const elements = pairs.map(([key, value], at) => {
      const fields = u32(position - 16 * at, key.length);
      position += key.length + (kind === "branch" ? 0 : value.length);
      if (kind === "branch") return [fields, value];
      return [u32(kind === "buckets" ? 1 : 0), fields, u32(value.length)];
    });
    const header = u32(0, 0, (kind === "branch" ? 1 : 2) + (pairs.length << 16), 0);
    const data = pairs.flatMap((pair) => (kind === "branch" ? [pair[0]] : pair));
    return Buffer.concat([header, ...elements.flat(), ...data]);
  };
  const store = (kind: Kind, pairs: readonly Pair[]): Pair => {
    const page = encode(kind, pairs);
    const [id, count] = [u64(pageCount), Math.ceil(page.length / pageBytes)];
    page.set(id);
    page.writeUInt32LE(count - 1, 12);
    write(pageCount * pageBytes, page);
    pageCount += count;
    return [pairs[0]?.[0] ?? Buffer.alloc(0), id];
  };
  const storeTree = (kind: Kind, pairs: Iterable<Pair>): Uint8Array => {
    const pages: Pair[] = [];
    let [page, sizeBytes]: [Pair[], number] = [[], 0];
    for (const pair of pairs) {
      if (page.length >= 2 && sizeBytes > pageBytes * 0.8) {
        pages.push(store(kind, page));
        [page, sizeBytes] = [[], 0];
      }
      page.push(pair);
      sizeBytes += 16 + pair[0].length + pair[1].length;
    }
    if (pages.length > 0) return storeTree("branch", [...pages, store(kind, page)]);
    const isInline = kind === "leaf" && sizeBytes < pageBytes / 4;
    return Buffer.concat(
      isInline ? [u64(0, 0), encode(kind, page)] : [store(kind, page)[1], u64(0)],
    );
  };
  const top = Object.entries(buckets).map(([name, pairs]): Pair => [
    Buffer.from(name),
    storeTree("leaf", pairs),
  ]);
  const [, root] = store("buckets", top);
  for (const id of [transactionId, transactionId - 1]) {
    // The older meta page leads to no data.
    const rootOfMeta = id === transactionId ? root : u64(0);
    const fields = [u32(0xed0cdaed, 2, pageBytes, 0), rootOfMeta, u64(0, -1, pageCount, id)];
    const meta = Buffer.concat(fields);
    write((id % 2) * pageBytes, Buffer.concat([u64(id % 2), u32(4, 0), meta, u64(fnv1a(meta))]));
  }
  return pageCount * pageBytes;
}

function inMemory(writeFile: (write: WriteAt) => number): Buffer {
  const writes: [number, Uint8Array][] = [];
  const file = Buffer.alloc(writeFile((...written) => void writes.push(written)));
  for (const [offset, bytes] of writes) file.set(bytes, offset);
  return file;
}

export interface LogOptions extends BoltOptions {
  /** The current term to store. The default is 2, as it is for `voteTerm`. */
  readonly term?: number;
  readonly voteTerm?: number;
}

export const CANDIDATE = "10.0.0.2:8300";

const stablePairs = (
  { term = 2, voteTerm = term }: LogOptions,
  encode: (value: number) => Buffer,
): Pair[] => [
  [Buffer.from("CurrentTerm"), encode(term)],
  [Buffer.from("LastVoteCand"), Buffer.from(CANDIDATE)],
  [Buffer.from("LastVoteTerm"), encode(voteTerm)],
];

/**
 * Writes a `raft.db`.
 *
 * @returns its size
 */
export function writeBoltLog(
  write: WriteAt,
  entries: Iterable<Entry>,
  options: LogOptions,
): number {
  const bigEndian = (value: number): Buffer => u64(value).swap64();
  function* logs(): Generator<Pair> {
    for (const { index: Index, term: Term, type, data: Data, extensions } of entries) {
      const Type = LOG_TYPES.indexOf(type) & 0xff;
      const entry = { Index, Term, Type, Data, Extensions: extensions ?? null };
      yield [bigEndian(Index), encodeLogEntry(entry)];
    }
  }
  return writeBolt(write, { conf: stablePairs(options, bigEndian), logs: logs() }, options);
}

export const boltFiles = (entries: readonly Entry[], options: LogOptions = {}): Files => ({
  "raft/raft.db": inMemory((write) => writeBoltLog(write, entries, options)),
});

export interface SegmentSpec {
  readonly batches: readonly (readonly Entry[])[];
  /** Replaces fields of its row in `wal-meta.db`. */
  readonly info?: Readonly<Record<string, unknown>>;
}

export const segmentPath = (baseIndex: number, id: number): string =>
  `raft/wal/${String(baseIndex).padStart(20, "0")}-${id.toString(16).padStart(16, "0")}.wal`;

function varint(value: number): Buffer {
  if (value < 128) return Buffer.of(value);
  return Buffer.concat([Buffer.of(128 + (value % 128)), varint(Math.floor(value / 128))]);
}

function entryFrame({ index, term, type, data, extensions = Buffer.alloc(0) }: Entry): Buffer {
  const numbers = [index, term, LOG_TYPES.indexOf(type) & 0xff, data.length].map(varint);
  const time = Buffer.alloc(15, 1);
  const payload = Buffer.concat([...numbers, data, varint(extensions.length), extensions, time]);
  return Buffer.concat([u32(1, payload.length), payload], 8 + Math.ceil(payload.length / 8) * 8);
}

/** Returns a segment without the zeros at its end. */
export function encodeSegment(
  baseIndex: number,
  id: number,
  batches: SegmentSpec["batches"],
): Buffer {
  const parts = batches.flatMap((batch, at) => {
    const header = at === 0 ? [u64(0x58eb6b0d, baseIndex, id, 1)] : [];
    const bytes = Buffer.concat([...header, ...batch.map(entryFrame)]);
    return [bytes, u32(3, crc32c(bytes))];
  });
  return Buffer.concat(parts);
}

/** Returns the files of a write-ahead log of Consul. All segments but the last are sealed. */
export function walFiles(segments: readonly SegmentSpec[], options: LogOptions = {}): Files {
  const files: Record<string, Uint8Array> = {};
  let nextIndex = 1;
  const Segments = segments.map(({ batches, info }, ID) => {
    const BaseIndex = batches[0]?.[0]?.index ?? nextIndex;
    nextIndex = BaseIndex + batches.flat().length;
    const bytes = encodeSegment(BaseIndex, ID, batches);
    const SizeLimit = bytes.length + 2048;
    files[segmentPath(BaseIndex, ID)] = Buffer.concat([bytes], SizeLimit);
    const seal =
      ID < segments.length - 1
        ? { MaxIndex: nextIndex - 1, SealTime: "2024-01-01T00:00:00Z" }
        : { MaxIndex: 0, SealTime: "0001-01-01T00:00:00Z" };
    return { ID, BaseIndex, MinIndex: BaseIndex, Codec: 1, SizeLimit, ...seal, ...info };
  });
  const buckets = {
    stable: stablePairs(options, u64),
    "wal-meta": [[Buffer.from("m"), Buffer.from(JSON.stringify({ Segments }))] as const],
  };
  files["raft/wal/wal-meta.db"] = inMemory((write) => writeBolt(write, buckets, options));
  return files;
}

/** Returns the files with a changed copy of one. */
export function withChange(files: Files, path: string, change: (bytes: Buffer) => unknown): Files {
  const bytes = Buffer.from(files[path] ?? "");
  change(bytes);
  return { ...files, [path]: bytes };
}

export const flipBit =
  (offset: number) =>
  (bytes: Buffer): number =>
    bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset);

export const without = (files: Files, path: string): Files =>
  Object.fromEntries(Object.entries(files).filter(([other]) => other !== path));
