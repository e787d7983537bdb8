/**
 * The files of a cluster in which all connections are encrypted and verified and all requests need
 * a token.
 *
 *     authority/   signs further certificates; no agent needs it
 *     operator/    certificate and token for commands
 *     server-1/    configuration, tokens and certificate of the first server, and so on
 *     client/      configuration and certificate of all client agents
 *     nodes/NAME/  name and tokens of one client agent, from `secure add-client`
 *     dc2-…/       the same directories for each further datacenter, from `secure add-datacenter`
 *
 * Certificates are in a directory of their own, because agents warn about other files beside their
 * configuration. Consul's agents can use the configuration without its last section and the key
 * `service_health`.
 */
import { createAgentAuthority, createAgentCertificate, type KeyPair } from "../../mesh/ca/index.ts";
import { encodeBase64, ipText, parseIp } from "../../encoding/go/index.ts";
import { createUuid } from "../../model/index.ts";
import { makeParentDirectory, type Disk, type Platform } from "../../platform/index.ts";
import { Failure } from "../base/command.ts";

interface DatacenterOptions {
  /** IP addresses or host names of the servers, without ports. */
  readonly servers: readonly [string, ...string[]];
  readonly datacenter: string;
  readonly domain: string;
  /** The directory of the configuration on each machine. */
  readonly configDir: string;
  readonly dataDir: string;
  /** A directory on the servers, or the URL of a bucket. */
  readonly backups: string;
  /** In a secondary datacenter, the name and the servers of the primary one. */
  readonly primary?: Readonly<{ datacenter: string; servers: readonly string[] }>;
}

