/**
 * Domain names in wire format (RFC 1035 §3.1, §4.1.4): labels with a length byte each, and an empty
 * last label.
 *
 * This module represents names in uncompressed wire format and keeps their case; comparisons ignore
 * it.
 */
import { RollcallError } from "../errors/index.ts";

/**
 * A domain name in wire format: uncompressed, and with the final zero byte. It has at most 255
 * bytes, with labels of at most 63 (RFC 1035 §2.3.4).
 */
export type Name = Uint8Array;

export const NAME_MAX_BYTES = 255;
const LABEL_MAX_BYTES = 63;
const POINTER_BITS = 0xc0;
/**
 * The largest number of compression pointers in one name, which has at most 127 labels. Without a
 * limit, a chain could have 8,000, for each name of a message.
 */
const POINTERS_MAX = 127;
/** The name that `readName` is decoding, or that `encodeName` is encoding. */
const labelBytes = new Uint8Array(NAME_MAX_BYTES);
const DOT = 0x2e;
const encoder = new TextEncoder();

export interface ReadName {
  readonly name: Name;
  /** The offset of the first byte after the name. */
  readonly next: number;
}

/**
 * Decodes a name with compression pointers. Each pointer must point before the start of the current
 * labels, which prevents loops.
 *
 * @throws {RollcallError} `wire/malformed`
 */
export function readName(message: Uint8Array, offset: number): ReadName {
  let length = 0;
  let pointerCount = 0;
  let at = offset;
  let labelsStart = offset;
  let next: number | undefined;
  for (;;) {
    const size = message[at];
    if (size === undefined) throw malformed("name runs past the end of the message");
    if ((size & POINTER_BITS) === POINTER_BITS) {
      const low = message[at + 1];
      if (low === undefined) throw malformed("pointer runs past the end of the message");
      const to = ((size & ~POINTER_BITS) << 8) | low;
      next ??= at + 2;
      if (to >= labelsStart) throw malformed("pointer does not lead backwards");
      if (++pointerCount > POINTERS_MAX) throw malformed("too many compression pointers");
      at = to;
      labelsStart = to;
      continue;
    }
    if (size > LABEL_MAX_BYTES) throw malformed("unknown kind of label");
    if (at + 1 + size > message.length) throw malformed("label runs past the end of the message");
    if (length + 1 + size > NAME_MAX_BYTES) throw malformed("name is longer than 255 bytes");
    for (const end = at + 1 + size; at < end; at++) labelBytes[length++] = message[at] ?? 0;
    if (size === 0) return { name: labelBytes.slice(0, length), next: next ?? at };
  }
}

/**
 * Encodes a dotted name, with or without a final dot.
 *
 * @returns undefined if a label is empty or too long, or the name exceeds 255 bytes
 */
export function encodeName(text: string): Name | undefined {
  if (text === "" || text === ".") return Uint8Array.of(0);
  if (text.length > NAME_MAX_BYTES) return undefined;
  // Each dot becomes the length of the label after it. The last one becomes the empty label.
  const dotted = text.endsWith(".") ? `.${text}` : `.${text}.`;
  const { read, written } = encoder.encodeInto(dotted, labelBytes);
  if (read < dotted.length) return undefined;
  for (let at = 0; at < written - 1;) {
    const size = labelBytes.indexOf(DOT, at + 1) - at - 1;
    if (size === 0 || size > LABEL_MAX_BYTES) return undefined;
    labelBytes[at] = size;
    at += 1 + size;
  }
  labelBytes[written - 1] = 0;
  return labelBytes.slice(0, written);
}

/**
 * Returns the labels in lower case. Escapes dots, backslashes and bytes outside printable ASCII
 * (RFC 1035 §5.1).
 */
export function labelsOf(name: Name): string[] {
  const labels: string[] = [];
  for (let at = 0; ;) {
    const size = name[at] ?? 0;
    if (size === 0) return labels;
    let label = "";
    for (let i = at + 1; i <= at + size; i++) label += escapeCharacter(name[i] ?? 0);
    labels.push(label);
    at += 1 + size;
  }
}

function escapeCharacter(byte: number): string {
  if (byte === 0x2e || byte === 0x5c) return `\\${String.fromCharCode(byte)}`;
  if (byte < 0x21 || byte > 0x7e) return `\\${String(byte).padStart(3, "0")}`;
  return String.fromCharCode(lowerCase(byte));
}

/** Returns the dotted name in lower case, for map keys and logs. */
export function textOf(name: Name): string {
  return `${labelsOf(name).join(".")}.`;
}

export function sameName(a: Name, b: Name): boolean {
  return a.length === b.length && endsWithBytes(a, b, 0);
}

/** Returns whether `name` is the zone's apex or a subdomain. */
export function isWithin(name: Name, zone: Name): boolean {
  for (let at = 0; at < name.length; at += 1 + (name[at] ?? 0)) {
    if (name.length - at === zone.length) return endsWithBytes(name, zone, at);
    if (name[at] === 0) break;
  }
  return false;
}

export interface SharedSuffix {
  /** Length of the part before the suffix. */
  readonly prefixBytes: number;
  /** Offset of the suffix in the other name. */
  readonly at: number;
}

/** Returns the longest common suffix of at least one label. */
export function findSharedSuffix(name: Name, other: Name): SharedSuffix | undefined {
  for (
    let prefixBytes = 0;
    (name[prefixBytes] ?? 0) !== 0;
    prefixBytes += 1 + (name[prefixBytes] ?? 0)
  ) {
    const at = other.length - (name.length - prefixBytes);
    if (at >= 0 && isLabelStart(other, at) && endsWithBytes(name, other, prefixBytes, at)) {
      return { prefixBytes, at };
    }
  }
  return undefined;
}

function isLabelStart(name: Name, offset: number): boolean {
  let at = 0;
  while (at < offset) at += 1 + (name[at] ?? 0);
  return at === offset;
}

/**
 * Reports whether two names are equal from these offsets on, ignoring case. That does not affect
 * the length bytes of labels, because they are smaller than any letter.
 */
function endsWithBytes(name: Name, other: Name, from: number, otherFrom = 0): boolean {
  for (let i = 0; otherFrom + i < other.length; i++) {
    if (lowerCase(name[from + i] ?? 0) !== lowerCase(other[otherFrom + i] ?? 0)) return false;
  }
  return true;
}

function lowerCase(byte: number): number {
  return byte >= 0x41 && byte <= 0x5a ? byte + 0x20 : byte;
}

export function malformed(detail: string): RollcallError {
  return new RollcallError("wire/malformed", `dns: ${detail}`);
}
