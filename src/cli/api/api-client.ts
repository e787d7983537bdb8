/**
 * The connections of a command to one agent's HTTP API, over the platform's network.
 *
 * Idle connections are reused: otherwise an import of many keys would exhaust the local ports.
 * Failures are ApiErrors with the messages of Go's HTTP client.
 */
import type { Duplex } from "node:stream";
import {
  Api,
  ApiError,
  unexpectedStatus,
  type ApiRequest,
  type ApiResponse,
  type RawResponse,
  type ValueOf,
} from "../../api/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { escapePath, escapeQuery, type Query } from "../../encoding/go/index.ts";
import { deadlineSignal, type Platform } from "../../platform/index.ts";
import { readApiConfig, type ApiConfig } from "./api-config.ts";
import { findApiProxy, type ApiProxy } from "./api-proxy.ts";
import { prefixErrors, type CommandContext } from "../base/command.ts";
import { connectionAdvice } from "./connection-advice.ts";
import { ConnectionPool, type HttpResponse } from "./connection-pool.ts";

/** The time limit for connecting, which is the default of Go's HTTP client. */
const DIAL_TIMEOUT_MS = 30_000;
/** The size limit of a response body. It is close to the maximum length of a string in V8. */
const BODY_MAX_BYTES = 500 * 1024 * 1024;
const REDIRECTS_MAX = 10;

export class ApiClient extends Api implements Disposable {
  readonly #config: ApiConfig;
  readonly #platform: Platform;
  readonly #setAdvice: CommandContext["setAdvice"];
  readonly #pool = new ConnectionPool();
  #proxy: Promise<ApiProxy | undefined> | undefined;

