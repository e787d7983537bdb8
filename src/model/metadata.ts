/**
 * Validates the metadata of nodes and services (Consul docs: "node_meta", "Services"). Consul's error texts say "node"
 * for services too.
 */
import { compareKeys } from "../go/index.ts";

const MAX_PAIRS = 64;
const MAX_KEY_LENGTH = 128;
const MAX_VALUE_BYTES = 512;
const RESERVED_PREFIX = "consul-";

const encoder = new TextEncoder();

/** @returns an error text for the first invalid pair by key, or undefined */
export function validateMetadata(
  meta: Readonly<Record<string, string>> | null,
  options: { readonly allowConsulPrefix: boolean },
): string | undefined {
  if (meta === null) return undefined;
  const keys = Object.keys(meta);
  if (keys.length > MAX_PAIRS) {
    return `Node metadata cannot contain more than ${MAX_PAIRS} key/value pairs`;
  }
  for (const key of keys.sort(compareKeys)) {
    const value = meta[key] ?? "";
    const error = validatePair(key, value, options.allowConsulPrefix);
    if (error !== undefined) return `Couldn't load metadata pair ('${key}', '${value}'): ${error}`;
  }
  return undefined;
}

function validatePair(key: string, value: string, allowConsulPrefix: boolean): string | undefined {
  if (key === "") return "Key cannot be blank";
  if (!/^[A-Za-z0-9_-]+$/.test(key)) return "Key contains invalid characters";
  if (key.length > MAX_KEY_LENGTH) return `Key is too long (limit: ${MAX_KEY_LENGTH} characters)`;
  if (key.startsWith(RESERVED_PREFIX) && !allowConsulPrefix) {
    return `Key prefix '${RESERVED_PREFIX}' is reserved for internal use`;
  }
  if (isLongerThan(value, MAX_VALUE_BYTES)) {
    return `Value is too long (limit: ${MAX_VALUE_BYTES} characters)`;
  }
  return undefined;
}

/** Encodes the text only if its length does not decide: a UTF-16 unit has one to three bytes. */
function isLongerThan(text: string, maxBytes: number): boolean {
  if (text.length * 3 <= maxBytes) return false;
  return text.length > maxBytes || encoder.encode(text).length > maxBytes;
}