export interface ClusterOptions extends DatacenterOptions {
  /** Absolute path of the directory to which the files will be written. */
  readonly outputDir: string;
  /** The lifetime of the certificates. */
  readonly days: number;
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

export const AUTHORITY_DAYS = 10 * 365;
export const CERTIFICATE_DAYS = 365;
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

/** Returns the content of each file by its path below `outputDir`. */
export function createClusterFiles(
  platform: Pick<Platform, "clock" | "random">,
  options: ClusterOptions,
): ReadonlyMap<string, string> {
  const { servers, datacenter, domain, days } = options;
  const secrets: Secrets = {
    gossipKey: createGossipKey(platform),
    dnsToken: createSecret(platform),
  };
  const directories = new Map(servers.map((server, at) => [`server-${at + 1}`, server]));
  const addresses = new Map([...directories].map(([directory, server]) => [directory, [server]]));
  const files = createCertificateFiles(platform, { datacenter, domain, days, servers: addresses });
  // The first leader creates the token "master", which has all permissions.
  const master = createSecret(platform);
  files.set("operator/environment.sh", environmentScript(servers[0], options.outputDir, master));
  files.set(TOKEN_RECORD_FILE, `${COMPLETE_RECORD_LINE}\n`);
  for (const [node, address] of directories) {
    const tokens = { ...createNodeTokens(platform), master };
    files.set(`${node}/agent.hcl`, serverConfig(options, secrets, { node, address, tokens }));
  }
  files.set("client/agent.hcl", clientConfig(options, secrets));
  return files;
}

/**
 * Returns the configuration of each server of a secondary datacenter, and then that of its clients,
 * which has no address.
 */
export function createSecondaryConfigs(
  platform: Pick<Platform, "random">,
  options: Required<DatacenterOptions> & Secrets & { readonly replicationToken: string },
): readonly Readonly<{ directory: string; address?: string; config: string }>[] {
  const { servers, datacenter, replicationToken } = options;
  const serverConfigs = servers.map((address, at) => {
    const node = `${datacenter}-server-${at + 1}`;
    const tokens = { ...createNodeTokens(platform), replication: replicationToken };
    const config = serverConfig(options, options, { node, address, tokens });
    return { directory: node, address, config };
  });
  const client = { directory: `${datacenter}-client`, config: clientConfig(options, options) };
  return [...serverConfigs, client];
}

export interface CertificateOptions {
  readonly datacenter: string;
  readonly domain: string;
  readonly days: number;
  /** IP addresses and host names by directory. */
  readonly servers: ReadonlyMap<string, readonly string[]>;
}

/**
 * Returns a new authority, and the certificates of operators, servers and clients, by their paths.
 */
export function createCertificateFiles(
  platform: Pick<Platform, "clock" | "random">,
  { datacenter, domain, days, servers }: CertificateOptions,
): Map<string, string> {
  const authority = createAgentAuthority(platform, { days: AUTHORITY_DAYS });
  const base = { datacenter, domain, days };
  const files = new Map<string, string>();
  const addPair = (directory: string, pair: KeyPair): void => {
    files.set(`${directory}/ca.pem`, authority.certificate);
    files.set(`${directory}/certificate.pem`, pair.certificate);
    files.set(`${directory}/key.pem`, pair.privateKey);
  };
  files.set(`authority/${domain}-agent-ca.pem`, authority.certificate);
  files.set(`authority/${domain}-agent-ca-key.pem`, authority.privateKey);
  addPair("operator", createAgentCertificate(platform, authority, { ...base, kind: "cli" }));
  for (const [directory, all] of servers) {
    const request = { ...base, ...namesOfAddresses(all), kind: "server" } as const;
    addPair(`${directory}/tls`, createAgentCertificate(platform, authority, request));
  }
  addPair("client/tls", createAgentCertificate(platform, authority, { ...base, kind: "client" }));
  return files;
}

export const createGossipKey = ({ random }: Pick<Platform, "random">): string =>
  encodeBase64(random.bytes(GOSSIP_KEY_BYTES));

/**
 * Writes files that only their owner can read into a new directory.
 *
 * @throws {Failure} unless the directory is new or empty
 */
export async function writeNewDirectory(
  disk: Disk,
  output: string,
  files: ReadonlyMap<string, string>,
): Promise<void> {
  await requireEmptyDirectory(disk, output);
  for (const [path, text] of files) {
    await makeParentDirectory(disk, `${output}/${path}`);
    await disk.replace(`${output}/${path}`, Buffer.from(text));
  }
}

/**
 * Checks that a directory is empty or does not exist.
 *
 * @throws {Failure}
 */
export async function requireEmptyDirectory(disk: Disk, path: string): Promise<void> {
  if (((await disk.list(path)) ?? []).length === 0) return;
  throw new Failure(`Directory ${path} is not empty. Nothing was written.`);
}

const isIp = (text: string): boolean => parseIp(text) !== undefined;

/**
 * Checks an address that the user has given for a server.
 *
 * @throws {Failure} unless the address of a server is an IP address or a host name
 */
export function checkAddress(address: string): void {
  if (/^[\w.-]+$/.test(address) || isIp(address)) return;
  throw new Failure(
    `Invalid address ${quote(address)}: pass an IP address or a hostname, without a port`,
  );
}

/**
 * Returns the addresses that the user has given for the servers of a new datacenter.
 *
 * @throws {Failure} if there is none, or if one is invalid or given twice
 */
export function readServerAddresses(args: readonly string[]): readonly [string, ...string[]] {
  const [first, ...others] = args;
  if (first === undefined) throw new Failure("Missing SERVER-ADDRESS argument");
  for (const [at, server] of args.entries()) {
    checkAddress(server);
    if (args.indexOf(server) !== at) throw new Failure(`Address ${server} is listed twice`);
  }
  return [first, ...others];
}

/** Returns the same text for all spellings of an IP address or a host name. */
export function canonicalAddress(address: string): string {
  const bytes = parseIp(address);
  return bytes === undefined ? address.toLowerCase() : ipText(bytes);
}

/** Returns the alternative names of a certificate for these addresses. */
export const namesOfAddresses = (
  addresses: readonly string[],
): Record<"ipAddresses" | "dnsNames", readonly string[]> => ({
  ipAddresses: addresses.filter(isIp),
  dnsNames: addresses.filter((address) => !isIp(address)),
});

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

function serverConfig(
  options: DatacenterOptions,
  secrets: Secrets,
  { node, address, tokens }: Readonly<{ node: string; address: string; tokens: NodeTokens }>,
): string {
  const { servers, backups, primary } = options;
  const bindAddress = bindAddressOf(address);
  return `${commonConfig(options, secrets, tokens)}
server = true
bootstrap_expect = ${servers.length}
node_name = ${quote(node)}
bind_addr = ${quote(bindAddress)}
${primary ? federationConfig(primary.servers) : ""}${httpsConfig(bindAddress)}${rollcallConfig(options)}
# The leader saves a backup every hour (docs/operate/backups.md).
backup { ${backups.startsWith("s3://") ? "s3" : "path"} = ${quote(backups)} }

# The networks and names that servers are allowed to contact when checking external services (docs/services/external-nodes.md).
external_check_targets = []
`;
}

const federationConfig = (primaryServers: readonly string[]): string => `
# The primary datacenter's servers.
retry_join_wan = [${primaryServers.map(quote).join(", ")}]
`;

const clientConfig = (options: DatacenterOptions, secrets: Secrets): string =>
  `# Each client also needs its own node.hcl, which rollcall secure add-client writes.
${commonConfig(options, secrets)}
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
  secrets: Secrets,
  serverTokens: Readonly<Record<string, string>> = {},
): string {
  const { servers, datacenter, domain, configDir, dataDir, primary } = options;
  const secondary = primary ? `primary_datacenter = ${quote(primary.datacenter)}\n` : "";
  // With copies of the tokens, a secondary datacenter works while the primary one is unreachable.
  const replication = "replication" in serverTokens ? "  enable_token_replication = true\n" : "";
  return `datacenter = ${quote(datacenter)}
${secondary}domain = ${quote(domain)}
data_dir = ${quote(dataDir)}
retry_join = [${servers.map(quote).join(", ")}]

# Encrypts gossip.
encrypt = ${quote(secrets.gossipKey)}

# Encrypts all other connections between agents and verifies both sides (mTLS).
${certificateConfig(configDir)}
verify_incoming = true
verify_outgoing = true
verify_server_hostname = true

# Requests need a token. Those without one, such as DNS queries, use the "default" token, which can only read services.
acl {
  enabled = true
  default_policy = "deny"
${replication}${tokensConfig({ default: secrets.dnsToken, ...serverTokens })}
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
 * @param token with all permissions; without one, that of the environment stays in use
 */
export function environmentScript(server: string, outputDir: string, token?: string): string {
  const variables = {
    CONSUL_CACERT: '"$rollcall_dir/ca.pem"',
    CONSUL_CLIENT_CERT: '"$rollcall_dir/certificate.pem"',
    CONSUL_CLIENT_KEY: '"$rollcall_dir/key.pem"',
    ...(token === undefined ? {} : { CONSUL_HTTP_TOKEN: shellQuote(token) }),
  };
  const lines = Object.entries(variables).map(([name, value]) => `export ${name}=${value}`);
  if (server !== "") lines.unshift(addressLine(server));
  const permissions = token === undefined ? "" : ", with all permissions";
  return `# Connects commands to ${server === "" ? "the cluster" : "the first server"}${permissions}.

${findOwnDirectory(`${outputDir}/operator`)}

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
