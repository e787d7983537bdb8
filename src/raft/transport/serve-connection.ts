/**
 * Serves a connection from another server. Requests are handled concurrently and answered in order,
 * so that several can share one disk write.
 */
import type { Duplex } from "node:stream";
import { afterRunningFor, drained, SerialQueue, type Clock } from "../../platform/index.ts";
import type { Handler } from "../api.ts";
import type { ServerId } from "../core/configuration.ts";
import type { Response } from "../core/messages.ts";
import { PIPELINED_MAX } from "./pipelined-connection.ts";
import { fromWireRequest, toWireResponse } from "./wire-messages.ts";
import {
  encodeRaftResponse,
  RaftRequestDecoder,
  type RaftRequest,
  type RaftRequestPart,
} from "../wire/index.ts";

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
  const { isIdentified, onBuffered = () => {} } = options;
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
  let body: SnapshotBody | undefined;
  try {
    for await (const chunk of stream as AsyncIterable<Uint8Array>) {
      for (const part of decoder.read(chunk)) {
        // The chunk can contain thousands of requests after one that was refused.
        if (stream.destroyed) return;
        if (part.kind === "snapshotBytes") body = await passOn(part, body);
        else body = await handleRequest(stream, part, decoder.requestBytes, responses, options);
      }
      report();
    }
  } finally {
    body?.fail(new Error("connection closed during a snapshot"));
  }
}

/**
 * Passes received bytes of a snapshot to its reader.
 *
 * @returns the snapshot if more of its bytes follow
 */
async function passOn(
  { bytes, leftBytes }: Extract<RaftRequestPart, { kind: "snapshotBytes" }>,
  body: SnapshotBody | undefined,
): Promise<SnapshotBody | undefined> {
  await body?.push(bytes.slice());
  if (leftBytes > 0) return body;
  body?.end();
  return undefined;
}

/**
 * Decodes a request, passes it to the handler, and queues its response.
 *
 * @returns the snapshot that follows the request, if any
 */
async function handleRequest(
  stream: Duplex,
  part: RaftRequest,
  sizeBytes: number,
  responses: ResponseWriter,
  { clock, handle, waitForStart }: ServeOptions,
): Promise<SnapshotBody | undefined> {
  await responses.waitForCapacity();
  const started = waitForStart?.();
  if (started !== undefined) await started;
  const request = fromWireRequest(part);
  const incoming =
    part.kind === "installSnapshot" ? new SnapshotBody(clock, () => stream.destroy()) : undefined;
  const response = handle(request, incoming).finally(() => incoming?.discard());
  responses.add(response, sizeBytes);
  if (part.kind !== "installSnapshot" || part.body.Size > 0) return incoming;
  incoming?.end();
  return undefined;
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
  readonly #responses = new SerialQueue();
  #onCapacity: (() => void) | undefined;

  constructor(stream: Duplex, options: ResponseWriterOptions) {
    this.#stream = stream;
    this.#options = options;
  }

  /** Size of the unanswered requests. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  async waitForCapacity(): Promise<void> {
    while (this.#pending >= PIPELINED_MAX || this.#pendingBytes >= UNANSWERED_BYTES_MAX) {
      await new Promise<void>((resolve) => (this.#onCapacity = resolve));
    }
  }

  add(response: Promise<Response>, requestBytes: number): void {
    this.#pending += 1;
    this.#pendingBytes += requestBytes;
    // Rejections are handled below, in order.
    response.catch(() => undefined);
    void this.#responses.run(async () => {
      try {
        const message = await response;
        const bytes = encodeRaftResponse(toWireResponse(message, this.#options.id));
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
    });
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
