/**
 * Limits the time and memory that OpenSSL needs for handshakes. A stream between a connection and
 * its `TLSSocket` passes on the handshake record by record, after `HandshakeReader` has accepted
 * each. Afterward it refuses only a renegotiation. Without such a stream, OpenSSL reads from the
 * socket itself.
 */
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import type { Job } from "../scheduler.ts";
import { nodeScheduler } from "./event-loop.ts";
import {
  HandshakeReader,
  isFinalHello,
  RECORD_HEADER_BYTES,
  RECORD_TYPES,
  recordBytesOf,
  type HandshakeSecret,
} from "./handshake-reader.ts";
import { protectTlsSocket } from "./internals.ts";

const NO_BYTES: Buffer = Buffer.alloc(0);

/**
 * Returns the socket that `create` makes of a stream. It is destroyed with an error if the peer
 * exceeds a limit.
 *
 * @param peer the role of the other side
 */
export function withHandshakeLimits(
  stream: Duplex,
  peer: "CLIENT" | "SERVER",
  create: (limited: Duplex) => TLSSocket,
): TLSSocket {
  const limited = new LimitedStream(stream, peer === "CLIENT");
  const secured = create(limited);
  protectTlsSocket(secured);
  // The `TLSSocket` takes over the stream's `allowHalfOpen`. The stream below always allows a
  // half-open connection, so that only the `TLSSocket` decides whether the end of one direction
  // ends the other.
  secured.allowHalfOpen = stream.allowHalfOpen;
  stream.allowHalfOpen = true;
  let bytes: Buffer | undefined;
  const onKey = (line: Buffer): void => {
    const [label, , secret = ""] = line.toString("latin1").trimEnd().split(" ");
    if (label === `${peer}_HANDSHAKE_TRAFFIC_SECRET`) bytes = Buffer.from(secret, "hex");
  };
  secured.on("keylog", onKey).once("secure", () => secured.off("keylog", onKey));
  limited.start(secured, () => bytes && { bytes, suite: secured.getCipher().standardName });
  return secured;
}

/**
 * Whether the received bytes of a client show that nothing expensive can follow them, unless the
 * server requests a certificate. Such a connection needs no limits, which saves a third of the time
 * of small requests.
 *
 * @param groups the server's key exchanges, separated by colons
 */
export function hasFinalHello(stream: Duplex, groups: string): boolean {
  const received = (stream.read() as Buffer | null) ?? NO_BYTES;
  stream.unshift(received);
  return isFinalHello(received, groups);
}

/**
 * The stream between a connection and its `TLSSocket`, which passes on a handshake record by
 * record. It is a job of the scheduler, because OpenSSL can need tenths of a second to verify a
 * certificate chain, even one within the limits.
 */
class LimitedStream extends Duplex implements Job {
  /**
   * The kind of job for the scheduler. It has its own, so that a handshake that has started does
   * not wait for a flood of new ones.
   */
  readonly kind = "handshake records";
  readonly client: string;
  readonly #stream: Duplex;
  #secured: TLSSocket | undefined;
  /** Inspects the peer's handshake messages. Undefined after the handshake. */
  #reader: HandshakeReader | undefined;
  #hasTurn: boolean;
  #unread = NO_BYTES;
  /**
   * The number of bytes that are still missing from the TLS record whose start was passed on last.
   */
  #recordRestBytes = 0;
  #isEndUnread = false;

  /**
   * @param hasTurn whether the first record needs no queue. Servers have waited for their turn
   *   before the handshake.
   */
  constructor(stream: Duplex, hasTurn: boolean) {
    // The `TLSSocket` destroys this stream. It would lose its unread data if this stream closed
    // first.
    super({ allowHalfOpen: true, autoDestroy: false });
    this.#stream = stream;
    this.#hasTurn = hasTurn;
    this.client = (stream as Socket).remoteAddress ?? "";
  }

