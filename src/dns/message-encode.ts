/**
 * Encodes messages: header, question, the selected records, and OPT if the query had one (RFC 1035
 * §4.1, RFC 6891 §6.1).
 *
 * Encoding a reply only copies compiled records, first to a shared scratch buffer, then to a buffer
 * of the right size.
 */
import {
  firstLabelBytes,
  type AnswerBlock,
  type Block,
  type Blocks,
  type CompiledReply,
} from "./compile.ts";
import {
  FLAGS,
  OPTION_CLIENT_SUBNET,
  RCODES,
  type Edns,
  type Query,
  type Refusal,
} from "./message-decode.ts";
import type { Name } from "./names.ts";
import { CLASS_IN, QUERY_TYPES, QUESTION_OFFSET } from "./records.ts";
import { POINTER_REACH_BYTES, type Selection, type Transport } from "./truncate.ts";

/** The size of the length that precedes each message. Only TCP has one (RFC 1035 §4.2.2). */
const LENGTH_PREFIX_BYTES: Readonly<Record<Transport, number>> = { udp: 0, tcp: 2 };
const SUBNET_SOURCE_OFFSET = 2;
const SUBNET_SCOPE_OFFSET = 3;
const POINTER_MARK = 0xc000;

/** The parts of a query that its reply repeats. */
export interface Echo {
  readonly echoedFlags: number;
  readonly question: Uint8Array;
  readonly opt: Uint8Array | undefined;
}

/** Whether a reply is valid for all clients or only for the client's subnet (RFC 7871 §7.2.1). */
type SubnetScope = "global" | "subnet";

export function echoOf({ echoedFlags, question, edns }: Query, scope: SubnetScope): Echo {
  return {
    echoedFlags,
    question: questionBytes(question),
    opt: edns === undefined ? undefined : optBytes(edns, scope),
  };
}

function questionBytes({ name, type, class: questionClass }: Query["question"]): Uint8Array {
  const bytes = new Uint8Array(name.length + 4);
  bytes.set(name);
  putU16(bytes, name.length, type);
  putU16(bytes, name.length + 2, questionClass);
  return bytes;
}

/** Encodes OPT with version 0, the client's UDP size and its subnet. */
function optBytes({ udpSizeBytes, clientSubnet }: Edns, scope: SubnetScope): Uint8Array {
  const optionBytes = clientSubnet === undefined ? 0 : 4 + clientSubnet.length;
  const bytes = new Uint8Array(11 + optionBytes);
  putU16(bytes, 1, QUERY_TYPES.OPT);
  putU16(bytes, 3, udpSizeBytes);
  putU16(bytes, 9, optionBytes);
  if (clientSubnet !== undefined) {
    putU16(bytes, 11, OPTION_CLIENT_SUBNET);
    putU16(bytes, 13, clientSubnet.length);
    bytes.set(clientSubnet, 15);
    const scopeBits = scope === "global" ? 0 : (clientSubnet[SUBNET_SOURCE_OFFSET] ?? 0);
    bytes[15 + SUBNET_SCOPE_OFFSET] = scopeBits;
  }
  return bytes;
}

export interface Encoding {
  readonly transport: Transport;
  readonly selection: Selection;
  readonly truncated: boolean;
  /** Whether recursors are configured. */
  readonly recursionAvailable: boolean;
  /** Limit for the message without OPT. Additional records beyond it are omitted. */
  readonly sizeMaxBytes: number;
}

/** Encodes responses. It reuses one buffer, which is safe because encoding is synchronous. */
export class MessageEncoder {
  readonly #scratch = new Uint8Array(2 * 0x10000);

  /** Returns a new buffer that can be sent as it is. */
  encode(id: number, echo: Echo, reply: CompiledReply, encoding: Encoding): Uint8Array {
    const { transport, selection } = encoding;
    // Compression pointers count from the header, so the message starts at offset 0.
    const out = this.#scratch;
    out.set(echo.question, QUESTION_OFFSET);

    const answersStart = QUESTION_OFFSET + echo.question.length;
    let at = answersStart;
    const { order, packed, starts } = reply;
    for (let i = 0; i < selection.count; i++) {
      const answer = order === undefined ? i : (order[i] ?? 0);
      const end = starts[answer + 1] ?? 0;
      for (let from = starts[answer] ?? 0; from < end; from++) out[at++] = packed[from] ?? 0;
    }
    for (const block of reply.authority.list) at = copy(block.bytes, out, at);

    let additionalCount = 0;
    let answerAt = answersStart;
    const brief = selection.additional === "brief";
    if (brief) reply.isTargetIncluded.fill(0);
    for (let i = 0; reply.hasAdditionalRecords && i < selection.count; i++) {
      const answer = selectedAnswer(reply, i);
      const targetAt = answerAt + answer.targetAt;
      answerAt += answer.bytes.length;
      if (brief && answer.targetId >= 0) {
        if (reply.isTargetIncluded[answer.targetId] === 1) continue;
        reply.isTargetIncluded[answer.targetId] = 1;
      }
      const blocks = brief ? briefThatFits(answer, encoding, at, selection.count) : answer.full;
      for (const block of blocks.list) {
        at =
          targetAt < POINTER_REACH_BYTES
            ? copyWithPointer(block, targetAt, out, at)
            : copyBeyondReach(block, reply, answer, out, at);
        additionalCount++;
      }
    }
    for (const block of reply.additional.list) {
      if (at + block.bytes.length > encoding.sizeMaxBytes) break;
      at = copy(block.bytes, out, at);
      additionalCount++;
    }
    if (echo.opt !== undefined) {
      at = copy(echo.opt, out, at);
      additionalCount++;
    }

    // The header comes last, because it contains the number of additional records.
    putU16(out, 0, id);
    putU16(out, 2, flagsOf(echo, reply, encoding));
    putU16(out, 4, 1);
    putU16(out, 6, selection.count);
    putU16(out, 8, reply.authority.list.length);
    putU16(out, 10, additionalCount);
    return frameMessage(out.subarray(0, at), transport);
  }
}

