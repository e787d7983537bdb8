/**
 * Keys of the state store's tables. The parts of a composite key are joined with NUL, which sorts before every other
 * character: the instances of "web" come before those of "web2". Names and IDs of the catalog ignore case.
 */
import { blake2b256, cacheRecentTexts } from "../../model/index.ts";

/** Escapes NUL: otherwise the instances of "web\0x" would sort among those of "web". */
export function escapeKeyPart(text: string): string {
  if (!text.includes("\0") && !text.includes("\x01")) return text;
  return escapeControls(text);
}
const escapeControls = cacheRecentTexts((text) =>
  text.replaceAll("\x01", "\x01\x02").replaceAll("\0", "\x01\x01"),
);

export function joinKey(first: string, second: string, third?: string): string {
  const two = `${escapeKeyPart(first)}\0${escapeKeyPart(second)}`;
  return third === undefined ? two : `${two}\0${escapeKeyPart(third)}`;
}

const SHORT_KEY_MAX_CHARS = 256;

/** Replaces a long composite key by its hash, for indexes that repeat it thousands of times. A hash has no NUL, so it equals no other key. */
export const shortenKey = (key: string): string =>
  key.length <= SHORT_KEY_MAX_CHARS
    ? key
    : Buffer.from(blake2b256(Buffer.from(key, "utf16le"))).toString("base64");

export { commonLengthOf, foldCase, startsWith } from "../../model/index.ts";
