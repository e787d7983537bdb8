/**
 * Joins this agent to a gossip pool: the settings, tags, admission rules and encryption keys of
 * Consul on top of Serf. Every agent is in the LAN pool of its datacenter. Servers are also in the
 * WAN pool, which spans all datacenters.
 */
import { join } from "node:path";
import type { RuntimeConfig } from "../../config/index.ts";
import { LAN_PROFILE, WAN_PROFILE, type GossipProfile } from "../../gossip/index.ts";
import { startSerf, type Serf, type SerfOptions } from "../../gossip/serf/index.ts";
import type { Tags } from "../../gossip/serf/wire/index.ts";
import { regexMatcher } from "../../model/filter/index.ts";
import { formatDuration, MILLISECOND, parseDuration } from "../../encoding/go/index.ts";
import { CONSUL_VERSION, QUOTA_TAG, quotaOf, ROLLCALL_TAG, VERSION } from "../../model/index.ts";
import type { Host, Labels, Logger, Meter, Metrics, Platform } from "../../platform/index.ts";
import { clientTags, RECONNECT_TIMEOUT_TAG, serverTags } from "../../rpc/wire/index.ts";
import type { ClusterIdentity } from "./cluster-identity.ts";
import type { GatewayTunnel } from "./gateway-tunnel.ts";
import { openKeyring } from "./keyring-file.ts";
import type { NameConflict } from "./name-conflict.ts";
import type { OldServerFilter } from "./old-server-filter.ts";
import {
  admitAddresses,
  admitToLan,
  admitToWan,
  admitVersions,
  NodeIds,
} from "./pool-admission.ts";

export interface PoolOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly config: RuntimeConfig;
  /** Returns the configuration since the last reload. */
  readonly currentConfig: () => RuntimeConfig;
  readonly nodeId: string;
  /** The tunnel through mesh gateways. Undefined unless other datacenters are reached that way. */
  readonly gateways?: GatewayTunnel | undefined;
  /** See `ServerRules`. */
  readonly changeTags?: ((tags: Tags) => Tags) | undefined;
}

/** The parts that only the LAN pool has. */
export interface LanIdentity {
  readonly nameConflict: NameConflict;
  readonly cluster: ClusterIdentity;
  readonly oldServers: OldServerFilter;
}

/** Serf protocol version of all Consul releases since 0.4. */
const SERF_PROTOCOL = 4;
const DEAD_NODE_RECLAIM_MS = 30_000;
const LEAVE_PROPAGATE_MS = 3000;
const QUEUE_DEPTH_MIN = 4096;
const SNAPSHOTS: Readonly<Record<PoolName, string>> = {
  lan: "local.snapshot",
  wan: "remote.snapshot",
};

/** Returns the labels of all metrics of a pool. */
export const poolLabels = (pool: PoolName): Labels => [["network", pool]];

/**
 * Returns a meter that adds a pool's labels to each metric, because gossip has no labels of its
 * own.
 */
const poolMeter = (meter: Meter, labels: Labels): Meter => ({
  count: (name, by) => meter.count(name, by, labels),
  sample: (name, value) => meter.sample(name, value, labels),
});

/**
 * Starts this agent's Serf node in the LAN or the WAN pool.
 *
 * @param onOtherMember called for each event about another member
 * @throws {RollcallError} `net/bind`, or `config/invalid` for an invalid key
 */
