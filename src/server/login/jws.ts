/**
 * Parses signed tokens in the compact form (RFC 7515 §3.1), `header.payload.signature`, with
 * Consul's error texts. jose selects the keys and verifies the signatures.
 */
import type { CryptoKey, JWSHeaderParameters } from "jose";
import { JWKSMultipleMatchingKeys } from "jose/errors";
import { compactVerify } from "jose/jws/compact/verify";
import { isRecord, tryParseJson } from "../../encoding/json/index.ts";
import { refused } from "../../errors/index.ts";
import { onThreads, type Clock } from "../../platform/index.ts";

export interface Jws {
  readonly header: Readonly<Record<string, unknown>>;
  /** The signed content as text. It is JSON, unless the issuer signs other texts. */
  readonly payload: string;
  /** The whole token, without white space. */
  readonly token: string;
}

/** Returns the public key for the header of a token. */
export type KeySet = (header: JWSHeaderParameters) => Promise<CryptoKey>;

/** The signature algorithms that `JWTSupportedAlgs` can contain. */
export const CONFIGURABLE_ALGORITHMS: ReadonlySet<string> = new Set(
  ["RS", "PS", "ES"].flatMap((family) => [256, 384, 512].map((bits) => `${family}${bits}`)),
);
/**
 * The accepted signature algorithms. They exclude `none` and the symmetric algorithms, so a public
 * key is never used as a shared secret (RFC 8725 §2.1).
 */
const OPTIONS = { algorithms: [...CONFIGURABLE_ALGORITHMS, "EdDSA"] };

const TOKEN_MAX_CHARS = 64 * 1024;

/**
 * Splits a signed token, and decodes its header and payload. Does not verify the signature.
 *
 * @throws {RollcallError} `request/refused` with the text of Consul's library
 */
export function parseJws(token: string): Jws {
  const parts = token.length > TOKEN_MAX_CHARS ? [] : token.replace(/\s+/g, "").split(".");
  if (parts.length !== 3) throw refused("square/go-jose: compact JWS format must have three parts");
  const [headerText = "", payload = ""] = parts.map((part) => decodeBase64Url(part).toString());
  const header = tryParseJson(headerText);
  if (!isRecord(header)) throw refused("the header is not a JSON object");
  return { header, payload, token: parts.join(".") };
}

function decodeBase64Url(text: string): Buffer {
  const invalid = text.search(/[^\w-]/);
  // A single character after the last group of four has only six bits.
  const incomplete = text.length % 4 === 1 ? text.length - 1 : -1;
  const at = invalid === -1 ? incomplete : invalid;
  if (at !== -1) throw refused(`illegal base64 data at input byte ${at}`);
  return Buffer.from(text, "base64url");
}

/** Returns whether one of the keys verifies the signature. */
export async function isSignedBy(clock: Clock, keys: KeySet, jws: Jws): Promise<boolean> {
  const { crit, b64 } = jws.header;
  // A token with the header `crit`, or with `b64: false`, is refused. Both change the meaning of
  // the token (RFC 7515 §4.1.11, RFC 7797), and neither is supported.
  return crit === undefined && b64 !== false && onThreads(clock, verify(jws.token, keys));
}

async function verify(token: string, keys: KeySet): Promise<boolean> {
  try {
    await compactVerify(token, keys, OPTIONS);
    return true;
  } catch (error) {
    if (!(error instanceof JWKSMultipleMatchingKeys)) return false;
    for await (const key of error) if (await verify(token, async () => key)) return true;
    return false;
  }
}
