/**
 * Requests to identity providers, which may be slow or hostile: every response has a deadline and a
 * size limit.
 */
import { messageOf, refused } from "../../errors/index.ts";
import { fetchText, type TextRequest } from "../../http-client/index.ts";
import type { Clock, Instant } from "../../platform/index.ts";
import type { LoginPlatform } from "./auth-method-type.ts";
import { tryParseJson } from "./jws.ts";

const LIMITS = { timeoutMs: 10_000, bodyMaxBytes: 256 * 1024 };
const DOCUMENT_MAX_AGE_MS = 5 * 60_000;
/**
 * The maximum age at which a cached document is still used while its provider does not respond, so
 * that logins continue.
 */
const OUTAGE_MAX_MS = 60 * 60_000;

export interface ProviderRequest extends Pick<TextRequest, "url" | "headers" | "body"> {
  /** PEM text of the CA that signed the server's certificate. "": a CA that the system trusts. */
  readonly ca: string;
}

export interface ProviderResponse {
  /** The HTTP status with its text, such as `200 OK`. */
  readonly status: string;
  /** The parsed JSON; undefined if it is invalid. */
  readonly document: unknown;
}

/**
 * Sends a POST request if there is a body, otherwise a GET request.
 *
 * @throws {RollcallError} `request/refused` if there is no complete response
 */
export async function requestProvider(
  platform: LoginPlatform,
  { ca, ...request }: ProviderRequest,
): Promise<ProviderResponse> {
  const method = request.body === undefined ? "GET" : "POST";
  const tls = ca === "" ? {} : { context: { ca } };
  const sent = { method, tls, allowsRedirects: true, ...request } as const;
  const response = await fetchText(platform, sent, LIMITS).catch((error: unknown) => {
    throw refused(messageOf(error));
  });
  const { statusCode, statusText, body } = response;
  return { status: `${statusCode} ${statusText}`, document: tryParseJson(body) };
}

/** A document of a provider. Concurrent reads share one request. */
export class CachedDocument<T> {
  readonly #clock: Clock;
  readonly #load: () => Promise<T>;
  #known: { readonly value: T; readonly loadedAt: Instant } | undefined;
  #pending: Promise<T> | undefined;

  constructor(clock: Clock, load: () => Promise<T>) {
    this.#clock = clock;
    this.#load = load;
  }

  /**
   * Returns the document, and loads it again if it is older than `maxAgeMs`.
   *
   * @throws {RollcallError} `request/refused` if the provider does not respond, and the last
   *   response is too old
   */
  async read(maxAgeMs = DOCUMENT_MAX_AGE_MS): Promise<T> {
    const known = this.#known;
    const ageMs = known === undefined ? Infinity : this.#clock.now() - known.loadedAt;
    if (known !== undefined && ageMs < maxAgeMs) return known.value;
    this.#pending ??= this.#reload().finally(() => (this.#pending = undefined));
    try {
      return await this.#pending;
    } catch (error) {
      if (known === undefined || ageMs > OUTAGE_MAX_MS) throw error;
      return known.value;
    }
  }

  async #reload(): Promise<T> {
    const value = await this.#load();
    this.#known = { value, loadedAt: this.#clock.now() };
    return value;
  }
}
