/**
 * A yamux session over a connection: opens and accepts streams, and enforces their windows
 * (hashicorp/yamux, spec.md and session.go).
 *
 * Bounds: streams do not buffer received data (`ByteStream`), and send only what the peer's window
 * allows. If control frames accumulate because the peer does not read (yamux-output.ts), the
 * session stops reading. A stream is accepted, and acknowledged, with its first data; until then it
 * is a number in `#backlog`. Streams beyond `BACKLOG_MAX` or `STREAMS_MAX` are reset.
 *
 * Signs of life extend yamux. The ID of a dialer's ping can say which silence it allows. The
 * acceptor then ends each such silence with a frame that needs no answer, to many dialers at the
 * same time. That costs a server less than their pings, which wake it one by one. Other acceptors
 * only return the ID, and get further pings. In place of a stream ID, a sign has the number of
 * bytes that the acceptor has received. The dialer ignores it if bytes are missing, so that it
 * notices a connection that works in only one direction.
 */
import type { Duplex } from "node:stream";
import { RollcallError } from "../../errors/index.ts";
import { afterRunningFor, pauseReading, resumeReading, type Clock } from "../../platform/index.ts";
import type { ByteStream, StreamEvents } from "../byte-stream.ts";
import { KEEPALIVE_TIMEOUT } from "../call-failure.ts";
import {
  YAMUX_FLAG,
  YAMUX_GO_AWAY,
  YAMUX_TYPE,
  YamuxDecoder,
  type YamuxHeader,
} from "../wire/index.ts";
import { YamuxOutput } from "./yamux-output.ts";
import { WINDOW_MAX_BYTES, YamuxStream, type FrameSender } from "./yamux-stream.ts";

const STREAMS_MAX = 65_536;
/** Maximum number of streams that the peer has not accepted yet. Further ones are queued. */
const UNACKNOWLEDGED_MAX = 256;
/**
 * The largest number of the peer's streams that wait to be accepted. It is twice what Consul and
 * `UNACKNOWLEDGED_MAX` allow, because a peer may replace streams that it closes.
 */
const BACKLOG_MAX = 512;
const QUEUED_MAX = 16_384;
/**
 * The timing of keepalive pings for each side. A side that has received nothing for `silenceMs`
 * sends a ping, and closes the session if it receives nothing for `timeoutMs` more. The acceptor
 * has Consul's times. The dialer's are shorter, so that its calls reach another server before the
 * sessions of locks expire. A write may be stuck for as long as both times together.
 */
export const KEEPALIVE = {
  dialer: { silenceMs: 4000, timeoutMs: 6000 },
  acceptor: { silenceMs: 30_000, timeoutMs: 10_000 },
} as const;
/** The ID of the pings of `probe`, which distinguishes their answers from those of other pings. */
const PROBE_ID = 1;
/**
 * The frame with which a side shows that it is alive: the answer to a ping that nobody sent. A peer
 * requests such frames with a ping whose ID is greater than this one, by the allowed silence in
 * seconds. Consul's own pings count from 0.
 */
const SIGN_OF_LIFE = {
  type: YAMUX_TYPE.ping,
  flags: YAMUX_FLAG.ack,
  length: 0xffff_0000,
} as const;
/**
 * Signs of life are sent at multiples of this time, and at least this long before the allowed
 * silence ends.
 */
const SIGNS_EVERY_MS = 500;

export interface YamuxOptions {
  readonly clock: Clock;
  /** The dialer uses odd stream IDs. */
  readonly role: "dialer" | "acceptor";
  /** Bytes that are sent before the first frame, if any. */
  readonly preface?: Uint8Array;
  /** Returns the silence before a ping, if it may be longer than usual at the moment. */
  readonly silenceMs?: () => number;
  /**
   * Keeps the session open for `graceMs` after an unanswered ping, and calls `onSilent` at the
   * start of that time.
   */
  readonly grace?: Readonly<{ graceMs: number; onSilent: (error: Error) => void }> | undefined;
  /** Returns the listener of a stream that the peer opens, or undefined to reset the stream. */
  readonly accept?: (stream: ByteStream) => StreamEvents | undefined;
  /** Called with the time whenever the peer shows that the connection works. */
  readonly onContact?: (now: number) => void;
  /** Called when the peer accepts no more streams. Open ones continue. */
  readonly onGoAway?: () => void;
  /** Called after all streams were closed. The error is undefined if the session was disposed. */
  readonly onClosed?: (error: Error | undefined) => void;
}

