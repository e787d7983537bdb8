/** A simulated platform with files, and a default configuration, for tests. */
import type { GossipConfig, PoolConfig, RuntimeConfig, TokenSlots } from "./runtime-config.ts";
import { simPlatform, type SimPlatform } from "../platform/sim/index.ts";

export const PRIVATE_ADDRESS = "10.0.0.5";

/** @param files texts by path; directories are created */
export async function platformWithFiles(
  files: Readonly<Record<string, string>> = {},
): Promise<SimPlatform> {
  const platform = simPlatform({ seed: "config", hostname: "host-1" });
  platform.network.addInterface({ name: "eth0", address: PRIVATE_ADDRESS, internal: false });
  for (const [path, text] of Object.entries(files)) {
    const directory = path.slice(0, path.lastIndexOf("/"));
    if (directory !== "") await platform.disk.makeDirectory(directory);
    await platform.disk.replace(path, new TextEncoder().encode(text));
  }
  return platform;
}

const pool: PoolConfig = {
  bindAddr: "127.0.0.1",
  startJoin: [],
  retryJoin: [],
  retryIntervalMs: 30_000,
  retryMax: 0,
  allowedCidrs: [],
  reconnectTimeoutMs: 259_200_000,
  gossipIntervalMs: 100,
  gossipNodes: 3,
  probeIntervalMs: 100,
  probeTimeoutMs: 100,
  retransmitMult: 4,
  suspicionMult: 3,
};

/** The gossip settings of `-dev`. */
const devGossip: GossipConfig = {
  lan: pool,
  wan: pool,
  encrypt: "",
  verifyIncoming: true,
  verifyOutgoing: true,
  disableKeyringFile: true,
  rejoinAfterLeave: false,
  advertiseReconnectTimeoutMs: 0,
};

export const NO_TOKENS: TokenSlots = {
  default: "",
  agent: "",
  agentRecovery: "",
  replication: "",
  configFileServiceRegistration: "",
  dns: "",
};

const NO_TLS = {
  caFile: "",
  caPath: "",
  certFile: "",
  keyFile: "",
  minVersion: "",
  cipherSuites: [],
  prefersServerCiphers: false,
  verifyIncoming: false,
};

