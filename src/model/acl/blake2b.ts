/**
 * BLAKE2b with a digest of 32 bytes (RFC 7693). Node's OpenSSL has only the variant with 64 bytes,
 * whose digest does not contain this one.
 */
import { blake2b } from "@noble/hashes/blake2.js";

export const blake2b256 = (input: Uint8Array): Uint8Array => blake2b(input, { dkLen: 32 });
