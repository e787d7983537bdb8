/**
 * A gRPC server for calls whose messages go in both directions, on HTTP/2 connections of the platform ("gRPC over HTTP2" in
 * the documentation of gRPC). Envoy calls one method, so that a library for all of gRPC would be larger than what it replaces.
 *
 *     | compressed: u8 = 0 | length: u32, big-endian | message |
 */
import type { Http2Server, ServerHttp2Session, ServerHttp2Stream } from "node:http2";
import type { Duplex } from "node:stream";
import { largestOf, protectSession, yieldToEvents, type Clock } from "../../platform/index.ts";

const HEADER_BYTES = 5;
/** The first message of an Envoy lists its extensions and resources. This is the default limit of gRPC. */
const MESSAGE_MAX_BYTES = 4 * 1024 * 1024;
/** Limit of all incomplete messages, on all connections together. Beyond it, the call with the largest one ends. Calls that are not accepted end first. */
const INCOMPLETE_MAX_BYTES = 64 * 1024 * 1024;
/** Limit of the messages that a client has not read, besides its largest one. Beyond it, its call ends. */
const UNSENT_MAX_BYTES = 32 * 1024 * 1024;
/** Limit of the unread messages of all calls. Beyond it, the call with the most unread bytes loses its connection. */
const UNSENT_TOTAL_MAX_BYTES = 256 * 1024 * 1024;
/** Messages of one call in one iteration of the event loop. A small message can take milliseconds. */
const MESSAGES_PER_ITERATION = 16;
/** Time until the caller of a connection must be accepted. */
const ACCEPT_WITHIN_MS = 10_000;
/** For a client to read the status of a call that has ended. */
const CLOSE_WITHIN_MS = 2000;
/** Connections whose callers are not accepted yet. The server closes the oldest one for a new one. */
const PENDING_MAX = 1024;
const SETTINGS = { maxConcurrentStreams: 4, maxHeaderListSize: 16_384 };

/** Status codes of gRPC. */
export const STATUS = {
  ok: 0,
  invalidArgument: 3,
  notFound: 5,
  permissionDenied: 7,
  resourceExhausted: 8,
  aborted: 10,
  unimplemented: 12,
  unavailable: 14,
  unauthenticated: 16,
} as const;
export type Status = keyof typeof STATUS;

export interface Call {
  /** Path of the method: `/package.Service/Method`. */
  readonly method: string;
  /** Returns a header of the request; "" if it has none. */
  header(name: string): string;
  /** Accepts the caller: its connection has no time limit until the call ends. */
  accept(): void;
  send(message: Uint8Array): void;
  end(status: Status, message: string): void;
}
export interface CallHandler {
  /** Takes ownership of the bytes. */
  receive(message: Uint8Array): void;
  /** Called once, after the call has ended for any reason. */
  closed(): void;
}

export interface GrpcServerOptions {
  readonly clock: Clock;
  readonly start: (call: Call) => CallHandler;
}

interface Connection {
  readonly stream: Duplex;
  readonly deadline: Disposable;
}

/** A call with an incomplete message. */
interface Receiver {
  readonly sizeBytes: number;
  isAccepted(): boolean;
  /** Ends the call, and releases its incomplete message. */
  evict(): void;
}

export class GrpcServer implements Disposable {
  readonly #options: GrpcServerOptions;
  readonly #sessions = new Set<ServerHttp2Session>();
  /** Connections whose callers are not accepted yet, the oldest one first. */
  readonly #pending = new Map<Duplex, Connection>();
  #server: Http2Server | undefined;
  #incompleteBytes = 0;
  /** The calls that have an incomplete message. */
  readonly #incomplete = new Map<IncompleteMessage, Receiver>();
  /** The number of accepted calls of each connection. */
  readonly #acceptedCounts = new WeakMap<Duplex, number>();
  readonly #unsentBytes = new Map<ServerHttp2Stream, number>();
  #unsentTotalBytes = 0;
  #isClosed = false;

  constructor(options: GrpcServerOptions) {
    this.#options = options;
  }

