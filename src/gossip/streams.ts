/** Messages over TCP, most with a response. Each exchange has a deadline (memberlist: net.go). */
import type { Duplex } from "node:stream";
import { messageOf, RollcallError } from "../errors/index.ts";
import type { Clock, IpAddress, Logger, Meter, Network } from "../platform/index.ts";
import { formatAddress } from "./ip-address.ts";
import {
  encodeStreamMessage,
  NO_KEY_TEXT,
  StreamDecoder,
  wrapStream,
  type GossipKey,
  type StreamMessage,
  type UnwrapOptions,
} from "./wire/index.ts";
import type { WrapPolicy } from "./wrap-policy.ts";

/** Maximum number of incoming streams. Further ones are closed. memberlist limits only push/pulls. */
const INCOMING_MAX = 128;
/** For the incomplete messages of all incoming streams. The state of 10,000 members has about 3 MB. */
const INCOMING_BYTES_MAX = 64 * 1024 * 1024;

interface Incoming {
  readonly host: string;
  bufferedBytes: number;
}

interface StreamsOptions {
  readonly clock: Clock;
  readonly network: Network;
  readonly wrapPolicy: WrapPolicy;
  readonly timeoutMs: number;
  readonly logger: Logger;
  readonly meter: Meter;
  /** @returns the response; undefined to close the stream without one */
  readonly onMessage: (message: StreamMessage) => StreamResponse | undefined;
}
export interface StreamResponse {
  readonly reply?: StreamMessage;
  readonly afterReply?: () => Promise<void>;
}

export class Streams {
  readonly #options: StreamsOptions;
  readonly #deadlines = new Set<DeadlineSignal>();
  #isClosed = false;
  /** Accepted connections, the oldest first. */
  readonly #incoming = new Map<Duplex, Incoming>();
  /** Sum of all `bufferedBytes`. */
  #bufferedBytes = 0;

