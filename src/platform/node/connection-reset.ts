/** TCP resets, by which a peer can tell an aborted connection from one that has ended normally. */
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";

const NO_BYTES = new Uint8Array();

const isTcp = (stream: Duplex): stream is Socket =>
  "resetAndDestroy" in stream && !("encrypted" in stream);

/**
 * Destroys a stream. If it is a real TCP connection without TLS, its peer gets a reset instead of
 * the normal end. It must not be a Unix socket.
 */
export function resetConnection(stream: Duplex): void {
  // Node leaks the descriptor if a reset follows an `end` that has not completed.
  const isEnding = stream.writableEnded && !stream.writableFinished;
  if (isTcp(stream) && !stream.destroyed && !isEnding) stream.resetAndDestroy();
  else stream.destroy();
}

/**
 * Calls `confirm` if the "end" event that a stream has just emitted is a normal end. Otherwise the
 * stream fails. Node also emits "end" for a reset that arrives together with data, and only a write
 * then reveals the reset. An empty write sends nothing.
 */
export function confirmEnd(stream: Duplex, confirm: () => void): void {
  if (!isTcp(stream) || !stream.writable || stream.writableLength > 0) return confirm();
  stream.write(NO_BYTES, (error) => {
    if (!error) confirm();
  });
}
