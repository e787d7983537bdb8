/**
 * Limits the TLS records that one iteration of the event loop decrypts. One read of a socket can
 * contain 3,000 records, and Node decrypts them all, even if the stream is paused or destroyed. So
 * only stopping the other sockets helps against thousands of such clients.
 */
import type { Duplex } from "node:stream";
import { interceptPush, readingHandleOf } from "./internals.ts";

/**
 * The maximum number of TLS records in one iteration of the event loop. Only records that directly
 * follow another record of the same socket count.
 */
export const RECORDS_MAX = 3000;
/**
 * The count of records at which a reset is scheduled for the next iteration. Resetting only then
 * saves timers.
 */
const UNTIMED_MAX = 100;

export class RecordLimit {
  /**
   * The sockets, in the order in which they resume. Those that have exceeded the limit are last.
   */
  readonly #sockets = new Set<Duplex>();
  #last: Duplex | undefined;
  #count = 0;

  add(socket: Duplex): void {
    this.#sockets.add(socket);
    socket.once("close", () => {
      this.#sockets.delete(socket);
      if (this.#last === socket) this.#last = undefined;
    });
    const onRecord = (): void => {
      if (this.#last === socket) this.#countRecord(socket);
      this.#last = socket;
    };
    interceptPush(socket, (bytes, push) => {
      onRecord();
      return push(bytes);
    });
    // Key updates and session tickets contain no data. A key update emits "keylog".
    socket.on("keylog", onRecord).on("session", onRecord);
  }

  #countRecord(socket: Duplex): void {
    this.#count += 1;
    if (this.#count === UNTIMED_MAX) setImmediate(() => this.#nextIteration());
    if (this.#count % RECORDS_MAX !== 0) return;
    if (this.#sockets.delete(socket)) this.#sockets.add(socket);
    for (const other of this.#sockets) readingHandleOf(other)?.readStop();
  }

  #nextIteration(): void {
    if (this.#count >= RECORDS_MAX) {
      for (const socket of this.#sockets) readingHandleOf(socket)?.readStart();
    }
    this.#count = 0;
  }
}