  /** Takes ownership of an accepted connection. */
  async accept(stream: Duplex): Promise<void> {
    stream.on("error", () => {});
    stream.once("close", () => this.#removePending(stream));
    this.#addPending(stream);
    const { createServer } = await import("node:http2");
    if (this.#isClosed || stream.destroyed) {
      stream.destroy();
      return;
    }
    const server = (this.#server ??= createServer({ settings: SETTINGS }));
    server.once("session", (session) => {
      protectSession(session);
      this.#sessions.add(session);
      session.on("error", () => {});
      session.once("close", () => {
        this.#sessions.delete(session);
        stream.destroy();
      });
      session.on("stream", (call, headers) => this.#start(call, headers, stream));
    });
    server.emit("connection", stream);
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const { stream } of this.#pending.values()) stream.destroy();
    for (const session of this.#sessions) session.destroy();
  }

  #addPending(stream: Duplex): void {
    if (this.#pending.size >= PENDING_MAX) {
      const [oldest] = this.#pending.keys();
      oldest?.destroy();
    }
    const deadline = this.#options.clock.after(ACCEPT_WITHIN_MS, () => void stream.destroy());
    this.#pending.set(stream, { stream, deadline });
  }

  #removePending(stream: Duplex): void {
    this.#pending.get(stream)?.deadline[Symbol.dispose]();
    this.#pending.delete(stream);
  }

  /** Restarts the deadline of a connection when its last accepted call ends, for example because its token was deleted. */
  #countAccepted(connection: Duplex, more: 1 | -1): void {
    const count = (this.#acceptedCounts.get(connection) ?? 0) + more;
    this.#acceptedCounts.set(connection, count);
    if (count > 0) this.#removePending(connection);
    else if (!connection.destroyed && !this.#isClosed) this.#addPending(connection);
  }

  #start(
    stream: ServerHttp2Stream,
    headers: Readonly<Record<string, string | string[] | undefined>>,
    connection: Duplex,
  ): void {
    stream.on("error", () => {});
    // The client can have reset the stream already, if the connection contained data before it was accepted.
    if (stream.closed || stream.destroyed) return;
    const header = (name: string): string => String(headers[name] ?? "");
    if (header(":method") !== "POST" || !header("content-type").startsWith("application/grpc")) {
      stream.respond({ ":status": 415 }, { endStream: true });
      return;
    }
    let largestBytes = 0;
    let isAccepted = false;
    const handler = this.#options.start({
      method: header(":path"),
      header,
      accept: () => {
        if (!isAccepted) this.#countAccepted(connection, 1);
        isAccepted = true;
      },
      send: (message) => {
        if (stream.writableLength > UNSENT_MAX_BYTES + largestBytes) stream.destroy();
        largestBytes = Math.max(largestBytes, message.length);
        this.#send(stream, message);
      },
      end: (status, message) => endCall(this.#options.clock, stream, status, message),
    });
    stream.once("close", () => {
      this.#countUnsent(stream);
      if (isAccepted) this.#countAccepted(connection, -1);
      handler.closed();
    });
    this.#readMessages(stream, handler, () => isAccepted);
  }

  #send(stream: ServerHttp2Stream, message: Uint8Array): void {
    if (stream.closed || stream.destroyed || stream.writableEnded) return;
    if (!stream.headersSent) respond(stream);
    const head = Buffer.alloc(HEADER_BYTES);
    head.writeUInt32BE(message.length, 1);
    stream.write(head);
    stream.write(message, () => this.#countUnsent(stream));
    this.#countUnsent(stream);
    if (this.#unsentTotalBytes <= UNSENT_TOTAL_MAX_BYTES) return;
    const [largest] = largestOf(this.#unsentBytes, (sizeBytes) => sizeBytes);
    largest.session?.destroy();
    this.#countUnsent(largest.destroy());
  }

  #countUnsent(stream: ServerHttp2Stream): void {
    const sizeBytes = stream.destroyed ? 0 : stream.writableLength;
    this.#unsentTotalBytes += sizeBytes - (this.#unsentBytes.get(stream) ?? 0);
    if (sizeBytes === 0) this.#unsentBytes.delete(stream);
    else this.#unsentBytes.set(stream, sizeBytes);
  }

  #readMessages(stream: ServerHttp2Stream, handler: CallHandler, isAccepted: () => boolean): void {
    const incomplete = new IncompleteMessage();
    const evict = (): void => {
      count(() => incomplete.clear());
      endCall(this.#options.clock, stream, "resourceExhausted", "too many incomplete messages");
    };
    const count = (change: () => void): void => {
      const before = incomplete.capacity;
      change();
      this.#incompleteBytes += incomplete.capacity - before;
      if (incomplete.capacity === 0) this.#incomplete.delete(incomplete);
      else this.#incomplete.set(incomplete, { isAccepted, evict, sizeBytes: incomplete.capacity });
    };
    stream.once("close", () => count(() => incomplete.clear()));
    const receiveMessages = (): void => {
      for (let received = 0; received < MESSAGES_PER_ITERATION; received++) {
        if (stream.destroyed || stream.writableEnded) return;
        const next = incomplete.next();
        if (next === undefined) {
          count(() => incomplete.shrink());
          stream.resume();
          return;
        }
        if (next.kind === "error")
          return endCall(this.#options.clock, stream, next.status, next.text);
        handler.receive(next.bytes);
      }
      if (stream.writableEnded) return;
      stream.pause();
      void yieldToEvents(this.#options.clock).then(receiveMessages);
    };
    stream.on("data", (chunk: Buffer) => {
      count(() => incomplete.append(chunk));
      receiveMessages();
      while (this.#incompleteBytes > INCOMPLETE_MAX_BYTES) {
        const [, largest] = largestOf(
          this.#incomplete,
          (one) => one.sizeBytes + (one.isAccepted() ? 0 : INCOMPLETE_MAX_BYTES),
        );
        largest.evict();
      }
    });
    stream.once("end", () => endCall(this.#options.clock, stream, "ok", ""));
  }
}

type NextMessage =
  | { readonly kind: "message"; readonly bytes: Uint8Array }
  | { readonly kind: "error"; readonly status: Status; readonly text: string };

/** The bytes of a call that are not a complete message yet. Grows by doubling, so that small chunks cost little. */
class IncompleteMessage {
  #buffer = Buffer.alloc(0);
  #start = 0;
  #end = 0;

  get capacity(): number {
    return this.#buffer.length;
  }
  append(chunk: Uint8Array): void {
    if (this.#end + chunk.length > this.#buffer.length) {
      const buffer = Buffer.allocUnsafeSlow(2 * (this.#end + chunk.length));
      this.#buffer.copy(buffer, 0, 0, this.#end);
      this.#buffer = buffer;
    }
    this.#buffer.set(chunk, this.#end);
    this.#end += chunk.length;
  }
  /** Returns the next message, or why there can be none; undefined until it is complete. */
  next(): NextMessage | undefined {
    const bytes = this.#buffer.subarray(this.#start, this.#end);
    if (bytes.length < HEADER_BYTES) return undefined;
    if (bytes[0] !== 0) {
      return { kind: "error", status: "unimplemented", text: "compression is not supported" };
    }
    const end = HEADER_BYTES + bytes.readUInt32BE(1);
    if (end > MESSAGE_MAX_BYTES) {
      const text = `message larger than ${MESSAGE_MAX_BYTES} bytes`;
      return { kind: "error", status: "resourceExhausted", text };
    }
    if (bytes.length < end) return undefined;
    this.#start += end;
    return { kind: "message", bytes: bytes.subarray(HEADER_BYTES, end) };
  }
  /** Removes the messages that were read. */
  shrink(): void {
    if (this.#start === 0) return;
    const rest = this.#buffer.subarray(this.#start, this.#end);
    this.clear();
    if (rest.length > 0) this.append(rest);
  }
  clear(): void {
    this.#buffer = Buffer.alloc(0);
    this.#start = 0;
    this.#end = 0;
  }
}

function respond(stream: ServerHttp2Stream): void {
  const headers = { ":status": 200, "content-type": "application/grpc" };
  stream.respond(headers, { waitForTrailers: true });
}

function endCall(clock: Clock, stream: ServerHttp2Stream, status: Status, message: string): void {
  if (stream.destroyed || stream.writableEnded) return;
  // Until the client closes its side, the rest of its messages is discarded.
  stream.removeAllListeners("data");
  stream.resume();
  if (!stream.headersSent) respond(stream);
  stream.once("wantTrailers", () => {
    const text = message.toWellFormed().replaceAll(/[^ -$&-~]/gu, encodeURIComponent);
    stream.sendTrailers({ "grpc-status": String(STATUS[status]), "grpc-message": text });
  });
  stream.end();
  // Otherwise, a client that does not close its side would keep the memory of the call.
  const deadline = clock.after(CLOSE_WITHIN_MS, () => stream.destroy());
  stream.once("close", () => deadline[Symbol.dispose]());
}
