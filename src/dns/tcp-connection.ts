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

/** Queries without a reply yet. Each reply can have 64 KiB. */
export const OUTSTANDING_MAX = 8;
export const IDLE_TIMEOUT_MS = 8000;
const LENGTH_BYTES = 2;
const EMPTY = new Uint8Array(0);

export interface ConnectionOptions {
  readonly stream: Duplex;
  readonly clock: Clock;
  readonly handle: Handle;
  /** Shared by all connections: thousands of them can each have thousands of pipelined queries. */
  readonly scheduler: Scheduler;
  /** IP address of the client. */
  readonly client: string;
  readonly onClose: () => void;
}

export interface Connection {
  /** Time of the last query or reply. */
  readonly lastActiveAt: Instant;
  /**
   * Whether all queries have been answered and all replies sent, or the client has closed its side.
   */
  readonly isIdle: boolean;
  readonly end: () => void;
}

export function serveConnection({
  stream,
  clock,
  handle,
  scheduler,
  client,
  onClose,
}: ConnectionOptions): Connection {
  let pending: Uint8Array = EMPTY;
  let outstanding = 0;
  let isWaiting = false;
  let lastActiveAt: Instant = clock.now();
  let timer = clock.after(IDLE_TIMEOUT_MS, checkIdle);

  function checkIdle(): void {
    const idleMs = clock.now() - lastActiveAt;
    if (idleMs >= IDLE_TIMEOUT_MS) stream.destroy();
    else timer = clock.after(IDLE_TIMEOUT_MS - idleMs, checkIdle);
  }

  function resume(): void {
    isWaiting = false;
    handleMessages(true);
  }

  /**
   * Handles complete messages until there are none, too many queries are outstanding, or the
   * scheduler delays the next one.
   *
   * @param isScheduled whether the scheduler has started the first message
   */
  function handleMessages(isScheduled = false): void {
    let at = 0;
    while (
      !isWaiting &&
      outstanding < OUTSTANDING_MAX &&
      !stream.writableNeedDrain &&
      !stream.destroyed
    ) {
      if (pending.length - at < LENGTH_BYTES) break;
      const end = at + LENGTH_BYTES + (((pending[at] ?? 0) << 8) | (pending[at + 1] ?? 0));
      if (end > pending.length) break;
      if (!(isScheduled && at === 0) && !scheduler.mayStart("normal")) {
        isWaiting = true;
        scheduler.add({ kind: "dns streams", client, run: resume });
        break;
      }
      handleMessage(pending.subarray(at + LENGTH_BYTES, end));
      at = end;
    }
    pending = at === pending.length ? EMPTY : pending.subarray(at);
    const isBusy = isWaiting || outstanding >= OUTSTANDING_MAX || stream.writableNeedDrain;
    if (isBusy && !stream.isPaused()) stream.pause();
    else if (!isBusy && stream.isPaused()) stream.resume();
    if (stream.readableEnded && stream.writable && !isBusy && outstanding === 0) stream.end();
  }

  function handleMessage(message: Uint8Array): void {
    lastActiveAt = clock.now();
    const reply = handle(message, "tcp", client);
    // After an invalid message, the following ones cannot be trusted either.
    if (reply === undefined) stream.destroy();
    else if (reply instanceof Promise) {
      outstanding += 1;
      reply.then(
        (bytes) => {
          outstanding -= 1;
          send(bytes);
          handleMessages();
        },
        () => stream.destroy(),
      );
    } else send(reply);
  }

  function send(bytes: Uint8Array): void {
    if (stream.destroyed || !stream.writable) return;
    lastActiveAt = clock.now();
    stream.write(bytes);
  }

  stream.on("data", (chunk: Uint8Array) => {
    pending = pending.length === 0 ? chunk : Buffer.concat([pending, chunk]);
    handleMessages();
  });
  // A client can close its side before it has all replies.
  stream.allowHalfOpen = true;
  stream.once("end", () => handleMessages());
  stream.on("drain", () => {
    lastActiveAt = clock.now();
    handleMessages();
  });
  stream.on("error", () => stream.destroy());
  stream.once("close", () => {
    pending = EMPTY;
    timer[Symbol.dispose]();
    onClose();
  });
  return {
    get lastActiveAt() {
      return lastActiveAt;
    },
    get isIdle() {
      return stream.readableEnded || (outstanding === 0 && stream.writableLength === 0);
    },
    end: () => stream.destroy(),
  };
}
