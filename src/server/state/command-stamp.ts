/**
 * The stamp of a log command: when the leader proposed it, and for which caller. It follows the msgpack body, where Consul and
 * Rollcall 1.0.0 stop reading. It never affects the state.
 *
 *     0      1         2              8                         24
 *     +------+---------+--------------+-------------------------+--------------------------
 *     | 0xc1 | version | milliseconds | accessor ID, or zeros   | IP address as text, or nothing
 *     +------+---------+--------------+-------------------------+--------------------------
 *
 * No msgpack value starts with 0xc1. A reader finds the stamp by the end of the body, and never searches from the end of
 * the command: those bytes can be a client's value.
 */

export interface CommandStamp {
  /** The leader's clock, in milliseconds since 1970. */
  readonly wallMs: number;
  /** "" without ACLs, for the leader's own commands, and for calls that need no token, such as a login. */
  readonly accessorId: string;
  /**
   * The IP address of the agent that has sent the call; "" for the leader's own commands. It is that of a forwarding server if
   * that server is in another datacenter, or runs Consul or Rollcall 1.0.0.
   */
  readonly source: string;
}

const MARK = 0xc1;
const VERSION = 1;
const TIME_AT = 2;
const ACCESSOR_AT = 8;
const SOURCE_AT = 24;
const SOURCE_CHARS_MAX = 45;
const SOURCE = /^[\d.:a-f]*$/;
/** The end of the year 9999. RFC 3339 has no later times. */
const WALL_MS_MAX = 253_402_300_799_999;
const NO_ACCESSOR = "0".repeat(32);

const scratch = Buffer.alloc(SOURCE_AT + SOURCE_CHARS_MAX);

/** Omits an accessor that is no UUID, and a source that is no address. The result is valid until the next use of this file. */
export function encodeStamp({ wallMs, accessorId, source }: CommandStamp): Uint8Array {
  scratch[0] = MARK;
  scratch[1] = VERSION;
  scratch.writeUIntBE(Math.max(0, Math.min(Math.floor(wallMs), WALL_MS_MAX)), TIME_AT, 6);
  const digits = accessorId.replaceAll("-", "");
  if (digits.length !== 32 || scratch.write(digits, ACCESSOR_AT, "hex") !== 16)
    scratch.fill(0, ACCESSOR_AT, SOURCE_AT);
  const isAddress = source.length <= SOURCE_CHARS_MAX && SOURCE.test(source);
  const length = SOURCE_AT + (isAddress ? scratch.write(source, SOURCE_AT, "latin1") : 0);
  return new Uint8Array(scratch.buffer, scratch.byteOffset, length);
}

/**
 * @param start the end of the command's body
 * @returns undefined if the command has no stamp, or an invalid one, or one of another version
 */
export function decodeStamp(command: Uint8Array, start: number): CommandStamp | undefined {
  const length = command.length - start;
  if (length < SOURCE_AT || length > scratch.length) return undefined;
  if (command[start] !== MARK || command[start + 1] !== VERSION) return undefined;
  scratch.set(command.subarray(start));
  const wallMs = scratch.readUIntBE(TIME_AT, 6);
  const source = scratch.toString("latin1", SOURCE_AT, length);
  if (wallMs > WALL_MS_MAX || !SOURCE.test(source)) return undefined;
  return {
    wallMs,
    accessorId: accessorOf(scratch.toString("hex", ACCESSOR_AT, SOURCE_AT)),
    source,
  };
}

const accessorOf = (hex: string): string =>
  hex === NO_ACCESSOR
    ? ""
    : `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`;
