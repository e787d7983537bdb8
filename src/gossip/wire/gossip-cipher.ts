/**
 * Encryption of packets and streams (memberlist: security.go): AES-GCM with a key that all members
 * share.
 *
 *     0         1               13                                     len-16
 *     +---------+---------------+--------------------------------------+---------+
 *     | version | nonce         | ciphertext                           | tag     |
 *     | u8      | 12 bytes      | version 0: padded to 16 by PKCS#7    | 16      |
 *     +---------+---------------+--------------------------------------+---------+
 *
 * Version 1 is used since protocol version 2; version 0 can still be decrypted. A nonce must never
 * be used twice with one key: the caller takes it from the platform's random source.
 */
import { createCipheriv, createDecipheriv, createSecretKey, type KeyObject } from "node:crypto";
import { malformed } from "../../encoding/msgpack/index.ts";

export interface GossipKey {
  /** The key, with 16, 24 or 32 bytes for AES-128, AES-192 or AES-256. */
  readonly bytes: Uint8Array;
  readonly secret: KeyObject;
  readonly algorithm: "aes-128-gcm" | "aes-192-gcm" | "aes-256-gcm";
}
export interface Encryption {
  readonly key: GossipKey;
  /** The nonce: 12 random bytes that were never used before. */
  readonly nonce: Uint8Array;
  /** The version of the encryption format. The default is 1. */
  readonly version?: CipherVersion;
}
export type CipherVersion = 0 | 1;

export const NONCE_BYTES = 12;
/** memberlist's error for a message that none of the receiver's keys decrypts. */
export const NO_KEY_TEXT = "No installed keys could decrypt the message";
const TAG_BYTES = 16;
const BLOCK_BYTES = 16;
const HEADER_BYTES = 1 + NONCE_BYTES;
const NO_BYTES = new Uint8Array(0);

/** Maximum number of bytes added by encryption. Also the minimum length of an encrypted message. */
export const ENCRYPTION_BYTES_MAX: Readonly<Record<CipherVersion, number>> = {
  0: HEADER_BYTES + BLOCK_BYTES + TAG_BYTES,
  1: HEADER_BYTES + TAG_BYTES,
};

/** Returns the encrypted length of `plainLength` bytes. */
export function encryptedLength(plainLength: number, version: CipherVersion = 1): number {
  return HEADER_BYTES + plainLength + paddingLength(plainLength, version) + TAG_BYTES;
}

/**
 * Prepares a key for AES-GCM.
 *
 * @throws {RollcallError} `wire/malformed`, with memberlist's text, for an invalid key size
 */
export function gossipKey(bytes: Uint8Array): GossipKey {
  const algorithms = { 16: "aes-128-gcm", 24: "aes-192-gcm", 32: "aes-256-gcm" } as const;
  const { length } = bytes;
  if (length !== 16 && length !== 24 && length !== 32) {
    throw malformed("key size must be 16, 24 or 32 bytes");
  }
  return { bytes, secret: createSecretKey(bytes), algorithm: algorithms[length] };
}

/**
 * Encrypts a message, and returns it with its version, nonce and authentication tag.
 *
 * @param additionalData authenticated, but not part of the result
 */
export function encrypt(
  plain: Uint8Array,
  encryption: Encryption,
  additionalData: Uint8Array = NO_BYTES,
): Uint8Array {
  const { key, nonce, version = 1 } = encryption;
  if (nonce.length !== NONCE_BYTES) throw new RangeError("a nonce must be 12 bytes");
  const cipher = createCipheriv(key.algorithm, key.secret, nonce);
  cipher.setAAD(additionalData);
  const padding = paddingLength(plain.length, version);
  const length = plain.length + padding;
  const blob = new Uint8Array(HEADER_BYTES + length + TAG_BYTES);
  blob[0] = version;
  blob.set(nonce, 1);
  blob.set(cipher.update(plain), HEADER_BYTES);
  if (padding > 0) {
    blob.set(cipher.update(new Uint8Array(padding).fill(padding)), HEADER_BYTES + plain.length);
  }
  cipher.final();
  blob.set(cipher.getAuthTag(), HEADER_BYTES + length);
  return blob;
}

/**
 * Decrypts a message with the first key that matches.
 *
 * @returns undefined if none matches: the message was forged or damaged, or encrypted with an
 *   unknown key
 */
export function decrypt(
  blob: Uint8Array,
  keys: readonly GossipKey[],
  additionalData: Uint8Array = NO_BYTES,
): Uint8Array | undefined {
  const version = blob[0];
  if ((version !== 0 && version !== 1) || blob.length < ENCRYPTION_BYTES_MAX[version]) {
    return undefined;
  }
  for (const key of keys) {
    const plain = decryptWith(key, blob, additionalData);
    if (plain !== undefined) return version === 0 ? withoutPadding(plain) : plain;
  }
  return undefined;
}

function decryptWith(
  key: GossipKey,
  blob: Uint8Array,
  additionalData: Uint8Array,
): Uint8Array | undefined {
  const nonce = blob.subarray(1, HEADER_BYTES);
  const decipher = createDecipheriv(key.algorithm, key.secret, nonce, { authTagLength: TAG_BYTES });
  decipher.setAAD(additionalData);
  decipher.setAuthTag(blob.subarray(blob.length - TAG_BYTES));
  const plain = decipher.update(blob.subarray(HEADER_BYTES, blob.length - TAG_BYTES));
  try {
    decipher.final();
  } catch {
    return undefined; // `final` throws only if authentication fails.
  }
  return plain;
}

function paddingLength(plainLength: number, version: CipherVersion): number {
  return version === 0 ? BLOCK_BYTES - (plainLength % BLOCK_BYTES) : 0;
}

function withoutPadding(padded: Uint8Array): Uint8Array | undefined {
  const padding = padded[padded.length - 1] ?? 0;
  const isPadding = padding > 0 && padding <= BLOCK_BYTES && padded.length >= padding;
  return isPadding ? padded.subarray(0, padded.length - padding) : undefined;
}
