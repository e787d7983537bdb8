/**
 * Reads the files that users supply, as opposed to those that Rollcall stores for itself. Each has
 * a size limit, and all text is decoded in the same way.
 */
import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";
import { invalidConfig, RollcallError } from "../errors/index.ts";
import { isTooLarge, type Disk, type Host } from "../platform/index.ts";
import { TOOL_LIMITS } from "./limits.ts";

const MIB = 1024 * 1024;

interface TextOptions {
  /** The default is the limit `file_size`. */
  readonly maxBytes?: number;
  /**
   * Whether invalid bytes become U+FFFD. Only for formats such as PEM, whose content is ASCII and
   * whose comments can be in any code page, and for files that are about to be replaced.
   */
  readonly toleratesInvalidBytes?: boolean;
}

/** The options for certificates and keys. Bundles often have Latin-1 text between their blocks. */
export const PEM_TEXT: TextOptions = { toleratesInvalidBytes: true };

/** Returns the limit `archive_size`. */
export const archiveMaxBytes = ({ memoryLimitBytes }: Host): number =>
  Math.floor((memoryLimitBytes * TOOL_LIMITS.archive_size.value) / 100);

/**
 * Reads a file, a pipe or a device byte for byte.
 *
 * @returns undefined if it is missing
 * @throws {RollcallError} `config/invalid` if it is too large, `disk/failed`
 */
export async function readOptionalBytes(
  disk: Disk,
  path: string,
  maxBytes: number = TOOL_LIMITS.file_size.value,
): Promise<Uint8Array | undefined> {
  try {
    return await disk.read(path, maxBytes);
  } catch (error) {
    throw isTooLarge(error) ? inputTooLarge(path, maxBytes) : error;
  }
}

/** Like `readOptionalBytes`, but throws Go's error for a missing file. */
export async function readUserBytes(
  disk: Disk,
  path: string,
  maxBytes?: number,
): Promise<Uint8Array> {
  const bytes = await readOptionalBytes(disk, path, maxBytes);
  if (bytes !== undefined) return bytes;
  throw new RollcallError("disk/failed", `open ${path}: no such file or directory`);
}

/**
 * Reads a text file.
 *
 * @throws {RollcallError} `config/invalid` if it is too large or not valid text, `disk/failed`
 */
export async function readUserText(
  disk: Disk,
  path: string,
  options: TextOptions = {},
): Promise<string> {
  return decodeUserText(await readUserBytes(disk, path, options.maxBytes), path, options);
}

/** Like `readUserText`, but returns undefined for a missing file. */
export async function readOptionalText(
  disk: Disk,
  path: string,
  options: TextOptions = {},
): Promise<string | undefined> {
  const bytes = await readOptionalBytes(disk, path, options.maxBytes);
  return bytes && decodeUserText(bytes, path, options);
}

/**
 * Decodes UTF-8, or UTF-16 with a byte order mark. The mark is not part of the result.
 *
 * @param name the path, or "standard input"
 * @throws {RollcallError} `config/invalid` with the line of the first invalid byte
 */
export function decodeUserText(
  bytes: Uint8Array,
  name: string,
  { toleratesInvalidBytes = false }: TextOptions = {},
): string {
  const encoding = getBOMEncoding(bytes) ?? "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: !toleratesInvalidBytes }).decode(bytes);
  } catch {
    const [valid = ""] = new TextDecoder(encoding).decode(bytes).split("\ufffd", 1);
    const place = `${name}, line ${valid.split("\n").length}`;
    throw invalidConfig(`${place}: not valid ${encoding.toUpperCase()}. Save the file as UTF-8`);
  }
}

/** @param name the path, or "standard input" */
export const inputTooLarge = (name: string, maxBytes: number): RollcallError =>
  invalidConfig(`${name} is larger than the limit of ${Math.floor(maxBytes / MIB)} MiB`);
