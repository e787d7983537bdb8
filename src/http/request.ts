/** The HTTP request that a route handler receives. */
import type { IncomingHttpHeaders } from "node:http";
import type { RuntimeConfig } from "../config/index.ts";
import { RollcallError } from "../errors/index.ts";
import { decodeKeyText } from "../encoding/go/index.ts";
import { requireNoDroppedField } from "../encoding/json/index.ts";
import type { Account } from "../limits/index.ts";
import {
  checkJsonKeys,
  checkJsonValues,
  checkRequest,
  LimitError,
  LIMITS,
} from "../limits/index.ts";
import { jsonDecoder, type DecodeOptions, type Static, type TSchema } from "../model/index.ts";
import type { SerialQueue } from "../platform/index.ts";
import type { UsingCall } from "../rpc/top/index.ts";
import { DEFAULT_BODY_LIMIT, type BodyLimit, type Exchange } from "./connection/exchange.ts";
import type { HttpContext } from "./local-agent.ts";
import type { Query } from "./query-string.ts";
import type { Pause } from "./response.ts";
import type { SharedWatches } from "./routes/watch-stream.ts";

/**
 * The size from which a part of a request needs a memory account. Smaller parts are never refused.
 */
const COUNTED_MIN_BYTES = 8192;
/**
 * The number of results that may wait for their encoding even if they exceed the memory limit. On a
 * server, most of their estimated memory belongs to the state anyway.
 */
const FEW_RESULTS = 8;

export class HttpRequest {
  readonly context: HttpContext;
  readonly config: RuntimeConfig;
  readonly path: string;
  /** The path after the prefix of its route: the `:key` of `/v1/kv/:key`. */
  readonly pathParameter: string;
  readonly query: Query;
  readonly watches: SharedWatches;
  /** The queue of `encodeLarge`, which all requests of its priority share. */
  readonly largeEncodings: {
    readonly priority: "watch" | "bulk";
    readonly queue: SerialQueue;
  };
  /** IP address of the client; empty on a Unix socket. */
  readonly peerHost: string;
  readonly #exchange: Exchange;
  #account: Account | undefined;
  #signal: AbortSignal | undefined;
  /** Headers of the response if the handler fails. */
  errorHeaders: readonly string[] = [];
  /** The text of a denied access that the response reports with another status than 403, or "". */
  denial = "";
  /** The decoded JSON body, for the audit log. */
  decodedBody: unknown;
  /** Whether this is a transaction that only reads, although its method is PUT. */
  isReadOnlyTransaction = false;
  /**
   * What the request uses, for the record of usage. It is set only if this agent records it.
   */
  use: UsingCall | undefined;

  constructor(
    exchange: Exchange,
    parts: Pick<
      HttpRequest,
      "context" | "config" | "path" | "pathParameter" | "query" | "watches" | "largeEncodings"
    >,
  ) {
    this.context = parts.context;
    this.config = parts.config;
    this.path = parts.path;
    this.pathParameter = parts.pathParameter;
    this.query = parts.query;
    this.watches = parts.watches;
    this.largeEncodings = parts.largeEncodings;
    this.peerHost = exchange.peer.host;
    this.#exchange = exchange;
  }
  /**
   * Counts memory until `releaseMemory`. Closing the connection would not free it: a write waits
   * for a leader without its client.
   *
   * @throws {LimitError} `memory_requests`
   */
  reserveMemory(sizeBytes: number): void {
    if (sizeBytes < COUNTED_MIN_BYTES) return;
    const account = (this.#account ??= this.context.memory.open("requests", this.peerHost));
    if (!account.grow(sizeBytes)) throw account.exceeded();
  }
  releaseMemory(): void {
    this.#account?.[Symbol.dispose]();
  }
  /**
   * Whether a cached result is acceptable (`?cached`) and caching is enabled
   * (`http_config.use_cache`).
   */
  get wantsCached(): boolean {
    return this.query.has("cached") && this.config.http.useCache;
  }
  /** Whether this is a read of the web UI, or of another tool with which people browse. */
  get isVisit(): boolean {
    const isRead = this.#exchange.method === "GET" || this.isReadOnlyTransaction;
    return isRead && this.headers["x-rollcall-visit"] === "true";
  }
  get headers(): IncomingHttpHeaders {
    return this.#exchange.headers;
  }
  /** Returns a header's value, or "" if it was not sent. */
  header(name: string): string {
    const value = this.#exchange.headers[name];
    return typeof value === "string" ? value : "";
  }
  /**
   * The length of the body that the client has declared. Undefined if the body is chunked or
   * missing.
   */
  get contentLength(): number | undefined {
    const text = this.#exchange.headers["content-length"];
    return text === undefined ? undefined : Number(text);
  }
  /** The signal of a blocking query: the agent also closes its connection at once when it stops. */
  get signal(): AbortSignal {
    this.#exchange.markAsBlocking();
    return this.disconnectSignal;
  }
  /**
   * Aborts when the client closes its connection, or only its side, before the response. Created on
   * first use.
   */
  get disconnectSignal(): AbortSignal {
    if (this.#signal !== undefined) return this.#signal;
    const controller = new AbortController();
    this.#exchange.abortWhenClientEnds();
    this.#exchange.onAborted(() => controller.abort(new RollcallError("request/aborted")));
    this.#signal = controller.signal;
    return controller.signal;
  }
  /**
   * Runs the encoding of a large response in portions. Each priority runs one at a time, which
   * limits the incomplete responses in memory.
   *
   * @param value is in memory while the encoding waits
   * @throws `memory_replies`, the signal's reason if the client disconnects, or the error of the
   *   encoding
   */
  async encodeLarge<T>(
    encoding: (pause: Pause) => Promise<T>,
    value: object,
    signal = this.disconnectSignal,
  ): Promise<T> {
    const { scheduler } = this.context.platform;
    const { priority, queue } = this.largeEncodings;
    using account = this.context.memory.open("replies", this.peerHost);
    const fits = queue.size === 0 || account.hold(value);
    if (!fits && queue.size >= FEW_RESULTS) throw account.exceeded();
    const pause: Pause = () => scheduler.yield(priority, "large responses", signal);
    return await queue.run(async () => {
      await scheduler.wait(priority, "large responses", signal);
      return await encoding(pause);
    });
  }
  /**
   * Returns the whole body; no promise if it has been received already.
   *
   * @throws {RollcallError} `request/too-large`, `request/aborted`
   */
  readBody(limit: BodyLimit = DEFAULT_BODY_LIMIT): Uint8Array | Promise<Uint8Array> {
    try {
      const body = this.#exchange.readBody(limit);
      if (!(body instanceof Promise)) return this.#countBody(body);
      return body.then(
        (bytes) => this.#countBody(bytes),
        (error: unknown) => this.#failBody(error),
      );
    } catch (error) {
      return this.#failBody(error);
    }
  }

  /**
   * Returns the body as it is received, without a limit.
   *
   * @throws {RollcallError} `request/aborted`
   */
  async *bodyChunks(): AsyncGenerator<Uint8Array, void> {
    try {
      yield* this.#exchange.bodyChunks();
    } catch {
      throw new RollcallError("request/aborted");
    }
  }

  #countBody(body: Uint8Array): Uint8Array {
    this.reserveMemory(body.length);
    return body;
  }

  /**
   * Closes the connection after the response, because the rest of the body would be parsed as the
   * next request.
   */
  #failBody(error: unknown): never {
    this.#exchange.closeAfterResponse();
    throw error;
  }
}

