/** One call of a gRPC server: its messages, metadata, deadline and status on a stream of HTTP/2. */
import type { Account, MemoryBudget } from "../limits/index.ts";
import type { Clock, Scheduler } from "../platform/index.ts";
import { FrameReader, type Frames } from "./frames.ts";
import type { Headers, Http2Stream, StreamHandler } from "./http2-connection.ts";
import { GrpcError, statusHeaders, type Status } from "./status.ts";

/** The time that a client gets to read the last messages of a call that has ended. */
const CLOSE_WITHIN_MS = 2000;
/** The memory of a call that waits, besides its headers and messages. */
const CALL_BYTES = 2048;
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
  /**
   * Accepts the caller: its connection has no time limit until the call ends, and other callers
   * cannot take its memory.
   *
   * @param messageMaxBytes replaces the server's limit for the further messages of this call
   */
  accept(messageMaxBytes?: number): void;
  /** Counts a change of the memory that the handler holds. Ends the call if there is no room. */
  retain(moreBytes: number): void;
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
  /**
   * Called once, after the call has ended for any reason. Never called from a method of the call.
   */
  closed(): void;
}

/** Ends a call at its start, and returns a handler that ignores it. */
export function refuseCall(call: Call, status: Status, description: string): CallHandler {
  call.end(status, description);
  return { receive: () => {}, ended: () => {}, closed: () => {} };
}

/** The connection of a call. */
export interface CallOwner {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly memory: MemoryBudget;
  readonly start: (call: Call) => CallHandler;
  readonly messageMaxBytes: number;
  readonly from: string;
  countAccepted(more: 1 | -1): void;
}

export class ServerCall implements Call, StreamHandler {
  readonly #owner: CallOwner;
  readonly #stream: Http2Stream;
  readonly #headers: Headers;
  readonly #reader: FrameReader;
  #handler: CallHandler | undefined;
  /**
   * The timer for the call's deadline. After the call has ended, it limits the time in which the
   * client must read the last messages.
   */
  #deadline: Disposable | undefined;
  #account: Account;
  #isAccepted = false;
  #incompleteBytes = 0;
  #hasResponded = false;
  #hasClientEnded = false;
  #isYielding = false;

  constructor(owner: CallOwner, stream: Http2Stream, headers: Headers) {
    this.#owner = owner;
    this.#stream = stream;
    this.#headers = headers;
    this.#reader = new FrameReader(owner.messageMaxBytes);
    this.#account = this.#openAccount(owner.from);
  }

  start(): void {
    const { clock, start } = this.#owner;
    this.#stream.handler = this;
    const isGrpc = this.header("content-type").startsWith("application/grpc");
    if (this.header(":method") !== "POST" || !isGrpc) return this.#stream.end({ ":status": "415" });
    let headerBytes = 0;
    for (const [name, value] of this.#headers) {
      headerBytes += HEADER_BYTES + name.length + value.length;
    }
    this.retain(CALL_BYTES + headerBytes);
    if (!this.#stream.isOpen) return;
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

  accept(messageMaxBytes = this.#reader.messageMaxBytes): void {
    this.#reader.messageMaxBytes = messageMaxBytes;
    if (this.#isAccepted || !this.#stream.isOpen) return;
    this.#isAccepted = true;
    this.#owner.countAccepted(1);
    // Move the call's memory to an account for accepted calls, because callers without a token can
    // have the same address, and would share the account otherwise.
    const { sizeBytes } = this.#account;
    this.#account[Symbol.dispose]();
    this.#account = this.#openAccount(`${this.from} (accepted)`);
    this.retain(sizeBytes);
  }

  retain(moreBytes: number): void {
    if (!this.#stream.isOpen) return;
    const account = this.#account;
    if (!account.resize(account.sizeBytes + moreBytes)) {
      this.end("resourceExhausted", account.exceeded().message);
    }
  }

  sendMetadata(metadata: Readonly<Record<string, string>>): void {
    this.#hasResponded = true;
    this.#stream.respond({ ...RESPONSE_HEADERS, ...metadata });
  }

  send(frames: Frames): void {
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
    this.#release();
    if (this.#isAccepted) this.#owner.countAccepted(-1);
    queueMicrotask(() => this.#handler?.closed());
  }

  #openAccount(client: string): Account {
    const evict = ({ message }: Error): void => this.end("resourceExhausted", message);
    return this.#owner.memory.open("requests", client, evict);
  }

  /**
   * Passes the received messages to the handler, and yields to the event loop between them. A small
   * message can take milliseconds, and one chunk can contain thousands.
   */
  #receiveMessages(): void {
    const { scheduler, from } = this.#owner;
    this.#isYielding = false;
    while (this.#stream.isOpen) {
      const next = this.#reader.next();
      if (next instanceof GrpcError) return this.end(next.status, next.description);
      if (next === undefined) {
        this.#reader.shrink();
        this.#countIncomplete();
        if (this.#hasClientEnded && this.#stream.isOpen) this.#handler?.ended();
        return;
      }
      this.#handler?.receive(next);
      if (this.#reader.isEmpty || scheduler.mayStart("normal")) continue;
      this.#isYielding = true;
      this.#countIncomplete();
      return scheduler.add({ kind: "grpc", client: from, run: () => this.#receiveMessages() });
    }
  }

  #countIncomplete(): void {
    const moreBytes = this.#reader.capacity - this.#incompleteBytes;
    this.#incompleteBytes += moreBytes;
    if (moreBytes !== 0) this.retain(moreBytes);
  }

  #release(): void {
    this.#deadline?.[Symbol.dispose]();
    this.#reader.clear();
    this.#account[Symbol.dispose]();
  }
}
