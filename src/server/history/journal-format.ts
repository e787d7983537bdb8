/**
 * The entries of a journal, and their encoding. A file is a series of blocks, of which each can be
 * decoded alone:
 *
 *     block     length (4 bytes), CRC-32 (4 bytes), entries as msgpack values
 *     entry     index, index - afterIndex, wallMs, gap, author, [change, …]
 *     author    its number in the block, from 1; the fields follow its first use. 0: none
 *     change    [Kind, Action, Name, IsRecursive, nil or [ModifyIndex, LockIndex > 0, Flags, Value], details…, count]
 */
import { crc32 } from "node:zlib";
import { forEachInSteps, type Steps } from "../../collections/index.ts";
import type { ChangeKind } from "../../model/index.ts";
import { dataViewOf, MsgpackReader, MsgpackWriter } from "../../encoding/msgpack/index.ts";
import { addressOfMarked, markAddress, NO_DETAILS, type RecordedChange } from "../state/index.ts";
import type { SegmentUsage } from "./segment-usage.ts";

export interface ChangeAuthor {
  readonly accessorId: string;
  readonly description: string;
  readonly address: string;
  /**
   * The name of the node that had this address at the time of the change; "" if no node or several
   * nodes had it.
   */
  readonly node: string;
  /**
   * True if an agent sent the change with a token that it had stored earlier, for example to sync a
   * service to the catalog. The token then need not belong to the client that caused the change.
   */
  readonly isCallerUnknown?: boolean;
}

/**
 * An entry of a journal. It covers the Raft indexes after `afterIndex`, up to and including
 * `index`. Unless the entry is a gap (it marks the changes at these indexes as missing), all its
 * changes happened at `index`. Each entry starts where the previous entry ends, so a reader detects
 * every lost entry.
 */
export interface JournalEntry {
  readonly afterIndex: number;
  readonly index: number;
  /** The time of the changes, in milliseconds since 1970; 0 if unknown. */
  readonly wallMs: number;
  /** The reason why the changes at these indexes are missing; "" if none are. */
  readonly gap: string;
  readonly author: ChangeAuthor | undefined;
  readonly changes: Iterable<RecordedChange>;
}

/**
 * The version of the format. It is the initial value of each checksum, so a block of an unknown
 * format counts as damaged.
 */
const FORMAT = 1;
/**
 * The format version of a block in which an entry stores prefixes with counts, such as "500 keys
 * under `app/`", instead of single changes. Stored journals have blocks of both versions.
 */
const FORMAT_WITH_COUNTS = 2;
const HEADER_BYTES = 8;
const FIELD_COUNT = 5;
const DETAILS = ["Node", "Service", "ServiceID", "CheckID", "Before", "Status", "Output"] as const;

export type QueuedEntry = JournalEntry & { readonly changes: readonly RecordedChange[] };

/**
 * Returns the writer of a change, which is the name under which its size is counted: the accessor
 * ID of the author's token, or the address of the author's agent if there is no token.
 */
export const writerOf = (author: ChangeAuthor | undefined): string =>
  author === undefined ? "" : author.accessorId || author.address;

export const valueBytesOf = ({ previous }: RecordedChange): number => previous?.Value?.length ?? 0;

/** The number of changes in an entry that `encodeBlock` encodes in about a millisecond. */
const FEW_CHANGES = 1000;
const encodedChanges = new WeakMap<readonly RecordedChange[], Uint8Array>();

/** Encodes the changes of a large entry, so that `encodeBlock` only has to copy their bytes. */
export function* encodeInAdvance({ changes }: QueuedEntry): Steps {
  if (changes.length <= FEW_CHANGES) return;
  const writer = new MsgpackWriter();
  yield* forEachInSteps(changes, (change) => writeChange(writer, change));
  encodedChanges.set(changes, writer.finish());
}

/**
 * Encodes entries from the start of the list until the block has `targetBytes`, and counts each
 * entry in `usage`. Returns the block and the number of entries
 * in it.
 */
export function encodeBlock(
  entries: readonly QueuedEntry[],
  targetBytes: number,
  usage: SegmentUsage,
) {
  const writer = new MsgpackWriter();
  writer.bytes(new Uint8Array(HEADER_BYTES));
  const authors = new Map<ChangeAuthor | undefined, number>([[undefined, 0]]);
  let [count, format] = [0, FORMAT];

  for (const { afterIndex, index, wallMs, gap, author, changes } of entries) {
    const startBytes = writer.lengthBytes;
    writer.integer(index);
    writer.integer(index - afterIndex);
    writer.integer(wallMs);
    writer.text(gap);
    writer.integer(authors.get(author) ?? authors.size);
    if (author !== undefined && !authors.has(author)) {
      authors.set(author, authors.size);
      const { accessorId, description, address, node } = author;
      const marked = markAddress(address, author.isCallerUnknown);
      for (const text of [accessorId, description, marked, node]) writer.text(text);
    }
    writer.listHeader(changes.length);
    const encoded = encodedChanges.get(changes);
    if (encoded !== undefined) writer.bytes(encoded);
    else for (const change of changes) writeChange(writer, change);

    const isSummary = changes[0]?.count !== undefined;
    if (isSummary) format = FORMAT_WITH_COUNTS;
    const plainKind = changes.length > 0 ? "rows" : "empty";
    const kind = isSummary ? "summary" : gap === "" ? plainKind : "gap";
    const valueBytes = changes.reduce((sum, change) => sum + valueBytesOf(change), 0);
    const counted = { afterIndex, index, writer: writerOf(author), kind } as const;
    usage.add(counted, writer.lengthBytes - startBytes, valueBytes);

    count += 1;
    if (writer.lengthBytes >= targetBytes) break;
  }

  const block = writer.finish();
  dataViewOf(block).setUint32(0, block.length - HEADER_BYTES);
  dataViewOf(block).setUint32(4, crc32(block.subarray(HEADER_BYTES), format));
  return { block, count };
}

