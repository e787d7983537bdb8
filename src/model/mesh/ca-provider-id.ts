/**
 * The ID under which the built-in certificate authority stores its key: a hash of the settings that
 * require another key.
 */
import { createHash } from "node:crypto";

interface KeySource {
  readonly privateKey: string;
  readonly rootCert: string;
}

export const providerIdOf = (
  { privateKey, rootCert, key }: KeySource & { readonly key: { type: string; bits: number } },
  isPrimary: boolean,
): string => hashOf([privateKey, rootCert, key.type, key.bits, isPrimary]);

/**
 * Returns the ID of Consul 1.8. Consul 1.16 moves a key from there to its own ID, where 1.8 does
 * not find it.
 */
export const legacyProviderIdOf = (
  { privateKey, rootCert }: KeySource,
  isPrimary: boolean,
): string => hashOf([privateKey, rootCert, isPrimary]);

const hashOf = (parts: readonly (string | number | boolean)[]): string =>
  createHash("sha256")
    .update(parts.join())
    .digest("hex")
    .replace(/(..)(?!$)/g, "$1:");
