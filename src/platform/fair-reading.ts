/**
 * Pauses connections while the event loop is busy, and resumes each in a job of the scheduler.
 * Otherwise, many clients with many small frames would make a leader miss its heartbeats.
 */
import type { Duplex } from "node:stream";
import { interceptPush } from "./node/internals.ts";
import { pauseReading, resumeReading } from "./pause-reading.ts";
import { SLICE_MS, type Job, type Scheduler } from "./scheduler.ts";

/**
 * How long the scheduler may be busy before small requests have to wait too. Reading a small
 * request is cheaper than pausing its connection. The request then waits with its own priority.
 */
const SMALL_REQUESTS_MS = 10 * SLICE_MS;
const SMALL_REQUEST_BYTES = 2048;

/**
 * Pauses reading from a connection while the process is busy, so that clients take turns. Call this
 * before other listeners are added.
 *
 * @param client the address of the peer
 */
export function readFairly(connection: Duplex, scheduler: Scheduler, client: string): void {
  let job: Job | undefined;
  const resume = (): void => {
    job = undefined;
    resumeReading(connection, scheduler);
  };
  /**
   * Pauses the connection if the scheduler has been busy for too long.
   *
   * @returns whether the connection must wait
   */
  const pauseIfBusy = (addedBytes: number): boolean => {
    const isSmall = connection.readableLength + addedBytes <= SMALL_REQUEST_BYTES;
    if (scheduler.busyMs() < (isSmall ? SMALL_REQUESTS_MS : SLICE_MS)) return false;
    // If the HTTP server has paused the connection, add no job, because the job would resume it.
    if (job !== undefined || connection.isPaused()) return true;
    pauseReading(connection, scheduler);
    job = { kind: isSmall ? "small reads" : "reads", client, run: resume };
    scheduler.add(job);
    return true;
  };
  // Intercept each chunk before it is emitted. A pause in a "data" listener would be too late,
  // because the other listeners would still receive the chunk.
  interceptPush(connection, (bytes, push) => {
    const mustWait = pauseIfBusy(bytes?.length ?? 0);
    // Returning false makes Node stop reading from the socket.
    return push(bytes) && !mustWait;
  });
  const onBuffered = (): void => {
    if (connection.readableLength > 0) pauseIfBusy(0);
  };
  // Node emits "resume" before the buffered data.
  connection.on("data", onBuffered).on("resume", onBuffered);
  connection.once("close", () => {
    if (job !== undefined) scheduler.delete(job);
  });
}
