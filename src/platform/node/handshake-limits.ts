/**
 * Limits the time and memory that OpenSSL needs for a handshake. A stream between a connection and its `TLSSocket` passes on the
 * handshake record by record, after `HandshakeReader` has accepted each. Then it passes on all bytes. Without such a stream, OpenSSL
 * reads from the socket itself.
 */
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import { EventLoopQueue, type Job } from "../event-loop-queue.ts";
import { nodeClock } from "./clock.ts";
import {
  CLIENT_HELLO_MAX_BYTES,
  HandshakeReader,
  RECORD_HEADER_BYTES,
  recordBytesOf,
  startsShortHello,
  type HandshakeSecret,
} from "./handshake-reader.ts";

const NO_BYTES: Buffer = Buffer.alloc(0);
/** Of all connections, because they share the event loop. An accepted chain can still take tenths of a second. */
const verifications = new EventLoopQueue(nodeClock, "pause as long as the portion");

/**
 * Returns the socket that `create` makes of a stream. It is destroyed with an error if the peer exceeds a limit.
 * @param peer the role of the other side
 */
export function withHandshakeLimits(
  stream: Duplex,
  peer: "CLIENT" | "SERVER",
  create: (limited: Duplex) => TLSSocket,
): TLSSocket {
  const limited = new LimitedStream(stream);
  const secured = create(limited);
  // Only the `TLSSocket` may end one direction after the other.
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
 * Like `withHandshakeLimits`, for a server that requests no certificate. If the ClientHello has been received, OpenSSL reads from the
 * socket itself, which saves a third of the time of small requests. The socket is destroyed after a long second ClientHello.
 */
export function withHelloLimit(stream: Duplex, create: (limited: Duplex) => TLSSocket): TLSSocket {
  const received = (stream.read() as Buffer | null) ?? NO_BYTES;
  stream.unshift(received);
  if (!startsShortHello(received)) return withHandshakeLimits(stream, "CLIENT", create);
  const secured = create(stream);
  // The first key follows the last ClientHello.
  return secured.once("keylog", () => {
    if ((stream as Socket).bytesRead <= 3 * CLIENT_HELLO_MAX_BYTES) return;
    // OpenSSL is still handling the message.
    queueMicrotask(() => secured.destroy(new Error("tls: ClientHello is too long")));
  });
}

class LimitedStream extends Duplex {
  readonly #stream: Duplex;
  #fail: (error: Error) => void = () => {};
  /** Undefined after the handshake. */
  #reader: HandshakeReader | undefined;
  #unread = NO_BYTES;
  /** Verifies the certificates; set while it waits. */
  #job: Job | undefined;
  #isEndUnread = false;

  constructor(stream: Duplex) {
    // The `TLSSocket` destroys this stream. It would lose its unread data if this stream closed first.
    super({ allowHalfOpen: true, autoDestroy: false });
    this.#stream = stream;
  }

  start(secured: TLSSocket, secretOf: () => HandshakeSecret | undefined): void {
    const stream = this.#stream;
    this.#reader = new HandshakeReader(secretOf);
    this.#fail = (error) => void secured.destroy(error);
    secured.once("secure", () => (this.#reader = undefined));
    // After the first `_read`, OpenSSL handles each record within `push`. The next record can depend on it.
    stream.pause();
    stream.on("data", (bytes: Buffer) => {
      this.#unread = this.#unread.length === 0 ? bytes : Buffer.concat([this.#unread, bytes]);
      this.#passOn();
    });
    stream.on("end", () => {
      this.#isEndUnread = true;
      this.#passOn();
    });
    stream.on("error", this.#fail);
    stream.on("close", () => {
      if (!stream.readableEnded || !stream.writableFinished) this.destroy();
    });
  }

  #passOn(): void {
    try {
      while (this.#reader !== undefined && this.#passOnRecord(this.#reader));
    } catch (error) {
      this.#fail(error as Error);
      this.destroy();
    }
    if (this.destroyed) return;
    if (this.#reader === undefined && this.#unread.length > 0) {
      if (!this.push(this.#take(this.#unread.length))) this.#stream.pause();
    } else if (this.#job !== undefined) {
      this.#stream.pause();
      return;
    }
    if (this.#isEndUnread) this.push(null);
    this.#isEndUnread = false;
  }

  /** @returns false if there is no complete record, or it must wait */
  #passOnRecord(reader: HandshakeReader): boolean {
    if (this.destroyed || this.#job !== undefined) return false;
    if (this.#unread.length < RECORD_HEADER_BYTES) return false;
    const sizeBytes = recordBytesOf(this.#unread);
    if (this.#unread.length < sizeBytes) return false;
    const record = this.#take(sizeBytes);
    if (reader.read(record)) this.#verify(record);
    else this.push(record);
    return true;
  }

  #verify(record: Buffer): void {
    const run = (): void => {
      this.push(record);
      this.#job = undefined;
      this._read();
    };
    this.#job = { client: (this.#stream as Socket).remoteAddress ?? "", run };
    verifications.add(this.#job);
  }

  #take(sizeBytes: number): Buffer {
    const bytes = this.#unread;
    if (sizeBytes === bytes.length) {
      this.#unread = NO_BYTES;
      return bytes;
    }
    this.#unread = bytes.subarray(sizeBytes);
    return bytes.subarray(0, sizeBytes);
  }

  override _read(): void {
    if (this.#reader === undefined && this.#unread.length === 0 && !this.#isEndUnread) {
      this.#stream.resume();
      return;
    }
    // Within this method, `push` would only buffer the bytes.
    queueMicrotask(() => {
      this.#stream.resume();
      this.#passOn();
    });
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
    if (this.#job !== undefined) verifications.delete(this.#job);
    this.#stream.destroy();
    done();
  }
}
