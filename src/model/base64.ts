/**
 * Standard Base64 (RFC 4648 §4), decoded like in Go: line breaks are skipped, padding is required, trailing bits are
 * ignored, and errors have Go's offsets. Buffer decodes texts for which it gives the same result.
 */
import { RollcallError } from "../errors/index.ts";
import { ByteArena } from "../msgpack/index.ts";

const ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
const PADDING = 0x3d;
const INVALID = 0xff;
const DECODE = new Uint8Array(256).fill(INVALID);
for (let sextet = 0; sextet < ALPHABET.length; sextet++)
  DECODE[ALPHABET.charCodeAt(sextet)] = sextet;

/** Copying a short value takes less time than creating a Buffer for its memory. */
const scratch = Buffer.alloc(1024);

export function encodeBase64(bytes: Uint8Array): string {
  if (bytes.length <= scratch.length) {
    scratch.set(bytes);
    return scratch.toString("base64", 0, bytes.length);
  }
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64");
}

/** Not Buffer's pool: decoded values may be stored, and would keep the whole pool alive. */
const memory = new ByteArena();
const WIDE = /[\u0100-\uffff]/;

/** @returns undefined for a text that has line breaks or may be invalid; `decodeBase64` decodes those */
export function tryDecodeBase64(text: string): Uint8Array | undefined {
  if (text.length % 4 !== 0) return undefined;
  const padding = text.endsWith("==") ? 2 : text.endsWith("=") ? 1 : 0;
  const bytes = memory.allocate((text.length / 4) * 3 - padding);
  const written = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).write(text, "base64");
  // Buffer skips invalid characters, so it writes fewer bytes. It accepts the URL alphabet, and truncates wide characters.
  const isPlain = written === bytes.length && !text.includes("-") && !text.includes("_");
  return isPlain && !WIDE.test(text) ? bytes : undefined;
}

/** @throws {RollcallError} `request/bad`: `illegal base64 data at input byte 4` */
export function decodeBase64(text: string): Uint8Array {
  const plain = tryDecodeBase64(text);
  if (plain !== undefined) return plain;
  const compact = text.includes("\n") || text.includes("\r") ? text.replace(/[\r\n]/g, "") : text;
  const padding = compact.endsWith("==") ? 2 : compact.endsWith("=") ? 1 : 0;
  const sextets = compact.length - padding;
  if (compact.length % 4 !== 0) throw illegal(text);
  const out = new Uint8Array((compact.length / 4) * 3 - padding);
  let bits = 0;
  let at = 0;
  for (let i = 0; i < sextets; i++) {
    const code = compact.charCodeAt(i);
    const sextet = code < 256 ? byte(DECODE, code) : INVALID;
    if (sextet === INVALID) throw illegal(text);
    bits = (bits << 6) | sextet;
    switch (i & 3) {
      case 1:
        out[at++] = bits >> 4;
        break;
      case 2:
        if (at < out.length) out[at++] = bits >> 2;
        break;
      case 3:
        out[at++] = bits;
        bits = 0;
        break;
      default:
    }
  }
  return out;
}

function byte(bytes: Uint8Array, index: number): number {
  return bytes[index] ?? 0;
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
