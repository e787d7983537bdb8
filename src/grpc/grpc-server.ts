/**
 * A gRPC server on connections of the platform ("gRPC over HTTP2" in the documentation of gRPC). It
 * knows no service. It limits the time and the memory that callers use before their permissions are
 * known.
 */
import type { Duplex } from "node:stream";
import { CONNECTION_BYTES, StreamMemory, type MemoryBudget } from "../limits/index.ts";
import { afterRunningFor, readFairly, type Clock, type Scheduler } from "../platform/index.ts";
import { Http2Connection } from "./http2-connection.ts";
import { ServerCall, type Call, type CallHandler, type CallOwner } from "./server-call.ts";

/** Time until the caller of a connection must be accepted. */
const ACCEPT_WITHIN_MS = 10_000;
/** The most memory of a connection without calls, with the buffers of TLS and HPACK. */
const UNACCEPTED_BYTES = 128 * 1024;

export interface GrpcServerOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly memory: MemoryBudget;
  readonly start: (call: Call) => CallHandler;
  readonly messageMaxBytes: number;
  /** The maximum number of concurrent calls on one connection. Clients wait with further calls. */
  readonly callsMax: number;
  /**
   * Whether a connection is closed unless a caller is accepted soon. Otherwise its port limits the
   * connections.
   */
  readonly closesUnaccepted?: boolean;
}

export class GrpcServer implements Disposable {
  readonly #options: GrpcServerOptions;
  readonly #connections = new Map<Duplex, Http2Connection>();
  #isClosed = false;

  constructor(options: GrpcServerOptions) {
    this.#options = options;
  }

  /**
   * Takes ownership of an accepted connection.
   *
   * @param from the IP address of the client
   */
  accept(socket: Duplex, from = ""): void {
    socket.on("error", () => {});
    if (this.#isClosed || socket.destroyed) return void socket.destroy();

    const { clock, scheduler, memory, callsMax } = this.#options;
    // With `closesUnaccepted`, `#awaitCaller` charges the connection to the memory budget. Without
    // it, the connection is charged here.
    const isCounted = this.#options.closesUnaccepted === true;
    if (!isCounted && !new StreamMemory(memory, socket, from).add(CONNECTION_BYTES)) return;
    const unsent = memory.open("replies", from, () => void socket.destroy());

    let pending = this.#awaitCaller(socket, from);
    socket.once("close", () => {
      this.#connections.delete(socket);
      pending?.[Symbol.dispose]();
      unsent[Symbol.dispose]();
    });

    let acceptedCount = 0;
    const owner: CallOwner = {
      ...this.#options,
      from,
      // The deadline restarts when the last accepted call ends, for example because its token was
      // deleted.
      countAccepted: (more) => {
        acceptedCount += more;
        pending?.[Symbol.dispose]();
        pending = acceptedCount > 0 ? undefined : this.#awaitCaller(socket, from);
      },
    };

    readFairly(socket, scheduler, from);
    const connection = new Http2Connection(socket, {
      clock,
      streamsMax: callsMax,
      accept: (stream, headers) => new ServerCall(owner, stream, headers).start(),
      countUnsent: (moreBytes) => {
        if (socket.destroyed) return;
        if (moreBytes < 0) unsent.shrink(-moreBytes);
        else if (!unsent.grow(moreBytes)) socket.destroy(unsent.exceeded());
      },
    });
    this.#connections.set(socket, connection);
  }

  /** Asks a client to reconnect for further calls. Those in progress continue. */
  sendGoAway(socket: Duplex): void {
    this.#connections.get(socket)?.goAway();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const socket of this.#connections.keys()) socket.destroy();
  }

  /**
   * Closes the connection after `ACCEPT_WITHIN_MS`, or earlier if memory is short, unless the
   * result is disposed before.
   */
  #awaitCaller(socket: Duplex, from: string): Disposable | undefined {
    const { clock, memory, closesUnaccepted = false } = this.#options;
    if (!closesUnaccepted || socket.destroyed) return undefined;
    const close = (): void => void socket.destroy();
    const account = memory.open("requests", from, close);
    if (!account.grow(UNACCEPTED_BYTES)) socket.destroy(account.exceeded());
    const deadline = afterRunningFor(clock, ACCEPT_WITHIN_MS, close);
    return {
      [Symbol.dispose]: () => {
        account[Symbol.dispose]();
        deadline[Symbol.dispose]();
      },
    };
  }
}
