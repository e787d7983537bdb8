/**
 * Node's HTTP server, for connections with a request that the fast path does not parse
 * (fast-path.ts). It never listens itself, but takes over open connections.
 *
 * Node starts all pipelined requests at once, whether or not the client reads the responses. Here
 * they run one after the other, each in a job of the scheduler, and Node's parser receives only a
 * few request heads at a time.
 */
import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from "node:http";
import type { Duplex } from "node:stream";
import {
  attachParser,
  disableParserPool,
  drained,
  interceptPush,
  type IpAddress,
} from "../../platform/index.ts";
import type { Encoded, StreamSource } from "../response.ts";
import { escapeTarget, malformedRequestResponse } from "../target.ts";
import type { Connections } from "./connections.ts";
import { runSource, type BodyLimit, type Exchange } from "./exchange.ts";
import { CHUNK_BYTES, drainBody, dropBodyAtClose, readBody } from "./read-body.ts";

/**
 * Maximum number of request heads that Node's parser receives at a time. Bounds the pipelined
 * requests that wait.
 */
const HEADS_MAX = 16;
/**
 * The largest number of headers in a request. A request with more is refused, because Node would
 * omit the rest without an error, and one of them can be the token.
 */
const HEADERS_MAX = 1000;
/** The part of each head that does not count in the account of its connection. */
const USUAL_HEAD_BYTES = 1024;
/**
 * The number of chunks that any body may have. Further ones count toward a limit if they are
 * smaller than `CHUNK_BYTES`.
 */
const USUAL_CHUNKS = 16;
/**
 * The memory that the parser of a connection may keep. Above it, the connection is closed after the
 * response.
 */
const PARSER_MAX_BYTES = 32 * 1024;

export interface NodeHttpServerOptions {
  readonly connections: Connections;
  readonly maxHeaderBytes: number;
  readonly handle: (exchange: Exchange) => void;
}

export class NodeHttpServer {
  readonly #options: NodeHttpServerOptions;
  readonly #server: Server;
  /** Requests that wait for an earlier one of their connection. */
  readonly #waiting = new WeakMap<Duplex, Array<() => void>>();
  /**
   * The last request of each connection: until it is complete, received bytes belong to its body.
   */
  readonly #latest = new WeakMap<Duplex, IncomingMessage>();
  /**
   * The bytes of long heads, trailers and small chunks. They count until their connection closes:
   * Node's parser keeps a copy of each header until a later request has one at the same position.
   */
  readonly #parserBytes = new WeakMap<Duplex, number>();
  /** The bytes of bodies and usual heads, during a call of the parser. */
  #exemptBytes = 0;
  /**
   * Connections that close after their latest request. Node drops some of the bytes after a request
   * with an Upgrade header, and could then parse a body as a request.
   */
  readonly #closing = new WeakSet<Duplex>();

  constructor(options: NodeHttpServerOptions) {
    this.#options = options;
    disableParserPool();
    this.#server = this.#createServer();
  }