function writeChange(writer: MsgpackWriter, change: RecordedChange): void {
  const { previous, details, count } = change;
  const hasDetails = details !== NO_DETAILS || count !== undefined;
  writer.listHeader(FIELD_COUNT + (hasDetails ? DETAILS.length : 0) + Number(count !== undefined));
  writer.text(change.Kind);
  writer.text(change.Action);
  writer.text(change.Name);
  writer.bool(change.IsRecursive);
  if (previous === undefined) writer.nil();
  else {
    writer.listHeader(4);
    writer.integer(previous.ModifyIndex);
    writer.bool(previous.LockIndex > 0);
    writer.wideInteger(previous.Flags);
    if (previous.Value === null) writer.nil();
    else writer.raw(previous.Value);
  }
  if (hasDetails) for (const name of DETAILS) writer.text(details[name]);
  if (count !== undefined) writer.integer(count);
}

/**
 * Returns the name of a record, such as a KV key, as it is encoded in files. A file that lacks
 * these bytes has no change of that name, and need not be decoded.
 */
export function encodeName(name: string): Buffer {
  const writer = new MsgpackWriter();
  writer.text(name);
  return Buffer.from(writer.finish());
}

/**
 * Returns the entries before the first damaged block. Their changes are decoded on demand, and
 * their values are views into `file`.
 */
export function decodeEntries(file: Uint8Array): JournalEntry[] {
  const entries: JournalEntry[] = [];
  for (const block of intactBlocksOf(file)) readEntries(block, entries);
  return entries;
}

/** Returns whether `decodeEntries` reads all bytes of a file. */
export const isIntact = (file: Uint8Array): boolean =>
  intactBlocksOf(file).reduce((sum, block) => sum + HEADER_BYTES + block.length, 0) === file.length;

function intactBlocksOf(file: Uint8Array): Uint8Array[] {
  const blocks: Uint8Array[] = [];
  const view = dataViewOf(file);
  for (let start = HEADER_BYTES; start <= file.length;) {
    const block = file.subarray(start, start + view.getUint32(start - HEADER_BYTES));
    const checksum = view.getUint32(start - 4);
    if (crc32(block, FORMAT) !== checksum && crc32(block, FORMAT_WITH_COUNTS) !== checksum) break;
    blocks.push(block);
    start += block.length + HEADER_BYTES;
  }
  return blocks;
}

const readInteger = (reader: MsgpackReader): number => reader.integer(0, Number.MAX_SAFE_INTEGER);

function readEntries(block: Uint8Array, into: JournalEntry[]): void {
  const reader = new MsgpackReader(block, 0, Infinity);
  const text = (): string => reader.text();
  const authors: (ChangeAuthor | undefined)[] = [undefined];
  while (reader.leftBytes > 0) {
    const index = readInteger(reader);
    const afterIndex = index - readInteger(reader);
    const [wallMs, gap, number] = [readInteger(reader), text(), readInteger(reader)];
    if (number === authors.length) authors.push(readAuthor(text));
    const { offset } = reader;
    reader.skip();
    const changes = { [Symbol.iterator]: () => readChanges(block, offset) };
    into.push({ afterIndex, index, wallMs, gap, author: authors[number], changes });
  }
}

function readAuthor(text: () => string): ChangeAuthor {
  const author = { accessorId: text(), description: text(), address: text(), node: text() };
  const address = addressOfMarked(author.address);
  return address === undefined ? author : { ...author, address, isCallerUnknown: true };
}

function* readChanges(block: Uint8Array, offset: number): Generator<RecordedChange, void> {
  const reader = new MsgpackReader(block, offset, Infinity);
  for (let left = reader.listHeader(); left > 0; left -= 1) {
    const fieldCount = reader.listHeader();
    const details = fieldCount === FIELD_COUNT ? undefined : { ...NO_DETAILS };
    const [Kind, Action, Name] = [reader.text() as ChangeKind, reader.text(), reader.text()];
    const IsRecursive = reader.bool();
    const previous = reader.takeNil() ? undefined : readPrevious(reader);
    if (details !== undefined) for (const name of DETAILS) details[name] = reader.text();
    const change = { Kind, Action, Name, IsRecursive, previous, details: details ?? NO_DETAILS };
    yield fieldCount > FIELD_COUNT + DETAILS.length
      ? { ...change, count: readInteger(reader) }
      : change;
  }
}

function readPrevious(reader: MsgpackReader): RecordedChange["previous"] {
  reader.listHeader();
  return {
    ModifyIndex: readInteger(reader),
    LockIndex: Number(reader.bool()),
    Flags: reader.wideInteger(),
    Value: reader.takeNil() ? null : reader.raw(),
  };
}