export class YamuxSession implements Disposable {
  readonly #connection: Duplex;
  readonly #options: YamuxOptions;
  readonly #streams = new Map<number, YamuxStream>();
  /**
   * The peer's streams without data, by ID: the number of bytes by which the peer has increased its
   * window.
   */
  readonly #backlog = new Map<number, number>();
  /** Queued streams, which are opened once the peer has accepted earlier ones. */
  #queued: YamuxStream[] = [];
  #unacknowledged = 0;
  #nextId: number;
  readonly #output: YamuxOutput;
  readonly #sender: FrameSender;

  readonly #decoder = new YamuxDecoder();
  /** The stream whose payload is being received. */
  #payloadStream: YamuxStream | undefined;
  #payloadBytesLeft = 0;
  #isLastPayload = false;
  /** Whether the frame that is being received may answer something that this side has sent. */
  #isFrameAnswer = true;

  #keepalive: Disposable;
  #receivedAt: number;
  /** When the last bytes arrived. Unlike for `#receivedAt`, they need not answer anything. */
  #readAt: number;
  /** When `probe` sent its ping, until the peer answers that ping. */
  #probedAt: number | undefined;
  /** When the last answered ping of `probe` was sent, or else when the session began. */
  #confirmedAt: number;
  /** The listeners of `probe`. */
  readonly #probes = new Set<() => void>();
  /**
   * The time by which the peer must answer our ping. Infinity once the peer has sent anything after
   * the last ping.
   */
  #pingDeadline = Infinity;
  #isSilent = false;
  /** Whether this side has sent data or a ping since it last received anything. */
  #isUnanswered = false;
  /** The silence that the peer allows, once it has asked for signs of life. */
  #peerSilenceMs = 0;
  #nextSign: Disposable | undefined;
  /** The number of bytes that the session has received, modulo 2³². */
  #receivedBytes = 0;
  #hasPeerGoAway = false;
  #hasSentGoAway = false;
  #isClosed = false;

