/**
 * An HTTP request and the means to respond to it. Implemented by the fast path (fast-path.ts) and
 * on top of Node's HTTP server (node-http-server.ts).
 */
import type { IncomingHttpHeaders } from "node:http";
import type { Writable } from "node:stream";
import { LIMITS, requestTooLarge } from "../../limits/index.ts";
import { drained, type IpAddress } from "../../platform/index.ts";
import type { Encoded, StreamSink, StreamSource } from "../response.ts";

export interface BodyLimit {
  readonly maxBytes: number;
  readonly tooLarge: () => Error;
}
export const DEFAULT_BODY_LIMIT: BodyLimit = {
  maxBytes: LIMITS.request_size.value,
  tooLarge: requestTooLarge,
};

export interface Exchange {
  readonly method: string;
  /** The target of the request line as sent, one character per byte. */
  readonly url: string;
  readonly httpVersionMinor: number;
  /** The headers of the request, by their names in lower case. */
  readonly headers: IncomingHttpHeaders;
  /** Number of Host headers. `headers` contains only the first. */
  readonly hostCount: number;
  readonly peer: IpAddress;
  /**
   * Returns the whole body; no promise if it has been received already.
   *
   * @throws {RollcallError} `request/too-large`, at once if the client declared the length;
   *   `request/aborted`
   */
  readBody(limit: BodyLimit): Uint8Array | Promise<Uint8Array>;
  /**
   * Returns the body as it is received, without a limit. The part that is not iterated over is
   * discarded.
   */
  bodyChunks(): AsyncIterable<Uint8Array>;
  /** Calls `listener` once if the client's connection closes before the response was written. */
  onAborted(listener: () => void): void;
  /**
   * Closes the connection when the client closes its side. Otherwise it still receives the
   * response.
   */
  abortWhenClientEnds(): void;
  /**
   * Marks the request as a blocking query: the agent closes its connection at once when it stops.
   */
  markAsBlocking(): void;
  /** Closes the connection after this response. */
  closeAfterResponse(): void;
  /**
   * Writes the whole response. Does nothing if the connection has closed.
   *
   * @param headers name, value, name, value …
   * @throws if a header contains an invalid character
   */
  send(status: number, headers: readonly string[], body: Encoded | undefined): void;
  /** Writes a response that is streamed until the connection closes, then resolves. */
  stream(status: number, headers: readonly string[], source: StreamSource): Promise<void>;
  /**
   * Writes a response of unknown length, with backpressure from the client.
   *
   * @throws the error of `chunks`
   */
  sendChunks(
    status: number,
    headers: readonly string[],
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void>;
  /** Closes the connection without a response. */
  destroy(): void;
}

/** Runs `source` until `stream` closes. */
export async function runSource(
  stream: Writable,
  source: StreamSource,
  write: StreamSink["write"],
): Promise<void> {
  using _subscription = source({
    write,
    get backlogBytes() {
      return stream.writableLength;
    },
    drained: () => drained(stream),
    close: () => void stream.destroy(),
  });
  if (!stream.closed) await new Promise((resolve) => stream.once("close", resolve));
}
