/** Sends requests, retries them if that is safe, and decodes the responses. */
import { durationMs } from "./duration.ts";
import type { Endpoints } from "./endpoints.ts";
import { ApiError, NoAnswerError } from "./errors.ts";
import { bodyOf, urlOf, type AnyRequest, type CallRequest, type Endpoint } from "./request.ts";
import { pause, type Runtime } from "./runtime.ts";
import type { TokenSource } from "./token-source.ts";
import { inSpan } from "./tracing.ts";

/** The response to a call: its value, and the facts from its headers. */
export interface Answer<T> {
  /** The decoded body. */
  readonly value: T;
  /**
   * HTTP status. For some endpoints a status other than 200 is not an error, such as 404 for a
   * missing key.
   */
  readonly status: number;
  /**
   * Pass it as `index` to the next call to wait for a change. Empty if the endpoint does not
   * support this.
   */
  readonly index: string;
  /**
   * Whether the index is missing because the agent does not allow web pages of this origin to read
   * it.
   */
  readonly isIndexHidden: boolean;
  /** Time since the responding server had contact with the leader. */
  readonly lastContactMs: number;
  /**
   * Whether entries are missing because the token may not read them. Agents do not say so without a
   * token.
   */
  readonly isPartial: boolean;
  /** The response body. */
  readonly text: string;
}

export interface TransportOptions {
  readonly runtime: Runtime;
  /** Sends requests to services: without the certificates for the agent. */
  readonly serviceFetch: Runtime["fetch"];
  /** For example `http://127.0.0.1:8500`. */
  readonly address: string;
  readonly token: TokenSource;
  /** Of all requests to the agent. */
  readonly headers: Readonly<Record<string, string>>;
  readonly datacenter: string | undefined;
  readonly timeoutMs: number;
  readonly attempts: number;
}

/** Statuses that are not errors, in addition to 2xx. */
const EXPECTED_STATUSES: Partial<Record<Endpoint, readonly number[]>> = {
  "GET /v1/kv/:key": [404],
  "GET /v1/agent/service/:service": [404],
  "GET /v1/query/:query": [404],
  "GET /v1/coordinate/node/:node": [404],
  "GET /v1/agent/health/service/id/:service": [404, 429, 503],
  "GET /v1/agent/health/service/name/:service": [404, 429, 503],
  "GET /v1/operator/autopilot/health": [429],
  "PUT /v1/txn": [409],
};

/** Reads, and writes that can be repeated without another effect. */
const IDEMPOTENT =
  /^GET |^PUT \/v1\/(?:agent\/(?:service|check|maintenance)|session\/(?:renew|destroy))/;
/** Statuses of proxies, and errors of Consul during a leader election. */
const TRANSIENT_STATUSES = new Set([429, 502, 503, 504]);
const TRANSIENT_REASONS: ReadonlySet<ApiError["reason"]> = new Set([
  "no-leader",
  "no-servers",
  "leadership-lost",
  "server-not-ready",
  "server-unreachable",
  "connection-lost",
  "token-unresolved",
]);
/** Node's error codes for requests that were not sent. Browsers do not have them. */
const NOT_SENT_CODES = new Set([
  "ECONNREFUSED",
  "ENOENT",
  "ENOTFOUND",
  "EAI_AGAIN",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "UND_ERR_CONNECT_TIMEOUT",
]);
/** Consul's log endpoint declares a compression that it does not use. */
const UNCOMPRESSED = { "Accept-Encoding": "identity" };
const FIRST_PAUSE_MS = 100;
/** `fetch` in Node and some browsers fails after five minutes without data. */
const MAX_WAIT = "4m";
/** Consul adds up to this fraction of `wait` to a blocking query. */
const WAIT_JITTER = 1 / 16;

export class Transport {
  readonly runtime: Runtime;
  readonly serviceFetch: Runtime["fetch"];
  readonly timeoutMs: number;
  readonly attempts: number;
  readonly token: TokenSource;
  readonly datacenter: string | undefined;
  readonly #options: TransportOptions;

  constructor(options: TransportOptions) {
    this.runtime = options.runtime;
    this.serviceFetch = options.serviceFetch;
    this.timeoutMs = options.timeoutMs;
    this.attempts = options.attempts;
    this.datacenter = options.datacenter;
    this.token = options.token;
    this.#options = options;
  }

