/**
 * The gRPC ports, from which Envoys get their configuration, and on which servers have further
 * services. Everything behind them is loaded at the first connection: most agents get none.
 */
import type { Duplex } from "node:stream";
import { messageOf } from "../../errors/index.ts";
import { removeStaleSocket } from "../../http/index.ts";
import {
  hostPort,
  onThreads,
  type DisposableScope,
  type IpAddress,
  type SocketPath,
} from "../../platform/index.ts";
import type { TlsConfigurator } from "../../tls/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import type { GrpcServer } from "../../grpc/index.ts";
import type { GrpcServerOptions } from "./grpc-server.ts";

const UNIX_PREFIX = "unix://";

interface GrpcListenersOptions extends GrpcServerOptions {
  readonly tls: Pick<TlsConfigurator, "acceptGrpc">;
}

/**
 * Listens on the plain and the TLS port of gRPC.
 *
 * @throws {RollcallError} `net/bind` if one of the addresses is unavailable
 */
export async function startGrpcListeners(
  options: GrpcListenersOptions,
  scope: DisposableScope,
): Promise<void> {
  const { platform, logger, tls, config } = options;
  const { ports, grpcAddrs, grpcTlsAddrs } = config();

  let server: Promise<GrpcServer> | undefined;
  const serve = async (stream: Duplex, peer: IpAddress): Promise<void> => {
    server ??= onThreads(platform.clock, import("./grpc-server.ts")).then((loaded) =>
      loaded.createGrpcServer(options, scope),
    );
    stream.on("error", () => {});
    try {
      (await server).accept(stream, peer.host);
    } catch (error) {
      // The code is loaded on demand, and an update of Rollcall can have replaced its files.
      logger.error("Cannot start the gRPC server", { error: messageOf(error) });
      server = undefined;
      stream.destroy();
    }
  };
  const serveSecured = async (stream: Duplex, peer: IpAddress): Promise<void> => {
    const forPeers = options.role.kind === "server" ? options.role.peerListener : undefined;
    const secured = await tls.acceptGrpc(stream, peer, forPeers);
    if (secured?.isOfPeer === true) forPeers?.accept(secured.stream, peer.host);
    else if (secured !== undefined) await serve(secured.stream, peer);
  };

  const listeners = [
    { addresses: grpcAddrs, port: ports.grpc, accept: serve },
    { addresses: grpcTlsAddrs, port: ports.grpcTls, accept: serveSecured },
  ];
  for (const { addresses, port, accept } of listeners) {
    if (port <= 0) continue;
    for (const address of addresses) {
      const local = toLocal(address, port, config().unixSockets);
      if ("path" in local) await removeStaleSocket({ platform, logger }, local);
      try {
        scope.use(await platform.network.listen(local, (...accepted) => void accept(...accepted)));
      } catch (error) {
        // Several servers without peerings can share an address, so a port that only peers need may
        // be taken. That is no reason to stop.
        if (accept !== serveSecured || !config().isGrpcTlsOnlyForPeers) throw error;
        const text = "Peers cannot dial this server. Set ports.grpc_tls to a free port, or to -1";
        logger.warn(text, { error: messageOf(error) });
        continue;
      }
      logger.info("Started gRPC listeners", {
        port_name: accept === serve ? "grpc" : "grpc_tls",
        address: "path" in local ? local.path : hostPort(local),
        network: "path" in local ? "unix" : "tcp",
      });
    }
  }
}

const toLocal = (
  address: string,
  port: number,
  access: RuntimeConfig["unixSockets"],
): IpAddress | SocketPath =>
  address.startsWith(UNIX_PREFIX)
    ? { path: address.slice(UNIX_PREFIX.length), access }
    : { host: address, port };
