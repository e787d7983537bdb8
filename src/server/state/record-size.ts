/**
 * Estimates the memory of stored records, for the storage quota.
 * test/interop/agent/storage-size.test.ts compares the results with the heap.
 *
 * `memoryUpTo` is too high here: it counts the names of all fields, which stored records share, and
 * two bytes for each character.
 */
import { oncePer, type Command, type DirEntry, type OpaqueRecord } from "../../model/index.ts";
import { KEPT_FIELDS } from "../../encoding/msgpack/index.ts";

const SLOT_BYTES = 8;
const HEADER_BYTES = 24;
const ARRAY_BYTES = 48;
const VIEW_BYTES = 104;
/**
 * The memory of a hash table. Decoded maps have no prototype, so V8 stores them as such tables.
 * Keys that are integers need a second one.
 */
const TABLE_BYTES = 176;
const TABLE_ENTRY_BYTES = 40;
const DIGIT_NINE = 0x39;
/** The length up to which a text is not searched for wide characters. */
const SHORT_TEXT_CHARS = 64;
/**
 * Matches a character beyond Latin-1. One such character makes V8 use two bytes for each character
 * of the text.
 */
const WIDE_CHARACTER = /[\u0100-\uffff]/;

export function sizeOfText(text: string): number {
  const { length } = text;
  if (length === 0) return 0;
  const isWide = length > SHORT_TEXT_CHARS && WIDE_CHARACTER.test(text);
  return HEADER_BYTES + (isWide ? 2 * length : length);
}

/** Returns the size of a value with all that it refers to, in bytes. */
export function sizeOfRecord(value: unknown): number {
  if (typeof value === "string") return sizeOfText(value);
  if (typeof value === "bigint") return HEADER_BYTES;
  if (typeof value !== "object" || value === null) return 0;
  if (value instanceof Uint8Array) return VIEW_BYTES + value.length;
  if (Array.isArray(value)) {
    let sizeBytes = ARRAY_BYTES;
    for (const item of value) sizeBytes += SLOT_BYTES + sizeOfRecord(item);
    return sizeBytes;
  }
  const record = value as Readonly<Record<string, unknown>>;
  if (Object.getPrototypeOf(record) === null) return sizeOfMap(record);
  let sizeBytes = HEADER_BYTES;
  for (const key in record) {
    const field = record[key];
    // Most fields are empty, and need no recursive call.
    sizeBytes += field ? SLOT_BYTES + sizeOfRecord(field) : SLOT_BYTES;
  }
  return sizeBytes;
}

function sizeOfMap(map: Readonly<Record<string, unknown>>): number {
  let sizeBytes = TABLE_BYTES;
  for (const key in map) {
    sizeBytes += TABLE_ENTRY_BYTES + sizeOfText(key) + sizeOfRecord(map[key]);
    if (key.charCodeAt(0) <= DIGIT_NINE) sizeBytes += TABLE_BYTES;
  }
  return sizeBytes;
}

const ENTRY_BYTES = HEADER_BYTES + 7 * SLOT_BYTES;

/** Estimates the memory of a KV entry without its key. It is a faster form of `sizeOfRecord`. */
export function sizeOfEntry(entry: DirEntry): number {
  if (KEPT_FIELDS in entry) return sizeOfRecord(entry);
  const { Value, Session } = entry;
  return ENTRY_BYTES + sizeOfText(Session) + (Value === null ? 0 : VIEW_BYTES + Value.length);
}

/** The memory of one entry in a B-tree, whose nodes are about half full. */
const TREE_ENTRY_BYTES = 4 * SLOT_BYTES;

/** Returns the size of an entry in a table or an index, without its record. */
export const sizeOfKey = (key: string): number => TREE_ENTRY_BYTES + sizeOfText(key);

/**
 * Estimates the memory of an opaque record, including the decoded form that reads keep beside it.
 */
export const sizeOfOpaqueRecord = (record: unknown): number => 2 * sizeOfRecord(record);

const sizeOfSource = oncePer<object, number>(sizeOfRecord);

/**
 * Returns `sizeOfOpaqueRecord` of a config entry. The versions of an entry share their unchanged
 * sources of intentions, so each is measured once.
 */
export function sizeOfConfigEntry(entry: OpaqueRecord): number {
  const { Sources } = entry;
  if (!Array.isArray(Sources)) return sizeOfOpaqueRecord(entry);
  let sizeBytes = sizeOfRecord({ ...entry, Sources: [] });
  for (const source of Sources as readonly unknown[]) {
    const isObject = typeof source === "object" && source !== null;
    sizeBytes += SLOT_BYTES + (isObject ? sizeOfSource(source) : sizeOfRecord(source));
  }
  return 2 * sizeBytes;
}

/**
 * Returns about how much a command can add to the state. Index entries double the size of most
 * records.
 */
export const sizeOfCommand = ({ type, body }: Command): number =>
  type === "KVS" ? sizeOfKey(body.DirEnt.Key) + sizeOfEntry(body.DirEnt) : 2 * sizeOfRecord(body);
