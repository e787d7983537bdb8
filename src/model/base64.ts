/**
 * Standard Base64 (RFC 4648 §4), decoded like in Go: line breaks are skipped, padding is required, trailing bits are
 * ignored, and errors have Go's offsets.
 */
import { RollcallError } from "../errors/index.ts";
import { ByteArena } from "../msgpack/index.ts";

export const BASE64_ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
const PADDING = 0x3d;
const INVALID = 0xff;
const DECODE = new Uint8Array(256).fill(INVALID);
for (let sextet = 0; sextet < BASE64_ALPHABET.length; sextet++)
  DECODE[BASE64_ALPHABET.charCodeAt(sextet)] = sextet;

export function encodeBase64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64");
}

/** Not Buffer's pool: decoded values may be stored, and would keep the whole pool alive. */
const memory = new ByteArena();

/**
 * Decodes the characters from `start` to `end`.
 * @returns undefined if they are invalid, or contain a line break
 */
export function tryDecodeBase64(
  text: Uint8Array,
  start = 0,
  end = text.length,
): Uint8Array | undefined {
  if ((end - start) % 4 !== 0) return undefined;
  const padding =
    end === start || text[end - 1] !== PADDING ? 0 : text[end - 2] === PADDING ? 2 : 1;
  const bytes = memory.allocate(((end - start) / 4) * 3 - padding);
  let sextets = 0;
  let to = 0;
  let at = start;
  for (const wholeEnd = padding === 0 ? end : end - 4; at < wholeEnd; at += 4, to += 3) {
    const a = sextetAt(text, at);
    const b = sextetAt(text, at + 1);
    const c = sextetAt(text, at + 2);
    const d = sextetAt(text, at + 3);
    sextets |= a | b | c | d;
    bytes[to] = (a << 2) | (b >> 4);
    bytes[to + 1] = (b << 4) | (c >> 2);
    bytes[to + 2] = (c << 6) | d;
  }
  // Each character of the last group but the first completes a byte.
  for (let shift = 2; to < bytes.length; at++, to++, shift += 2) {
    sextets |= sextetAt(text, at) | sextetAt(text, at + 1);
    bytes[to] = (sextetAt(text, at) << shift) | (sextetAt(text, at + 1) >> (6 - shift));
  }
  return sextets === INVALID ? undefined : bytes;
}

const sextetAt = (text: Uint8Array, at: number): number => DECODE[text[at] ?? 0] ?? INVALID;

/** @throws {RollcallError} `request/bad`: `illegal base64 data at input byte 4` */
export function decodeBase64(text: string): Uint8Array {
  const compact = text.includes("\n") || text.includes("\r") ? text.replace(/[\r\n]/g, "") : text;
  const bytes = tryDecodeBase64(Buffer.from(compact));
  if (bytes === undefined) throw illegal(text);
  return bytes;
}

function illegal(text: string): RollcallError {
  return new RollcallError("request/bad", `illegal base64 data at input byte ${errorOffset(text)}`);
}

/** Returns the offset at which Go's decoder rejects an invalid text. */
function errorOffset(text: string): number {
  const isBreak = (index: number): boolean => text[index] === "\n" || text[index] === "\r";
  const pastBreaks = (index: number): number => {
    let at = index;
    while (isBreak(at)) at++;
    return at;
  };
  let inQuantum = 0;
  for (let i = 0; i < text.length; i++) {
    if (isBreak(i)) continue;
    const code = text.charCodeAt(i);
    if (code === PADDING) {
      if (inQuantum < 2) return i;
      let after = i + 1;
      if (inQuantum === 2) {
        after = pastBreaks(after);
        if (after >= text.length) return text.length;
        if (text.charCodeAt(after) !== PADDING) return after - 1;
        after++;
      }
      return pastBreaks(after);
    }
    if (code > 255 || DECODE[code] === INVALID) return i;
    inQuantum = (inQuantum + 1) % 4;
  }
  return text.length - inQuantum;
}
