/**
 * A query started by this node: an async iterable of replies for a single reader. Ends at the
 * timeout, or when the reader leaves the loop.
 *
 * At most one ack and one response per member are kept, so the buffer for a slow reader is bounded.
 */
import type { Instant } from "../../platform/index.ts";
import { RESPONSE_FLAGS, type QueryResponse } from "./wire/index.ts";

export type QueryReply =
  | Readonly<{ kind: "ack"; from: string }>
  | Readonly<{ kind: "response"; from: string; payload: Uint8Array }>;

interface RunningQueryOptions {
  readonly id: number;
  readonly ltime: number;
  readonly deadline: Instant;
  /** Number of alive members when the query started. */
  readonly expectedResponses: number;
  readonly onEnd: () => void;
}

const NOTHING = new Uint8Array(0);

export class RunningQuery implements AsyncIterable<QueryReply>, Disposable {
  readonly id: number;
  readonly ltime: number;
  readonly deadline: Instant;
  readonly expectedResponses: number;
  readonly #onEnd: () => void;
  readonly #acks = new Set<string>();
  readonly #responses = new Set<string>();
  readonly #unread: QueryReply[] = [];
  #wake: () => void = () => {};
  #hasEnded = false;

  constructor({ id, ltime, deadline, expectedResponses, onEnd }: RunningQueryOptions) {
    this.id = id;
    this.ltime = ltime;
    this.deadline = deadline;
    this.expectedResponses = expectedResponses;
    this.#onEnd = onEnd;
  }

  /**
   * Passes a member's ack or response to the reader.
   *
   * @returns false if the response is ignored: a repeated one, or more than there are members
   */
  receive({ Flags, From, Payload }: QueryResponse): boolean {
    const isAck = (Flags & RESPONSE_FLAGS.ack) !== 0;
    const seen = isAck ? this.#acks : this.#responses;
    if (this.#hasEnded || seen.has(From) || seen.size >= this.expectedResponses) return false;
    seen.add(From);
    this.#unread.push(
      isAck
        ? { kind: "ack", from: From }
        : { kind: "response", from: From, payload: Payload ?? NOTHING },
    );
    this.#wake();
    return true;
  }

  /** Ends the query. Buffered responses can still be read. */
  [Symbol.dispose](): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#onEnd();
    this.#wake();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<QueryReply, void> {
    try {
      for (;;) {
        for (let next = this.#unread.shift(); next !== undefined; next = this.#unread.shift()) {
          yield next;
        }
        if (this.#hasEnded) return;
        await new Promise<void>((resolve) => (this.#wake = resolve));
      }
    } finally {
      this[Symbol.dispose]();
    }
  }
}
