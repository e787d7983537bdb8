/**
 * Validates the metadata of nodes and services (Consul docs: "node_meta", "Services"). Consul's
 * error texts say "node" for services too.
 */
import { compareKeys } from "../../encoding/go/index.ts";
import type { NodeService } from "./catalog.ts";

/**
 * The largest number of pairs in metadata. Consul has the same limits for the metadata of config
 * entries and intentions.
 */
export const META_PAIRS_MAX = 64;
export const META_KEY_MAX_CHARS = 128;
export const META_VALUE_MAX_BYTES = 512;
const RESERVED_PREFIX = "consul-";

const encoder = new TextEncoder();

/**
 * Checks the keys and values of the metadata of a node or service.
 *
 * @returns an error text for the first invalid pair by key, or undefined
 */
export function validateMetadata(
  meta: Readonly<Record<string, string>> | null,
  options: { readonly allowConsulPrefix: boolean },
): string | undefined {
  if (meta === null) return undefined;
  const keys = Object.keys(meta);
  if (keys.length > META_PAIRS_MAX) {
    return `Node metadata cannot contain more than ${META_PAIRS_MAX} key/value pairs`;
  }
  for (const key of keys.sort(compareKeys)) {
    const value = meta[key] ?? "";
    const error = validatePair(key, value, options.allowConsulPrefix);
    if (error !== undefined) return `Couldn't load metadata pair ('${key}', '${value}'): ${error}`;
  }
  return undefined;
}

/**
 * Returns the error in the metadata of a service, or undefined. The rules are those of
 * `validateMetadata`, but a mesh gateway may have one reserved key.
 */
export function validateServiceMeta({
  Kind,
  Meta,
}: Pick<NodeService, "Kind" | "Meta">): string | undefined {
  const reservedKeys = Object.keys(Meta ?? {}).filter((key) => key.startsWith(RESERVED_PREFIX));
  const allowConsulPrefix =
    Kind === "mesh-gateway" && reservedKeys.every((key) => key === WAN_FEDERATION_KEY);
  return validateMetadata(Meta, { allowConsulPrefix });
}

function validatePair(key: string, value: string, allowConsulPrefix: boolean): string | undefined {
  if (key === "") return "Key cannot be blank";
  if (!/^[A-Za-z0-9_-]+$/.test(key)) return "Key contains invalid characters";
  if (key.length > META_KEY_MAX_CHARS) {
    return `Key is too long (limit: ${META_KEY_MAX_CHARS} characters)`;
  }
  if (key.startsWith(RESERVED_PREFIX) && !allowConsulPrefix) {
    return `Key prefix '${RESERVED_PREFIX}' is reserved for internal use`;
  }
  if (isLongerThan(value, META_VALUE_MAX_BYTES)) {
    return `Value is too long (limit: ${META_VALUE_MAX_BYTES} characters)`;
  }
  return undefined;
}

/** Encodes the text only if its length does not decide: a UTF-16 unit has one to three bytes. */
function isLongerThan(text: string, maxBytes: number): boolean {
  if (text.length * 3 <= maxBytes) return false;
  return text.length > maxBytes || encoder.encode(text).length > maxBytes;
}

/** The only reserved key that the metadata of a service can have. */
export const WAN_FEDERATION_KEY = "consul-wan-federation";
