/**
 * Limits the memory that clients use on a server: incomplete requests, the arguments of large calls, replies that they do not read, and streams.
 *
 * Beyond `maxBytes`, the address that uses the most memory loses its largest connection. Streams have a separate limit, since healthy
 * clients keep many of them open, idle or for blocking queries. Beyond `maxStreams`, a connection that has its
 * equal share of `maxStreams` cannot open more. At `STREAMS_EXCESS` times `maxStreams`, a connection is closed.
 *
 * Replies are encoded only while little is unsent (`ReplyQueue`). The results that wait until then have a limit of their own.
 */
import { largestOf, type Clock } from "../platform/index.ts";

export interface MemoryLimits {
  readonly maxBytes: number;
  readonly maxStreams: number;
}

/** A factor of `maxStreams`. Without it, the shares of connections that were opened one after the other would add up to many times `maxStreams`. */
const STREAMS_EXCESS = 1.5;

export class MemoryLimiter {
  readonly #limits: MemoryLimits;
  /** With the addresses of their clients. */
  readonly #all = new Map<ConnectionMemory, string>();
  #totalBytes = 0;
  #totalStreams = 0;

  constructor(limits: MemoryLimits) {
    this.#limits = limits;
  }

  get totalBytes(): number {
    return this.#totalBytes;
  }

  /** @param close closes the connection */
  addConnection(close: () => void, from = ""): ConnectionMemory {
    const connection = new ConnectionMemory(close, {
      bytes: (more) => this.#changed(more),
      streams: (more) => this.#streamsChanged(more),
      hasRoomFor: (streams) => this.#hasRoomFor(streams),
    });
    this.#all.set(connection, from);
    return connection;
  }

  /** Removes a closed connection, and ignores its further reports. */
  remove(connection: ConnectionMemory): void {
    if (!this.#all.delete(connection)) return;
    this.#totalBytes -= connection.bytes;
    this.#totalStreams -= connection.streams;
    connection.stop();
  }

  /** @param streams the number of streams that the connection has */
  #hasRoomFor(streams: number): boolean {
    const { maxStreams } = this.#limits;
    return this.#totalStreams < maxStreams || streams < maxStreams / this.#all.size;
  }

  #changed(bytes: number): void {
    this.#totalBytes += bytes;
    if (bytes <= 0) return;
    while (this.#totalBytes > this.#limits.maxBytes && this.#all.size > 0)
      this.#closeLargest("bytes");
  }

  #streamsChanged(streams: number): void {
    this.#totalStreams += streams;
    if (this.#totalStreams > STREAMS_EXCESS * this.#limits.maxStreams)
      this.#closeLargest("streams");
  }

  #closeLargest(measure: "bytes" | "streams"): void {
    const totals = new Map<string, number>();
    for (const [connection, from] of this.#all) {
      totals.set(from, (totals.get(from) ?? 0) + connection[measure]);
    }
    const [address] = largestOf(totals, (total) => total);
    let largest: ConnectionMemory | undefined;
    for (const [connection, from] of this.#all) {
      if (from !== address) continue;
      if (largest === undefined || connection[measure] > largest[measure]) largest = connection;
    }
    if (largest === undefined) return;
    const { close } = largest;
    this.remove(largest);
    close();
  }
}

/** Receives the changes of a connection from `ConnectionMemory`. */
interface Accounting {
  bytes(more: number): void;
  streams(more: number): void;
  hasRoomFor(streams: number): boolean;
}

/** The memory of one connection. */
export class ConnectionMemory {
  readonly close: () => void;
  readonly #accounting: Accounting;
  #bytes = 0;
  #streams = 0;
  #isClosed = false;

  constructor(close: () => void, accounting: Accounting) {
    this.close = close;
    this.#accounting = accounting;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get streams(): number {
    return this.#streams;
  }

  /** Whether the connection may open one more stream. */
  get hasRoomForStream(): boolean {
    return this.#accounting.hasRoomFor(this.#streams);
  }

