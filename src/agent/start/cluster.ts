/** Starts the gossip pools of an agent, and its role: server or client. */
import { DISK_DEADLINE_MS, onThreads, waitAtMost } from "../../platform/index.ts";
import { CallRecorder } from "../../rpc/top/index.ts";
import type { GatewayTunnel } from "../pools/gateway-tunnel.ts";
import { serverAddresses } from "../pools/members.ts";
import { Pools } from "../pools/pools.ts";
import { startRole, type Role, type ServerModule } from "../role/role.ts";
import { RpcRate } from "../calls/rpc-rate.ts";
import type { Base } from "./base.ts";
import type { DataDir } from "./data-dir.ts";
import { recordLastSeen } from "./last-seen.ts";
import { isDurableServer, type PreparedStart } from "./prepare-start.ts";

/** The components through which an agent reaches the other agents. */
export interface Cluster {
  readonly pools: Pools;
  /** The server or the client, which takes each RPC call to a server that can answer it. */
  readonly role: Role;
  /** Applies `limits.rpc_rate` to the calls of this agent. */
  readonly rpcRate: RpcRate;
  /** Counts the requests of each caller, for `rollcall top`. */
  readonly recorder: CallRecorder;
  /** The code of a server; undefined on a client agent. */
  readonly serverModule: ServerModule | undefined;
}

/**
 * Starts the gossip pools, and then the server or the client.
 *
 * @throws {RollcallError} `net/bind`, `disk/failed`, `config/invalid`
 */
export async function startCluster(
  base: Base,
  { serverModule }: PreparedStart,
  dataDir: DataDir,
): Promise<Cluster> {
  const { options, scope, platform, logger, metrics, memory, tls, nodeId } = base;
  const config = base.config();

  const gateways = await startGatewayTunnel(base);
  const pools = await startPools(base, gateways);

  const rpcRate = new RpcRate(platform.clock, metrics, base.config);
  const recorder = new CallRecorder(platform.clock);
  const role = await startRole({
    platform,
    logger,
    meter: metrics,
    memory,
    config,
    currentConfig: base.config,
    nodeId,
    pools,
    tls: tls.rpc,
    tlsFiles: () => tls.current.rpc,
    gateways,
    rpcRate,
    recorder,
    serverModule,
    importedIndex: dataDir.importedIndex,
    onFailure: options.onFailure,
    serverRules: options.serverRules,
  });
  scope.defer(() => {
    const closing = role[Symbol.asyncDispose]();
    dataDir.keepLockedUntil(closing);
    return waitAtMost(platform.clock, DISK_DEADLINE_MS, closing);
  });

  if (role.kind === "server" && isDurableServer(config)) {
    scope.use(recordLastSeen(platform, logger, config));
    scope.use(pools.identity.cluster.follow(pools, role.consensus));
  }
  return { pools, role, rpcRate, recorder, serverModule };
}

/**
 * Starts the tunnel for the gossip of the WAN pool. Returns undefined unless other datacenters are
 * reached through mesh gateways.
 */
async function startGatewayTunnel(base: Base): Promise<GatewayTunnel | undefined> {
  const { scope, platform, logger, memory, tls } = base;
  const config = base.config();
  if (!config.gatewayFederation.isEnabled) return undefined;

  const { GatewayTunnel } = await onThreads(platform.clock, import("../pools/gateway-tunnel.ts"));
  return scope.use(new GatewayTunnel({ platform, logger, memory, config, tls }));
}

async function startPools(base: Base, gateways: GatewayTunnel | undefined): Promise<Pools> {
  const { scope, platform, logger, metrics, tls, nodeId, config: currentConfig } = base;
  const config = currentConfig();
  const pools = scope.use(
    await Pools.start({
      platform,
      logger,
      metrics,
      config,
      currentConfig,
      nodeId,
      gateways,
      changeTags: base.options.serverRules?.changeTags,
    }),
  );

  // In a TLS handshake, an agent proves with the gossip key that it is a member of the pool.
  tls.pool = {
    host: config.advertiseAddr,
    keys: () => pools.lan.encryptionKeys,
    serverAddresses: () => serverAddresses(pools.lan.members()),
  };
  return pools;
}
