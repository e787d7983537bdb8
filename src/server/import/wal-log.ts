/**
 * Reads Consul's write-ahead log (hashicorp/raft-wal 0.3). `wal-meta.db` is a BoltDB file: bucket
 * `stable` has term and vote, and bucket `wal-meta` lists the segments as JSON. Only these segments
 * count, and in each only the listed range of entries.
 *
 *     segment   magic u32 | version u32 | base index u64 | ID u64 | codec u64 | frames | zeros          little endian
 *     frame     type u32 | length u32 | payload | zeros up to a multiple of 8 bytes
 *     entry     index | term | type | length | data | length | extensions | time                       numbers are varints
 *
 * A batch of frames ends with a commit frame. It has no payload, and its length is the CRC-32C of
 * all bytes since the previous one. Consul acknowledges entries after it has synced their batch. So
 * only the last batch of the last segment may be incomplete.
 */
import { join } from "node:path";
import type { Disk, DiskFile, Logger } from "../../platform/index.ts";
import type { Entry, Index } from "../../raft/index.ts";
import { crc32c } from "../../raft/wal/index.ts";
import type { LogEntry } from "../../raft/wire/index.ts";
import { WAL_META_NAME } from "./consul-data-dir.ts";
import { BoltFile } from "./bolt-file.ts";
import {
  damaged,
  decodeHardState,
  openExisting,
  readBuffer,
  toEntry,
  type ConsulLog,
} from "./consul-log.ts";

const MAGIC = 0x58eb6b0d;
const CODEC = 1;
const HEADER_BYTES = 32;
const FRAME_BYTES = 8;
const ENTRY_FRAME = 1;
const INDEX_FRAME = 2;
const COMMIT_FRAME = 3;
const SECTOR_BYTES = 512;
const READ_BYTES = 256 * 1024;
/**
 * The size of the largest batch that is read, which limits the memory that a damaged length can
 * claim. Consul writes at most 64 entries of about 512 KiB at once.
 */
const BATCH_BYTES_MAX = 128 * 1024 * 1024;
const ZERO_TIME = "0001-01-01T00:00:00Z";

interface SegmentInfo {
  readonly ID: number;
  readonly BaseIndex: Index;
  readonly MinIndex: Index;
  /** The index of the segment's last entry. It is 0 in the last segment, which is not sealed. */
  readonly MaxIndex: Index;
  readonly Codec: number;
  /** The size in bytes that Consul allocates when it creates the file. */
  readonly SizeLimit: number;
  readonly SealTime: string;
}

/**
 * Opens Consul's write-ahead log.
 *
 * @throws {RollcallError} `wire/malformed`, `disk/failed`
 */
export function openWalLog(disk: Disk, directory: string, logger: Logger): Promise<ConsulLog> {
  const path = join(directory, WAL_META_NAME);
  return BoltFile.open(disk, path, async (bolt) => {
    const stable = await bolt.values("stable");
    const segments = parseSegments((await bolt.values("wal-meta")).get("m"));
    if (segments === undefined) throw damaged(path, "its list of segments is invalid");
    return {
      hardState: decodeHardState(path, stable, (bytes) => bytes.readBigUInt64LE()),
      transactionId: bolt.transactionId,
      async *entries(from) {
        for (const info of segments) {
          if (isSealed(info) && info.MaxIndex < from) continue;
          const name = `${String(info.BaseIndex).padStart(20, "0")}-${info.ID.toString(16).padStart(16, "0")}.wal`;
          yield* readSegment(
            { disk, logger, path: join(directory, name) },
            info,
            Math.max(from, info.MinIndex),
          );
        }
      },
      [Symbol.asyncDispose]: () => bolt[Symbol.asyncDispose](),
    };
  });
}

const isSealed = ({ SealTime }: SegmentInfo): boolean => SealTime !== ZERO_TIME;

function parseSegments(json: Buffer | undefined): readonly SegmentInfo[] | undefined {
  try {
    const { Segments } = JSON.parse(String(json)) as { Segments: readonly SegmentInfo[] };
    const isValid = Segments.every((info, at) => {
      const numbers = [info.ID, info.BaseIndex, info.MinIndex, info.MaxIndex, info.SizeLimit];
      const previous = Segments[at - 1];
      return (
        numbers.every((number) => Number.isSafeInteger(number) && number >= 0) &&
        info.Codec === CODEC &&
        isSealed(info) === at < Segments.length - 1 &&
        (previous === undefined || previous.MaxIndex < info.BaseIndex)
      );
    });
    return isValid && Segments.length > 0 ? Segments : undefined;
  } catch {
    return undefined;
  }
}

async function* readSegment(
  { disk, logger, path }: Readonly<{ disk: Disk; logger: Logger; path: string }>,
  info: SegmentInfo,
  from: Index,
): AsyncGenerator<Entry, void> {
  await using file = await openExisting(disk, path);
  if (!isSealed(info) && file.sizeBytes < info.SizeLimit) {
    throw damaged(path, `it has only ${file.sizeBytes} of ${info.SizeLimit} bytes`);
  }
  const reader = new SegmentReader(file);
  let index = info.BaseIndex;
  for (let start = 0; ;) {
    const batch = await reader.readBatch(start);
    if (batch.kind !== "committed") {
      const isTorn = batch.kind === "incomplete" && !isSealed(info);
      if (!isTorn || (await reader.hasLaterBatch(start, batch.at))) {
        throw damaged(path, `entry ${index} is unreadable`);
      }
      const hasData = (await reader.read(start, SECTOR_BYTES)).some(Boolean);
      if (hasData) logger.warn("ignoring a write that Consul did not complete", { path, index });
      return;
    }
    if (start === 0 && !isHeaderOf(info, await reader.read(0, HEADER_BYTES))) {
      throw damaged(path, "it has the header of another segment");
    }
    for (const payload of batch.payloads) {
      const entry = decodeEntry(payload);
      if (entry?.Index !== index) throw damaged(path, `entry ${index} is invalid`);
      if (index >= from) yield toEntry(path, entry);
      // A leader has replaced the later entries of a sealed segment.
      if (isSealed(info) && index === info.MaxIndex) return;
      index += 1;
    }
    start = batch.end;
  }
}

