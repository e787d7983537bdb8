/** Copies bytes between two streams in both directions. */
import type { Duplex } from "node:stream";
import { confirmEnd, resetConnection, type Clock } from "../platform/index.ts";
import type { Traffic } from "./traffic.ts";

/** The maximum number of bytes in a TLS record (RFC 8446 §5.1). */
const RECORD_BYTES = 16_384;
/** The number of bytes that may wait for one target before reading from the source pauses. */
const BUFFERED_BYTES_MAX = 256 * 1024;

/**
 * Resolves when both streams are closed, and never rejects. When one ends, the other one receives
 * what is left, and ends too. When one fails, the other one is reset. Takes ownership of both.
 */
export async function relay(
  client: Duplex,
  service: Duplex,
  traffic: Traffic,
  clock: Clock,
): Promise<void> {
  traffic.connectionCount += 1;
  traffic.openCount += 1;
  copy(client, service, clock, (byteCount) => void (traffic.receivedBytes += byteCount));
  copy(service, client, clock, (byteCount) => void (traffic.sentBytes += byteCount));
  await Promise.all([closed(client), closed(service)]);
  traffic.openCount -= 1;
}

/**
 * Copies one direction of a connection and counts its bytes. `pipe` would need a second listener to
 * count, and does not end the target when the source fails.
 */
function copy(from: Duplex, to: Duplex, clock: Clock, count: (byteCount: number) => void): void {
  const uncork = (): void => to.uncork();
  const abort = (): void => {
    uncork();
    resetConnection(to);
  };
  from.on("data", (bytes: Uint8Array) => {
    count(bytes.byteLength);
    // More data usually follows a full record. One system call writes all that arrives in this
    // iteration of the event loop.
    if (bytes.byteLength >= RECORD_BYTES && to.writableCorked === 0) {
      to.cork();
      clock.after(0, uncork);
    }
    if (!to.write(bytes) && to.writableLength >= BUFFERED_BYTES_MAX) from.pause();
  });
  to.on("drain", () => from.resume());

  let hasEnded = false;
  const end = (): void =>
    confirmEnd(from, () => {
      hasEnded = true;
      to.end();
    });
  const close = (): void => {
    if (!hasEnded) return abort();
    // After a normal end, `to` must still send its buffered bytes. What it receives has no reader
    // anymore, so it must not stay paused, and its peer must learn of a failure.
    to.resume();
    if (from.errored === null) return;
    if (to.writableFinished) to.destroy();
    else to.on("finish", () => to.destroy());
  };
  // A caller can end or close its connection while the other one is being opened.
  if (from.readableEnded) end();
  else from.on("end", end);
  if (from.closed) close();
  else from.on("close", close);
  from.on("error", () => {});
}

function closed(stream: Duplex): Promise<void> {
  return new Promise((resolve) => {
    if (stream.closed) resolve();
    else stream.once("close", resolve);
  });
}
