/**
 * Protects Node's HTTP/2 server against floods of frames. It would read a socket natively, without
 * a pause, and create a buffer for each DATA frame however small.
 */
import type { Duplex } from "node:stream";
import { readThrough } from "../../platform/index.ts";

/**
 * The size of the client's connection preface. This and the following constants are from RFC 9113
 * §3.4, §4.1 and §6.
 */
const PREFACE_BYTES = 24;
const HEADER_BYTES = 9;
const DATA = 0;
const HEADERS = 1;

const SMALL_DATA_BYTES = 32;
/** The number of small DATA frames that a client may send without other frames between them. */
const CREDITS_MAX = 256;
/**
 * The number of small DATA frames that each request earns: it can have a small body, and end it
 * with an empty frame.
 */
const CREDITS_PER_REQUEST = 2;

/**
 * Counts the small DATA frames of a client. Each request and each larger frame allows more of them.
 */
class SmallFrameCounter {
  readonly #header = Buffer.alloc(HEADER_BYTES);
  #headerBytes = 0;
  /** The number of bytes to skip before the header of the next frame. */
  #skippedBytes = PREFACE_BYTES;
  #credits = CREDITS_MAX;

  /**
   * Counts the small frames in received bytes.
   *
   * @returns false if the client has sent too many
   */
  add(bytes: Uint8Array): boolean {
    let at = this.#skippedBytes;
    while (at < bytes.length) {
      this.#header[this.#headerBytes++] = bytes[at++] as number;
      if (this.#headerBytes < HEADER_BYTES) continue;
      this.#headerBytes = 0;
      const length = this.#header.readUIntBE(0, 3);
      const change = creditsOf(this.#header[3] as number, length);
      this.#credits = Math.min(this.#credits + change, CREDITS_MAX);
      if (this.#credits < 0) return false;
      at += length;
    }
    this.#skippedBytes = at - bytes.length;
    return true;
  }
}

function creditsOf(type: number, length: number): number {
  if (type === DATA) return length < SMALL_DATA_BYTES ? -1 : 1;
  return type === HEADERS ? CREDITS_PER_REQUEST : 0;
}

/**
 * Returns a stream for the HTTP/2 server that owns `connection`. It receives nothing while the
 * connection is paused, and closes after too many small frames.
 */
export function limitFrames(connection: Duplex): Duplex {
  const counter = new SmallFrameCounter();
  return readThrough(connection, (bytes) => counter.add(bytes));
}
