/**
 * The server's RPC port (8300). The first byte of a connection selects RPC, gRPC, Raft or
 * snapshots.
 */
import type { Duplex } from "node:stream";
import type { RuntimeConfig } from "../../config/index.ts";
import { messageOf } from "../../errors/index.ts";
import type { GrpcServer } from "../../grpc/index.ts";
import { CONNECTION_BYTES, StreamMemory, type MemoryBudget } from "../../limits/index.ts";
import { writeInPieces, type Logger, type Meter, type Platform } from "../../platform/index.ts";
import type { IncomingConnection } from "../../raft/index.ts";
import {
  ConnectionDispatcher,
  DeltaEncoder,
  RpcServer,
  serveSnapshot,
  type RpcHandlers,
  type RpcTls,
  type Snapshots,
} from "../../rpc/index.ts";
import type { GatewayRoutes } from "../routing/server-pool.ts";

/**
 * The memory that is reserved for a snapshot connection: for the request, its token and the
 * buffers.
 */
const SNAPSHOT_CONNECTION_BYTES = 192 * 1024;

interface RpcPortOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly memory: MemoryBudget;
  readonly config: RuntimeConfig;
  readonly tls: RpcTls;
  readonly meter: Meter;
  readonly handlers: RpcHandlers;
  readonly snapshots: Snapshots;
  /** Called at the first gRPC connection. */
  readonly loadGrpc: () => Promise<GrpcServer>;
  readonly acceptRaft: (stream: Duplex, connection: IncomingConnection) => void;
  readonly acceptGossip?: GatewayRoutes["acceptGossip"] | undefined;
  readonly isServerAddress: (host: string) => boolean;
}

export interface RpcPort extends AsyncDisposable {
  /**
   * Starts to accept connections. Call it only once the server can answer: a caller whose
   * connection is refused knows that its write was not sent, and can wait for a leader.
   *
   * @throws {RollcallError} `net/bind`
   */
  listen(): Promise<void>;
  /**
   * Asks all clients to use other servers. Waits until their calls have ended, for a limited time.
   */
  drain(): Promise<void>;
}

/** Creates the RPC port, which serves connections after `listen`. */
export function rpcPort(options: RpcPortOptions): RpcPort {
  const { platform, memory, config, tls, handlers, snapshots, acceptRaft } = options;
  const { clock, scheduler, network } = platform;
  const logger = options.logger.named("rpc");
  const server = new RpcServer({
    memory,
    clock,
    scheduler,
    logger,
    meter: options.meter,
    handlers,
    deltas: new DeltaEncoder(memory, platform.random.fork("deltas").bytes(32)),
  });
  const grpc = new LazyGrpcServer(options.loadGrpc, logger);

  const connections = new ConnectionDispatcher({
    clock,
    logger,
    tls,
    handshakeTimeoutMs: config.limits.rpcHandshakeTimeoutMs,
    connectionsPerClientMax: config.limits.rpcMaxConnsPerClient,
    rpc: (stream, kind, from, ...more) => {
      // Servers have few connections, and forward large replies for many clients on each.
      if (!options.isServerAddress(from)) writeInPieces(stream);
      server.serve(stream, kind, from, ...more);
    },
    raft: (stream, from, onRequest) => {
      // Servers have a memory pool of their own, so that other clients cannot interrupt the
      // replication.
      const pool = options.isServerAddress(from) ? "raft" : "requests";
      const own = new StreamMemory(memory, stream, from, pool);
      if (!own.add(CONNECTION_BYTES)) return;
      acceptRaft(stream, { from, onRequest, onBuffered: (bytes) => own.add(bytes) });
    },
    snapshot: (stream, from) => {
      if (!new StreamMemory(memory, stream, from).add(SNAPSHOT_CONNECTION_BYTES)) return;
      void serveSnapshot(stream, { clock, logger, snapshots });
    },
    grpc: (stream, from, onRequest) => {
      // The server closes the connection if the client does not respond to pings.
      onRequest();
      void grpc.accept(stream, from);
    },
    gossip: options.acceptGossip,
    sendGoAway: (stream) => {
      server.sendGoAway(stream);
      grpc.loaded?.sendGoAway(stream);
    },
  });

  const subscription = tls.onChange("acceptor", () => connections.replaceConnections());
  const local = { host: config.bindAddr, port: config.ports.server };
  let listener: AsyncDisposable | undefined;

  return {
    async listen() {
      listener = await network.listen(local, (stream, peer) => connections.accept(stream, peer));
    },
    drain: () => server.drain(),
    async [Symbol.asyncDispose]() {
      subscription[Symbol.dispose]();
      await listener?.[Symbol.asyncDispose]();
      connections[Symbol.dispose]();
      server[Symbol.dispose]();
      grpc.loaded?.[Symbol.dispose]();
    },
  };
}

/** A gRPC server whose code is loaded at its first connection. */
class LazyGrpcServer {
  /** The server; undefined until its code has loaded. */
  loaded: GrpcServer | undefined;
  readonly #load: () => Promise<GrpcServer>;
  readonly #logger: Logger;
  #loading: Promise<GrpcServer> | undefined;

  constructor(load: () => Promise<GrpcServer>, logger: Logger) {
    this.#load = load;
    this.#logger = logger;
  }

  /** Serves a connection. If the code fails to load, the next connection tries again. */
  async accept(stream: Duplex, from: string): Promise<void> {
    try {
      this.loaded = await (this.#loading ??= this.#load());
      this.loaded.accept(stream, from);
    } catch (error) {
      // The code is loaded on demand, and an update of Rollcall can have replaced its files.
      this.#logger.error("Cannot start the gRPC server", { error: messageOf(error) });
      this.#loading = undefined;
      stream.destroy();
    }
  }
}
