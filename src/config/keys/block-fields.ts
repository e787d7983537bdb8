/**
 * The fields of the blocks that the table of keys treats as one value. Their parsers accept the
 * names in these tables, and the reference shows the meanings. The fields of `service` and `check`
 * have theirs in model/catalog/definitions.ts.
 */
import type { KeyType } from "./key-row.ts";

/** The type and the meaning of each field of a block. */
export type BlockFields = Readonly<Record<string, readonly [type: KeyType, meaning: string]>>;

// oxfmt-ignore
export const REPLICATION_FIELDS = {
  prefix: ["text", "The key prefix to replicate, such as `global/`. Must not overlap with another block's prefix. Required."],
  from: ["text", "The datacenter to replicate keys from. Required."],
  writable: ["flag", "Allows clients to write to replicated keys. Their writes are overwritten by the next change at the source or the next full sync. Default: false."],
} as const satisfies BlockFields;

// oxfmt-ignore
export const RECEIVER_FIELDS = {
  url: ["text", "The webhook URL to post messages to. Logs and reports show only its host. Required."],
  format: ["text", "The message format: `json` (the default), `slack`, `dingtalk`, `wecom` or `feishu`."],
  header: ["block", "Additional HTTP headers, each with a list of values, such as `{ Authorization = [\"Bearer …\"] }`."],
  level: ["text", "The minimum severity to send. `critical` (the default) sends critical problems, halted rollouts and topics whose status is unknown; `warning` adds all other warnings."],
  ignore: ["texts", "The `rollcall status` topics to mute for this receiver, such as `backups`."],
  services: ["texts", "Limits service notifications to services whose names start with one of these prefixes. Other topics aren't affected. Default: all services."],
  after: ["duration", "How long a problem must last before it is reported. Default: `15s`."],
  include_output: ["flag", "Includes the failing check's output in the message. Check output can contain passwords. Default: false."],
} as const satisfies BlockFields;

// oxfmt-ignore
export const PROXY_HEADER_FIELDS = {
  name: ["text", "The name of the HTTP header to add, such as `Authorization`. Required."],
  value: ["text", "The value to send in the header. Default: empty."],
} as const satisfies BlockFields;

// oxfmt-ignore
export const AUDIT_SINK_FIELDS = {
  path: ["text", "The file to write the audit log to. Required."],
  rotate_bytes: ["int", "The size at which the file is rotated, in bytes. Default: no limit."],
  rotate_duration: ["duration", "The age at which the file is rotated. Default: `24h`."],
  rotate_max_files: ["int", "The number of rotated files to keep. Use 0 (the default) to keep all of them, or -1 to keep none."],
  type: ["text", "The destination type, which is always `file`. Any other value logs a warning."],
  format: ["text", "The log format, which is always `json`. Any other value logs a warning."],
  delivery_guarantee: ["text", "Always `best-effort`: a request doesn't fail if it can't be logged. Any other value logs a warning."],
  mode: ["text", "The file mode, which is always `0600`. Any other value logs a warning."],
} as const satisfies BlockFields;

/**
 * The settings in `connect.ca_config` that all providers have, by their names in the API. Files can
 * also have them in snake_case.
 */
// oxfmt-ignore
export const CA_FIELDS = {
  ClusterID: ["text", "The UUID used to build the trust domain in a new cluster's certificates. Default: a random UUID."],
  CSRMaxConcurrent: ["int", "The maximum number of certificates the leader signs concurrently. Applies only if the per-second limit is 0. Default: no limit."],
  CSRMaxPerSecond: ["float", "The maximum number of certificates the leader signs per second, or 0 for no limit. Default: 50."],
  IntermediateCertTTL: ["duration", "How long an intermediate certificate is valid. Must be at least three times the service certificate lifetime. Default: `8760h` (one year)."],
  LeafCertTTL: ["duration", "How long a service certificate is valid, from `1h` to `8760h`. Agents renew certificates before they expire. Default: `72h`."],
  PrivateKeyBits: ["int", "The CA key length in bits: 224, 256 (the default), 384 or 521 for `ec`, and 2048 (the default) or 4096 for `rsa`."],
  PrivateKeyType: ["text", "The CA key type: `ec` (the default) or `rsa`."],
  RootCertTTL: ["duration", "How long a newly created root certificate is valid. Must be at least the intermediate certificate lifetime. Default: `87600h` (ten years)."],
  RotationPeriod: ["duration", "Has no effect. Accepted for compatibility with older Consul configurations."],
  SkipValidate: ["flag", "Accepts certificate lifetimes outside the allowed ranges, for testing. Default: false."],
} as const satisfies BlockFields;

// oxfmt-ignore
export const BUILT_IN_CA_FIELDS = {
  DisableCrossSigning: ["flag", "Prevents the CA from cross-signing the root that replaces it, so a rotation must be forced. Default: false."],
  PrivateKey: ["text", "The CA's PEM-encoded private key. By default, the leader generates one."],
  RootCert: ["text", "Your own PEM-encoded root certificate. You must also provide its private key. By default, the leader generates a certificate."],
} as const satisfies BlockFields;

// oxfmt-ignore
export const VAULT_CA_FIELDS = {
  Address: ["text", "The URL of Vault or OpenBao, such as `https://vault.example.com:8200`. Required."],
  Token: ["text", "The token that the leader sends to Vault. Set either a token or an auth method."],
  AuthMethod: ["block", "Makes the leader log in to Vault. Specify the Vault auth method's `type`, its `mount_path` (which defaults to the type) and the login `params`."],
  Namespace: ["text", "The Vault namespace that the token belongs to. Default: the `VAULT_NAMESPACE` environment variable."],
  RootPKIPath: ["text", "The path of the PKI secrets engine that holds the root certificate. Required."],
  RootPKINamespace: ["text", "The Vault namespace of the engine that holds the root certificate. Default: the token's namespace."],
  IntermediatePKIPath: ["text", "The path of the PKI secrets engine that signs service certificates. Must differ from the root engine's path. Required."],
  IntermediatePKINamespace: ["text", "The Vault namespace of the engine that signs service certificates. Default: the token's namespace."],
  CAFile: ["text", "The path to a PEM file of CA certificates used to verify Vault's certificate. Default: the `VAULT_CACERT` environment variable."],
  CAPath: ["text", "The path to a directory of PEM-encoded CA certificates used to verify Vault's certificate. Default: the `VAULT_CAPATH` environment variable."],
  CertFile: ["text", "The path to the client certificate that the leader presents to Vault. Default: the `VAULT_CLIENT_CERT` environment variable."],
  KeyFile: ["text", "The path to the client certificate's private key. Default: the `VAULT_CLIENT_KEY` environment variable."],
  TLSServerName: ["text", "The name to expect in Vault's certificate. Default: the `VAULT_TLS_SERVER_NAME` environment variable, or the host in Vault's address."],
  TLSSkipVerify: ["flag", "Skips verification of Vault's certificate, which is unsafe. Default: the `VAULT_SKIP_VERIFY` environment variable, or false."],
} as const satisfies BlockFields;
