/** Selects the keys of a JSON Web Key Set (RFC 7517) that can verify signatures. */
import { createPublicKey } from "node:crypto";
import type { JWK } from "jose";
import { createLocalJWKSet } from "jose/jwks/local";
import { isRecord } from "../../encoding/json/index.ts";
import type { Jws, KeySet } from "./jws.ts";
import { textOf } from "./settings.ts";

/** The length of the longest RSA key that OpenSSL uses. */
const RSA_MAX_BITS = 16_384;
/** The length of the shortest RSA key whose signatures jose verifies (RFC 7518 §3.3). */
export const RSA_MIN_BITS = 2048;

/**
 * The members that select a key and verify a signature. WebCrypto refuses some valid values of the
 * others, such as `"key_ops": ["sign", "verify"]` in a public key.
 */
const MEMBERS = ["kid", "alg", "kty", "crv", "n", "e", "x", "y"];

type Members = Readonly<Record<string, unknown>>;

export interface PublishedKeys {
  readonly select: KeySet;
  /**
   * Returns why the keys that a token's header names are unusable for it. Returns undefined if it
   * names none, or a usable one. The text contains nothing from the provider's response.
   */
  whySkipped(header: Jws["header"]): string | undefined;
}

export function importKeySet(published: readonly unknown[]): PublishedKeys {
  const keys = published.filter(isRecord).map((all) => {
    const present = MEMBERS.filter((name) => textOf(all[name]) !== "");
    const jwk: JWK = Object.fromEntries(present.map((name) => [name, textOf(all[name])]));
    return { jwk, fault: validatePurpose(all) ?? validateKey(jwk) };
  });
  const usable = keys.filter(({ fault }) => fault === undefined);
  const select = createLocalJWKSet({ keys: usable.map(({ jwk }) => jwk) });

  return {
    select: ({ kid, ...header }) => select(kid ? { ...header, kid } : header),
    whySkipped({ kid, alg }) {
      const reasons = keys
        .filter(({ jwk }) => !kid || jwk.kid === kid)
        .map(({ jwk, fault }) => {
          const isOther = jwk.alg !== undefined && jwk.alg !== alg;
          return fault ?? (isOther ? `its "alg" is not the token's algorithm` : undefined);
        });
      return reasons.includes(undefined) ? undefined : reasons[0];
    },
  };
}

function validatePurpose({ use, key_ops: operations, d }: Members): string | undefined {
  if (use && use !== "sig") return 'its "use" is not "sig"';
  const allowed: readonly unknown[] = [operations ?? []].flat();
  if (allowed.length > 0 && !allowed.includes("verify")) return 'its "key_ops" lacks "verify"';
  return d ? "the provider has published its private part" : undefined;
}

function validateKey(jwk: JWK): string | undefined {
  const wrongSize = `an RSA key needs ${RSA_MIN_BITS} to ${RSA_MAX_BITS} bits, and a short exponent`;
  // The time of an import and of a verification grows with both lengths.
  if ((jwk.e ?? "").length > 8 || (jwk.n ?? "").length * 6 > RSA_MAX_BITS + 16) return wrongSize;
  try {
    const { asymmetricKeyDetails } = createPublicKey({ key: { ...jwk }, format: "jwk" });
    return (asymmetricKeyDetails?.modulusLength ?? Infinity) < RSA_MIN_BITS ? wrongSize : undefined;
  } catch {
    return "it is not a valid public key";
  }
}
