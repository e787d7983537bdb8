/** The validated configuration of an agent. Field names are Consul's keys in camelCase. */
import type { CheckDefinition, KvReplication, ServiceDefinition } from "../model/index.ts";

export interface DnsConfig {
  readonly allowStale: boolean;
  readonly maxStaleMs: number;
  readonly useCache: boolean;
  /** The greatest age of a cached result that DNS may use. 0 means no limit. */
  readonly cacheMaxAgeMs: number;
  readonly nodeTtlS: number;
  /** The TTL of service records in seconds, by exact service name, `prefix*` or `*`. */
  readonly serviceTtlS: Readonly<Record<string, number>>;
  readonly onlyPassing: boolean;
  readonly aRecordLimit: number;
  readonly udpAnswerLimit: number;
  readonly enableTruncate: boolean;
  readonly disableCompression: boolean;
  readonly enableAdditionalNodeMetaTxt: boolean;
  readonly soa: {
    readonly refreshS: number;
    readonly retryS: number;
    readonly expireS: number;
    readonly minTtlS: number;
  };
  /**
   * The DNS servers that answer queries for other domains. Without recursors, such queries are
   * refused.
   */
  readonly recursion: {
    /** Upstream servers without duplicates, as `host`, `host:port` or `[host]:port`. */
    readonly recursors: readonly string[];
    /** Timeout for each upstream server. */
    readonly timeoutMs: number;
    /**
     * The order in which the addresses are tried: "random" shuffles them, and all other values keep
     * the order of the list.
     */
    readonly strategy: string;
  };
}

/** Settings of the LAN or WAN gossip pool. */
export interface PoolConfig {
  readonly bindAddr: string;
  /** The members that are joined once at startup, as `host` or `host:port`. */
  readonly startJoin: readonly string[];
  /** The members that are tried again and again until one of them responds. */
  readonly retryJoin: readonly string[];
  readonly retryIntervalMs: number;
  /** The largest number of attempts of `retry_join` after the first one. 0 means no limit. */
  readonly retryMax: number;
  /** Networks (CIDR) that members must be in. Empty: all networks. */
  readonly allowedCidrs: readonly string[];
  /** Time until a failed member is removed. */
  readonly reconnectTimeoutMs: number;
  readonly gossipIntervalMs: number;
  readonly gossipNodes: number;
  readonly probeIntervalMs: number;
  readonly probeTimeoutMs: number;
  readonly retransmitMult: number;
  readonly suspicionMult: number;
}

export interface GossipConfig {
  readonly lan: PoolConfig;
  readonly wan: PoolConfig;
  /**
   * The gossip encryption key in base64. If it is empty, gossip is not encrypted, unless a keyring
   * file exists.
   */
  readonly encrypt: string;
  readonly verifyIncoming: boolean;
  readonly verifyOutgoing: boolean;
  readonly disableKeyringFile: boolean;
  readonly rejoinAfterLeave: boolean;
  /** Time until other agents remove this one after it failed. 0: their own `reconnectTimeoutMs`. */
  readonly advertiseReconnectTimeoutMs: number;
}

/** TLS of one kind of connection. Files that are not set are "". */
export interface TlsSettings {
  readonly caFile: string;
  /** A directory with the certificates of trusted authorities. It is ignored if `caFile` is set. */
  readonly caPath: string;
  readonly certFile: string;
  readonly keyFile: string;
  /**
   * The oldest accepted version of TLS, in the spelling of the configuration: `tls12` or `TLSv1_2`.
   */
  readonly minVersion: string;
  /** Names of Go's cipher suites. */
  readonly cipherSuites: readonly string[];
  readonly prefersServerCiphers: boolean;
  /** Permitted key exchanges, such as `P-256`. Empty: the default ones. */
  readonly ecdhCurves: readonly string[];
  /** Whether clients must present a certificate. */
  readonly verifyIncoming: boolean;
}

export interface TlsConfig {
  /** The TLS settings of the connections between agents (port 8300). */
  readonly rpc: TlsSettings & {
    /** Calls to servers use TLS, and verify the authority of the certificate. */
    readonly verifyOutgoing: boolean;
    /** Calls also verify that the certificate belongs to a server of the called datacenter. */
    readonly verifyServerHostname: boolean;
  };
  readonly https: TlsSettings;
  readonly grpc: TlsSettings;
  /** The keys whose certificates all connections refuse, as SHA-256 hashes in hexadecimal. */
  readonly revokedKeys: readonly string[];
  /** Whether checks use the agent's certificates. */
  readonly isUsedForChecks: boolean;
  /** The name that such checks expect in certificates. */
  readonly serverName: string;
  readonly autoCertificate: AutoCertificateConfig;
}

