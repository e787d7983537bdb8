/**
 * The configuration of a cluster in which all connections are encrypted and verified and all
 * requests need a token. directory/index.ts describes where the files are.
 *
 * Certificates are in a directory of their own, because agents warn about other files beside their
 * configuration. Consul's agents can use the configuration without its last section and the key
 * `service_health`.
 */
import type { KeyPair } from "../../mesh/ca/index.ts";
import { encodeBase64, ipText, parseIp } from "../../encoding/go/index.ts";
import { createUuid } from "../../model/index.ts";
import type { Platform } from "../../platform/index.ts";
import { Failure } from "../base/command.ts";

export interface DatacenterOptions extends Secrets {
  readonly datacenter: string;
  readonly domain: string;
  /** The directory of the configuration on each machine. */
  readonly configDir: string;
  readonly dataDir: string;
  /** A directory on the servers, or the URL of a bucket. */
  readonly backups: string;
  /** The name of the primary datacenter, or "" if it is this one. */
  readonly primary: string;
}

/** The configuration directory that packaging/rollcall.service uses. */
export const DEFAULT_CONFIG_DIR = "/etc/rollcall.d";
/** The directories that `secure install` writes to without its flag `-config-dir`. */
export const USUAL_CONFIG_DIRS: ReadonlySet<string> = new Set([
  DEFAULT_CONFIG_DIR,
  "/etc/consul.d",
]);

/** The file with the hashes of the secrets whose tokens have existed, one on each line. */
export const TOKEN_RECORD_FILE = "operator/created-tokens";
/** The line that marks this record as complete. Without it, unlisted tokens may have existed. */
export const COMPLETE_RECORD_LINE = "# All tokens that were created are listed in this file.";

const GOSSIP_KEY_BYTES = 32;
const UUID_BYTES = 16;
const HTTPS_PORT = 8501;

/** The secrets that all agents of all datacenters share. */
interface Secrets {
  readonly gossipKey: string;
  readonly dnsToken: string;
}

/** The secrets of one node, by their keys in `acl.tokens`. */
export type NodeTokens = Readonly<Record<"agent" | "agent_recovery", string>>;

export const createSecret = ({ random }: Pick<Platform, "random">): string =>
  createUuid(random.bytes(UUID_BYTES));

export const createNodeTokens = (platform: Pick<Platform, "random">): NodeTokens => ({
  agent: createSecret(platform),
  agent_recovery: createSecret(platform),
});

/** Returns the files of a key and its certificate, by their paths. */
export const keyFiles = (directory: string, pair: KeyPair): ReadonlyMap<string, string> =>
  new Map([
    [`${directory}/certificate.pem`, pair.certificate],
    [`${directory}/key.pem`, pair.privateKey],
  ]);

export const createGossipKey = ({ random }: Pick<Platform, "random">): string =>
  encodeBase64(random.bytes(GOSSIP_KEY_BYTES));

const isIp = (text: string): boolean => parseIp(text) !== undefined;

/**
 * Checks an address that the user has given for a server.
 *
 * @throws {Failure} unless the address of a server is an IP address or a host name
 */
function checkAddress(address: string): void {
  if (/^\w[\w.-]*$/.test(address) || isIp(address)) return;
  throw new Failure(
    `Invalid address ${quote(address)}: pass an IP address or a hostname, without a port`,
  );
}

/**
 * Returns the addresses that the user has given for new servers, in their canonical form.
 *
 * @throws {Failure} if there is none, or if one is invalid or given twice
 */
export function readServerAddresses(args: readonly string[]): readonly [string, ...string[]] {
  args.forEach(checkAddress);
  const all = args.map(canonicalAddress);
  const [first, ...others] = all;
  if (first === undefined) throw new Failure("Missing SERVER-ADDRESS argument");
  const repeated = all.find((server, at) => all.indexOf(server) !== at);
  if (repeated !== undefined) throw new Failure(`Address ${repeated} is listed twice`);
  return [first, ...others];
}

/** Returns the same text for all spellings of an IP address or a host name. */
export function canonicalAddress(address: string): string {
  const bytes = parseIp(address);
  return bytes === undefined ? address.toLowerCase() : ipText(bytes);
}

export const bindAddressOf = (address: string): string => (isIp(address) ? address : "0.0.0.0");

/** Quotes a text for HCL, in which JSON strings are valid. */
export const quote = (text: string): string => JSON.stringify(text);

/** Returns the configuration of a server's HTTPS port. */
export const httpsConfig = (bindAddress: string): string => `
# HTTPS for commands on other machines, which need a certificate and a token.
ports { https = ${HTTPS_PORT} }
addresses { https = ${quote(bindAddress)} }
`;

/** Returns the settings for the certificates of an agent. */
export const certificateConfig = (configDir: string): string =>
  `ca_file = ${quote(`${configDir}/tls/ca.pem`)}
cert_file = ${quote(`${configDir}/tls/certificate.pem`)}
key_file = ${quote(`${configDir}/tls/key.pem`)}`;

/** @param tokens its own, and the management token or the replication token */
export function serverConfig(
  options: DatacenterOptions,
  { node, address, tokens }: Readonly<{ node: string; address: string; tokens: NodeTokens }>,
): string {
  const { backups } = options;
  const bindAddress = bindAddressOf(address);
  return `${commonConfig(options, tokens)}
server = true
node_name = ${quote(node)}
bind_addr = ${quote(bindAddress)}
${httpsConfig(bindAddress)}${rollcallConfig(options)}
# Saves a backup every hour (docs/operate/backups.md).
backup { ${backups.startsWith("s3://") ? "s3" : "path"} = ${quote(backups)} }

# The networks and names that servers are allowed to contact when checking external services (docs/services/external-nodes.md).
external_check_targets = []
`;
}

