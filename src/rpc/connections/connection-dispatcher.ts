/**
 * Accepts connections to the RPC port, and dispatches them by their first byte. Clients that do not
 * send it in time are disconnected. The connections of a client are limited. At the limit, its
 * oldest connection without any request makes room for a new one, so that idle connections cannot
 * lock out the other agents behind the same address. The limit of open files bounds all
 * connections, and each handler counts its connection in the memory budget.
 */
import type { Duplex } from "node:stream";
import { afterRunningFor, type Clock, type IpAddress, type Logger } from "../../platform/index.ts";
import type { RpcTls } from "./rpc-tls.ts";
import type { StreamKind } from "./rpc-server.ts";

/**
 * The first byte of a connection, which selects its protocol. ONLY APPEND: these values are part of
 * the wire format.
 */
export const CONNECTION_TYPE = {
  plain: 0,
  raft: 1,
  tls: 3,
  multiplexed: 4,
  snapshot: 5,
  newClient: 7,
  grpc: 8,
} as const;

/**
 * The first byte of a connection that starts with TLS itself. The protocol that the client
 * negotiates (ALPN) then selects the handler.
 */
const TLS_HANDSHAKE_BYTE = 0x16;
const TYPE_OF_PROTOCOL: ReadonlyMap<string, number> = new Map([
  ["consul/rpc-single", CONNECTION_TYPE.plain],
  ["consul/raft", CONNECTION_TYPE.raft],
  ["consul/rpc-multi", CONNECTION_TYPE.multiplexed],
  ["consul/rpc-snapshot", CONNECTION_TYPE.snapshot],
  ["consul/rpc-grpc", CONNECTION_TYPE.grpc],
]);

/** The ALPN protocols that carry the gossip of the WAN pool through mesh gateways. */
export const GOSSIP_PROTOCOLS = {
  packets: "consul/wan-gossip/packet",
  stream: "consul/wan-gossip/stream",
} as const;

const negotiated = new WeakSet<Duplex>();

/**
 * Opens a connection whose type is negotiated in its TLS handshake.
 *
 * @param type of `CONNECTION_TYPE`
 */
export async function negotiateType(
  type: number,
  connect: (protocol: string) => Promise<Duplex>,
): Promise<Duplex> {
  const [protocol = ""] = [...TYPE_OF_PROTOCOL].find(([, other]) => other === type) ?? [];
  const stream = await connect(protocol);
  negotiated.add(stream);
  return stream;
}

/** Returns the bytes with which a client begins a connection of this type. */
export const prefaceOf = (stream: Duplex, type: number): Uint8Array =>
  negotiated.has(stream) ? new Uint8Array(0) : Uint8Array.of(type);

/** The header of a gRPC call that has the secret of its token. */
export const TOKEN_METADATA = "x-consul-token";

/** Time that clients get for calls in progress when their connections are replaced. */
const REPLACED_AFTER_MS = 30_000;
/**
 * The number of connections that are replaced at a time. All their handshakes at once would delay
 * the heartbeats of a leader.
 */
const REPLACED_TOGETHER = 10;
const REPLACE_EVERY_MS = 100;

export interface ConnectionDispatcherOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly handshakeTimeoutMs: number;
  /** The largest number of connections from one IP address. 0 means no limit. */
  readonly connectionsPerClientMax: number;
  /**
   * Handles a connection that carries RPC calls. Like the other handlers, it owns the connection,
   * whose first byte has been read.
   *
   * @param onRequest must be called for the first complete request, at least
   * @param from the IP address of the client
   * @param canBeServer false if the client's certificate shows that it is not a server of this
   *   datacenter
   */
  readonly rpc: (
    stream: Duplex,
    kind: StreamKind,
    from: string,
    onRequest: () => void,
    canBeServer: boolean,
  ) => void;
  /**
   * Handles a connection that carries Raft messages.
   *
   * @param from the IP address of the client
   */
  readonly raft: (stream: Duplex, from: string, onRequest: () => void) => void;
  readonly snapshot: (stream: Duplex, from: string) => void;
  readonly grpc: (stream: Duplex, from: string, onRequest: () => void) => void;
  /** Takes connections with one of `GOSSIP_PROTOCOLS`. Without it, they are not offered. */
  readonly gossip?: ((protocol: string, stream: Duplex, from: IpAddress) => void) | undefined;
  /** Asks the client of an `rpc` or `grpc` connection to reconnect for further calls. */
  readonly sendGoAway: (stream: Duplex) => void;
  readonly tls: Pick<RpcTls, "logPlaintext" | "isRequired" | "accept" | "acceptNewClient">;
}

