/** The role of an agent in its datacenter: server or client. */
import type { RuntimeConfig } from "../../config/index.ts";
import { encodeBase64 } from "../../encoding/go/index.ts";
import type { MemoryBudget } from "../../limits/index.ts";
import { AGENT_TASK_QUERY } from "../../model/index.ts";
import type { Logger, Meter, Platform } from "../../platform/index.ts";
import type { RpcTls } from "../../rpc/index.ts";
import { NEW_LEADER_EVENT, serfNameOfEvent } from "../../rpc/wire/index.ts";
import type * as external from "../external/index.ts";
import type * as server from "../../server/index.ts";
import { versionOf } from "../../rpc/wire/index.ts";
import type { Server, ServerRules, ServerPool } from "../../server/index.ts";
import type { TlsFiles } from "../../tls/index.ts";
import type { CallRecorder } from "../../rpc/top/index.ts";
import { startClient, type Client } from "./client.ts";
import { poolNodeName } from "../pools/gossip-pool.ts";
import { serverGossipAddresses, toPoolMember } from "../pools/members.ts";
import type { Pools } from "../pools/pools.ts";
import type { RpcRate } from "../calls/rpc-rate.ts";

export type Role = Server | Client;

export interface RoleOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly meter: Meter;
  readonly memory: MemoryBudget;
  readonly config: RuntimeConfig;
  /** Returns the configuration since the last reload. */
  readonly currentConfig: () => RuntimeConfig;
  readonly nodeId: string;
  readonly pools: Pools;
  readonly tls: RpcTls;
  readonly tlsFiles: () => TlsFiles;
  readonly gateways?: server.GatewayRoutes | undefined;
  readonly rpcRate: RpcRate;
  readonly recorder: CallRecorder;
  /** The code of a server. Undefined for a client agent, which never loads it. */
  readonly serverModule: ServerModule | undefined;
  readonly importedIndex?: number | undefined;
  /** Called when the agent cannot continue. */
  readonly onFailure: (message: string) => void;
  readonly serverRules?: Partial<ServerRules> | undefined;
}

/**
 * Starts the part of the agent that makes it a server or a client.
 *
 * @throws {RollcallError} `net/bind`, `disk/failed`
 */
export function startRole(options: RoleOptions): Role | Promise<Role> {
  const { platform, logger, meter, memory, config, currentConfig, nodeId, pools, tls, onFailure } =
    options;
  if (options.serverModule !== undefined) {
    const { startServer } = options.serverModule;
    const pool = serverPool(pools, config);
    const rules = options.serverRules;
    const serverOptions = {
      platform,
      logger,
      meter,
      memory,
      config,
      currentConfig,
      nodeId,
      pool,
      tls,
      tlsFiles: options.tlsFiles,
      gateways: options.gateways,
      recorder: options.recorder,
      importedIndex: options.importedIndex ?? 0,
      onFailure,
      rules,
    };
    return startServer(serverOptions);
  }
  const memberCount = (): number => pools.lan.members().length;
  return startClient({ ...options, memberCount });
}

export interface ServerModule {
  readonly startServer: typeof server.startServer;
  readonly prepareImport: typeof server.prepareImport;
  readonly inspectDataDir: typeof server.inspectDataDir;
  readonly ExternalNodes: typeof external.ExternalNodes;
}

let serverModule: ServerModule | undefined;

/**
 * Loads the code of servers. It is not part of the main bundle, so that clients need less memory.
 *
 * With a simulated clock, call this before time passes: loading takes real time.
 */
export async function loadServer(): Promise<ServerModule> {
  if (serverModule !== undefined) return serverModule;
  const [{ startServer, prepareImport, inspectDataDir }, { ExternalNodes }] = await Promise.all([
    import("../../server/index.ts"),
    import("../external/index.ts"),
  ]);
  serverModule = { startServer, prepareImport, inspectDataDir, ExternalNodes };
  return serverModule;
}

export function serverPool(pools: Pools, config: RuntimeConfig): ServerPool {
  const { lan, wan } = pools;
  const { nodeName } = config;
  return {
    members: () => lan.members().map((member) => pools.toLanMember(member)),
    askJoinAddresses: (signal) => pools.askJoinAddresses(signal),
    askAgent: (host, signal) => pools.askAgent(host, signal),
    joinAgent: (host) => void pools.joinAgent(host),
    setDataAsideAtStart: (host) => pools.identity.cluster.setDataAsideAtStart(host),
    hasSetDataAside: () => pools.identity.cluster.hasSetDataAside,
    otherClusters: () => pools.otherClusters(),
    withdrawBootstrap: () => pools.withdrawBootstrap(),
    refusalAsOldOf: (nodeId) => pools.identity.oldServers.refusalOf(nodeId),
    storedVersionOf: (nodeId) => versionOf(pools.identity.cluster.storedTagsOf(nodeId) ?? {}),
    joinAddresses: () => serverGossipAddresses(lan.members()),
    primaryKey: () => lan.primaryKey && encodeBase64(lan.primaryKey),
    announceLeader: () => lan.fireEvent(NEW_LEADER_EVENT, new TextEncoder().encode(nodeName)),
    forceLeave: (name) => pools.forceLeave(name, { prune: false, pools: "all" }),
    fireConsulEvent: (name, payload) => lan.fireEvent(serfNameOfEvent(name), payload),
    notifyAgentTask: (node) => {
      const name = new TextEncoder().encode(node);
      lan.query(AGENT_TASK_QUERY, name, { filterNodes: [node] });
    },
    keyring: ({ Operation, Key, RelayFactor, LocalOnly, Forwarded, Token }) =>
      pools.keyring({
        operation: Operation,
        key: Key,
        relayFactor: RelayFactor,
        localOnly: LocalOnly || Forwarded,
        token: Token,
      }),
    wan: {
      ownName: poolNodeName(config, "wan"),
      members: () => wan?.members().map((member) => toPoolMember(member)) ?? [],
      subscribe: (listener) =>
        wan?.subscribe(({ kind }) => {
          if (kind !== "user" && kind !== "query") listener();
        }) ?? NO_SUBSCRIPTION,
      coordinates: () => pools.wanCoordinates(),
    },
  };
}

const NO_SUBSCRIPTION: Disposable = { [Symbol.dispose]: () => {} };
