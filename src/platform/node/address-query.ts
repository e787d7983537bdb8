/**
 * Asks one name server for the A or AAAA records of a name (RFC 1035 §4, RFC 6891), and judges its
 * response as Go's resolver does.
 *
 * Node's resolver, c-ares, cannot do that: it does not tell a referral from an empty answer, limits
 * `timeout` to 5 s, and loses the zone of a link-local server that it is given.
 */
import { messageOf } from "../../errors/index.ts";
import { errnoText } from "../go-errors.ts";
import type { IpAddress } from "../platform.ts";
import { nodeClock } from "./clock.ts";
import { dial, exchange } from "./outgoing-sockets.ts";

const TYPES = { A: { code: 1, dataBytes: 4 }, AAAA: { code: 28, dataBytes: 16 } } as const;
const FLAGS = { QR: 0x8000, AA: 0x0400, TC: 0x0200, RD: 0x0100, RA: 0x0080 };
const NXDOMAIN = 3;
const HEADER_BYTES = 12;
/** Announces responses of up to 1,232 bytes. */
const OPT_RECORD = Buffer.from("00002904d0000000000000", "hex");

export interface Question {
  /** A valid name in ASCII, without a final dot. */
  readonly name: string;
  readonly type: keyof typeof TYPES;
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
    const isComplete = datagram !== undefined && (datagram.readUInt16BE(2) & FLAGS.TC) === 0;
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
  const words = (...values: number[]): Buffer =>
    Buffer.from(values.flatMap((value) => [value >> 8, value & 0xff]));
  const labels = [...name.split("."), ""].map((label) => String.fromCharCode(label.length) + label);
  return Buffer.concat([
    words(id, FLAGS.RD, 1, 0, 0, 1),
    Buffer.from(labels.join(""), "latin1"),
    words(TYPES[type].code, 1),
    OPT_RECORD,
  ]);
}

/** Compares the ID and the question, so that a forged datagram must guess them. */
function isResponseTo(query: Buffer, response: Buffer): boolean {
  const end = query.length - OPT_RECORD.length;
  const keyOf = (message: Buffer): string =>
    `${message.readUInt16BE(0)} ${message.readUInt16BE(4)} ${message.toString("latin1", HEADER_BYTES, end).toLowerCase()}`;
  const isResponse = response.length >= end && (response.readUInt16BE(2) & FLAGS.QR) !== 0;
  return isResponse && keyOf(response) === keyOf(query);
}

/**
 * Returns all addresses of the requested type: recursive servers follow a CNAME themselves. Accepts
 * any bytes.
 */
export function readAnswer(query: Buffer, response: Buffer): Answer {
  const failed = (failure: string): Answer => ({ addresses: [], failure });
  if (!isResponseTo(query, response)) return failed("invalid DNS response");
  const flags = response.readUInt16BE(2);
  if ((flags & 0xf) === NXDOMAIN) return { addresses: [] };
  if ((flags & 0xf) !== 0) return failed("server misbehaving");
  const count = response.readUInt16BE(6);
  const isReferral = (flags & (FLAGS.AA | FLAGS.RA)) === 0 && count === 0;
  if (isReferral && response.readUInt16BE(10) === 0) return failed("lame referral");
  let at = query.length - OPT_RECORD.length;
  const { code, dataBytes } = query.readUInt16BE(at - 4) === TYPES.A.code ? TYPES.A : TYPES.AAAA;
  const addresses: string[] = [];
  for (let i = 0; i < count; i++) {
    // Name, type (2 bytes), class (2), TTL (4), length of the data (2), data.
    const typeAt = endOfName(response, at);
    const dataAt = typeAt + 10;
    at = dataAt > response.length ? Infinity : dataAt + response.readUInt16BE(dataAt - 2);
    if (at > response.length) return failed("cannot unmarshal DNS message");
    if (response.readUInt16BE(typeAt) === code && at - dataAt === dataBytes) {
      addresses.push(addressText(response.subarray(dataAt, at)));
    }
  }
  return { addresses };
}

/**
 * Returns the offset after a name, which ends with an empty label or with a pointer of two bytes.
 */
function endOfName(message: Buffer, start: number): number {
  for (let at = start; ;) {
    const length = message[at] ?? 0;
    if (length === 0) return at + 1;
    if (length >= 0xc0) return at + 2;
    at += length + 1;
  }
}

function addressText(bytes: Buffer): string {
  if (bytes.length === 4) return bytes.join(".");
  const address = bytes.toString("hex").replace(/(.{4})(?!$)/g, "$1:");
  const { SocketAddress } = process.getBuiltinModule("node:net");
  return new SocketAddress({ address, family: "ipv6" }).address;
}
