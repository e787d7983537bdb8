/**
 * A byte stream for RPC calls, without a buffer: received data is passed to the user at once, and
 * the user releases it when the peer may send more. The streams of a yamux session implement it,
 * and `ConnectionStream` adapts a whole connection.
 */
import type { Duplex } from "node:stream";
import { pauseReading, resumeReading } from "../platform/index.ts";

export interface StreamEvents {
  /** Whether the peer sends data on this stream without further requests. */
  readonly receivesPushes?: boolean;
  /**
   * Delivers received bytes.
   *
   * @param bytes valid during this call only: copy them to keep them, and `release` them after use
   */
  data(bytes: Uint8Array): void;
  /** Called when the peer has ended its side of the stream. */
  ended(): void;
  /** Reports that everything has been sent, after a `write` that returned false. */
  drained(): void;
  /**
   * Reports that both sides have ended, or that the stream has failed with an error. This is the
   * last event.
   */
  closed(error: Error | undefined): void;
}

export interface ByteStream {
  /**
   * Sends bytes to the peer.
   *
   * @param bytes must not be changed afterwards
   * @returns false if some of the data waits for the peer; `drained` follows once it is sent
   */
  write(bytes: Uint8Array): boolean;
  /**
   * Reports that this many received bytes were processed, so that the peer may send as many again.
   */
  release(bytes: number): void;
  /** Tells the peer that this side sends no more data. */
  end(): void;
  /** Closes both directions. No event follows. */
  destroy(): void;
}

/** Pauses the connection when this many bytes are unreleased. */
const UNRELEASED_MAX_BYTES = 262_144;

/** A connection that is a single stream. */
export class ConnectionStream implements ByteStream {
  readonly #stream: Duplex;
  #unreleasedBytes = 0;
  #events: StreamEvents | undefined;

  constructor(stream: Duplex, events: StreamEvents) {
    this.#stream = stream;
    this.#events = events;
    stream.on("data", (chunk: Uint8Array) => this.#onData(chunk));
    stream.on("end", () => this.#events?.ended());
    stream.on("drain", () => this.#events?.drained());
    stream.on("close", () => {
      this.#events?.closed(stream.errored ?? undefined);
      this.#events = undefined;
    });
  }

  write(bytes: Uint8Array): boolean {
    return this.#stream.destroyed || this.#stream.write(bytes);
  }

  release(bytes: number): void {
    this.#unreleasedBytes -= bytes;
    if (this.#unreleasedBytes <= UNRELEASED_MAX_BYTES / 2) resumeReading(this.#stream, this);
  }

  end(): void {
    this.#stream.end();
  }

  destroy(): void {
    this.#events = undefined;
    this.#stream.destroy();
  }

  #onData(chunk: Uint8Array): void {
    this.#unreleasedBytes += chunk.length;
    if (this.#unreleasedBytes >= UNRELEASED_MAX_BYTES) pauseReading(this.#stream, this);
    this.#events?.data(chunk);
  }
}
