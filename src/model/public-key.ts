/** Limits of the public keys that other programs supply. */

/** The part of Node's `KeyObject` that shows its size. */
interface PublicKey {
  export(options: { type: "spki"; format: "der" }): Uint8Array;
  readonly asymmetricKeyDetails?: { readonly publicExponent?: bigint | undefined } | undefined;
}

/**
 * The size of the largest encoded key. It is enough for an RSA key of 16,384 bits, the largest that
 * OpenSSL uses.
 */
const KEY_MAX_BYTES = 2200;
/**
 * The largest RSA exponent, as in Go. A verification takes time in proportion to the length of the
 * exponent.
 */
const EXPONENT_MAX = 2n ** 31n - 1n;

/**
 * Reports whether a key is small enough for use. Call it before reading `asymmetricKeyDetails`:
 * Node converts the exponent of an RSA key in quadratic time, which takes a minute for 200 kB.
 */
export function hasUsableSize(publicKey: PublicKey): boolean {
  if (publicKey.export({ type: "spki", format: "der" }).length > KEY_MAX_BYTES) return false;
  return (publicKey.asymmetricKeyDetails?.publicExponent ?? 0n) <= EXPONENT_MAX;
}
