/** The body of `/v1/agent/self`: identity, configuration and statistics of this agent. */
import type { LoadedConfig, RuntimeConfig } from "../../config/index.ts";
import { formatLastContact } from "../../encoding/go/index.ts";
import { BUILD_DATE, CONSUL_VERSION, ENVOY_VERSIONS, VERSION } from "../../model/index.ts";
import { secondsTimestamp, type Platform } from "../../platform/index.ts";
import type { Consensus } from "../../server/index.ts";
import type { CertificateInfo } from "../../tls/index.ts";
import { effectiveConfig, sortedByKey } from "./debug-config.ts";
import { toApiMember } from "../pools/members.ts";
import { toNodeInfo } from "../identity/node-info.ts";
import type { Pools } from "../pools/pools.ts";
import type { Role } from "../role/role.ts";

export function describeSelf(options: SelfOptions): Record<string, unknown> {
  const { config, debugConfig, nodeId, pools } = options;
  return {
    Config: {
      Datacenter: config.datacenter,
      NodeName: config.nodeName,
      NodeID: nodeId,
      Revision: "",
      Server: config.server,
      Version: CONSUL_VERSION,
      PrimaryDatacenter: config.primaryDatacenter,
      BuildDate: BUILD_DATE,
      BindAddr: config.bindAddr,
      RollcallVersion: VERSION,
    },
    DebugConfig: effectiveConfig({ config, debugConfig, nodeId }),
    Coord: config.disableCoordinates ? null : pools.lan.coordinate(),
    Member: toApiMember(pools.lan.local),
    Stats: readStats(options),
    Meta: sortedByKey(toNodeInfo(config, nodeId).meta),
    ...describeXds(config),
  };
}

/**
 * Returns the field `xDS`, which says where Envoys get their configuration. Consul has had it since
 * version 1.9, if a gRPC port is enabled.
 */
function describeXds({ ports }: RuntimeConfig): Record<string, unknown> {
  const [Plaintext, TLS] = [ports.grpc, ports.grpcTls].map((port) => Math.max(port, -1));
  if (ports.grpc <= 0 && ports.grpcTls <= 0) return {};
  return {
    xDS: {
      SupportedProxies: { envoy: ENVOY_VERSIONS },
      Port: ports.grpcTls > 0 ? TLS : Plaintext,
      Ports: { Plaintext, TLS },
    },
  };
}

interface SelfOptions {
  readonly config: RuntimeConfig;
  readonly debugConfig: LoadedConfig["debugConfig"];
  readonly nodeId: string;
  readonly platform: Platform;
  readonly counts: {
    readonly services: number;
    readonly checks: number;
    readonly ttlChecks: number;
    readonly monitors: number;
  };
  readonly certificates: readonly CertificateInfo[];
  readonly role: Role;
  readonly pools: Pools;
}

type StatValues = Readonly<Record<string, string | number | boolean>>;

/**
 * Returns the statistics of `consul info`, as strings, without `goroutines` and `version` of Go's
 * runtime.
 */
function readStats(options: SelfOptions): Record<string, Record<string, string>> {
  const { config, platform, certificates, counts, role, pools } = options;
  const { host } = platform;

  return {
    agent: toStrings({
      check_monitors: counts.monitors,
      check_ttls: counts.ttlChecks,
      checks: counts.checks,
      services: counts.services,
    }),
    build: {
      prerelease: "",
      revision: "",
      version: CONSUL_VERSION,
      version_metadata: "",
    },
    ...(role.kind === "server"
      ? {
          consul: toStrings({
            acl: config.acl.enabled ? "enabled" : "disabled",
            bootstrap: config.bootstrap,
            known_datacenters: role.knownDatacenterCount,
            leader: role.consensus.isLeader,
            leader_addr: role.consensus.leader?.address ?? "",
            server: true,
          }),
          raft: toStrings(raftStats(role.consensus)),
        }
      : {
          consul: toStrings({
            acl: config.acl.enabled ? "enabled" : "disabled",
            known_servers: role.knownServerCount,
            server: false,
          }),
        }),
    // Rollcall's version is in a section of its own, under the key `release`, because scripts
    // search the output for the word `version`.
    rollcall: toStrings({
      release: VERSION,
      ...(role.kind === "server" && conditionStats(role.consensus)),
    }),
    runtime: toStrings({
      arch: host.arch,
      cpu_count: host.cpuCount,
      max_procs: host.cpuCount,
      os: host.os,
    }),
    serf_lan: toStrings({ ...pools.lan.stats() }),
    ...(pools.wan === undefined ? {} : { serf_wan: toStrings({ ...pools.wan.stats() }) }),
    ...(certificates.length === 0 ? {} : { tls: toStrings(expiryByCertificate(certificates)) }),
  };
}

const expiryByCertificate = (certificates: readonly CertificateInfo[]): StatValues =>
  Object.fromEntries(
    certificates.map(({ subject, expiresAtWallMs }) => [
      `expiry of ${subject}`,
      secondsTimestamp(expiresAtWallMs),
    ]),
  );

function conditionStats({ condition: { kind, reason }, stateAgeMs }: Consensus): StatValues {
  return {
    condition: kind,
    ...(reason !== "" && { condition_reason: reason }),
    data_age: formatLastContact(stateAgeMs),
  };
}

function raftStats(consensus: Consensus): StatValues {
  const { members, lastContactMs, snapshot } = consensus;
  const servers = members.map(({ id, address, isVoter }) => {
    return `{Suffrage:${isVoter ? "Voter" : "Nonvoter"} ID:${id} Address:${address}}`;
  });
  return {
    applied_index: consensus.appliedIndex,
    commit_index: consensus.commitIndex,
    fsm_pending: 0,
    last_contact: formatLastContact(lastContactMs),
    last_log_index: consensus.lastIndex,
    last_log_term: consensus.lastTerm,
    last_snapshot_index: snapshot.index,
    last_snapshot_term: snapshot.term,
    latest_configuration: `[${servers.join(" ")}]`,
    latest_configuration_index: consensus.membersIndex,
    num_peers: Math.max(0, members.filter(({ isVoter }) => isVoter).length - 1),
    protocol_version: 3,
    protocol_version_max: 3,
    protocol_version_min: 0,
    snapshot_version_max: 1,
    snapshot_version_min: 0,
    state: consensus.isLeader ? "Leader" : "Follower",
    term: consensus.term,
  };
}

function toStrings(values: Readonly<Record<string, unknown>>): Record<string, string> {
  const entries = Object.entries(values).map(([name, value]) => [name, String(value)] as const);
  return sortedByKey(Object.fromEntries(entries));
}
