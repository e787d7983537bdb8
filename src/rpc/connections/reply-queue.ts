/**
 * Flow control for the replies of one connection: they are encoded only while little is unsent. A
 * connection without unsent replies may always encode one, so that clients that read are not
 * blocked by others. Small replies do not wait behind large ones.
 */
import type { MemoryBudget } from "../../limits/index.ts";
import type { Clock } from "../../platform/index.ts";

const UNSENT_MAX_BYTES = 4 * 1024 * 1024;
export const SMALL_REPLY_BYTES = 32_768;
const SMALL_UNSENT_MAX_BYTES = 512 * 1024;
/**
 * The share of the memory pool `replies` above which each connection may have only one large reply
 * at a time.
 */
const BUSY_SHARE = 0.25;
/**
 * The interval at which waiting replies check for free memory, because other connections do not
 * report when they free some.
 */
const RETRY_MS = 100;

const smallPartOf = (replyBytes: number): number =>
  replyBytes <= SMALL_REPLY_BYTES ? replyBytes : 0;

export class ReplyQueue {
  readonly #clock: Clock;
  readonly #memory: MemoryBudget;
  readonly #waiting = new Set<() => void>();
  #bytes = 0;
  /** The part of `#bytes` in small replies. */
  #smallBytes = 0;
  #timer: Disposable | undefined;

  constructor(clock: Clock, memory: MemoryBudget) {
    this.#clock = clock;
    this.#memory = memory;
  }

  /** Whether a reply may be encoded now. */
  get hasRoom(): boolean {
    if (this.#bytes === 0) return true;
    const isBusy =
      this.#memory.usedBytes("replies") > BUSY_SHARE * this.#memory.poolBytes("replies");
    return this.#bytes < UNSENT_MAX_BYTES && !isBusy;
  }

  /** Whether a reply of at most `SMALL_REPLY_BYTES` may be encoded now. */
  get hasRoomForSmall(): boolean {
    return this.#smallBytes < SMALL_UNSENT_MAX_BYTES;
  }

  /** Replaces the size of a stream's unsent reply; 0 if it has none. */
  update(previousBytes: number, currentBytes: number): void {
    if (currentBytes === previousBytes) return;
    this.#smallBytes += smallPartOf(currentBytes) - smallPartOf(previousBytes);
    this.#bytes += currentBytes - previousBytes;
    this.#setTimer();
  }

  /** Calls `reply` once it may be encoded, in the order of the calls. */
  wait(reply: () => void): void {
    this.#waiting.add(reply);
    if (this.#timer === undefined) this.#setTimer();
  }

  /** Removes a reply that is not needed any more. */
  remove(reply: () => void): void {
    this.#waiting.delete(reply);
    if (this.#waiting.size === 0) this.#setTimer();
  }

  /** Encodes one reply per iteration of the event loop, so that other connections make progress. */
  #setTimer(): void {
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
    if (this.#waiting.size === 0 || this.#bytes >= UNSENT_MAX_BYTES) return;
    this.#timer = this.#clock.after(this.hasRoom ? 0 : RETRY_MS, () => {
      const [reply] = this.#waiting;
      if (reply !== undefined && this.hasRoom) {
        this.#waiting.delete(reply);
        reply();
      }
      this.#setTimer();
    });
  }
}
