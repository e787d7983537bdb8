/**
 * Chunking of large commands, as in hashicorp/go-raftchunking. KV commands of more than 512 KiB are
 * split into chunks. Each chunk is a log entry, whose extensions are a protobuf message:
 *
 *     1 varint  operation   random number, the same in all chunks of a command
 *     2 varint  sequence    number of the chunk, from 0; omitted if 0
 *     3 varint  count       number of chunks
 *     4 bytes               extensions of the next layer; unused in Consul
 *
 * The command is applied with its last chunk, at the index of that entry. A change of term drops
 * incomplete commands: the new leader cannot complete them, and their clients have to retry. This
 * bounds the collected data too, since a leader writes the chunks of one command at a time.
 *
 * A leader of Consul with `raft_logstore.verification` appends checkpoints. Their extensions are a
 * checksum of the log, which only servers with that setting read.
 */
import { messageOf, RollcallError } from "../../errors/index.ts";
import { COMMAND_BYTES_MAX, commandTooLarge, readFields, writeFields } from "../../model/index.ts";
import {
  bytes,
  codecOf,
  struct,
  uint64,
  wideUint64,
  type MsgpackReader,
  type MsgpackWriter,
  type ValueOf,
} from "../../encoding/msgpack/index.ts";

/** Length of a chunk. Commands up to this length are not split. */
export const CHUNK_BYTES = 524_288;
const KVS_CODE = 2;
const CHECKPOINT_CODE = 41;
const CHECKPOINT_MAGIC = Buffer.from("03a59203d6f9d1af", "hex");
/** The largest number of chunks of one command. It is more than any accepted request needs. */
const CHUNKS_MAX = 65_536;

export interface CommandChunk {
  readonly data: Uint8Array;
  /**
   * The position of the chunk in its command, for the entry's `extensions`. Undefined if the
   * command was not split.
   */
  readonly extensions: Uint8Array | undefined;
}

/**
 * Splits an encoded command into the data of log entries. Only large KV commands need more than
 * one.
 *
 * @param drawOperation returns 64 random bits; called only for a command that is split, since it
 *   costs a system call
 * @param commandBytes the length without the stamp, which changes neither the limit nor the number
 *   of chunks
 * @throws {RollcallError} `request/too-large`
 */
export function splitCommand(
  encoded: Uint8Array,
  drawOperation: () => bigint,
  commandBytes = encoded.length,
): readonly CommandChunk[] {
  if (commandBytes <= CHUNK_BYTES) return [{ data: encoded, extensions: undefined }];
  if (encoded[0] !== KVS_CODE) {
    if (commandBytes > COMMAND_BYTES_MAX) throw commandTooLarge(commandBytes);
    return [{ data: encoded, extensions: undefined }];
  }
  const operation = drawOperation();
  const parts: Uint8Array[] = [];
  for (let start = 0, end = 0; start < commandBytes; start = end) {
    end = start + CHUNK_BYTES;
    // A verifying server of Consul would take such a chunk for a damaged checkpoint, and never
    // store it.
    while (isCheckpointCode(encoded[end])) end += 1;
    parts.push(encoded.subarray(start, end < commandBytes ? end : undefined));
  }
  return parts.map((data, sequence) => ({
    data,
    extensions: encodeChunkPosition({ operation, sequence, count: parts.length }),
  }));
}

const isCheckpointCode = (byte = 0): boolean => (byte & 0x7f) === CHECKPOINT_CODE;

/** Whether an entry with these extensions is a chunk, and not a whole command. */
export function isChunk(extensions: Uint8Array | undefined): extensions is Uint8Array {
  if (extensions === undefined || extensions.length === 0) return false;
  return !CHECKPOINT_MAGIC.equals(extensions.subarray(0, CHECKPOINT_MAGIC.length));
}

interface ChunkPosition {
  readonly operation: bigint;
  readonly sequence: number;
  readonly count: number;
}

function encodeChunkPosition({ operation, sequence, count }: ChunkPosition): Uint8Array {
  const fields = [
    [1, operation],
    [2, BigInt(sequence)],
    [3, BigInt(count)],
  ] as const;
  return new Uint8Array(writeFields(fields.filter(([number]) => number !== 2 || sequence > 0)));
}

/**
 * Decodes the position of a chunk from the extensions of its entry.
 *
 * @throws {RollcallError} `wire/malformed`
 */
function decodeChunkPosition(extensions: Uint8Array): ChunkPosition {
  const fields = [0n, 0n, 0n, 0n];
  for (const { number, value } of readFields(extensions)) {
    if (number <= 3 && typeof value === "bigint") fields[number] = BigInt.asUintN(64, value);
  }
  const [, operation = 0n, sequence = 0n, count = 0n] = fields;
  if (count < 1n || count > CHUNKS_MAX || sequence >= count) {
    throw malformed(`number ${sequence} of ${count}`);
  }
  return { operation, sequence: Number(sequence), count: Number(count) };
}