/** The estimated memory of one decoded object, with the default values of its fields. */
const OBJECT_BYTES = 384;
const OPEN_OBJECT = 0x7b;

/** Estimates the memory of a JSON text after decoding. Braces in strings count as objects too. */
export function estimateDecodedBytes(json: Uint8Array): number {
  let count = 0;
  // Stop counting at the limit, because a body with more values is refused before it is decoded.
  for (
    let at = 0;
    count < LIMITS.request_values.value && (at = json.indexOf(OPEN_OBJECT, at) + 1) > 0;
  ) {
    count++;
  }
  return json.length + count * OBJECT_BYTES;
}

/**
 * Decodes and checks a JSON body whose values were counted.
 *
 * @throws {LimitError} , or the error of `decode`
 */
export function decodeChecked<T>(body: Uint8Array, decode: (text: string) => T): T {
  const text = checkJsonKeys(decodeKeyText(body));
  const value = decode(text);
  checkRequest(value, body.length, "write");
  requireNoDroppedField(text);
  return value;
}

export interface BodyReaderOptions {
  /** Start of error texts; default: `Request decode failed: `. */
  readonly errorPrefix?: string;
  /** JSON to decode instead of an empty body; default: an empty body is an error. */
  readonly emptyBody?: string;
}

/**
 * Returns a function that reads a JSON body. It returns no promise if the body has been received
 * already, and throws `request/bad` if the body is invalid.
 */
export function jsonBodyReader<T extends TSchema>(
  schema: T,
  options: DecodeOptions<T> & BodyReaderOptions,
): (request: HttpRequest, limit?: BodyLimit) => Static<T> | Promise<Static<T>> {
  const { errorPrefix = "Request decode failed: ", emptyBody = "" } = options;
  const parse = jsonDecoder(schema, { decodeUnusual: decodeChecked, ...options });
  const decode = (request: HttpRequest, bytes: Uint8Array): Static<T> => {
    request.reserveMemory(estimateDecodedBytes(bytes));
    try {
      checkJsonValues(bytes);
      return (request.decodedBody = parse(bytes.length === 0 ? emptyBody : bytes));
    } catch (error) {
      if (!(error instanceof RollcallError) || error instanceof LimitError) throw error;
      throw badRequest(errorPrefix + error.message);
    }
  };
  return (request, limit) => {
    const body = request.readBody(limit);
    return body instanceof Promise
      ? body.then((bytes) => decode(request, bytes))
      : decode(request, body);
  };
}

/** Returns the limit that a configuration key sets, with Consul's error text. */
export function configuredBodyLimit(
  { contentLength }: HttpRequest,
  key: "kv_max_value_size" | "txn_max_req_len",
  maxBytes: number,
): BodyLimit {
  const tooLarge = (): RollcallError => {
    const size = contentLength === undefined ? "" : `(${contentLength} bytes)`;
    const url = `https://www.consul.io/docs/agent/config/config-files#${key}`;
    const text = `Request body${size} too large, max size: ${maxBytes} bytes. See ${url}.`;
    return new RollcallError("request/too-large", text);
  };
  return { maxBytes, tooLarge };
}

export function badRequest(text: string): RollcallError {
  return new RollcallError("request/bad", text);
}
