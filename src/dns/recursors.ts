/**
 * Forwards queries for names outside our zones to the DNS servers in `recursors`, one after the
 * other, until one has an answer. A recursor that has become silent delays the next one only
 * briefly, unless the next one has no records for the name.
 *
 * To prevent spoofing, each attempt has a random ID and its own socket and port, which accepts
 * datagrams only from that recursor (RFC 5452 §9.2). A response must repeat the ID and the question
 * in the same upper and lower case ("0x20", draft-vixie-dnsext-dns0x20). After a mismatch, the
 * query is sent again with another ID and port.
 *
 * Responses are not cached.
 */
import { runSteps } from "../collections/index.ts";
import { RollcallError } from "../errors/index.ts";
import {
  deadlineSignal,
  hostPort,
  ioTimeout,
  OrderedFailover,
  STAGGER_MS,
  type Clock,
  type DeadlineSignal,
  type IpAddress,
  type Logger,
  type Network,
  type Random,
  type Scheduler,
} from "../platform/index.ts";
import { createFailureReporter, type ReportFailure } from "./failure-log.ts";
import { FLAGS, OPCODE_BITS, RCODES, u16, type Query } from "./message-decode.ts";
import { encodeQuestion } from "./message-encode.ts";
import { malformed, readName, textOf, type Name } from "./names.ts";
import { CLASS_IN, QUESTION_OFFSET, RECORD_TYPES, type ResourceRecord } from "./records.ts";
import type { Recursion } from "./settings.ts";
import { createRandomInt, shuffledInSteps, type RandomInt } from "./shuffle.ts";
import { UDP_PLAIN_MAX_BYTES, type Transport } from "./truncate.ts";

/** The largest number of queries that wait for recursors. Each can use a socket. */
export const RECURSIONS_MAX = 512;
/** The largest number of attempts at one recursor whose responses do not match the query. */
export const ATTEMPTS_MAX = 3;

const RCODE_BITS = 0x000f;
const LENGTH_BYTES = 2;
/** The size of the type and the class, which follow the name in a question. */
const TYPE_AND_CLASS_BYTES = 4;

export interface RecursorsOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
}

interface RecursiveQuery {
  readonly message: Uint8Array;
  readonly questionBytes: number;
  readonly transport: Transport;
  /** The size of the largest response that the client accepts. */
  readonly responseMaxBytes: number;
}

export class Recursors implements Disposable {
  readonly #options: RecursorsOptions;
  readonly #randomInt: RandomInt;
  readonly #report: ReportFailure;
  readonly #failover: OrderedFailover;
  /** The deadlines of the current exchanges, which the disposal aborts. */
  readonly #exchanges = new Set<DeadlineSignal>();
  #isClosed = false;
  /** Current address lookups by name, shared by concurrent callers. */
  readonly #addressLookups = new Map<string, Promise<readonly ResourceRecord[]>>();
  #outstanding = 0;

  constructor(options: RecursorsOptions) {
    this.#options = options;
    this.#randomInt = createRandomInt(options.random);
    const { clock, logger } = options;
    this.#failover = new OrderedFailover(clock);
    this.#report = createFailureReporter(clock, (message, fields) => logger.error(message, fields));
  }