/** A server with `-dev` and Consul's defaults. */
export const testConfig: RuntimeConfig = {
  devMode: true,
  server: true,
  bootstrap: false,
  bootstrapExpect: 0,
  datacenter: "dc1",
  primaryDatacenter: "dc1",
  nodeName: "n1",
  nodeId: "",
  nodeMeta: {},
  dataDir: "",
  bindAddr: "127.0.0.1",
  advertiseAddr: "127.0.0.1",
  advertiseAddrWan: "127.0.0.1",
  taggedAddresses: { lan: "127.0.0.1", wan: "127.0.0.1" },
  translateWanAddrs: false,
  clientAddrs: ["127.0.0.1"],
  httpsAddrs: ["127.0.0.1"],
  grpcAddrs: ["127.0.0.1"],
  grpcTlsAddrs: ["127.0.0.1"],
  tls: {
    rpc: { ...NO_TLS, verifyOutgoing: false, verifyServerHostname: false },
    https: NO_TLS,
    isUsedForChecks: false,
    serverName: "n1",
    autoCertificate: { isEnabled: false, dnsNames: [], ipAddresses: [] },
  },
  httpAddrs: ["127.0.0.1"],
  dnsAddrs: ["127.0.0.1"],
  ports: {
    dns: 8600,
    http: 8500,
    https: -1,
    grpc: -1,
    grpcTls: -1,
    serfLan: 8301,
    serfWan: 8302,
    server: 8300,
    sidecarMin: 21000,
    sidecarMax: 21255,
    exposeMin: 21500,
    exposeMax: 21755,
  },
  gossip: devGossip,
  unixSockets: { user: "", group: "", mode: "" },
  dnsDomain: "consul.",
  dnsAltDomain: "",
  dns: {
    allowStale: true,
    maxStaleMs: 0,
    nodeTtlS: 0,
    serviceTtlS: {},
    onlyPassing: false,
    aRecordLimit: 0,
    udpAnswerLimit: 3,
    enableTruncate: false,
    disableCompression: false,
    enableAdditionalNodeMetaTxt: true,
    soa: { refreshS: 3600, retryS: 600, expireS: 86_400, minTtlS: 0 },
  },
  raft: {
    multiplier: 1,
    snapshotThreshold: 16_384,
    snapshotIntervalMs: 30_000,
    trailingLogs: 10_240,
  },
  autopilot: {
    cleanupDeadServers: true,
    lastContactThresholdMs: 200,
    maxTrailingLogs: 250,
    minQuorum: 0,
    serverStabilizationTimeMs: 10_000,
  },
  requestLimits: { mode: "disabled", readRate: -1, writeRate: -1 },
  limits: {
    httpMaxConnsPerClient: 200,
    httpsHandshakeTimeoutMs: 5000,
    rpcMaxConnsPerClient: 100,
    rpcHandshakeTimeoutMs: 5000,
    kvMaxValueSizeBytes: 524_288,
    kvVersions: 20,
    txnMaxReqLenBytes: 524_288,
  },
  locality: { region: "", zone: "" },
  autoReload: false,
  http: {
    blockEndpoints: [],
    responseHeaders: {},
    allowWriteHttpFrom: [],
    allowedHosts: [],
    maxHeaderBytes: 1_048_576,
    disableUnprintableCharFilter: false,
    useCache: true,
    apiCompatibility: "current",
  },
  defaultQueryTimeMs: 300_000,
  maxQueryTimeMs: 600_000,
  discoveryMaxStaleMs: 0,
  sessionTtlMinMs: 10_000,
  checkUpdateIntervalMs: 300_000,
  checkOutputMaxSizeBytes: 4096,
  discardCheckOutput: false,
  enableLocalScriptChecks: false,
  enableRemoteScriptChecks: false,
  disableRemoteExec: true,
  disableExternalChecks: false,
  leaveOnTerminate: false,
  skipLeaveOnInterrupt: true,
  rpcHoldTimeoutMs: 7000,
  leaveDrainTimeMs: 5000,
  logLevel: "DEBUG",
  logJson: false,
  logFile: { path: "", rotateBytes: 0, rotateDurationMs: 86_400_000, rotateMaxFiles: 0 },
  audit: { enabled: false, sinks: [] },
  autoConfig: { isEnabled: false, introToken: "", introTokenFile: "", serverAddresses: [] },
  connect: { isEnabled: false, isRequested: false, signsClientAgents: false, caConfig: {} },
  syslog: { isEnabled: false, facility: "LOCAL0" },
  pidFile: "",
  tokens: NO_TOKENS,
  acl: {
    enabled: false,
    defaultPolicy: "allow",
    downPolicy: "extend-cache",
    tokenTtlMs: 30_000,
    policyTtlMs: 30_000,
    roleTtlMs: 30_000,
    enableKeyListPolicy: false,
    enableTokenReplication: false,
    enableTokenPersistence: false,
    tokens: { ...NO_TOKENS, initialManagement: "" },
  },
  telemetry: {
    metricsPrefix: "consul",
    disableHostname: false,
    prefixFilter: [],
    filterDefault: true,
    prometheusRetentionMs: 0,
    statsdAddress: "",
    statsiteAddress: "",
    dogstatsdAddress: "",
    dogstatsdTags: [],
  },
  disableCoordinates: false,
  enableCentralServiceConfig: true,
  defaultIntentionPolicy: "",
  enableDebug: false,
  ui: { isEnabled: false, directory: "", contentPath: "/ui/", dashboardUrls: {} },
  services: [],
  checks: [],
  containers: { isEnabled: false, host: "" },
  backup: { intervalMs: 3_600_000, retain: 24, path: "", s3: "" },
  replicate: [],
  bootstrapEntries: [],
  watches: [],
};
