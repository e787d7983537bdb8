/**
 * The fast path: responds to plain requests (plain-request.ts) directly on the socket. At the first
 * request that is not plain, it permanently hands the connection over to Node's HTTP server
 * (node-http-server.ts). Both send the same responses; fast-path.test.ts compares them.
 *
 * Pipelined requests are handled one after the other, each in a job of the scheduler, and only
 * while the client reads the responses. Until then the stream is paused, so its buffer bounds the
 * memory of a connection.
 */
import type { IncomingHttpHeaders } from "node:http";
import type { Duplex } from "node:stream";
import { drained, type IpAddress } from "../../platform/index.ts";
import type { Encoded, StreamSource } from "../response.ts";
import { malformedRequestResponse } from "../target.ts";
import type { Connections, IncomingBody } from "./connections.ts";
import { runSource, type BodyLimit, type Exchange } from "./exchange.ts";
import {
  addConnectionClose,
  PlainRequestParser,
  replaceBareNewlines,
  type PlainRequest,
} from "./plain-request.ts";
import { responseFormatter, type FormatResponse } from "./response-head.ts";

export interface FastPathOptions {
  readonly connections: Connections;
  /** Returns the current time in milliseconds since 1970, for the header `Date`. */
  readonly wallMs: () => number;
  readonly handle: (exchange: Exchange) => void;
  /** Takes over a connection, with its unread bytes still in the stream. */
  readonly handOver: (stream: Duplex) => void;
}

export class FastPath {
  readonly #options: FastPathOptions;
  readonly #requests = new PlainRequestParser();
  readonly #format: FormatResponse;

  constructor(options: FastPathOptions) {
    this.#options = options;
    this.#format = responseFormatter(options.wallMs);
  }

  accept(stream: Duplex, peer: IpAddress): void {
    new FastPathConnection(this.#options, this.#requests, this.#format, stream, peer).open();
  }
}

class FastPathConnection {
  readonly #options: FastPathOptions;
  readonly #requests: PlainRequestParser;
  readonly #stream: Duplex;
  readonly #exchangeOptions: ExchangeOptions;
  /** The start of a request that is not complete yet; at most `PLAIN_MAX_BYTES`. */
  #partial: Buffer | undefined;
  /** Whether `#partial` contains the whole head. */
  #hasHead = false;
  #current: FastPathExchange | undefined;
  /** Whether the client has closed its side. */
  #hasEnded = false;

  constructor(
    options: FastPathOptions,
    requests: PlainRequestParser,
    format: FormatResponse,
    stream: Duplex,
    peer: IpAddress,
  ) {
    this.#options = options;
    this.#requests = requests;
    this.#stream = stream;
    this.#exchangeOptions = {
      stream,
      peer,
      format,
      onBlocking: () => options.connections.markAsBlocking(stream),
      onAbortable: () => options.connections.abortWhenClientEnds(stream),
      countUnread: (body) => options.connections.countUnread(stream, body),
      onDone: this.#onDone,
    };
  }