/** Returns why the extensions of a chunk are invalid, or undefined. */
export function faultOfChunk(extensions: Uint8Array): string | undefined {
  try {
    decodeChunkPosition(extensions);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

const malformed = (detail: string): RollcallError =>
  new RollcallError("wire/malformed", `invalid chunk: ${detail}`);

const CHUNK_INFO = struct({
  OpNum: wideUint64,
  SequenceNum: uint64,
  NumChunks: uint64,
  Term: uint64,
  Data: bytes,
});
const CHUNK_INFO_CODEC = codecOf(CHUNK_INFO);
type ChunkInfo = ValueOf<typeof CHUNK_INFO>;

/** The chunks of incomplete commands, by operation and sequence number. Part of snapshots. */
export type ChunkingState = ReadonlyMap<bigint, ReadonlyMap<number, ChunkInfo>>;

export class ChunkCollector {
  #collected = new Map<bigint, Map<number, ChunkInfo>>();
  #term = 0;

  /** A copy, which later chunks do not change. */
  get state(): ChunkingState {
    return copyOf(this.#collected);
  }

  /**
   * Adds one chunk of a command to those that have arrived.
   *
   * @param beforeLast called before the chunk is added, if it completes its command
   * @returns the command once all of its chunks were added
   * @throws {RollcallError} `wire/malformed` if the extensions are invalid; the chunk is ignored
   *   then
   */
  add(
    chunk: {
      readonly term: number;
      readonly data: Uint8Array;
      readonly extensions: Uint8Array;
    },
    beforeLast?: () => void,
  ): Uint8Array | undefined {
    const { operation, sequence, count } = decodeChunkPosition(chunk.extensions);
    if (chunk.term !== this.#term) {
      this.#collected.clear();
      this.#term = chunk.term;
    }
    const collected = this.#collected.get(operation) ?? new Map<number, ChunkInfo>();
    const [first] = collected.values();
    if (first !== undefined && (first.NumChunks !== count || collected.has(sequence))) {
      throw malformed(`number ${sequence} of ${count} contradicts an earlier chunk`);
    }
    if (collected.size + 1 === count) beforeLast?.();
    this.#collected.set(operation, collected);
    collected.set(sequence, {
      OpNum: operation,
      SequenceNum: sequence,
      NumChunks: count,
      Term: chunk.term,
      Data: chunk.data,
    });
    if (collected.size < count) return undefined;
    this.#collected.delete(operation);
    const inOrder = [...collected.values()].sort((a, b) => a.SequenceNum - b.SequenceNum);
    return concatBytes(inOrder.map(({ Data }) => Data));
  }

  /** Drops the incomplete commands of earlier terms, which no leader can complete. */
  dropBefore(term: number): void {
    if (this.#term < term) this.#collected.clear();
  }

  restore(state: ChunkingState): void {
    this.#collected = copyOf(state);
    this.#term = 0;
    for (const chunks of state.values()) {
      for (const { Term } of chunks.values()) this.#term = Math.max(this.#term, Term);
    }
  }
}

const copyOf = (state: ChunkingState): Map<bigint, Map<number, ChunkInfo>> =>
  new Map([...state].map(([operation, chunks]) => [operation, new Map(chunks)]));

export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/**
 * Writes the last record of a snapshot. Each operation is a list with nil for every missing chunk.
 */
export function writeChunkingState(into: MsgpackWriter, state: ChunkingState): void {
  into.mapHeader(1);
  into.text("ChunkMap");
  into.mapHeader(state.size);
  for (const [operation, chunks] of state) {
    into.wideInteger(operation);
    const [first] = chunks.values();
    const count = first?.NumChunks ?? 0;
    into.listHeader(count);
    for (let sequence = 0; sequence < count; sequence += 1) {
      const chunk = chunks.get(sequence);
      if (chunk === undefined) into.nil();
      else CHUNK_INFO_CODEC.write(into, chunk);
    }
  }
}

/**
 * Reads the chunks of incomplete commands from a snapshot.
 *
 * @throws {RollcallError} `wire/malformed`
 */
export function readChunkingState(from: MsgpackReader): ChunkingState {
  const state = new Map<bigint, Map<number, ChunkInfo>>();
  for (let fields = from.mapHeader(); fields > 0; fields -= 1) {
    if (from.text() !== "ChunkMap") from.skip();
    else if (!from.takeNil()) readChunkMap(from, state);
  }
  return state;
}

function readChunkMap(from: MsgpackReader, state: Map<bigint, Map<number, ChunkInfo>>): void {
  for (let left = from.mapHeader(); left > 0; left -= 1) {
    const operation = from.wideInteger();
    const chunks = new Map<number, ChunkInfo>();
    state.set(operation, chunks);
    const count = from.listHeader();
    if (count > CHUNKS_MAX) throw malformed(`${count} chunks`);
    for (let sequence = 0; sequence < count; sequence += 1) {
      if (from.takeNil()) continue;
      const chunk = CHUNK_INFO_CODEC.read(from);
      // Refuse a chunk whose numbers contradict its place in the list. Writing it to the next
      // snapshot would change its position, or never end.
      if (chunk.SequenceNum !== sequence || chunk.NumChunks !== count) {
        throw malformed(
          `number ${chunk.SequenceNum} of ${chunk.NumChunks} at position ${sequence} of ${count}`,
        );
      }
      chunks.set(sequence, chunk);
    }
  }
}
