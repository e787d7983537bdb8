/**
 * Client connections. Limits the connections per client and the time to receive a request,
 * schedules pipelined requests, and closes all connections at shutdown. Node enforces such limits
 * only on servers that listen themselves, but this server receives its streams from the platform.
 */
import type { Duplex } from "node:stream";
import {
  CONNECTION_BYTES,
  StreamMemory,
  type LimitLog,
  type MemoryBudget,
} from "../../limits/index.ts";
import {
  waitAtMost,
  type Clock,
  type Instant,
  type IpAddress,
  type Scheduler,
} from "../../platform/index.ts";

/** Time to send the head of a request, from its first byte. */
const HEAD_TIMEOUT_MS = 60_000;
/**
 * The time that a client has to send a body, from the end of the head. Each `BODY_MIN_BYTES_PER_S`
 * bytes that it has sent add a second.
 */
const BODY_TIMEOUT_MS = 20_000;
const BODY_MIN_BYTES_PER_S = 10_000;
const SWEEP_EVERY_MS = 10_000;
/**
 * The time limit for a head or a body once a client has reached its maximum number of connections,
 * so that its incomplete requests do not prevent new ones.
 */
const FULL_CLIENT_TIMEOUT_MS = 2000;
const FULL_CLIENT_SWEEP_EVERY_MS = 1000;
/** Time that unfinished responses get at shutdown. */
const DRAIN_MS = 1000;
/** The number of bytes that a client may leave unread before they need a memory account. */
const UNCOUNTED_MAX_BYTES = 64 * 1024;

const BODY_TIMEOUT_RESPONSE = [
  "HTTP/1.1 408 Request Timeout",
  "Content-Type: text/plain; charset=utf-8",
  "Connection: close",
  "",
  `Request body not received in time, minimum rate: ${BODY_MIN_BYTES_PER_S} bytes/s.`,
].join("\r\n");

/**
 * The time for which a refused connection stays open. If it were closed at once, its unread request
 * would cause a reset, and the client could lose the response.
 */
const REFUSED_OPEN_MS = 500;
/**
 * The largest number of refused connections that stay open. Further ones are closed without a
 * response, so that they cannot use up the open files.
 */
const REFUSED_OPEN_MAX = 64;

function refusalResponse(reason: string): string {
  return [
    "HTTP/1.1 429 Too Many Requests",
    "Content-Type: text/plain; charset=utf-8",
    `Content-Length: ${reason.length}`,
    "Connection: close",
    "",
    reason,
  ].join("\r\n");
}

/** The body of a request in flight. */
export interface IncomingBody {
  isComplete(): boolean;
  /** Whether the response has started. */
  hasResponse(): boolean;
}

interface Connection {
  readonly stream: Duplex;
  readonly peer: IpAddress;
  readonly memory: StreamMemory;
  /** Number of requests without a response; more than one if the client pipelines. */
  inFlight: number;
  /** Whether its request waits for a change, so that the connection can be closed at any time. */
  isBlocking: boolean;
  /** Whether the connection closes when the client closes its side. */
  abortsAtEnd: boolean;
  /** Whether the client has closed its side. */
  hasEnded: boolean;
  /**
   * Number of bytes read when the last response was finished. A higher number means that a new
   * request has started.
   */
  bytesAtLastResponse: number;
  /** Time at which a sweep first found an incomplete head. */
  headStartedAt: Instant | undefined;
  /** The body of the last request, if it was incomplete when the head was parsed. */
  body: IncomingBody | undefined;
  bodyStartedAt: Instant;
  /** Number of bytes read at `bodyStartedAt`. */
  bytesAtBodyStart: number;
}

export interface ConnectionOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly memory: MemoryBudget;
  readonly maxPerClient: () => number;
  readonly limitLog: LimitLog;
}

export class Connections implements AsyncDisposable {
  readonly #clock: Clock;
  readonly scheduler: Scheduler;
  readonly memory: MemoryBudget;
  readonly #maxPerClient: () => number;
  readonly #limitLog: LimitLog;
  /** Connections that have received status 429, and are still open. */
  readonly #refused = new Set<Duplex>();
  readonly #connections = new Map<Duplex, Connection>();
  readonly #perClient = new Map<string, number>();
  #sweep: Disposable | undefined;
  #sweepDelayMs = 0;
  #isClosing = false;
  #drained: (() => void) | undefined;

  constructor(options: ConnectionOptions) {
    this.#clock = options.clock;
    this.scheduler = options.scheduler;
    this.memory = options.memory;
    this.#maxPerClient = options.maxPerClient;
    this.#limitLog = options.limitLog;
  }

