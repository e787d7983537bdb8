/** Reads a stream of byte arrays in parts of any requested length. */
import { refused } from "../../errors/index.ts";

export class ByteSource {
  readonly #parts: AsyncIterator<Uint8Array>;
  #part: Uint8Array = new Uint8Array();

  constructor(parts: AsyncIterable<Uint8Array>) {
    this.#parts = parts[Symbol.asyncIterator]();
  }

  /** Returns the next bytes, at least one; undefined at the end. */
  readPart(): Promise<Uint8Array | undefined> {
    return this.readSome(Number.MAX_SAFE_INTEGER);
  }

  /** Returns between 1 and `length` bytes; undefined at the end. */
  async readSome(length: number): Promise<Uint8Array | undefined> {
    while (this.#part.length === 0) {
      const { done, value } = await this.#parts.next();
      if (done === true) return undefined;
      this.#part = value;
    }
    const taken = this.#part.subarray(0, length);
    this.#part = this.#part.subarray(taken.length);
    return taken;
  }

  /** Returns `length` bytes, or fewer at the end. */
  async readUpTo(length: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(length);
    let at = 0;
    while (at < length) {
      const part = await this.readSome(length - at);
      if (part === undefined) break;
      bytes.set(part, at);
      at += part.length;
    }
    return bytes.subarray(0, at);
  }

  /**
   * Reads exactly `length` bytes from the stream.
   *
   * @param text of the error if the stream ends early
   */
  async readExactly(length: number, text: string): Promise<Uint8Array> {
    const bytes = await this.readUpTo(length);
    if (bytes.length < length) throw refused(text);
    return bytes;
  }

  /** Yields `head`, which was read before, then the rest of the stream. */
  async *readRest(head: Uint8Array): AsyncGenerator<Uint8Array, void> {
    try {
      if (head.length > 0) yield head;
      for (let part = await this.readPart(); part !== undefined; part = await this.readPart()) {
        yield part;
      }
    } finally {
      await this.close();
    }
  }

  async skip(length: number, text: string): Promise<void> {
    if (length > 0) await this.readExactly(length, text);
  }

  async close(): Promise<void> {
    await this.#parts.return?.();
  }
}
