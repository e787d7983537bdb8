/**
 * Requests to identity providers, which may be slow or hostile: every response has a deadline and a
 * size limit.
 */
import { tryParseJson } from "../../encoding/json/index.ts";
import { messageOf, refused, RollcallError } from "../../errors/index.ts";
import { fetchText, type TextRequest } from "../../http-client/index.ts";
import type { Clock, Instant } from "../../platform/index.ts";
import type { LoginPlatform } from "./auth-method-type.ts";

const LIMITS = { timeoutMs: 10_000, bodyMaxBytes: 256 * 1024 };
const DOCUMENT_MAX_AGE_MS = 5 * 60_000;
/**
 * The maximum age at which a cached document is still used while its provider does not respond, so
 * that logins continue.
 */
const OUTAGE_MAX_MS = 60 * 60_000;
/**
 * Logins with an unknown key cause downloads. After a burst of them, which covers a key rotation,
 * each further download waits for this interval.
 */
const DOWNLOAD_INTERVAL_MS = 10_000;
const DOWNLOAD_BURST = 5;
/**
 * The number of logins that may wait for that interval. It is well below the limit for all
 * waiting logins, so that forged tokens cannot keep valid ones out.
 */
const WAITING_MAX = 64;

/** A failure of the identity provider. It does not show whether the login's credential is valid. */
export class ProviderError extends RollcallError {
  constructor(text: string) {
    super("request/refused", text);
  }
}

/** Returns the error with a prefix before its text. A `ProviderError` stays one. */
export function inContext(prefix: string, error: unknown): RollcallError {
  const text = prefix + messageOf(error);
  return error instanceof ProviderError ? new ProviderError(text) : refused(text);
}

export interface ProviderRequest extends Pick<TextRequest, "url" | "headers" | "body"> {
  /** PEM text of the CA that signed the server's certificate. "": a CA that the system trusts. */
  readonly ca: string;
}

export interface ProviderResponse {
  readonly statusCode: number;
  /** The status for messages, such as `200 OK`. Servers choose its text, or omit it. */
  readonly status: string;
  /** The parsed JSON; undefined if it is invalid. */
  readonly document: unknown;
}

/**
 * Sends a POST request if there is a body, otherwise a GET request.
 *
 * @throws {ProviderError} if there is no complete response
 */
export async function requestProvider(
  platform: LoginPlatform,
  { ca, ...request }: ProviderRequest,
): Promise<ProviderResponse> {
  const method = request.body === undefined ? "GET" : "POST";
  const tls = ca === "" ? {} : { context: { ca } };
  const sent = { method, tls, allowsRedirects: true, ...request } as const;
  const response = await fetchText(platform, sent, LIMITS).catch((error: unknown) => {
    throw new ProviderError(messageOf(error));
  });
  const { statusCode, statusText, body } = response;
  const status = `${statusCode} ${statusText}`.trimEnd();
  return { statusCode, status, document: tryParseJson(body) };
}

/** A document of a provider. Concurrent reads share one request. */
export class CachedDocument<T> {
  readonly #clock: Clock;
  readonly #load: () => Promise<T>;
  #known: { readonly value: T; readonly loadedAt: Instant } | undefined;
  #pending: Promise<T> | undefined;
  /** The time at which a whole burst of downloads is allowed again. */
  #refilledAt = -Infinity;
  #pause: Promise<void> | undefined;
  #waitingCount = 0;

  constructor(clock: Clock, load: () => Promise<T>) {
    this.#clock = clock;
    this.#load = load;
  }

  /** The document from the latest successful download, whatever its age. */
  get latest(): T | undefined {
    return this.#known?.value;
  }

  /**
   * Returns the document, and downloads it again if it is older than five minutes.
   *
   * @throws {ProviderError} if the download fails, and the last successful one is too old
   */
  async read(): Promise<T> {
    const known = this.#known;
    const ageMs = known === undefined ? Infinity : this.#clock.now() - known.loadedAt;
    if (known !== undefined && ageMs < DOCUMENT_MAX_AGE_MS) return known.value;
    try {
      return await this.#download();
    } catch (error) {
      if (known === undefined || ageMs > OUTAGE_MAX_MS) throw error;
      return known.value;
    }
  }

  /**
   * Returns the document from a download that starts after this call, at most ten seconds later.
   *
   * @throws {ProviderError} if the download fails, or if too many callers are waiting for it
   */
  async readAnew(): Promise<T> {
    // A download that is running can be older than the key, so it does not count.
    await this.#pending?.catch(() => {});

    const allowedAt = this.#refilledAt - (DOWNLOAD_BURST - 1) * DOWNLOAD_INTERVAL_MS;
    const waitMs = allowedAt - this.#clock.now();
    if (waitMs > 0 && this.#pending === undefined) {
      if (this.#waitingCount === WAITING_MAX) {
        throw new ProviderError("too many logins are waiting for the next download of the keys");
      }
      this.#waitingCount += 1;
      await (this.#pause ??= this.#pauseFor(waitMs));
    }
    return this.#download();
  }

  #pauseFor(waitMs: number): Promise<void> {
    return new Promise((resolve) => {
      this.#clock.after(waitMs, () => {
        [this.#pause, this.#waitingCount] = [undefined, 0];
        resolve();
      });
    });
  }

  #download(): Promise<T> {
    return (this.#pending ??= this.#reload().finally(() => (this.#pending = undefined)));
  }

  async #reload(): Promise<T> {
    // Periodic downloads count too, but their failures must not add up to a longer wait.
    const now = this.#clock.now();
    const refillMs = Math.max(this.#refilledAt - now, 0) + DOWNLOAD_INTERVAL_MS;
    this.#refilledAt = now + Math.min(refillMs, DOWNLOAD_BURST * DOWNLOAD_INTERVAL_MS);

    const value = await this.#load();
    this.#known = { value, loadedAt: this.#clock.now() };
    return value;
  }
}
