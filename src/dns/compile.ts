/**
 * Compiles a reply: encodes each record once per catalog value. For each query, only a selection of
 * the encoded records is copied.
 *
 * Compression pointers refer to the question, which has a fixed offset. If an additional record
 * belongs to an SRV target, its name is a placeholder for a pointer to that target.
 */
import { sameName, textOf, type Name } from "./names.ts";
import {
  compressName,
  encodeRecord,
  encodeWithoutOwner,
  type EncodedRecord,
  type ResourceRecord,
} from "./records.ts";
import type { Answer, Reply } from "./reply.ts";

/** An encoded record that can be copied into any reply to the same question. */
export interface Block extends EncodedRecord {
  /**
   * The record's name, if `bytes` starts with a placeholder for a pointer to it. The name is
   * written out when a pointer can reach neither the target nor its parent domain.
   */
  readonly owner: Uint8Array | undefined;
}
export interface Blocks {
  readonly list: readonly Block[];
  /** The size of the records if each placeholder for a name becomes a compression pointer. */
  readonly sizeBytes: number;
  /** The size of these records without name compression. */
  readonly plainSizeBytes: number;
}

export interface AnswerBlock extends EncodedRecord {
  /** Offset of the SRV target in `bytes`, or 0. */
  readonly targetAt: number;
  /**
   * A number that is equal for answers with the same SRV target, or -1 for other types of records.
   */
  readonly targetId: number;
  /** A number that is equal for SRV targets with the same parent domain, or -1 without one. */
  readonly parentId: number;
  /** All additional records that belong to this answer record. */
  readonly full: Blocks;
  /**
   * The additional records to send if space is limited: an address of the target, and CNAMEs on the
   * way to it.
   */
  readonly brief: Blocks;
}

export interface CompiledReply extends Pick<
  Reply,
  "rcode" | "authoritative" | "recursionAvailable" | "answerMax" | "usesUdpAnswerLimit"
> {
  readonly answers: readonly AnswerBlock[];
  /** The bytes of all answers. */
  readonly packed: Uint8Array;
  /** The offset of each answer in `packed`, and the end of the last one. */
  readonly starts: Uint32Array;
  readonly authority: Blocks;
  readonly additional: Blocks;
  /** Size of all answers with all their additional records. */
  readonly total: Omit<Blocks, "list">;
  /** Whether any answer has additional records. */
  readonly hasAdditionalRecords: boolean;
  /** The order of the answers, which each query shuffles in place; undefined if it is fixed. */
  readonly order: Uint32Array | undefined;
  /**
   * Scratch space that every query reuses. It has a 1 at the `targetId` of each SRV target whose
   * additional records are in the response already.
   */
  readonly isTargetIncluded: Uint32Array;
  /**
   * Scratch space that the selection of answers fills for the encoder. At each `parentId`, it has
   * an offset of that domain in the response that a compression pointer can reach, or 0.
   */
  readonly parentOffsets: Uint16Array;
}

/**
 * Encodes all records of a reply, so that each query only has to select among them.
 *
 * @param compressTo the question's name, or undefined to disable compression
 */
export function compileReply(reply: Reply, compressTo: Name | undefined): CompiledReply {
  const targetIds = new Map<string, number>();
  const parentIds = new Map<string, number>();
  const answers = reply.answers.map((group) =>
    compileAnswer(group, compressTo, targetIds, parentIds),
  );
  const total = { sizeBytes: 0, plainSizeBytes: 0 };
  const packed = new Uint8Array(answers.reduce((sum, { bytes }) => sum + bytes.length, 0));
  const starts = new Uint32Array(answers.length + 1);
  for (const [i, answer] of answers.entries()) {
    const start = starts[i] ?? 0;
    packed.set(answer.bytes, start);
    starts[i + 1] = start + answer.bytes.length;
    total.sizeBytes += answer.bytes.length + answer.full.sizeBytes;
    total.plainSizeBytes += answer.plainSizeBytes + answer.full.plainSizeBytes;
  }
  return {
    rcode: reply.rcode,
    authoritative: reply.authoritative,
    recursionAvailable: reply.recursionAvailable,
    answerMax: reply.answerMax,
    usesUdpAnswerLimit: reply.usesUdpAnswerLimit,
    answers,
    packed,
    starts,
    authority: compileRecords(reply.authority, compressTo),
    additional: compileRecords(reply.additional, compressTo),
    total,
    hasAdditionalRecords: total.sizeBytes > packed.length,
    order: reply.order === "random" ? Uint32Array.from(answers.keys()) : undefined,
    isTargetIncluded: new Uint32Array(targetIds.size),
    parentOffsets: new Uint16Array(parentIds.size),
  };
}

