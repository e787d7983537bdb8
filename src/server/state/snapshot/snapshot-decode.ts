/**
 * Restores the state from a snapshot (Consul: agent/consul/fsm). Records may span slices. The
 * result is a new state, so an invalid snapshot leaves the store unchanged.
 */
import { RollcallError } from "../../../errors/index.ts";
import type { HealthCheck, RegisterRequest, SkipsType } from "../../../model/index.ts";
import {
  any,
  codecOf,
  TruncatedError,
  MsgpackReader,
  ByteArena,
  viewOf,
} from "../../../encoding/msgpack/index.ts";
import { tokenOfLegacy } from "../legacy/acl-write.ts";
import { nodeOf } from "../catalog/catalog-write.ts";
import { concatBytes, readChunkingState } from "../command-chunks.ts";
import { foldCase, joinKey } from "../keys.ts";
import { getIndex, OPAQUE_RECORD } from "../opaque-record.ts";
import { CODEC, RECORD_TYPE, type SnapshotContent } from "./snapshot-encode.ts";
import { restoreIndexRow } from "./snapshot-index-rows.ts";
import type { Table } from "../table.ts";
import {
  emptyTables,
  indexRow,
  listTables,
  sizeOfTables,
  storedTable,
  TABLE_NAMES,
  tablesOfPeer,
  type TableName,
  type Tables,
} from "../tables.ts";
import { VALUE_CHUNK_BYTES } from "../value-arena.ts";

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

/**
 * The number of bytes that are decoded in one step. It is small because V8 adds 5 ms for each 64 KB
 * of new objects while it marks a large heap. Decoding 64 KB in one step would then take 50 ms.
 */
const STEP_BYTES = 8192;

/**
 * The memory of the records that `scanSnapshot` holds at a time. Parts of this size die in the
 * young generation.
 */
const PART_BYTES = 256 * 1024;

interface DecodeOptions {
  /** The `Scheduler` of the platform. A server that answers requests needs it. */
  readonly scheduler?:
    | { yield(priority: "bulk", client: string): Promise<void> | undefined }
    | undefined;
  readonly skipsType?: SkipsType | undefined;
}

type Slices = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/**
 * Decodes a snapshot into a new set of tables.
 *
 * @param options.requireRoom gets the estimated memory of the state after each step, and can throw
 *   to stop the decoding
 * @throws {RollcallError} `wire/malformed`, also for records of an unknown type that is not skipped
 */
export function decodeSnapshot(
  slices: Slices,
  options: DecodeOptions & { readonly requireRoom?: (sizeBytes: number) => void } = {},
): Promise<SnapshotContent> {
  const tables = emptyTables();
  const listed = listTables(tables);
  return readRecords(slices, tables, options, (_, unreadBytes) =>
    options.requireRoom?.(sizeOfTables(tables, listed) + unreadBytes),
  );
}

/**
 * Loads the records as `decodeSnapshot` does, but into small tables that it discards. So it needs
 * no memory for a second state. It refuses the same snapshots, because no reader refuses a record
 * on account of an earlier one.
 *
 * @param visit gets each part of the state. A node is in all parts that have one of its services or
 *   checks
 */
export async function scanSnapshot(
  slices: Slices,
  visit: (part: Tables) => void,
  options: DecodeOptions,
): Promise<void> {
  const last = await readRecords(slices, emptyTables(), options, (content) => {
    if (sizeOfTables(content.tables) < PART_BYTES) return;
    visit(content.tables);
    content.tables = emptyTables();
  });
  visit(last.tables);
}

async function readRecords(
  slices: Slices,
  tables: Tables,
  { scheduler, skipsType }: DecodeOptions,
  afterStep: (content: Mutable<SnapshotContent>, unreadBytes: number) => void,
): Promise<SnapshotContent> {
  const content: Mutable<SnapshotContent> = { tables, lastIndex: 0, chunks: new Map() };
  let hasHeader = false;
  const records = new RecordStream((from) => {
    if (hasHeader) readRecord(from, content, skipsType);
    else {
      content.lastIndex = CODEC.header.read(from).LastIndex;
      hasHeader = true;
    }
  });
  for await (const slice of slices) {
    records.push(slice);
    for (let hasMore = true; hasMore;) {
      hasMore = records.read(STEP_BYTES);
      afterStep(content, records.unreadBytes);
      await scheduler?.yield("bulk", "decoding");
    }
  }
  records.end();
  afterStep(content, 0);
  if (!hasHeader) throw new RollcallError("wire/malformed", "the snapshot is empty");
  return content;
}