  /**
   * Forwards a client's query unchanged, over the same transport.
   *
   * @returns the response with the client's ID, or undefined if no recursor had an answer
   */
  async relay(
    message: Uint8Array,
    { id, question, edns }: Query,
    transport: Transport,
    recursion: Recursion,
  ): Promise<Uint8Array | undefined> {
    const response = await this.#query(recursion, {
      message,
      questionBytes: question.name.length + TYPE_AND_CLASS_BYTES,
      transport,
      responseMaxBytes:
        transport === "tcp"
          ? Number.POSITIVE_INFINITY
          : Math.max(edns?.udpSizeBytes ?? 0, UDP_PLAIN_MAX_BYTES),
    });
    return response === undefined ? undefined : withId(response.bytes, id);
  }

  /**
   * Returns the records of a name that have the type, with CNAMEs; none if it has none or no
   * recursor responds.
   */
  addressesOf(
    name: Name,
    recursion: Recursion,
    type: "A" | "AAAA" = "A",
  ): Promise<readonly ResourceRecord[]> {
    const key = `${type} ${textOf(name)}`;
    const current = this.#addressLookups.get(key);
    if (current !== undefined) return current;
    const lookup = this.#lookUpAddresses(name, recursion, type).finally(() =>
      this.#addressLookups.delete(key),
    );
    this.#addressLookups.set(key, lookup);
    return lookup;
  }

  /** Ends all current queries without an answer. */
  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const deadline of this.#exchanges) deadline.abort(new RollcallError("request/aborted"));
  }

  async #lookUpAddresses(
    name: Name,
    recursion: Recursion,
    type: "A" | "AAAA",
  ): Promise<readonly ResourceRecord[]> {
    const queryOver = (transport: Transport, responseMaxBytes: number) =>
      this.#query(recursion, {
        message: encodeQuestion(name, RECORD_TYPES[type].code),
        questionBytes: name.length + TYPE_AND_CLASS_BYTES,
        transport,
        responseMaxBytes,
      });
    let response = await queryOver("udp", UDP_PLAIN_MAX_BYTES);
    // A truncated response often has no records at all. If TCP fails, those that it has are better
    // than none.
    if (response !== undefined && (u16(response.bytes, 2) & FLAGS.TC) !== 0) {
      response = (await queryOver("tcp", Number.POSITIVE_INFINITY)) ?? response;
    }
    if (response === undefined) return [];
    try {
      return addressRecords(response);
    } catch (error) {
      this.#report("cname recurse failed for name", error, { name: textOf(name) });
      return [];
    }
  }

  async #query(recursion: Recursion, query: RecursiveQuery): Promise<RecursorResponse | undefined> {
    if (this.#outstanding >= RECURSIONS_MAX) {
      const error = new RollcallError("net/dial", "too many concurrent queries to recursors");
      this.#report("recurse failed", error);
      return undefined;
    }
    this.#outstanding += 1;
    try {
      return await this.#failover.ask({
        targets: this.#orderRecursors(recursion),
        keyOf: hostPort,
        ask: (recursor, signal) => this.#exchange(recursor, recursion, query, signal),
        isFinal: isConclusive,
        isNegative: ({ rcode, answers }) => rcode === RCODES.NXDOMAIN || answers.length === 0,
        silenceMs: recursion.timeoutMs,
        staggerMs: STAGGER_MS,
      });
    } finally {
      this.#outstanding -= 1;
    }
  }

  #orderRecursors({ recursors, isRandom }: Recursion): readonly IpAddress[] {
    return isRandom ? runSteps(shuffledInSteps(recursors, this.#randomInt)) : recursors;
  }

  async #exchange(
    recursor: IpAddress,
    { timeoutMs }: Recursion,
    query: RecursiveQuery,
    signal: AbortSignal | undefined,
  ): Promise<RecursorResponse | undefined> {
    if (this.#isClosed) return undefined;
    using deadline = deadlineSignal(this.#options.clock, timeoutMs, {
      signal,
      timeoutError: ioTimeout,
    });
    this.#exchanges.add(deadline);
    try {
      return await this.#sendWithRetry(recursor, query, deadline.signal);
    } catch (error) {
      const { host, port } = recursor;
      const isNeeded = !this.#isClosed && signal?.aborted !== true;
      if (isNeeded) this.#report("recurse failed", error, { recursor: `${host}:${port}` });
      return undefined;
    } finally {
      this.#exchanges.delete(deadline);
    }
  }

  async #sendWithRetry(
    recursor: IpAddress,
    query: RecursiveQuery,
    signal: AbortSignal,
  ): Promise<RecursorResponse> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#send(recursor, query, signal);
      } catch (error) {
        const isMismatch = error instanceof RollcallError && error.code === "wire/malformed";
        if (!isMismatch || attempt >= ATTEMPTS_MAX || signal.aborted) throw error;
      }
    }
  }

  /**
   * Sends a query to one recursor, with a random ID, and returns its response.
   *
   * @throws {RollcallError} `net/dial`, `wire/malformed`, or the signal's reason
   */
  async #send(
    recursor: IpAddress,
    { message, questionBytes, transport, responseMaxBytes }: RecursiveQuery,
    signal: AbortSignal,
  ): Promise<RecursorResponse> {
    const { network, random } = this.#options;
    const [high = 0, low = 0] = random.bytes(2);
    const sent = withId(message, (high << 8) | low);
    const bytes =
      transport === "udp"
        ? await network.exchangeDatagram(recursor, sent, { signal, prefersIpv4: true })
        : await exchangeStream(network, recursor, sent, signal);
    if (bytes.length > responseMaxBytes) {
      throw new RollcallError("net/dial", `response of ${bytes.length} bytes is too large`);
    }
    // The platform may have transferred the sent bytes, so compare the response with a new copy.
    const expected = withId(message, (high << 8) | low);
    return new Promise((resolve, reject) => {
      const run = (): void => {
        try {
          signal.throwIfAborted();
          resolve(decodeResponse(bytes, expected, questionBytes));
        } catch (error) {
          reject(error);
        }
      };
      // Hundreds of responses can be received at once, and each can have thousands of names.
      this.#options.scheduler.add({ kind: "dns responses", run });
    });
  }
}