  accept(stream: Duplex): void {
    const parse = attachParser(this.#server, stream);
    stream.on("data", (bytes: Buffer) => this.#parse(stream, bytes, parse));
    // Node's parser does not report an incomplete body if its request has an Upgrade header.
    stream.once("end", () => {
      if (this.#latest.get(stream)?.complete === false) stream.destroy();
    });
  }

  #parse(stream: Duplex, received: Buffer, parse: (bytes: Buffer) => void): void {
    const isBody = this.#latest.get(stream)?.complete === false;
    if (!isBody && this.#closing.has(stream)) return;
    const bytes = isBody ? received : escapeTarget(received);
    const end = this.#hasWaiting(stream) ? 0 : endOfHeads(bytes, HEADS_MAX);
    this.#exemptBytes = 0;
    if (end > 0 && !stream.destroyed) parse(bytes.subarray(0, end));
    const parserBytes = Math.max(0, end - this.#exemptBytes);
    this.#parserBytes.set(stream, (this.#parserBytes.get(stream) ?? 0) + parserBytes);
    this.#options.connections.memoryOf(stream)?.add(parserBytes);
    if (end === bytes.length || stream.destroyed) return;
    // Node itself pauses the stream while the client does not read responses, and resumes it later.
    const isPausedByNode = stream.isPaused();
    stream.pause();
    stream.unshift(bytes.subarray(end));
    if (!isPausedByNode && !this.#hasWaiting(stream)) {
      this.#options.connections.runLater(stream, () => stream.resume());
    }
  }

  /**
   * Excludes a usual head and the body from `#parserBytes`. Drops the trailers, which no handler
   * reads.
   */
  #exemptHeadAndBody(request: IncomingMessage): void {
    const { method = "", url = "", rawHeaders } = request;
    const lineBytes = method.length + url.length + "  HTTP/1.1\r\n\r\n".length;
    const headBytes = rawHeaders.reduce((sum, { length }) => sum + length + 2, lineBytes);
    this.#exemptBytes += Math.min(headBytes, USUAL_HEAD_BYTES);
    let chunkCount = 0;
    interceptPush(request, (chunk, push) => {
      if (chunk === null) Object.assign(request, { rawTrailers: [], trailers: {} });
      else {
        const isCounted = chunk.length < CHUNK_BYTES && ++chunkCount > USUAL_CHUNKS;
        this.#exemptBytes += isCounted ? -CHUNK_BYTES : chunk.length;
      }
      return push(chunk);
    });
    dropBodyAtClose(request);
  }

  #createServer(): Server {
    const { connections, maxHeaderBytes } = this.#options;
    const server = createServer({
      maxHeaderSize: maxHeaderBytes,
      requireHostHeader: false,
      keepAlive: false,
    });
    // Node's timeouts work only for a listening server; connections.ts replaces them.
    server.timeout = 0;
    server.keepAliveTimeout = 0;
    server.headersTimeout = 0;
    server.requestTimeout = 0;
    server.maxHeadersCount = HEADERS_MAX + 1;
    server.on("clientError", (error: NodeJS.ErrnoException, stream: Duplex) => {
      // Ignores the bytes after a request with `Connection: close`, so that it gets its response.
      if (error.code === "HPE_CLOSED_CONNECTION") return;
      if (stream.writable && connections.isIdle(stream)) {
        stream.end(malformedRequestResponse(error.code));
      } else {
        stream.destroy();
      }
    });
    server.on("connect", (_request, stream: Duplex) => {
      stream.removeAllListeners("data");
      stream.end(malformedRequestResponse("CONNECT"));
    });
    server.on("request", (request, response) => {
      this.#receive(
        request,
        response,
        request.rawHeaders.length > 2 * HEADERS_MAX ? 431 : undefined,
      );
    });
    server.on("checkExpectation", (request, response) => this.#receive(request, response, 417));
    return server;
  }

  /**
   * Handles a request that Node has parsed, after the earlier ones of its connection.
   *
   * @param refusal the status of a request that no handler gets
   */
  #receive(request: IncomingMessage, response: ServerResponse, refusal: number | undefined): void {
    const { connections, handle } = this.#options;
    const { socket } = request;
    if (this.#closing.has(socket)) return;
    this.#latest.set(socket, request);
    this.#exemptHeadAndBody(request);
    const isOverLimit = (this.#parserBytes.get(socket) ?? 0) > PARSER_MAX_BYTES;
    if (refusal !== undefined || isOverLimit || request.headers.upgrade !== undefined) {
      this.#closing.add(socket);
      response.shouldKeepAlive = false;
    }
    const inFlight = connections.requestStarted(socket, {
      isComplete: () => request.complete,
      hasResponse: () => response.headersSent,
    });
    response.once("close", () => {
      // The rest of a body that no handler has read can arrive after the response. So the request
      // stays in `#latest` until its body has ended.
      const release = (): void => {
        if (this.#latest.get(socket) === request) this.#latest.delete(socket);
      };
      if (request.complete) release();
      else request.once("end", release);
      connections.requestFinished(socket);
      this.#handleNext(socket);
    });
    const isLast = (): boolean => socket.readableEnded && !this.#hasWaiting(socket);
    const start = (): void => {
      if (refusal !== undefined) response.writeHead(refusal, { "Content-Length": 0 }).end();
      else handle(new NodeExchange(request, response, connections, isLast));
    };
    if (inFlight <= 1) start();
    else this.#wait(socket, start);
  }

  #hasWaiting(socket: Duplex): boolean {
    return (this.#waiting.get(socket)?.length ?? 0) > 0;
  }

  #wait(socket: Duplex, start: () => void): void {
    const waiting = this.#waiting.get(socket);
    if (waiting === undefined) this.#waiting.set(socket, [start]);
    else waiting.push(start);
  }

  #handleNext(socket: Duplex): void {
    const start = socket.writable ? this.#waiting.get(socket)?.shift() : undefined;
    if (start === undefined) return;
    this.#options.connections.runLater(socket, () => {
      start();
      if (!this.#hasWaiting(socket)) socket.resume();
    });
  }
}

/**
 * Returns the end of the last of `count` request heads, or of all bytes if there are fewer. Blank
 * lines in a body count as ends of heads too.
 */
function endOfHeads(bytes: Buffer, count: number): number {
  let end = 0;
  for (let i = 0; i < count; i++) {
    const found = bytes.indexOf("\r\n\r\n", end, "latin1");
    if (found === -1) return bytes.length;
    end = found + 4;
  }
  return end;
}

const NO_PEER: IpAddress = { host: "", port: 0 };

class NodeExchange implements Exchange {
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #connections: Connections;
  /** Reports whether the client has closed its side after this request. */
  readonly #isLast: () => boolean;
  /** Whether the handler iterated over the body, which may leave a part unread. */
  #isBodyIterated = false;