/**
 * Returns the brief additional records of an answer. Returns no additional records if a single
 * answer already exceeds the limit with them.
 */
function briefThatFits(answer: AnswerBlock, encoding: Encoding, at: number, count: number): Blocks {
  const over = count === 1 && at + answer.brief.plainSizeBytes > encoding.sizeMaxBytes;
  return over ? NO_BLOCKS : answer.brief;
}
const NO_BLOCKS: Blocks = { list: [], sizeBytes: 0, plainSizeBytes: 0 };

/** Encodes a query to a recursor, with ID 0. */
export function encodeQuestion(name: Name, type: number): Uint8Array {
  const question = questionBytes({ name, type, class: CLASS_IN });
  const out = new Uint8Array(QUESTION_OFFSET + question.length);
  putU16(out, 2, FLAGS.RD);
  putU16(out, 4, 1);
  out.set(question, QUESTION_OFFSET);
  return out;
}

/** Encodes an error reply, with the question if it could be decoded. */
export function encodeRefusal(refusal: Refusal, transport: Transport): Uint8Array {
  const question = refusal.question === undefined ? undefined : questionBytes(refusal.question);
  const out = new Uint8Array(QUESTION_OFFSET + (question?.length ?? 0));
  putU16(out, 0, refusal.id);
  putU16(out, 2, FLAGS.QR | refusal.echoedFlags | RCODES[refusal.rcode]);
  putU16(out, 4, question === undefined ? 0 : 1);
  if (question !== undefined) out.set(question, QUESTION_OFFSET);
  return frameMessage(out, transport);
}

function flagsOf(echo: Echo, reply: CompiledReply, encoding: Encoding): number {
  return (
    FLAGS.QR |
    echo.echoedFlags |
    (reply.authoritative ? FLAGS.AA : 0) |
    (encoding.truncated ? FLAGS.TC : 0) |
    (reply.recursionAvailable || encoding.recursionAvailable ? FLAGS.RA : 0) |
    RCODES[reply.rcode]
  );
}

function selectedAnswer(reply: CompiledReply, i: number): AnswerBlock {
  const answer = reply.answers[reply.order === undefined ? i : (reply.order[i] ?? 0)];
  if (answer === undefined) throw new RangeError(`no answer ${i}`);
  return answer;
}

function copyWithPointer(block: Block, nameAt: number, out: Uint8Array, at: number): number {
  const end = copy(block.bytes, out, at);
  if (block.owner !== undefined) putU16(out, at, POINTER_MARK | nameAt);
  return end;
}

/** Copies an additional record in the form that `sizeBeyondReach` in truncate.ts measures. */
function copyBeyondReach(
  block: Block,
  reply: CompiledReply,
  answer: AnswerBlock,
  out: Uint8Array,
  at: number,
): number {
  if (block.owner === undefined) return copy(block.bytes, out, at);

  const parentAt = reply.parentOffsets[answer.parentId] ?? 0;
  if (parentAt === 0) return copy(block.bytes.subarray(2), out, copy(block.owner, out, at));

  const label = answer.bytes.subarray(answer.targetAt, answer.targetAt + firstLabelBytes(answer));
  return copyWithPointer(block, parentAt, out, copy(label, out, at));
}

/** The length up to which a loop copies bytes faster than `Uint8Array.set`. */
const SHORT_BYTES = 64;

function copy(bytes: Uint8Array, out: Uint8Array, at: number): number {
  const { length } = bytes;
  if (length > SHORT_BYTES) out.set(bytes, at);
  else for (let i = 0; i < length; i++) out[at + i] = bytes[i] ?? 0;
  return at + length;
}

/** Copies a message to a new buffer, on TCP after its length. */
export function frameMessage(message: Uint8Array, transport: Transport): Uint8Array {
  const prefixBytes = LENGTH_PREFIX_BYTES[transport];
  const frame = Buffer.allocUnsafe(prefixBytes + message.length);
  frame.set(message, prefixBytes);
  if (prefixBytes > 0) putU16(frame, 0, message.length);
  return frame;
}

function putU16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 8;
  bytes[at + 1] = value & 0xff;
}
