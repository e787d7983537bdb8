/**
 * The Serf tags of Consul's agents, and how a server is recognized by them (Consul:
 * agent/metadata/server.go). Tags that do not apply are absent, not empty. A member with a missing
 * or invalid required tag is not treated as a server, even if its role is `consul`.
 */
import type { Tags } from "../../gossip/serf/wire/index.ts";

/**
 * The modes of access control, indexed by the value of the tag `acls`. ONLY APPEND: the order is
 * part of the wire format.
 */
export const ACL_MODES = ["disabled", "enabled", "legacy", "unknown"] as const;
export type AclMode = (typeof ACL_MODES)[number];

/**
 * The tag with the time after which other members may delete this agent if it has failed, as a Go
 * duration.
 */
export const RECONNECT_TIMEOUT_TAG = "rc_tm";

export interface AgentTags {
  readonly Datacenter: string;
  /** The agent's network segment. Empty for the default segment. */
  readonly Segment: string;
  readonly NodeID: string;
  /**
   * The agent's version, such as `1.16.4:`. The first eight characters of the revision follow the
   * colon, if they are known.
   */
  readonly Build: string;
  /**
   * The agent's mode of access control. With "unknown", the tag is omitted, as the clients of
   * Consul 1.16 do.
   */
  readonly Acls: AclMode;
}
export interface ServerTags extends AgentTags {
  readonly Port: number;
  /** The server's port in the WAN pool, or 0 if it has no WAN pool. */
  readonly WanJoinPort: number;
  /**
   * The server's gRPC port. This field and the next are present only if the server listens on that
   * port.
   */
  readonly GrpcPort?: number;
  readonly GrpcTlsPort?: number;
  readonly RaftVersion: number;
  readonly Bootstrap: boolean;
  /** The server's `bootstrap_expect`, or 0 if it was not given. */
  readonly Expect: number;
  /** Whether the server is a read replica. Its `nonvoter` tag is deprecated in Consul. */
  readonly NonVoter: boolean;
  /** Whether clients must use TLS on its RPC port. */
  readonly UseTLS: boolean;
  /** The values of the feature tags, by their names without the prefix `ft_`. */
  readonly Features: Readonly<Record<string, number>>;
}
export interface ConsulServer extends ServerTags {
  /** The version number in `Build`. */
  readonly Version: string;
  /** The tag `rollcall`, by which a feature gate tells the releases of Rollcall apart. */
  readonly RollcallVersion?: string;
  /** The tag `cluster`. New servers and servers of Consul have none. */
  readonly ClusterID?: string;
  /** The tag `epoch`: a later creation or restore of a cluster has a greater text. */
  readonly Epoch?: string;
}

/** The protocol version of Consul since 0.7, and the range that it supports. */
const PROTOCOL = { vsn: "2", vsn_min: "2", vsn_max: "3" } as const;
const FEATURE_PREFIX = "ft_";
const SEGMENT_PREFIX = "sl_";
const VERSION = /(?<!\d)\d+\.\d+\.\d+/;

export function clientTags(agent: AgentTags): Tags {
  return { role: "node", ...agentTags(agent) };
}

/**
 * Returns the gossip tags of a server. They are the same in both pools, except that the WAN pool
 * omits `wan_join_port`.
 */
export function serverTags(server: ServerTags, pool: "lan" | "wan"): Tags {
  const { Port, WanJoinPort, RaftVersion, Bootstrap, Expect, NonVoter, UseTLS } = server;
  const features = Object.entries(server.Features).map(([feature, value]) => {
    return [FEATURE_PREFIX + feature, String(value)] as const;
  });
  return {
    role: "consul",
    ...agentTags(server),
    port: String(Port),
    raft_vsn: String(RaftVersion),
    ...(pool === "lan" && WanJoinPort > 0 ? { wan_join_port: String(WanJoinPort) } : {}),
    ...(server.GrpcPort === undefined ? {} : { grpc_port: String(server.GrpcPort) }),
    ...(server.GrpcTlsPort === undefined ? {} : { grpc_tls_port: String(server.GrpcTlsPort) }),
    ...(Bootstrap ? { bootstrap: "1" } : {}),
    ...(Expect > 0 ? { expect: String(Expect) } : {}),
    ...(NonVoter ? { nonvoter: "1", read_replica: "1" } : {}),
    ...(UseTLS ? { use_tls: "1" } : {}),
    ...Object.fromEntries(features),
  };
}

