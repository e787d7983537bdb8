/** UUIDs, and Consul's error texts for invalid ones. */

/** Creates a version 4 UUID from 16 random bytes (RFC 9562 §5.4). */
export function createUuid(random: Uint8Array): string {
  const hex = Array.from(random.subarray(0, 16), (byte, i) => {
    const value = i === 6 ? (byte & 0x0f) | 0x40 : i === 8 ? (byte & 0x3f) | 0x80 : byte;
    return value.toString(16).padStart(2, "0");
  }).join("");
  return [
    hex.slice(0, 8),
    hex.slice(8, 12),
    hex.slice(12, 16),
    hex.slice(16, 20),
    hex.slice(20, 32),
  ].join("-");
}

const UUID = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/i;

/**
 * Checks the format of a UUID.
 *
 * @returns Consul's error text for a node ID, or undefined if it is valid
 */
export function validateUuid(text: string): string | undefined {
  if (text.length !== 36) return "uuid string is wrong length";
  return UUID.test(text) ? undefined : "uuid is improperly formatted";
}

/**
 * Checks the format of a UUID by which a record is looked up.
 *
 * @returns Consul's error text for an ID in a lookup, or undefined if it is valid
 */
export function validateUuidPrefix(text: string): string | undefined {
  if (text.length !== 36) return "index error: UUID must be 36 characters";
  const hyphens = text.split("-").length - 1;
  if (hyphens > 4) return `index error: UUID should have maximum of 4 "-"; got ${hyphens}`;
  const hex = text.replaceAll("-", "");
  if (hex.length % 2 !== 0) return "index error: UUID (without hyphens) must be even length";
  return /^[0-9a-f]*$/i.test(hex) ? undefined : "index error: Invalid UUID";
}

/**
 * Replaces each UUID in a text for the log, which `agent:read` can follow. Session and prepared
 * query IDs are secrets: a query's ID is enough to run it with its stored token. The accessor ID
 * in a denial stays, because it is no secret and identifies the caller.
 */
export const hideUuids = (text: string): string =>
  text.replaceAll(/(?<!AccessorID ')[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/gi, "<hidden>");
