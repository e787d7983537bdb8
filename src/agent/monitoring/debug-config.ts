/**
 * `DebugConfig` of `/v1/agent/self`: the effective configuration under Consul's internal names.
 * Settings without an effect are included, as in Consul. Nomad places jobs of the service mesh by
 * `ConnectEnabled`, `GRPCPort` and `GRPCTLSPort`.
 */
import { sortedEntries } from "../../collections/index.ts";
import { KEYS, withoutSecrets, type LoadedConfig, type RuntimeConfig } from "../../config/index.ts";
import { formatDuration, MILLISECOND, SECOND } from "../../encoding/go/index.ts";
import { BUILD_DATE, CONSUL_VERSION } from "../../model/index.ts";
import { hostPort } from "../../platform/index.ts";

type Values = ReturnType<LoadedConfig["debugConfig"]>;

/** Returns the values of the keys whose row has a `debugName`. */
const namedValues = (values: Values): Values =>
  Object.fromEntries(
    KEYS.flatMap(({ key, debugName }) =>
      debugName === undefined ? [] : [[debugName, values[key]]],
    ),
  );

/** The values of `DebugConfig` that no setting can change. */
const FIXED = {
  AEInterval: "1m0s",
  CheckDeregisterIntervalMin: "1m0s",
  CheckReapInterval: "30s",
  ConsulCoordinateUpdateBatchSize: 128,
  ConsulCoordinateUpdateMaxBatches: 5,
  EnterpriseRuntimeConfig: {},
  Revision: "",
  SegmentLimit: 64,
  SegmentNameLimit: 64,
  SyncCoordinateIntervalMin: "15s",
  SyncCoordinateRateTarget: 64,
  VersionPrerelease: "",
} as const;

export interface DebugConfigOptions {
  readonly config: RuntimeConfig;
  readonly debugConfig: LoadedConfig["debugConfig"];
  readonly nodeId: string;
}

/**
 * Returns `DebugConfig` of `/v1/agent/self`. Secrets are replaced by "hidden", even empty ones.
 * Names are sorted, as Go prints a map.
 */
export function effectiveConfig({
  config,
  debugConfig,
  nodeId,
}: DebugConfigOptions): Record<string, unknown> {
  const values = debugConfig();
  const all = {
    ...FIXED,
    ...namedValues(values),
    ...derivedSettings(config, values),
    ...identity(config, nodeId),
    ...addresses(config),
    ...limits(config),
    ACLsEnabled: config.acl.enabled,
    ConnectEnabled: config.connect.isEnabled,
    DNSRecursors: config.dns.recursion.recursors,
    DNSSOA: {
      Expire: config.dns.soa.expireS,
      Minttl: config.dns.soa.minTtlS,
      Refresh: config.dns.soa.refreshS,
      Retry: config.dns.soa.retryS,
    },
    DNSServiceTTL: goDurations(config.dns.serviceTtlS),
    Logging: logging(config, values),
    Telemetry: telemetry(config, values),
    Checks: config.checks,
    Services: config.services,
  };
  return sortedByKey(Object.fromEntries(Object.entries(all).map(withoutSecrets)));
}