  /** @param setAdvice receives what to do after each failed connection */
  constructor(config: ApiConfig, platform: Platform, setAdvice?: CommandContext["setAdvice"]) {
    super((request) => this.#exchange(request));
    this.#config = config;
    this.#platform = platform;
    this.#setAdvice = setAdvice;
  }

  /** The agent's URL, such as `http://127.0.0.1:8500`. */
  get origin(): string {
    return this.#config.origin;
  }

  /** The file from which the requests get their token, if there is one. */
  get tokenFile(): ApiConfig["tokenFile"] {
    return this.#config.tokenFile;
  }

  /**
   * Returns the token that the command would get if it started again now, or "" for none.
   *
   * @throws if its token file is unreadable or invalid, or has been emptied
   */
  async readToken(): Promise<string> {
    return (await this.tokenFile?.readAfresh()) ?? this.#config.headers["X-Consul-Token"] ?? "";
  }

  /**
   * Returns the response, whatever its status. Follows redirects on the same host.
   *
   * @throws {ApiError} if there is no response, or if a redirect would drop a write
   */
  async #exchange(request: ApiRequest): Promise<RawResponse> {
    return this.#withUrlInErrors(request, async (target) => {
      const { bodyMaxBytes, filterBody } = request;
      const read = (given: HttpResponse) => {
        const isFiltered = filterBody !== undefined && given.status === 200;
        const one = isFiltered ? { ...given, body: filterBody(given.body) } : given;
        return bodyMaxBytes === undefined ? readText(one) : readAtMost(one, bodyMaxBytes);
      };

      let response = await this.#open(request, target);
      let body = await read(response);
      for (let hop = 0; isRedirect(response.status); hop += 1) {
        if (hop === REDIRECTS_MAX) throw failed(`stopped after ${REDIRECTS_MAX} redirects`);
        const next = redirectTarget(response, this.#config.origin);
        requireRepeatable(request, response.status, next);
        response = await this.#open(request, next);
        body = await read(response);
      }

      const { status, headers } = response;
      return { status, headers, body: body ?? "", isTooLarge: body === undefined };
    });
  }

  /**
   * Returns the chunks of a response as they arrive.
   *
   * @throws {ApiError} as `call` does
   */
  async stream(request: ApiRequest): Promise<AsyncIterable<Buffer>> {
    return this.#withUrlInErrors(request, async (target) => {
      const response = await this.#open(request, target);
      if (response.status !== 200) {
        throw unexpectedStatus(response.status, await readText(response));
      }
      return response.body;
    });
  }

  /**
   * Sends a request and returns the whole response body as bytes.
   *
   * @throws {ApiError} as `call` does
   */
  async fetchBytes(request: ApiRequest): Promise<Uint8Array> {
    const chunks: Uint8Array[] = [];
    try {
      for await (const chunk of await this.stream(request)) chunks.push(chunk);
    } catch (error) {
      throw error instanceof RollcallError ? error : failed("unexpected EOF", error);
    }
    return Buffer.concat(chunks);
  }

  [Symbol.dispose](): void {
    this.#pool[Symbol.dispose]();
  }

  /** Adds the method and the URL to the message of a connection error. */
  async #withUrlInErrors<T>(
    request: ApiRequest,
    exchange: (target: string) => Promise<T>,
  ): Promise<T> {
    const target = this.#targetOf(request);
    try {
      const result = await exchange(target);
      this.#setAdvice?.(undefined);
      return result;
    } catch (error) {
      if (!(error instanceof RollcallError) || error.code !== "net/dial") throw error;
      this.#setAdvice?.(connectionAdvice(error.message, this.#config));
      const verb = `${request.method.slice(0, 1)}${request.method.slice(1).toLowerCase()}`;
      const { origin, tls } = this.#config;
      const text = `${verb} "${origin}${target}": ${withTlsAdvice(messageOf(error), tls)}`;
      const outcome = error instanceof ApiError ? error.outcome : "unknown";
      throw new ApiError("net/dial", text, { cause: error, outcome });
    }
  }

  #targetOf({ method, path, query = [] }: ApiRequest): string {
    const all: Query = [
      ...query,
      ...this.#config.query,
      ...(this.#config.stale && method === "GET" ? ([["stale", ""]] as const) : []),
    ];
    const search = all.length === 0 ? "" : `?${escapeQuery(all)}`;
    // Agents redirect a name that starts with an unescaped slash. They always redirect keys.
    const escaped = escapePath(path.toWellFormed()).replace(/^(?!\/v1\/kv\/)(.*?\/)\//, "$1%2F");
    return `${this.#config.pathPrefix}${escaped}${search}`;
  }

  /** Sends a request with the current token, and repeats it if a rotation has overtaken it. */
  async #open(request: ApiRequest, target: string): Promise<HttpResponse> {
    const { tokenFile } = this.#config;
    if (tokenFile === undefined || request.token !== undefined) {
      return this.#openOnce(request, target);
    }

    const token = await tokenFile.read();
    const response = await this.#openOnce(token === "" ? request : { ...request, token }, target);
    if (response.status !== 403 || isUpload(request)) return response;

    const newest = await tokenFile.read(0);
    if (newest === token) return response;
    await readText(response);
    return this.#openOnce({ ...request, token: newest }, target);
  }

  async #openOnce(
    { method, body = "", token, isVisit = this.#config.isVisit, signal }: ApiRequest,
    target: string,
  ): Promise<HttpResponse> {
    const proxy = await (this.#proxy ??= findApiProxy(this.#config, this.#platform));
    const sent = typeof body === "string" ? Buffer.from(body) : body;
    const headers: Record<string, string | number> = {
      Host: this.#config.origin.replace(/^\w+:\/\//, ""),
      "User-Agent": "rollcall",
      ...this.#config.headers,
      ...proxy?.headers,
      ...(token === undefined ? {} : { "X-Consul-Token": token }),
      ...(isVisit === true && { "X-Rollcall-Visit": "true" }),
    };
    const isWrite = method === "PUT" || method === "POST";
    if (!(sent instanceof Uint8Array)) headers["Transfer-Encoding"] = "chunked";
    else if (isWrite || sent.byteLength > 0) headers["Content-Length"] = sent.byteLength;

    // The pool writes the request as soon as it has a connection.
    let outcome: ApiError["outcome"] = "not-sent";
    try {
      signal?.throwIfAborted();
      const response = await this.#pool.send({
        method,
        target: (proxy?.targetPrefix ?? "") + target,
        headers,
        body: sent,
        dial: () => dial(this.#config, this.#platform, proxy, signal),
        onConnected: () => void (outcome = "unknown"),
        signal,
      });
      return { ...response, body: withAbort(response.body, signal) };
    } catch (error) {
      if (signal?.aborted === true) throw aborted(error, outcome);
      if (!(error instanceof RollcallError)) throw failed(messageOf(error), error, outcome);
      throw new ApiError(error.code, error.message, { cause: error.cause, outcome });
    }
  }
}

/** Ends the body with `request/aborted` if the signal aborts. */
async function* withAbort(
  body: AsyncIterable<Buffer>,
  signal: AbortSignal | undefined,
): AsyncGenerator<Buffer, void> {
  try {
    yield* body;
    // Node ends a body without an error if its length is unknown, and the connection closes.
    signal?.throwIfAborted();
  } catch (error) {
    throw signal?.aborted === true ? aborted(error) : error;
  }
}

/**
 * Creates a client for the agent that the flags and the environment select.
 *
 * @throws {Failure} `Error connecting to Consul agent: …` if the settings are invalid
 */
export async function createApiClient(
  context: CommandContext,
  options?: { readonly toleratesTokenFile: boolean },
): Promise<ApiClient> {
  const reading = readApiConfig(context, {}, options);
  const config = await prefixErrors("Error connecting to Consul agent", reading);
  return new ApiClient(config, context.platform, context.setAdvice);
}

export type AgentSelf = ValueOf<"GET /v1/agent/self">;

const SELF_ERROR_PREFIX = "Error querying Consul agent";

/**
 * Returns the agent's description of itself; undefined if the token lacks `agent:read`, which most
 * commands do not need. Commands that retry their requests call it first, so that a wrong address
 * or an unknown token ends them.
 *
 * @throws {Failure}
 */
