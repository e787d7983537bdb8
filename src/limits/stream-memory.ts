/**
 * The accounts of a connection or a stream. They end when it closes, and their eviction closes it.
 */
import type { Duplex } from "node:stream";
import type { Account, MemoryBudget } from "./memory-budget.ts";

/**
 * The estimated memory of a connection: a socket with its parser, its timers and one usual blocking
 * query.
 */
export const CONNECTION_BYTES = 8192;

export class StreamMemory {
  readonly #memory: MemoryBudget;
  readonly #stream: Duplex;
  readonly #client: string;
  readonly #pool: "requests" | "raft";
  #requests: Account | undefined;
  #replies: Account | undefined;
  /** The bodies of `holdUntilSent`, the oldest first. */
  #unsent: Uint8Array[] | undefined;

  constructor(
    memory: MemoryBudget,
    stream: Duplex,
    client: string,
    pool: "requests" | "raft" = "requests",
  ) {
    this.#memory = memory;
    this.#stream = stream;
    this.#client = client;
    this.#pool = pool;
  }

  /** The account for the data that was received from the client. */
  get requests(): Account {
    return (this.#requests ??= this.#open(this.#pool));
  }

  /** The account for the data that the client has not read yet. */
  get replies(): Account {
    return (this.#replies ??= this.#open("replies"));
  }

  /**
   * Counts memory that is already in use, and closes the stream if it does not fit.
   *
   * @param moreBytes negative if memory was freed
   * @returns false if it does not fit
   */
  add(moreBytes: number): boolean {
    if (moreBytes > 0) return this.requests.grow(moreBytes) || this.#close(this.requests);
    this.#requests?.shrink(-moreBytes);
    return true;
  }

  /**
   * Counts a body that is about to be written, and closes the stream if it does not fit. Many
   * watchers can share one body.
   *
   * @returns the callback for the write. It must not refer to the body: Node can keep it after the
   *   stream has closed.
   */
  holdUntilSent(body: Uint8Array): (() => void) | undefined {
    if (!this.replies.hold(body, body.length)) return void this.#close(this.replies);
    (this.#unsent ??= []).push(body);
    return this.#releaseOldest.bind(this);
  }

  #releaseOldest(): void {
    const body = this.#unsent?.shift();
    if (body !== undefined) this.replies.release(body);
  }

  #open(pool: "requests" | "replies" | "raft"): Account {
    const stream = this.#stream;
    const account = this.#memory.open(pool, this.#client, () => void stream.destroy());
    if (stream.destroyed) account[Symbol.dispose]();
    else {
      stream.on("close", () => {
        account[Symbol.dispose]();
        this.#unsent = undefined;
      });
    }
    return account;
  }

  #close(account: Account): false {
    if (!this.#stream.destroyed) account.exceeded();
    // Release the memory now, because the stream's "close" event only follows later.
    account[Symbol.dispose]();
    this.#stream.destroy();
    return false;
  }
}
