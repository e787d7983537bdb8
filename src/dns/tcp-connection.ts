/**
 * DNS over TCP: each message follows its length (RFC 1035 §4.2.2). Replies to pipelined queries are
 * sent as soon as they are ready (RFC 7766 §6.2.1.1).
 *
 * Stops reading while a client has too many outstanding queries or does not read its replies.
 * Closes the connection if the client neither completes a query nor reads a reply within
 * `IDLE_TIMEOUT_MS`.
 */
import type { Duplex } from "node:stream";
import type { Clock, Instant, Scheduler } from "../platform/index.ts";
import type { Handle } from "./handler.ts";

/**
 * The largest number of queries on one connection that wait for their reply. Each reply can have 64
 * KiB.
 */
export const OUTSTANDING_MAX = 8;
export const IDLE_TIMEOUT_MS = 8000;
const LENGTH_BYTES = 2;
const EMPTY = new Uint8Array(0);

export interface ConnectionOptions {
  readonly stream: Duplex;
  readonly clock: Clock;
  readonly handle: Handle;
  /**
   * Spreads the queries of all connections over the event loop, because thousands of connections
   * can each have thousands of pipelined queries.
   */
  readonly scheduler: Scheduler;
  /** IP address of the client. */
  readonly client: string;
  readonly onClose: () => void;
}

/** Serves a stream until it closes. */
export const serveConnection = (options: ConnectionOptions): Connection => new Connection(options);

export class Connection {
  readonly #options: ConnectionOptions;
  /** Received bytes that are not handled yet. They start with the length of a message. */
  #pending: Uint8Array = EMPTY;
  /** The number of queries without a reply yet. */
  #outstanding = 0;
  /** Whether the next message waits for the scheduler. */
  #isWaiting = false;
  #lastActiveAt: Instant;
  #idleTimer: Disposable;

  constructor(options: ConnectionOptions) {
    const { stream, clock, onClose } = options;
    this.#options = options;
    this.#lastActiveAt = clock.now();
    this.#idleTimer = clock.after(IDLE_TIMEOUT_MS, this.#checkIdle);

    stream.on("data", (chunk: Uint8Array) => {
      this.#pending = this.#pending.length === 0 ? chunk : Buffer.concat([this.#pending, chunk]);
      this.#handleMessages();
    });
    // A client can close its side before it has all replies, so ours must stay open.
    stream.allowHalfOpen = true;
    stream.once("end", () => this.#handleMessages());
    stream.on("drain", () => {
      this.#lastActiveAt = clock.now();
      this.#handleMessages();
    });
    stream.on("error", () => stream.destroy());
    stream.once("close", () => {
      this.#pending = EMPTY;
      this.#idleTimer[Symbol.dispose]();
      onClose();
    });
  }

  /** Time of the last query or reply. */
  get lastActiveAt(): Instant {
    return this.#lastActiveAt;
  }

  /**
   * Whether all queries have been answered and all replies sent, or the client has closed its side.
   */
  get isIdle(): boolean {
    const { stream } = this.#options;
    return stream.readableEnded || (this.#outstanding === 0 && stream.writableLength === 0);
  }

  end(): void {
    this.#options.stream.destroy();
  }

  /** Whether the next message must wait for the scheduler, for replies, or for the client. */
  get #isBusy(): boolean {
    const { stream } = this.#options;
    return this.#isWaiting || this.#outstanding >= OUTSTANDING_MAX || stream.writableNeedDrain;
  }

  readonly #checkIdle = (): void => {
    const { clock } = this.#options;
    const idleMs = clock.now() - this.#lastActiveAt;
    if (idleMs >= IDLE_TIMEOUT_MS) this.end();
    else this.#idleTimer = clock.after(IDLE_TIMEOUT_MS - idleMs, this.#checkIdle);
  };

  readonly #resume = (): void => {
    this.#isWaiting = false;
    this.#handleMessages(true);
  };

  /**
   * Handles complete messages until there are none, too many queries are outstanding, or the
   * scheduler delays the next one.
   *
   * @param isScheduled whether the scheduler has started the first message
   */
  #handleMessages(isScheduled = false): void {
    const { stream, scheduler, client } = this.#options;
    let at = 0;
    while (!this.#isBusy && !stream.destroyed) {
      const pending = this.#pending;
      if (pending.length - at < LENGTH_BYTES) break;
      const end = at + LENGTH_BYTES + (((pending[at] ?? 0) << 8) | (pending[at + 1] ?? 0));
      if (end > pending.length) break;

      if (!(isScheduled && at === 0) && !scheduler.mayStart("normal")) {
        this.#isWaiting = true;
        scheduler.add({ kind: "dns streams", client, run: this.#resume });
        break;
      }
      this.#handleMessage(pending.subarray(at + LENGTH_BYTES, end));
      at = end;
    }
    this.#pending = at === this.#pending.length ? EMPTY : this.#pending.subarray(at);

    const isBusy = this.#isBusy;
    if (isBusy && !stream.isPaused()) stream.pause();
    else if (!isBusy && stream.isPaused()) stream.resume();
    if (stream.readableEnded && stream.writable && !isBusy && this.#outstanding === 0) stream.end();
  }

  #handleMessage(message: Uint8Array): void {
    const { clock, handle, client } = this.#options;
    this.#lastActiveAt = clock.now();
    const reply = handle(message, "tcp", client);
    // After an invalid message, the following ones cannot be trusted either.
    if (reply === undefined) this.end();
    else if (reply instanceof Promise) {
      this.#outstanding += 1;
      reply.then(
        (bytes) => {
          this.#outstanding -= 1;
          this.#send(bytes);
          this.#handleMessages();
        },
        () => this.end(),
      );
    } else this.#send(reply);
  }

  #send(bytes: Uint8Array): void {
    const { stream, clock } = this.#options;
    if (stream.destroyed || !stream.writable) return;
    this.#lastActiveAt = clock.now();
    stream.write(bytes);
  }
}
