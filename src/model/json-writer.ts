/**
 * Writes the parts of a JSON text as UTF-8, into a reusable buffer. V8 needs more time to join the same parts as strings and to convert
 * the result, and keeps all of them until then.
 */
import { BASE64_ALPHABET, encodeBase64 } from "./base64.ts";
import { encodeString, isPlainAscii } from "./json-string.ts";

const INITIAL_BYTES = 1024;
/** A larger buffer is released after the text that needed it. */
const REUSED_MAX_BYTES = 2 * 1024 * 1024;
/** Node encodes longer texts and values faster than a loop does. */
const LOOP_MAX_CHARS = 128;
const LOOP_MAX_BYTES = 768;
const QUOTE = 0x22;
const DIGIT_ZERO = 0x30;
const PADDING = 0x3d;

const IS_PLAIN = Uint8Array.from({ length: 0x80 }, (_, code) => Number(isPlainAscii(code)));
/** The two characters for each value of twelve bits. Filled at the first use. */
const BASE64_PAIRS = new Uint16Array(4096);

/** A constant part of a text, in words of four bytes. */
export interface Literal {
  readonly words: Int32Array;
  readonly lengthBytes: number;
}

export function literal(text: string): Literal {
  const lengthBytes = Buffer.byteLength(text);
  const words = new Int32Array(Math.ceil(lengthBytes / 4));
  // All supported processors are little-endian.
  Buffer.from(words.buffer).write(text);
  return { words, lengthBytes };
}

export class JsonWriter {
  #buffer = Buffer.allocUnsafeSlow(INITIAL_BYTES);
  #view = new DataView(this.#buffer.buffer);
  /** A smaller value removes the last bytes. */
  lengthBytes = 0;

  /** Returns the written text, and starts a new one. */
  takeText(): string {
    const text = this.#buffer.toString("utf8", 0, this.lengthBytes);
    this.clear();
    return text;
  }

  /** Returns a copy of the written bytes, and starts a new text. */
  takeBytes(): Buffer {
    const bytes = Buffer.allocUnsafe(this.lengthBytes);
    this.#buffer.copy(bytes, 0, 0, this.lengthBytes);
    this.clear();
    return bytes;
  }

  clear(): void {
    this.lengthBytes = 0;
    if (this.#buffer.length > REUSED_MAX_BYTES) this.#resize(INITIAL_BYTES);
  }

  literal({ words, lengthBytes }: Literal): void {
    const start = this.#reserve(4 * words.length);
    const view = this.#view;
    for (let i = 0; i < words.length; i++) view.setInt32(start + 4 * i, words[i] ?? 0, true);
    this.lengthBytes = start + lengthBytes;
  }

  /** Writes characters without escapes. */
  raw(text: string): void {
    const start = this.#reserve(Buffer.byteLength(text));
    this.lengthBytes = start + this.#buffer.write(text, start);
  }

  text(value: string): void {
    if (value.length > LOOP_MAX_CHARS) return this.raw(encodeString(value));
    let at = this.#reserve(value.length + 2);
    const buffer = this.#buffer;
    buffer[at++] = QUOTE;
    for (let i = 0; i < value.length; i++) {
      const code = value.charCodeAt(i);
      if (code >= 0x80 || IS_PLAIN[code] === 0) return this.raw(encodeString(value));
      buffer[at++] = code;
    }
    buffer[at] = QUOTE;
    this.lengthBytes = at + 1;
  }

  /** Except for -0, JavaScript formats numbers like Go. */
  number(value: number): void {
    if (value !== (value & 0x7fff_ffff)) return this.raw(String(value));
    if (Object.is(value, -0)) return this.raw("-0");
    let digitCount = 1;
    for (let next = 10; next <= value; next *= 10) digitCount += 1;
    const start = this.#reserve(digitCount);
    for (let at = start + digitCount - 1, rest = value | 0; at >= start; at--) {
      this.#buffer[at] = DIGIT_ZERO + (rest % 10);
      rest = (rest / 10) | 0;
    }
    this.lengthBytes = start + digitCount;
  }

  /** Writes bytes as a string in Base64. */
  base64(bytes: Uint8Array): void {
    const { length } = bytes;
    let at = this.#reserve(4 * Math.ceil(length / 3) + 2);
    const buffer = this.#buffer;
    buffer[at++] = QUOTE;
    if (length > LOOP_MAX_BYTES) at += buffer.write(encodeBase64(bytes), at, "latin1");
    else at = writeBase64(bytes, this.#view, at);
    buffer[at] = QUOTE;
    this.lengthBytes = at + 1;
  }

  /** @returns the end of the written bytes */
  #reserve(moreBytes: number): number {
    const neededBytes = this.lengthBytes + moreBytes;
    if (neededBytes > this.#buffer.length) {
      this.#resize(Math.max(neededBytes + INITIAL_BYTES, 2 * this.#buffer.length));
    }
    return this.lengthBytes;
  }

  #resize(sizeBytes: number): void {
    const buffer = Buffer.allocUnsafeSlow(sizeBytes);
    this.#buffer.copy(buffer, 0, 0, this.lengthBytes);
    this.#buffer = buffer;
    this.#view = new DataView(buffer.buffer);
  }
}

/** @returns the end of the written characters */
function writeBase64(bytes: Uint8Array, into: DataView, start: number): number {
  const pairs = BASE64_PAIRS;
  for (let bits = pairs[0] === 0 ? 4095 : -1; bits >= 0; bits--) {
    pairs[bits] =
      (BASE64_ALPHABET.charCodeAt(bits >> 6) << 8) | BASE64_ALPHABET.charCodeAt(bits & 0x3f);
  }
  const { length } = bytes;
  let to = start;
  for (let at = 0; at < length; at += 3, to += 4) {
    const second = at + 1 < length ? (bytes[at + 1] ?? 0) : 0;
    const third = at + 2 < length ? (bytes[at + 2] ?? 0) : 0;
    const high = pairs[((bytes[at] ?? 0) << 4) | (second >> 4)] ?? 0;
    into.setInt32(to, (high << 16) | (pairs[((second & 0x0f) << 8) | third] ?? 0));
  }
  if (length % 3 === 1) into.setUint8(to - 2, PADDING);
  if (length % 3 !== 0) into.setUint8(to - 1, PADDING);
  return to;
}
