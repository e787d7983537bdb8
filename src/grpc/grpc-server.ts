/**
 * A gRPC server on HTTP/2 connections of the platform ("gRPC over HTTP2" in the documentation of gRPC). It knows no service. It limits
 * the time and the memory that callers use before their permissions are known.
 */
import type {
  Http2Server,
  IncomingHttpHeaders,
  ServerHttp2Session,
  ServerHttp2Stream,
} from "node:http2";
import type { Duplex } from "node:stream";
import {
  FairReading,
  largestOf,
  limitFrames,
  protectSession,
  yieldToEvents,
  type Clock,
} from "../platform/index.ts";
import { FrameReader, type Frames } from "./frames.ts";
import { keepAlive } from "./keepalive.ts";
import { GrpcError, statusHeaders, type Status } from "./status.ts";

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
const HEADERS_MAX_BYTES = 16_384;

export interface Call {
  /** Path of the method: `/package.Service/Method`. */
  readonly method: string;
  /** Returns a header of the request; "" if it has none. */
  header(name: string): string;
  /** Accepts the caller: its connection has no time limit until the call ends. */
  accept(): void;
  /** Counts memory that the handler keeps until the call ends. */
  retain(sizeBytes: number): void;
  /** Sends the headers of the response. Call it before `send`, if at all. */
  sendMetadata(metadata: Readonly<Record<string, string>>): void;
  send(frames: Frames): void;
  end(status: Status, description: string): void;
}
export interface CallHandler {
  /** Takes ownership of the bytes. */
  receive(message: Uint8Array): void;
  /** Called after the last message of the client. */
  ended(): void;
  /** Called once, after the call has ended for any reason. */
  closed(): void;
}

export interface GrpcServerOptions {
  readonly clock: Clock;
  readonly start: (call: Call) => CallHandler;
  readonly messageMaxBytes: number;
  /** Concurrent calls of one connection. Clients wait with further ones. */
  readonly callsMax: number;
}

/** The limits that a connection shares with the other connections of its port. They replace the need to accept its caller. */
export interface SharedLimits {
  readonly hasRoomForStream: boolean;
  addStream(more: 1 | -1): void;
  /** Can close the connection. */
  add(bytes: number): void;
}

interface Connection {
  readonly stream: Duplex;
  readonly limits: SharedLimits | undefined;
  acceptedCount: number;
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
  readonly #reading: FairReading;
  /** By the argument of `accept`. */
  readonly #sessions = new Map<Duplex, ServerHttp2Session>();
  /** The deadlines of connections whose callers are not accepted yet, the oldest one first. */
  readonly #pending = new Map<Duplex, Disposable>();
  #server: Http2Server | undefined;
  #incompleteBytes = 0;
  /** The calls that have an incomplete message. */
  readonly #incomplete = new Map<FrameReader, Receiver>();
  readonly #unsentBytes = new Map<ServerHttp2Stream, number>();
  #unsentTotalBytes = 0;
  #isClosed = false;

  constructor(options: GrpcServerOptions) {
    this.#options = options;
    this.#reading = new FairReading(options.clock);
  }

  /**
   * Takes ownership of an accepted connection.
   * @param limits with them, the connection stays open while the client responds to pings
   */
  async accept(socket: Duplex, limits?: SharedLimits): Promise<void> {
    const { clock, callsMax } = this.#options;
    this.#reading.add(socket);
    const stream = limitFrames(socket);
    stream.once("close", () => this.#removePending(stream));
    if (limits === undefined) this.#addPending(stream);
    const { createServer } = await import("node:http2");
    if (this.#isClosed || stream.destroyed) {
      stream.destroy();
      return;
    }
    const server = (this.#server ??= createServer({
      settings: { maxConcurrentStreams: callsMax, maxHeaderListSize: HEADERS_MAX_BYTES },
      // In megabytes. Beyond it, Node refuses new calls, also because of unsent messages.
      maxSessionMemory: UNSENT_TOTAL_MAX_BYTES / 1024 / 1024,
    }));
    const connection = { stream, limits, acceptedCount: 0 };
    server.once("session", (session) => {
      protectSession(session);
      this.#sessions.set(socket, session);
      session.on("error", () => {});
      session.once("close", () => {
        this.#sessions.delete(socket);
        stream.destroy();
      });
      if (limits !== undefined) keepAlive(clock, session);
      session.on("stream", (call, headers) => this.#start(call, headers, connection));
    });
    server.emit("connection", stream);
  }

