/**
 * Validates the whole configuration with Consul's error texts. Only the first error is reported,
 * like in Consul.
 */
import { isPlainMap } from "../encoding/hcl/index.ts";
import { formatErrorList, messageOf } from "../errors/index.ts";
import { decodeBase64, goQuote } from "../encoding/go/index.ts";
import {
  ECDH_CURVES,
  isLaterRecordType,
  unsupportedFieldOf,
  validateUuid,
  validateMetadata,
} from "../model/index.ts";
import { isSocket } from "./address-settings.ts";
import { parseBackupLocation } from "./backup-location.ts";
import { parseLogLevel } from "./derive-config.ts";
import { wantsGrpcTls } from "./derive-tls.ts";
import { isAnyAddress, isCidr, isIp } from "./ip.ts";
import { findRefusedKeys } from "./keys-without-effect.ts";
import type { RuntimeConfig } from "./runtime-config.ts";
import type { Settings } from "./settings.ts";
import { syslogFacility } from "./syslog-facility.ts";

/** Returns an error text, or undefined. */
type Rule = (config: RuntimeConfig, settings: Settings) => string | undefined;

const DATACENTER = /^[a-z0-9_-]+$/;
const RAFT_MULTIPLIER_MAX = 10;
const BACKUP_INTERVAL_MIN_MS = 60_000;
/**
 * The smallest memory budget that can be configured. A smaller budget would refuse a transaction of
 * the size that Consul allows.
 */
const MEMORY_MIN_BYTES = 16 * 1024 * 1024;
const REJOIN_AGE_MIN_MS = 6 * 3_600_000;
const PERSIST_MAX_MS = 72 * 3_600_000;
const nonNegative =
  (key: string): Rule =>
  (_, settings) =>
    settings.number(key) < 0
      ? `${key} cannot be ${settings.number(key)}. Must be greater than or equal to zero`
      : undefined;
const positive =
  (key: string): Rule =>
  (_, settings) =>
    settings.has(key) && settings.number(key) <= 0
      ? `${key} must be strictly positive, was: ${settings.number(key)}`
      : undefined;
const portRange =
  (kind: "proxy" | "sidecar" | "expose"): Rule =>
  (_, settings) =>
    settings.number(`ports.${kind}_min_port`) > settings.number(`ports.${kind}_max_port`)
      ? `${kind}_min_port must be less than ${kind}_max_port. To disable, set both to zero.`
      : undefined;
const cidrs =
  (key: string): Rule =>
  (_, settings) => {
    const bad = settings.texts(key).filter((cidr) => !isCidr(cidr));
    if (bad.length === 0) return undefined;
    return `${key}: ${formatErrorList(bad.map((cidr) => `invalid cidr: ${cidr}`))}`;
  };

function validateGatewayFederation(config: RuntimeConfig): string | undefined {
  const { gatewayFederation, server, nodeName, gossip, tls, datacenter } = config;
  const enabled = "'connect.enable_mesh_gateway_wan_federation = true'";
  const isPrimary = datacenter === config.primaryDatacenter;
  if (gatewayFederation.primaryGateways.length > 0) {
    if (!server) return "'primary_gateways' requires 'server = true'";
    if (isPrimary) return "'primary_gateways' should only be configured in a secondary datacenter";
  }
  if (!gatewayFederation.isEnabled) return undefined;
  if (!server) return `${enabled} requires 'server = true'`;
  if (!config.connect.isEnabled) return `${enabled} requires 'connect.enabled = true'`;
  if (nodeName.includes("/")) {
    return `${enabled} requires that 'node_name' not contain '/' characters`;
  }
  if (gossip.wan.retryJoin.length + gossip.wan.startJoin.length > 0) {
    return `'retry_join_wan' is incompatible with ${enabled}`;
  }
  const hasFiles = tls.rpc.certFile !== "" && tls.rpc.caFile + tls.rpc.caPath !== "";
  return hasFiles ? undefined : `${enabled} requires a certificate and its authority in 'tls'`;
}

/** Accepts blocks of any form, as long as each value in them is false. */
const enablesGate = (value: unknown): boolean =>
  typeof value === "object" && value !== null
    ? Object.values(value).some(enablesGate)
    : Boolean(value) && value !== "false";

