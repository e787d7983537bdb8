/**
 * Selects the answers for a query: in random order, as many as the transport and the client allow.
 *
 * The rules follow Consul's, and apply to all lookups:
 *
 * - UDP without EDNS: 512 bytes, and at most `udp_answer_limit` instances, but never more than 8 of
 *   them. If this limit applies, the size is calculated without compression.
 * - UDP with EDNS: the client's UDP size. TCP: 64 KiB and a fixed number of answers.
 * - Before answers are omitted, the additional section is cut to one address per SRV target.
 * - At least one answer is sent, even if it exceeds the limit.
 * - A reply counts as truncated (TC) only if an answer was omitted.
 */
import { firstLabelBytes, type AnswerBlock, type Blocks, type CompiledReply } from "./compile.ts";
import { shuffleStep, type RandomInt } from "./shuffle.ts";

export type Transport = "udp" | "tcp";

export const UDP_PLAIN_MAX_BYTES = 512;
/** The size of the largest payload that a UDP datagram can have. */
const UDP_MAX_BYTES = 65_507;
export const UDP_PLAIN_ANSWERS_MAX = 8;
/** Space reserved below the UDP limit, or the size of the OPT record if that is larger. */
const UDP_MARGIN_BYTES = 7;
const TCP_MAX_BYTES = 65_523;
const TCP_ANSWERS_MAX = 4096;
const TCP_SRV_ANSWERS_MAX = 1024;
/** The largest offset that a compression pointer can reach with its 14 bits (RFC 1035 §4.1.4). */
export const POINTER_REACH_BYTES = 0x4000;

export interface Limits {
  /** Limit for the message without OPT. */
  readonly sizeMaxBytes: number;
  /** The client's limit, without margin. */
  readonly clientMaxBytes: number;
  readonly answerMax: number;
  readonly compressed: boolean;
  /**
   * Whether the transport is UDP. The size is then calculated without compression if `answerMax`
   * applies.
   */
  readonly isUdp: boolean;
}
export interface LimitsInput {
  readonly transport: Transport;
  /** The UDP size that the query announces. Undefined if it has no OPT record. */
  readonly ednsUdpSizeBytes: number | undefined;
  /** Size of the reply's OPT record, or 0. */
  readonly optSizeBytes: number;
  readonly udpAnswerLimit: number;
  readonly compressed: boolean;
  readonly isSrv: boolean;
}

export function limitsOf(query: LimitsInput): Limits {
  const { compressed } = query;
  if (query.transport === "tcp") {
    const answerMax = query.isSrv ? TCP_SRV_ANSWERS_MAX : TCP_ANSWERS_MAX;
    const sizeMaxBytes = TCP_MAX_BYTES - query.optSizeBytes;
    return { sizeMaxBytes, clientMaxBytes: TCP_MAX_BYTES, answerMax, compressed, isUdp: false };
  }
  const requestedBytes = Math.max(query.ednsUdpSizeBytes ?? 0, UDP_PLAIN_MAX_BYTES);
  const clientMaxBytes = Math.min(requestedBytes, UDP_MAX_BYTES);
  const sizeMaxBytes = clientMaxBytes - Math.max(UDP_MARGIN_BYTES, query.optSizeBytes);
  const answerMax =
    clientMaxBytes === UDP_PLAIN_MAX_BYTES
      ? Math.min(UDP_PLAIN_ANSWERS_MAX, query.udpAnswerLimit)
      : Number.POSITIVE_INFINITY;
  return { sizeMaxBytes, clientMaxBytes, answerMax, compressed, isUdp: true };
}

/** The size of the smallest SRV record: one with a compressed name, and the shortest target. */
const SRV_MIN_BYTES = 19;
/** Returns how many SRV records a reply can contain at most. */
export const srvAnswerMax = ({ answerMax, sizeMaxBytes }: Limits): number =>
  Math.min(answerMax, Math.ceil(sizeMaxBytes / SRV_MIN_BYTES));

export interface Selection {
  /** Number of answers to send, from the start of `reply.order`. */
  readonly count: number;
  /**
   * Which additional records are sent: all of them, or with "brief" only the addresses of SRV
   * targets.
   */
  readonly additional: "full" | "brief";
  readonly isTruncated: boolean;
}

/**
 * Moves the selected answers to the start of `reply.order`.
 *
 * @param fixedBytes size of header and question
 */