/** Returns the settings that are nested, or that Consul converts. */
// oxlint-disable-next-line max-lines-per-function -- A plain table of settings.
function derivedSettings(config: RuntimeConfig, values: Values): object {
  const { acl, gossip, locality, requestLimits, tls, ui } = config;
  const toRate = (rate: number): number => (rate < 0 ? Number.MAX_VALUE : rate);
  const hasLocality = locality.region !== "" || locality.zone !== "";
  return {
    ReadReplica: config.isReadReplica,
    ACLInitialManagementToken: "",
    ACLResolverSettings: {
      ACLDefaultPolicy: acl.defaultPolicy,
      ACLDownPolicy: acl.downPolicy,
      ACLPolicyTTL: formatDuration(acl.policyTtlMs * MILLISECOND),
      ACLRoleTTL: formatDuration(acl.roleTtlMs * MILLISECOND),
      ACLTokenTTL: formatDuration(acl.tokenTtlMs * MILLISECOND),
      ACLsEnabled: acl.enabled,
      Datacenter: config.datacenter,
      NodeName: config.nodeName,
    },
    ACLTokens: {
      ACLAgentRecoveryToken: "",
      ACLAgentToken: "",
      ACLConfigFileRegistrationToken: "",
      ACLDefaultToken: "",
      ACLReplicationToken: "",
      DataDir: config.dataDir,
      EnablePersistence: acl.enableTokenPersistence,
    },
    AutoConfig: {
      Authorizer: { Enabled: values["auto_config.authorization.enabled"] },
      DNSSANs: values["auto_config.dns_sans"],
      Enabled: values["auto_config.enabled"],
      IPSANs: values["auto_config.ip_sans"],
      IntroToken: "",
      IntroTokenFile: values["auto_config.intro_token_file"],
      ServerAddresses: values["auto_config.server_addresses"],
    },
    BuildDate: BUILD_DATE.replace("T", " ").replace("Z", " +0000 UTC"),
    Cache: {
      EntryFetchMaxBurst: config.cache.fetchMaxBurst,
      EntryFetchRate: toRate(config.cache.fetchRate),
    },
    GRPCTLSPort: config.ports.grpcTls,
    Locality: hasLocality ? { Region: locality.region, Zone: locality.zone } : null,
    RPCConfig: { EnableStreaming: config.server && config.enableStreaming },
    RPCRateLimit: toRate(config.limits.rpcRate),
    RequestLimitsMode: ["disabled", "permissive", "enforcing"].indexOf(requestLimits.mode),
    RequestLimitsReadRate: toRate(requestLimits.readRate),
    RequestLimitsWriteRate: toRate(requestLimits.writeRate),
    StaticRuntimeConfig: {
      EncryptVerifyIncoming: gossip.verifyIncoming,
      EncryptVerifyOutgoing: gossip.verifyOutgoing,
    },
    TLS: {
      AutoTLS: tls.autoCertificate.isEnabled,
      Domain: config.dnsDomain,
      EnableAgentTLSForChecks: tls.isUsedForChecks,
      GRPC: { ...tlsSettings(tls.grpc), UseAutoCert: values["tls.grpc.use_auto_cert"] },
      HTTPS: tlsSettings(tls.https),
      InternalRPC: {
        ...tlsSettings(tls.rpc),
        VerifyOutgoing: tls.rpc.verifyOutgoing,
        VerifyServerHostname: tls.rpc.verifyServerHostname,
      },
      NodeName: config.nodeName,
      ServerMode: config.server,
      ServerName: values.server_name,
    },
    UIConfig: {
      ContentPath: ui.contentPath,
      DashboardURLTemplates: sortedByKey(ui.dashboardUrls),
      Dir: ui.directory,
      Enabled: ui.isEnabled,
      MetricsProvider: ui.metricsProvider,
      MetricsProxy: {
        AddHeaders: ui.metricsProxy.headers.map(({ name }) => ({ Name: name, Value: "hidden" })),
        BaseURL: ui.metricsProxy.baseUrl,
        PathAllowlist: ui.metricsProxy.allowedPaths,
      },
    },
    VersionMetadata: "",
  };
}

const tlsSettings = (settings: RuntimeConfig["tls"]["grpc"]): object => ({
  CAFile: settings.caFile,
  CAPath: settings.caPath,
  CertFile: settings.certFile,
  CipherSuites: settings.cipherSuites,
  KeyFile: "",
  TLSMinVersion: (settings.minVersion || "tls12").replace(/^tls1/, "TLSv1_"),
  UseAutoCert: false,
  VerifyIncoming: settings.verifyIncoming,
  VerifyOutgoing: false,
  VerifyServerHostname: false,
});

function identity(config: RuntimeConfig, nodeId: string): object {
  return {
    Bootstrap: config.bootstrap,
    BootstrapExpect: config.bootstrapExpect,
    DNSAltDomain: config.dnsAltDomain,
    DNSDomain: config.dnsDomain,
    DataDir: config.dataDir,
    Datacenter: config.datacenter,
    DevMode: config.devMode,
    DisableHostNodeID: config.disableHostNodeId,
    DisableRemoteExec: config.disableRemoteExec,
    EnableDebug: config.enableDebug,
    EnableLocalScriptChecks: config.enableLocalScriptChecks,
    EnableRemoteScriptChecks: config.enableRemoteScriptChecks,
    LeaveOnTerm: config.leaveOnTerminate,
    NodeID: nodeId,
    NodeMeta: sortedByKey(config.nodeMeta),
    NodeName: config.nodeName,
    PrimaryDatacenter: config.primaryDatacenter,
    ServerMode: config.server,
    SkipLeaveOnInt: config.skipLeaveOnInterrupt,
    TranslateWANAddrs: config.translateWanAddrs,
    Version: CONSUL_VERSION,
  };
}

