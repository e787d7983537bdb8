/** Messages over TCP, most with a response. Each exchange has a deadline (memberlist: net.go). */
import type { Duplex } from "node:stream";
import { RollcallError } from "../errors/index.ts";
import {
  deadlineSignal,
  hostPort,
  ioTimeout,
  type Clock,
  type DeadlineSignal,
  type IpAddress,
  type Logger,
  type Meter,
  type Network,
  type Scheduler,
} from "../platform/index.ts";
import {
  encodeStreamMessage,
  NO_KEY_TEXT,
  StreamDecoder,
  wrapStream,
  type GossipKey,
  type StreamMessage,
} from "./wire/index.ts";
import { createReceiveFailureLog, type LogReceiveFailure } from "./receive-failures.ts";
import type { WrapPolicy } from "./wrap-policy.ts";

/**
 * Maximum number of incoming streams. Further ones are closed. memberlist limits only push/pulls.
 */
const INCOMING_MAX = 128;
/**
 * The memory that the messages of all incoming streams may use together until they are merged. The
 * state of 10,000 members uses about 10 MB.
 */
const INCOMING_BYTES_MAX = 64 * 1024 * 1024;

interface Incoming {
  readonly host: string;
  readonly deadline: DeadlineSignal;
  usedBytes: number;
}

interface StreamsOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly network: Pick<Network, "connect">;
  readonly wrapPolicy: WrapPolicy;
  readonly timeoutMs: number;
  readonly logger: Logger;
  readonly meter: Meter;
  /**
   * Handles the message of an incoming stream.
   *
   * @returns the response; undefined to close the stream without one
   */
  readonly onMessage: (message: StreamMessage) => StreamResponse | undefined;
}
/** Work that yields between its steps, so that other work can run. */
export type Steps = Iterator<void, void>;

export interface StreamResponse {
  readonly reply?: StreamMessage;
  /**
   * The work that follows the reply. Its remaining steps are dropped if the stream times out, or is
   * closed to free its memory.
   */
  readonly afterReply?: Steps;
}

/**
 * Runs a step of a stream as a job: a compressed message of 700 bytes can take 100 ms to decode,
 * and as long to answer and to merge. Rejects if the stream's signal aborts first.
 */
type RunStep = <T>(work: () => T) => Promise<T>;

export class Streams {
  readonly #options: StreamsOptions;
  readonly #deadlines = new Set<DeadlineSignal>();
  readonly #logFailure: LogReceiveFailure;
  #isClosed = false;
  /** Accepted connections, the oldest first. */
  readonly #incoming = new Map<Duplex, Incoming>();
  /** The memory of all incoming streams: the sum of their `usedBytes`. */
  #usedBytes = 0;

  constructor(options: StreamsOptions) {
    this.#options = options;
    this.#logFailure = createReceiveFailureLog(options.logger, options.clock);
  }

