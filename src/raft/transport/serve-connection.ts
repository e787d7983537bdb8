/**
 * Serves a connection from another server. Requests are handled concurrently and answered in order,
 * so that several can share one disk write.
 */
import { finished, type Duplex } from "node:stream";
import { afterRunningFor, drained, type Clock } from "../../platform/index.ts";
import type { Handler } from "../api.ts";
import type { ServerId } from "../core/configuration.ts";
import type { Response } from "../core/messages.ts";
import { PIPELINED_MAX } from "./pipelined-connection.ts";
import { fromWireRequest, toWireResponse } from "./wire-messages.ts";
import { encodeRaftResponse, RaftRequestDecoder } from "../wire/index.ts";

const UNANSWERED_BYTES_MAX = 32 * 1024 * 1024;
/**
 * The size of the part of a snapshot that must arrive within each timeout, as in hashicorp/raft.
 */
export const SNAPSHOT_PART_BYTES = 256 * 1024;
export const SNAPSHOT_PART_TIMEOUT_MS = 10_000;

interface ServeOptions {
  readonly clock: Clock;
  /** The ID of this server, which each response contains. */
  readonly id: ServerId;
  readonly handle: Handler;
  /**
   * Whether the sender's host has identified itself as a server. Others can only send small
   * messages.
   */
  readonly isIdentified?: () => boolean;
  /** Called with each change of the memory that incomplete and unanswered messages use. */
  readonly onBuffered?: (moreBytes: number) => void;
  /** Called before each request. If it returns a promise, the request waits for it. */
  readonly waitForStart?: () => Promise<void> | undefined;
  /** Called when a request is refused; the connection is closed then. */
  readonly onError: (error: unknown) => void;
}

/** Returns or throws when the connection must be closed. */
export async function serveConnection(stream: Duplex, options: ServeOptions): Promise<void> {
  const { clock, handle, waitForStart, isIdentified, onBuffered = () => {} } = options;
  const decoder = new RaftRequestDecoder(isIdentified);
  let reportedBytes = 0;
  const report = (): void => {
    const bytes = decoder.bufferBytes + responses.pendingBytes;
    if (bytes !== reportedBytes) onBuffered(bytes - reportedBytes);
    reportedBytes = bytes;
  };
  const responses = new ResponseWriter(stream, {
    id: Buffer.from(options.id),
    onError: options.onError,
    onAnswered: report,
  });
  /** The snapshot whose bytes arrive next. */
  let body: SnapshotBody | undefined;

  function* serveChunk(chunk: Uint8Array): Waits {
    let partCount = 0;
    for (const part of decoder.read(chunk)) {
      // The chunk can contain thousands of requests after one that was refused. A refusal is a
      // rejected promise, so it needs a microtask to close the connection.
      if (partCount++ > 0) yield Promise.resolve();
      if (stream.destroyed) return;
      if (part.kind === "snapshotBytes") {
        if (body !== undefined) yield body.push(part.bytes.slice());
        if (part.leftBytes === 0) body?.end();
        continue;
      }

      while (responses.isFull) yield responses.waitForAnswer();
      const started = waitForStart?.();
      if (started !== undefined) yield started;
      const request = fromWireRequest(part);
      if (part.kind !== "installSnapshot") {
        responses.add(handle(request, undefined), decoder.requestBytes);
        continue;
      }

      const incoming = (body = new SnapshotBody(clock, () => stream.destroy()));
      const response = handle(request, incoming).finally(() => incoming.discard());
      responses.add(response, decoder.requestBytes);
      if (part.body.Size <= 0) incoming.end();
    }
    report();
  }

  try {
    await readChunks(stream, serveChunk);
  } finally {
    body?.fail(new Error("connection closed during a snapshot"));
  }
}

/** Work that yields each promise for which it must wait. */
type Waits = Generator<Promise<void>, void, void>;

/**
 * Passes each chunk of a stream to `serve`, and pauses the stream while that waits. Unlike
 * `for await`, this needs no promise for a chunk that can be served at once.
 */
function readChunks(stream: Duplex, serve: (chunk: Uint8Array) => Waits): Promise<void> {
  return new Promise((resolve, reject) => {
    let paused = Promise.resolve();
    const fail = (error: unknown): void => {
      stream.destroy();
      reject(error);
    };
    const finish = async (first: Promise<void>, rest: Waits): Promise<void> => {
      stream.pause();
      await first;
      for (const wait of rest) await wait;
      stream.resume();
    };

    stream.on("data", (chunk: Uint8Array) => {
      try {
        const waits = serve(chunk);
        const { value: first } = waits.next();
        if (first !== undefined) paused = finish(first, waits).catch(fail);
      } catch (error) {
        fail(error);
      }
    });
    stream.resume();
    finished(stream, { writable: false }, (error) => {
      void paused.then(() => (error ? reject(error) : resolve()));
    });
  });
}

