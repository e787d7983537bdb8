/**
 * A simulated TCP connection: two streams in one process. Bytes arrive in order and with the delay
 * of the link (links.ts), a slow reader blocks its writer, and a write to a closed peer fails.
 */
import { Duplex } from "node:stream";
import { errnoError } from "../go-errors.ts";

type Done = (error?: Error | null) => void;

/**
 * Calls `deliver` after that many bytes have arrived, in the order of the calls.
 *
 * @param onSent called when the bytes have left the sender, but only on a link with a bandwidth
 */
export type Transmit = (bytes: number, deliver: () => void, onSent?: () => void) => void;

/**
 * Creates the two ends of a simulated connection.
 *
 * @param leftToRight sends from the first stream to the second
 */
export function streamPair(
  leftToRight: Transmit,
  rightToLeft: Transmit,
): readonly [Duplex, Duplex] {
  const left = new SimStream(leftToRight);
  const right = new SimStream(rightToLeft);
  left.connectTo(right);
  right.connectTo(left);
  return [left, right];
}

class SimStream extends Duplex {
  readonly #transmit: Transmit;
  #peer: SimStream | undefined;
  #hasEnded = false;
  /** Completes a write of the peer, which waits for our reader. */
  #pendingWrite: Done | undefined;

  constructor(transmit: Transmit) {
    super({ allowHalfOpen: false });
    this.#transmit = transmit;
    // An error without a listener is ignored, since "close" follows.
    this.on("error", () => {});
    // With simulated TLS, one stream has the listeners of both the socket and its `TLSSocket`.
    this.setMaxListeners(2 * this.getMaxListeners());
  }

  connectTo(peer: SimStream): void {
    this.#peer = peer;
  }

  /** Whether further bytes would reach the reader, so that a writer need not wait for it. */
  get isReceiving(): boolean {
    return !this.destroyed && !this.#hasEnded && this.#pendingWrite === undefined;
  }

  /**
   * Completes a write when its bytes have arrived. That would leave a link with a bandwidth unused
   * while they travel, whereas TCP keeps sending. So on such a link, a write is already complete
   * when its bytes have left.
   */
  override _write(chunk: Buffer, _encoding: BufferEncoding, done: Done): void {
    const copy = Buffer.from(chunk);
    let isDone = false;
    const complete: Done = (error) => {
      if (isDone) return;
      isDone = true;
      done(error);
    };
    this.#transmit(
      copy.length,
      () => this.#peer?.receive(copy, complete),
      () => {
        if (this.#peer?.isReceiving) complete();
      },
    );
  }

  /** Combines the writes that were queued during the last one. */
  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: Done): void {
    this._write(Buffer.concat(chunks.map(({ chunk }) => chunk)), "utf8", done);
  }

  override _read(): void {
    const done = this.#pendingWrite;
    this.#pendingWrite = undefined;
    done?.();
  }

  override _final(done: Done): void {
    this.#transmit(0, () => {
      this.#peer?.receiveEnd();
      done();
    });
  }

  override _destroy(error: Error | null, done: Done): void {
    const pendingWrite = this.#pendingWrite;
    this.#pendingWrite = undefined;
    this.#transmit(0, () => {
      pendingWrite?.(errnoError("ECONNRESET"));
      this.#peer?.receiveEnd();
    });
    done(error);
  }

  receive(chunk: Buffer, done: Done): void {
    if (this.destroyed || this.#hasEnded) done(errnoError("EPIPE"));
    else if (this.push(chunk)) done();
    else this.#pendingWrite = done;
  }

  receiveEnd(): void {
    if (this.#hasEnded || this.destroyed) return;
    this.#hasEnded = true;
    this.push(null);
  }
}