interface Accepted {
  readonly connection: Connection;
  /** The decrypted stream, if the connection uses TLS. */
  readonly stream: Duplex;
  readonly peer: IpAddress;
  readonly onRequest: () => void;
  readonly isSecured: boolean;
  readonly isServer: boolean;
}

interface Connection {
  /** The stream that its handler has. */
  stream: Duplex;
  /** The timer that closes the connection once the time for the calls in progress has passed. */
  closing?: Disposable;
}

interface Client {
  connectionCount: number;
  /** Connections without a complete request, oldest first. */
  readonly unused: Set<Duplex>;
}

export class ConnectionDispatcher implements Disposable {
  readonly #options: ConnectionDispatcherOptions;
  /** The open connections, by the stream that the listener has accepted. */
  readonly #connections = new Map<Duplex, Connection>();
  #replacing: Disposable | undefined;
  /** The clients that have connections, by IP address. */
  readonly #clients = new Map<string, Client>();

  constructor(options: ConnectionDispatcherOptions) {
    this.#options = options;
  }

  /** Takes a new connection from the listener. */
  accept(stream: Duplex, peer: IpAddress): void {
    const { logger, connectionsPerClientMax } = this.#options;
    const client = this.#clients.get(peer.host) ?? { connectionCount: 0, unused: new Set() };
    const isAtLimit =
      connectionsPerClientMax > 0 && client.connectionCount >= connectionsPerClientMax;
    const [replaced] = isAtLimit ? client.unused : [];
    if (isAtLimit && replaced === undefined) {
      logger.warn("connection refused: too many connections", { from: peer.host });
      stream.destroy();
      return;
    }
    this.#clients.set(peer.host, client);
    const connection: Connection = { stream };
    this.#connections.set(stream, connection);
    client.connectionCount += 1;
    client.unused.add(stream);
    stream.once("close", () => this.#remove(stream, peer.host, client));
    if (replaced !== undefined) {
      logger.warn("idle connection closed: too many connections", { from: peer.host });
      this.#remove(replaced, peer.host, client);
      replaced.destroy();
    }
    const onRequest = (): void => void client.unused.delete(stream);
    this.#readType({ connection, stream, peer, onRequest, isSecured: false, isServer: true });
  }

  /**
   * Closes all current connections, because the rules for new ones have changed. Clients are asked
   * to reconnect first, and get some time for their calls in progress.
   */
  replaceConnections(): void {
    const { clock, sendGoAway } = this.#options;
    const outdated = [...this.#connections];
    const replaceNext = (): void => {
      for (const [stream, connection] of outdated.splice(0, REPLACED_TOGETHER)) {
        if (stream.destroyed) continue;
        sendGoAway(connection.stream);
        connection.closing ??= clock.after(REPLACED_AFTER_MS, () => void stream.destroy());
      }
      if (outdated.length > 0) this.#replacing = clock.after(REPLACE_EVERY_MS, replaceNext);
    };
    this.#replacing?.[Symbol.dispose]();
    replaceNext();
  }

  [Symbol.dispose](): void {
    this.#replacing?.[Symbol.dispose]();
    for (const stream of this.#connections.keys()) stream.destroy();
  }

  #remove(stream: Duplex, host: string, client: Client): void {
    this.#connections.get(stream)?.closing?.[Symbol.dispose]();
    if (!this.#connections.delete(stream)) return;
    client.unused.delete(stream);
    client.connectionCount -= 1;
    if (client.connectionCount === 0) this.#clients.delete(host);
  }

  #readType(accepted: Accepted): void {
    const { stream, peer } = accepted;
    const { clock, logger, handshakeTimeoutMs } = this.#options;
    const stop = (): void => {
      timer[Symbol.dispose]();
      stream.off("readable", read);
      stream.off("close", stop);
    };
    const read = (): void => {
      const first = stream.read(1) as Uint8Array | null;
      if (first === null) return;
      stop();
      this.#dispatch(first[0] ?? 0, accepted);
    };
    const timer = afterRunningFor(clock, handshakeTimeoutMs, () => {
      logger.warn("connection closed: no data received before the handshake timeout", {
        from: peer.host,
      });
      stream.destroy();
    });
    stream.on("readable", read);
    stream.on("close", stop);
  }

  #dispatch(first: number, accepted: Accepted): void {
    const { stream, peer, onRequest, isSecured } = accepted;
    const { rpc, raft, snapshot, grpc, logger, tls } = this.#options;

    if (first === CONNECTION_TYPE.tls && !isSecured) {
      void this.#secure(accepted);
      return;
    }
    if (first === TLS_HANDSHAKE_BYTE && !isSecured) {
      stream.unshift(Uint8Array.of(first));
      const ofGossip = this.#options.gossip === undefined ? [] : Object.values(GOSSIP_PROTOCOLS);
      void this.#secure(accepted, [...TYPE_OF_PROTOCOL.keys(), ...ofGossip]);
      return;
    }
    if (first === CONNECTION_TYPE.newClient && !isSecured) {
      void tls.acceptNewClient(stream, peer).then((secured) => {
        if (secured !== undefined) rpc(secured, "new-client", peer.host, onRequest, false);
      });
      return;
    }
    if (tls.isRequired && !isSecured) {
      tls.logPlaintext(peer);
      stream.destroy();
      return;
    }

    switch (first) {
      case CONNECTION_TYPE.plain:
        return rpc(stream, "plain", peer.host, onRequest, accepted.isServer);
      case CONNECTION_TYPE.multiplexed:
        return rpc(stream, "multiplexed", peer.host, onRequest, accepted.isServer);
      case CONNECTION_TYPE.raft:
        if (accepted.isServer) return raft(stream, peer.host, onRequest);
        logger.warn("Raft connection refused: the certificate is not a server certificate", {
          from: peer.host,
        });
        break;
      case CONNECTION_TYPE.snapshot:
        return snapshot(stream, peer.host);
      case CONNECTION_TYPE.grpc:
        return grpc(stream, peer.host, onRequest);
      default:
        logger.error("unrecognized RPC byte", { byte: first, from: peer.host });
    }
    stream.destroy();
  }

  /**
   * Performs the TLS handshake. Without `protocols`, the client then selects the protocol with
   * another first byte inside TLS.
   */
  async #secure(accepted: Accepted, protocols?: readonly string[]): Promise<void> {
    const secured = await this.#options.tls.accept(accepted.stream, accepted.peer, protocols);
    if (secured === undefined) return;
    accepted.connection.stream = secured.stream;
    const inner = { ...accepted, ...secured, isSecured: true };
    if (protocols === undefined) this.#readType(inner);
    else if (Object.values<string>(GOSSIP_PROTOCOLS).includes(secured.protocol)) {
      accepted.onRequest();
      this.#options.gossip?.(secured.protocol, secured.stream, accepted.peer);
    } else this.#dispatch(TYPE_OF_PROTOCOL.get(secured.protocol) ?? TLS_HANDSHAKE_BYTE, inner);
  }
}
