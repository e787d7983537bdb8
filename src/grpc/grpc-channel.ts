/**
 * A gRPC client for calls between agents, also with streams in both directions. Unlike
 * `GrpcClient`, it does not use Node's HTTP/2, and so also runs in virtual time.
 */
import type { Duplex } from "node:stream";
import type { Clock } from "../platform/index.ts";
import { FrameReader, toFrames } from "./frames.ts";
import { Http2Connection, type Headers } from "./http2-connection.ts";
import { errorOfHeaders, GrpcError } from "./status.ts";

export interface GrpcChannelOptions {
  readonly clock: Clock;
  readonly authority: string;
  readonly messageMaxBytes: number;
  /** Receives the changes of the bytes that are not sent yet. */
  readonly countUnsent?: (moreBytes: number) => void;
}

export interface ChannelRequest {
  /** The method to call, in the form `/package.Service/Method`. */
  readonly path: string;
  readonly metadata?: Readonly<Record<string, string>>;
}

export interface ResponseHandler {
  /** Takes ownership of the bytes. */
  receive(message: Uint8Array): void;
  /**
   * Reports the end of the call, exactly once.
   *
   * @param error undefined for the status "ok"
   */
  closed(error: GrpcError | undefined, metadata: Headers): void;
}

export interface ClientCall {
  send(message: Uint8Array): void;
  /** Tells the server that no further message follows. */
  finish(): void;
  cancel(): void;
}

export class GrpcChannel implements Disposable {
  readonly #socket: Duplex;
  readonly #options: GrpcChannelOptions;
  readonly #connection: Http2Connection;

  /** Takes ownership of a connected stream. */
  constructor(socket: Duplex, options: GrpcChannelOptions) {
    const { clock, countUnsent = () => {} } = options;
    socket.on("error", () => {}); // "close" follows and ends the calls.
    this.#socket = socket;
    this.#options = options;
    this.#connection = new Http2Connection(socket, { clock, streamsMax: 0, countUnsent });
  }

  /** Whether the channel accepts further calls. */
  get isUsable(): boolean {
    return this.#connection.canRequest;
  }

  /**
   * Starts a call, whose response goes to `handler`.
   *
   * @throws {GrpcError} if the channel is not usable
   */
  start({ path, metadata }: ChannelRequest, handler: ResponseHandler): ClientCall {
    if (!this.isUsable) throw this.#closedError();

    const reader = new FrameReader(this.#options.messageMaxBytes);
    let first: Headers | undefined;
    let last: Headers | undefined;
    let failure: GrpcError | undefined;
    const stream = this.#connection.request({
      ":method": "POST",
      ":scheme": "http",
      ":path": path,
      ":authority": this.#options.authority,
      "content-type": "application/grpc",
      te: "trailers",
      ...metadata,
    });

    stream.handler = {
      headers: (headers) => {
        first ??= headers;
        last = headers;
      },
      data: (bytes) => {
        reader.append(bytes);
        for (let next = reader.next(); next !== undefined && stream.isOpen; next = reader.next()) {
          if (next instanceof GrpcError) {
            failure = next;
            return stream.cancel();
          }
          handler.receive(next);
        }
        reader.shrink();
      },
      ended: () => (stream.isFinished ? stream.close() : stream.cancel()),
      closed: () => {
        const status = last?.has("grpc-status") ? Object.fromEntries(last) : undefined;
        const error = status === undefined ? this.#closedError() : errorOfHeaders(status);
        handler.closed(failure ?? error, first ?? new Map());
      },
    };

    return {
      send: (message) => stream.send(toFrames([message])),
      finish: () => stream.finish(),
      cancel: () => stream.cancel(),
    };
  }

  /**
   * Calls a method with one request and one response.
   *
   * @throws {GrpcError} , or the signal's reason
   */
  unary(
    request: ChannelRequest,
    message: Uint8Array,
    signal: AbortSignal | undefined,
  ): Promise<{ readonly response: Uint8Array; readonly metadata: Headers }> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      let response: Uint8Array | undefined;
      const abort = (): void => call.cancel();
      const call = this.start(request, {
        receive: (bytes) => void (response ??= bytes),
        closed: (error, metadata) => {
          signal?.removeEventListener("abort", abort);
          if (signal?.aborted === true) reject(signal.reason);
          else if (error === undefined && response !== undefined) resolve({ response, metadata });
          else reject(error ?? new GrpcError("internal", "the server sent no response"));
        },
      });
      signal?.addEventListener("abort", abort);
      call.send(message);
      call.finish();
    });
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }

  /** Returns the error for a call on a closed connection, with the text of grpc-go. */
  #closedError(): GrpcError {
    const text = this.#connection.hasSettings ? "transport is closing" : "connection closed";
    return new GrpcError("unavailable", text);
  }
}
