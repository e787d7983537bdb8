/** A request on a stream of an HTTP/2 connection. */
import type { IncomingHttpHeaders } from "node:http";
import type { IncomingHttpHeaders as Http2Headers, ServerHttp2Stream } from "node:http2";
import { RollcallError } from "../../errors/index.ts";
import { StreamMemory } from "../../limits/index.ts";
import { drained, type IpAddress } from "../../platform/index.ts";
import type { Encoded, StreamSource } from "../response.ts";
import type { Connections } from "./connections.ts";
import { runSource, type BodyLimit, type Exchange } from "./exchange.ts";
import { readBody } from "./read-body.ts";
import type { WriteSlicer } from "./write-slicer.ts";

export type { Http2Headers };

interface Http2ExchangeOptions {
  readonly peer: IpAddress;
  readonly connections: Connections;
  readonly onBlocking: () => void;
  /** Limits the size of writes. All streams of the connection share it. */
  readonly slicer: WriteSlicer;
}

/**
 * The estimated memory of a stream with a blocking query, and with a short response that its client
 * has not read.
 */
export const STREAM_BYTES = 16_384;
const NO_BYTES = new Uint8Array();

/** Headers about the connection, which HTTP/2 does not allow (RFC 9113 §8.2.2). */
const CONNECTION_HEADERS = new Set([
  "connection",
  "keep-alive",
  "proxy-connection",
  "transfer-encoding",
  "upgrade",
]);

export class Http2Exchange implements Exchange {
  readonly method: string;
  readonly url: string;
  readonly httpVersionMinor = 1;
  readonly headers: IncomingHttpHeaders;
  readonly hostCount: number;
  readonly peer: IpAddress;
  readonly #stream: ServerHttp2Stream;
  readonly #options: Http2ExchangeOptions;
  readonly #memory: StreamMemory;

  constructor(stream: ServerHttp2Stream, headers: Http2Headers, options: Http2ExchangeOptions) {
    const { ":authority": authority, host = authority } = headers;
    this.method = headers[":method"] ?? "";
    this.url = headers[":path"] ?? "";
    this.headers = { ...headers, ...(host === undefined ? {} : { host }) };
    this.hostCount = authority === undefined || authority === host ? 1 : 2;
    this.peer = options.peer;
    this.#stream = stream;
    this.#options = options;
    this.#memory = new StreamMemory(options.connections.memory, stream, options.peer.host);
    options.slicer.add(stream);
  }
  async readBody(limit: BodyLimit): Promise<Uint8Array> {
    if (this.#stream.endAfterHeaders) return new Uint8Array();
    const declaredBytes = Number(this.headers["content-length"] ?? 0);
    this.#continue();
    const { connections, peer } = this.#options;
    const body = await readBody(this.#stream, {
      declaredBytes,
      limit,
      connections,
      client: peer.host,
    });
    // Node also emits "end" after a reset of the stream, or the loss of the connection.
    if (this.#isClosed) throw new RollcallError("request/aborted");
    return body;
  }
  get #isClosed(): boolean {
    return this.#stream.closed || this.#stream.destroyed;
  }
  bodyChunks(): AsyncIterable<Uint8Array> {
    this.#continue();
    return this.#stream.iterator({ destroyOnReturn: false }) as AsyncIterable<Uint8Array>;
  }
  /** Requests the body from clients that wait for it. */
  #continue(): void {
    const waits = this.headers.expect?.toLowerCase() === "100-continue";
    if (waits && !this.#isClosed) this.#stream.additionalHeaders({ ":status": 100 });
  }
  onAborted(listener: () => void): void {
    const stream = this.#stream;
    if (stream.aborted || stream.destroyed) return listener();
    // Node ends the response to HEAD at once, and so never reports it as aborted.
    if (this.method !== "HEAD") stream.once("aborted", listener);
    else stream.once("close", () => stream.headersSent || listener());
  }
  /**
   * Does nothing, because HTTP/2 clients always close their side after the request, and reset the
   * stream to cancel it.
   */
  abortWhenClientEnds(): void {}
  markAsBlocking(): void {
    this.#options.onBlocking();
  }
  /**
   * Does nothing, because the next request has a stream of its own, whatever is left of this one.
   */
  closeAfterResponse(): void {}
  send(status: number, headers: readonly string[], body: Encoded | undefined): void {
    const stream = this.#stream;
    if (!this.#writeHead(status, headers)) return;
    if (body === undefined || this.method === "HEAD") {
      stream.end(this.#stopRequest);
      return;
    }
    const bytes = typeof body.data === "string" ? Buffer.from(body.data, "latin1") : body.data;
    const isOneSlice = bytes.length <= this.#options.slicer.sliceBytes;
    this.#write(bytes);
    if (isOneSlice) stream.end(this.#stopRequest);
    else this.#endAfterWrites();
  }
  /** Tells the client not to send the rest of its body. */
  readonly #stopRequest = (): void => {
    const stream = this.#stream;
    if (!stream.endAfterHeaders && !stream.readableEnded) stream.close();
  };
  #write(bytes: Uint8Array): void {
    const stream = this.#stream;
    const isCounted = stream.writableLength + bytes.length > STREAM_BYTES / 4;
    stream.write(bytes, isCounted ? this.#memory.holdUntilSent(bytes) : undefined);
  }
  /**
   * Ends the stream after all earlier writes are done. With an earlier `end`, Node would send the
   * next slice as the last one.
   */
  #endAfterWrites(): void {
    this.#stream.write(NO_BYTES, (error) => error ?? this.#stream.end(this.#stopRequest));
  }
  async stream(status: number, headers: readonly string[], source: StreamSource): Promise<void> {
    const stream = this.#stream;
    this.markAsBlocking();
    if (!this.#writeHead(status, headers)) return;
    await runSource(stream, source, ({ bytes }) => this.#write(bytes));
  }
  async sendChunks(
    status: number,
    headers: readonly string[],
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const stream = this.#stream;
    if (!this.#writeHead(status, headers)) return;
    for await (const bytes of chunks) {
      if (!stream.write(bytes)) await drained(stream);
      if (stream.destroyed) return;
    }
    this.#endAfterWrites();
  }
  /**
   * Sends the status and the headers of the response.
   *
   * @returns false if the stream has closed
   */
  #writeHead(status: number, headers: readonly string[]): boolean {
    if (this.#isClosed || this.#stream.headersSent) return false;
    const all: Record<string, string> = {};
    for (let i = 0; i + 1 < headers.length; i += 2) {
      const name = (headers[i] as string).toLowerCase();
      const value = headers[i + 1] as string;
      if (CONNECTION_HEADERS.has(name)) continue;
      all[name] = name in all ? `${all[name]}, ${value}` : value;
    }
    this.#stream.respond({ ...all, ":status": status });
    return true;
  }
  destroy(): void {
    // Without an error, Node sends NO_ERROR, and clients accept the incomplete body.
    this.#stream.destroy(new RollcallError("request/aborted"));
  }
}
