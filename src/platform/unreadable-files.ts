/**
 * Handles files that cannot be read. A bad sector returns the error EIO instead of wrong bytes, and
 * for a file that can be replaced, both are the same damage.
 */
import { errnoOf } from "./go-errors.ts";
import type { Disk } from "./platform.ts";

/**
 * Whether a read has failed with EIO. Other errors, such as a missing permission or a hung disk,
 * say nothing about the content.
 */
export function isUnreadable(error: unknown): boolean {
  return error instanceof Error && errnoOf(error.cause) === "EIO";
}

/** Whether a read has failed because the file is larger than its `maxBytes`. */
export function isTooLarge(error: unknown): boolean {
  return error instanceof Error && errnoOf(error.cause) === "EFBIG";
}

/**
 * Reads a file that has another copy, or is only a hint. An unreadable file is returned as empty,
 * so that it fails its checksum.
 *
 * @returns undefined if the file does not exist
 * @throws {RollcallError} `disk/failed` for other errors
 */
export async function readReplaceable(disk: Disk, path: string): Promise<Uint8Array | undefined> {
  try {
    return await disk.read(path);
  } catch (error) {
    if (isUnreadable(error)) return new Uint8Array(0);
    throw error;
  }
}
