/**
 * The public keys that verify tokens: fixed ones, a JSON Web Key Set (RFC 7517 §5), or that of an
 * OpenID Connect issuer (OpenID Connect Discovery 1.0).
 *
 * Anyone can attempt a login, so logins share the requests to a provider, and an unknown key causes
 * few of them.
 */
import { createPublicKey, X509Certificate, type KeyObject } from "node:crypto";
import type { JWK } from "jose";
import { createLocalJWKSet } from "jose/jwks/local";
import { isRecord } from "../../encoding/json/index.ts";
import { messageOf } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import { hasUsableSize } from "../../model/index.ts";
import type { Clock } from "../../platform/index.ts";
import type { LoginPlatform } from "./auth-method-type.ts";
import { isSignedBy, type Jws, type KeySet } from "./jws.ts";
import {
  CachedDocument,
  ProviderError,
  requestProvider,
  type ProviderRequest,
} from "./provider.ts";
import { importKeySet, type PublishedKeys } from "./published-keys.ts";
import { textOf } from "./settings.ts";

/**
 * Parses a public key in PEM format. Returns undefined unless the text is a public key or a
 * certificate, with a usable size.
 */
export function parsePublicKey(pem: string): KeyObject | undefined {
  try {
    const key = createPublicKey(pem);
    return hasUsableSize(key) ? key : undefined;
  } catch {
    return undefined;
  }
}

/** Returns the set of fixed keys. They have no IDs, so that of a token is ignored. */
export function fixedKeys(pems: readonly string[]): KeySet {
  const keys = pems.flatMap((pem) => {
    try {
      return parsePublicKey(pem)?.export({ format: "jwk" }) ?? [];
    } catch {
      return []; // Of a type that no algorithm uses.
    }
  });
  const select = createLocalJWKSet({ keys: keys as JWK[] });
  return ({ alg = "" }) => select({ alg });
}

export function isCertificate(pem: string): boolean {
  try {
    return new X509Certificate(pem).raw.length > 0;
  } catch {
    return false;
  }
}

type Source = Pick<ProviderRequest, "url" | "ca">;

export const WRONG_SIGNATURE = "failed to verify id token signature";

/** The keys of a JSON Web Key Set. */
export class RemoteKeys {
  readonly #clock: Clock;
  readonly #keys: CachedDocument<PublishedKeys>;

  /**
   * Creates a key set that is loaded at its first use.
   *
   * @param locate returns the address of the key set
   */
  constructor(platform: LoginPlatform, locate: () => Promise<Source> | Source) {
    this.#clock = platform.clock;
    this.#keys = new CachedDocument(platform.clock, async () =>
      fetchKeys(platform, await locate()),
    );
  }

  /**
   * Returns an error text unless one of the keys has signed a token. The provider may have just
   * published the token's key, so a token fails only after a new download.
   *
   * @throws {ProviderError} if the keys cannot be downloaded
   */
  async findFault(jws: Jws): Promise<string | undefined> {
    const earlier = this.#keys.latest;
    let keys = await this.#keys.read();
    if (await isSignedBy(this.#clock, keys.select, jws)) return undefined;
    if (keys === earlier) {
      keys = await this.#keys.readAnew();
      if (await isSignedBy(this.#clock, keys.select, jws)) return undefined;
    }

    const reason = keys.whySkipped(jws.header);
    return WRONG_SIGNATURE + (reason === undefined ? "" : `: skipped a key because ${reason}`);
  }
}

/**
 * Downloads a JSON Web Key Set.
 *
 * @throws {ProviderError} without the content of the response, which is not for
 *   the clients of this server
 */
export async function fetchKeys(platform: LoginPlatform, source: Source): Promise<PublishedKeys> {
  const failed = (problem: string): Error => new ProviderError(`fetching keys oidc: ${problem}`);
  const response = await requestProvider(platform, source).catch((error: unknown) => {
    throw failed(`get keys failed ${messageOf(error)}`);
  });
  const { statusCode, status, document } = response;
  if (statusCode !== 200) throw failed(`get keys failed: ${status}`);
  const keys = isRecord(document) ? document["keys"] : undefined;
  if (!Array.isArray(keys)) throw failed("failed to decode keys: the response is not a key set");
  return importKeySet(keys);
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

/** An OpenID Connect issuer, whose metadata and public keys are fetched on demand and cached. */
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

  /**
   * Returns the issuer's discovery document, from the cache if it is recent.
   *
   * @throws {ProviderError} if the provider does not respond
   */
  metadata(): Promise<IssuerMetadata> {
    return this.#metadata.read();
  }
}

/**
 * Downloads the discovery document of an OpenID Connect issuer.
 *
 * @throws {ProviderError} without the content of the response
 */
export async function fetchMetadata(
  platform: LoginPlatform,
  { url, ca }: Source,
): Promise<IssuerMetadata> {
  const address = `${url.replace(/\/$/, "")}/.well-known/openid-configuration`;
  const { statusCode, status, document } = await requestProvider(platform, { url: address, ca });
  if (statusCode !== 200) throw new ProviderError(status);
  if (!isRecord(document)) {
    throw new ProviderError("oidc: failed to decode provider discovery object");
  }
  const issuer = textOf(document["issuer"]);
  if (issuer !== url) {
    const [expected, found] = [goQuote(url), goQuote(issuer)];
    throw new ProviderError(
      `oidc: issuer did not match the issuer returned by provider, expected ${expected} got ${found}`,
    );
  }
  const endpoints = {
    jwksUri: textOf(document["jwks_uri"]),
    authorizationEndpoint: textOf(document["authorization_endpoint"]),
    tokenEndpoint: textOf(document["token_endpoint"]),
  };
  for (const endpoint of Object.values(endpoints)) {
    // An issuer with TLS must not send secrets or keys over a connection without.
    if (endpoint !== "" && url.startsWith("https:") && !endpoint.startsWith("https:")) {
      throw new ProviderError(`oidc: the endpoint ${goQuote(endpoint)} does not use TLS`);
    }
  }
  const methods = document["token_endpoint_auth_methods_supported"];
  const readsSecretInBody =
    Array.isArray(methods) &&
    methods.includes("client_secret_post") &&
    !methods.includes("client_secret_basic");
  return { issuer, ...endpoints, readsSecretInBody };
}
