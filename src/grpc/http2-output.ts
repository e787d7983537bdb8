/**
 * The frames that one side sends on an HTTP/2 connection, and their flow control (RFC 9113 §4.1 and
 * §5.2). Data waits as a reference to the caller's bytes, so that thousands of streams can share
 * them. Only the one write in progress is a copy.
 *
 *     | length: u24 | type: u8 | flags: u8 | stream: u32 | payload |      all big-endian
 */
import type { Duplex } from "node:stream";
import { pauseReading, resumeReading } from "../platform/index.ts";

export const FRAME_HEADER_BYTES = 9;
/** The default of SETTINGS_MAX_FRAME_SIZE, which every peer accepts. */
export const PAYLOAD_MAX_BYTES = 16_384;
export const DEFAULT_WINDOW_BYTES = 65_535;

/** The types of frames (RFC 9113 §6). ONLY APPEND: these values are part of the wire format. */
export const FRAME = {
  data: 0,
  headers: 1,
  reset: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

const WRITE_BYTES = 64 * 1024;
/**
 * The number of unsent frames at which the connection is no longer read. Otherwise, a client could
 * request any number of replies.
 */
const WAITING_FRAMES = 256;

/** The data that a stream has not sent yet. */
export interface Outgoing {
  readonly id: number;
  readonly chunks: Uint8Array[];
  /** The stream's flow control window, minus the initial window of the connection's settings. */
  credit: number;
  /** Called after data was taken from `chunks`. */
  sent(sizeBytes: number): void;
}

export class Http2Output {
  readonly #socket: Duplex;
  readonly #count: (moreBytes: number) => void;
  /** The headers and payloads of the next write. */
  #parts: Uint8Array[] = [];
  #partsBytes = 0;
  /** The streams that have data, in the order of their turns. */
  readonly #ready = new Set<Outgoing>();
  /** The streams that wait for their own flow-control window. */
  readonly #blocked = new Set<Outgoing>();
  #window = DEFAULT_WINDOW_BYTES;
  #initialWindow = DEFAULT_WINDOW_BYTES;
  #hasNewInitialWindow = false;
  /** Whether a write is scheduled or in progress. */
  #isBusy = false;
  #isEnding = false;

  /** @param count receives the changes of the bytes that are framed, but not written */
  constructor(socket: Duplex, count: (moreBytes: number) => void) {
    this.#socket = socket;
    this.#count = count;
  }

  /** Sends a frame before all data that waits. */
  frame(type: number, flags: number, id: number, payload: Uint8Array): void {
    const header = Buffer.allocUnsafe(FRAME_HEADER_BYTES);
    header.writeUInt32BE(payload.length * 256 + type, 0);
    header[4] = flags;
    header.writeUInt32BE(id, 5);
    this.#parts.push(header, payload);
    this.#partsBytes += FRAME_HEADER_BYTES + payload.length;
    if (this.#parts.length === 2 * WAITING_FRAMES) pauseReading(this.#socket, this);
    this.#schedule();
  }

  /**
   * Sends the chunks of a stream as its window allows. Call it again after a change of them, or of
   * its credit.
   */
  add(stream: Outgoing): void {
    if (stream.chunks.length === 0) return;
    this.#blocked.delete(stream);
    this.#ready.add(stream);
    this.#schedule();
  }

  remove(stream: Outgoing): void {
    this.#ready.delete(stream);
    this.#blocked.delete(stream);
  }

  extendWindow(moreBytes: number): void {
    this.#window += moreBytes;
    if (this.#ready.size > 0) this.#schedule();
  }

  setInitialWindow(sizeBytes: number): void {
    this.#initialWindow = sizeBytes;
    this.#hasNewInitialWindow = true;
  }

  /** Closes the connection after the frames that wait. */
  end(): void {
    this.#isEnding = true;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    // Unlike `queueMicrotask`, a promise creates no async resource.
    void RESOLVED.then(this.#write);
  }

  readonly #write = (): void => {
    if (this.#socket.destroyed) return;
    this.#frameData();
    const sizeBytes = this.#partsBytes;
    if (sizeBytes === 0) {
      if (this.#isEnding) this.#socket.end();
      else this.#isBusy = false;
      return;
    }
    const bytes = Buffer.concat(this.#parts, sizeBytes);
    this.#parts = [];
    this.#partsBytes = 0;
    resumeReading(this.#socket, this);
    this.#socket.write(bytes, () => {
      this.#count(-sizeBytes);
      this.#write();
    });
    this.#count(sizeBytes);
  };

  #frameData(): void {
    if (this.#hasNewInitialWindow) for (const stream of this.#blocked) this.add(stream);
    this.#hasNewInitialWindow = false;
    for (const stream of this.#ready) {
      if (this.#window <= 0 || this.#partsBytes >= WRITE_BYTES) return;
      this.#ready.delete(stream);
      const room = Math.min(this.#window, this.#initialWindow + stream.credit, PAYLOAD_MAX_BYTES);
      if (room <= 0) {
        this.#blocked.add(stream);
        continue;
      }
      const chunk = stream.chunks[0] as Uint8Array;
      const payload = chunk.length <= room ? chunk : chunk.subarray(0, room);
      if (payload === chunk) stream.chunks.shift();
      else stream.chunks[0] = chunk.subarray(room);
      this.#window -= payload.length;
      stream.credit -= payload.length;
      this.frame(FRAME.data, 0, stream.id, payload);
      this.add(stream);
      stream.sent(payload.length);
    }
  }
}

const RESOLVED = Promise.resolve();