  constructor(connection: Duplex, options: YamuxOptions) {
    this.#connection = connection;
    this.#options = options;
    this.#nextId = options.role === "dialer" ? 1 : 2;
    const { clock, preface, role, grace } = options;
    const { silenceMs, timeoutMs } = KEEPALIVE[role];
    this.#output = new YamuxOutput(connection, {
      clock,
      preface,
      writeTimeoutMs: silenceMs + timeoutMs + (grace?.graceMs ?? 0),
      // A dialer that receives a long reply has nothing to send, and a ping waits behind that
      // reply. So the acceptor takes the progress of its writes as an answer.
      drained: role === "acceptor" ? () => this.#endSilence(clock.now()) : undefined,
      idle: () => resumeReading(connection, this),
      failed: (error) => this.#close(error),
    });
    this.#sender = {
      send: (type, flags, streamId, length, payload) => {
        this.#isUnanswered ||= type === YAMUX_TYPE.data || flags === YAMUX_FLAG.syn;
        this.#output.send({ type, flags, streamId, length }, payload);
      },
      hasRoom: (isSmall) => (isSmall ? this.#output.hasRoomForSmall : this.#output.hasRoom),
      waitForRoom: (stream) => this.#output.waitForRoom(stream),
      remove: (stream) => this.#remove(stream),
    };
    this.#receivedAt = this.#readAt = this.#confirmedAt = clock.now();
    this.#keepalive = clock.after(silenceMs, () => this.#checkSilence());
    connection.on("data", (chunk: Uint8Array) => this.#read(chunk));
    connection.on("end", () => this.#close(new RollcallError("net/dial", "EOF")));
    connection.on("close", () =>
      this.#close(connection.errored ?? new RollcallError("net/dial", "EOF")),
    );
  }

  /** Whether streams can be opened: neither side is closing the session. */
  get canOpen(): boolean {
    return !this.#isClosed && !this.#hasPeerGoAway && !this.#hasSentGoAway;
  }

  /** Whether a ping is overdue, so that the session is open only for its time of grace. */
  get isSilent(): boolean {
    return this.#isSilent;
  }

  /** The time since the last bytes of the peer arrived. */
  get silenceMs(): number {
    return this.#options.clock.now() - this.#readAt;
  }

  /**
   * The longest time for which a frame of the peer can have been in transit. Received bytes do not
   * limit that time, because old bytes arrive first after a cut of the network or a pause of this
   * process. Only the answer to a ping follows all earlier frames, so this time grows until `probe`
   * gets an answer.
   */
  get delayMaxMs(): number {
    return this.#options.clock.now() - this.#confirmedAt;
  }

  get streamCount(): number {
    return this.#streams.size + this.#queued.length;
  }

  /**
   * Opens a stream, or queues it until the peer has accepted earlier ones.
   *
   * @throws {RollcallError} `net/dial` if no stream can be opened
   */
  open(events: StreamEvents): YamuxStream {
    if (this.#isClosed) throw new RollcallError("net/dial", "session shutdown");
    if (!this.canOpen) {
      throw new RollcallError("net/dial", "remote end is not accepting connections");
    }
    if (this.#queued.length >= QUEUED_MAX || this.streamCount >= STREAMS_MAX) {
      throw new RollcallError("net/dial", "streams exhausted");
    }
    const stream = new YamuxStream(this.#sender, { openedBy: "self" });
    stream.listen(events);
    this.#queued.push(stream);
    this.#openNext();
    return stream;
  }

  /**
   * Tells the peer not to open streams. Existing streams continue, and those that the peer opened
   * before it knew.
   */
  goAway(): void {
    if (this.#hasSentGoAway) return;
    this.#hasSentGoAway = true;
    this.#sendGoAway(YAMUX_GO_AWAY.normal);
  }

  /**
   * Sends a ping, and closes the session with this error unless the peer sends anything in time.
   */
  ping(timeoutMs: number, errorText: string, id = 0): void {
    if (this.#isClosed) return;
    const { clock } = this.#options;
    // Keep an earlier deadline, so that repeated calls cannot postpone the end of the session.
    if (clock.now() + timeoutMs >= this.#pingDeadline) return;
    this.#pingDeadline = clock.now() + timeoutMs;
    this.#keepalive[Symbol.dispose]();
    this.#keepalive = afterRunningFor(clock, timeoutMs, () => {
      if (this.#pingDeadline < Infinity) this.#onSilent(new RollcallError("net/dial", errorText));
      else this.#checkSilence();
    });
    this.#sender.send(YAMUX_TYPE.ping, YAMUX_FLAG.syn, 0, id);
  }

  /**
   * Sends a ping without a deadline, unless the previous one is still unanswered. The answer lowers
   * `delayMaxMs`.
   *
   * @param listener called after the next bytes of the peer
   */
  probe(listener?: () => void): void {
    if (this.#isClosed) return;
    if (listener !== undefined) this.#probes.add(listener);
    if (this.#probedAt !== undefined) return;

    this.#probedAt = this.#options.clock.now();
    this.#sender.send(YAMUX_TYPE.ping, YAMUX_FLAG.syn, 0, PROBE_ID);
  }

  [Symbol.dispose](): void {
    if (this.#isClosed) return;
    this.goAway();
    this.#close(undefined);
  }

  #openNext(): void {
    while (this.#unacknowledged < UNACKNOWLEDGED_MAX) {
      const stream = this.#queued.shift();
      if (stream === undefined) return;
      stream.id = this.#nextId;
      this.#nextId += 2;
      this.#unacknowledged += 1;
      this.#streams.set(stream.id, stream);
      this.#sender.send(YAMUX_TYPE.windowUpdate, YAMUX_FLAG.syn, stream.id, 0);
      stream.pump();
    }
  }

  #remove(stream: YamuxStream): void {
    this.#output.remove(stream);
    if (stream.id === 0) {
      this.#queued = this.#queued.filter((other) => other !== stream);
      return;
    }
    this.#streams.delete(stream.id);
    if (!stream.isAcknowledged) this.#acknowledged(stream);
  }

  #acknowledged(stream: YamuxStream): void {
    if (stream.isAcknowledged) return;
    stream.isAcknowledged = true;
    this.#unacknowledged -= 1;
    if (!this.#isClosed) this.#openNext();
  }

  #read(chunk: Uint8Array): void {
    if (this.#isClosed) return;
    this.#receivedBytes = (this.#receivedBytes + chunk.length) >>> 0;
    const now = this.#options.clock.now();
    this.#readAt = now;
    try {
      this.#decoder.read(chunk, {
        header: (header) => {
          this.#isFrameAnswer = this.#mayBeAnswer(header);
          const isSign = header.type === SIGN_OF_LIFE.type && header.length === SIGN_OF_LIFE.length;
          const hasReceivedAll = !this.#isUnanswered && header.streamId === this.#output.sentBytes;
          if (!isSign || hasReceivedAll) this.#endSilence(now);
          this.#onHeader(header);
        },
        payload: (bytes) => {
          this.#endSilence(now);
          this.#onPayload(bytes);
        },
      });
    } catch (error) {
      this.#sendGoAway(YAMUX_GO_AWAY.protocolError);
      this.#close(error as Error);
      return;
    }
    if (this.#output.isFull) pauseReading(this.#connection, this);
    if (this.#probes.size === 0) return;
    for (const listener of this.#probes) listener();
    this.#probes.clear();
  }

  /**
   * Whether a frame shows that the peer still receives our frames. A pushed event does not, because
   * a server that no longer receives anything continues to push, even on streams that the dialer
   * has closed.
   */
  #mayBeAnswer({ type, streamId }: YamuxHeader): boolean {
    if (this.#options.role === "acceptor" || type !== YAMUX_TYPE.data) return true;
    return this.#streams.get(streamId)?.receivesPushes === false;
  }

  #endSilence(now: number): void {
    if (this.#isUnanswered && !this.#isFrameAnswer) return;
    this.#receivedAt = now;
    this.#options.onContact?.(now);
    this.#pingDeadline = Infinity;
    this.#isUnanswered = false;
    if (!this.#isSilent || this.#isClosed) return;
    this.#isSilent = false;
    this.#keepalive[Symbol.dispose]();
    this.#checkSilence();
  }

  #onSilent(error: Error): void {
    const { clock, grace } = this.#options;
    if (grace === undefined) return this.#close(error);
    this.#isSilent = true;
    this.#keepalive = afterRunningFor(clock, grace.graceMs, () => this.#close(error));
    grace.onSilent(error);
  }

  #onHeader(header: YamuxHeader): void {
    switch (header.type) {
      case YAMUX_TYPE.ping:
        return this.#onPing(header);
      case YAMUX_TYPE.goAway:
        return this.#onGoAway(header);
      default:
        return this.#onStreamFrame(header);
    }
  }

  #onStreamFrame(header: YamuxHeader): void {
    const { type, flags, streamId, length } = header;
    if ((flags & YAMUX_FLAG.syn) !== 0) this.#addToBacklog(streamId);
    const stream = this.#streams.get(streamId) ?? this.#acceptWithData(header);
    this.#payloadStream = undefined;
    // Ignore a frame for an unknown stream, because the peer may not know yet that it is closed.
    if (stream === undefined) return;
    if ((flags & YAMUX_FLAG.ack) !== 0) this.#acknowledged(stream);
    if ((flags & YAMUX_FLAG.rst) !== 0) {
      stream.fail(new RollcallError("net/dial", "stream reset"));
      return;
    }
    const isLast = (flags & YAMUX_FLAG.fin) !== 0;
    if (type === YAMUX_TYPE.windowUpdate) {
      stream.increaseSendWindow(length);
    } else if (!stream.reserveWindow(length)) {
      throw new RollcallError("wire/malformed", "receive window exceeded");
    } else if (length > 0) {
      this.#payloadStream = stream;
      this.#payloadBytesLeft = length;
      this.#isLastPayload = isLast;
      return;
    }
    if (isLast) stream.onPeerEnd();
  }

  #onPayload(bytes: Uint8Array): void {
    const stream = this.#payloadStream;
    if (stream === undefined) return;
    this.#payloadBytesLeft -= bytes.length;
    stream.receive(bytes);
    if (this.#payloadBytesLeft === 0 && this.#isLastPayload) stream.onPeerEnd();
  }

  #addToBacklog(streamId: number): void {
    const isOurs = streamId % 2 === (this.#options.role === "dialer" ? 1 : 0);
    if (isOurs || this.#streams.has(streamId) || this.#backlog.has(streamId)) {
      throw new RollcallError("wire/malformed", `duplicate stream ${streamId}`);
    }
    const hasRoom = this.#options.accept !== undefined && this.#backlog.size < BACKLOG_MAX;
    if (hasRoom) this.#backlog.set(streamId, 0);
    else this.#reset(streamId);
  }

  /** Accepts a stream of the backlog if the frame has data. */
  #acceptWithData({ type, flags, streamId, length }: YamuxHeader): YamuxStream | undefined {
    const moreWindow = this.#backlog.get(streamId);
    if (moreWindow === undefined) return undefined;
    const isReset = (flags & YAMUX_FLAG.rst) !== 0;
    const isEnded = (flags & YAMUX_FLAG.fin) !== 0;
    const hasData = type === YAMUX_TYPE.data && length > 0;
    if (isReset || isEnded || hasData) this.#backlog.delete(streamId);
    if (isReset) return undefined;
    if (hasData) return this.#accept(streamId, moreWindow);
    if (isEnded) {
      this.#sender.send(YAMUX_TYPE.windowUpdate, YAMUX_FLAG.ack | YAMUX_FLAG.fin, streamId, 0);
    } else if (type === YAMUX_TYPE.windowUpdate) {
      this.#backlog.set(streamId, Math.min(moreWindow + length, WINDOW_MAX_BYTES));
    }
    return undefined;
  }

  #accept(streamId: number, moreWindow: number): YamuxStream | undefined {
    const stream = new YamuxStream(this.#sender, { openedBy: "peer" });
    stream.id = streamId;
    const events = this.#streams.size < STREAMS_MAX ? this.#options.accept?.(stream) : undefined;
    if (events === undefined) {
      this.#reset(streamId);
      return undefined;
    }
    this.#streams.set(streamId, stream);
    this.#sender.send(YAMUX_TYPE.windowUpdate, YAMUX_FLAG.ack, streamId, 0);
    stream.listen(events);
    stream.increaseSendWindow(moreWindow);
    return stream;
  }

  #reset(streamId: number): void {
    this.#sender.send(YAMUX_TYPE.windowUpdate, YAMUX_FLAG.rst, streamId, 0);
  }

  #onPing({ flags, length }: YamuxHeader): void {
    if ((flags & YAMUX_FLAG.syn) === 0) {
      if (length !== PROBE_ID || this.#probedAt === undefined) return;
      this.#confirmedAt = this.#probedAt;
      this.#probedAt = undefined;
      return;
    }

    this.#sender.send(YAMUX_TYPE.ping, YAMUX_FLAG.ack, 0, length);
    const silenceMs = 1000 * (length - SIGN_OF_LIFE.length);
    if (silenceMs < KEEPALIVE.dialer.silenceMs || silenceMs === this.#peerSilenceMs) return;
    this.#peerSilenceMs = silenceMs;
    this.#scheduleSign(this.#options.clock.now());
  }

  /**
   * Schedules the next sign of life, so that it arrives before the silence that the peer allows has
   * passed.
   *
   * @param sentAt the start of this side's silence
   */
  #scheduleSign(sentAt: number): void {
    const { clock } = this.#options;
    const earliestAt = sentAt + this.#peerSilenceMs - 2 * SIGNS_EVERY_MS;
    const dueAt = (Math.floor(earliestAt / SIGNS_EVERY_MS) + 1) * SIGNS_EVERY_MS;
    this.#nextSign?.[Symbol.dispose]();
    if (this.#isClosed) return;
    this.#nextSign = clock.after(dueAt - clock.now(), () => {
      // The tolerance is for the frame that has started this silence. It is written at the end of
      // its iteration of the event loop, so slightly after `sentAt`.
      const isSilent = this.#output.writtenAt < sentAt + SIGNS_EVERY_MS / 10;
      if (isSilent && this.#output.hasRoom) {
        this.#output.send({ ...SIGN_OF_LIFE, streamId: this.#receivedBytes });
      }
      this.#scheduleSign(isSilent ? clock.now() : this.#output.writtenAt);
    });
  }

  #onGoAway({ length }: YamuxHeader): void {
    this.#hasPeerGoAway = true;
    if (length === YAMUX_GO_AWAY.normal) {
      this.#options.onGoAway?.();
      return;
    }
    const why = length === YAMUX_GO_AWAY.protocolError ? "protocol error" : "internal error";
    this.#close(new RollcallError("net/dial", `go away from peer: ${why}`));
  }

  #checkSilence(): void {
    const { clock, role } = this.#options;
    const { silenceMs, timeoutMs } = KEEPALIVE[role];
    const allowedMs = Math.max(silenceMs, this.#options.silenceMs?.() ?? 0);
    const leftMs = Math.ceil(this.#receivedAt + allowedMs - clock.now());
    const id = role === "dialer" ? SIGN_OF_LIFE.length + Math.floor(allowedMs / 1000) : 0;
    if (leftMs <= 0) this.ping(timeoutMs, KEEPALIVE_TIMEOUT, id);
    else this.#keepalive = clock.after(Math.min(leftMs, silenceMs), () => this.#checkSilence());
  }

  #sendGoAway(code: number): void {
    this.#sender.send(YAMUX_TYPE.goAway, 0, 0, code);
  }

  #close(error: Error | undefined): void {
    if (this.#isClosed) return;
    this.#output.close();
    this.#isClosed = true;
    this.#keepalive[Symbol.dispose]();
    this.#nextSign?.[Symbol.dispose]();
    this.#connection.destroy();
    const reason = error ?? new RollcallError("net/dial", "session shutdown");
    for (const stream of [...this.#streams.values(), ...this.#queued]) stream.fail(reason);
    this.#options.onClosed?.(error);
  }
}