  /**
   * @throws {ApiError} if the agent returns an error
   * @throws {NoAnswerError} if there is no response, even after retries
   */
  async call<E extends Endpoint>(
    endpoint: E,
    request: CallRequest<E>,
    attempts = this.attempts,
  ): Promise<Answer<Endpoints[E]["answer"]>> {
    const run = () => this.#call(endpoint, request, attempts);
    // The duration of a blocking query says nothing. The URL can contain secrets.
    if ((request as AnyRequest).index !== undefined) return run();
    const [method = "", template = ""] = endpoint.split(" ");
    return inSpan(endpoint, { "http.request.method": method, "url.template": template }, run);
  }

  async #call<E extends Endpoint>(
    endpoint: E,
    request: CallRequest<E>,
    attempts: number,
  ): Promise<Answer<Endpoints[E]["answer"]>> {
    return this.#withTimeout(endpoint, request, async (signal, onFailure) => {
      for (let attempt = 1; ; attempt += 1) {
        try {
          return await decodeResponse(await this.#send(endpoint, request, signal), endpoint);
        } catch (error) {
          const failure = toCallError(error, endpoint, this.#options.address);
          if (signal.aborted || attempt >= attempts || !shouldRetry(failure, endpoint)) {
            throw failure;
          }
          onFailure(failure);
          const longestMs = FIRST_PAUSE_MS * 2 ** attempt;
          await pause(this.runtime, longestMs * (0.5 + this.runtime.random() / 2), signal);
        }
      }
    });
  }

  /**
   * Returns the response body as a stream. `timeoutMs` applies until it starts, the caller's signal
   * until it ends.
   */
  async stream(endpoint: Endpoint, request: AnyRequest): Promise<ReadableStream<Uint8Array>> {
    return this.#withTimeout(endpoint, request, async (timeout) => {
      const { signal } = request;
      const either = signal === undefined ? timeout : AbortSignal.any([timeout, signal]);
      try {
        const response = await this.#send(endpoint, request, either, UNCOMPRESSED);
        if (!response.ok) throw new ApiError(response.status, await response.text(), endpoint);
        return response.body ?? new ReadableStream({ start: (stream) => stream.close() });
      } catch (error) {
        throw toCallError(error, endpoint, this.#options.address);
      }
    });
  }

  async #send(
    endpoint: Endpoint,
    request: AnyRequest,
    signal: AbortSignal,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<Response> {
    const { address, datacenter, runtime } = this.#options;
    const blocking = request.index === undefined ? {} : { wait: waitOf(request) };
    const url = urlOf(address, endpoint, { dc: datacenter, ...request, ...blocking });
    const body = bodyOf(request);
    const sendWith = (token: string) =>
      runtime.fetch(url, {
        method: endpoint.slice(0, endpoint.indexOf(" ")),
        headers: {
          ...this.#options.headers,
          ...headers,
          ...(token && { "X-Consul-Token": token }),
        },
        // The agent redirects keys such as `a//b`: following it would read or write another key.
        redirect: "manual",
        signal,
        ...(body === undefined ? {} : { body }),
        ...(body instanceof ReadableStream ? { duplex: "half" } : {}),
      });

    const token = request.token ?? this.token();
    const response = await sendWith(token);
    if (response.status !== 403 || request.token !== undefined) return response;

    // The token may have been rotated meanwhile. A denied request has no effect, so it can be
    // repeated, unless its body was a stream.
    const newest = this.token(0);
    if (newest === token || body instanceof ReadableStream) return response;
    await response.text();
    return sendWith(newest);
  }

  /**
   * Runs `act` with a signal for the timeout and the caller's signal.
   *
   * @throws the signal's reason if it aborts
   */
  async #withTimeout<T>(
    endpoint: Endpoint,
    request: AnyRequest,
    act: (signal: AbortSignal, onFailure: (error: Error) => void) => Promise<T>,
  ): Promise<T> {
    const { signal, timeoutMs = this.timeoutMs, index } = request;
    signal?.throwIfAborted();
    const isLock = endpoint === "PUT /v1/kv/:key" && request.wait !== undefined;
    const waitMs = index === undefined && !isLock ? 0 : durationMs(waitOf(request));
    const limitMs = timeoutMs + waitMs * (1 + WAIT_JITTER);
    const aborter = new AbortController();
    /** Error of the last attempt. */
    let cause: Error | undefined;
    const timer = this.runtime.after(limitMs, () => {
      const message = `no answer from ${this.#options.address} within ${Math.round(limitMs)} ms`;
      const detail = cause === undefined ? "" : `; last error: ${cause.message}`;
      aborter.abort(new NoAnswerError(message + detail, { endpoint, reason: "late", cause }));
    });
    const abort = (): void => aborter.abort(signal?.reason);
    signal?.addEventListener("abort", abort, { once: true });
    try {
      return await act(aborter.signal, (error) => (cause = error));
    } catch (error) {
      throw aborter.signal.aborted ? (aborter.signal.reason as Error) : error;
    } finally {
      timer.cancel();
      signal?.removeEventListener("abort", abort);
    }
  }
}