/** The certificate that servers issue to this client agent (`auto_encrypt` and `auto_config`). */
export interface AutoCertificateConfig {
  readonly isEnabled: boolean;
  /**
   * Names and IP addresses of that certificate, besides those of this machine's loopback interface.
   */
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
}

/** Settings that client agents get from the servers (`auto_config`). */
export interface AutoConfigSettings {
  /** Whether this client agent requests them. */
  readonly isEnabled: boolean;
  /** A JSON Web Token (JWT) that proves the identity of the node. "": the file contains it. */
  readonly introToken: string;
  readonly introTokenFile: string;
  /** RPC addresses: `host` or `host:port`. */
  readonly serverAddresses: readonly string[];
  /** How this server authorizes such requests; undefined: it refuses them. */
  readonly authorization?: {
    /** The settings of an auth method of type `jwt`. */
    readonly jwt: Readonly<Record<string, unknown>>;
    /**
     * Filters that must all select the claims. They can contain `${node}`, the name of the node.
     */
    readonly claimAssertions: readonly string[];
  };
}

/** The settings of access control lists (ACLs). */
export interface AclConfig {
  readonly enabled: boolean;
  /** Applies where no rule matches. */
  readonly defaultPolicy: "allow" | "deny";
  /** How agents authorize requests while no server responds. */
  readonly downPolicy: "allow" | "deny" | "extend-cache" | "async-cache";
  readonly tokenTtlMs: number;
  readonly policyTtlMs: number;
  readonly roleTtlMs: number;
  /** Requires `list` permission to read the keys under a prefix. */
  readonly enableKeyListPolicy: boolean;
  readonly enableTokenReplication: boolean;
  /** Stores tokens that were set with the API in the data directory. */
  readonly enableTokenPersistence: boolean;
  readonly tokens: TokenSlots & {
    /** Secret of a token with all permissions, which the first leader creates. "": none. */
    readonly initialManagement: string;
  };
}

/** Secrets of the agent's own tokens. "": none. */
export interface TokenSlots {
  /** The token for requests that carry none. */
  readonly default: string;
  /** The token for the agent's own requests. */
  readonly agent: string;
  /** The recovery token. Only this agent accepts it, also while no server responds. */
  readonly agentRecovery: string;
  /** The token with which a server replicates from other datacenters. */
  readonly replication: string;
  /** The token for the services and checks in configuration files that have none of their own. */
  readonly configFileServiceRegistration: string;
  readonly dns: string;
}

/** Returns the configuration with other tokens. */
export function withTokens(config: RuntimeConfig, slots: TokenSlots): RuntimeConfig {
  const { acl } = config;
  return {
    ...config,
    acl: { ...acl, tokens: { ...acl.tokens, ...slots } },
    tokens: tokensInUse(slots),
  };
}

/** Replaces each token that is not set by the one that Consul uses in its place. */
export function tokensInUse(slots: TokenSlots): TokenSlots {
  const agent = slots.agent || slots.default;
  return {
    default: slots.default,
    agent,
    agentRecovery: slots.agentRecovery,
    replication: slots.replication || agent,
    configFileServiceRegistration: slots.configFileServiceRegistration || slots.default,
    dns: slots.dns || slots.default,
  };
}

/** The settings of notifications, which are off without a receiver. */
export interface NotifyConfig {
  readonly receivers: readonly ReceiverConfig[];
  readonly token: string;
  /** The least number of healthy instances, by the name of the service. */
  readonly expect: Readonly<Record<string, number>>;
  /** A secret URL; "" without a heartbeat. */
  readonly heartbeatUrl: string;
  /** The address at which people open the web UI; "" if messages have no links. */
  readonly uiUrl: string;
}

/** A webhook that gets notifications, and the selection of its problems. */
export interface ReceiverConfig {
  readonly name: string;
  /** The URL, of which only the host may be shown. */
  readonly url: string;
  readonly format: string;
  /** Secret values, by the header's name in lower case. */
  readonly headers: Readonly<Record<string, readonly string[]>>;
  readonly level: "critical" | "warning";
  /** Topics of `rollcall status`, in lower case. */
  readonly ignoredTopics: readonly string[];
  /** An empty list selects all services. */
  readonly servicePrefixes: readonly string[];
  /** The time for which a problem must last before it is reported. */
  readonly afterMs: number;
  readonly includesOutput: boolean;
}

