/**
 * Sends requests with `node:http` on connections of the platform, and keeps idle connections for
 * later requests. Errors have the messages of Go's client.
 */
import {
  Agent,
  request as startRequest,
  validateHeaderValue,
  type ClientRequest,
  type ClientRequestArgs,
  type IncomingMessage,
} from "node:http";
import type { Duplex } from "node:stream";
import { pipeline } from "node:stream/promises";
import { messageOf, RollcallError } from "../../errors/index.ts";

export interface HttpRequest {
  readonly method: string;
  /** The path and the query, percent-encoded. */
  readonly target: string;
  readonly headers: Readonly<Record<string, string | number>>;
  /** Slices are sent as chunks, so `headers` must have `Transfer-Encoding`. */
  readonly body: Uint8Array | AsyncIterable<Uint8Array>;
  /** Opens a connection, if the pool has no idle one. */
  readonly dial: () => Promise<Duplex>;
  /** Is called when the request has a connection, from which on the agent can receive it. */
  readonly onConnected: () => void;
  /** Closes the connection, also while the body of the response is read. */
  readonly signal: AbortSignal | undefined;
}

export interface HttpResponse {
  readonly status: number;
  /**
   * The headers, by their names in lower case. Of several headers with one name, the last one
   * counts.
   */
  readonly headers: ReadonlyMap<string, string>;
  /**
   * The body, which must be read to its end before the connection can be used again. Reading throws
   * if the connection closes early.
   */
  readonly body: AsyncGenerator<Buffer, void>;
}

/** The largest size of the status line and the headers of a response. */
const HEAD_MAX_BYTES = 1024 * 1024;
const PROTOCOL = "HTTP/1.";

type DialOptions = ClientRequestArgs & Pick<HttpRequest, "dial">;

/** Node's connection pool, without sockets or timers of its own. */
class PlatformAgent extends Agent {
  override createConnection(
    { dial }: DialOptions,
    done: (error: Error | null, stream: Duplex) => void,
  ): undefined {
    const use = (stream: Duplex): void => {
      // A connection of the platform stays writable after the other side has closed it. The pool
      // would then send the next request on it, so destroy it.
      stream.on("end", () => stream.destroy());
      // Node calls `ref` when it reuses a connection, and a simulated connection lacks that method.
      done(null, "ref" in stream ? stream : Object.assign(stream, { ref: () => {} }));
    };
    dial().then(use, done as (error: Error) => void);
  }

  /** Keeps each idle connection. Node's version of this method needs a `net.Socket`. */
  override keepSocketAlive(): boolean {
    return true;
  }
}

export class ConnectionPool implements Disposable {
  readonly #agent = new PlatformAgent({ keepAlive: true });

  /**
   * Sends a request, and resolves when the headers of its response have arrived.
   *
   * @throws {RollcallError} `net/dial` if there is no response
   */
  async send(given: HttpRequest): Promise<HttpResponse> {
    const { method, target, headers, body, dial, onConnected, signal } = given;
    requireValidHeaders(headers);
    const options: DialOptions = {
      agent: this.#agent,
      dial,
      method,
      path: target,
      headers,
      setHost: false,
      maxHeaderSize: HEAD_MAX_BYTES,
      signal,
    };
    const request = startRequest(options);

    let hasReceived = false;
    let failure: Error | undefined;
    request.on("socket", (stream) => {
      onConnected();
      stream.prependOnceListener("data", () => (hasReceived = true));
    });
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const fail = (error?: unknown): void => reject((failure ??= toGoError(error, hasReceived)));
      // These listeners stay, because the request also emits the errors in the response's body.
      request.on("response", resolve).on("error", fail).on("close", fail);

      // The agent can refuse a request before it has read the body, so the response is awaited
      // during the upload.
      if (body instanceof Uint8Array) request.end(body);
      else pipeline(body, request, { end: false }).then(() => request.end(), abortWith(request));
    });

    return {
      status: response.statusCode ?? 0,
      headers: headersOf(response),
      body: readBody(request, response, () => failure),
    };
  }

  /** Closes all connections, including those that are in use. */
  [Symbol.dispose](): void {
    this.#agent.destroy();
  }
}

const abortWith = (request: ClientRequest) => (error: Error) => void request.destroy(error);

function requireValidHeaders(headers: HttpRequest["headers"]): void {
  for (const [name, value] of Object.entries(headers)) {
    try {
      validateHeaderValue(name, String(value));
    } catch (error) {
      throw failed(`net/http: invalid header field value for ${JSON.stringify(name)}`, error);
    }
  }
}

function headersOf({ headersDistinct }: IncomingMessage): HttpResponse["headers"] {
  const entries = Object.entries(headersDistinct);
  return new Map(entries.map(([name, values]) => [name, values?.at(-1) ?? ""]));
}

/** @param failureOf returns the error that has ended the request, if there is one */
async function* readBody(
  request: ClientRequest,
  response: IncomingMessage,
  failureOf: () => Error | undefined,
): AsyncGenerator<Buffer, void> {
  try {
    yield* response as AsyncIterable<Buffer>;
  } catch (error) {
    // After a connection has closed early, Node's iterator skips the bytes that are still buffered.
    // `monitor` would lose the last lines of an agent's log, so they are read here.
    let rest: Buffer | null;
    while ((rest = response.read() as Buffer | null) !== null) yield rest;
    throw failureOf() ?? failed("unexpected EOF", error);
  } finally {
    const isUploading = !request.writableEnded;
    if (isUploading) request.destroy();
  }
}

/**
 * Converts an error of Node's client to that of Go's.
 *
 * @param error undefined if the connection has closed without an error
 * @param hasReceived whether a part of the response has arrived
 */
function toGoError(error: unknown, hasReceived: boolean): Error {
  if (error instanceof RollcallError) return error;
  const { code = "", rawPacket } = (error ?? {}) as { code?: unknown; rawPacket?: Buffer };
  const malformed = (detail: string) => failed(`malformed HTTP response (${detail})`, error);

  if (error === undefined || code === "ECONNRESET" || code === "ERR_STREAM_PREMATURE_CLOSE") {
    return failed(hasReceived ? "unexpected EOF" : "EOF", error);
  }
  if (code === "HPE_INVALID_CHUNK_SIZE") return failed("invalid byte in chunk length", error);
  if (code === "HPE_HEADER_OVERFLOW") return malformed("line too long");
  // The reason of a signal that aborts while connecting is a `DOMException`, with a numeric code.
  if (!String(code).startsWith("HPE_")) return failed(messageOf(error), error);

  const [line = ""] = (rawPacket?.toString("latin1") ?? "").split("\r\n", 1);
  const start = rawPacket?.toString("latin1", 0, PROTOCOL.length);
  return malformed(JSON.stringify(start === PROTOCOL ? line : (start ?? "")));
}

const failed = (message: string, cause: unknown): RollcallError =>
  new RollcallError("net/dial", message, { cause });
