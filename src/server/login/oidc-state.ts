/**
 * The `state` parameter of a login with OpenID Connect: what the callback must know about the
 * request that started the login. It is encrypted instead of stored, so that unfinished logins need
 * no memory, and another server can complete one.
 *
 * The key is derived from the client secret, which all servers and the provider know.
 */
import { createCipheriv, createDecipheriv, hkdfSync } from "node:crypto";
import { refused } from "../../errors/index.ts";
import {
  jsonDecoder,
  jsonEncoder,
  map,
  int,
  struct,
  text,
  type Static,
} from "../../model/index.ts";
import type { LoginPlatform } from "./auth-method-type.ts";

const OidcState = struct("", {
  RedirectURI: text(),
  ClientNonce: text(),
  /** A value that the provider repeats in the ID token, which ties that token to this login. */
  Nonce: text(),
  Meta: map(text()),
  ExpiresMs: int(),
});
export type OidcState = Static<typeof OidcState>;
const encode = jsonEncoder(OidcState);
const decode = jsonDecoder(OidcState, { unknown: "refuse" });

const ALGORITHM = "aes-256-gcm";
const IV_BYTES = 12;
const TAG_BYTES = 16;
/**
 * The length of the longest `state` parameter. It is limited because providers refuse long URLs.
 */
const STATE_MAX_CHARS = 2048;

/** A state belongs to one auth method. */
export interface StateOwner {
  readonly method: string;
  readonly clientSecret: string;
}

const keyOf = ({ method, clientSecret }: StateOwner): Uint8Array =>
  new Uint8Array(hkdfSync("sha256", clientSecret, "", `rollcall oidc state ${method}`, 32));

/**
 * Encrypts the state of a login into the text of the `state` parameter.
 *
 * @throws {RollcallError} `request/refused` if the state is too long
 */
export function sealState(
  state: OidcState,
  owner: StateOwner,
  { random }: Pick<LoginPlatform, "random">,
): string {
  // Escapes can multiply the length, so a long text is refused before it is encoded.
  refuseLongState(Object.entries(state.Meta ?? {}).flat());
  const iv = random.bytes(IV_BYTES);
  const cipher = createCipheriv(ALGORITHM, keyOf(owner), iv);
  const encrypted = Buffer.concat([cipher.update(encode(state)), cipher.final()]);
  const sealed = Buffer.concat([iv, cipher.getAuthTag(), encrypted]).toString("base64url");
  refuseLongState([sealed]);
  return sealed;
}

function refuseLongState(parts: readonly string[]): void {
  if (parts.reduce((sum, { length }) => sum + length, 0) > STATE_MAX_CHARS) {
    throw refused("Meta and ClientNonce are too long");
  }
}

/**
 * Decrypts a `state` parameter that `sealState` has created.
 *
 * @throws {RollcallError} `request/refused` if the state is not from `sealState`, or has expired
 */
export function openState(text: string, owner: StateOwner, nowMs: number): OidcState {
  const state = decrypt(Buffer.from(text, "base64url"), keyOf(owner));
  if (state === undefined || state.ExpiresMs <= nowMs) {
    throw refused("Expired or unknown OIDC state");
  }
  return state;
}

function decrypt(sealed: Uint8Array, key: Uint8Array): OidcState | undefined {
  const encryptedAt = IV_BYTES + TAG_BYTES;
  if (sealed.length < encryptedAt) return undefined;
  const decipher = createDecipheriv(ALGORITHM, key, sealed.subarray(0, IV_BYTES));
  decipher.setAuthTag(sealed.subarray(IV_BYTES, encryptedAt));
  try {
    const plain = Buffer.concat([decipher.update(sealed.subarray(encryptedAt)), decipher.final()]);
    return decode(plain.toString());
  } catch {
    return undefined; // Changed, or sealed with another key.
  }
}
