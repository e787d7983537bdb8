/**
 * Limits the time for received data in one iteration of the event loop, over all connections of a port, or those of all checks.
 * Otherwise, many clients with many small frames would make a leader miss its heartbeats.
 *
 * Connections that have to wait continue in the order of their arrival. Those with a small request have a queue of their own, so that a
 * flood on other connections does not delay them.
 */
import type { Duplex } from "node:stream";
import type { Clock, Instant } from "./platform.ts";
import { pauseReading, resumeReading } from "./pause-reading.ts";

/** Time for received data in one iteration of the event loop. */
const ITERATION_MS = 10;
/** Replaces `ITERATION_MS` for small requests. Other work counts too, and would otherwise make thousands of ordinary clients wait. */
const SMALL_REQUESTS_MS = 100;
/** Less data takes little time, however it is split into requests. To save timers, the time is measured only after this much. */
const MEASURED_BYTES = 8192;
/** Counts as the size of a smaller chunk. */
const CHUNK_MIN_BYTES = 128;
/** Waiting connections of each queue that one iteration can resume. */
const RESUMED_MAX = 512;
const SMALL_REQUEST_BYTES = 2048;

const isSmall = (connection: Duplex, addedBytes: number): boolean =>
  connection.readableLength + addedBytes <= SMALL_REQUEST_BYTES;

export class FairReading {
  readonly #clock: Pick<Clock, "now" | "after">;
  readonly #small = new Set<Duplex>();
  readonly #large = new Set<Duplex>();
  /** The order changes in each iteration. */
  readonly #queues = [this.#small, this.#large];
  #unmeasuredBytes = 0;
  #startedAt: Instant | undefined;

  constructor(clock: Pick<Clock, "now" | "after">) {
    this.#clock = clock;
  }

  add(connection: Duplex): void {
    // A listener would be too late: the other listeners would receive the chunk too.
    const push = connection.push.bind(connection);
    connection.push = (bytes: Uint8Array | null) => {
      if (!this.#mustWait(connection, bytes?.length)) return push(bytes);
      this.#pause(connection, bytes?.length);
      push(bytes);
      // Stops the reading of the socket.
      return false;
    };
    connection.on("data", (bytes: Uint8Array) => {
      if (this.#startedAt === undefined) this.#count(bytes.length);
      else if (connection.readableLength > 0 && this.#mustWait(connection)) this.#pause(connection);
    });
    // Node emits this event before the buffered data.
    connection.on("resume", () => {
      if (connection.readableLength > 0 && this.#mustWait(connection)) this.#pause(connection);
      else this.#stopWaiting(connection);
    });
    connection.once("close", () => this.#stopWaiting(connection));
  }

  #count(sizeBytes: number): void {
    this.#unmeasuredBytes += Math.max(sizeBytes, CHUNK_MIN_BYTES);
    if (this.#unmeasuredBytes >= MEASURED_BYTES) this.#startMeasuring();
  }

  #mustWait(connection: Duplex, addedBytes = 0): boolean {
    if (this.#startedAt === undefined) return false;
    const limitMs = isSmall(connection, addedBytes) ? SMALL_REQUESTS_MS : ITERATION_MS;
    return this.#clock.now() - this.#startedAt >= limitMs;
  }

  #startMeasuring(): void {
    this.#unmeasuredBytes = 0;
    this.#startedAt = this.#clock.now();
    this.#clock.after(0, () => this.#nextIteration());
  }

  #pause(connection: Duplex, addedBytes = 0): void {
    const isWaiting = this.#small.has(connection) || this.#large.has(connection);
    // Otherwise, this class would end a pause of the HTTP server.
    if (!isWaiting && connection.isPaused()) return;
    pauseReading(connection, this);
    if (!isSmall(connection, addedBytes)) {
      this.#small.delete(connection);
      this.#large.add(connection);
    } else if (!isWaiting) {
      this.#small.add(connection);
    }
  }

  #stopWaiting(connection: Duplex): void {
    const wasWaiting = this.#small.delete(connection) || this.#large.delete(connection);
    if (wasWaiting) resumeReading(connection, this);
  }

  #nextIteration(): void {
    this.#startedAt = undefined;
    if (this.#small.size === 0 && this.#large.size === 0) return;
    this.#startMeasuring();
    this.#queues.reverse();
    for (const queue of this.#queues) this.#resumeFirst(queue);
  }

  /** A connection keeps its position until it has really resumed. */
  #resumeFirst(queue: Set<Duplex>): void {
    let count = 0;
    for (const connection of queue) {
      resumeReading(connection, this);
      // Another owner has paused it too, and resumes it later.
      if (connection.isPaused()) queue.delete(connection);
      if (++count === RESUMED_MAX) return;
    }
  }
}