  open(): void {
    const stream = this.#stream;
    stream.on("data", this.#onData);
    stream.on("end", this.#onEnd);
    stream.on("close", this.#onClose);
    stream.on("drain", this.#continue);
  }

  #onData = (bytes: Buffer): void => {
    // Ignores requests after a response that closes the connection.
    if (this.#stream.writableEnded) return;
    if (this.#current !== undefined) {
      this.#putBack(bytes);
      return;
    }
    let unread = this.#partial === undefined ? bytes : Buffer.concat([this.#partial, bytes]);
    this.#partial = undefined;
    let request = this.#requests.parse(unread);
    if (request === "partial head" || request === "not plain") {
      const repaired = replaceBareNewlines(unread);
      if (repaired === "partial head") {
        request = repaired;
      } else if (repaired !== undefined) {
        request = this.#requests.parse(repaired);
        unread = request === "not plain" ? addConnectionClose(repaired) : repaired;
      }
    }
    if (request === "not plain") {
      this.#putBack(unread);
      this.#handOver();
    } else if (typeof request === "string") {
      this.#partial = unread;
      if (request === "partial body") {
        this.#start({ isComplete: () => !this.#hasHead, hasResponse: () => false });
      }
    } else {
      if (unread.length > request.sizeBytes) this.#putBack(unread.subarray(request.sizeBytes));
      this.#start();
      this.#hasHead = false;
      const exchange = new FastPathExchange(this.#exchangeOptions, request);
      this.#current = exchange;
      this.#options.handle(exchange);
    }
  };

  #putBack(bytes: Buffer): void {
    this.#stream.pause();
    this.#stream.unshift(bytes);
  }

  /**
   * Marks a request as in flight, because its head is complete. From then on, its body has a time
   * limit.
   */
  #start(body?: IncomingBody): void {
    if (!this.#hasHead) this.#options.connections.requestStarted(this.#stream, body);
    this.#hasHead = true;
  }

  #onDone = (): void => {
    this.#current = undefined;
    this.#options.connections.requestFinished(this.#stream);
    // Reads no more requests until the client has read its responses.
    if (this.#stream.writableNeedDrain) this.#stream.pause();
    else this.#continue();
  };

  #continue = (): void => {
    if (this.#current !== undefined) return;
    if (this.#hasEnded) this.#stream.end();
    else if (this.#stream.isPaused()) {
      this.#options.connections.runLater(this.#stream, this.#resume);
    }
  };
  #resume = (): void => void this.#stream.resume();

  #onEnd = (): void => {
    this.#hasEnded = true;
    if (this.#partial !== undefined) {
      this.#stream.end(this.#hasHead ? "" : malformedRequestResponse());
    } else if (this.#current === undefined) {
      this.#stream.end();
    }
  };

  #onClose = (): void => this.#current?.closed();

  #handOver(): void {
    const stream = this.#stream;
    stream.off("data", this.#onData);
    stream.off("end", this.#onEnd);
    stream.off("close", this.#onClose);
    stream.off("drain", this.#continue);
    this.#options.handOver(stream);
    stream.resume();
  }
}

/**
 * The size up to which a body is sent in one write with its head, because copying it costs less
 * than a second write.
 */
const ONE_WRITE_MAX_BYTES = 4096;

const latin1 = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("latin1");

interface ExchangeOptions {
  readonly stream: Duplex;
  readonly peer: IpAddress;
  readonly format: FormatResponse;
  readonly onBlocking: () => void;
  readonly onAbortable: () => void;
  /** Returns the callback for the write of `body`. */
  readonly countUnread: (body: Uint8Array) => (() => void) | undefined;
  /** Called when the response was written to the stream. */
  readonly onDone: () => void;
}

class FastPathExchange implements Exchange {
  readonly method: string;
  readonly url: string;
  readonly httpVersionMinor = 1;
  readonly headers: IncomingHttpHeaders;
  readonly hostCount = 1;
  readonly peer: IpAddress;
  readonly #options: ExchangeOptions;
  readonly #body: Uint8Array;
  #isDone = false;
  #closesAfter = false;
  #onAborted: (() => void) | undefined;

  constructor(options: ExchangeOptions, request: PlainRequest) {
    this.method = request.method;
    this.url = request.url;
    this.headers = request.headers;
    this.peer = options.peer;
    this.#options = options;
    this.#body = request.body;
  }
  readBody(limit: BodyLimit): Uint8Array {
    if (this.#body.length > limit.maxBytes) {
      throw limit.tooLarge();
    }
    return this.#body;
  }
  async *bodyChunks(): AsyncGenerator<Uint8Array, void> {
    if (this.#body.length > 0) yield this.#body;
  }
  onAborted(listener: () => void): void {
    if (this.#options.stream.destroyed) listener();
    else this.#onAborted = listener;
  }
  abortWhenClientEnds(): void {
    this.#options.onAbortable();
  }
  markAsBlocking(): void {
    this.#options.onBlocking();
  }
  closeAfterResponse(): void {
    this.#closesAfter = true;
  }
  send(status: number, headers: readonly string[], body: Encoded | undefined): void {
    const { stream, format } = this.#options;
    if (this.#isDone || stream.destroyed) return;
    const data = body?.data ?? "";
    if (typeof data === "string" || data.length <= ONE_WRITE_MAX_BYTES) {
      const text = typeof data === "string" ? data : latin1(data);
      stream.write(format(status, headers, this.#closesAfter, text), "latin1");
    } else {
      stream.cork();
      stream.write(format(status, headers, this.#closesAfter), "latin1");
      stream.write(data, this.#options.countUnread(data));
      stream.uncork();
    }
    this.#finish();
  }
  async stream(status: number, headers: readonly string[], source: StreamSource): Promise<void> {
    const { stream, format, countUnread } = this.#options;
    if (this.#isDone || stream.destroyed) return;
    this.markAsBlocking();
    const all = [...headers, "Transfer-Encoding", "chunked"];
    stream.write(format(status, all, false), "latin1");
    await runSource(stream, source, ({ chunk }) => void stream.write(chunk, countUnread(chunk)));
  }
  async sendChunks(
    status: number,
    headers: readonly string[],
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const { stream, format } = this.#options;
    if (this.#isDone || stream.destroyed) return;
    const all = [...headers, "Transfer-Encoding", "chunked"];
    stream.write(format(status, all, this.#closesAfter), "latin1");
    for await (const bytes of chunks) {
      stream.cork();
      stream.write(`${bytes.byteLength.toString(16)}\r\n`, "latin1");
      stream.write(bytes);
      const isDrained = stream.write("\r\n", "latin1");
      stream.uncork();
      if (!isDrained) await drained(stream);
      if (stream.destroyed) return;
    }
    stream.write("0\r\n\r\n", "latin1");
    this.#finish();
  }
  #finish(): void {
    this.#isDone = true;
    if (this.#closesAfter) this.#options.stream.end();
    this.#options.onDone();
  }
  destroy(): void {
    this.#isDone = true;
    this.#options.stream.destroy();
  }
  closed(): void {
    if (!this.#isDone) this.#onAborted?.();
  }
}