  /** Asks a client to reconnect for further calls. Those in progress continue. */
  sendGoAway(socket: Duplex): void {
    this.#sessions.get(socket)?.close();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const stream of this.#pending.keys()) stream.destroy();
    for (const session of this.#sessions.values()) session.destroy();
  }

  #addPending(stream: Duplex): void {
    if (this.#pending.size >= PENDING_MAX) {
      const [oldest] = this.#pending.keys();
      oldest?.destroy();
    }
    const deadline = this.#options.clock.after(ACCEPT_WITHIN_MS, () => void stream.destroy());
    this.#pending.set(stream, deadline);
  }

  #removePending(stream: Duplex): void {
    this.#pending.get(stream)?.[Symbol.dispose]();
    this.#pending.delete(stream);
  }

  /** Restarts the deadline of a connection when its last accepted call ends, for example because its token was deleted. */
  #countAccepted(connection: Connection, more: 1 | -1): void {
    const { stream } = connection;
    connection.acceptedCount += more;
    if (connection.acceptedCount > 0) this.#removePending(stream);
    else if (!stream.destroyed && !this.#isClosed) this.#addPending(stream);
  }

  #start(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, connection: Connection): void {
    const { clock, start } = this.#options;
    const { limits } = connection;
    stream.on("error", () => {});
    const hasRoom = limits?.hasRoomForStream ?? true;
    let retainedBytes = 0;
    const retain = (sizeBytes: number): void => {
      retainedBytes += sizeBytes;
      limits?.add(sizeBytes);
    };
    // The client can have reset the stream already, if the connection contained data before it was accepted.
    if (!isOpen(stream)) return;
    limits?.addStream(1);
    retain(sizeOfHeaders(headers));
    let isAccepted = false;
    let handler: CallHandler | undefined;
    const header = (name: string): string => String(headers[name] ?? "");
    const end: Call["end"] = (status, text) => endCall(clock, stream, status, text);
    const deadline = startDeadline(clock, header("grpc-timeout"), end);
    const countUnsent = (): void => this.#countUnsent(stream, limits);
    stream.once("close", () => {
      deadline?.[Symbol.dispose]();
      countUnsent();
      limits?.addStream(-1);
      limits?.add(-retainedBytes);
      if (isAccepted) this.#countAccepted(connection, -1);
      handler?.closed();
    });
    if (!isOpen(stream)) return;
    if (header(":method") !== "POST" || !header("content-type").startsWith("application/grpc")) {
      return stream.respond({ ":status": 415 }, { endStream: true });
    }
    if (!hasRoom) return end("resourceExhausted", "too many calls");
    let largestBytes = 0;
    handler = start({
      method: header(":path"),
      header,
      accept: () => {
        if (!isAccepted) this.#countAccepted(connection, 1);
        isAccepted = true;
      },
      retain,
      sendMetadata: (metadata) => respond(stream, metadata),
      send: (frames) => {
        if (stream.writableLength > UNSENT_MAX_BYTES + largestBytes) stream.destroy();
        largestBytes = Math.max(largestBytes, frames.length);
        if (!isOpen(stream)) return;
        respond(stream);
        stream.write(frames, countUnsent);
        countUnsent();
        this.#limitUnsent();
      },
      end,
    });
    this.#readMessages(stream, handler, () => isAccepted);
  }

  #countUnsent(stream: ServerHttp2Stream, limits: SharedLimits | undefined): void {
    const sizeBytes = stream.destroyed ? 0 : stream.writableLength;
    const moreBytes = sizeBytes - (this.#unsentBytes.get(stream) ?? 0);
    if (sizeBytes === 0) this.#unsentBytes.delete(stream);
    else this.#unsentBytes.set(stream, sizeBytes);
    if (limits === undefined) this.#unsentTotalBytes += moreBytes;
    else limits.add(moreBytes);
  }

  #limitUnsent(): void {
    if (this.#unsentTotalBytes <= UNSENT_TOTAL_MAX_BYTES) return;
    const [largest] = largestOf(this.#unsentBytes, (sizeBytes) => sizeBytes);
    largest.session?.destroy();
    this.#countUnsent(largest.destroy(), undefined);
  }

  #readMessages(stream: ServerHttp2Stream, handler: CallHandler, isAccepted: () => boolean): void {
    const { clock, messageMaxBytes } = this.#options;
    const reader = new FrameReader(messageMaxBytes);
    const evict = (): void => {
      count(() => reader.clear());
      endCall(clock, stream, "resourceExhausted", "too many incomplete messages");
    };
    const count = (change: () => void): void => {
      const before = reader.capacity;
      change();
      this.#incompleteBytes += reader.capacity - before;
      if (reader.capacity === 0) this.#incomplete.delete(reader);
      else this.#incomplete.set(reader, { isAccepted, evict, sizeBytes: reader.capacity });
    };
    stream.once("close", () => count(() => reader.clear()));
    const receiveMessages = (): void => {
      for (let received = 0; received < MESSAGES_PER_ITERATION; received++) {
        if (stream.destroyed || stream.writableEnded) return;
        const next = reader.next();
        if (next === undefined) {
          count(() => reader.shrink());
          if (stream.readableEnded) handler.ended();
          else stream.resume();
          return;
        }
        if (next instanceof GrpcError) return endCall(clock, stream, next.status, next.description);
        handler.receive(next);
      }
      if (stream.writableEnded) return;
      stream.pause();
      void yieldToEvents(clock).then(receiveMessages);
    };
    stream.on("data", (chunk: Buffer) => {
      if (stream.writableEnded) return;
      count(() => reader.append(chunk));
      receiveMessages();
      while (this.#incompleteBytes > INCOMPLETE_MAX_BYTES) {
        const [, largest] = largestOf(
          this.#incomplete,
          (one) => one.sizeBytes + (one.isAccepted() ? 0 : INCOMPLETE_MAX_BYTES),
        );
        largest.evict();
      }
    });
    stream.once("end", () => stream.isPaused() || receiveMessages());
  }
}

