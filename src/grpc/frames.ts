/**
 * The framing of the messages of a call ("gRPC over HTTP2" in the documentation of gRPC).
 *
 *     | compressed: u8 = 0 | length: u32, big-endian | message |
 */
import { GrpcError } from "./status.ts";

const HEADER_BYTES = 5;

/** Encoded gRPC messages with their length headers. Any number of calls can send the same bytes. */
export type Frames = Uint8Array & { readonly __brand: "Frames" };

export function toFrames(messages: readonly Uint8Array[]): Frames {
  const sizeBytes = messages.reduce((sum, { length }) => sum + HEADER_BYTES + length, 0);
  const frames = Buffer.alloc(sizeBytes);
  let at = 0;
  for (const message of messages) {
    frames.writeUInt32BE(message.length, at + 1);
    frames.set(message, at + HEADER_BYTES);
    at += HEADER_BYTES + message.length;
  }
  return frames as Uint8Array as Frames;
}

const NO_BYTES = Buffer.alloc(0);

/**
 * Splits received bytes into messages. Its buffer grows by doubling, so that small chunks cost
 * little.
 */
export class FrameReader {
  messageMaxBytes: number;
  #buffer = NO_BYTES;
  #start = 0;
  #end = 0;

  constructor(messageMaxBytes: number) {
    this.messageMaxBytes = messageMaxBytes;
  }

  get capacity(): number {
    return this.#buffer.length;
  }

  get isEmpty(): boolean {
    return this.#start === this.#end;
  }

  append(chunk: Uint8Array): void {
    if (this.#end + chunk.length > this.#buffer.length) {
      const buffer = Buffer.allocUnsafeSlow(2 * (this.#end + chunk.length));
      this.#buffer.copy(buffer, 0, 0, this.#end);
      this.#buffer = buffer;
    }
    this.#buffer.set(chunk, this.#end);
    this.#end += chunk.length;
  }

  /** Returns the next message, or why there can be none; undefined until it is complete. */
  next(): Uint8Array | GrpcError | undefined {
    const bytes = this.#buffer.subarray(this.#start, this.#end);
    if (bytes.length < HEADER_BYTES) return undefined;
    if (bytes[0] !== 0) return new GrpcError("unimplemented", "compression is not supported");
    const length = bytes.readUInt32BE(1);
    if (length > this.messageMaxBytes) {
      const text = `grpc: received message larger than max (${length} vs. ${this.messageMaxBytes})`;
      return new GrpcError("resourceExhausted", text);
    }
    if (bytes.length < HEADER_BYTES + length) return undefined;
    this.#start += HEADER_BYTES + length;
    return bytes.subarray(HEADER_BYTES, HEADER_BYTES + length);
  }

  /** Removes the messages that were read. */
  shrink(): void {
    if (this.#start === 0) return;
    const rest = this.#buffer.subarray(this.#start, this.#end);
    this.clear();
    if (rest.length > 0) this.append(rest);
  }

  clear(): void {
    this.#buffer = NO_BYTES;
    this.#start = 0;
    this.#end = 0;
  }
}