  constructor(
    request: IncomingMessage,
    response: ServerResponse,
    connections: Connections,
    isLast: () => boolean,
  ) {
    this.#isLast = isLast;
    this.#request = request;
    this.#response = response;
    this.#connections = connections;
  }
  get method(): string {
    return this.#request.method ?? "";
  }
  get url(): string {
    return this.#request.url ?? "";
  }
  get httpVersionMinor(): number {
    return this.#request.httpVersionMinor;
  }
  get headers(): IncomingHttpHeaders {
    return this.#request.headers;
  }
  get hostCount(): number {
    return this.#request.headersDistinct["host"]?.length ?? 0;
  }
  get peer(): IpAddress {
    return this.#connections.peerOf(this.#request.socket) ?? NO_PEER;
  }
  readBody(limit: BodyLimit): Promise<Uint8Array> {
    const declaredBytes = Number(this.#request.headers["content-length"] ?? 0);
    return readBody(this.#request, {
      declaredBytes,
      limit,
      connections: this.#connections,
      client: this.peer.host,
    });
  }
  bodyChunks(): AsyncIterable<Uint8Array> {
    this.#isBodyIterated = true;
    // The response still needs the connection when the iteration ends early.
    return this.#request.iterator({ destroyOnReturn: false }) as AsyncIterable<Uint8Array>;
  }
  onAborted(listener: () => void): void {
    const response = this.#response;
    if (response.destroyed) return listener();
    response.once("close", () => {
      if (!response.writableFinished) listener();
    });
  }
  abortWhenClientEnds(): void {
    this.#connections.abortWhenClientEnds(this.#request.socket);
  }
  markAsBlocking(): void {
    this.#connections.markAsBlocking(this.#request.socket);
  }
  closeAfterResponse(): void {
    this.#response.shouldKeepAlive = false;
  }
  send(status: number, headers: readonly string[], body: Encoded | undefined): void {
    const response = this.#response;
    if (response.destroyed || response.headersSent) return;
    if (this.#isBodyIterated && !this.#request.complete) response.shouldKeepAlive = false;
    this.#writeHead(status, headers);
    if (body === undefined) {
      response.end();
    } else if (status === 413 || status === 503 || this.#isBodyIterated) {
      // Closing a connection with unread bytes resets it, and the client could lose the response.
      response.write(body.data);
      drainBody(this.#request, () => response.end());
    } else if (typeof body.data === "string") {
      response.end(body.data, "latin1");
    } else {
      response.end(body.data, this.#countUnread(body.data));
    }
  }
  #countUnread(body: Uint8Array): (() => void) | undefined {
    return this.#connections.countUnread(this.#request.socket, body);
  }
  async stream(status: number, headers: readonly string[], source: StreamSource): Promise<void> {
    const response = this.#response;
    if (response.destroyed || response.headersSent) return;
    this.markAsBlocking();
    response.writeHead(status, [...headers]);
    response.flushHeaders();
    await runSource(
      response,
      source,
      ({ bytes }) => void response.write(bytes, this.#countUnread(bytes)),
    );
  }
  async sendChunks(
    status: number,
    headers: readonly string[],
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const response = this.#response;
    if (response.destroyed || response.headersSent) return;
    this.#writeHead(status, headers);
    for await (const bytes of chunks) {
      if (!response.write(bytes)) await drained(response);
      if (response.destroyed) return;
    }
    response.end();
  }
  #writeHead(status: number, headers: readonly string[]): void {
    const response = this.#response;
    // Node would do this itself, but not after the Connection header was removed.
    if (this.#isLast()) response.shouldKeepAlive = false;
    // HTTP/1.1 connections are persistent by default; Node would add Connection and Keep-Alive
    // headers.
    if (response.shouldKeepAlive && this.#request.httpVersionMinor === 1) {
      response.removeHeader("connection");
    }
    response.writeHead(status, [...headers]);
  }
  destroy(): void {
    this.#response.destroy();
  }
}
