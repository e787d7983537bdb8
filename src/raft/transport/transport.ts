/**
 * hashicorp/raft's network transport. Heartbeats, entries and votes have separate connections to
 * each peer, so that a large AppendEntries does not delay heartbeats. Each snapshot has a
 * connection of its own.
 */
import type { Duplex } from "node:stream";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { RepeatLimit, type Clock, type Logger, type Scheduler } from "../../platform/index.ts";
import type { Handler, Peer, Transport } from "../api.ts";
import type { ServerId } from "../core/configuration.ts";
import {
  isHeartbeat,
  senderOf,
  type InstallSnapshotRequest,
  type InstallSnapshotResponse,
  type Request,
  type Response,
} from "../core/messages.ts";
import { PipelinedConnection } from "./pipelined-connection.ts";
import { RequestEncoder } from "./request-encoder.ts";
import {
  serveConnection,
  SNAPSHOT_PART_BYTES,
  SNAPSHOT_PART_TIMEOUT_MS,
} from "./serve-connection.ts";
import { fromWireResponse } from "./wire-messages.ts";

/** hashicorp/raft's timeout for a command. */
const COMMAND_TIMEOUT_MS = 10_000;
/**
 * The timeout of a vote request, as a multiple of `shortTimeoutMs`. The voter writes to its disk
 * before it responds.
 */
const VOTE_TIMEOUTS = 5;

export interface TransportOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly self: Peer;
  /** Connects to the RPC port of a server, without sending anything. */
  readonly dial: (to: Peer, signal: AbortSignal) => Promise<Duplex>;
  /** Whether to accept requests of a server. By default, those of all servers are accepted. */
  readonly isKnown?: (id: ServerId) => boolean;
  /** Called with the host of each request that `isKnown` has refused. */
  readonly onUnknown?: (host: string) => void;
  /** Whether a server has this IP address. By default, all requests are trusted. */
  readonly hasAddress?: (id: ServerId, host: string) => boolean;
  /**
   * Whether a server that `hasAddress` does not accept belongs to this cluster all the same, and
   * has this IP address. Such a server can prove that a restore has failed. By default, none does.
   */
  readonly isInCluster?: (id: ServerId, host: string) => boolean;
  /** Timeout of pre-votes and heartbeats. */
  readonly shortTimeoutMs: number;
}

/** A connection from another host, which may be no server. */
export interface IncomingConnection {
  /** The IP address of the host. */
  readonly from: string;
  /** Called for each request of a known server. */
  readonly onRequest?: () => void;
  /** Called with each change of the memory that incomplete messages use. */
  readonly onBuffered?: (moreBytes: number) => void;
}

/** The largest number of identified hosts that are remembered. No cluster has that many servers. */
const IDENTIFIED_HOSTS_MAX = 1024;

type Channel = "heartbeats" | "entries" | "votes";

export class StreamTransport implements Transport, Disposable {
  readonly #options: TransportOptions;
  readonly #connections = new Map<string, PipelinedConnection>();
  readonly #incoming = new Set<Duplex>();
  /** Hosts that have sent a request of a known server. */
  readonly #identifiedHosts = new Set<string>();
  #handler: Handler | undefined;
  readonly #encoder: RequestEncoder;
  readonly #refusals: RepeatLimit;
  #isClosed = false;

  constructor(options: TransportOptions) {
    this.#options = options;
    this.#encoder = new RequestEncoder(options.self);
    this.#refusals = new RepeatLimit(options.clock);
  }

