/**
 * Asks one name server for the A or AAAA records of a name (RFC 1035 §4, RFC 6891), and judges its
 * response as Go's resolver does.
 *
 * Node's resolver, c-ares, cannot do that: it does not tell a referral from an empty answer, limits
 * `timeout` to 5 s, and loses the zone of a link-local server that it is given.
 */
import { decode, encode, RECURSION_DESIRED, type DecodedMessage } from "dns-packet";
import { messageOf } from "../../errors/index.ts";
import { errnoText } from "../go-errors.ts";
import type { IpAddress } from "../platform.ts";
import { nodeClock } from "./clock.ts";
import { dial, exchange } from "./outgoing-sockets.ts";

const RESPONSE_MAX_BYTES = 1232;
const HEADER_BYTES = 12;
/** The position in the header after the number of records in each section (RFC 1035 §4.1.1). */
const COUNT_END = { questions: 6, answers: 8, additionals: 12 } as const;

export interface Question {
  /** A valid name in ASCII, without a final dot. */
  readonly name: string;
  readonly type: "A" | "AAAA";
}
/**
 * The answer of a name server. With neither addresses nor a failure, the name has no such record,
 * and other servers would say the same.
 */
export interface Answer {
  readonly addresses: readonly string[];
  /** Why the query has failed, in the words of Go's resolver. */
  readonly failure?: string;
}
interface QueryOptions {
  /** The time limit of a query in seconds. It applies to UDP, and then again to TCP. */
  readonly timeoutS: number;
  readonly usesTcp: boolean;
}

/**
 * Asks one DNS server for the addresses of a name.
 *
 * @throws the signal's reason
 */
export async function queryAddresses(
  server: IpAddress,
  question: Question,
  { timeoutS, usesTcp }: QueryOptions,
  signal?: AbortSignal,
): Promise<Answer> {
  const query = encodeQuery(process.getBuiltinModule("node:crypto").randomInt(65_536), question);
  const send = async (transport: typeof overTcp): Promise<Buffer> => {
    signal?.throwIfAborted();
    const waiting = new AbortController();
    const stop = (): void => waiting.abort(new Error("i/o timeout"));
    using _timer = nodeClock.after(timeoutS * 1000, stop);
    signal?.addEventListener("abort", stop);
    return await transport(server, query, waiting.signal).finally(() =>
      signal?.removeEventListener("abort", stop),
    );
  };
  try {
    const datagram = usesTcp ? undefined : await send(overUdp);
    const isComplete = datagram !== undefined && !isTruncated(datagram);
    return readAnswer(query, isComplete ? datagram : await send(overTcp));
  } catch (error) {
    signal?.throwIfAborted();
    const { cause } = error as Error;
    return { addresses: [], failure: cause === undefined ? messageOf(error) : errnoText(cause) };
  }
}

async function overUdp(server: IpAddress, query: Buffer, signal: AbortSignal): Promise<Buffer> {
  const accepts = (bytes: Uint8Array): boolean => isResponseTo(query, Buffer.from(bytes));
  return Buffer.from(await exchange(server, query, signal, accepts));
}

async function overTcp(server: IpAddress, query: Buffer, signal: AbortSignal): Promise<Buffer> {
  const stream = await dial(server, { signal });
  signal.addEventListener("abort", () => stream.destroy(signal.reason as Error));
  stream.write(Buffer.concat([Buffer.of(query.length >> 8, query.length), query]));
  let received = Buffer.alloc(0);
  // Leaving the loop closes the connection.
  for await (const chunk of stream) {
    received = Buffer.concat([received, chunk as Buffer]);
    const end = received.length < 2 ? Infinity : 2 + received.readUInt16BE();
    if (received.length >= end) return received.subarray(2, end);
  }
  throw new Error("EOF");
}

export function encodeQuery(id: number, { name, type }: Question): Buffer {
  return encode({
    type: "query",
    id,
    flags: RECURSION_DESIRED,
    questions: [{ name, type, class: "IN" }],
    additionals: [{ name: ".", type: "OPT", udpPayloadSize: RESPONSE_MAX_BYTES }],
  });
}

/**
 * Decodes a message up to the end of a section, or returns undefined if that part is malformed.
 * Like Go's resolver, it ignores the later sections, which a truncated message may lack.
 */
function decodeUpTo(section: keyof typeof COUNT_END, message: Buffer): DecodedMessage | undefined {
  try {
    const decoded = decode(Buffer.from(message).fill(0, COUNT_END[section], HEADER_BYTES));
    // The library does not notice that the message ends within the data of its last record.
    return decode.bytes <= message.length ? decoded : undefined;
  } catch {
    return undefined;
  }
}

const questionCountOf = (message: Buffer): number => message.readUInt16BE(COUNT_END.questions - 2);

const isTruncated = (response: Buffer): boolean =>
  decodeUpTo("questions", response)?.flag_tc === true;

/**
 * Returns whether a message is the response to the query. It compares the ID and the question, so
 * that a forged datagram must guess them.
 */
function isResponseTo(query: Buffer, response: Buffer): boolean {
  // Thousands of questions with compressed names would take long to decode, so a message with
  // another number of questions is refused by its header alone.
  if (response.length < HEADER_BYTES || questionCountOf(response) !== 1) return false;

  const keyOf = ({ id, questions }: DecodedMessage): string =>
    JSON.stringify([id, questions]).toLowerCase();
  const head = decodeUpTo("questions", response);
  return head?.type === "response" && keyOf(head) === keyOf(decode(query));
}

/**
 * Returns all addresses of the requested type: recursive servers follow a CNAME themselves. Accepts
 * any bytes.
 */
export function readAnswer(query: Buffer, response: Buffer): Answer {
  const failed = (failure: string): Answer => ({ addresses: [], failure });
  if (!isResponseTo(query, response)) return failed("invalid DNS response");
  const rcode = decodeUpTo("questions", response)?.rcode;
  if (rcode === "NXDOMAIN") return { addresses: [] };
  if (rcode !== "NOERROR") return failed("server misbehaving");

  const message = decodeUpTo("answers", response);
  if (message === undefined) return failed("cannot unmarshal DNS message");
  const isReferral = !message.flag_aa && !message.flag_ra && message.answers.length === 0;
  if (isReferral && decodeUpTo("additionals", response)?.additionals.length === 0) {
    return failed("lame referral");
  }

  const wanted = message.questions[0]?.type;
  const addresses = message.answers.flatMap((record) => {
    if (record.type !== wanted) return [];
    if (record.type === "A") return [record.data];
    return record.type === "AAAA" ? [canonicalIpv6(record.data)] : [];
  });
  return { addresses };
}

/** Returns the text of RFC 5952. The library does not always shorten the longest run of zeros. */
function canonicalIpv6(address: string): string {
  const { SocketAddress } = process.getBuiltinModule("node:net");
  return new SocketAddress({ address, family: "ipv6" }).address;
}