export async function startPool(
  options: PoolOptions,
  pool: PoolName,
  onOtherMember: () => void,
  clusterTags: ClusterIdentity["tags"],
  identity?: LanIdentity,
): Promise<Serf> {
  const { platform, metrics, config, currentConfig, nodeId } = options;
  const { gossip } = config;
  const roleLogger = options.logger.named(config.server ? "server" : "client");
  const logger = roleLogger.named(`serf.${pool}`);
  const keys = await openKeyring(platform.disk, logger, config, pool);
  const settings = gossip[pool];
  const port = pool === "lan" ? config.ports.serfLan : config.ports.serfWan;
  const advertised = pool === "lan" ? config.advertiseAddr : config.advertiseAddrWan;
  const isPersistent = !config.devMode && config.dataDir !== "";
  if (isPersistent) await platform.disk.makeDirectory(join(config.dataDir, "serf"));

  const tags = { ...poolTags(config, nodeId, pool, platform.host), ...clusterTags };
  const nodeIds = new NodeIds();
  let serf: Serf | undefined;
  const tunnel = pool === "wan" ? options.gateways : undefined;
  serf = await startSerf({
    platform: tunnel ? { ...platform, network: tunnel.wrap(platform.network) } : platform,
    logger,
    gossipLogger: roleLogger.named(`memberlist.${pool}`),
    metrics: poolMeter(metrics, poolLabels(pool)),
    name: poolNodeName(config, pool),
    bind: { host: settings.bindAddr, port },
    advertise: { host: advertised, port },
    protocol: SERF_PROTOCOL,
    tags: options.changeTags?.(tags) ?? tags,
    profile: poolProfile(config, pool),
    ...keys,
    verification: () => currentConfig().gossip,
    ...(isPersistent ? { snapshotPath: join(config.dataDir, "serf", SNAPSHOTS[pool]) } : {}),
    rejoinAfterLeave: gossip.rejoinAfterLeave,
    reconnectTimeoutMs: settings.reconnectTimeoutMs,
    reconnectTimeoutMsOf,
    leavePropagateDelayMs: LEAVE_PROPAGATE_MS,
    queueDepthMin: QUEUE_DEPTH_MIN,
    // Consul's clients resolve conflicts by a vote. A client that restarted with another address
    // before it was marked as failed would lose the vote against its old address, and stay out of
    // the pool until a restart. Here it waits instead, and gets its name 30 s after the old address
    // was marked as dead.
    resolveNameConflicts: false,
    disableCoordinates: config.disableCoordinates,
    compilePattern: regexMatcher,
    listener: (event) => {
      if (!("members" in event)) return;
      for (const member of event.members) {
        nodeIds.update(member);
        if (member.name === poolNodeName(config, pool)) continue;
        onOtherMember();
        identity?.cluster.memberChanged(member, event.kind);
        // Gossip sees no conflict between names that differ only in case, so check each live member
        // here.
        if (member.status === "alive") identity?.nameConflict.report(member);
      }
    },
    onConflict: (other) => identity?.nameConflict.report(other),
    checkMerge: createAdmission(options, pool, { nodeIds, identity, serf: () => serf }),
  });
  return serf;
}

interface AdmissionSources {
  readonly nodeIds: NodeIds;
  readonly identity: LanIdentity | undefined;
  /** Returns the pool; undefined while it starts. */
  readonly serf: () => Serf | undefined;
}

/** Returns the check of new members, which throws if one of them must not join the pool. */
function createAdmission(
  { config, nodeId }: PoolOptions,
  pool: PoolName,
  { nodeIds, identity, serf }: AdmissionSources,
): NonNullable<SerfOptions["checkMerge"]> {
  const { nodeName, datacenter } = config;
  const own = {
    nodeName,
    nodeId,
    datacenter,
    segment: SEGMENT,
    nodeWithId: (id: string) => {
      // The index also returns members that are leaving, which do not count as alive.
      const name = nodeIds.nameOf(id);
      return name !== undefined && own.hasId(name, id) ? name : undefined;
    },
    hasId: (name: string, id: string): boolean => {
      const member = serf()?.member(name);
      return member?.status === "alive" && member.tags["id"] === id;
    },
  };

  return (members) => {
    const ownName = poolNodeName(config, pool);
    admitAddresses(members, { ownName, allowed: config.gossip[pool].allowedCidrs });
    admitVersions(members);
    if (pool === "lan") admitToLan(members, own);
    else admitToWan(members);
    // This agent's own entry says nothing about the servers that it joins.
    identity?.oldServers.admit(members.filter(({ name }) => name !== ownName));
    identity?.cluster.admit(members);
  };
}

const PROFILES: Readonly<Record<PoolName, GossipProfile>> = { lan: LAN_PROFILE, wan: WAN_PROFILE };