export interface RuntimeConfig {
  readonly devMode: boolean;
  readonly server: boolean;
  readonly bootstrap: boolean;
  readonly bootstrapExpect: number;
  readonly isReadReplica: boolean;
  readonly datacenter: string;
  readonly primaryDatacenter: string;
  readonly nodeName: string;
  /**
   * The configured node ID. If it is empty, the ID is read from `<dataDir>/node-id`, or created.
   */
  readonly nodeId: string;
  /** Whether a new node ID is random. Otherwise it is derived from the ID of the machine. */
  readonly disableHostNodeId: boolean;
  readonly nodeMeta: Readonly<Record<string, string>>;
  readonly dataDir: string;
  readonly bindAddr: string;
  readonly advertiseAddr: string;
  readonly advertiseAddrWan: string;
  readonly taggedAddresses: Readonly<Record<string, string>>;
  readonly translateWanAddrs: boolean;
  /**
   * The IP addresses on which the agent serves clients. `httpAddrs` and `httpsAddrs` may also have
   * `unix:///path`.
   */
  readonly clientAddrs: readonly string[];
  readonly httpAddrs: readonly string[];
  readonly httpsAddrs: readonly string[];
  readonly grpcAddrs: readonly string[];
  readonly grpcTlsAddrs: readonly string[];
  /**
   * Whether `ports.grpc_tls` is open by default, and only peers can use it: the server has no
   * certificate of its own.
   */
  readonly isGrpcTlsOnlyForPeers: boolean;
  readonly peeringEnabled: boolean;
  readonly dnsAddrs: readonly string[];
  /** The region and the zone in which the node runs. Both are empty if they are unknown. */
  readonly locality: { readonly region: string; readonly zone: string };
  /** Whether changed configuration files are reloaded without a request. */
  readonly autoReload: boolean;
  /** The ports on which the agent listens. A disabled port is -1. */
  readonly ports: {
    /** The port for DNS queries, over UDP and TCP. */
    readonly dns: number;
    /** The port of the HTTP API and the web UI. */
    readonly http: number;
    /** The port of the HTTP API and the web UI, with TLS. */
    readonly https: number;
    /** The port of the gRPC services for proxies. */
    readonly grpc: number;
    /** The port of the gRPC services for proxies and peers, with TLS. */
    readonly grpcTls: number;
    /** The port for gossip with the agents of this datacenter. */
    readonly serfLan: number;
    /** The port for gossip with the servers of all datacenters. */
    readonly serfWan: number;
    /** The port on which a server receives RPC calls and Raft messages. */
    readonly server: number;
    /** Range of the ports of sidecars that define none; -1: there is no range. */
    readonly sidecarMin: number;
    /** The last port of the range for sidecars. */
    readonly sidecarMax: number;
    /** Ports on which proxies expose checks. */
    readonly exposeMin: number;
    /** The last port on which proxies expose checks. */
    readonly exposeMax: number;
  };
  /**
   * Owner (name or number), group (number) and mode (octal) of Unix sockets. "": the system's
   * default.
   */
  readonly unixSockets: { readonly user: string; readonly group: string; readonly mode: string };
  /** The tokens to use, derived from `acl.tokens`. */
  readonly tokens: TokenSlots;
  readonly acl: AclConfig;
  readonly tls: TlsConfig;
  readonly autoConfig: AutoConfigSettings;
  readonly gossip: GossipConfig;
  readonly dnsDomain: string;
  readonly dnsAltDomain: string;
  readonly dns: DnsConfig;
  readonly raft: {
    /** Multiplies Raft's timeouts: 1 to 10. */
    readonly multiplier: number;
    /** Number of new log entries that trigger a snapshot. */
    readonly snapshotThreshold: number;
    /** Whether a small state gets snapshots sooner. False if the operator set that number. */
    readonly takesEarlySnapshots: boolean;
    readonly snapshotIntervalMs: number;
    /** Number of log entries to keep after a snapshot. */
    readonly trailingLogs: number;
  };
  /** Unknown types of records and log commands that a server drops. */
  readonly skipRecordTypes: readonly number[];
  /** Initial autopilot configuration of a new cluster. Operators can change it later. */
  readonly autopilot: {
    readonly cleanupDeadServers: boolean;
    readonly lastContactThresholdMs: number;
    readonly maxTrailingLogs: number;
    readonly minQuorum: number;
    readonly serverStabilizationTimeMs: number;
  };
  readonly limits: {
    readonly httpMaxConnsPerClient: number;
    readonly httpsHandshakeTimeoutMs: number;
    readonly rpcMaxConnsPerClient: number;
    readonly rpcHandshakeTimeoutMs: number;
    /** Time for a server to respond to a call that does not wait for a change. 0: no limit. */
    readonly rpcClientTimeoutMs: number;
    /** Calls of this agent to the servers in a second. Not positive: no limit. */
    readonly rpcRate: number;
    readonly rpcMaxBurst: number;
    readonly kvMaxValueSizeBytes: number;
    readonly transparentProxyMaxServices: number;
    /** Versions of a key that servers return. 0: the history has no values. */
    readonly kvVersions: number;
    /** Size of the memory budget. 0: it follows from the machine. */
    readonly memoryMaxBytes: number;
    /** The storage quota in bytes. With 0, it is computed from the machine's memory. */
    readonly storageMaxBytes: number;
    readonly txnMaxReqLenBytes: number;
  };
  /** Requests that a server handles in a second; -1: unlimited. */
  readonly requestLimits: {
    /** How the limits apply: `disabled`, `permissive` (only logs) or `enforcing`. */
    readonly mode: string;
    readonly readRate: number;
    readonly writeRate: number;
  };
  readonly http: {
    readonly blockEndpoints: readonly string[];
    readonly responseHeaders: Readonly<Record<string, string>>;
    readonly allowWriteHttpFrom: readonly string[];
    /** Host names by which the agent can be addressed on loopback addresses. */
    readonly allowedHosts: readonly string[];
    readonly maxHeaderBytes: number;
    readonly disableUnprintableCharFilter: boolean;
    /** Whether requests with `?cached` may use the agent cache. */
    readonly useCache: boolean;
  };
  readonly defaultQueryTimeMs: number;
  readonly maxQueryTimeMs: number;
  readonly discoveryMaxStaleMs: number;
  /**
   * The first two limit the background queries of each cached result. The rate is per second; -1:
   * no limit.
   */
  readonly cache: Readonly<Record<"fetchRate" | "fetchMaxBurst" | "persistMs", number>>;
  readonly usage: { readonly isEnabled: boolean };
  readonly history: { readonly retentionMs: number; readonly excludePrefixes: readonly string[] };
  readonly sessionTtlMinMs: number;
  readonly checkUpdateIntervalMs: number;
  readonly checkOutputMaxSizeBytes: number;
  readonly discardCheckOutput: boolean;
  readonly enableLocalScriptChecks: boolean;
  readonly enableRemoteScriptChecks: boolean;
  /** Whether the agent ignores the jobs of `consul exec`. */
  readonly disableRemoteExec: boolean;
  readonly disableExternalChecks: boolean;
  readonly externalCheckTargets: readonly string[];
  readonly leaveOnTerminate: boolean;
  readonly skipLeaveOnInterrupt: boolean;
  /** Maximum time that an RPC waits for a leader. */
  readonly rpcHoldTimeoutMs: number;
  readonly enableStreaming: boolean;
  readonly leaveDrainTimeMs: number;
  /** The longest time for which a server can have been stopped and still start with its data. */
  readonly serverRejoinAgeMaxMs: number;
  readonly logLevel: "TRACE" | "DEBUG" | "INFO" | "WARN" | "ERR";
  readonly logJson: boolean;
  readonly logFile: {
    /** The path of the log file. If it is empty, no file is written. */
    readonly path: string;
    /** The size at which the file is rotated. 0 means no limit. */
    readonly rotateBytes: number;
    readonly rotateDurationMs: number;
    /** Number of rotated files to keep. 0: all, -1: none. */
    readonly rotateMaxFiles: number;
  };
  /** The settings of the audit log. */
  readonly audit: {
    readonly enabled: boolean;
    /** The files that receive the audit log. `path` means the same as for `log_file`. */
    readonly sinks: readonly RuntimeConfig["logFile"][];
  };
  readonly notify: NotifyConfig;
  /** The settings of the service mesh. */
  readonly connect: {
    /** Whether a server issues certificates for it. A client agent only reports the value. */
    readonly isEnabled: boolean;
    /**
     * Whether the configuration asks for them. Otherwise the authority is created at the first
     * request.
     */
    readonly isRequested: boolean;
    /** Whether this server issues certificates to client agents without one. */
    readonly signsClientAgents: boolean;
    /** Provider of the certificate authority of a new cluster. */
    readonly caProvider: string;
    /** Settings of the certificate authority of a new cluster, by their names in the API. */
    readonly caConfig: Readonly<Record<string, unknown>>;
  };
  /** WAN federation through mesh gateways. */
  readonly gatewayFederation: {
    readonly isEnabled: boolean;
    /**
     * The mesh gateways of the primary datacenter, as `host:port` or as entries with a cloud
     * provider.
     */
    readonly primaryGateways: readonly string[];
    readonly discoveryIntervalMs: number;
  };
  readonly syslog: { readonly isEnabled: boolean; readonly facility: string };
  readonly pidFile: string;
  readonly telemetry: {
    readonly metricsPrefix: string;
    /** Omits the hostname from the names of gauges. */
    readonly disableHostname: boolean;
    /** Whether the leader exports the number of instances of each service in each status. */
    readonly serviceHealth: boolean;
    /**
     * The filters for the names of metrics: `+prefix` includes metrics, `-prefix` excludes them.
     * The longest matching prefix wins.
     */
    readonly prefixFilter: readonly string[];
    /** Whether the metrics that match no filter are reported. */
    readonly filterDefault: boolean;
    /**
     * How long a metric stays in the Prometheus format after its last update. 0 disables that
     * format.
     */
    readonly prometheusRetentionMs: number;
    /** The `host:port` of a statsd server. If it is empty, nothing is sent. */
    readonly statsdAddress: string;
    readonly statsiteAddress: string;
    readonly dogstatsdAddress: string;
    readonly dogstatsdTags: readonly string[];
  };
  /** Whether network coordinates are switched off. `?near=` then has no effect. */
  readonly disableCoordinates: boolean;
  /** Whether the registrations of proxies include settings from config entries. */
  readonly enableCentralServiceConfig: boolean;
  /**
   * Whether connections without an intention are allowed. With "", `acl.default_policy` decides.
   */
  readonly defaultIntentionPolicy: "" | "allow" | "deny";
  readonly enableDebug: boolean;
  readonly ui: {
    readonly isEnabled: boolean;
    /** The directory with the files of another UI, or "" for the built-in UI. */
    readonly directory: string;
    /** The URL path below which the UI is served, with a slash at both ends. */
    readonly contentPath: string;
    /** URLs of dashboards by the kind of page, with placeholders such as `{{Service.Name}}`. */
    readonly dashboardUrls: Readonly<Record<string, string>>;
    readonly metricsProvider: string;
    readonly metricsProxy: {
      /** The URL to which the proxy forwards requests, or "" if there is no proxy. */
      readonly baseUrl: string;
      readonly headers: readonly Readonly<Record<"name" | "value", string>>[];
      /**
       * The whole paths of the backend that may be requested. If the list is empty, all are
       * allowed.
       */
      readonly allowedPaths: readonly string[];
    };
  };
  readonly services: readonly ServiceDefinition[];
  readonly checks: readonly CheckDefinition[];
  /** Registration of the containers that run on this machine. */
  readonly containers: {
    readonly isEnabled: boolean;
    /** Address of the engine; "": the environment variable DOCKER_HOST, or Docker's socket. */
    readonly host: string;
  };
  /** Backups that the leader makes if `path` or `s3` is set. */
  readonly backup: {
    readonly intervalMs: number;
    /** Number of backups to keep from each server; 0: all. */
    readonly retain: number;
    /** The path of a directory, or "". */
    readonly path: string;
    /** The URL of a bucket (backup-location.ts), or "". */
    readonly s3: string;
    /** A secret key of `age`, or "". */
    readonly secretKey: string;
    readonly publicKeys: readonly string[];
    readonly shouldEncrypt: boolean;
  };
  /** KV prefixes to copy from other datacenters. */
  readonly replicate: readonly KvReplication[];
  /**
   * Config entries that the leader creates if they do not exist. The agent validates them at its
   * start.
   */
  readonly bootstrapEntries: readonly Readonly<Record<string, unknown>>[];
  /** The entries of `watches`. They are not validated until the agent starts them. */
  readonly watches: readonly Readonly<Record<string, unknown>>[];
}

/**
 * Returns whether Envoy admits a source to which no intention applies. As in Consul, the default
 * policy applies also without ACLs.
 */
export function allowsConnectionsByDefault({
  acl,
  defaultIntentionPolicy,
}: Pick<RuntimeConfig, "acl" | "defaultIntentionPolicy">): boolean {
  return (defaultIntentionPolicy || acl.defaultPolicy) === "allow";
}

/** A configuration with its warnings. */
export interface LoadedConfig {
  readonly config: RuntimeConfig;
  /**
   * Returns the value or default of every key, for "DebugConfig" in `/v1/agent/self`. Durations are
   * Go durations.
   */
  readonly debugConfig: () => Readonly<Record<string, unknown>>;
  /** The values of the keys that are set. */
  readonly given: ReadonlyMap<string, unknown>;
  /** The problems that do not prevent a start. The caller logs them as warnings. */
  readonly warnings: readonly string[];
}