  /** @param more 1 for a new stream, -1 for a closed one */
  addStream(more: 1 | -1): void {
    if (this.#isClosed) return;
    this.#streams += more;
    this.#accounting.streams(more);
  }

  add(bytes: number): void {
    if (bytes === 0 || this.#isClosed) return;
    this.#bytes += bytes;
    this.#accounting.bytes(bytes);
  }

  stop(): void {
    this.#isClosed = true;
  }
}

/** Calls up to this size are never refused. */
const SMALL_CALL_BYTES = 16_384;
const ABANDONED_MAX_BYTES = 128 * 1024 * 1024;

/** The arguments of calls whose streams are closed. Not every wait of a handler can be aborted, such as that for its token. */
export class AbandonedCalls {
  #totalBytes = 0;

  canAccept(callBytes: number): boolean {
    return callBytes <= SMALL_CALL_BYTES || this.#totalBytes < ABANDONED_MAX_BYTES;
  }

  /** @param bytes negative when the handler has finished */
  add(bytes: number): void {
    this.#totalBytes += bytes;
  }
}

const CONNECTION_BYTES_MAX = 4 * 1024 * 1024;
/** For all connections together. */
const ALL_BYTES_MAX = 64 * 1024 * 1024;
export const SMALL_REPLY_BYTES = 32_768;
/** For each connection. */
const SMALL_REPLIES_BYTES_MAX = 512 * 1024;
/** Results that wait to be encoded, for all connections together. */
const RESULTS_BYTES_MAX = 512 * 1024 * 1024;

/** The memory of a large result. Replies with the same object count once. */
export interface ResultMemory {
  readonly sizeBytes: number;
}

const smallPartOf = (replyBytes: number): number =>
  replyBytes <= SMALL_REPLY_BYTES ? replyBytes : 0;

/** The size of the encoded replies that the clients have not read yet. */
export class UnsentReplies {
  readonly clock: Clock;
  /** Connections with replies to encode. */
  readonly waiting = new Set<ReplyQueue>();
  /** The number of waiting replies for each result. */
  readonly results = new Map<ResultMemory, number>();
  resultBytes = 0;
  #totalBytes = 0;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  get hasRoom(): boolean {
    return this.#totalBytes < ALL_BYTES_MAX;
  }

  add(bytes: number): void {
    const hadRoom = this.hasRoom;
    this.#totalBytes += bytes;
    if (hadRoom || !this.hasRoom) return;
    for (const connection of this.waiting) connection.encodeSoon();
  }
}

/**
 * The replies of one connection. They are encoded while little is unsent. A connection without unsent replies may
 * always encode one, so that clients that read are not blocked by others. Small replies have a limit of their own, so that
 * they do not wait behind large ones.
 */
export class ReplyQueue {
  readonly #all: UnsentReplies;
  readonly #waiting = new Map<() => void, ResultMemory | undefined>();
  #resultBytes = 0;
  #bytes = 0;
  #timer: Disposable | undefined;
  /** The part of `#bytes` in small replies. */
  #smallBytes = 0;

  constructor(all: UnsentReplies) {
    this.#all = all;
  }

  /** Whether a reply may be encoded now. */
  get hasRoom(): boolean {
    if (this.#bytes === 0) return true;
    return this.#bytes < CONNECTION_BYTES_MAX && this.#all.hasRoom;
  }

  /** Whether a reply of at most `SMALL_REPLY_BYTES` may be encoded now. */
  get hasRoomForSmall(): boolean {
    return this.#smallBytes < SMALL_REPLIES_BYTES_MAX;
  }

  /** Replaces the size of a stream's unsent reply; 0 if it has none. */
  update(previousBytes: number, currentBytes: number): void {
    const bytes = currentBytes - previousBytes;
    if (bytes === 0) return;
    this.#smallBytes += smallPartOf(currentBytes) - smallPartOf(previousBytes);
    this.#bytes += bytes;
    this.#all.add(bytes);
    this.encodeSoon();
  }

  /** Whether one more result may wait. Beyond the limit, a connection gets only its equal share; beyond 1.5 times the limit, nothing. */
  canQueueResult(result: ResultMemory): boolean {
    const { results, resultBytes, waiting } = this.#all;
    if (resultBytes < RESULTS_BYTES_MAX || results.has(result)) return true;
    const shareBytes = RESULTS_BYTES_MAX / (waiting.size + 1);
    return resultBytes < 1.5 * RESULTS_BYTES_MAX && this.#resultBytes < shareBytes;
  }

  /** Calls `reply` once it may be encoded, in the order of the calls. */
  wait(reply: () => void, result?: ResultMemory): void {
    this.#waiting.set(reply, result);
    this.#countResult(result, 1);
    this.#all.waiting.add(this);
    this.encodeSoon();
  }

  /** Removes a reply that is not needed any more. */
  remove(reply: () => void): void {
    this.#countResult(this.#waiting.get(reply), -1);
    this.#waiting.delete(reply);
    if (this.#waiting.size > 0) return;
    this.#all.waiting.delete(this);
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
  }

  #countResult(result: ResultMemory | undefined, step: 1 | -1): void {
    if (result === undefined) return;
    const { results } = this.#all;
    const before = results.get(result) ?? 0;
    const after = before + step;
    if (after === 0) results.delete(result);
    else results.set(result, after);
    this.#resultBytes += step * result.sizeBytes;
    if (before === 0 || after === 0) this.#all.resultBytes += step * result.sizeBytes;
  }

  /** Encodes one reply per iteration of the event loop, so that other connections make progress. */
  encodeSoon(): void {
    if (this.#timer !== undefined || this.#waiting.size === 0 || !this.hasRoom) return;
    this.#timer = this.#all.clock.after(0, () => {
      this.#timer = undefined;
      const [reply] = this.#waiting.keys();
      if (reply !== undefined && this.hasRoom) {
        this.remove(reply);
        reply();
      }
      this.encodeSoon();
    });
  }
}