/**
 * Returns memberlist's profile for LAN or WAN, with the values of Consul and of the configuration.
 */
export function poolProfile({ gossip }: RuntimeConfig, pool: PoolName): GossipProfile {
  const settings = gossip[pool];
  return {
    ...PROFILES[pool],
    deadNodeReclaimMs: DEAD_NODE_RECLAIM_MS,
    gossipIntervalMs: settings.gossipIntervalMs,
    gossipNodes: settings.gossipNodes,
    probeIntervalMs: settings.probeIntervalMs,
    probeTimeoutMs: settings.probeTimeoutMs,
    retransmitMult: settings.retransmitMult,
    suspicionMult: settings.suspicionMult,
  };
}

export type PoolName = "lan" | "wan";

/** Returns the pools that an agent is in, in the order in which it starts them. */
export function poolsOf({ server, ports }: RuntimeConfig): readonly PoolName[] {
  return server && ports.serfWan > 0 ? ["wan", "lan"] : ["lan"];
}

/** The name of the default network segment, which is the only one. */
export const SEGMENT = "";

export function poolNodeName({ nodeName, datacenter }: RuntimeConfig, pool: PoolName): string {
  return pool === "lan" ? nodeName : `${nodeName}.${datacenter}`;
}

function reconnectTimeoutTag({ gossip }: RuntimeConfig): Tags {
  const ms = gossip.advertiseReconnectTimeoutMs;
  return ms > 0 ? { [RECONNECT_TIMEOUT_TAG]: formatDuration(ms * MILLISECOND) } : {};
}

/**
 * Returns the reconnect timeout that a member advertises; undefined if it is missing or invalid.
 */
export function reconnectTimeoutMsOf(tags: Tags): number | undefined {
  const ns = parseDuration(tags[RECONNECT_TIMEOUT_TAG] ?? "");
  return ns === undefined || ns <= 0 ? undefined : ns / MILLISECOND;
}

/**
 * Returns the tag with a server's storage quota. `migrate check` reads it, even through the agents
 * of Consul.
 */
export const quotaTag = ({ server, devMode, limits }: RuntimeConfig, host: Host): Tags =>
  server && !devMode
    ? { [QUOTA_TAG]: String(quotaOf(limits.storageMaxBytes, host.memoryLimitBytes)) }
    : {};

export function poolTags(config: RuntimeConfig, nodeId: string, pool: PoolName, host: Host): Tags {
  const { grpc, grpcTls } = config.ports;
  const own = { [ROLLCALL_TAG]: VERSION };
  const agent = {
    Datacenter: config.datacenter,
    Segment: SEGMENT,
    NodeID: nodeId,
    Build: `${CONSUL_VERSION}:`,
    Acls: config.acl.enabled ? "enabled" : "disabled",
  } as const;
  if (!config.server) {
    const client = clientTags({ ...agent, Acls: "unknown" });
    return { ...client, ...reconnectTimeoutTag(config), ...own };
  }
  const server = {
    ...agent,
    Port: config.ports.server,
    WanJoinPort: Math.max(config.ports.serfWan, 0),
    ...(grpc > 0 && { GrpcPort: grpc }),
    ...(grpcTls > 0 && { GrpcTlsPort: grpcTls }),
    RaftVersion: 3,
    Bootstrap: config.bootstrap,
    Expect: config.bootstrapExpect,
    NonVoter: config.isReadReplica,
    // Consul's servers announce this tag whenever they have a CA for RPC.
    UseTLS: config.tls.rpc.caFile !== "" || config.tls.rpc.caPath !== "",
    // As in Consul, fs: federation states, si: service-intentions. en: monitors external nodes. pv:
    // Raft pre-vote. hp: purges past values.
    Features: {
      fs: 1,
      si: 1,
      ...(!config.devMode && { ...(!config.disableExternalChecks && { en: 1 }), pv: 1, hp: 1 }),
    },
  };
  return { ...serverTags(server, pool), ...own, ...(pool === "lan" && quotaTag(config, host)) };
}