const RULES: readonly Rule[] = [
  ({ limits: { memoryMaxBytes } }) =>
    memoryMaxBytes > 0 && memoryMaxBytes < MEMORY_MIN_BYTES
      ? `limits.memory_max_bytes must be 0 or at least ${MEMORY_MIN_BYTES}, was: ${memoryMaxBytes}`
      : undefined,
  portRange("proxy"),
  portRange("sidecar"),
  portRange("expose"),
  cidrs("serf_lan_allowed_cidrs"),
  cidrs("serf_wan_allowed_cidrs"),
  ({ externalCheckTargets }) => {
    const bad = externalCheckTargets.find(
      (target) => !isCidr(target) && !isIp(target) && !/^(\*\.)?[\w.-]+$/.test(target),
    );
    if (bad === undefined) return undefined;
    return `external_check_targets: ${JSON.stringify(bad)} must be a network, address or name without a port`;
  },
  ({ http }) => {
    const bad = http.allowWriteHttpFrom.find((cidr) => !isCidr(cidr));
    if (bad === undefined) return undefined;
    return formatErrorList([`allow_write_http_from: invalid cidr: ${bad}`]);
  },
  ({ tls: { rpc, https, grpc } }) =>
    validateCipherSuites([rpc, https, grpc].flatMap(({ cipherSuites }) => cipherSuites)),
  ({ tls: { rpc, https, grpc } }) => {
    const curves = [rpc, https, grpc].flatMap(({ ecdhCurves }) => ecdhCurves);
    const unknown = curves.find((name) => !ECDH_CURVES.includes(name));
    if (unknown === undefined) return undefined;
    return `tls_ecdh_curves: unsupported curve ${goQuote(unknown)}, please specify some of [${ECDH_CURVES.join(", ")}]`;
  },
  ({ tls }) => {
    const bad = tls.revokedKeys.find((id) => !/^[\da-f]{64}$/.test(id));
    if (bad === undefined) return undefined;
    return `revoked_keys: ${goQuote(bad)} must be a public key's SHA-256 hash, as 64 lowercase hexadecimal digits`;
  },
  ({ skipRecordTypes }) =>
    skipRecordTypes.every(isLaterRecordType)
      ? undefined
      : "skip_record_types can contain only the types 44 to 63",
  (_, settings) =>
    enablesGate(settings.get("feature_gates"))
      ? "feature_gates is not supported if it enables a gate: Rollcall has none of these features"
      : undefined,
  ({ tls, ports }, settings) =>
    ports.grpc > 0 && wantsGrpcTls(tls, settings) && !settings.has("ports.grpc_tls")
      ? "the `ports.grpc` listener no longer supports TLS. Use `ports.grpc_tls` instead. To serve gRPC without TLS, keep `ports.grpc` and set `ports.grpc_tls` to -1"
      : undefined,
  // A negative rate is no limit.
  ({ cache }) =>
    cache.fetchRate === 0 ? "cache.entry_fetch_rate must be strictly positive, was: 0" : undefined,
  positive("cache.entry_fetch_max_burst"),
  ({ history }) => (history.retentionMs < 0 ? "history.retention cannot be negative" : undefined),
  ({ cache: { persistMs } }) =>
    persistMs < 0 || persistMs > PERSIST_MAX_MS
      ? "cache.persist must be between 0 and 72h"
      : undefined,
  ({ server, gossip }) =>
    server && gossip.advertiseReconnectTimeoutMs !== 0
      ? "advertise_reconnect_timeout can only be used on a client"
      : undefined,
  ({ serverRejoinAgeMaxMs }) =>
    serverRejoinAgeMaxMs < REJOIN_AGE_MIN_MS
      ? "server_rejoin_age_max must be at least 6h"
      : undefined,
  (_, settings) =>
    [2, 3].includes(settings.number("protocol"))
      ? undefined
      : `protocol version ${settings.number("protocol")} is not supported: use 2 or 3`,
  ({ requestLimits: { mode } }) =>
    ["disabled", "permissive", "enforcing"].includes(mode)
      ? undefined
      : `limits.request_limits.mode: invalid mode ${goQuote(mode)}, must be disabled, permissive or enforcing`,
  (_, settings) => {
    const provider = settings.text("connect.ca_provider");
    if (["", "consul", "vault"].includes(provider)) return undefined;
    return provider === "aws-pca"
      ? `connect.ca_provider ${goQuote(provider)} is not supported: use "consul" or "vault"`
      : `${provider} is not a valid CA provider`;
  },
  ({ ui: { contentPath: path } }) => {
    if (!/^[A-Za-z0-9/_-]+$/.test(path)) {
      return `ui-content-path can only contain alphanumeric, -, _, or /. received: ${path}`;
    }
    if (!/^\/v\d+\/$/.test(path)) return undefined;
    return `ui-content-path cannot have 'v[0-9]'. received: ${path}`;
  },
  ({ datacenter }) => {
    if (datacenter === "") return "datacenter cannot be empty";
    if (DATACENTER.test(datacenter)) return undefined;
    return `datacenter cannot be ${goQuote(datacenter)}. Please use only [a-z0-9-_]`;
  },
  ({ dataDir, devMode }) => (dataDir === "" && !devMode ? "data_dir cannot be empty" : undefined),
  ({ primaryDatacenter }) =>
    DATACENTER.test(primaryDatacenter)
      ? undefined
      : `acl_datacenter cannot be ${goQuote(primaryDatacenter)}. Please use only [a-z0-9-_]`,
  ({ ui, devMode }) =>
    ui.isEnabled && ui.directory !== "" && !devMode
      ? "Both the ui and ui-dir flags were specified, please provide only one.\nIf trying to use your own web UI resources, use the ui-dir flag.\nThe web UI is included in the binary so use ui to enable it"
      : undefined,
  ({ ports }) =>
    ports.serfLan < 0
      ? "ports.serf_lan cannot be disabled: every agent is in the LAN pool"
      : undefined,
  ({ http }) =>
    Number.isSafeInteger(http.maxHeaderBytes)
      ? undefined
      : `http_config.max_header_bytes is not a valid size: ${http.maxHeaderBytes}`,
  ({ defaultIntentionPolicy: policy }) =>
    ["", "allow", "deny"].includes(policy)
      ? undefined
      : `default_intention_policy must be "allow" or "deny", not ${goQuote(policy)}`,
  nonNegative("dns_config.udp_answer_limit"),
  nonNegative("dns_config.a_record_limit"),
  ({ dnsAltDomain, datacenter }) => {
    const reserved = ["service", "connect", "node", "query", "addr", datacenter];
    const taken = reserved.some((name) => dnsAltDomain.startsWith(`${name}.`));
    return taken ? `alt_domain cannot start with {${reserved.join(",")}}` : undefined;
  },
  (_, settings) => {
    const multiplier = settings.number("performance.raft_multiplier");
    if (multiplier >= 1 && multiplier <= RAFT_MULTIPLIER_MAX) return undefined;
    return `performance.raft_multiplier cannot be ${multiplier}. Must be between 1 and ${RAFT_MULTIPLIER_MAX}`;
  },
  nonNegative("autopilot.max_trailing_logs"),
  ({ backup, server }, settings) => {
    const { path, s3, intervalMs, retain } = backup;
    if (path === "" && s3 === "") {
      const isIntended = settings.has("backup.interval") || settings.has("backup.retain");
      return isIntended ? "backup: path or s3 must be set" : undefined;
    }
    if (!server) return "'backup' requires 'server = true'";
    if (path !== "" && s3 !== "") return "backup: path and s3 cannot both be set";
    if (intervalMs < BACKUP_INTERVAL_MIN_MS) return "backup.interval must be at least 1m";
    if (retain < 0) return `backup.retain cannot be ${retain}`;
    if (s3 === "") return undefined;
    if (!s3.startsWith("s3://")) return `backup.s3 must start with s3://, not ${goQuote(s3)}`;
    try {
      parseBackupLocation(s3);
      return undefined;
    } catch (error) {
      return `backup.s3: ${messageOf(error)}`;
    }
  },
  ({ replicate, datacenter, server }) => {
    if (replicate.length > 0 && !server) return "'replicate' requires 'server = true'";
    for (const [i, { prefix, from }] of replicate.entries()) {
      if (prefix === "") return "replicate: prefix cannot be empty";
      const which = `replicate ${goQuote(prefix)}`;
      if (!DATACENTER.test(from)) return `${which}: from must be the name of a datacenter`;
      if (from === datacenter) return `${which}: from cannot be this datacenter`;
      const other = replicate.find((one, j) => j !== i && prefix.startsWith(one.prefix));
      if (other !== undefined) return `${which}: ${goQuote(other.prefix)} is already replicated`;
    }
    return undefined;
  },
  ({ advertiseAddr }) =>
    isAnyAddress(advertiseAddr) ? "Advertise address cannot be 0.0.0.0, :: or [::]" : undefined,
  ({ advertiseAddrWan }) =>
    isAnyAddress(advertiseAddrWan)
      ? "Advertise WAN address cannot be 0.0.0.0, :: or [::]"
      : undefined,
  (_, settings) =>
    settings.text("segment") !== "" || settings.list("segments").length > 0
      ? "Network segments are not supported in this version of Consul"
      : undefined,
  ({ dnsAddrs }) => (dnsAddrs.some(isSocket) ? "DNS address cannot be a unix socket" : undefined),
  ({ dns }) => {
    const { recursors } = dns.recursion;
    const socket = recursors.find(isSocket);
    if (socket !== undefined) return `DNS Recursors cannot be unix sockets: ${socket}`;
    if (!recursors.some(isAnyAddress)) return undefined;
    return "DNS recursor address cannot be 0.0.0.0, :: or [::]";
  },
  ({ bootstrap, server }, settings) =>
    bootstrap && !server && settings.flag("bootstrap")
      ? "'bootstrap = true' requires 'server = true'"
      : undefined,
  ({ server, devMode, bootstrap }, settings) => {
    const expect = settings.number("bootstrap_expect");
    if (expect < 0) {
      return `bootstrap_expect cannot be ${expect}. Must be greater than or equal to zero`;
    }
    if (expect === 0) return undefined;
    if (!server) return "'bootstrap_expect > 0' requires 'server = true'";
    if (devMode && expect > 1) return "'bootstrap_expect > 0' not allowed in dev mode";
    if (!settings.flag("bootstrap") || !bootstrap) return undefined;
    return "'bootstrap_expect > 0' and 'bootstrap = true' are mutually exclusive";
  },
  ({ checkOutputMaxSizeBytes }) =>
    checkOutputMaxSizeBytes < 1
      ? "check_output_max_size must be positive, to discard check output use the discard_check_output flag"
      : undefined,
  ({ server }, settings) =>
    server && settings.flag("auto_encrypt.tls")
      ? "auto_encrypt.tls can only be used on a client."
      : undefined,
  ({ server }, settings) =>
    !server && settings.flag("auto_encrypt.allow_tls")
      ? "auto_encrypt.allow_tls can only be used on a server."
      : undefined,
  validateAutoConfigAuthorization,
  validateAutoConfig,
  ({ nodeMeta }) =>
    prefixed("node_meta invalid: ", validateMetadata(nodeMeta, { allowConsulPrefix: false })),
  (_, settings) => prefixed("encrypt has invalid key: ", validateBase64(settings.text("encrypt"))),
  findDuplicateAddress,
  (_, settings) => {
    const name = settings.text("log_level");
    if (parseLogLevel(name) !== undefined) return undefined;
    return `Invalid log level: ${name}. Valid log levels are: [TRACE DEBUG INFO WARN ERR ERROR]`;
  },
  ({ nodeId }) => {
    if (nodeId === "") return undefined;
    return prefixed("failed to setup node ID: specified NodeID is invalid: ", validateUuid(nodeId));
  },
  ({ syslog }) =>
    syslog.isEnabled && syslogFacility(syslog.facility) === undefined
      ? `Syslog setup failed: invalid syslog facility: ${syslog.facility}`
      : undefined,
  findUnsupportedProxy,
  validateGatewayFederation,
  ({ server }, settings) => {
    const cloud = settings.get("cloud");
    return server && isPlainMap(cloud) && cloud["resource_id"]
      ? "cloud.resource_id is not supported: the server would run without the tokens, keys and certificates of HashiCorp Cloud Platform"
      : undefined;
  },
  (_, settings) => findRefusedKeys(settings),
];

