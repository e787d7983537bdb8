/**
 * The public keys that verify tokens: fixed ones, a JSON Web Key Set (RFC 7517 §5), or that of an OpenID Connect issuer
 * (OpenID Connect Discovery 1.0).
 *
 * Anyone can attempt a login, so logins share the requests to a provider, and an unknown key causes few of them.
 */
import { createPublicKey, X509Certificate, type JsonWebKey, type KeyObject } from "node:crypto";
import { messageOf, refused } from "../../errors/index.ts";
import { goQuote } from "../../go/index.ts";
import { hasUsableSize } from "../../model/index.ts";
import type { LoginPlatform } from "./auth-method-type.ts";
import { isRecord, isSignedBy, type Jws, type VerificationKey } from "./jws.ts";
import { CachedDocument, requestProvider, type ProviderRequest } from "./provider.ts";

/**
 * A token without a key ID is verified with each key, which blocks the event loop for up to 0.4 ms. Longer keys are ignored,
 * because a provider could use them against this server.
 */
const KEYS_MAX = 50;
const RSA_MAX_BITS = 4096;
/** An unknown key loads the keys again, but not more often than this. */
const RELOAD_INTERVAL_MS = 10_000;

/** Returns undefined unless the text is a public key or a certificate, with a usable size. */
export function parsePublicKey(pem: string): KeyObject | undefined {
  try {
    const key = createPublicKey(pem);
    return hasUsableSize(key) ? key : undefined;
  } catch {
    return undefined;
  }
}

export function isCertificate(pem: string): boolean {
  try {
    return new X509Certificate(pem).subject !== undefined;
  } catch {
    return false;
  }
}

type Source = Pick<ProviderRequest, "url" | "ca">;

/** The keys of a JSON Web Key Set. */
export class RemoteKeys {
  readonly #keys: CachedDocument<readonly VerificationKey[]>;

  /** @param locate returns the address of the key set */
  constructor(platform: LoginPlatform, locate: () => Promise<Source> | Source) {
    this.#keys = new CachedDocument(platform.clock, async () =>
      fetchKeys(platform, await locate()),
    );
  }

  /** @throws {RollcallError} `request/refused` if the provider does not respond */
  async verifies(jws: Jws): Promise<boolean> {
    const keys = await this.#keys.read();
    if (isSignedBy(keys, jws)) return true;
    const reloaded = await this.#keys.read(RELOAD_INTERVAL_MS);
    return reloaded !== keys && isSignedBy(reloaded, jws);
  }
}

/** @throws {RollcallError} `request/refused` without the content of the response, which is not for the clients of this server */
export async function fetchKeys(
  platform: LoginPlatform,
  source: Source,
): Promise<readonly VerificationKey[]> {
  const failed = (problem: string): Error => refused(`fetching keys oidc: ${problem}`);
  const response = await requestProvider(platform, source).catch((error: unknown) => {
    throw failed(`get keys failed ${messageOf(error)}`);
  });
  const { status, document } = response;
  if (status !== "200 OK") throw failed(`get keys failed: ${status}`);
  const keys = isRecord(document) ? document["keys"] : undefined;
  if (!Array.isArray(keys)) throw failed("failed to decode keys: the response is not a key set");
  if (keys.length > KEYS_MAX) throw failed(`the key set has more than ${KEYS_MAX} keys`);
  return keys.flatMap(parseJwk);
}

/** Omits the keys that verify no signatures. */
function parseJwk(jwk: unknown): readonly VerificationKey[] {
  if (!isRecord(jwk) || (jwk["use"] ?? "sig") !== "sig" || jwk["kty"] === "oct") return [];
  const { kid, alg } = jwk;
  try {
    const key = createPublicKey({ key: jwk as JsonWebKey, format: "jwk" });
    if (!hasUsableSize(key)) return [];
    if ((key.asymmetricKeyDetails?.modulusLength ?? 0) > RSA_MAX_BITS) return [];
    return [
      {
        key,
        ...(typeof kid === "string" ? { id: kid } : {}),
        ...(typeof alg === "string" ? { algorithm: alg } : {}),
      },
    ];
  } catch {
    return []; // Of a type that Node does not support.
  }
}

/** The discovery document of an OpenID Connect issuer. */
export interface IssuerMetadata {
  readonly issuer: string;
  readonly jwksUri: string;
  readonly authorizationEndpoint: string;
  readonly tokenEndpoint: string;
  /** Whether the token endpoint accepts the client secret only in the body of the request. */
  readonly readsSecretInBody: boolean;
}

/** An OpenID Connect issuer. */
export class Issuer {
  readonly #metadata: CachedDocument<IssuerMetadata>;
  readonly keys: RemoteKeys;
  readonly url: string;

  constructor(platform: LoginPlatform, source: Source) {
    this.url = source.url;
    this.#metadata = new CachedDocument(platform.clock, () => fetchMetadata(platform, source));
    this.keys = new RemoteKeys(platform, async () => {
      const { jwksUri } = await this.metadata();
      return { url: jwksUri, ca: source.ca };
    });
  }

  /** @throws {RollcallError} `request/refused` if the provider does not respond */
  metadata(): Promise<IssuerMetadata> {
    return this.#metadata.read();
  }
}

/** @throws {RollcallError} `request/refused` without the content of the response */
export async function fetchMetadata(
  platform: LoginPlatform,
  { url, ca }: Source,
): Promise<IssuerMetadata> {
  const address = `${url.replace(/\/$/, "")}/.well-known/openid-configuration`;
  const { status, document } = await requestProvider(platform, { url: address, ca });
  if (status !== "200 OK") throw refused(status);
  if (!isRecord(document)) throw refused("oidc: failed to decode provider discovery object");
  const textOf = (name: string): string => {
    const value = document[name];
    return typeof value === "string" ? value : "";
  };
  const issuer = textOf("issuer");
  if (issuer !== url) {
    const [expected, found] = [goQuote(url), goQuote(issuer)];
    throw refused(
      `oidc: issuer did not match the issuer returned by provider, expected ${expected} got ${found}`,
    );
  }
  const endpoints = {
    jwksUri: textOf("jwks_uri"),
    authorizationEndpoint: textOf("authorization_endpoint"),
    tokenEndpoint: textOf("token_endpoint"),
  };
  for (const endpoint of Object.values(endpoints)) {
    // An issuer with TLS must not send secrets or keys over a connection without.
    if (endpoint !== "" && url.startsWith("https:") && !endpoint.startsWith("https:")) {
      throw refused(`oidc: the endpoint ${goQuote(endpoint)} does not use TLS`);
    }
  }
  const methods = document["token_endpoint_auth_methods_supported"];
  const readsSecretInBody =
    Array.isArray(methods) &&
    methods.includes("client_secret_post") &&
    !methods.includes("client_secret_basic");
  return { issuer, ...endpoints, readsSecretInBody };
}
