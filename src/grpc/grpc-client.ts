/**
 * A gRPC client on one connection of the platform. Its errors have the texts of grpc-go, which
 * health checks report.
 */
import { STATUS_CODES } from "node:http";
import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders } from "node:http2";
import type { Duplex } from "node:stream";
import { afterRunningFor, every, protectSession, type Clock } from "../platform/index.ts";
import { FrameReader, toFrames } from "./frames.ts";
import { errorOfHeaders, GrpcError, type Status } from "./status.ts";

export interface CallRequest {
  readonly authority: string;
  /** The method to call, in the form `/package.Service/Method`. */
  readonly path: string;
  readonly metadata?: Readonly<Record<string, string>>;
  readonly message: Uint8Array;
  readonly responseMaxBytes: number;
  /** The server learns it too. Default: none. */
  readonly timeoutMs?: number;
  /** Cancels the call. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Starts an HTTP/2 session on a connected stream. Requests name their real authority in a header:
 * some are invalid in a URL.
 */
export async function openSession(stream: Duplex): Promise<ClientHttp2Session> {
  stream.on("error", () => {}); // The session reports it too.
  // Loaded on first use, which makes agents start faster.
  const { connect } = await import("node:http2");
  const session = connect("http://localhost", {
    createConnection: () => stream,
    settings: { enablePush: false },
  });
  protectSession(session);
  return session;
}

export class GrpcClient implements Disposable {
  readonly #clock: Clock;
  readonly #stream: Duplex;
  readonly #session: ClientHttp2Session;
  #isHttp2 = false;

  /** Takes ownership of the stream. */
  static async open(stream: Duplex, clock: Clock): Promise<GrpcClient> {
    return new GrpcClient(stream, await openSession(stream), clock);
  }

  private constructor(stream: Duplex, session: ClientHttp2Session, clock: Clock) {
    this.#clock = clock;
    this.#stream = stream;
    this.#session = session;
    session.on("remoteSettings", () => (this.#isHttp2 = true));
    session.on("error", () => {}); // "close" follows and ends the calls.
    keepAlive(clock, session);
  }

  /**
   * Calls a method with one response.
   *
   * @throws like `call`, also if there is no response
   */
  async unary(request: CallRequest): Promise<Uint8Array> {
    let response: Uint8Array | undefined;
    await this.call(request, (message) => (response ??= message));
    if (response === undefined) throw new Error("EOF");
    return response;
  }

  /**
   * Calls a method, and resolves when it has ended with the status "ok".
   *
   * @param receive takes ownership of each response; an error of it cancels the call
   * @throws {GrpcError} for any other end, or the signal's reason
   */
  async call(request: CallRequest, receive: (message: Uint8Array) => void): Promise<void> {
    const { signal, timeoutMs } = request;
    signal?.throwIfAborted();
    if (this.#session.closed || this.#session.destroyed) throw this.#closedError();
    const timeout = timeoutMs && `${Math.min(Math.ceil(timeoutMs), 99_999_999)}m`;
    const call = this.#session.request({
      ...request.metadata,
      ":method": "POST",
      ":path": request.path,
      ":authority": request.authority,
      "content-type": "application/grpc",
      "user-agent": "grpc-rollcall",
      te: "trailers",
      "grpc-timeout": timeout,
    });
    call.end(toFrames([request.message]));
    let abort = (): void => {};
    let deadline: Disposable | undefined;
    try {
      await new Promise<void>((resolve, reject) => {
        abort = () => reject(signal?.reason);
        signal?.addEventListener("abort", abort);
        if (timeoutMs) {
          deadline = afterRunningFor(this.#clock, timeoutMs, () => reject(deadlineExceeded()));
        }
        this.#read(call, new FrameReader(request.responseMaxBytes), receive).then(resolve, reject);
      });
    } finally {
      signal?.removeEventListener("abort", abort);
      deadline?.[Symbol.dispose]();
      call.removeAllListeners("data").close(CANCEL);
    }
  }

  [Symbol.dispose](): void {
    this.#session.destroy();
    this.#stream.destroy();
  }

  #read(
    call: ClientHttp2Stream,
    reader: FrameReader,
    receive: (message: Uint8Array) => void,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      let last: IncomingHttpHeaders | undefined;
      call.on("response", (headers) => {
        last = headers;
        const { "content-type": type, ":status": httpStatus = 0 } = headers;
        const isGrpc = httpStatus === 200 && type?.startsWith("application/grpc") === true;
        if (!isGrpc) reject(unexpectedResponse(httpStatus, type));
      });
      call.on("trailers", (trailers: IncomingHttpHeaders) => (last = trailers));
      call.on("data", (chunk: Uint8Array) => {
        try {
          reader.append(chunk);
          for (let next = reader.next(); next !== undefined; next = reader.next()) {
            if (next instanceof GrpcError) throw next;
            receive(next);
          }
          reader.shrink();
        } catch (error) {
          reject(error);
        }
      });
      call.on("error", () => {}); // "close" follows.
      call.on("close", () => {
        const hasStatus = last?.["grpc-status"] !== undefined;
        const error = hasStatus ? errorOfHeaders(last) : this.#errorWithoutStatus(call, last);
        if (error !== undefined) reject(error);
        else if (reader.capacity > 0) reject(new GrpcError("internal", "unexpected EOF"));
        else resolve();
      });
    });
  }

