/**
 * JSON files with a checksum that other programs ignore. Consul reads the same files.
 *
 * The last line has 32 bits of the SHA-256 of the text before it, as white space: a space is 0, a
 * tab is 1. It is in the same file, so both change atomically, and a program that rewrites the file
 * removes it.
 */
import { hash } from "node:crypto";

const BIT_COUNT = 32;
const LINE = /^\n[ \t]+\n$/;

function lineOf(json: Uint8Array | string): string {
  const bits = Number.parseInt(hash("sha256", json).slice(0, BIT_COUNT / 4), 16).toString(2);
  return `\n${bits.padStart(BIT_COUNT, "0").replaceAll("0", " ").replaceAll("1", "\t")}\n`;
}

/** Returns the content of a file with this JSON text. */
export function withChecksum(json: string): Uint8Array {
  return Buffer.from(json + lineOf(json));
}

/**
 * Returns the text of a file, including its checksum. A file without a checksum is accepted.
 *
 * @throws {Error} if the checksum is wrong, or the text is not UTF-8
 */
export function verifiedText(bytes: Uint8Array): string {
  const end = Math.max(0, bytes.length - BIT_COUNT - 2);
  const line = Buffer.from(bytes.subarray(end)).toString("latin1");
  if (end > 0 && LINE.test(line) && line !== lineOf(bytes.subarray(0, end))) {
    throw new Error(
      "wrong checksum (if you edited the file by hand, delete the last line, which is blank)",
    );
  }
  return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
}

/**
 * Parses a file that holds secrets. The error of `JSON.parse` would quote them in the log.
 *
 * @throws {Error} as `verifiedText`, or if the text is not JSON
 */
export function parseSecretFile(bytes: Uint8Array): unknown {
  const text = verifiedText(bytes);
  try {
    return JSON.parse(text);
  } catch {
    throw new Error("the file is not valid JSON");
  }
}
