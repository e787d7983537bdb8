/** Connects port 8300 with the parts of a server that answer on it. */
import type { Delegate, RpcHandlers, Snapshots } from "../../rpc/index.ts";
import type { TokenResolver } from "../access/index.ts";
import { raftStatsOf } from "../consensus.ts";
import { datacenterMaps } from "../routing/datacenter-router.ts";
import type { RequestLimits } from "../routing/request-limits.ts";
import { listenRpc, type RpcPort } from "../rpc-port.ts";
import { signClientAgent } from "../sign-client-agent.ts";
import type { Store } from "../state/index.ts";
import type { Verifier } from "../verify/index.ts";
import type { Wan } from "./connect-servers.ts";
import type { RaftParts } from "./create-raft.ts";
import type { ServerSetup } from "./server-setup.ts";

interface PortOptions {
  readonly store: Store;
  readonly raft: RaftParts;
  readonly wan: Wan;
  readonly delegate: Delegate;
  readonly requestLimits: RequestLimits;
  readonly snapshots: Snapshots;
  readonly verifier: Verifier;
  /** Undefined if access control is disabled. */
  readonly tokens: TokenResolver | undefined;
  /** Connections are closed until it returns true. */
  readonly isOpen: () => boolean;
}

/** @throws {RollcallError} `net/bind` */
export function openRpcPort(
  { platform, logger, meter, memory, config, tls, pool, metrics, lookup, scope }: ServerSetup,
  { store, raft, wan, delegate, requestLimits, snapshots, verifier, tokens, isOpen }: PortOptions,
): Promise<RpcPort> {
  const handlers: RpcHandlers = {
    call: metrics.countRequests((method, args, options) => delegate.call(method, args, options)),
    refusalOf: (name, from) => requestLimits.refusalOf(name, from),
    hooks: {
      raftStats: () => raftStatsOf(raft.consensus),
      replica: () => verifier.hooks,
      fireEvent: wan.fireEvent,
      keyring: wan.keyring,
      datacenterMaps: () => datacenterMaps(pool.wan.coordinates()),
      signClientAgent: (request, signal) =>
        signClientAgent({ config, tls, delegate }, request, signal),
    },
  };
  return listenRpc({
    platform,
    logger,
    meter,
    config,
    tls,
    handlers,
    snapshots,
    loadGrpc: async () => {
      const { createGrpcServer } = await import("../grpc/index.ts");
      const { clock, scheduler } = platform;
      const parts = { clock, scheduler, meter, memory, config, scope, store, delegate, tokens };
      return createGrpcServer({ ...parts, requestLimits, logger: logger.named("grpc") });
    },
    acceptRaft: (stream, connection) => raft.transport.accept(stream, connection),
    isServerAddress: (host) => lookup.hasAddress(undefined, host),
    isOpen,
  });
}