function isHeaderOf({ BaseIndex, ID, Codec }: SegmentInfo, header: Buffer): boolean {
  const fields = [MAGIC, BaseIndex, ID, Codec];
  return fields.every((field, at) => header.readBigUInt64LE(8 * at) === BigInt(field));
}

/**
 * The result of reading a batch. "incomplete" also stands for the end of the data, and `at` is the
 * offset of the frame that was not accepted.
 */
type Batch =
  | Readonly<{ kind: "committed"; payloads: readonly Buffer[]; end: number }>
  | Readonly<{ kind: "incomplete"; at: number }>
  | Readonly<{ kind: "damaged" }>;

class SegmentReader {
  readonly #file: DiskFile;
  #window: Buffer = Buffer.alloc(0);
  #windowStart = 0;

  constructor(file: DiskFile) {
    this.#file = file;
  }

  /** Returns fewer bytes at the end of the file. */
  async read(offset: number, count: number): Promise<Buffer> {
    if (offset < this.#windowStart || offset + count > this.#windowStart + this.#window.length) {
      this.#window = await readBuffer(this.#file, offset, Math.max(count, READ_BYTES));
      this.#windowStart = offset;
    }
    return this.#window.subarray(offset - this.#windowStart, offset - this.#windowStart + count);
  }

  /**
   * Reads the batch at an offset in the file. The first batch starts at 0, and includes the header
   * of the file.
   */
  async readBatch(start: number): Promise<Batch> {
    const payloads: [number, number][] = [];
    let at = Math.max(start, HEADER_BYTES);
    const limit = Math.min(this.#file.sizeBytes, start + BATCH_BYTES_MAX);
    for (;;) {
      const header = at + FRAME_BYTES <= limit ? await this.read(at, FRAME_BYTES) : undefined;
      const type = header?.length === FRAME_BYTES ? header.readUInt32LE(0) : undefined;
      const length = type === undefined ? 0 : (header?.readUInt32LE(4) ?? 0);
      if (type === COMMIT_FRAME && at > start) {
        const bytes = await this.read(start, at - start);
        const end = at + FRAME_BYTES;
        if (crc32c(bytes) !== length) {
          return hasEmptySector(bytes, start) ? { kind: "incomplete", at } : { kind: "damaged" };
        }
        const slices = payloads.map(([from, to]) => bytes.subarray(from - start, to - start));
        return { kind: "committed", payloads: slices, end };
      }
      if (type !== ENTRY_FRAME && type !== INDEX_FRAME) return { kind: "incomplete", at };
      at += FRAME_BYTES;
      if (type === ENTRY_FRAME) payloads.push([at, at + length]);
      at += Math.ceil(length / FRAME_BYTES) * FRAME_BYTES;
    }
  }

  /**
   * Searches the file from `offset` on for a batch with a valid checksum. It proves that the bytes
   * before it were complete once.
   *
   * @param rejectedAt the offset of a frame that may have been a commit frame
   */
  async hasLaterBatch(offset: number, rejectedAt: number): Promise<boolean> {
    if ((await this.readBatch(rejectedAt + FRAME_BYTES)).kind === "committed") return true;
    let start = offset;
    for (let base = offset; base < this.#file.sizeBytes; base += READ_BYTES) {
      const bytes = await this.read(base, READ_BYTES);
      for (let at = 0; at + FRAME_BYTES <= bytes.length; at += FRAME_BYTES) {
        if (bytes[at] !== COMMIT_FRAME || bytes.readUInt32LE(at) !== COMMIT_FRAME) continue;
        const count = base + at - start;
        const isBatch = count > 0 && count <= BATCH_BYTES_MAX;
        if (isBatch && crc32c(await this.read(start, count)) === bytes.readUInt32LE(at + 4)) {
          return true;
        }
        start = base + at + FRAME_BYTES;
      }
    }
    return false;
  }
}

/**
 * Whether the bytes include a sector of zeros. A power loss can leave out any sector of a write,
 * which then still has its zeros.
 *
 * @param offset of the bytes in the file
 */
function hasEmptySector(bytes: Buffer, offset: number): boolean {
  for (let at = -(offset % SECTOR_BYTES); at + SECTOR_BYTES <= bytes.length; at += SECTOR_BYTES) {
    if (!bytes.subarray(Math.max(0, at), at + SECTOR_BYTES).some(Boolean)) return true;
  }
  return false;
}

/**
 * Decodes a log entry in the format of hashicorp/raft-wal.
 *
 * @returns undefined for invalid bytes
 */
function decodeEntry(bytes: Buffer): LogEntry | undefined {
  let at = 0;
  const number = (): number => {
    let value = 0;
    for (let factor = 1; factor < 2 ** 53 && at < bytes.length; factor *= 128) {
      const byte = bytes.readUInt8(at++);
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
    return (at = Number.NaN);
  };
  const field = (): Buffer => {
    const length = number();
    return bytes.subarray(at, (at += length));
  };
  const entry = { Index: number(), Term: number(), Type: number() };
  const fields = { Data: field(), Extensions: field() };
  return at <= bytes.length && Number.isSafeInteger(entry.Term)
    ? { ...entry, ...fields }
    : undefined;
}
