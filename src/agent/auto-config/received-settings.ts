/**
 * Converts the configuration that servers send to client agents into the keys of configuration
 * files.
 */
import type { ReceivedSettings } from "../../config/index.ts";
import type { ReceivedConfig } from "../../model/index.ts";

/**
 * Returns the settings that a client agent takes from the servers. No others can be received. As in
 * Consul, an empty setting keeps its default.
 */
export function receivedSettings({
  Datacenter,
  PrimaryDatacenter,
  ACL,
  Gossip,
  TLS,
}: ReceivedConfig): ReceivedSettings {
  return withoutEmpty({
    datacenter: Datacenter,
    primary_datacenter: PrimaryDatacenter,
    acl: ACL && {
      enabled: ACL.Enabled,
      policy_ttl: ACL.PolicyTTL,
      role_ttl: ACL.RoleTTL,
      token_ttl: ACL.TokenTTL,
      down_policy: ACL.DownPolicy,
      default_policy: ACL.DefaultPolicy,
      enable_key_list_policy: ACL.EnableKeyListPolicy,
      tokens: ACL.Tokens && { agent: ACL.Tokens.Agent },
    },
    retry_join: Gossip?.RetryJoinLAN,
    encrypt: Gossip?.Encryption?.Key,
    encrypt_verify_incoming: Gossip?.Encryption?.VerifyIncoming,
    encrypt_verify_outgoing: Gossip?.Encryption?.VerifyOutgoing,
    verify_outgoing: TLS?.VerifyOutgoing,
    verify_server_hostname: TLS?.VerifyServerHostname,
    tls_min_version: TLS?.MinVersion,
    tls_cipher_suites: TLS?.CipherSuites,
    tls_prefer_server_cipher_suites: TLS?.PreferServerCipherSuites,
  });
}

function withoutEmpty(settings: ReceivedSettings): ReceivedSettings {
  return Object.fromEntries(
    Object.entries(settings).flatMap(([key, value]) => {
      if (value === undefined || value === "") return [];
      const isBlock = typeof value === "object" && value !== null && !Array.isArray(value);
      return [[key, isBlock ? withoutEmpty(value as ReceivedSettings) : value]];
    }),
  );
}
