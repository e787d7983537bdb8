/**
 * A connection to another server on which requests are pipelined: sent without waiting, and
 * answered in order. It is opened on demand. Any error closes it and rejects all pending requests,
 * since their outcome is unknown.
 */
import type { Duplex } from "node:stream";
import { RollcallError } from "../../errors/index.ts";
import { afterRunningFor, drained, type Clock } from "../../platform/index.ts";
import type { EncodedRequest } from "./request-encoder.ts";
import { RaftResponseDecoder, type RaftResponse } from "../wire/index.ts";

/** Selects Raft on the shared RPC port. */
const RAFT_BYTE = Uint8Array.of(1);
/** Limit of pipelined requests, as in hashicorp/raft. */
export const PIPELINED_MAX = 128;

/** The longest pause between two requests of a series. */
const SERIES_PAUSE_MS = 20;

export interface ConnectionOptions {
  readonly clock: Clock;
  readonly dial: (signal: AbortSignal) => Promise<Duplex>;
}

interface PendingRequest {
  deadline: number;
  readonly timeoutMs: number;
  readonly resolve: (response: RaftResponse) => void;
  readonly reject: (error: Error) => void;
}

export class PipelinedConnection implements Disposable {
  readonly #options: ConnectionOptions;
  #open: OpenConnection | undefined;
  /** Replaces `#open` once it is established. */
  #next: OpenConnection | undefined;

  constructor(options: ConnectionOptions) {
    this.#options = options;
  }

  /**
   * Sends a request, on a new connection if none is open, and returns its response.
   *
   * @throws {RollcallError} `net/dial` if the connection fails or the response is late
   */
  send(request: EncodedRequest, timeoutMs: number): Promise<RaftResponse> {
    if (this.#open === undefined || this.#open.isClosed) {
      this.#open = new OpenConnection(this.#options);
    }
    return this.#open.send(request, timeoutMs);
  }

  /** Sends a request on a new connection, followed by a body that is written with back-pressure. */
  async sendWith(
    request: EncodedRequest,
    body: AsyncIterable<Uint8Array>,
    timeoutMs: number,
  ): Promise<RaftResponse> {
    this.#open = new OpenConnection(this.#options);
    const response = this.#open.send(request, timeoutMs);
    // The response is awaited below. Until then, its rejection must not count as unhandled.
    response.catch(() => undefined);
    try {
      await this.#open.write(body);
    } catch (error) {
      this.#open.close(error as Error);
    }
    return response;
  }

  /**
   * Replaces the connection, because the rules for new ones have changed. Requests use the previous
   * one until the new one is established.
   */
  replace(): void {
    const previous = this.#open;
    if (previous === undefined || previous.isClosed) return;
    this.#next?.close(new RollcallError("net/dial", "the connection was replaced"));
    const next = new OpenConnection(this.#options);
    this.#next = next;
    next.connected.then(
      () => {
        if (this.#next === next) this.#next = undefined;
        if (this.#open !== previous) next.close(new RollcallError("net/dial", "not needed"));
        else {
          this.#open = next;
          previous.closeWhenAnswered();
        }
      },
      () => {},
    );
  }

  [Symbol.dispose](): void {
    const error = new RollcallError("net/dial", "the transport is closed");
    this.#open?.close(error);
    this.#next?.close(error);
  }
}

class OpenConnection {
  readonly #clock: Clock;
  readonly #decoder = new RaftResponseDecoder();
  readonly #pending: PendingRequest[] = [];
  readonly #closing = new AbortController();
  readonly connected: Promise<Duplex>;
  #stream: Duplex | undefined;
  #unsent: Uint8Array[] = [RAFT_BYTE];
  #timer: Disposable | undefined;
  #isRetired = false;
  #sentAt = Number.NEGATIVE_INFINITY;
  #isInSeries = false;

  constructor({ clock, dial }: ConnectionOptions) {
    this.#clock = clock;
    this.connected = dial(this.#closing.signal);
    this.connected.then(
      (stream) => this.#opened(stream),
      (error: unknown) => this.close(error as Error),
    );
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  send(request: EncodedRequest, timeoutMs: number): Promise<RaftResponse> {
    return new Promise((resolve, reject) => {
      if (this.#pending.length >= PIPELINED_MAX) {
        reject(new RollcallError("net/dial", "too many pending requests"));
        return;
      }
      this.#decoder.expect(request.kind);
      const now = this.#clock.now();
      this.#isInSeries = now - this.#sentAt < SERIES_PAUSE_MS;
      this.#sentAt = now;
      this.#pending.push({ deadline: now + timeoutMs, timeoutMs, resolve, reject });
      this.#startTimer();
      const { bytes } = request;
      if (this.#stream === undefined) this.#unsent.push(bytes);
      else this.#stream.write(bytes);
    });
  }

  async write(body: AsyncIterable<Uint8Array>): Promise<void> {
    const stream = await this.connected;
    for await (const bytes of body) {
      if (this.isClosed) return;
      if (!stream.write(bytes)) await drained(stream);
    }
  }

  closeWhenAnswered(): void {
    this.#isRetired = true;
    if (this.#pending.length === 0) {
      this.close(new RollcallError("net/dial", "the connection was replaced"));
    }
  }

  close(error: Error): void {
    if (this.isClosed) return;
    this.#closing.abort(error);
    this.#timer?.[Symbol.dispose]();
    this.#stream?.destroy();
    for (const { reject } of this.#pending.splice(0)) reject(error);
  }

  #opened(stream: Duplex): void {
    if (this.isClosed) {
      stream.destroy();
      return;
    }
    this.#stream = stream;
    stream.on("data", (chunk: Uint8Array) => this.#read(chunk));
    stream.on("close", () =>
      this.close(new RollcallError("net/dial", "the connection was closed")),
    );
    for (const bytes of this.#unsent) stream.write(bytes);
    this.#unsent = [];
  }

  #read(chunk: Uint8Array): void {
    try {
      for (const response of this.#decoder.read(chunk)) this.#pending.shift()?.resolve(response);
      this.#stopTimerIfIdle();
      if (this.#isRetired) this.closeWhenAnswered();
    } catch (error) {
      this.close(error as Error);
    }
  }

  /** Starts the timeout of the oldest request, unless it is running. */
  #startTimer(): void {
    if (this.#timer !== undefined) return;
    const [first] = this.#pending;
    if (first === undefined) return;
    this.#timer = afterRunningFor(this.#clock, first.deadline - this.#clock.now(), () => {
      this.#timer = undefined;
      if (this.#pending[0] === first) {
        this.close(new RollcallError("net/dial", "response timed out"));
        return;
      }
      // If this process was paused, the timer has fired late. The pause must not count against the
      // timeouts of the later requests, so their deadlines move by its length.
      const now = this.#clock.now();
      const pausedMs = Math.max(0, now - first.deadline);
      for (const request of this.#pending) {
        request.deadline = Math.min(request.deadline + pausedMs, now + request.timeoutMs);
      }
      this.#startTimer();
    });
  }

  /**
   * Stops the timer for timeouts if no request is pending. It would otherwise wake an idle leader
   * more often than its heartbeats do. A series of requests shares one timer instead.
   */
  #stopTimerIfIdle(): void {
    if (this.#pending.length > 0 || this.#isInSeries) return;
    this.#timer?.[Symbol.dispose]();
    this.#timer = undefined;
  }
}