const isOpen = (stream: ServerHttp2Stream): boolean =>
  !stream.closed && !stream.destroyed && !stream.writableEnded;

/** One byte on the wire can repeat a long header of an earlier call. */
const sizeOfHeaders = (headers: IncomingHttpHeaders): number =>
  Object.entries(headers).reduce((sum, [name, value]) => sum + `${name}${String(value)}`.length, 0);

const UNIT_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};

function startDeadline(clock: Clock, timeout: string, end: Call["end"]): Disposable | undefined {
  const [, count, unit = ""] = /^(\d{1,8})([HMSmun])$/.exec(timeout) ?? [];
  const unitMs = UNIT_MS[unit];
  if (unitMs === undefined) return undefined;
  return clock.after(Number(count) * unitMs, () => end("deadlineExceeded", "deadline exceeded"));
}

const RESPONSE_HEADERS = { ":status": 200, "content-type": "application/grpc" };

function respond(stream: ServerHttp2Stream, metadata?: Readonly<Record<string, string>>): void {
  if (stream.headersSent || !isOpen(stream)) return;
  stream.respond({ ...metadata, ...RESPONSE_HEADERS }, { waitForTrailers: true });
}

function endCall(clock: Clock, stream: ServerHttp2Stream, status: Status, text: string): void {
  if (!isOpen(stream)) return;
  // Until the client closes its side, the rest of its messages is discarded.
  stream.resume();
  if (stream.headersSent) {
    stream.once("wantTrailers", () => stream.sendTrailers(statusHeaders(status, text)));
    stream.end();
  } else {
    // Clients repeat a call only if its response has nothing but the status.
    stream.respond({ ...RESPONSE_HEADERS, ...statusHeaders(status, text) }, { endStream: true });
  }
  // Otherwise, a client that does not close its side would keep the memory of the call.
  const deadline = clock.after(CLOSE_WITHIN_MS, () => stream.destroy());
  stream.once("close", () => deadline[Symbol.dispose]());
}
