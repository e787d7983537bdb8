/** The keys that a reload changes. All others keep their values until a restart. */
import { isDeepStrictEqual } from "node:util";
import { hasEffect, type RuntimePath } from "./key-row.ts";
import { KEYS } from "./keys.ts";
import { withTokens, type LoadedConfig, type RuntimeConfig } from "./runtime-config.ts";

const TOKEN_KEYS = `acl.tokens.default acl.tokens.agent acl.tokens.agent_recovery acl.tokens.agent_master
  acl.tokens.replication acl.tokens.config_file_service_registration acl.tokens.dns
  acl_token acl_agent_token acl_agent_master_token`;
const TLS_KEYS = `tls.* ca_file ca_path cert_file key_file server_name enable_agent_tls_for_checks
  tls_min_version tls_cipher_suites tls_prefer_server_cipher_suites
  verify_incoming verify_incoming_rpc verify_incoming_https verify_outgoing verify_server_hostname`;

/** Keys, and the settings that they determine. `parent.*` stands for all keys below `parent`. */
const RELOADED: readonly (readonly [keys: string, ...paths: (RuntimePath | Group)[]])[] = [
  ["service services", "services"],
  ["check checks", "checks"],
  ["watches", "watches"],
  ["config_entries.bootstrap", "bootstrapEntries"],
  ["node_meta", "nodeMeta"],
  ["dns_config.* recursors", "dns"],
  ["cache.*", "cache"],
  ["discard_check_output", "discardCheckOutput"],
  ["discovery_max_stale", "discoveryMaxStaleMs"],
  ["log_level", "logLevel"],
  ["enable_debug", "enableDebug"],
  ["telemetry.prefix_filter", "telemetry.prefixFilter"],
  ["telemetry.filter_default", "telemetry.filterDefault"],
  ["ui_config.dashboard_url_templates", "ui.dashboardUrls"],
  ["ui_config.metrics_provider", "ui.metricsProvider"],
  ["ui_config.metrics_proxy.*", "ui.metricsProxy"],
  ["limits.http_max_conns_per_client", "limits.httpMaxConnsPerClient"],
  ["limits.rpc_client_timeout", "limits.rpcClientTimeoutMs"],
  ["limits.rpc_rate", "limits.rpcRate"],
  ["limits.rpc_max_burst", "limits.rpcMaxBurst"],
  ["limits.request_limits.*", "requestLimits"],
  ["limits.storage_max_bytes", "limits.storageMaxBytes"],
  ["encrypt_verify_incoming", "gossip.verifyIncoming"],
  ["encrypt_verify_outgoing", "gossip.verifyOutgoing"],
  ["acl.default_policy acl_default_policy", "acl.defaultPolicy"],
  [TLS_KEYS, "tls.rpc", "tls.https", "tls.grpc", "tls.serverName", "tls.isUsedForChecks"],
  // `withTokens` changes these.
  [TOKEN_KEYS],
];
type Group =
  | "cache"
  | "dns"
  | "requestLimits"
  | "ui.metricsProxy"
  | `tls.${"rpc" | "https" | "grpc"}`;

export const isReloadable = (key: string): boolean =>
  RELOADED.flatMap(([keys]) => keys.split(/\s+/)).some((name) =>
    name.endsWith("*") ? key.startsWith(name.slice(0, -1)) : key === name,
  );

/** Returns the running configuration with the new values of the keys that a reload changes. */
export function withReloadableKeys(running: RuntimeConfig, next: RuntimeConfig): RuntimeConfig {
  const { initialManagement: _, ...tokens } = next.acl.tokens;
  return RELOADED.flatMap(([, ...paths]) => paths).reduce(
    (config, path) => withValueOf(config, next, path.split(".")),
    withTokens(running, tokens),
  );
}

/** Returns a copy of `target` that has the value of `source` at this path. */
function withValueOf<T>(target: T, source: T, [name, ...rest]: readonly string[]): T {
  if (name === undefined) return source;
  const field = name as keyof T;
  return { ...target, [field]: withValueOf(target[field], source[field], rest) };
}

/** Returns the keys that have changed since the start, and that a reload does not apply. */
export function keysNeedingRestart(started: LoadedConfig, next: LoadedConfig): readonly string[] {
  // For example, a new key has its default value.
  if (isDeepStrictEqual(withReloadableKeys(started.config, next.config), next.config)) return [];
  return KEYS.filter(hasEffect)
    .map(({ key }) => key)
    .filter((key) => !isDeepStrictEqual(started.given.get(key), next.given.get(key)))
    .filter((key) => !isReloadable(key));
}
