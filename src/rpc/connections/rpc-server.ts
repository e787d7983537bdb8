/** Accepts RPC connections, and counts their memory. The calls are handled by `RpcHandlers`. */
import type { Duplex } from "node:stream";
import { messageOf } from "../../errors/index.ts";
import { LimitLog, CONNECTION_BYTES, StreamMemory, type MemoryBudget } from "../../limits/index.ts";
import {
  noMeter,
  readFairly,
  waitAtMost,
  type Clock,
  type Logger,
  type Meter,
  type Scheduler,
} from "../../platform/index.ts";
import { ConnectionStream, type ByteStream } from "../byte-stream.ts";
import type { RpcHandlers } from "../methods/table.ts";
import { ReplyQueue } from "./reply-queue.ts";
import { ServerStream, STREAM_BYTES, type ServerStreamOptions } from "./server-stream.ts";
import { YamuxSession } from "../yamux/yamux-session.ts";

/** Time that calls in progress get before the server stops. */
const DRAIN_MS = 1000;

export interface RpcServerOptions extends Pick<ServerStreamOptions, "deltas"> {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly meter?: Meter;
  readonly handlers: RpcHandlers;
  readonly memory: MemoryBudget;
}
/**
 * The kind of an RPC connection. "plain": it is one stream. "multiplexed": it is a yamux session.
 * "new-client": it is one stream, for the methods that a client agent without a certificate may
 * call.
 */
export type StreamKind = "plain" | "multiplexed" | "new-client";

export class RpcServer implements Disposable {
  readonly #options: RpcServerOptions;
  readonly #limitLog: LimitLog;
  /** The open connections, each with its yamux session if it is multiplexed. */
  readonly #connections = new Map<Duplex, YamuxSession | undefined>();
  #drained: (() => void) | undefined;
  #isClosed = false;

  constructor(options: RpcServerOptions) {
    this.#options = options;
    this.#limitLog = new LimitLog({ meter: noMeter, ...options });
  }

  /**
   * Serves the RPC calls on a connection until it closes.
   *
   * @param connection without its first byte, which defines the kind
   * @param from the IP address of the client
   * @param onRequest called for each complete request
   * @param canBeServer see `ServerStreamOptions`
   */
  serve(
    connection: Duplex,
    kind: StreamKind,
    from = "",
    onRequest: () => void = () => {},
    canBeServer = false,
  ): void {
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

    const memory = new StreamMemory(this.#options.memory, connection, from);
    if (!memory.add(CONNECTION_BYTES + (kind === "multiplexed" ? 0 : STREAM_BYTES))) return;
    const replies = new ReplyQueue(clock, this.#options.memory);
    readFairly(connection, this.#options.scheduler, from);
    const shared = { from, canBeServer, memory, replies, onRequest };

    if (kind !== "multiplexed") {
      const stream = new ConnectionStream(connection, {
        data: (bytes) => rpcStream.data(bytes),
        ended: () => rpcStream.ended(),
        drained: () => rpcStream.drained(),
        closed: () => rpcStream.closed(),
      });
      const scope = kind === "plain" ? "all" : kind;
      const rpcStream = this.#newStream(stream, { ...shared, scope });
      return;
    }

    const session = new YamuxSession(connection, {
      clock,
      role: "acceptor",
      accept: (stream) =>
        memory.requests.grow(STREAM_BYTES)
          ? this.#newStream(stream, { ...shared, scope: "all" })
          : void memory.requests.exceeded(),
      onClosed: (error) => {
        if (error !== undefined) logger.debug("RPC connection closed", { error: messageOf(error) });
      },
    });
    this.#connections.set(connection, session);
  }

  /**
   * Asks all clients to use other servers. Waits until they have closed their connections, for a
   * limited time.
   */
  async drain(): Promise<void> {
    for (const session of this.#connections.values()) session?.goAway();
    if (this.#connections.size === 0) return;
    const drained = new Promise<void>((resolve) => (this.#drained = resolve));
    await waitAtMost(this.#options.clock, DRAIN_MS, drained);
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
    ofConnection: Pick<
      ServerStreamOptions,
      "from" | "canBeServer" | "memory" | "replies" | "onRequest" | "scope"
    >,
  ): ServerStream {
    const { logger, handlers, deltas } = this.#options;
    return new ServerStream(stream, {
      deltas,
      logger,
      limitLog: this.#limitLog,
      handlers,
      scheduler: this.#options.scheduler,
      budget: this.#options.memory,
      ...ofConnection,
    });
  }
}
