/**
 * A stream of a yamux session: its send and receive windows, and its unsent data. The stream passes
 * received data on at once. The receive window grows again when the consumer has processed the data
 * and calls `release`.
 */
import type { ByteStream, StreamEvents } from "../byte-stream.ts";
import { YAMUX_FLAG, YAMUX_TYPE, YAMUX_WINDOW_BYTES } from "../wire/index.ts";

/** The maximum length of a data frame, so that the frames of other streams are sent in between. */
const FRAME_BYTES_MAX = 65_536;
/** The size up to which the unsent data of a stream overtakes that of other streams. */
const SMALL_MESSAGE_BYTES = 32_768;
export const WINDOW_MAX_BYTES = 0xffff_ffff;
/** The window is updated in steps of this size. */
const UPDATE_FROM_BYTES = YAMUX_WINDOW_BYTES / 2;

/** The part of a session that its streams use. */
export interface FrameSender {
  send(type: number, flags: number, streamId: number, length: number, payload?: Uint8Array): void;
  /**
   * Whether the session accepts data frames now. If not, only control frames may be sent until
   * `pump` is called.
   *
   * @param isSmall whether the stream has little to send
   */
  hasRoom(isSmall: boolean): boolean;
  /** Calls `pump` when data may be sent again. */
  waitForRoom(stream: YamuxStream): void;
  remove(stream: YamuxStream): void;
}

export class YamuxStream implements ByteStream {
  /** The stream's ID in its session, or 0 until the session opens it. */
  id = 0;
  /** The peer has accepted the stream. */
  isAcknowledged: boolean;
  readonly #session: FrameSender;
  #events: StreamEvents | undefined;
  #sendWindow = YAMUX_WINDOW_BYTES;
  /** The number of bytes that the peer may still send. */
  #receiveWindow = YAMUX_WINDOW_BYTES;
  #unreleasedBytes = 0;
  #queue: Uint8Array[] = [];
  #isBlocked = false;
  #isEnding = false;
  #hasEnded = false;
  #peerHasEnded = false;

  constructor(session: FrameSender, options: { readonly openedBy: "self" | "peer" }) {
    this.#session = session;
    this.isAcknowledged = options.openedBy === "peer";
  }

  get receivesPushes(): boolean {
    return this.#events?.receivesPushes === true;
  }

  /** Sets the receiver of the stream's events. Must be called once, before any data arrives. */
  listen(events: StreamEvents): void {
    this.#events = events;
  }

  write(bytes: Uint8Array): boolean {
    if (this.#isEnding || this.#events === undefined) return true;
    if (bytes.length > 0) this.#queue.push(bytes);
    this.pump();
    this.#isBlocked = this.#queue.length > 0;
    return !this.#isBlocked;
  }

  release(bytes: number): void {
    this.#unreleasedBytes -= bytes;
    const room = YAMUX_WINDOW_BYTES - this.#unreleasedBytes - this.#receiveWindow;
    if (room < UPDATE_FROM_BYTES || this.#peerHasEnded || this.#events === undefined) return;
    this.#receiveWindow += room;
    this.#session.send(YAMUX_TYPE.windowUpdate, 0, this.id, room);
  }

  end(): void {
    this.#isEnding = true;
    this.pump();
  }

  destroy(): void {
    if (this.#events === undefined) return;
    this.#detach();
    if (this.id > 0) this.#session.send(YAMUX_TYPE.windowUpdate, YAMUX_FLAG.rst, this.id, 0);
  }

  /** Sends as much as the window and the connection allow. */
  pump(): void {
    if (this.id === 0 || this.#events === undefined) return;
    while (this.#queue.length > 0 && this.#sendWindow > 0) {
      if (!this.#session.hasRoom(this.#hasSmallMessage)) {
        this.#session.waitForRoom(this);
        return;
      }
      this.#sendFrame();
    }
    if (this.#queue.length > 0) return;
    if (this.#isEnding) this.#sendEnd();
    if (!this.#isBlocked) return;
    this.#isBlocked = false;
    this.#events?.drained();
  }

  get #hasSmallMessage(): boolean {
    return this.#queue.length === 1 && (this.#queue[0]?.length ?? 0) <= SMALL_MESSAGE_BYTES;
  }

  #sendFrame(): void {
    const first = this.#queue[0] ?? new Uint8Array();
    const maxBytes = Math.min(this.#sendWindow, FRAME_BYTES_MAX);
    const payload = first.length <= maxBytes ? first : first.subarray(0, maxBytes);
    if (payload === first) this.#queue.shift();
    else this.#queue[0] = first.subarray(maxBytes);
    this.#sendWindow -= payload.length;
    this.#session.send(YAMUX_TYPE.data, 0, this.id, payload.length, payload);
  }

  #sendEnd(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#session.send(YAMUX_TYPE.windowUpdate, YAMUX_FLAG.fin, this.id, 0);
    this.#closeIfDone();
  }

  /**
   * Reserves the receive window for a data frame.
   *
   * @returns false if the frame exceeds it
   */
  reserveWindow(bytes: number): boolean {
    if (bytes > this.#receiveWindow) return false;
    this.#receiveWindow -= bytes;
    this.#unreleasedBytes += bytes;
    return true;
  }

  receive(bytes: Uint8Array): void {
    this.#events?.data(bytes);
  }

  increaseSendWindow(bytes: number): void {
    this.#sendWindow = Math.min(this.#sendWindow + bytes, WINDOW_MAX_BYTES);
    this.pump();
  }

  onPeerEnd(): void {
    if (this.#peerHasEnded) return;
    this.#peerHasEnded = true;
    this.#events?.ended();
    this.#closeIfDone();
  }

  /** Called when the peer resets the stream, or when the session ends. */
  fail(error: Error): void {
    this.#detach()?.closed(error);
  }

  #closeIfDone(): void {
    if (this.#hasEnded && this.#peerHasEnded) this.#detach()?.closed(undefined);
  }

  #detach(): StreamEvents | undefined {
    const events = this.#events;
    this.#events = undefined;
    this.#queue = [];
    this.#session.remove(this);
    return events;
  }
}