function compileAnswer(
  { record, additional }: Answer,
  compressTo: Name | undefined,
  targetIds: Map<string, number>,
  parentIds: Map<string, number>,
): AnswerBlock {
  const { bytes, plainSizeBytes } = encodeRecord(record, compressTo);
  if (record.type !== "SRV") {
    const full = compileRecords(additional, compressTo);
    return { bytes, plainSizeBytes, targetAt: 0, targetId: -1, parentId: -1, full, brief: full };
  }
  const { target } = record.data;
  const targetId = assignId(targetIds, target);
  const parent = target.slice(1 + (target[0] ?? 0));
  const parentId = parent.length > 1 ? assignId(parentIds, parent) : -1;
  const targetAt = bytes.length - target.length;
  const full = compileRecords(additional, compressTo, target);
  const briefPositions = new Set(findTargetRecords(target, additional));
  const brief = toBlocks(full.list.filter((_, i) => briefPositions.has(i)));
  return { bytes, plainSizeBytes, targetAt, targetId, parentId, full, brief };
}

function assignId(ids: Map<string, number>, name: Name): number {
  const key = textOf(name);
  const id = ids.get(key) ?? ids.size;
  ids.set(key, id);
  return id;
}

/** Returns the size of the first label of an answer's SRV target, including its length byte. */
export const firstLabelBytes = ({ bytes, targetAt }: AnswerBlock): number =>
  1 + (bytes[targetAt] ?? 0);

/**
 * Returns the positions of the first record named `target` and, if it is a CNAME, of the records
 * that it leads to.
 */
function findTargetRecords(target: Name, records: readonly ResourceRecord[]): number[] {
  const found: number[] = [];
  for (let name: Name | undefined = target; name !== undefined;) {
    const wanted: Name = name;
    const at = records.findIndex((record) => sameName(record.name, wanted));
    if (at < 0 || found.includes(at)) break;
    found.push(at);
    const record = records[at];
    name = record?.type === "CNAME" ? record.data : undefined;
  }
  return found;
}

const NO_BLOCKS: Blocks = { list: [], sizeBytes: 0, plainSizeBytes: 0 };

function compileRecords(
  records: readonly ResourceRecord[],
  compressTo: Name | undefined,
  target?: Name,
): Blocks {
  if (records.length === 0) return NO_BLOCKS;
  return toBlocks(
    records.map((record): Block => {
      const isTargetRecord =
        target !== undefined && compressTo !== undefined && sameName(record.name, target);
      const encode = isTargetRecord ? encodeWithoutOwner : encodeRecord;
      const { bytes, plainSizeBytes } = encode(record, compressTo);
      const owner = isTargetRecord ? compressName(target, compressTo) : undefined;
      return { bytes, plainSizeBytes, owner };
    }),
  );
}

function toBlocks(list: readonly Block[]): Blocks {
  let sizeBytes = 0;
  let plainSizeBytes = 0;
  for (const { bytes, plainSizeBytes: plain } of list) {
    sizeBytes += bytes.length;
    plainSizeBytes += plain;
  }
  return { list, sizeBytes, plainSizeBytes };
}
