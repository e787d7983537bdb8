/**
 * A gRPC server on connections of the platform ("gRPC over HTTP2" in the documentation of gRPC). It knows no service. It limits the
 * time and the memory that callers use before their permissions are known.
 */
import type { Duplex } from "node:stream";
import { FairReading, largestOf, type Clock } from "../platform/index.ts";
import { Http2Connection } from "./http2-connection.ts";
import {
  ServerCall,
  type Call,
  type CallHandler,
  type CallOwner,
  type SharedLimits,
} from "./server-call.ts";

/** Limit of all incomplete messages, on all connections together. Beyond it, the call with the largest one ends. Calls that are not accepted end first. */
const INCOMPLETE_MAX_BYTES = 64 * 1024 * 1024;
/** Limit of the unread messages of all connections without shared limits. Beyond it, the one with the most is closed. */
const UNSENT_TOTAL_MAX_BYTES = 256 * 1024 * 1024;
/** Time until the caller of a connection must be accepted. */
const ACCEPT_WITHIN_MS = 10_000;
/** Connections whose callers are not accepted yet. The server closes the oldest one for a new one. */
const PENDING_MAX = 1024;

export interface GrpcServerOptions {
  readonly clock: Clock;
  readonly start: (call: Call) => CallHandler;
  readonly messageMaxBytes: number;
  /** Concurrent calls of one connection. Clients wait with further ones. */
  readonly callsMax: number;
}

export class GrpcServer implements Disposable {
  readonly #options: GrpcServerOptions;
  readonly #reading: FairReading;
  readonly #connections = new Map<Duplex, Http2Connection>();
  /** The deadlines of connections whose callers are not accepted yet, the oldest one first. */
  readonly #pending = new Map<Duplex, Disposable>();
  readonly #incomplete = new Sizes<ServerCall>();
  readonly #unsent = new Sizes<Duplex>();
  #isClosed = false;

  constructor(options: GrpcServerOptions) {
    this.#options = options;
    this.#reading = new FairReading(options.clock);
  }

  /**
   * Takes ownership of an accepted connection.
   * @param shared without them, the connection is closed unless a caller is accepted soon
   */
  accept(socket: Duplex, from = "", shared?: SharedLimits): void {
    socket.on("error", () => {});
    if (this.#isClosed || socket.destroyed) return void socket.destroy();
    const { clock, callsMax } = this.#options;
    socket.once("close", () => {
      this.#connections.delete(socket);
      this.#removePending(socket);
      this.#unsent.delete(socket);
    });
    if (shared === undefined) this.#addPending(socket);
    const limits = shared ?? this.#ownLimits(socket);
    let acceptedCount = 0;
    const owner: CallOwner = {
      ...this.#options,
      from,
      limits,
      countIncomplete: this.#countIncomplete,
      // The deadline restarts when the last accepted call ends, for example because its token was deleted.
      countAccepted: (more) => {
        acceptedCount += more;
        if (acceptedCount > 0) this.#removePending(socket);
        else if (!socket.destroyed && shared === undefined) this.#addPending(socket);
      },
    };
    this.#reading.add(socket);
    const connection = new Http2Connection(socket, {
      clock,
      streamsMax: callsMax,
      accept: (stream, headers) => new ServerCall(owner, stream, headers).start(),
      countUnsent: (moreBytes) => limits.add(moreBytes),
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

  #addPending(socket: Duplex): void {
    const [oldest] = this.#pending.size >= PENDING_MAX ? this.#pending.keys() : [];
    if (oldest !== undefined) this.#removePending(oldest.destroy());
    const deadline = this.#options.clock.after(ACCEPT_WITHIN_MS, () => void socket.destroy());
    this.#pending.set(socket, deadline);
  }

  #removePending(socket: Duplex): void {
    this.#pending.get(socket)?.[Symbol.dispose]();
    this.#pending.delete(socket);
  }

  #ownLimits(socket: Duplex): SharedLimits {
    const add = (moreBytes: number): void => {
      if (!socket.destroyed) this.#unsent.add(socket, moreBytes);
      if (this.#unsent.total <= UNSENT_TOTAL_MAX_BYTES) return;
      const [largest] = largestOf(this.#unsent.all, (sizeBytes) => sizeBytes);
      this.#unsent.delete(largest.destroy());
    };
    return { hasRoomForStream: true, addStream: () => {}, add };
  }

  readonly #countIncomplete = (call: ServerCall, moreBytes: number): void => {
    this.#incomplete.add(call, moreBytes);
    if (moreBytes <= 0) return;
    while (this.#incomplete.total > INCOMPLETE_MAX_BYTES) {
      const calls = new Map([...this.#incomplete.all].filter(([one]) => !one.isAccepted));
      const [largest] = largestOf(calls.size > 0 ? calls : this.#incomplete.all, (size) => size);
      largest.end("resourceExhausted", "too many incomplete messages");
    }
  };
}

/** Sizes with their sum. */
class Sizes<Owner> {
  /** None is 0. */
  readonly all = new Map<Owner, number>();
  total = 0;

  add(owner: Owner, more: number): void {
    const size = (this.all.get(owner) ?? 0) + more;
    this.total += more;
    if (size === 0) this.all.delete(owner);
    else this.all.set(owner, size);
  }

  delete(owner: Owner): void {
    this.add(owner, -(this.all.get(owner) ?? 0));
  }
}
