/**
 * Limits the TLS records that one iteration of the event loop decrypts. One read of a socket can contain 3,000 records, and Node decrypts
 * them all, even if the stream is paused or destroyed. So only stopping the other sockets helps against thousands of such clients.
 */
import type { Duplex } from "node:stream";

/** Records in one iteration that directly follow another record of the same socket. */
export const RECORDS_MAX = 3000;
/** To save timers, the count is reset only in iterations in which it has reached this number. */
const UNTIMED_MAX = 100;

/** Node's streams have no public method that stops the reading of their socket. */
interface Handle {
  /** Whether the stream wants data. */
  readonly reading?: boolean;
  readStart(): void;
  readStop(): void;
}

const handleOf = (socket: Duplex): Handle | null | undefined => Reflect.get(socket, "_handle");

export class RecordLimit {
  /** Sockets that have exceeded the limit are at the end, and resume last. */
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
    const push = socket.push.bind(socket);
    socket.push = (bytes: Uint8Array | null) => {
      onRecord();
      return push(bytes);
    };
    // Key updates and session tickets contain no data. A key update emits "keylog".
    socket.on("keylog", onRecord).on("session", onRecord);
  }

  #countRecord(socket: Duplex): void {
    this.#count += 1;
    if (this.#count === UNTIMED_MAX) setImmediate(() => this.#nextIteration());
    if (this.#count % RECORDS_MAX !== 0) return;
    if (this.#sockets.delete(socket)) this.#sockets.add(socket);
    for (const handle of this.#readingHandles()) handle.readStop();
  }

  #nextIteration(): void {
    if (this.#count >= RECORDS_MAX) for (const handle of this.#readingHandles()) handle.readStart();
    this.#count = 0;
  }

  *#readingHandles(): Generator<Handle> {
    for (const socket of this.#sockets) {
      const handle = handleOf(socket);
      if (handle?.reading === true && !socket.destroyed) yield handle;
    }
  }
}