/** Sends one query over a new TCP connection. Each message follows its length (RFC 1035 §4.2.2). */
async function exchangeStream(
  network: Network,
  recursor: IpAddress,
  message: Uint8Array,
  signal: AbortSignal,
): Promise<Uint8Array> {
  const stream = await network.connect(recursor, { signal });
  const onAbort = (): void => void stream.destroy();
  signal.addEventListener("abort", onAbort);
  try {
    stream.write(Uint8Array.from([message.length >>> 8, message.length & 0xff, ...message]));
    let received: Uint8Array = new Uint8Array(0);
    for await (const chunk of stream as AsyncIterable<Uint8Array>) {
      received = Buffer.concat([received, chunk]);
      if (received.length < LENGTH_BYTES) continue;
      const end = LENGTH_BYTES + u16(received, 0);
      if (received.length >= end) return received.slice(LENGTH_BYTES, end);
    }
    throw new RollcallError("net/dial", "connection closed before the response");
  } catch (error) {
    signal.throwIfAborted();
    throw error;
  } finally {
    signal.removeEventListener("abort", onAbort);
    stream.destroy();
  }
}

function withId(message: Uint8Array, id: number): Uint8Array {
  const copy = message.slice();
  copy[0] = id >>> 8;
  copy[1] = id & 0xff;
  return copy;
}

/** The position and header of a record in a message. */
interface RecordSpan {
  readonly at: number;
  readonly type: number;
  readonly class: number;
  readonly ttlS: number;
  readonly dataAt: number;
  readonly end: number;
}
interface RecursorResponse {
  readonly bytes: Uint8Array;
  readonly rcode: number;
  readonly answers: readonly RecordSpan[];
}

/**
 * Whether a recursor's response is final. After any other response code, the next recursor is
 * asked.
 */
function isConclusive({ rcode }: RecursorResponse): boolean {
  return rcode === RCODES.NOERROR || rcode === RCODES.NXDOMAIN;
}

/**
 * Decodes a recursor's response, and checks that it belongs to the query.
 *
 * @param query the message that was sent; its question has `questionBytes`
 * @throws {RollcallError} `wire/malformed` if the response is malformed or does not match the query
 */
function decodeResponse(
  bytes: Uint8Array,
  query: Uint8Array,
  questionBytes: number,
): RecursorResponse {
  if (bytes.length < QUESTION_OFFSET) throw malformed("response is truncated");
  if (u16(bytes, 0) !== u16(query, 0)) throw malformed("response has a different ID");
  const flags = u16(bytes, 2);
  if ((flags & FLAGS.QR) === 0 || (flags & OPCODE_BITS) !== 0) throw malformed("not a response");
  const rcode = flags & RCODE_BITS;
  // Some servers omit the question from error responses.
  if (u16(bytes, 4) === 0 && rcode !== RCODES.NOERROR && rcode !== RCODES.NXDOMAIN) {
    return { bytes, rcode, answers: [] };
  }
  if (u16(bytes, 4) !== 1) throw malformed("response does not repeat the question");
  const questionEnd = QUESTION_OFFSET + questionBytes;
  for (let at = QUESTION_OFFSET; at < questionEnd; at++) {
    if (bytes[at] !== query[at]) throw malformed("response has a different question");
  }
  const answerCount = u16(bytes, 6);
  const recordCount = answerCount + u16(bytes, 8) + u16(bytes, 10);
  const answers: RecordSpan[] = [];
  let at = questionEnd;
  for (let i = 0; i < recordCount; i++) {
    const span = readRecord(bytes, at);
    if (i < answerCount) answers.push(span);
    at = span.end;
  }
  return { bytes, rcode, answers };
}

function readRecord(bytes: Uint8Array, at: number): RecordSpan {
  const { next } = readName(bytes, at);
  if (next + 10 > bytes.length) throw malformed("record header is cut off");
  const dataAt = next + 10;
  const end = dataAt + u16(bytes, next + 8);
  if (end > bytes.length) throw malformed("record data is cut off");
  return {
    at,
    type: u16(bytes, next),
    class: u16(bytes, next + 2),
    ttlS: u16(bytes, next + 4) * 0x10000 + u16(bytes, next + 6),
    dataAt,
    end,
  };
}

/**
 * Returns the A, AAAA and CNAME records of the answer section.
 *
 * @throws {RollcallError} `wire/malformed`
 */
function addressRecords({ bytes, answers }: RecursorResponse): ResourceRecord[] {
  return answers.flatMap((span): ResourceRecord[] => {
    if (span.class !== CLASS_IN) return [];
    const { name } = readName(bytes, span.at);
    const { ttlS, dataAt, end } = span;
    switch (span.type) {
      case RECORD_TYPES.A.code:
        return [{ name, type: "A", ttlS, data: requireAddressSize(bytes.slice(dataAt, end), 4) }];
      case RECORD_TYPES.AAAA.code:
        return [
          { name, type: "AAAA", ttlS, data: requireAddressSize(bytes.slice(dataAt, end), 16) },
        ];
      case RECORD_TYPES.CNAME.code: {
        const { name: data, next } = readName(bytes, dataAt);
        if (next !== end) throw malformed("CNAME does not match its length");
        return [{ name, type: "CNAME", ttlS, data }];
      }
      default:
        return [];
    }
  });
}

function requireAddressSize(address: Uint8Array, sizeBytes: number): Uint8Array {
  if (address.length !== sizeBytes) throw malformed("address has the wrong length");
  return address;
}