interface ResponseWriterOptions {
  /** The bytes of this server's ID. */
  readonly id: Uint8Array;
  readonly onError: (error: unknown) => void;
  readonly onAnswered: () => void;
}

/** Sends responses in the order of the requests. */
class ResponseWriter {
  readonly #stream: Duplex;
  readonly #options: ResponseWriterOptions;
  #pending = 0;
  #pendingBytes = 0;
  /** Resolves once the responses to all requests so far are sent. */
  #answered = Promise.resolve();
  #onCapacity: (() => void) | undefined;

  constructor(stream: Duplex, options: ResponseWriterOptions) {
    this.#stream = stream;
    this.#options = options;
  }

  /** Size of the unanswered requests. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  get isFull(): boolean {
    return this.#pending >= PIPELINED_MAX || this.#pendingBytes >= UNANSWERED_BYTES_MAX;
  }

  waitForAnswer(): Promise<void> {
    return new Promise((resolve) => (this.#onCapacity = resolve));
  }

  add(response: Promise<Response>, requestBytes: number): void {
    this.#answered = this.#answer(response, requestBytes);
  }

  async #answer(response: Promise<Response>, requestBytes: number): Promise<void> {
    this.#pending += 1;
    this.#pendingBytes += requestBytes;
    if (this.#pending > 1) {
      // Rejections are handled below, in order.
      response.catch(() => undefined);
      await this.#answered;
    }
    try {
      const bytes = encodeRaftResponse(toWireResponse(await response, this.#options.id));
      if (!this.#stream.destroyed) this.#stream.write(bytes);
      if (this.#stream.writableNeedDrain) await drained(this.#stream);
    } catch (error) {
      this.#options.onError(error);
      // Close the connection, because without this response the later ones cannot be matched to
      // their requests.
      this.#stream.destroy();
    }
    this.#pending -= 1;
    this.#pendingBytes -= requestBytes;
    this.#options.onAnswered();
    this.#onCapacity?.();
    this.#onCapacity = undefined;
  }
}

/**
 * The snapshot that follows a request, passed on to the handler. Bytes that the handler does not
 * read are discarded. A sender that is slower than `SNAPSHOT_PART_TIMEOUT_MS` for a part is
 * disconnected: its partial snapshot uses the disk, and prevents this server from campaigning.
 */
class SnapshotBody implements AsyncIterable<Uint8Array> {
  readonly #clock: Clock;
  readonly #disconnect: () => void;
  #timer: Disposable;
  #partBytesLeft = SNAPSHOT_PART_BYTES;
  #next: { readonly bytes: Uint8Array; readonly consume: () => void } | undefined;
  #wake: (() => void) | undefined;
  #outcome: "open" | "ended" | Error = "open";
  #isWanted = true;

  constructor(clock: Clock, disconnect: () => void) {
    this.#clock = clock;
    this.#disconnect = disconnect;
    this.#timer = afterRunningFor(clock, SNAPSHOT_PART_TIMEOUT_MS, disconnect);
  }

  /** Resolves once the bytes are consumed. */
  async push(bytes: Uint8Array): Promise<void> {
    this.#partBytesLeft -= bytes.byteLength;
    if (this.#partBytesLeft <= 0) {
      this.#partBytesLeft = SNAPSHOT_PART_BYTES;
      this.#timer[Symbol.dispose]();
      this.#timer = afterRunningFor(this.#clock, SNAPSHOT_PART_TIMEOUT_MS, this.#disconnect);
    }
    if (!this.#isWanted) return;
    await new Promise<void>((consume) => {
      this.#next = { bytes, consume };
      this.#wake?.();
    });
  }

  end(): void {
    this.#timer[Symbol.dispose]();
    if (this.#outcome === "open") this.#outcome = "ended";
    this.#wake?.();
  }

  fail(error: Error): void {
    this.#timer[Symbol.dispose]();
    if (this.#outcome === "open") this.#outcome = error;
    this.#wake?.();
  }

  discard(): void {
    this.#isWanted = false;
    this.#next?.consume();
    this.#next = undefined;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void> {
    try {
      for (;;) {
        const next = this.#next;
        if (next !== undefined) {
          this.#next = undefined;
          try {
            yield next.bytes;
          } finally {
            next.consume();
          }
        } else if (this.#outcome === "ended") return;
        else if (this.#outcome !== "open") throw this.#outcome;
        else await new Promise<void>((wake) => (this.#wake = wake));
      }
    } finally {
      this.discard();
    }
  }
}
