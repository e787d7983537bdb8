/** Waits until a stream accepts more data. */
import type { Writable } from "node:stream";

/**
 * Resolves to true when everything written to `stream` was sent, and to false if `stream` has
 * closed.
 */
export function drained(stream: Writable): Promise<boolean> {
  if (stream.destroyed) return Promise.resolve(false);
  return new Promise((resolve) => {
    const done = (): void => {
      stream.off("drain", done);
      stream.off("close", done);
      resolve(!stream.destroyed);
    };
    stream.on("drain", done);
    stream.on("close", done);
  });
}
