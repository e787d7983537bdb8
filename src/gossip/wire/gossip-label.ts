/**
 * Labels (memberlist 0.3 and later: label.go): the name of a cluster, sent unencrypted before each
 * packet and stream, so that messages of other clusters are rejected.
 *
 *     0         1         2
 *     +---------+---------+------------------+----------------------
 *     | u8 = 244| length  | label, 1..255    | the packet or stream
 *     +---------+---------+------------------+----------------------
 *
 * Encryption authenticates the label too: it is the additional data of an encrypted packet. For an
 * encrypted stream, the additional data is the stream's header and the label. A member without
 * support for labels treats the first byte as an unknown message type.
 */
import { malformed, TruncatedError } from "../../encoding/msgpack/index.ts";

const LABEL_BYTE = 244;
const LABEL_BYTES_MAX = 255;
const NO_LABEL = new Uint8Array(0);

/**
 * Puts a label in front of a message.
 *
 * @param label if empty, `message` is returned unchanged
 */
export function withLabel(label: Uint8Array, message: Uint8Array): Uint8Array {
  if (label.length === 0) return message;
  if (label.length > LABEL_BYTES_MAX) throw new RangeError("a label must be at most 255 bytes");
  return Buffer.concat([Uint8Array.of(LABEL_BYTE, label.length), label, message]);
}

/**
 * Reads the label at the start of a message.
 *
 * @returns the label, empty if there is none, and the offset behind it
 * @throws {RollcallError} `wire/malformed`; `TruncatedError` while the label is incomplete
 */
export function readLabel(bytes: Uint8Array): { readonly label: Uint8Array; readonly end: number } {
  if (bytes[0] !== LABEL_BYTE) return { label: NO_LABEL, end: 0 };
  const length = bytes[1];
  if (length === undefined) throw new TruncatedError(2);
  if (length === 0) throw malformed("an empty label");
  const end = 2 + length;
  if (bytes.length < end) throw new TruncatedError(end);
  return { label: bytes.subarray(2, end), end };
}

/**
 * Removes the label, which must be `expected`. If `expected` is empty, `bytes` is returned as it
 * is.
 */
export function removeLabel(bytes: Uint8Array, expected: Uint8Array): Uint8Array {
  if (expected.length === 0) return bytes;
  const { label, end } = readLabel(bytes);
  if (Buffer.compare(label, expected) !== 0) throw malformed("wrong or missing label");
  return bytes.subarray(end);
}
