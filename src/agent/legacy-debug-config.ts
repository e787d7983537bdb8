/** The names in `DebugConfig` of `/v1/agent/self` that only Consul 1.8 has, for `api_compatibility = "1.8"`. */
import type { RuntimeConfig } from "../config/index.ts";

/** Consul's internal name, and the configuration key. */
export const LEGACY_KEYS = `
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

export const legacySettings = (
  config: RuntimeConfig,
  values: Readonly<Record<string, unknown>>,
): object => ({
  ACLDatacenter: config.primaryDatacenter,
  EnableUI: config.ui.isEnabled,
  TLSCipherSuites: String(values["tls_cipher_suites"]).split(",").filter(Boolean),
  TLSMinVersion: values["tls_min_version"] || "tls12",
  VerifyOutgoing: config.tls.rpc.verifyOutgoing,
});
