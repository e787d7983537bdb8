/**
 * Flow control for the large replies that an agent receives, so that a client that requests many
 * large results at once does not fill the pool `replies`. A reply counts until it is decoded, which
 * can multiply its size by a hundred.
 *
 * While the replies use more than `BUSY_SHARE` of the pool, only the oldest one is received
 * further. While decoded results that wait for their encoding use as much, no reply is received or
 * decoded.
 */
import type { Account, LimitError, MemoryBudget } from "../../limits/index.ts";
import type { Clock, Job, Scheduler } from "../../platform/index.ts";

const BUSY_SHARE = 0.125;
/**
 * The interval at which paused replies check for free memory, because other accounts do not report
 * when they free some.
 */
const RETRY_MS = 20;

export interface IncompleteReply {
  sizeBytes: number;
  /**
   * The number of received bytes that flow control has not released yet, so that the server may not
   * send new ones in their place.
   */
  unreleasedBytes: number;
  /** Lets the server send as many bytes again. */
  readonly release: (bytes: number) => void;
  /** Ends the call that waits for this reply with an error. */
  readonly fail: (error: LimitError) => void;
}

export interface IncompleteRepliesOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly memory: MemoryBudget;
}

export class IncompleteReplies {
  readonly #options: IncompleteRepliesOptions;
  readonly #busyBytes: number;
  /**
   * The replies that are being received, oldest first, each with its memory account. The oldest
   * reply may have any size, so its account is empty.
   */
  readonly #replies = new Map<IncompleteReply, Account>();
  /** The job that decodes each complete reply. */
  readonly #jobs = new Map<IncompleteReply, Job>();
  /** The job of each priority whose reply is partly decoded. */
  readonly #decoding = new Map<Job["priority"], Job>();
  #totalBytes = 0;
  #timer: Disposable | undefined;

  constructor(options: IncompleteRepliesOptions) {
    this.#options = options;
    this.#busyBytes = BUSY_SHARE * options.memory.poolBytes("replies");
  }

  /**
   * Adds bytes that `reply` has received. A server sends the first yamux window of each reply
   * without waiting.
   *
   * @returns false if its call has failed
   */
  add(reply: IncompleteReply, sizeBytes: number): boolean {
    const account =
      this.#replies.get(reply) ?? this.#options.memory.open("replies", "servers", reply.fail);
    this.#replies.set(reply, account);
    reply.sizeBytes += sizeBytes;
    reply.unreleasedBytes += sizeBytes;
    this.#totalBytes += sizeBytes;
    const [oldest] = this.#replies.keys();
    if (!account.resize(reply === oldest ? 0 : reply.sizeBytes)) {
      reply.fail(account.exceeded());
      return false;
    }
    if (this.#isPaused) this.#continueAfter(RETRY_MS);
    else if (this.#totalBytes < this.#busyBytes || reply === oldest) release(reply);
    return true;
  }

  /**
   * Decodes a reply that is now complete, in jobs, unless the reply is removed before. Each
   * priority decodes one reply at a time.
   *
   * @param decode decodes the next portion, and returns true if there are more
   */
  complete(reply: IncompleteReply, decode: () => unknown, isWatch = false): void {
    const priority = isWatch ? "watch" : "bulk";
    const run = (): void => {
      const current = this.#decoding.get(priority);
      // The removal of the current reply schedules the other jobs again.
      if (current !== undefined && current !== job) return;
      if (this.#isPaused) return this.#continueAfter(RETRY_MS);

      if (decode() !== true) return;
      this.#decoding.set(priority, job);
      this.#options.scheduler.add(job);
    };
    const job: Job = { priority, kind: "large replies", run };
    this.#jobs.set(reply, job);
    this.#options.scheduler.add(job);
  }

  /** Stops tracking a reply that is decoded, or no longer needed. */
  remove(reply: IncompleteReply): void {
    this.#replies.get(reply)?.[Symbol.dispose]();
    if (!this.#replies.delete(reply)) return;
    this.#totalBytes -= reply.sizeBytes;
    const job = this.#jobs.get(reply);
    if (job !== undefined) this.#options.scheduler.delete(job);
    if (this.#decoding.get(job?.priority) === job) this.#decoding.delete(job?.priority);
    this.#jobs.delete(reply);
    // In another iteration of the event loop, so that complete replies are processed before more
    // are received.
    if (this.#replies.size > 0) this.#continueAfter(0);
  }

  get #isPaused(): boolean {
    return this.#options.memory.pinnedBytes("replies") > this.#busyBytes;
  }

  #continueAfter(delayMs: number): void {
    if (this.#timer !== undefined) return;
    this.#timer = this.#options.clock.after(delayMs, () => {
      this.#timer = undefined;
      if (this.#replies.size > 0 && this.#isPaused) return this.#continueAfter(RETRY_MS);
      for (const job of this.#jobs.values()) this.#options.scheduler.add(job);
      for (const reply of this.#replies.keys()) {
        release(reply);
        if (this.#totalBytes >= this.#busyBytes) return;
      }
    });
  }
}

function release(reply: IncompleteReply): void {
  const bytes = reply.unreleasedBytes;
  reply.unreleasedBytes = 0;
  if (bytes > 0) reply.release(bytes);
}