  async send(to: Peer, request: Request): Promise<Response> {
    const channel = channelOf(request);
    const shortMs =
      this.#options.shortTimeoutMs * (request.kind === "requestVote" ? VOTE_TIMEOUTS : 1);
    const timeoutMs = channel === "entries" ? COMMAND_TIMEOUT_MS : shortMs;
    const encoded = this.#encoder.encode(request);
    return fromWireResponse(await this.#connection(to, channel).send(encoded, timeoutMs), to);
  }

  async sendSnapshot(
    to: Peer,
    request: InstallSnapshotRequest,
    body: AsyncIterable<Uint8Array>,
  ): Promise<InstallSnapshotResponse> {
    this.#requireOpen();
    const { clock, dial } = this.#options;
    const parts = Math.max(1, Math.ceil(request.sizeBytes / SNAPSHOT_PART_BYTES));
    using connection = new PipelinedConnection({ clock, dial: (signal) => dial(to, signal) });
    const encoded = this.#encoder.encode(request);
    const response = await connection.sendWith(encoded, body, parts * SNAPSHOT_PART_TIMEOUT_MS);
    return fromWireResponse(response, to) as InstallSnapshotResponse;
  }

  /**
   * Replaces the connections to all peers, because the rules for new ones have changed. Snapshots
   * continue.
   */
  replaceConnections(): void {
    for (const connection of this.#connections.values()) connection.replace();
  }

  serve(handler: Handler): Disposable {
    this.#handler = handler;
    return {
      [Symbol.dispose]: () => {
        if (this.#handler === handler) this.#handler = undefined;
      },
    };
  }

  /** Serves a connection that selected Raft with its first byte, which is already read. */
  accept(stream: Duplex, { from, onRequest, onBuffered }: IncomingConnection = { from: "" }): void {
    if (this.#isClosed) {
      stream.destroy();
      return;
    }

    const {
      clock,
      scheduler,
      logger,
      isKnown = () => true,
      hasAddress = () => true,
      isInCluster = () => false,
    } = this.#options;
    /**
     * The sender whose address was compared; usually all requests of a connection have the same.
     */
    let verified: ServerId | undefined;
    this.#incoming.add(stream);

    const onError = (error: unknown): void => {
      const isMalformed = error instanceof RollcallError && error.code === "wire/malformed";
      const reason = messageOf(error);
      if (!isMalformed) return logger.debug("raft connection closed", { error: reason });
      const omitted = this.#refusals.admit();
      if (omitted) logger.warn("refused a raft message", { from, reason, ...omitted });
    };

    const handle: Handler = (request, body) => {
      if (this.#handler === undefined) {
        return Promise.reject(new RollcallError("net/dial", "raft is not running"));
      }
      const sender = senderOf(request);
      if (!isKnown(sender)) {
        this.#options.onUnknown?.(from);
        const text = `${sender} is neither in the Raft configuration nor a server in the gossip pool`;
        return Promise.reject(new RollcallError("wire/malformed", text));
      }

      onRequest?.();
      this.#identify(from);
      if (sender === verified) return this.#handler(request, body);
      if (!hasAddress(sender, from)) {
        const isFromCluster = isInCluster(sender, from);
        return this.#handler({ ...request, isForeign: true, isFromCluster }, body);
      }
      verified = sender;
      return this.#handler(request, body);
    };

    serveConnection(stream, {
      clock,
      id: this.#options.self.id,
      handle,
      isIdentified: () => this.#identifiedHosts.has(from),
      // Until the host is verified as a server, its requests wait for the scheduler. Otherwise many
      // small requests from any host could block the event loop.
      waitForStart: () =>
        verified !== undefined || scheduler.mayStart("normal")
          ? undefined
          : new Promise((run) => scheduler.add({ kind: "raft", client: from, run })),
      ...(onBuffered && { onBuffered }),
      onError,
    })
      .catch(onError)
      .finally(() => {
        this.#incoming.delete(stream);
        stream.destroy();
      });
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const stream of this.#incoming) stream.destroy();
    for (const connection of this.#connections.values()) connection[Symbol.dispose]();
  }

  #identify(host: string): void {
    if (this.#identifiedHosts.has(host)) return;
    if (this.#identifiedHosts.size >= IDENTIFIED_HOSTS_MAX) this.#identifiedHosts.clear();
    this.#identifiedHosts.add(host);
  }

  #connection(to: Peer, kind: Channel): PipelinedConnection {
    this.#requireOpen();
    const { clock, dial } = this.#options;
    // A server with a new address gets a new connection.
    const name = `${kind} ${to.id} ${to.address}`;
    let connection = this.#connections.get(name);
    if (connection === undefined) {
      connection = new PipelinedConnection({ clock, dial: (signal) => dial(to, signal) });
      this.#connections.set(name, connection);
    }
    return connection;
  }

  #requireOpen(): void {
    if (this.#isClosed) throw new RollcallError("net/dial", "the transport is closed");
  }
}

function channelOf(request: Request): Channel {
  if (request.kind !== "appendEntries") return "votes";
  return isHeartbeat(request) ? "heartbeats" : "entries";
}