  /**
   * Starts to track a new connection.
   *
   * @returns false if the stream is refused, because the client has too many connections, there is
   *   no memory, or the server is closing
   */
  admit(stream: Duplex, peer: IpAddress): boolean {
    if (!this.#count(stream, peer, "http")) return false;
    stream.once("close", () => {
      this.#remove(stream);
      this.#release(peer);
    });
    return this.#add(stream, peer);
  }

  /**
   * Counts a connection whose TLS handshake is in progress. `admitSecured` follows.
   *
   * @returns false as `admit`
   */
  reserve(stream: Duplex, peer: IpAddress): boolean {
    if (!this.#count(stream, peer, "https")) return false;
    stream.once("close", () => this.#release(peer));
    return true;
  }

  /**
   * Admits a stream without counting it: the decrypted one of a connection that `reserve` has
   * counted, or one of the agent itself.
   *
   * @returns false as `admit`
   */
  admitSecured(stream: Duplex, peer: IpAddress): boolean {
    if (this.#isClosing || stream.destroyed) {
      stream.destroy();
      return false;
    }
    stream.once("close", () => this.#remove(stream));
    return this.#add(stream, peer);
  }

  #count(stream: Duplex, peer: IpAddress, scheme: "http" | "https"): boolean {
    if (this.#isClosing) {
      stream.destroy();
      return false;
    }
    if (this.#isFull(peer)) {
      const text = `Your IP is issuing too many concurrent connections: limits.http_max_conns_per_client is ${this.#maxPerClient()}`;
      const { message } = this.#limitLog.exceeded("http_connections", peer.host, text);
      // With TLS, a response would need a handshake, whose cost the limit must prevent.
      if (scheme === "https" || this.#refused.size >= REFUSED_OPEN_MAX) stream.destroy();
      else this.#refuse(stream, message);
      if (this.#sweepDelayMs !== FULL_CLIENT_SWEEP_EVERY_MS) {
        this.#sweepAfter(FULL_CLIENT_SWEEP_EVERY_MS);
      }
      return false;
    }
    this.#perClient.set(peer.host, (this.#perClient.get(peer.host) ?? 0) + 1);
    return true;
  }

  #refuse(stream: Duplex, reason: string): void {
    this.#refused.add(stream);
    const timer = this.#clock.after(REFUSED_OPEN_MS, () => void stream.destroy());
    stream.once("close", () => {
      timer[Symbol.dispose]();
      this.#refused.delete(stream);
    });
    stream.end(refusalResponse(reason));
  }

  #add(stream: Duplex, peer: IpAddress): boolean {
    const memory = new StreamMemory(this.memory, stream, peer.host);
    if (!memory.add(CONNECTION_BYTES)) return false;
    const connection: Connection = {
      stream,
      peer,
      memory,
      inFlight: 0,
      isBlocking: false,
      abortsAtEnd: false,
      hasEnded: false,
      bytesAtLastResponse: 0,
      headStartedAt: undefined,
      body: undefined,
      bodyStartedAt: 0 as Instant,
      bytesAtBodyStart: 0,
    };
    this.#connections.set(stream, connection);
    // A client that has closed its side still receives the responses to its requests, except to
    // blocking queries and lists, whose clients have usually disconnected.
    stream.allowHalfOpen = true;
    stream.once("end", () => {
      connection.hasEnded = true;
      if (connection.abortsAtEnd) stream.destroy();
    });
    if (this.#sweep === undefined) this.#sweepAfter(SWEEP_EVERY_MS);
    return true;
  }

  #isFull(peer: IpAddress): boolean {
    const max = this.#maxPerClient();
    return max > 0 && (this.#perClient.get(peer.host) ?? 0) >= max;
  }

  memoryOf(stream: Duplex): StreamMemory | undefined {
    return this.#connections.get(stream)?.memory;
  }

  peerOf(stream: Duplex): IpAddress | undefined {
    return this.#connections.get(stream)?.peer;
  }

  /** Whether all requests of the connection have their responses. */
  isIdle(stream: Duplex): boolean {
    return (this.#connections.get(stream)?.inFlight ?? 0) === 0;
  }

  /**
   * Records that the head of a request has arrived.
   *
   * @param body not set if it is complete
   * @returns the connection's number of requests in flight, including this one
   */
  requestStarted(stream: Duplex, body?: IncomingBody): number {
    const connection = this.#connections.get(stream);
    if (connection === undefined) return 0;
    connection.inFlight++;
    connection.headStartedAt = undefined;
    connection.body = body;
    if (body !== undefined) this.#restartBodyTime(connection);
    return connection.inFlight;
  }

  #restartBodyTime(connection: Connection): void {
    connection.bodyStartedAt = this.#clock.now();
    connection.bytesAtBodyStart = bytesConsumed(connection.stream);
  }

  markAsBlocking(stream: Duplex): void {
    const connection = this.#connections.get(stream);
    if (connection === undefined) return;
    connection.isBlocking = true;
    connection.abortsAtEnd = true;
    if (this.#isClosing || connection.hasEnded) stream.destroy();
  }

  abortWhenClientEnds(stream: Duplex): void {
    const connection = this.#connections.get(stream);
    if (connection === undefined) return;
    connection.abortsAtEnd = true;
    if (connection.hasEnded) stream.destroy();
  }

  /**
   * Counts a response body as memory of its connection until it is sent
   * (`StreamMemory.holdUntilSent`). Does nothing while the client has only a little left to read.
   */
  countUnread(stream: Duplex, body: Uint8Array): (() => void) | undefined {
    if (stream.writableLength + body.length < UNCOUNTED_MAX_BYTES) return undefined;
    return this.memoryOf(stream)?.holdUntilSent(body);
  }

  requestFinished(stream: Duplex): void {
    const connection = this.#connections.get(stream);
    if (connection === undefined) return;
    connection.inFlight--;
    connection.isBlocking = false;
    connection.abortsAtEnd = false;
    // Release a complete `body`, because it refers to the request, which an idle connection must
    // not keep in memory.
    if (connection.body?.isComplete() === true) connection.body = undefined;
    connection.bytesAtLastResponse = bytesConsumed(stream);
    if (this.#isClosing && connection.inFlight === 0) stream.end();
  }

  /**
   * Continues with the pipelined requests of a connection in a job, so that a client that sends
   * many does not delay others.
   */
  runLater(stream: Duplex, run: () => void): void {
    this.scheduler.add({ kind: "pipelines", client: this.peerOf(stream)?.host ?? "", run });
  }

  /**
   * Closes idle connections and blocking queries at once, the others after their response or
   * `DRAIN_MS`.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosing = true;
    this.#sweep?.[Symbol.dispose]();
    for (const stream of this.#refused) stream.destroy();
    for (const { stream, inFlight, isBlocking } of this.#connections.values()) {
      if (inFlight === 0 || isBlocking) stream.destroy();
    }
    if (this.#connections.size === 0) return;
    const drained = new Promise<void>((resolve) => (this.#drained = resolve));
    await waitAtMost(this.#clock, DRAIN_MS, drained);
    for (const { stream } of this.#connections.values()) stream.destroy();
  }

  #release(peer: IpAddress): void {
    const remaining = (this.#perClient.get(peer.host) ?? 1) - 1;
    if (remaining === 0) this.#perClient.delete(peer.host);
    else this.#perClient.set(peer.host, remaining);
  }

  #remove(stream: Duplex): void {
    this.#connections.delete(stream);
    if (this.#connections.size === 0) this.#drained?.();
  }

  #sweepAfter(delayMs: number): void {
    this.#sweep?.[Symbol.dispose]();
    this.#sweepDelayMs = delayMs;
    this.#sweep = this.#clock.after(delayMs, () => this.#closeSlow());
  }

  #closeSlow(): void {
    const now = this.#clock.now();
    let hasFullClient = false;
    // Until V8 has optimized it, `for … of` allocates for each of thousands of connections (see
    // `LinkedQueue`).
    this.#connections.forEach((connection) => {
      const { inFlight, stream, peer, bytesAtLastResponse } = connection;
      const isFull = this.#isFull(peer);
      hasFullClient ||= isFull;
      const headTimeoutMs = isFull ? FULL_CLIENT_TIMEOUT_MS : HEAD_TIMEOUT_MS;
      this.#closeSlowBody(connection, now, isFull);
      // A paused stream waits for the server, or for a client that does not read its responses.
      if (inFlight > 0 || stream.isPaused() || bytesConsumed(stream) === bytesAtLastResponse) {
        connection.headStartedAt = undefined;
      } else if (connection.headStartedAt === undefined) {
        connection.headStartedAt = now;
      } else if (now - connection.headStartedAt >= headTimeoutMs) {
        stream.destroy();
      }
    });
    this.#sweep = undefined;
    if (this.#connections.size === 0) return;
    this.#sweepAfter(hasFullClient ? FULL_CLIENT_SWEEP_EVERY_MS : SWEEP_EVERY_MS);
  }

  #closeSlowBody(connection: Connection, now: Instant, isFull: boolean): void {
    const { stream, body, inFlight, bodyStartedAt, bytesAtBodyStart } = connection;
    if (body === undefined) return;
    if (body.isComplete()) {
      connection.body = undefined;
      return;
    }
    if (stream.isPaused()) {
      // The server has paused reading, so the client is not at fault. Restart its time limit.
      this.#restartBodyTime(connection);
      return;
    }
    const receivedBytes = bytesConsumed(stream) - bytesAtBodyStart;
    const timeoutMs = isFull ? FULL_CLIENT_TIMEOUT_MS : BODY_TIMEOUT_MS;
    const earnedMs = (receivedBytes / BODY_MIN_BYTES_PER_S) * 1000;
    if (now - bodyStartedAt < timeoutMs + earnedMs) return;
    // A timeout response must not overtake the responses to earlier requests. In that case, just
    // close the connection.
    if (inFlight > 1 || body.hasResponse()) stream.destroy();
    else stream.end(BODY_TIMEOUT_RESPONSE, () => void stream.destroy());
  }
}

/**
 * Returns how many bytes have been read from a stream and handled. Returns 0 for streams that do
 * not count their bytes: their request heads have no time limit.
 */
function bytesConsumed(stream: Duplex): number {
  const { bytesRead } = stream as { readonly bytesRead?: number };
  return bytesRead === undefined ? 0 : bytesRead - stream.readableLength;
}