  constructor(options: StreamsOptions) {
    this.#options = options;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  close(): void {
    this.#isClosed = true;
    for (const deadline of this.#deadlines) deadline.abort(stoppedError());
  }

  /**
   * Sends a message and reads the response. If the receiver does not have the key, sends it again in the key of the
   * response.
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
        { member: formatAddress(to) },
      );
      wrapPolicy.useOtherKey(to, reply.key);
      reply = await this.#exchangeOnce(to, message, reply.key, signal);
    }
    if (reply.message.kind === "err")
      throw new RollcallError("net/dial", `remote error: ${reply.message.body.Error}`);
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
      return readMessage(stream, this.#options.wrapPolicy.forIncoming(), signal);
    });
  }

  /** Sends a message, and resolves when the system has accepted it. @throws as `exchange` */
  async send(
    to: IpAddress,
    message: StreamMessage,
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<void> {
    await this.#withConnection(to, options, (stream, signal) =>
      endWith(stream, this.#wrap(message, this.#options.wrapPolicy.keyFor(to)), signal),
    );
  }

  async accept(stream: Duplex, from: IpAddress): Promise<void> {
    const { logger, meter, timeoutMs } = this.#options;
    meter.count("memberlist.tcp.accept");
    if (this.#isClosed) {
      stream.destroy();
      return;
    }
    if (this.#incoming.size >= INCOMING_MAX) this.#makeRoom(() => 1);
    this.#incoming.set(stream, { host: from.host, bufferedBytes: 0 });
    using deadline = this.#deadline(timeoutMs);
    try {
      await this.#handle(stream, deadline.signal);
    } catch (error) {
      if (!(error instanceof RollcallError) && !isStreamError(error)) throw error;
      logger.debug(`memberlist: a stream failed: ${messageOf(error)}`, {
        from: formatAddress(from),
      });
    } finally {
      this.#remove(stream);
    }
  }

  #remove(stream: Duplex): void {
    this.#setBuffered(stream, 0);
    this.#incoming.delete(stream);
    stream.destroy();
  }

  #setBuffered(stream: Duplex, bytes: number): void {
    const incoming = this.#incoming.get(stream);
    if (incoming === undefined) return;
    this.#bufferedBytes += bytes - incoming.bufferedBytes;
    incoming.bufferedBytes = bytes;
    if (this.#bufferedBytes > INCOMING_BYTES_MAX) {
      this.#makeRoom(({ bufferedBytes }) => bufferedBytes);
    }
  }

  /**
   * Closes a connection of the host that uses the most, so that one host cannot lock out the others: the connection that uses the
   * most, or the oldest of several.
   */
  #makeRoom(usageOf: (incoming: Incoming) => number): void {
    const byHost = new Map<string, number>();
    for (const incoming of this.#incoming.values()) {
      byHost.set(incoming.host, (byHost.get(incoming.host) ?? 0) + usageOf(incoming));
    }
    const [[worst] = []] = [...byHost].toSorted(([, a], [, b]) => b - a);
    const [[stream] = []] = [...this.#incoming]
      .filter(([, { host }]) => host === worst)
      .toSorted(([, a], [, b]) => usageOf(b) - usageOf(a));
    if (stream !== undefined) this.#remove(stream);
  }

  async #handle(stream: Duplex, signal: AbortSignal): Promise<void> {
    const { wrapPolicy, onMessage } = this.#options;
    let request: Received;
    try {
      request = await readMessage(stream, wrapPolicy.forIncoming(), signal, (bytes) =>
        this.#setBuffered(stream, bytes),
      );
    } catch (error) {
      if (error instanceof RollcallError && error.code === "wire/malformed") {
        // Tells a node with another key, or without one, why it cannot join.
        const reply = { kind: "err", body: { Error: error.message } } as const;
        await endWith(stream, this.#wrap(reply, wrapPolicy.primary), signal);
      }
      throw error;
    }
    this.#setBuffered(stream, 0);
    const response = onMessage(request.message);
    if (response?.reply !== undefined) {
      // The sender has the key of its request, but maybe not our primary one.
      const key = wrapPolicy.primary && (request.key ?? wrapPolicy.primary);
      await endWith(stream, this.#wrap(response.reply, key), signal);
    }
    await response?.afterReply?.();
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

  #deadline(afterMs: number, other?: AbortSignal): DeadlineSignal {
    const deadline = deadlineSignal(this.#options.clock, afterMs, other);
    const deadlines = this.#deadlines;
    deadlines.add(deadline);
    return {
      ...deadline,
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

export interface Received {
  readonly message: StreamMessage;
  /** The key that decrypted it; undefined if it was not encrypted. */
  readonly key: GossipKey | undefined;
}

/**
 * Reads one message and leaves the stream open.
 *
 * @param onBuffered receives the size of the buffer while the message is incomplete
 * @throws {RollcallError} `wire/malformed` for invalid bytes; `net/dial` if the stream ends early; the signal's
 * reason
 */
export function readMessage(
  stream: Duplex,
  options: UnwrapOptions,
  signal: AbortSignal,
  onBuffered: (bytes: number) => void = () => {},
): Promise<Received> {
  const decoder = new StreamDecoder(options);
  return new Promise((resolve, reject) => {
    const done = (): void => {
      stream.off("data", onData);
      stream.off("end", onEnd);
      stream.off("close", onEnd);
      signal.removeEventListener("abort", onAbort);
      stream.pause();
    };
    const onData = (chunk: Uint8Array): void => {
      try {
        const message = decoder.read(chunk);
        if (message === undefined) {
          onBuffered(decoder.bufferedBytes);
          return;
        }
        done();
        resolve({ message, key: decoder.key });
      } catch (error) {
        done();
        reject(error);
      }
    };
    const onEnd = (): void => {
      done();
      reject(new RollcallError("net/dial", "EOF"));
    };
    const onAbort = (): void => {
      done();
      reject(signal.reason);
    };
    if (signal.aborted) {
      reject(signal.reason);
      return;
    }
    stream.on("data", onData);
    stream.on("end", onEnd);
    stream.on("close", onEnd);
    signal.addEventListener("abort", onAbort);
  });
}

interface DeadlineSignal extends Disposable {
  readonly signal: AbortSignal;
  abort(reason: unknown): void;
}

/** Returns a signal that aborts after a time, with `other`, or by `abort`. Dispose it when the work is done. */
export function deadlineSignal(clock: Clock, afterMs: number, other?: AbortSignal): DeadlineSignal {
  const controller = new AbortController();
  const timer = clock.after(afterMs, () => {
    controller.abort(new RollcallError("net/dial", "i/o timeout"));
  });
  const onOtherAborted = (): void => controller.abort(other?.reason);
  if (other?.aborted) onOtherAborted();
  other?.addEventListener("abort", onOtherAborted);
  return {
    signal: controller.signal,
    abort: (reason) => controller.abort(reason),
    [Symbol.dispose]: () => {
      timer[Symbol.dispose]();
      other?.removeEventListener("abort", onOtherAborted);
    },
  };
}