/**
 * Parses the gossip tags of a server.
 *
 * @returns undefined if the tags are not those of a server
 */
export function serverOf(tags: Tags): ConsulServer | undefined {
  if (tags["role"] !== "consul") return undefined;

  const port = integerOf(tags["port"]);
  const protocol = integerOf(tags["vsn"]);
  const expect = integerOf(tags["expect"] ?? "0");
  const raftVersion = integerOf(tags["raft_vsn"] ?? "0");
  const wanJoinPort = integerOf(tags["wan_join_port"] ?? "0");
  const grpcPort = integerOf(tags["grpc_port"]) ?? 0;
  const grpcTlsPort = integerOf(tags["grpc_tls_port"]) ?? 0;
  const version = versionOf(tags);
  const features = featuresOf(tags);
  if (
    port === undefined ||
    protocol === undefined ||
    expect === undefined ||
    raftVersion === undefined ||
    wanJoinPort === undefined ||
    version === undefined ||
    features === undefined ||
    !hasValidSegments(tags)
  ) {
    return undefined;
  }

  return {
    Datacenter: tags["dc"] ?? "",
    Segment: tags["segment"] ?? "",
    NodeID: tags["id"] ?? "",
    Build: tags["build"] ?? "",
    Version: version,
    ...(tags["rollcall"] !== undefined && { RollcallVersion: tags["rollcall"] }),
    ...(tags["cluster"] !== undefined && { ClusterID: tags["cluster"] }),
    ...(tags["epoch"] !== undefined && { Epoch: tags["epoch"] }),
    Acls: ACL_MODES[Number(tags["acls"])] ?? "unknown",
    Port: port,
    WanJoinPort: wanJoinPort,
    ...(grpcPort > 0 && { GrpcPort: grpcPort }),
    ...(grpcTlsPort > 0 && { GrpcTlsPort: grpcTlsPort }),
    RaftVersion: raftVersion,
    Expect: expect,
    Bootstrap: Object.hasOwn(tags, "bootstrap"),
    NonVoter: Object.hasOwn(tags, "nonvoter") || Object.hasOwn(tags, "read_replica"),
    UseTLS: Object.hasOwn(tags, "use_tls"),
    Features: features,
  };
}

/** Returns the version number in the tag `build` of a server or a client. */
export const versionOf = (tags: Tags): string | undefined => VERSION.exec(tags["build"] ?? "")?.[0];

function agentTags({ Datacenter, Segment, NodeID, Build, Acls }: AgentTags): Tags {
  return {
    dc: Datacenter,
    segment: Segment,
    id: NodeID,
    ...PROTOCOL,
    build: Build,
    ...(Acls === "unknown" ? {} : { acls: String(ACL_MODES.indexOf(Acls)) }),
  };
}

function featuresOf(tags: Tags): Readonly<Record<string, number>> | undefined {
  const features = Object.create(null) as Record<string, number>;
  for (const [tag, text] of Object.entries(tags)) {
    if (!tag.startsWith(FEATURE_PREFIX)) continue;
    const value = integerOf(text);
    if (value === undefined) return undefined;
    features[tag.slice(FEATURE_PREFIX.length)] = value;
  }
  return features;
}

/**
 * Whether the tags of other LAN segments have the form `host:port`. Rollcall does not use them, but
 * validates them as Consul does.
 */
function hasValidSegments(tags: Tags): boolean {
  return Object.entries(tags).every(([tag, address]) => {
    return !tag.startsWith(SEGMENT_PREFIX) || /^(\[[^\]]*\]|[^:[\]]*):[+-]?\d+$/.test(address);
  });
}

/** Parses a decimal integer, as Go's `strconv.Atoi` does. Returns undefined for any other text. */
function integerOf(text: string | undefined): number | undefined {
  if (text === undefined || !/^[+-]?\d+$/.test(text)) return undefined;
  const value = Number(text);
  return Number.isSafeInteger(value) ? value : undefined;
}
