/**
 * Decides which values stay masked until a click. Masking protects a shared screen, not the value:
 * the token may read it anyway.
 */
import { preferences } from "../preferences.ts";

export const MASK = "••••••••••••";

const SECRET_WORDS =
  /passw(or)?d|passphrase|secret|credential|(api|access|private)key|token\b|\b(pass|pwd?|creds|tokens|jwt|dsn|salt|encrypt|authorization|private|p12|pfx|id (rsa|ed25519))\b|\bkey( pem)?$|\b(api|access|signing|master) keys?\b/;
/** The name of a field in JSON, YAML, HCL, XML, a properties file or a query string. */
const FIELD_NAME = /(?<![\w.-])[\w.-]{2,200}(?=\\?["']? {0,40}[:=>])/g;
const SECRET_CONTENT = /PRIVATE KEY( BLOCK)?-----|:\/\/[^\s/:@]*:[^\s/@]+@/;

/** Returns whether a name such as `db/password`, `stripeApiKey` or `tls.key` suggests a secret. */
export function isSecretName(name: string): boolean {
  const words = name.replace(/([a-z])([A-Z])/g, "$1 $2").toLowerCase();
  return SECRET_WORDS.test(words.replace(/[^a-z\d]+/g, " "));
}

const containsSecret = (text: string): boolean =>
  SECRET_CONTENT.test(text) ||
  (text.match(FIELD_NAME) ?? []).some((name) => !/^key$/i.test(name) && isSecretName(name));

/**
 * Returns whether to mask a key's values, because of its name, a secret inside one of them, or the
 * preference that hides all values.
 *
 * @param texts the values that would be shown; undefined for a binary or missing one
 */
export const isMasked = (key: string, ...texts: readonly (string | undefined)[]): boolean =>
  preferences.value.hidesValues ||
  isSecretName(key) ||
  texts.some((text) => containsSecret(text ?? ""));