export function readSelfIfAllowed(api: ApiClient): Promise<AgentSelf | undefined> {
  const request = api.request("GET /v1/agent/self").then((response) => {
    const { reason } = response;
    const isDenied = reason === "permission-denied" || reason === "token-unresolved";
    return isDenied ? undefined : response.value();
  });
  return prefixErrors(SELF_ERROR_PREFIX, request);
}

/**
 * Returns the agent's datacenter and node name. The token needs `agent:read`.
 *
 * @throws {Failure} with `errorPrefix`
 */
export async function readAgentSelf(
  api: ApiClient,
  errorPrefix = SELF_ERROR_PREFIX,
): Promise<AgentSelf["Config"]> {
  return (await prefixErrors(errorPrefix, api.call("GET /v1/agent/self"))).Config;
}

async function readText(response: HttpResponse): Promise<string> {
  const body = await readAtMost(response, BODY_MAX_BYTES);
  if (body === undefined) throw failed(`the response exceeds ${BODY_MAX_BYTES} bytes`);
  return body;
}

/** Returns the body, or closes the connection and returns undefined if the body is larger. */
async function readAtMost({ body }: HttpResponse, maxBytes: number): Promise<string | undefined> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  try {
    for await (const chunk of body) {
      sizeBytes += chunk.byteLength;
      if (sizeBytes > maxBytes) return undefined;
      chunks.push(chunk);
    }
  } catch (error) {
    if (error instanceof RollcallError) throw error;
    throw failed("unexpected EOF", error);
  }
  return Buffer.concat(chunks).toString("utf8");
}

const isUpload = ({ body }: ApiRequest): boolean =>
  typeof body === "object" && !(body instanceof Uint8Array);

const isRedirect = (status: number): boolean => [301, 302, 303, 307, 308].includes(status);

/**
 * Refuses a redirect that would drop a write. Only 307 and 308 ask for the same method again, and a
 * body that is a stream cannot be sent twice.
 */
function requireRepeatable(request: ApiRequest, status: number, target: string): void {
  if (request.method === "GET" || (status >= 307 && !isUpload(request))) return;
  const advice = "Set -http-addr or CONSUL_HTTP_ADDR to an address that is not redirected";
  const text = `the request had no effect, because it was redirected to ${target}. ${advice}`;
  throw unexpectedStatus(status, text);
}

/**
 * Returns the target of a redirect. Agents redirect paths such as `/v1/kv/a//b`. Redirects to other
 * hosts are refused: they would receive the ACL token.
 */
function redirectTarget({ status, headers }: HttpResponse, origin: string): string {
  const given = headers.get("location");
  if (given === undefined) throw failed(`${status} response missing Location header`);
  const location = given.startsWith(`${origin}/`) ? given.slice(origin.length) : given;
  if (!location.startsWith("/") || location.startsWith("//") || /[^\x21-\x7e]/.test(location)) {
    throw failed(`${status} response redirects to another host: ${location}`);
  }
  return location;
}

/** Names the flags that are missing for a failed handshake. */
function withTlsAdvice(message: string, tls: ApiConfig["tls"]): string {
  const { ca, cert } = tls?.context ?? {};
  // A server written in Go also sends the alert "bad certificate" if the client has no certificate.
  if (
    cert === undefined &&
    /tls: (certificate required|bad certificate|handshake f)/.test(message)
  ) {
    return `${message}. If the agent requires a client certificate, set -client-cert and -client-key`;
  }
  if (ca === undefined && message.endsWith("certificate signed by unknown authority")) {
    return `${message}. Set -ca-file to the CA that signed the agent's certificate`;
  }
  return message;
}

/** Whether a request has failed in the TLS handshake with the agent. */
export const isTlsFailure = (error: RollcallError): boolean =>
  error.code === "net/dial" && /\b(?:tls|x509): /.test(messageOf(error.cause));

function failed(text: string, cause?: unknown, outcome: ApiError["outcome"] = "unknown"): ApiError {
  return new ApiError("net/dial", text, { cause, outcome });
}

/** Returns whether the agent has refused a path because it has an unprintable character. */
export const isPathRefused = ({ status, body }: ApiResponse): boolean =>
  status === 400 && body === "";

function aborted(cause: unknown, outcome: ApiError["outcome"] = "unknown"): ApiError {
  return new ApiError("request/aborted", "context canceled", { cause, outcome });
}

async function dial(
  { remote, tls }: ApiConfig,
  { clock, network }: Platform,
  proxy: ApiProxy | undefined,
  ofRequest: AbortSignal | undefined,
): Promise<Duplex> {
  using deadline = deadlineSignal(clock, DIAL_TIMEOUT_MS, {
    signal: ofRequest,
    timeoutError: () => failed("i/o timeout"),
    countsPauses: true,
  });
  const { signal } = deadline;
  if (proxy !== undefined) return await proxy.connect(signal);
  return await network.connect(remote, { signal, ...(tls === undefined ? {} : { tls }) });
}
