/**
 * Limits the memory for replies that are not complete yet. Beyond `INCOMPLETE_MAX_BYTES`, only the oldest one is received
 * further, so that a client that requests many large results at once does not exhaust the memory of its agent.
 */
import type { Clock } from "../platform/index.ts";

const INCOMPLETE_MAX_BYTES = 64 * 1024 * 1024;

export interface IncompleteReply {
  sizeBytes: number;
  /** Received bytes that the server may not replace by new ones yet. */
  unreleasedBytes: number;
  /** Lets the server send as many bytes again. */
  readonly release: (bytes: number) => void;
}

export class IncompleteReplies {
  readonly #clock: Clock;
  /** The oldest is the first. */
  readonly #replies = new Set<IncompleteReply>();
  #totalBytes = 0;
  #pauseCount = 0;
  #isTimerSet = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Adds bytes that `reply` has received. */
  add(reply: IncompleteReply, sizeBytes: number): void {
    this.#replies.add(reply);
    reply.sizeBytes += sizeBytes;
    reply.unreleasedBytes += sizeBytes;
    this.#totalBytes += sizeBytes;
    const [oldest] = this.#replies;
    if (this.#pauseCount === 0 && (this.#hasRoom || reply === oldest)) release(reply);
  }

  /** Lets the servers send no more than one window of each reply, until the result is disposed. Dispose it once. */
  pause(): Disposable {
    this.#pauseCount += 1;
    return {
      [Symbol.dispose]: () => {
        this.#pauseCount -= 1;
        this.#continueSoon();
      },
    };
  }

  /** Call this when a reply is complete or not needed any more. */
  remove(reply: IncompleteReply): void {
    if (!this.#replies.delete(reply)) return;
    this.#totalBytes -= reply.sizeBytes;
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