function addresses(config: RuntimeConfig): object {
  const { ports, advertiseAddr, advertiseAddrWan, bindAddr, gossip } = config;
  return {
    AdvertiseAddrLAN: advertiseAddr,
    AdvertiseAddrWAN: advertiseAddrWan,
    BindAddr: bindAddr,
    ClientAddrs: config.clientAddrs,
    DNSAddrs: ["tcp", "udp"].flatMap((network) => urls(network, config.dnsAddrs, ports.dns)),
    DNSPort: ports.dns,
    GRPCAddrs: ports.grpc > 0 ? urls("tcp", config.grpcAddrs, ports.grpc) : [],
    GRPCPort: ports.grpc,
    GRPCTLSAddrs:
      ports.grpcTls > 0 && !config.isGrpcTlsOnlyForPeers
        ? urls("tcp", config.grpcTlsAddrs, ports.grpcTls)
        : [],
    HTTPAddrs: urls("tcp", config.httpAddrs, ports.http),
    HTTPPort: ports.http,
    HTTPSAddrs: urls("tcp", config.httpsAddrs, ports.https),
    HTTPSPort: ports.https,
    RPCAdvertiseAddr: tcpUrl(advertiseAddr, ports.server),
    RPCBindAddr: tcpUrl(bindAddr, ports.server),
    SerfAdvertiseAddrLAN: tcpUrl(advertiseAddr, ports.serfLan),
    SerfAdvertiseAddrWAN: tcpUrl(advertiseAddrWan, ports.serfWan),
    SerfBindAddrLAN: tcpUrl(gossip.lan.bindAddr, ports.serfLan),
    SerfBindAddrWAN: tcpUrl(gossip.wan.bindAddr, ports.serfWan),
    SerfPortLAN: ports.serfLan,
    SerfPortWAN: ports.serfWan,
    ServerPort: ports.server,
    TaggedAddresses: config.taggedAddresses,
  };
}

/**
 * Returns the URLs of a listener on each host. Returns no URL for a disabled port. Socket paths are
 * returned unchanged.
 */
function urls(network: string, hosts: readonly string[], port: number): readonly string[] {
  return hosts.flatMap((host) => {
    if (host.startsWith("unix://")) return [host];
    return port < 0 ? [] : [`${network}://${hostPort({ host, port })}`];
  });
}
const tcpUrl = (host: string, port: number): string => `tcp://${hostPort({ host, port })}`;

function limits({ limits, checkOutputMaxSizeBytes }: RuntimeConfig): object {
  return {
    CheckOutputMaxSize: checkOutputMaxSizeBytes,
    HTTPMaxConnsPerClient: limits.httpMaxConnsPerClient,
    KVMaxValueSize: limits.kvMaxValueSizeBytes,
    TxnMaxReqLen: limits.txnMaxReqLenBytes,
  };
}

function goDurations(seconds: Readonly<Record<string, number>>): Record<string, string> {
  const texts = Object.entries(seconds).map(([name, s]) => [name, formatDuration(s * SECOND)]);
  return sortedByKey(Object.fromEntries(texts) as Record<string, string>);
}

function logging({ logJson, logLevel, logFile }: RuntimeConfig, values: Values): object {
  return {
    EnableSyslog: values.enable_syslog,
    LogFilePath: logFile.path,
    LogJSON: logJson,
    LogLevel: logLevel,
    LogRotateBytes: logFile.rotateBytes,
    LogRotateDuration: formatDuration(logFile.rotateDurationMs * MILLISECOND),
    LogRotateMaxFiles: logFile.rotateMaxFiles,
    Name: "",
    SyslogFacility: values.syslog_facility,
  };
}

const CIRCONUS = {
  APIApp: "api_app",
  APIToken: "api_token",
  APIURL: "api_url",
  BrokerID: "broker_id",
  BrokerSelectTag: "broker_select_tag",
  CheckDisplayName: "check_display_name",
  CheckForceMetricActivation: "check_force_metric_activation",
  CheckID: "check_id",
  CheckInstanceID: "check_instance_id",
  CheckSearchTag: "check_search_tag",
  CheckTags: "check_tags",
  SubmissionInterval: "submission_interval",
  SubmissionURL: "submission_url",
} as const;

function telemetry(config: RuntimeConfig, values: Values): Record<string, unknown> {
  const { prefixFilter, prometheusRetentionMs, ...of } = config.telemetry;
  const retention = formatDuration(prometheusRetentionMs * MILLISECOND);
  const prefixesWith = (sign: string): readonly string[] =>
    prefixFilter.filter((rule) => rule.startsWith(sign)).map((rule) => rule.slice(1));
  const circonus = Object.entries(CIRCONUS).map(
    ([name, key]) => [`Circonus${name}`, values[`telemetry.circonus_${key}`]] as const,
  );
  const all = {
    ...Object.fromEntries(circonus),
    AllowedPrefixes: prefixesWith("+"),
    BlockedPrefixes: prefixesWith("-"),
    Disable: false,
    DisableHostname: of.disableHostname,
    DogstatsdAddr: of.dogstatsdAddress,
    DogstatsdTags: of.dogstatsdTags,
    FilterDefault: of.filterDefault,
    MetricsPrefix: of.metricsPrefix,
    PrometheusOpts: { Expiration: retention, Name: of.metricsPrefix },
    StatsdAddr: of.statsdAddress,
    StatsiteAddr: of.statsiteAddress,
  };
  return sortedByKey(all);
}

/** Sorts by key, as Go prints a map. */
export function sortedByKey<T>(map: Readonly<Record<string, T>>): Record<string, T> {
  return Object.fromEntries(sortedEntries(map));
}
