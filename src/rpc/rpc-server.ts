/** Accepts RPC connections, and limits their streams and memory. The calls are handled by `RpcHandlers`. */
import type { Duplex } from "node:stream";
import { messageOf } from "../errors/index.ts";
import { LimitLog } from "../limits/index.ts";
import {
  noMeter,
  readFairly,
  type Clock,
  type Logger,
  type Meter,
  type Scheduler,
} from "../platform/index.ts";
import { ConnectionStream, type ByteStream } from "./byte-stream.ts";
import {
  AbandonedCalls,
  MemoryLimiter,
  ReplyQueue,
  UnsentReplies,
  type ConnectionMemory,
} from "./memory-limits.ts";
import type { RpcHandlers } from "./methods/table.ts";
import { ServerStream, type ServerStreamOptions } from "./server-stream.ts";
import { YamuxSession } from "./yamux-session.ts";

/** Four times the largest request. */
const BUFFERED_MAX_BYTES = 256 * 1024 * 1024;
/** An idle stream uses about 700 bytes, and one with a blocking query up to 11 kB. */
const STREAMS_MAX = 110_000;
/** Time that calls in progress get before the server stops. */
const DRAIN_MS = 1000;

export interface RpcServerOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly meter?: Meter;
  readonly handlers: RpcHandlers;
  /** Limit for all connections together. Beyond it, the address that uses the most memory loses a connection. */
  readonly bufferedMaxBytes?: number;
  /** Limit for all connections together. Beyond it, the connections with the most streams cannot open new ones. */
  readonly streamsMax?: number;
}
/**
 * "plain": the connection is one stream. "multiplexed": it is a yamux session. "new-client": it is one stream, for the methods
 * that a client agent without a certificate may call.
 */
export type StreamKind = "plain" | "multiplexed" | "new-client";

export class RpcServer implements Disposable {
  readonly #options: RpcServerOptions;
  readonly #limitLog: LimitLog;
  readonly #limit: MemoryLimiter;
  /** Other clients must not be able to interrupt the replication. */
  readonly #limitOfRaft: MemoryLimiter;
  readonly #abandoned = new AbandonedCalls();
  readonly #unsent: UnsentReplies;
  /** With their sessions, if they are multiplexed. */
  readonly #connections = new Map<Duplex, YamuxSession | undefined>();
  #drained: (() => void) | undefined;
  #isClosed = false;

  constructor(options: RpcServerOptions) {
    this.#options = options;
    this.#limitLog = new LimitLog({ meter: noMeter, ...options });
    const limits = {
      maxBytes: options.bufferedMaxBytes ?? BUFFERED_MAX_BYTES,
      maxStreams: options.streamsMax ?? STREAMS_MAX,
    };
    this.#limit = new MemoryLimiter(limits);
    this.#limitOfRaft = new MemoryLimiter(limits);
    this.#unsent = new UnsentReplies(options.clock);
  }

  /** Incomplete requests and unsent replies of all connections. */
  get bufferedBytes(): number {
    return this.#limit.totalBytes;
  }

  /**
   * Counts the memory of a connection in the limit for all connections, and closes it if it uses the most. Connections that
   * this server does not serve can have it too.
   *
   * @param isRaftOfServer whether it is a Raft connection from the address of a server; these have a limit of their own
   */
  limitMemory(connection: Duplex, from: string, isRaftOfServer = false): ConnectionMemory {
    const { logger } = this.#options;
    const limit = isRaftOfServer ? this.#limitOfRaft : this.#limit;
    const memory = limit.addConnection(() => {
      logger.warn("connection closed: too much unsent or incomplete data", {
        from,
        buffered_bytes: memory.bytes,
        streams: memory.streams,
      });
      connection.destroy();
    }, from);
    connection.once("close", () => limit.remove(memory));
    return memory;
  }

  /**
   * @param connection without its first byte, which defines the kind
   * @param from the IP address of the client
   * @param onRequest called for each complete request
   */
  serve(connection: Duplex, kind: StreamKind, from = "", onRequest: () => void = () => {}): void {
    if (this.#isClosed) {
      connection.destroy();
      return;
    }
    const { clock, logger } = this.#options;
    this.#connections.set(connection, undefined);
    connection.once("close", () => {
      this.#connections.delete(connection);
      if (this.#connections.size === 0) this.#drained?.();
    });
    const memory = this.limitMemory(connection, from);
    const replies = new ReplyQueue(this.#unsent);
    readFairly(connection, this.#options.scheduler, from);
    if (kind !== "multiplexed") {
      const stream = new ConnectionStream(connection, {
        data: (bytes) => rpcStream.data(bytes),
        ended: () => rpcStream.ended(),
        drained: () => rpcStream.drained(),
        closed: () => rpcStream.closed(),
      });
      const scope = kind === "plain" ? "all" : kind;
      const rpcStream = this.#newStream(stream, { from, memory, replies, onRequest, scope });
      return;
    }
    const session = new YamuxSession(connection, {
      clock,
      role: "acceptor",
      accept: (stream) =>
        memory.hasRoomForStream
          ? this.#newStream(stream, { from, memory, replies, onRequest, scope: "all" })
          : undefined,
      onClosed: (error) => {
        if (error !== undefined) logger.debug("RPC connection closed", { error: messageOf(error) });
      },
    });
    this.#connections.set(connection, session);
  }

  /** Asks all clients to use other servers. Waits until they have closed their connections, for a limited time. */
  async drain(): Promise<void> {
    for (const session of this.#connections.values()) session?.goAway();
    if (this.#connections.size === 0) return;
    await new Promise<void>((resolve) => {
      const deadline = this.#options.clock.after(DRAIN_MS, resolve);
      this.#drained = () => {
        deadline[Symbol.dispose]();
        resolve();
      };
    });
  }

  /** Asks a client to reconnect for further calls. Those in progress continue. */
  sendGoAway(connection: Duplex): void {
    this.#connections.get(connection)?.goAway();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const connection of this.#connections.keys()) connection.destroy();
  }

  #newStream(
    stream: ByteStream,
    ofConnection: Pick<ServerStreamOptions, "from" | "memory" | "replies" | "onRequest" | "scope">,
  ): ServerStream {
    const { logger, handlers } = this.#options;
    return new ServerStream(stream, {
      logger,
      limitLog: this.#limitLog,
      handlers,
      scheduler: this.#options.scheduler,
      abandoned: this.#abandoned,
      ...ofConnection,
    });
  }
}