/**
 * Reads records from a stream of bytes. A record has no length prefix: its end is known only after
 * it was read.
 */
export class RecordStream {
  readonly #read: (from: MsgpackReader) => void;
  readonly #copies = new ByteArena(VALUE_CHUNK_BYTES);
  #parts: Uint8Array[] = [];
  #partsBytes = 0;
  /** Minimum length of `#parts` before the next attempt to read a record. */
  #neededBytes = 1;

  constructor(read: (from: MsgpackReader) => void) {
    this.#read = read;
  }

  get unreadBytes(): number {
    return this.#partsBytes;
  }

  push(slice: Uint8Array): void {
    // Convert the slice to a plain Uint8Array, because the reader is slower if it gets both Buffers
    // and plain arrays.
    this.#parts.push(viewOf(slice, 0));
    this.#partsBytes += slice.length;
  }

  /**
   * Reads the complete records that start within the next `maxBytes`. Up to twice as many bytes can
   * stay unread until `push` or `end`.
   *
   * @returns whether another call can read more
   */
  read(maxBytes = Infinity): boolean {
    if (this.#partsBytes >= this.#neededBytes) this.#readRecords(maxBytes, { isLast: false });
    return this.#partsBytes >= this.#neededBytes;
  }

  end(): void {
    if (this.#partsBytes > 0) this.#readRecords(Infinity, { isLast: true });
  }

  #readRecords(maxBytes: number, { isLast }: { readonly isLast: boolean }): void {
    const [first] = this.#parts;
    const bytes =
      this.#parts.length === 1 && first !== undefined ? first : concatBytes(this.#parts);
    // The number of elements is unlimited, because valid records can have any number.
    const from = new MsgpackReader(bytes, 0, Number.POSITIVE_INFINITY, this.#copies);
    let done = 0;
    try {
      while (done < bytes.length && done < maxBytes) {
        this.#read(from);
        done = from.offset;
      }
      // The end of a large slice waits for the next one: an attempt to read a truncated record
      // deoptimizes the codecs.
      this.#neededBytes = done < bytes.length ? 2 * maxBytes : 1;
    } catch (error) {
      if (!(error instanceof TruncatedError) || isLast) throw error;
      // Wait for twice as much, so that a long record is not read again with every slice.
      const restBytes = bytes.length - done;
      this.#neededBytes = Math.max(error.neededBytes - done, 2 * restBytes);
    }
    this.#parts = done === bytes.length ? [] : [bytes.subarray(done)];
    this.#partsBytes = bytes.length - done;
  }
}

const FIRST_ENTERPRISE_TYPE = 64;

type ReadRecord = (from: MsgpackReader, content: Mutable<SnapshotContent>) => void;

function readRecord(
  from: MsgpackReader,
  content: Mutable<SnapshotContent>,
  skipsType?: SkipsType,
): void {
  const type = from.peek();
  const read = READERS.get(type) ?? (skipsType?.(type) === true ? skipRecord : undefined);
  if (read === undefined) {
    const writer = type >= FIRST_ENTERPRISE_TYPE ? "Consul Enterprise" : "a later version";
    throw new RollcallError("wire/malformed", `Unrecognized msg type ${type}: ${writer} wrote it`);
  }
  from.offset += 1;
  read(from, content);
}

/**
 * Moves past a record of an unknown type. A number is refused: nearly every byte is a msgpack
 * number, so the record has another format, whose end is unknown.
 */
function skipRecord(from: MsgpackReader): void {
  const value = codecOf(any).read(from);
  if (typeof value === "string" || (typeof value === "object" && value !== null)) return;
  throw new RollcallError("wire/malformed", "a record of a skipped type is not msgpack");
}

const ownIndexOf = ({ ModifyIndex = 0 }: { readonly ModifyIndex?: number }): number => ModifyIndex;

/** Returns the type byte and the reader of a table's records, if they have a type of their own. */
function readersOfTable(name: TableName): readonly (readonly [number, ReadRecord])[] {
  const row = storedTable(name);
  if (row === undefined) return [];
  const { code, codec, indexRow: raised, modifyIndexOf = ownIndexOf } = row;
  const put = (tables: Tables, record: object): void => {
    (tables[name] as Pick<Table<object>, "put">).put(record);
    if (raised !== undefined) raiseIndex(tables, modifyIndexOf(record), raised);
  };
  const read: ReadRecord = (from, { tables }) => {
    const value = codec.read(from);
    if (Array.isArray(value)) for (const record of value) put(tables, record as object);
    else put(tables, value);
  };
  return [[code, read]];
}

const READERS: ReadonlyMap<number, ReadRecord> = new Map<number, ReadRecord>([
  [
    RECORD_TYPE.registration,
    (from, content) => putRegistration(content, CODEC.registration.read(from)),
  ],
  [
    RECORD_TYPE.legacyAcl,
    (from, { tables }) => {
      const token = tokenOfLegacy(OPAQUE_RECORD.read(from));
      tables.aclTokens.put(token);
      raiseIndex(tables, getIndex(token, "ModifyIndex"), indexRow.aclTokens);
    },
  ],
  [
    RECORD_TYPE.aclBootstrap,
    (from, { tables }) =>
      raiseIndex(tables, getIndex(OPAQUE_RECORD.read(from), "ModifyIndex"), indexRow.aclBootstrap),
  ],
  [
    RECORD_TYPE.index,
    (from, { tables }) => {
      const { Key, Value } = CODEC.indexRow.read(from);
      restoreIndexRow(tables, Key, Value);
    },
  ],
  [
    RECORD_TYPE.chunks,
    (from, content) => {
      content.chunks = readChunkingState(from);
    },
  ],
  ...TABLE_NAMES.flatMap(readersOfTable),
]);

export const isKnownRecordType = (type: number): boolean => READERS.has(type);

/**
 * Derives the index rows from the newest record. The snapshot's own index table, which follows,
 * overrides them.
 */
function raiseIndex({ indexes }: Tables, index: number, ...rows: readonly string[]): void {
  for (const name of rows) if (index > (indexes.get(name) ?? 0)) indexes.set(name, index);
}

function putRegistration(content: SnapshotContent, request: RegisterRequest): void {
  const tables = tablesOfPeer(content.tables, request.PeerName ?? "");
  // Old snapshots lack the indexes of nodes. Consul uses that of the header.
  const { lastIndex } = content;
  const node = nodeOf(
    request.CreateIndex ? request : { ...request, CreateIndex: lastIndex, ModifyIndex: lastIndex },
  );
  if (tables.nodes.get(foldCase(node.Node)) === undefined) tables.nodes.put(node);
  raiseIndex(tables, node.ModifyIndex, indexRow.nodes);
  const { Service, Check, Checks } = request;
  if (Service !== null) {
    tables.services.put({ Node: node.Node, Service });
    const ofService = [indexRow.service(Service.Service), indexRow.serviceKind(Service.Kind)];
    raiseIndex(tables, Service.ModifyIndex, indexRow.services, ...ofService);
  }
  for (const check of Check === null ? (Checks ?? []) : [Check, ...(Checks ?? [])]) {
    tables.checks.put(withSharedTags(tables, check));
    raiseIndex(tables, check.ModifyIndex, indexRow.checks);
  }
}

/**
 * Returns a check that shares its list of tags with its service. With a copy in each check, the
 * state would need more memory than before the restart.
 */
function withSharedTags({ services }: Tables, check: HealthCheck): HealthCheck {
  const service = services.get(joinKey(foldCase(check.Node), foldCase(check.ServiceID)))?.Service;
  const shared = service?.Tags ?? null;
  const own = check.ServiceTags;
  const isSame = shared?.length === own?.length && shared?.every((tag, i) => tag === own?.[i]);
  return isSame === true ? { ...check, ServiceTags: shared } : check;
}
