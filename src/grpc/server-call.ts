/** One call of a gRPC server: its messages, metadata, deadline and status on a stream of HTTP/2. */
import { yieldToEvents, type Clock } from "../platform/index.ts";
import { FrameReader, type Frames } from "./frames.ts";
import type { Headers, Http2Stream, StreamHandler } from "./http2-connection.ts";
import { GrpcError, statusHeaders, type Status } from "./status.ts";

/** Limit of the messages that a client has not read, besides its largest one. Beyond it, its call ends. */
const UNSENT_MAX_BYTES = 32 * 1024 * 1024;
/** Messages of one call in one iteration of the event loop. A small message can take milliseconds. */
const MESSAGES_PER_ITERATION = 16;
/** For a client to read the last messages of a call that has ended. */
const CLOSE_WITHIN_MS = 2000;
/** The memory of a header, besides its text. */
const HEADER_BYTES = 64;

const RESPONSE_HEADERS = { ":status": "200", "content-type": "application/grpc" };
const UNIT_MS = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 1e-3, n: 1e-6 };

export interface Call {
  /** Path of the method: `/package.Service/Method`. */
  readonly method: string;
  /** The IP address of the client; "" if it is not known. */
  readonly from: string;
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
  /** Called once, after the call has ended for any reason. Never called from a method of the call. */
  closed(): void;
}

/** The limits that a connection shares with the other connections of its port. */
export interface SharedLimits {
  readonly hasRoomForStream: boolean;
  addStream(more: 1 | -1): void;
  /** Can close the connection. */
  add(bytes: number): void;
}

/** The connection of a call. */
export interface CallOwner {
  readonly clock: Clock;
  readonly start: (call: Call) => CallHandler;
  readonly messageMaxBytes: number;
  readonly from: string;
  readonly limits: SharedLimits;
  /** Can end this call or another one. */
  countIncomplete(call: ServerCall, moreBytes: number): void;
  countAccepted(more: 1 | -1): void;
}

export class ServerCall implements Call, StreamHandler {
  isAccepted = false;
  readonly #owner: CallOwner;
  readonly #stream: Http2Stream;
  readonly #headers: Headers;
  readonly #reader: FrameReader;
  #handler: CallHandler | undefined;
  /** Of the call, and after its end that of its last messages. */
  #deadline: Disposable | undefined;
  #retainedBytes = 0;
  #incompleteBytes = 0;
  #largestBytes = 0;
  #hasResponded = false;
  #hasClientEnded = false;
  #isYielding = false;

  constructor(owner: CallOwner, stream: Http2Stream, headers: Headers) {
    this.#owner = owner;
    this.#stream = stream;
    this.#headers = headers;
    this.#reader = new FrameReader(owner.messageMaxBytes);
  }

  start(): void {
    const { clock, limits, start } = this.#owner;
    const hasRoom = limits.hasRoomForStream;
    this.#stream.handler = this;
    limits.addStream(1);
    const isGrpc = this.header("content-type").startsWith("application/grpc");
    if (this.header(":method") !== "POST" || !isGrpc) return this.#stream.end({ ":status": "415" });
    if (!hasRoom) return this.end("resourceExhausted", "too many calls");
    let headerBytes = 0;
    for (const [name, value] of this.#headers) {
      headerBytes += HEADER_BYTES + name.length + value.length;
    }
    this.retain(headerBytes);
    const [, count, unit] = /^(\d{1,8})([HMSmun])$/.exec(this.header("grpc-timeout")) ?? [];
    if (unit !== undefined) {
      const timeoutMs = Number(count) * UNIT_MS[unit as keyof typeof UNIT_MS];
      this.#deadline = clock.after(timeoutMs, () => this.end("deadlineExceeded", "timed out"));
    }
    this.#handler = start(this);
  }

  get method(): string {
    return this.header(":path");
  }

  get from(): string {
    return this.#owner.from;
  }

  header(name: string): string {
    return this.#headers.get(name) ?? "";
  }

  accept(): void {
    if (this.isAccepted || this.#stream.isClosed) return;
    this.isAccepted = true;
    this.#owner.countAccepted(1);
  }

  retain(sizeBytes: number): void {
    if (this.#stream.isClosed) return;
    this.#retainedBytes += sizeBytes;
    this.#owner.limits.add(sizeBytes);
  }

  sendMetadata(metadata: Readonly<Record<string, string>>): void {
    this.#hasResponded = true;
    this.#stream.respond({ ...RESPONSE_HEADERS, ...metadata });
  }

  send(frames: Frames): void {
    if (this.#stream.unsentBytes > UNSENT_MAX_BYTES + this.#largestBytes) this.#stream.cancel();
    this.#largestBytes = Math.max(this.#largestBytes, frames.length);
    if (!this.#hasResponded) this.sendMetadata({});
    this.#stream.send(frames);
  }

  end(status: Status, description: string): void {
    const stream = this.#stream;
    if (!stream.isOpen) return;
    this.#release();
    // Clients repeat a call only if its response has nothing but the status.
    const first = this.#hasResponded ? {} : RESPONSE_HEADERS;
    stream.end({ ...first, ...statusHeaders(status, description) });
    if (stream.isClosed) return;
    this.#deadline = this.#owner.clock.after(CLOSE_WITHIN_MS, () => stream.cancel());
  }

  data(bytes: Uint8Array): void {
    this.#reader.append(bytes);
    if (this.#isYielding) this.#countIncomplete();
    else this.#receiveMessages();
  }

  ended(): void {
    this.#hasClientEnded = true;
    if (!this.#isYielding) this.#receiveMessages();
  }

  closed(): void {
    const { limits } = this.#owner;
    this.#release();
    limits.addStream(-1);
    limits.add(-this.#retainedBytes);
    if (this.isAccepted) this.#owner.countAccepted(-1);
    queueMicrotask(() => this.#handler?.closed());
  }

  #receiveMessages(): void {
    this.#isYielding = false;
    for (let count = 0; count < MESSAGES_PER_ITERATION; count += 1) {
      if (!this.#stream.isOpen) return;
      const next = this.#reader.next();
      if (next instanceof GrpcError) return this.end(next.status, next.description);
      if (next === undefined) {
        this.#reader.shrink();
        this.#countIncomplete();
        if (this.#hasClientEnded) this.#handler?.ended();
        return;
      }
      this.#handler?.receive(next);
    }
    this.#isYielding = true;
    this.#countIncomplete();
    void yieldToEvents(this.#owner.clock).then(() => this.#receiveMessages());
  }

  #countIncomplete(): void {
    const moreBytes = this.#reader.capacity - this.#incompleteBytes;
    this.#incompleteBytes += moreBytes;
    if (moreBytes !== 0) this.#owner.countIncomplete(this, moreBytes);
  }

  #release(): void {
    this.#deadline?.[Symbol.dispose]();
    this.#reader.clear();
    this.#countIncomplete();
  }
}