export const clientConfig = (options: DatacenterOptions): string =>
  `# Each client also needs its own node.hcl, which rollcall secure add-client writes.
${commonConfig(options)}
# DNS keeps working when no server responds (docs/services/agent-cache.md).
dns_config { use_cache = true }
${rollcallConfig(options)}
# The cache survives a restart.
cache { persist = "24h" }
`;

/** Returns the settings that Consul lacks. The audit log uses at most 200 MB. */
const rollcallConfig = ({ dataDir }: DatacenterOptions): string => `
# Consul doesn't support the following keys.

# Records every write and every denied request.
audit {
  enabled = true
  sink "file" {
    path = ${quote(`${dataDir}/audit/audit.json`)}
    rotate_bytes = 10000000
    rotate_max_files = 19
  }
}
`;

export const tokensConfig = (tokens: Readonly<Record<string, string>>): string => `  tokens {
${Object.entries(tokens)
  .map(([name, token]) => `    ${name} = ${quote(token)}\n`)
  .join("")}  }`;

function commonConfig(
  options: DatacenterOptions,
  serverTokens: Readonly<Record<string, string>> = {},
): string {
  const { datacenter, domain, configDir, dataDir, primary, gossipKey, dnsToken } = options;
  const secondary = primary === "" ? "" : `primary_datacenter = ${quote(primary)}\n`;
  // With copies of the tokens, a secondary datacenter works while the primary one is unreachable.
  const replication = "replication" in serverTokens ? "  enable_token_replication = true\n" : "";
  return `datacenter = ${quote(datacenter)}
${secondary}domain = ${quote(domain)}
data_dir = ${quote(dataDir)}

# Encrypts gossip.
encrypt = ${quote(gossipKey)}

# Encrypts all other connections between agents and verifies both sides (mTLS).
${certificateConfig(configDir)}
verify_incoming = true
verify_outgoing = true
verify_server_hostname = true

# Requests need a token. Those without one, such as DNS queries, use the "default" token, which can only read services.
acl {
  enabled = true
  default_policy = "deny"
${replication}${tokensConfig({ default: dnsToken, ...serverTokens })}
}

# The web UI, at http://localhost:8500/ui/ on this machine (docs/operate/web-ui.md).
ui = true

# Prometheus metrics, which the alerts and runbooks rely on (docs/operate/monitoring.md).
telemetry {
  prometheus_retention_time = "60s"
  disable_hostname = true
  # The leader exports the health of each service. Consul doesn't support this key.
  service_health = true
}
`;
}

/**
 * Returns the shell script that sets the environment variables with which commands reach the
 * cluster.
 *
 * @param server "" keeps the address of the environment
 * @param folder the absolute path of the directory with the script and the certificates
 * @param token without one, that of the environment stays in use
 */
export function environmentScript(server: string, folder: string, token?: string): string {
  const variables = {
    CONSUL_CACERT: '"$rollcall_dir/ca.pem"',
    CONSUL_CLIENT_CERT: '"$rollcall_dir/certificate.pem"',
    CONSUL_CLIENT_KEY: '"$rollcall_dir/key.pem"',
    ...(token === undefined ? {} : { CONSUL_HTTP_TOKEN: shellQuote(token) }),
  };
  const lines = Object.entries(variables).map(([name, value]) => `export ${name}=${value}`);
  if (server !== "") lines.unshift(addressLine(server));
  return `# Connects commands to the cluster.

${findOwnDirectory(folder)}

${lines.join("\n")}
unset rollcall_dir rollcall_file rollcall_pid
`;
}

/** Returns the URL of a server's HTTPS port. */
export const httpsUrlOf = (server: string): string =>
  `https://${server.includes(":") ? `[${server}]` : server}:${HTTPS_PORT}`;

/** Returns the line of `environment.sh` that names a server. */
export const addressLine = (server: string): string =>
  `export CONSUL_HTTP_ADDR=${shellQuote(httpsUrlOf(server))}`;

/**
 * Returns shell code that sets `rollcall_dir` to the directory of the sourced script. POSIX has no
 * way to do that, so the code has one for each common shell.
 */
const findOwnDirectory = (original: string): string =>
  `# Finds the certificates next to this file, so that you can move or share the directory.
rollcall_file=\${BASH_SOURCE:-\${ZSH_VERSION:+$0}}
if [ -z "$rollcall_file" ] && [ -r /proc/self/stat ]; then
  # dash and BusyBox don't have a variable for this file, but they keep it open.
  read -r rollcall_pid rollcall_file </proc/self/stat
  rollcall_file=$(for fd in /proc/"$rollcall_pid"/fd/*; do readlink "$fd" || :; done |
    sed -n '/\\/environment\\.sh$/p' | tail -n 1)
fi
rollcall_dir=$(CDPATH= cd -- "$(dirname -- "$rollcall_file")" >/dev/null && pwd)
if [ -z "$rollcall_file" ] || [ ! -f "$rollcall_dir/ca.pem" ]; then
  rollcall_dir=${shellQuote(original)}
fi`;

export const shellQuote = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;
