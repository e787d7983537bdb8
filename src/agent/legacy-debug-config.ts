/**
 * The names in `DebugConfig` of `/v1/agent/self` that differ in Consul 1.8, for `api_compatibility
 * = "1.8"`.
 */
import type { RuntimeConfig } from "../config/index.ts";

/**
 * A table with one setting per line: its internal name in Consul 1.8, and its configuration key.
 */
const LEGACY_KEYS = `
ACLAgentMasterToken acl.tokens.agent_master
ACLAgentToken acl.tokens.agent
ACLDefaultPolicy acl.default_policy
ACLDisabledTTL acl.disabled_ttl
ACLDownPolicy acl.down_policy
ACLEnableTokenPersistence acl.enable_token_persistence
ACLMasterToken acl.tokens.master
ACLPolicyTTL acl.policy_ttl
ACLReplicationToken acl.tokens.replication
ACLRoleTTL acl.role_ttl
ACLToken acl.tokens.default
ACLTokenTTL acl.token_ttl
CAFile ca_file
CAPath ca_path
CertFile cert_file
EncryptVerifyIncoming encrypt_verify_incoming
EncryptVerifyOutgoing encrypt_verify_outgoing
KeyFile key_file
StartJoinAddrsLAN start_join
StartJoinAddrsWAN start_join_wan
TLSPreferServerCipherSuites tls_prefer_server_cipher_suites
UIContentPath ui_content_path
UIDir ui_dir
VerifyIncoming verify_incoming
VerifyIncomingHTTPS verify_incoming_https
VerifyIncomingRPC verify_incoming_rpc
VerifyServerHostname verify_server_hostname
`;

/** The names in the table of keys that Consul 1.8 lacks. */
const LATER_NAMES =
  `AdvertiseReconnectTimeout AutoReloadConfig ConnectCAProvider DNSRecursorStrategy
HTTPMaxHeaderBytes PeeringEnabled RPCClientTimeout RaftProtocol RaftSnapshotInterval RaftSnapshotThreshold
RaftTrailingLogs ServerRejoinAgeMax UseStreamingBackend XDSUpdateRateLimit`.split(/\s/);

type Values = Readonly<Record<string, unknown>>;

/**
 * Returns the settings under the names that Consul 1.8 gives them.
 *
 * @param values by configuration key
 * @param named by the `debugName` of the key
 */
export const legacySettings = (config: RuntimeConfig, values: Values, named: Values): object => ({
  ...Object.fromEntries(Object.entries(named).filter(([name]) => !LATER_NAMES.includes(name))),
  ...Object.fromEntries(
    LEGACY_KEYS.trim()
      .split("\n")
      .map((line) => line.split(" "))
      .map(([name, key = ""]) => [name, values[key]]),
  ),
  ACLDatacenter: config.primaryDatacenter,
  EnableUI: config.ui.isEnabled,
  NonVotingServer: config.isReadReplica,
  TLSCipherSuites: String(values["tls_cipher_suites"]).split(",").filter(Boolean),
  TLSMinVersion: values["tls_min_version"] || "tls12",
  VerifyOutgoing: config.tls.rpc.verifyOutgoing,
});
