/** Connects port 8300 with the parts of a server that answer on it. */
import { RollcallError } from "../../errors/index.ts";
import { onThreads } from "../../platform/index.ts";
import type { Delegate, RpcHandlers, Snapshots } from "../../rpc/index.ts";
import { raftStatsOf } from "../consensus/consensus.ts";
import type { ServiceFeeds } from "../endpoints/index.ts";
import type { StorageQuota } from "../quota/storage-quota.ts";
import type { LeaderLoop } from "../leader/leader-loop.ts";
import { datacenterMaps } from "../routing/datacenter-router.ts";
import type { RequestLimits } from "../routing/request-limits.ts";
import { rpcPort, type RpcPort } from "../rpc-port/rpc-port.ts";
import { signClientAgent } from "../rpc-port/sign-client-agent.ts";
import type { Store } from "../state/index.ts";
import type { Verifier } from "../verify/index.ts";
import type { Wan } from "./connect-servers.ts";
import type { ClusterCreator } from "./cluster-creator.ts";
import type { RaftParts } from "./create-raft.ts";
import type { ServerSetup } from "../server-setup.ts";

interface PortOptions {
  readonly store: Store;
  readonly quota: StorageQuota;
  readonly raft: RaftParts;
  readonly leaderLoop: LeaderLoop;
  readonly wan: Wan;
  /** Handles the calls that the hooks and the gRPC services make. */
  readonly delegate: Delegate;
  /** Handles the RPC calls that arrive on the port. */
  readonly rpcDelegate: Delegate;
  readonly requestLimits: RequestLimits;
  readonly snapshots: Snapshots;
  readonly verifier: Verifier;
  readonly feeds: ServiceFeeds;
  /** Undefined for a development server. */
  readonly creator: ClusterCreator | undefined;
}

/** Creates the RPC port, and connects it to the handlers of RPC, gRPC, Raft and snapshots. */
export function createRpcPort(setup: ServerSetup, options: PortOptions): RpcPort {
  const { platform, logger, meter, memory, config, tls, gateways, recorder, scope } = setup;
  const { store, raft, delegate, requestLimits, snapshots, feeds } = options;
  const handlers = createHandlers(setup, options);

  return rpcPort({
    platform,
    logger,
    meter,
    memory,
    config,
    tls,
    handlers,
    snapshots,
    loadGrpc: async () => {
      const { clock, scheduler } = platform;
      const { createGrpcServer } = await onThreads(clock, import("../grpc/index.ts"));
      const parts = { clock, scheduler, meter, memory, config, scope, store, delegate, recorder };
      return createGrpcServer({ ...parts, feeds, requestLimits, logger: logger.named("grpc") });
    },
    acceptGossip: gateways?.acceptGossip.bind(gateways),
    acceptRaft: (stream, connection) => raft.transport.accept(stream, connection),
    isServerAddress: handlers.isServerAddress,
  });
}

/** Returns the handlers of RPC calls. The hooks answer the methods that have no endpoint. */
function createHandlers(
  { platform, config, tls, pool, lookup, recorder, nodeId }: ServerSetup,
  {
    quota,
    raft,
    leaderLoop,
    wan,
    delegate,
    rpcDelegate,
    requestLimits,
    verifier,
    feeds,
    creator,
  }: PortOptions,
): RpcHandlers & { readonly isServerAddress: (host: string) => boolean } {
  return {
    refusalOf: (name, rate, caller) => requestLimits.refusalOf(name, rate, caller),
    isServerAddress: (host) => lookup.hasAddress(undefined, host),
    recorder,
    call: rpcDelegate.call.bind(rpcDelegate),
    hooks: {
      feed: (request, stream, signal) => feeds.push(request, stream, signal),
      raftStats: () => ({
        ...raftStatsOf(raft.consensus, config.isReadReplica, quota.excess),
        WallMs: platform.clock.wallMs(),
        ID: raft.consensus.lastIndex === 0 && creator?.isCreating !== true ? nodeId : "",
      }),
      // A new leader writes the first tokens and config entries before it is ready. Until then,
      // followers forward their reads. So does a follower with a wrong state that it cannot repair.
      readIndex: ({ ID: follower, Term: term, Consistent }) =>
        leaderLoop.isReady && !verifier.isWrong(follower)
          ? raft.consensus.serveReadIndex({
              follower,
              term,
              safety: Consistent ? "round" : "lease",
            })
          : Promise.reject(new RollcallError("raft/no-leader")),
      replica: () => verifier.hooks,
      fireEvent: wan.fireEvent,
      keyring: wan.keyring,
      datacenterMaps: () => datacenterMaps(pool.wan.coordinates()),
      signClientAgent: (request, signal) =>
        signClientAgent({ config, tls, delegate }, request, signal),
    },
  };
}
