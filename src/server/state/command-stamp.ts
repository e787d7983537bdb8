/**
 * The stamp of a log command: when the leader proposed it, and for which caller. It follows the
 * msgpack body, where Consul stops reading. Its content never affects the state. Its presence does
 * in `catalog/prepared-query-write.ts`.
 *
 *     0      1         2              8                         24
 *     +------+---------+--------------+-------------------------+--------------------------
 *     | 0xc1 | version | milliseconds | accessor ID, or zeros   | IP address as text, or nothing
 *     +------+---------+--------------+-------------------------+--------------------------
 *
 * No msgpack value starts with 0xc1. A reader finds the stamp by the end of the body, and never
 * searches from the end of the command: those bytes can be a client's value.
 */

export interface CommandStamp {
  /** The leader's clock, in milliseconds since 1970. */
  readonly wallMs: number;
  /**
   * The accessor of the caller's token. It is "" without ACLs, for the leader's own commands, and
   * for calls that need no token, such as a login.
   */
  readonly accessorId: string;
  /**
   * The IP address of the agent that has sent the call; "" for the leader's own commands. It is
   * that of a forwarding server if that server is in another datacenter, or runs Consul.
   */
  readonly source: string;
  /**
   * Whether the token may belong to someone other than the client that caused the change. That is
   * so if an agent can have synced the change with a token that it had stored.
   */
  readonly isCallerUnknown?: boolean;
}

const MARK = 0xc1;
const VERSION = 1;
/** The character that follows the address if `isCallerUnknown` is set. */
const UNKNOWN_CALLER = ".";
const TIME_AT = 2;
const ACCESSOR_AT = 8;
const SOURCE_AT = 24;
const SOURCE_CHARS_MAX = 45;
const SOURCE = /^[\d.:a-f]*$/;
/** The end of the year 9999. RFC 3339 has no later times. */
const WALL_MS_MAX = 253_402_300_799_999;
const NO_ACCESSOR = "0".repeat(32);
const BYTES_MAX = SOURCE_AT + SOURCE_CHARS_MAX;

/**
 * The last encoded and the last decoded stamp. Successive commands often have the same author,
 * whose conversion takes most of the time.
 */
let encoded = { accessorId: "", source: "", bytes: encodeAuthor("", "") };
let decoded = encoded;

/**
 * Omits an accessor that is no UUID, and a source that is no address. The result is valid until the
 * next call.
 */
export function encodeStamp(stamp: CommandStamp): Uint8Array {
  const { wallMs, accessorId } = stamp;
  const source = markAddress(stamp.source, stamp.isCallerUnknown);
  if (accessorId !== encoded.accessorId || source !== encoded.source) {
    encoded = { accessorId, source, bytes: encodeAuthor(accessorId, source) };
  }
  encoded.bytes.writeUIntBE(Math.max(0, Math.min(Math.floor(wallMs), WALL_MS_MAX)), TIME_AT, 6);
  return encoded.bytes;
}

function encodeAuthor(accessorId: string, source: string): Buffer {
  const isValid = source.length <= SOURCE_CHARS_MAX && SOURCE.test(source);
  const address = isValid ? source : markAddress("", source.endsWith(UNKNOWN_CALLER));
  const bytes = Buffer.allocUnsafe(SOURCE_AT + address.length);
  bytes[0] = MARK;
  bytes[1] = VERSION;
  const digits = accessorId.replaceAll("-", "");
  if (digits.length !== 32 || bytes.write(digits, ACCESSOR_AT, "hex") !== 16) {
    bytes.fill(0, ACCESSOR_AT, SOURCE_AT);
  }
  bytes.write(address, SOURCE_AT, "latin1");
  return bytes;
}

/**
 * Decodes the stamp that follows the body of a command.
 *
 * @param start the end of the command's body
 * @returns undefined if the command has no stamp, or an invalid one, or one of another version
 */
export function decodeStamp(command: Uint8Array, start: number): CommandStamp | undefined {
  const length = command.length - start;
  if (length < SOURCE_AT || length > BYTES_MAX) return undefined;
  if (command[start] !== MARK || command[start + 1] !== VERSION) return undefined;
  let [wallMs, at] = [0, TIME_AT];
  for (; at < ACCESSOR_AT; at += 1) wallMs = wallMs * 256 + (command[start + at] ?? 0);
  if (wallMs > WALL_MS_MAX) return undefined;
  while (at < length && command[start + at] === decoded.bytes[at]) at += 1;
  if (at < length || length !== decoded.bytes.length) {
    const bytes = Buffer.from(command.subarray(start));
    const source = bytes.toString("latin1", SOURCE_AT);
    if (!SOURCE.test(source)) return undefined;
    decoded = {
      accessorId: accessorOf(bytes.toString("hex", ACCESSOR_AT, SOURCE_AT)),
      source,
      bytes,
    };
  }
  const { accessorId, source } = decoded;
  const address = addressOfMarked(source);
  return address === undefined
    ? { wallMs, accessorId, source }
    : { wallMs, accessorId, source: address, isCallerUnknown: true };
}

/** Appends the mark of an unknown caller. Stamps and the history store addresses in this form. */
export const markAddress = (address: string, isCallerUnknown = false): string =>
  isCallerUnknown ? address + UNKNOWN_CALLER : address;

/**
 * Returns the address in a text that `markAddress` has marked, or undefined if the text has no
 * mark.
 */
export const addressOfMarked = (text: string): string | undefined =>
  text.endsWith(UNKNOWN_CALLER) ? text.slice(0, -1) : undefined;

const accessorOf = (hex: string): string =>
  hex === NO_ACCESSOR
    ? ""
    : `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`;