export function selectAnswers(
  reply: CompiledReply,
  limits: Limits,
  fixedBytes: number,
  randomInt: RandomInt,
): Selection {
  const wanted = Math.min(reply.answers.length, reply.answerMax);
  const answerMax = reply.usesUdpAnswerLimit ? limits.answerMax : Number.POSITIVE_INFINITY;
  const isCountLimited = wanted > answerMax;
  const isUncompressed = !limits.compressed || (isCountLimited && limits.isUdp);
  const measure = isUncompressed ? uncompressedSize : sizeWithPointers;
  const countMax = isCountLimited ? answerMax : wanted;

  // Fast path: everything fits.
  const totalBytes = fixedBytes + measure.reply(reply);
  const isInReach =
    !reply.hasAdditionalRecords || fixedBytes + reply.packed.length <= POINTER_REACH_BYTES;
  if (isInReach && countMax === reply.answers.length && totalBytes <= limits.sizeMaxBytes) {
    const { order } = reply;
    if (order !== undefined) for (let i = 0; i < wanted; i++) shuffleStep(order, i, randomInt);
    return { count: wanted, additional: "full", isTruncated: false };
  }

  const baseBytes = fixedBytes + measure.blocks(reply.authority);
  let fullBytes = baseBytes;
  let briefBytes = baseBytes;
  let count = 0;
  let answerAt = fixedBytes;
  reply.isTargetIncluded.fill(0);
  reply.parentOffsets.fill(0);
  for (; count < countMax; count++) {
    const answer = selectAnswer(reply, count, randomInt);
    const answerBytes = measure.answer(answer);
    const targetAt = answerAt + answer.targetAt;
    const parentAt = targetAt + firstLabelBytes(answer);
    if (answer.parentId >= 0 && parentAt < POINTER_REACH_BYTES) {
      reply.parentOffsets[answer.parentId] = parentAt;
    }
    answerAt += answer.bytes.length;

    const sizeOf = targetAt < POINTER_REACH_BYTES ? measure.blocks : sizeBeyondReach(reply, answer);
    const isIncluded = answer.targetId >= 0 && reply.isTargetIncluded[answer.targetId] === 1;
    fullBytes += answerBytes + sizeOf(answer.full);
    const nextBytes = briefBytes + answerBytes + (isIncluded ? 0 : sizeOf(answer.brief));
    if (count > 0 && nextBytes > limits.sizeMaxBytes) break;
    if (answer.targetId >= 0) reply.isTargetIncluded[answer.targetId] = 1;
    briefBytes = nextBytes;
  }
  if (!isCountLimited && count === wanted && fullBytes <= limits.sizeMaxBytes) {
    return { count, additional: "full", isTruncated: false };
  }
  return { count, additional: "brief", isTruncated: count < wanted };
}

/**
 * Returns the answer at position `i`, selected at random unless the order is fixed. Call with 0, 1,
 * 2 …
 */
function selectAnswer(reply: CompiledReply, i: number, randomInt: RandomInt): AnswerBlock {
  const at = reply.order === undefined ? i : shuffleStep(reply.order, i, randomInt);
  const answer = reply.answers[at];
  if (answer === undefined) throw new RangeError(`no answer ${at}`);
  return answer;
}

interface Measure {
  readonly reply: (reply: CompiledReply) => number;
  readonly answer: (answer: AnswerBlock) => number;
  readonly blocks: (blocks: Omit<Blocks, "list">) => number;
}
const uncompressedSize: Measure = {
  reply: ({ total, authority }) => total.plainSizeBytes + authority.plainSizeBytes,
  answer: (answer) => answer.plainSizeBytes,
  blocks: (blocks) => blocks.plainSizeBytes,
};
const sizeWithPointers: Measure = {
  reply: ({ total, authority }) => total.sizeBytes + authority.sizeBytes,
  answer: (answer) => answer.bytes.length,
  blocks: (blocks) => blocks.sizeBytes,
};

/**
 * Returns a function that measures the additional records of an SRV target that no pointer can
 * reach. Their name is the target's first label and a pointer to the parent domain in an earlier
 * answer. Without such an answer, the name is written out.
 */
function sizeBeyondReach(reply: CompiledReply, answer: AnswerBlock): (blocks: Blocks) => number {
  const hasParent = Boolean(reply.parentOffsets[answer.parentId]);
  return ({ list, sizeBytes }) =>
    list.reduce((sum, { owner }) => {
      if (owner === undefined) return sum;
      return sum + (hasParent ? firstLabelBytes(answer) : owner.length - 2);
    }, sizeBytes);
}