/** Returns the `wait` parameter of a blocking query. */
function waitOf({ wait }: AnyRequest): string {
  if (typeof wait !== "string") return MAX_WAIT;
  const waitMs = durationMs(wait);
  // For 0, Consul uses its default, which is too long.
  return waitMs > 0 && waitMs < durationMs(MAX_WAIT) ? wait : MAX_WAIT;
}

async function decodeResponse<T>(response: Response, endpoint: Endpoint): Promise<Answer<T>> {
  const { status, headers } = response;
  const text = await response.text();
  const index = headers.get("X-Consul-Index") ?? "";
  if (!response.ok && EXPECTED_STATUSES[endpoint]?.includes(status) !== true) {
    throw new ApiError(status, text, endpoint);
  }
  const isJson = headers.get("Content-Type")?.startsWith("application/json") === true;
  return {
    value: (isJson && text !== ""
      ? parseJson(text, endpoint)
      : text === ""
        ? undefined
        : text) as T,
    status,
    index,
    isIndexHidden: index === "" && response.type === "cors",
    lastContactMs: Number(headers.get("X-Consul-Lastcontact") ?? 0),
    isPartial: headers.get("X-Consul-Results-Filtered-By-ACLs") === "true",
    text,
  };
}

/**
 * Adds the text `ExactFlags` to each key whose flags a number cannot hold. Quotes inside of strings
 * are escaped, and do not match.
 */
function parseJson(text: string, endpoint: Endpoint): unknown {
  if (!/\/v1\/(kv|txn|history)/.test(endpoint)) return JSON.parse(text);
  return JSON.parse(text.replace(/"Flags": ?(\d{16,})/g, '$&,"ExactFlags":"$1"'));
}

function toCallError(error: unknown, endpoint: Endpoint, address: string): Error {
  if (error instanceof ApiError || error instanceof RangeError) return error;
  const { cause } = error as { readonly cause?: { readonly code?: string; message?: string } };
  const detail = /ALERT_(CERTIFICATE_REQUIRED|BAD_CERTIFICATE)$/.test(cause?.code ?? "")
    ? "the agent requires a valid client certificate: set tls.cert and tls.key, or CONSUL_CLIENT_CERT and CONSUL_CLIENT_KEY"
    : cause?.message || cause?.code || (error as Error).message;
  return new NoAnswerError(`no answer from ${address}: ${detail}`, {
    endpoint,
    reason: wasNotSent(error) ? "unreachable" : "broken",
    cause: error,
  });
}

/** Returns whether `fetch` has failed before it sent the request. */
export function wasNotSent(failure: unknown): boolean {
  const { cause } = failure as { readonly cause?: { readonly code?: string } };
  return NOT_SENT_CODES.has(cause?.code ?? "");
}

function shouldRetry(failure: Error, endpoint: Endpoint): boolean {
  const isIdempotent = IDEMPOTENT.test(endpoint);
  if (failure instanceof NoAnswerError) return isIdempotent || failure.reason === "unreachable";
  return isIdempotent && isTransient(failure);
}

/** Returns whether Node's `fetch` failed because the response body had no data for five minutes. */
export function isBodyTimeout(failure: unknown): boolean {
  const { cause } = failure as { readonly cause?: { readonly code?: string } };
  return cause?.code === "UND_ERR_BODY_TIMEOUT";
}

/** Returns whether the same call may succeed later. */
export function isTransient(failure: unknown): boolean {
  if (failure instanceof NoAnswerError) return true;
  if (!(failure instanceof ApiError)) return false;
  return TRANSIENT_STATUSES.has(failure.status) || TRANSIENT_REASONS.has(failure.reason);
}
