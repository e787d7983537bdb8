/**
 * The ID under which the built-in certificate authority stores its key: a hash of the settings that
 * require another key.
 */
import { createHash } from "node:crypto";

export interface CaKeySource {
  readonly privateKey: string;
  readonly rootCert: string;
}

export const providerIdOf = (
  { privateKey, rootCert, key }: CaKeySource & { readonly key: { type: string; bits: number } },
  isPrimary: boolean,
): string => hashCaSettings([privateKey, rootCert, key.type, key.bits, isPrimary]);

/** Returns the SHA-256 hash of the settings, as hexadecimal bytes with colons. */
export const hashCaSettings = (parts: readonly (string | number | boolean)[]): string =>
  createHash("sha256")
    .update(parts.join())
    .digest("hex")
    .replace(/(..)(?!$)/g, "$1:");