  close(): void {
    this.#isClosed = true;
    for (const deadline of this.#deadlines) deadline.abort(stoppedError());
  }

  /**
   * Sends a message and reads the response. If the receiver does not have the key, sends it again
   * in the key of the response.
   *
   * @throws {RollcallError} `net/dial`, `wire/malformed`; the signal's reason
   */
  async exchange(
    to: IpAddress,
    message: StreamMessage,
    options: { readonly signal?: AbortSignal; readonly timeoutMs?: number } = {},
  ): Promise<StreamMessage> {
    const { wrapPolicy, timeoutMs, logger } = this.#options;
    using deadline = this.#deadline(options.timeoutMs ?? timeoutMs, options.signal);
    const { signal } = deadline;
    const key = wrapPolicy.keyFor(to);
    let reply = await this.#exchangeOnce(to, message, key, signal);
    if (lacksKey(reply.message) && reply.key !== undefined && reply.key !== key) {
      logger.warn(
        "memberlist: A member does not have the primary key, using another: install the key on all members",
        { member: hostPort(to) },
      );
      wrapPolicy.useOtherKey(to, reply.key);
      reply = await this.#exchangeOnce(to, message, reply.key, signal);
    }
    if (reply.message.kind === "err") {
      throw new RollcallError("net/dial", `remote error: ${reply.message.body.Error}`);
    }
    return reply.message;
  }

  #exchangeOnce(
    to: IpAddress,
    message: StreamMessage,
    key: GossipKey | undefined,
    signal: AbortSignal,
  ): Promise<Received> {
    return this.#withConnection(to, { signal }, (stream) => {
      stream.write(this.#wrap(message, key));
      return this.#read(stream, this.#schedulerFor(to, signal), signal);
    });
  }

  /**
   * Sends a message, and resolves when the system has accepted it.
   *
   * @throws as `exchange`
   */
  async send(
    to: IpAddress,
    message: StreamMessage,
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<void> {
    await this.#withConnection(to, options, (stream, signal) =>
      endWith(stream, this.#wrap(message, this.#options.wrapPolicy.keyFor(to)), signal),
    );
  }

  /**
   * Runs the work for a response in turn with that of all streams.
   *
   * @throws its errors; `net/dial` after the timeout
   */
  async run(steps: Steps, from: IpAddress): Promise<void> {
    if (this.#isClosed) throw stoppedError();
    using deadline = this.#deadline(this.#options.timeoutMs);
    await runSteps(steps, this.#schedulerFor(from, deadline.signal));
  }

  async accept(stream: Duplex, from: IpAddress): Promise<void> {
    const { meter, timeoutMs } = this.#options;
    meter.count("memberlist.tcp.accept");
    if (this.#isClosed) {
      stream.destroy();
      return;
    }
    if (this.#incoming.size >= INCOMING_MAX) this.#makeRoom(() => 1);
    using deadline = this.#deadline(timeoutMs);
    this.#incoming.set(stream, { host: from.host, deadline, usedBytes: 0 });
    try {
      await this.#handle(stream, from, deadline.signal);
    } catch (error) {
      if (!(error instanceof RollcallError) && !isStreamError(error)) throw error;
      this.#logFailure("stream", error, from);
    } finally {
      this.#remove(stream);
    }
  }

  #remove(stream: Duplex): void {
    this.#setUsed(stream, 0);
    this.#incoming.delete(stream);
    stream.destroy();
  }

  #setUsed(stream: Duplex, bytes: number): void {
    const incoming = this.#incoming.get(stream);
    if (incoming === undefined) return;
    this.#usedBytes += bytes - incoming.usedBytes;
    incoming.usedBytes = bytes;
    while (this.#usedBytes > INCOMING_BYTES_MAX) {
      this.#makeRoom(({ usedBytes }) => usedBytes);
    }
  }

  /**
   * Closes a connection of the host that uses the most, so that one host cannot lock out the
   * others: the connection that uses the most, or the oldest of several.
   */
  #makeRoom(usageOf: (incoming: Incoming) => number): void {
    const byHost = new Map<string, number>();
    for (const incoming of this.#incoming.values()) {
      byHost.set(incoming.host, (byHost.get(incoming.host) ?? 0) + usageOf(incoming));
    }
    const [[worst] = []] = [...byHost].toSorted(([, a], [, b]) => b - a);
    const [[stream, incoming] = []] = [...this.#incoming]
      .filter(([, { host }]) => host === worst)
      .toSorted(([, a], [, b]) => usageOf(b) - usageOf(a));
    incoming?.deadline.abort(new RollcallError("net/dial", "too many concurrent streams"));
    if (stream !== undefined) this.#remove(stream);
  }

  async #handle(stream: Duplex, from: IpAddress, signal: AbortSignal): Promise<void> {
    const { wrapPolicy, onMessage } = this.#options;
    const schedule = this.#schedulerFor(from, signal);
    let request: Received;
    try {
      request = await this.#read(stream, schedule, signal, (bytes) => this.#setUsed(stream, bytes));
    } catch (error) {
      if (error instanceof RollcallError && error.code === "wire/malformed") {
        // Tells a node with another key, or without one, why it cannot join.
        const reply = { kind: "err", body: { Error: error.message } } as const;
        await endWith(stream, this.#wrap(reply, wrapPolicy.primary), signal);
      }
      throw error;
    }
    // Encrypt the reply with the key of the request, because the sender may not have this node's
    // primary key.
    const key = wrapPolicy.primary && (request.key ?? wrapPolicy.primary);
    const { bytes, afterReply } = await schedule(() => {
      const { reply, afterReply } = onMessage(request.message) ?? {};
      return { bytes: reply && this.#wrap(reply, key), afterReply };
    });
    if (bytes !== undefined) await endWith(stream, bytes, signal);
    if (afterReply !== undefined) await runSteps(afterReply, schedule);
  }

  /**
   * Reads one message and leaves the stream open.
   *
   * @param onUsed receives the memory of the message after each chunk
   * @throws {RollcallError} `wire/malformed` for invalid bytes; `net/dial` if the stream ends
   *   early; the signal's reason
   */
  async #read(
    stream: Duplex,
    schedule: RunStep,
    signal: AbortSignal,
    onUsed?: (bytes: number) => void,
  ): Promise<Received> {
    const decoder = new StreamDecoder(this.#options.wrapPolicy.forIncoming());
    for (;;) {
      const chunk = await readChunk(stream, signal);
      const message = await schedule(() => decoder.read(chunk));
      onUsed?.(decoder.usedBytes);
      if (message !== undefined) return { message, key: decoder.key };
    }
  }

  #schedulerFor({ host }: IpAddress, signal: AbortSignal): RunStep {
    return (work) =>
      new Promise((resolve, reject) => {
        signal.throwIfAborted();
        const onAbort = (): void => {
          this.#options.scheduler.delete(job);
          reject(signal.reason);
        };
        const run = (): void => {
          signal.removeEventListener("abort", onAbort);
          try {
            resolve(work());
          } catch (error) {
            reject(error);
          }
        };
        const job = { kind: "gossip", client: host, run };
        signal.addEventListener("abort", onAbort);
        this.#options.scheduler.add(job);
      });
  }

  async #withConnection<T>(
    to: IpAddress,
    options: { readonly signal?: AbortSignal; readonly timeoutMs?: number },
    work: (stream: Duplex, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { network, meter, timeoutMs } = this.#options;
    if (this.#isClosed) throw stoppedError();
    using deadline = this.#deadline(options.timeoutMs ?? timeoutMs, options.signal);
    meter.count("memberlist.tcp.connect");
    const stream = await network.connect(to, { signal: deadline.signal });
    try {
      return await work(stream, deadline.signal);
    } finally {
      stream.destroy();
    }
  }

  #deadline(timeoutMs: number, signal?: AbortSignal): DeadlineSignal {
    const deadline = deadlineSignal(this.#options.clock, timeoutMs, {
      signal,
      timeoutError: ioTimeout,
    });
    const deadlines = this.#deadlines;
    deadlines.add(deadline);
    return {
      signal: deadline.signal,
      abort: (reason) => deadline.abort(reason),
      [Symbol.dispose]: () => {
        deadlines.delete(deadline);
        deadline[Symbol.dispose]();
      },
    };
  }

  #wrap(message: StreamMessage, key: GossipKey | undefined): Uint8Array {
    const encoded = encodeStreamMessage(message);
    const wrapped = wrapStream(encoded, this.#options.wrapPolicy.forStream(key, encoded.length));
    this.#options.meter.count("memberlist.tcp.sent", wrapped.length);
    return wrapped;
  }
}