  #errorWithoutStatus({ rstCode }: ClientHttp2Stream, headers: object | undefined): GrpcError {
    if (headers !== undefined && rstCode === 0 && !this.#session.destroyed) {
      return new GrpcError("internal", "server closed the stream without sending trailers");
    }
    return this.#session.destroyed ? this.#closedError() : streamResetError(rstCode);
  }

  #closedError(): GrpcError {
    const text = this.#isHttp2 ? "transport is closing" : "connection closed";
    return new GrpcError("unavailable", text);
  }
}

/**
 * The interval of keepalive pings. Consul's servers close a connection whose pings are less than 15
 * s apart.
 */
const PING_EVERY_MS = 30_000;

/**
 * Pings the peer until the session closes. Destroys the session if a ping has no response before
 * the next one.
 */
function keepAlive(clock: Clock, session: ClientHttp2Session): void {
  let hasResponded = true;
  const pings = every(clock, PING_EVERY_MS, () => {
    if (!hasResponded) session.destroy();
    // Node sends no pings on a session that waits for its last calls.
    if (session.closed || session.destroyed) return;
    hasResponded = false;
    session.ping(() => (hasResponded = true));
  });
  session.once("close", () => pings[Symbol.dispose]());
}

/** The HTTP/2 error code with which a stream is canceled. */
const CANCEL = 8;

export const deadlineExceeded = (): GrpcError =>
  new GrpcError("deadlineExceeded", "context deadline exceeded");

const STATUS_OF_HTTP: Readonly<Record<number, Status>> = {
  400: "internal",
  401: "unauthenticated",
  403: "permissionDenied",
  404: "unimplemented",
  429: "unavailable",
  502: "unavailable",
  503: "unavailable",
  504: "unavailable",
};

/** Returns the error for a response of an HTTP/2 server that does not support gRPC. */
function unexpectedResponse(httpStatus: number, contentType: string | undefined): GrpcError {
  const transport =
    contentType === undefined
      ? "missing content-type field"
      : `received the unexpected content-type ${JSON.stringify(contentType)}`;
  const status = `${STATUS_CODES[httpStatus] ?? ""}: HTTP status code ${httpStatus}`;
  const code = STATUS_OF_HTTP[httpStatus] ?? "unknown";
  return new GrpcError(code, `${status}; transport: ${transport}`);
}

/** HTTP/2 error codes (RFC 9113 §7) and grpc-go's status for each; index = wire value. */
const HTTP2_ERRORS: readonly (readonly [name: string, code: Status])[] = [
  ["NO_ERROR", "internal"],
  ["PROTOCOL_ERROR", "internal"],
  ["INTERNAL_ERROR", "internal"],
  ["FLOW_CONTROL_ERROR", "resourceExhausted"],
  ["SETTINGS_TIMEOUT", "internal"],
  ["STREAM_CLOSED", "unknown"],
  ["FRAME_SIZE_ERROR", "unknown"],
  ["REFUSED_STREAM", "unavailable"],
  ["CANCEL", "canceled"],
  ["COMPRESSION_ERROR", "internal"],
  ["CONNECT_ERROR", "internal"],
  ["ENHANCE_YOUR_CALM", "resourceExhausted"],
  ["INADEQUATE_SECURITY", "permissionDenied"],
  ["HTTP_1_1_REQUIRED", "internal"],
];

function streamResetError(http2Code: number): GrpcError {
  const [name, code] = HTTP2_ERRORS[http2Code] ?? [`UNKNOWN_${http2Code}`, "unknown"];
  return new GrpcError(code, `stream terminated by RST_STREAM with error code: ${name}`);
}
