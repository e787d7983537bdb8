/**
 * Limits the copies of responses on the HTTPS port. TLS and HTTP/2 copy all that is written at
 * once, and keep the copy until the client has read it. With short writes, the rest of a response
 * stays in its body, which many clients can share.
 */
import type { Writable } from "node:stream";

/**
 * The limit of the unsent bytes of all streams of one connection. Each write gets half of what is
 * free, so that a blocked stream does not slow down others.
 */
const CONNECTION_MAX_BYTES = 128 * 1024;
/**
 * The size of the smallest slice. Each stream may write this much, however busy its connection is.
 */
const SLICE_MIN_BYTES = 2048;
/** The encoding that Node passes with a buffer. */
const BYTES = "buffer" as BufferEncoding;

type Callback = (error?: Error | null) => void;
interface Chunk {
  readonly chunk: Uint8Array | string;
  readonly encoding: BufferEncoding;
}

/** Splits the writes to the streams of one connection. */
export class WriteSlicer {
  #pendingBytes = 0;

  /** A write of at most this size is not split now. */
  get sliceBytes(): number {
    return Math.max(SLICE_MIN_BYTES, (CONNECTION_MAX_BYTES - this.#pendingBytes) >> 1);
  }

  /**
   * Makes `stream` send each write in slices, one after the other. Its users notice nothing: the
   * callback follows the last slice.
   */
  add(stream: Writable): void {
    const write = stream._write.bind(stream);
    const writeAll = stream._writev?.bind(stream);
    /** The chunks of the current write that were not passed on yet. */
    const rest: Uint8Array[] = [];
    // A slice that the client does not read must not keep the body in memory.
    stream.once("close", () => rest.splice(0));

    const writeRest = (done: Callback): void => {
      const slice = takeSlice(rest, this.sliceBytes);
      const next: Callback = (error) =>
        error || rest.length === 0 || stream.destroyed ? done(error) : writeRest(done);
      write(slice, BYTES, this.#count(slice.length, next));
    };
    const split = (chunks: readonly Chunk[], done: Callback): void => {
      for (const { chunk, encoding } of chunks) {
        rest.push(typeof chunk === "string" ? Buffer.from(chunk, encoding) : chunk);
      }
      writeRest(done);
    };
    stream._write = (chunk: Chunk["chunk"], encoding, done) => {
      if (chunk.length > this.sliceBytes) split([{ chunk, encoding }], done);
      else write(chunk, encoding, this.#count(chunk.length, done));
    };
    if (writeAll === undefined) return;
    stream._writev = (chunks: Chunk[], done) => {
      const sizeBytes = chunks.reduce((sum, { chunk }) => sum + chunk.length, 0);
      if (sizeBytes > this.sliceBytes) split(chunks, done);
      else writeAll(chunks, this.#count(sizeBytes, done));
    };
  }

  #count(sizeBytes: number, done: Callback): Callback {
    this.#pendingBytes += sizeBytes;
    return (error) => {
      this.#pendingBytes -= sizeBytes;
      done(error);
    };
  }
}

/** Removes at most `maxBytes` from the start of `chunks`, and returns a copy of them. */
function takeSlice(chunks: Uint8Array[], maxBytes: number): Buffer {
  let count = 0;
  let sizeBytes = 0;
  while (count < chunks.length && sizeBytes < maxBytes) sizeBytes += chunks[count++]?.length ?? 0;
  const taken = chunks.splice(0, count);
  const last = taken.at(-1);
  if (sizeBytes > maxBytes && last !== undefined) {
    chunks.unshift(last.subarray(maxBytes - sizeBytes));
  }
  return Buffer.concat(taken, Math.min(sizeBytes, maxBytes));
}