async function runSteps(steps: Steps, schedule: RunStep): Promise<void> {
  while ((await schedule(() => steps.next())).done !== true);
}

function lacksKey(message: StreamMessage): boolean {
  return message.kind === "err" && message.body.Error.includes(NO_KEY_TEXT);
}

function stoppedError(): RollcallError {
  return new RollcallError("request/aborted", "the node has stopped");
}

/** Writes the last bytes and waits until they are flushed. */
function endWith(stream: Duplex, bytes: Uint8Array, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(signal.reason);
    const onClose = (): void => {
      signal.removeEventListener("abort", onAbort);
      if (stream.writableFinished) resolve();
      else reject(new RollcallError("net/dial", "EOF"));
    };
    if (signal.aborted) {
      reject(signal.reason);
      return;
    }
    signal.addEventListener("abort", onAbort);
    stream.once("finish", onClose);
    stream.once("close", onClose);
    stream.end(bytes);
  });
}

function isStreamError(error: unknown): boolean {
  return error instanceof Error && "code" in error && typeof error.code === "string";
}

interface Received {
  readonly message: StreamMessage;
  /** The key that decrypted it; undefined if it was not encrypted. */
  readonly key: GossipKey | undefined;
}

/**
 * Resolves with the next bytes, and pauses the stream.
 *
 * @throws {RollcallError} `net/dial` at its end; the signal's reason
 */
function readChunk(stream: Duplex, signal: AbortSignal): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const done = (): void => {
      stream.off("data", onData);
      stream.off("end", onEnd);
      stream.off("close", onEnd);
      signal.removeEventListener("abort", onAbort);
      stream.pause();
    };
    const onData = (chunk: Uint8Array): void => {
      done();
      resolve(chunk);
    };
    const onEnd = (): void => {
      done();
      reject(new RollcallError("net/dial", "EOF"));
    };
    const onAbort = (): void => {
      done();
      reject(signal.reason);
    };
    stream.on("data", onData);
    stream.on("end", onEnd);
    stream.on("close", onEnd);
    signal.addEventListener("abort", onAbort);
    if (stream.destroyed || stream.readableEnded) onEnd();
    else stream.resume();
  });
}
