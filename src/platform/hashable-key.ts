/**
 * Keys for a Map or Set that contain texts of clients. V8 hashes only the length of a text with
 * more than 16,383 characters.
 */
import { createHash } from "node:crypto";

const PLAIN_MAX_CHARS = 4096;

/**
 * Returns a short key itself, and the hash of a long one.
 *
 * @param key must not consist of hex digits only
 */
export const hashableKeyOf = (key: string): string =>
  key.length <= PLAIN_MAX_CHARS ? key : createHash("sha256").update(key, "utf16le").digest("hex");