  start(secured: TLSSocket, secretOf: () => HandshakeSecret | undefined): void {
    const stream = this.#stream;
    this.#reader = new HandshakeReader(secretOf);
    this.#secured = secured;
    secured.once("secure", () => (this.#reader = undefined));
    // Pause until the first `_read`. From then on, OpenSSL handles each record synchronously within
    // `push`, and the check of the next record can depend on that result.
    stream.pause();
    stream.on("data", (bytes: Buffer) => {
      this.#unread = this.#unread.length === 0 ? bytes : Buffer.concat([this.#unread, bytes]);
      this.#onReceived();
    });
    stream.on("end", () => {
      this.#isEndUnread = true;
      this.#onReceived();
    });
    stream.on("error", (error) => secured.destroy(error));
    stream.on("close", () => {
      if (!stream.readableEnded || !stream.writableFinished) this.destroy();
    });
  }

  /**
   * Passes bytes to OpenSSL, unless the `TLSSocket` is destroyed. After an error such as a forged
   * certificate, Node destroys the socket before this stream, while OpenSSL can still complete the
   * handshake. Data that it decrypts then would cause an uncaught exception.
   */
  override push(bytes: Buffer | null): boolean {
    return this.#secured?.destroyed !== true && super.push(bytes);
  }

  #onReceived(): void {
    if (this.destroyed) return;
    if (this.#reader === undefined) {
      this.#passOnData();
      return;
    }
    this.#stream.pause();
    const isOneRecord =
      this.#unread.length >= RECORD_HEADER_BYTES &&
      this.#unread.length === RECORD_HEADER_BYTES + this.#unread.readUInt16BE(3);
    const mayRun = this.#hasTurn && isOneRecord;
    this.#hasTurn = false;
    if (mayRun) this.run();
    else nodeScheduler.add(this);
  }

  /** Passes on the received records of the handshake. */
  run(): void {
    try {
      while (this.#reader !== undefined && !this.destroyed && this.#passOnRecord(this.#reader));
    } catch (error) {
      this.#refuse(error as Error);
    }
    if (this.destroyed) return;
    this.#stream.resume();
    if (this.#reader === undefined) this.#passOnData();
    else if (this.#isEndUnread) this.push(null);
  }

  /**
   * Passes the next TLS record from the unread bytes on to OpenSSL.
   *
   * @returns false if there is no complete record
   */
  #passOnRecord(reader: HandshakeReader): boolean {
    const unread = this.#unread;
    const sizeBytes = unread.length < RECORD_HEADER_BYTES ? Infinity : recordBytesOf(unread);
    if (unread.length < sizeBytes) return false;
    const record = unread.subarray(0, sizeBytes);
    this.#unread = sizeBytes === unread.length ? NO_BYTES : unread.subarray(sizeBytes);
    reader.read(record);
    this.push(record);
    return true;
  }

  /** Passes on the received bytes after the handshake, except an incomplete header. */
  #passOnData(): void {
    const unread = this.#unread;
    let at = this.#recordRestBytes;
    while (at + RECORD_HEADER_BYTES <= unread.length) {
      // A handshake record after the handshake asks for a renegotiation. Refuse it here, because
      // OpenSSL would refuse each of the thousands of messages in it, and then continue.
      if (unread[at] === RECORD_TYPES.handshake) {
        this.#refuse(new Error("tls: no renegotiation"));
        return;
      }
      at += RECORD_HEADER_BYTES + unread.readUInt16BE(at + 3);
    }
    this.#recordRestBytes = Math.max(0, at - unread.length);
    this.#unread = at < unread.length ? unread.subarray(at) : NO_BYTES;
    const data = at < unread.length ? unread.subarray(0, at) : unread;
    if (data.length > 0 && !this.push(data)) this.#stream.pause();
    if (this.#isEndUnread) this.push(null);
  }

  #refuse(error: Error): void {
    this.#secured?.destroy(error);
    this.destroy();
  }

  override _read(): void {
    this.#stream.resume();
  }

  override _write(bytes: Buffer, _encoding: string, done: (error?: Error | null) => void): void {
    this.#stream.write(bytes);
    // Most writes complete at once. The listener for errors reports a failure.
    if (this.#stream.writableLength === 0) done();
    else this.#stream.write(NO_BYTES, () => done());
  }

  override _writev(chunks: ReadonlyArray<{ readonly chunk: Buffer }>, done: () => void): void {
    this._write(Buffer.concat(chunks.map(({ chunk }) => chunk)), "", done);
  }

  override _final(done: () => void): void {
    this.#stream.end(() => done());
  }

  override _destroy(_error: Error | null, done: () => void): void {
    nodeScheduler.delete(this);
    this.#stream.destroy();
    done();
  }
}