/**
 * Checks the configuration against all validation rules.
 *
 * @returns the first error, or undefined
 */
export function findConfigError(config: RuntimeConfig, settings: Settings): string | undefined {
  for (const rule of RULES) {
    const error = rule(config, settings);
    if (error !== undefined) return error;
  }
  return undefined;
}

const prefixed = (prefix: string, text: string | undefined): string | undefined =>
  text === undefined ? undefined : `${prefix}${text}`;

/** Finds a proxy that would get no configuration. */
function findUnsupportedProxy({ services }: RuntimeConfig): string | undefined {
  for (const { Name, Proxy, Connect } of services) {
    const proxy = Proxy ?? Connect?.SidecarService?.Proxy;
    const field = proxy ? unsupportedFieldOf(proxy) : undefined;
    if (field !== undefined) return `service ${goQuote(Name)}: ${field} is not supported`;
  }
  return undefined;
}

/**
 * Checks the settings of a server that answers `auto_config`. Its reply to a client has secrets, so
 * the server needs a certificate, and clients must verify it.
 */
function validateAutoConfigAuthorization(config: RuntimeConfig): string | undefined {
  const { server, datacenter, primaryDatacenter, acl, tls } = config;
  if (config.autoConfig.authorization === undefined) return undefined;
  const key = "auto_config.authorization.enabled";
  if (acl.enabled && datacenter !== primaryDatacenter && !acl.enableTokenReplication) {
    return `Enabling auto-config authorization (${key}) in non primary datacenters with ACLs enabled (acl.enabled) requires also enabling ACL token replication (acl.enable_token_replication)`;
  }
  if (!server) return `${key} cannot be set to true for client agents`;
  return tls.rpc.certFile === ""
    ? `${key} cannot be set without providing a TLS certificate for the server`
    : undefined;
}

