/**
 * The entries of a journal, and their encoding. A file is a series of blocks, of which each can be decoded alone:
 *
 *     block     length (4 bytes), CRC-32 (4 bytes), entries as msgpack values
 *     entry     index, index - afterIndex, wallMs, gap, author, [change, …]
 *     author    its number in the block, from 1; the fields follow its first use. 0: none
 *     change    [Kind, Action, Name, IsRecursive, nil or [ModifyIndex, LockIndex > 0, Flags, Value], details…]
 */
import { crc32 } from "node:zlib";
import type { ChangeKind } from "../../model/index.ts";
import { dataViewOf, MsgpackReader, MsgpackWriter } from "../../msgpack/index.ts";
import { NO_DETAILS, type RecordedChange } from "../state/index.ts";

export interface ChangeAuthor {
  readonly accessorId: string;
  readonly description: string;
  readonly address: string;
  /** The only node with that address at that time; otherwise "". */
  readonly node: string;
}

/**
 * Accounts for the indexes after `afterIndex`, through `index`. Unless it is a gap, only the last of them has changes. Each entry starts
 * where the previous one ends, so a reader detects every loss.
 */
export interface JournalEntry {
  readonly afterIndex: number;
  readonly index: number;
  /** 0 if unknown. */
  readonly wallMs: number;
  /** The reason why the changes at these indexes are missing; "" if none are. */
  readonly gap: string;
  readonly author: ChangeAuthor | undefined;
  readonly changes: Iterable<RecordedChange>;
}

/** The initial value of each checksum: a block of another format counts as damaged. */
const FORMAT = 1;
const HEADER_BYTES = 8;
const FIELD_COUNT = 5;
const DETAILS = ["Node", "Service", "ServiceID", "CheckID", "Before", "Status", "Output"] as const;

export type QueuedEntry = JournalEntry & { readonly changes: readonly RecordedChange[] };

/** Encodes the first entries, until the block has `targetBytes`. Returns their number too. */
export function encodeBlock(entries: readonly QueuedEntry[], targetBytes: number) {
  const writer = new MsgpackWriter();
  writer.bytes(new Uint8Array(HEADER_BYTES));
  const authors = new Map<ChangeAuthor | undefined, number>([[undefined, 0]]);
  let count = 0;
  for (const { afterIndex, index, wallMs, gap, author, changes } of entries) {
    writer.integer(index);
    writer.integer(index - afterIndex);
    writer.integer(wallMs);
    writer.text(gap);
    writer.integer(authors.get(author) ?? authors.size);
    if (author !== undefined && !authors.has(author)) {
      authors.set(author, authors.size);
      const { accessorId, description, address, node } = author;
      for (const text of [accessorId, description, address, node]) writer.text(text);
    }
    writer.listHeader(changes.length);
    for (const change of changes) writeChange(writer, change);
    count += 1;
    if (writer.lengthBytes >= targetBytes) break;
  }
  const block = writer.finish();
  dataViewOf(block).setUint32(0, block.length - HEADER_BYTES);
  dataViewOf(block).setUint32(4, crc32(block.subarray(HEADER_BYTES), FORMAT));
  return { block, count };
}

function writeChange(writer: MsgpackWriter, change: RecordedChange): void {
  const { previous, details } = change;
  writer.listHeader(FIELD_COUNT + (details === NO_DETAILS ? 0 : DETAILS.length));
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
  if (details !== NO_DETAILS) for (const name of DETAILS) writer.text(details[name]);
}

/** Returns bytes that each file with a change of this name contains. */
export function encodeName(name: string): Buffer {
  const writer = new MsgpackWriter();
  writer.text(name);
  return Buffer.from(writer.finish());
}

/** Returns the entries before the first damaged block. Their changes are decoded on demand, and their values are views into `file`. */
export function decodeEntries(file: Uint8Array): JournalEntry[] {
  const entries: JournalEntry[] = [];
  const view = dataViewOf(file);
  for (let start = HEADER_BYTES; start <= file.length;) {
    const block = file.subarray(start, start + view.getUint32(start - HEADER_BYTES));
    if (crc32(block, FORMAT) !== view.getUint32(start - 4)) break;
    readEntries(block, entries);
    start += block.length + HEADER_BYTES;
  }
  return entries;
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
    if (number === authors.length)
      authors.push({ accessorId: text(), description: text(), address: text(), node: text() });
    const { offset } = reader;
    reader.skip();
    const changes = { [Symbol.iterator]: () => readChanges(block, offset) };
    into.push({ afterIndex, index, wallMs, gap, author: authors[number], changes });
  }
}

function* readChanges(block: Uint8Array, offset: number): Generator<RecordedChange, void> {
  const reader = new MsgpackReader(block, offset, Infinity);
  for (let left = reader.listHeader(); left > 0; left -= 1) {
    const details = reader.listHeader() === FIELD_COUNT ? undefined : { ...NO_DETAILS };
    const [Kind, Action, Name] = [reader.text() as ChangeKind, reader.text(), reader.text()];
    const IsRecursive = reader.bool();
    const previous = reader.takeNil() ? undefined : readPrevious(reader);
    if (details !== undefined) for (const name of DETAILS) details[name] = reader.text();
    yield { Kind, Action, Name, IsRecursive, previous, details: details ?? NO_DETAILS };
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
