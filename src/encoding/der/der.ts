/**
 * DER (X.690 §10), as far as certificates, their requests and private keys need it: encodes values,
 * and reads them with checked lengths.
 *
 *     +-----+--------+---------+
 *     | tag | length | content |   length: 1 byte below 128, else 0x80 + the number of bytes that follow
 *     +-----+--------+---------+
 */
import { RollcallError } from "../../errors/index.ts";

export const TAG = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  objectId: 0x06,
  utf8String: 0x0c,
  printableString: 0x13,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  /** The context-specific tag [0], which has other values as its content. */
  attributes: 0xa0,
} as const;

export interface DerValue {
  readonly tag: number;
  readonly content: Uint8Array;
  /** The value with its tag and length. */
  readonly encoded: Uint8Array;
}

export function der(tag: number, ...parts: readonly Uint8Array[]): Uint8Array {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const digits: number[] = [];
  for (let rest = length; rest > 0; rest >>>= 8) digits.unshift(rest & 0xff);
  const head = length < 0x80 ? [tag, length] : [tag, 0x80 + digits.length, ...digits];
  return Buffer.concat([Buffer.from(head), ...parts]);
}

/** Encodes an object identifier, such as "2.5.4.3" (X.690 §8.19). */
export function objectId(text: string): Uint8Array {
  const [first = 0, second = 0, ...others] = text.split(".").map(Number);
  const bytes = [40 * first + second, ...others].flatMap((arc) => {
    const digits = [arc & 0x7f];
    for (let rest = arc >>> 7; rest > 0; rest >>>= 7) digits.unshift(0x80 | (rest & 0x7f));
    return digits;
  });
  return der(TAG.objectId, Buffer.from(bytes));
}

/**
 * Reads values that follow each other.
 *
 * @throws {RollcallError} `wire/malformed` if their lengths do not add up to those of `bytes`
 */
export function readDer(bytes: Uint8Array): DerValue[] {
  const values: DerValue[] = [];
  let offset = 0;
  while (offset < bytes.length) {
    const value = readValue(bytes.subarray(offset));
    values.push(value);
    offset += value.encoded.length;
  }
  return values;
}

/**
 * Reads the values in a value with this tag.
 *
 * @throws {RollcallError} `wire/malformed` for any other value
 */
export function contentOf(value: DerValue | undefined, tag: number): DerValue[] {
  return readDer(bytesOf(value, tag));
}

/**
 * Returns the content of a value with this tag.
 *
 * @throws {RollcallError} `wire/malformed` for any other value
 */
export function bytesOf(value: DerValue | undefined, tag: number): Uint8Array {
  if (value?.tag !== tag) throw malformed();
  return value.content;
}

function readValue(bytes: Uint8Array): DerValue {
  const [tag = 0, first = 0x80] = bytes;
  // Tags above 30 and values of unknown length do not occur.
  if ((tag & 0x1f) === 0x1f || first === 0x80 || first > 0x83) throw malformed();
  const lengthBytes = first < 0x80 ? 0 : first - 0x80;
  const start = 2 + lengthBytes;
  if (bytes.length < start) throw malformed();
  let length = first;
  if (lengthBytes > 0) length = bytes.subarray(2, start).reduce((sum, byte) => sum * 256 + byte, 0);
  if (bytes.length < start + length) throw malformed();
  const encoded = bytes.subarray(0, start + length);
  return { tag, content: encoded.subarray(start), encoded };
}

const malformed = (): RollcallError =>
  new RollcallError("wire/malformed", "asn1: structure error: not a certificate request");