function validateAutoConfig(
  { server, autoConfig, tls }: RuntimeConfig,
  settings: Settings,
): string | undefined {
  const { isEnabled, introToken, introTokenFile, serverAddresses } = autoConfig;
  if (!isEnabled) return undefined;
  if (settings.flag("auto_encrypt.tls")) {
    return "both auto_encrypt.tls and auto_config.enabled cannot be set to true.";
  }
  if (!tls.rpc.verifyOutgoing) {
    return "auto_config.enabled cannot be set without configuring TLS for server communications";
  }
  if (server) return "auto_config.enabled cannot be set to true for server agents.";
  if (introToken === "" && introTokenFile === "") {
    return "One of auto_config.intro_token, auto_config.intro_token_file or the CONSUL_INTRO_TOKEN environment variable must be set to enable auto_config";
  }
  return serverAddresses.length === 0
    ? "auto_config.enabled is set without providing a list of addresses"
    : undefined;
}

function validateBase64(text: string): string | undefined {
  try {
    decodeBase64(text);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/** Finds an address and port that two listeners, or a listener and an advertised address, share. */
function findDuplicateAddress(config: RuntimeConfig): string | undefined {
  const { ports, advertiseAddr, advertiseAddrWan, server } = config;
  const taken = new Map<string, string>();
  const wanted: readonly (readonly [string, readonly string[], number])[] = [
    ["DNS", config.dnsAddrs, ports.dns],
    ["HTTP", config.httpAddrs, ports.http],
    ["HTTPS", config.httpsAddrs, ports.https],
    ["gRPC", config.grpcAddrs, ports.grpc],
    ["gRPC TLS", config.grpcTlsAddrs, ports.grpcTls],
    ["RPC Advertise", server ? [advertiseAddr] : [], ports.server],
    ["Serf Advertise LAN", [advertiseAddr], ports.serfLan],
    ["Serf Advertise WAN", server ? [advertiseAddrWan] : [], ports.serfWan],
  ];
  for (const [name, hosts, port] of wanted) {
    for (const host of hosts) {
      if (port <= 0 && !isSocket(host)) continue;
      const address = isSocket(host) ? host : `${host.includes(":") ? `[${host}]` : host}:${port}`;
      const owner = taken.get(address);
      if (owner !== undefined) return `${name} address ${address} already configured for ${owner}`;
      taken.set(address, name);
    }
  }
  return undefined;
}

const AES_CIPHERS = [
  "AES_128_GCM_SHA256",
  "AES_256_GCM_SHA384",
  "AES_128_CBC_SHA256",
  "AES_128_CBC_SHA",
  "AES_256_CBC_SHA",
];
const ECDHE_CIPHERS = ["CHACHA20_POLY1305", "CHACHA20_POLY1305_SHA256", ...AES_CIPHERS];
const SUITES = new Set([
  ...ECDHE_CIPHERS.map((cipher) => `TLS_ECDHE_RSA_WITH_${cipher}`),
  ...ECDHE_CIPHERS.map((cipher) => `TLS_ECDHE_ECDSA_WITH_${cipher}`),
  ...AES_CIPHERS.map((cipher) => `TLS_RSA_WITH_${cipher}`),
]);

/**
 * Checks the names of TLS cipher suites.
 *
 * @returns Consul's error text for the first unknown cipher suite, or undefined
 */
function validateCipherSuites(names: readonly string[]): string | undefined {
  const unknown = names.find((name) => !SUITES.has(name));
  if (unknown === undefined) return undefined;
  return formatErrorList([
    `tls_cipher_suites: invalid tls cipher suites: unsupported cipher ${goQuote(unknown)}`,
  ]);
}
