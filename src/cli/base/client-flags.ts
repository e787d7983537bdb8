/**
 * Flags that several commands share. `api/api-config.ts` reads them, together with the environment.
 */
import { flag, type CommandFlag } from "./flags.ts";

const httpFlag = (name: string, help: string, value = "value"): CommandFlag =>
  flag("text", name, help, { value, section: "http" });

export const clientFlags: readonly CommandFlag[] = [
  httpFlag(
    "ca-file",
    "CA certificate file (PEM) used to verify the agent's certificate. Environment: " +
      "CONSUL_CACERT.",
  ),
  httpFlag("ca-path", "Directory of CA certificate files (PEM). Environment: CONSUL_CAPATH."),
  httpFlag(
    "client-cert",
    "Client certificate file (PEM), for agents with verify_incoming. Environment: CONSUL_CLIENT_CERT.",
  ),
  httpFlag(
    "client-key",
    "Private key file (PEM) for -client-cert. Environment: CONSUL_CLIENT_KEY.",
  ),
  httpFlag(
    "http-addr",
    "Address of the agent's HTTP API: host:port, http://host:port, https://host:port or unix:///path. Environment: CONSUL_HTTP_ADDR, and CONSUL_HTTP_SSL=true for HTTPS. Default: http://127.0.0.1:8500.",
    "address",
  ),
  httpFlag(
    "tls-server-name",
    "Server name for SNI and certificate verification. Default: the host of -http-addr. Environment: CONSUL_TLS_SERVER_NAME.",
  ),
  httpFlag(
    "token",
    "ACL token to send with requests. Default: the agent's token. Environment: " +
      "CONSUL_HTTP_TOKEN.",
  ),
  httpFlag(
    "token-file",
    "File containing the ACL token. Overrides -token. Environment: CONSUL_HTTP_TOKEN_FILE.",
  ),
];

export const serverFlags: readonly CommandFlag[] = [
  httpFlag("datacenter", "Datacenter to query. Default: the agent's datacenter."),
  flag(
    "bool",
    "stale",
    "Allow any server to respond, not just the leader. This is faster and works without a leader, but the data may be stale. Has no effect on writes.",
    { wording: "strconv", section: "http" },
  ),
];

export const partitionFlag: CommandFlag = flag(
  "text",
  "partition",
  "Admin partition (Consul Enterprise). Rejected by the agent. Environment: CONSUL_PARTITION.",
  { value: "default" },
);

export const scopeFlags: readonly CommandFlag[] = [
  flag(
    "text",
    "namespace",
    "Namespace (Consul Enterprise). Rejected by the agent. Environment: CONSUL_NAMESPACE.",
    { value: "default" },
  ),
  partitionFlag,
];
