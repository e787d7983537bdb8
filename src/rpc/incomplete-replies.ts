/**
 * Limits the memory for replies that are not complete yet. Beyond `INCOMPLETE_MAX_BYTES`, only the oldest one is received
 * further, so that a client that requests many large results at once does not exhaust the memory of its agent.
 *
 * A large reply counts until it is decoded. Decoding can multiply its size by a hundred, and blocks the event loop, so it happens in portions.
 */
import type { Clock, Job, Scheduler } from "../platform/index.ts";

const INCOMPLETE_MAX_BYTES = 64 * 1024 * 1024;
/** A server sends the first yamux window of each reply without waiting. Calls fail beyond this total size of the replies. */
const ALL_MAX_BYTES = 1024 * 1024 * 1024;

export interface IncompleteReply {
  sizeBytes: number;
  /** Received bytes that the server may not replace by new ones yet. */
  unreleasedBytes: number;
  /** Lets the server send as many bytes again. */
  readonly release: (bytes: number) => void;
}

export class IncompleteReplies {
  readonly #clock: Pick<Clock, "now" | "after">;
  /** The oldest is the first. */
  readonly #replies = new Set<IncompleteReply>();
  readonly #scheduler: Scheduler;
  /** The job that decodes each complete reply. */
  readonly #jobs = new Map<IncompleteReply, Job>();
  /** The jobs that were due during a pause. */
  readonly #pausedJobs = new Set<Job>();
  #totalBytes = 0;
  #pauseCount = 0;
  #isTimerSet = false;

  constructor(clock: Pick<Clock, "now" | "after">, scheduler: Scheduler) {
    this.#clock = clock;
    this.#scheduler = scheduler;
  }

  /** Adds bytes that `reply` has received. @returns false if its call must fail */
  add(reply: IncompleteReply, sizeBytes: number): boolean {
    this.#replies.add(reply);
    reply.sizeBytes += sizeBytes;
    reply.unreleasedBytes += sizeBytes;
    this.#totalBytes += sizeBytes;
    const [oldest] = this.#replies;
    if (this.#pauseCount === 0 && (this.#hasRoom || reply === oldest)) release(reply);
    return this.#totalBytes <= ALL_MAX_BYTES || reply === oldest;
  }

  /** Calls `decode` for a reply that is now complete, in a job, unless the reply is removed before. */
  complete(reply: IncompleteReply, decode: () => void): void {
    const job: Job = {
      priority: "bulk",
      kind: "large replies",
      run: () => (this.#pauseCount > 0 ? void this.#pausedJobs.add(job) : decode()),
    };
    this.#jobs.set(reply, job);
    this.#scheduler.add(job);
  }

  /** Decodes no large reply, and lets the servers send no more than one window of each, until the result is disposed. Dispose it once. */
  pause(): Disposable {
    this.#pauseCount += 1;
    return {
      [Symbol.dispose]: () => {
        this.#pauseCount -= 1;
        this.#continueSoon();
      },
    };
  }

  /** Call this when a reply is decoded or not needed any more. */
  remove(reply: IncompleteReply): void {
    if (!this.#replies.delete(reply)) return;
    this.#totalBytes -= reply.sizeBytes;
    const job = this.#jobs.get(reply);
    if (job !== undefined) {
      this.#jobs.delete(reply);
      this.#pausedJobs.delete(job);
      this.#scheduler.delete(job);
    }
    this.#continueSoon();
  }

  get #hasRoom(): boolean {
    return this.#totalBytes < INCOMPLETE_MAX_BYTES;
  }

  /** In another iteration of the event loop, so that complete replies are processed before more are received. */
  #continueSoon(): void {
    if (this.#isTimerSet || this.#replies.size === 0) return;
    this.#isTimerSet = true;
    this.#clock.after(0, () => {
      this.#isTimerSet = false;
      for (const job of this.#pausedJobs) {
        if (this.#pauseCount > 0) break;
        this.#pausedJobs.delete(job);
        this.#scheduler.add(job);
      }
      if (this.#pauseCount > 0) return;
      const [oldest] = this.#replies;
      for (const reply of this.#replies) {
        if (!this.#hasRoom && reply !== oldest) return;
        release(reply);
      }
    });
  }
}

function release(reply: IncompleteReply): void {
  const bytes = reply.unreleasedBytes;
  reply.unreleasedBytes = 0;
  if (bytes > 0) reply.release(bytes);
}
