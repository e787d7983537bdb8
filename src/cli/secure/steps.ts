/** The steps that the `rollcall secure` commands print after they have written their files. */
import type { AgentDirectory } from "./agent-directories.ts";
import { shellQuote, USUAL_CONFIG_DIRS, type ClusterOptions } from "./cluster-files.ts";
import type { ExistingCluster } from "./existing-cluster.ts";

export interface Paths {
  /** The directory into which the files were written, as it was given on the command line. */
  readonly output: string;
  readonly outputDir: string;
  /** The configuration directory on the machines of the agents. */
  readonly configDir: string;
}

const STEP_INDENT = "     ";

/**
 * Returns the group of the agent that reads a directory. The systemd unit of Consul's packages
 * reads `/etc/consul.d`, and runs with the group `consul`.
 */
export const groupOf = (configDir: string): string =>
  configDir.startsWith("/etc/consul.d") ? "consul" : "rollcall";

/**
 * Returns the step that lets the agent read its files. It is needed because copies keep the mode
 * 0600, with which an agent that runs as another user cannot read them.
 */
const describeAccess = (configDir: string): string =>
  `${STEP_INDENT}On each machine, let only root and the agent's group read the files:
${STEP_INDENT}  chown -R root:${groupOf(configDir)} ${configDir}
${STEP_INDENT}  chmod -R u=rwX,g=rX,o= ${configDir}
`;

const shellWord = (path: string): string => (/^[\w./-]+$/.test(path) ? path : shellQuote(path));

/** Returns the flag with which a command finds the cluster's directory, if it needs one. */
const directoryOption = (root: string): string =>
  root === "secure" ? "" : ` -directory=${shellWord(root)}`;

/** Returns the end of a pipeline that installs its input on a machine. */
export function installCommand(host: string, configDir: string): string {
  // Two shells read the word: the local one, and the one that ssh starts.
  const option = ` -config-dir=${shellWord(shellWord(configDir))}`;
  return `ssh ${host} rollcall secure install${USUAL_CONFIG_DIRS.has(configDir) ? "" : option}`;
}

/** The directory of the cluster, and the configuration directory on its machines. */
type Directories = Readonly<Record<"root" | "configDir", string>>;

/** Returns the line with the command that installs a subdirectory on a machine. */
export const describeInstall = (
  { root, configDir }: Directories,
  name: string,
  host: string,
): string =>
  `       rollcall secure export${directoryOption(root)} ${name} | ${installCommand(host, configDir)}\n`;

export function describeNewCluster(cluster: Paths & ClusterOptions): string {
  const { output, configDir, dataDir, servers, backups } = cluster;
  const backupAdvice = backups.startsWith("s3://")
    ? "Give each server access to the bucket"
    : "Copy the backups to another machine regularly, unless they're on a shared disk";
  const installs = servers.map((server, at) =>
    describeInstall({ root: output, configDir }, `server-${at + 1}`, server),
  );
  return `Wrote the files for a cluster with ${countServers(servers)} to ${output}. They contain secrets,
so only you can read them.

Next steps:

  1. Install the files in ${configDir} on each server, as root:
${installs.join("")}  2. Start the servers with their systemd unit, or with this command:
       rollcall agent -config-dir=${configDir}
  3. Create the server and DNS tokens. The command waits for a leader:
       rollcall secure create-tokens${directoryOption(output)}
     Then point the CLI at the cluster:
       . ${output}/operator/environment.sh
  4. Add each client. This command creates its token and prints the next steps:
       rollcall secure add-client${directoryOption(output)} NAME
  5. The servers save a backup every hour to ${backups}.
     ${backupAdvice} (docs/operate/backups.md).
  6. Scrape the metrics with Prometheus and load the alerts (docs/operate/monitoring.md).

To open the web UI, start this tunnel and go to http://localhost:8500/ui/:
       ssh -N -L 8500:127.0.0.1:8500 ${servers[0]}

Each agent writes an audit log to ${dataDir}/audit. When no server
responds, it accepts the agent_recovery token from its configuration.

${describeAuthority(output)}`;
}

export function describeEncryption(
  { output, configDir }: Paths,
  { servers }: ExistingCluster,
): string {
  const copies = servers.map(({ name }) => `       ${output}/server-${name} to ${name}\n`);
  return `Wrote the files to encrypt a running cluster with ${countServers(servers)} to ${output}. They
contain secrets, so only you can read them.

Complete each step on all agents before moving on:

  1. Copy the contents of these directories to ${configDir}:
${copies.join("")}       ${output}/client to every client machine
     Copy ${output}/step-1.hcl to ${configDir}/encryption.hcl on all machines.
${describeAccess(configDir)}     Restart the agents one at a time.
  2. Overwrite encryption.hcl with step-2.hcl and run rollcall reload.
  3. Overwrite encryption.hcl with step-3.hcl and run rollcall reload.

${describeAuthority(output)}`;
}

export function describeReplacement(
  { output, configDir }: Paths,
  { servers }: ExistingCluster,
): string {
  const copies = servers.map(
    ({ name, addresses }) =>
      `       ${output}/server-${name}/tls to ${name}, valid for ${addresses.join(", ")}\n`,
  );
  return `Wrote the files to rotate the CA for a cluster with ${countServers(servers)} to ${output}.
The cluster already uses TLS. The files contain secrets, so only you can read them.

Complete each step on all agents and run rollcall reload before moving on:

  1. Append ${output}/client/tls/ca.pem to every agent's ca_file and to the
     trusted CAs of all tools and apps that use HTTPS.
  2. Replace cert_file and key_file with certificate.pem and key.pem:
${copies.join("")}       ${output}/client/tls to every client machine
     A server with additional names needs a certificate from rollcall tls cert create.
${describeAccess(configDir)}     Switch the CLI to its new certificate:
       . ${output}/operator/environment.sh
  3. Overwrite every agent's ca_file with ${output}/client/tls/ca.pem.

${describeAuthority(output)}`;
}

export const describeRenewal = (directories: Directories): string => `
Install each tls directory on its machines, as in these examples. Agents load the
certificates within 10 seconds, without a restart.
${describeInstall(directories, "server-1/tls", "HOST")}${describeInstall(directories, "client/tls", "HOST")}`;

interface NewServer extends Directories {
  readonly address: string;
  readonly added: AgentDirectory;
  /** The server whose configuration was copied. */
  readonly template: AgentDirectory;
}

export function describeNewServer({
  root,
  configDir,
  address,
  added,
  template,
}: NewServer): string {
  const missingConfig = `     These files contain no tokens or gossip key because the cluster predates
     this directory. First copy a running server's configuration, delete
     bootstrap and bootstrap_expect, and change the name and addresses.
`;
  const bootstrap = `  4. Delete bootstrap_expect from ${template.path}/agent.hcl and its installed copy.
     Otherwise, that server will start a second cluster if it loses its data.
`;
  return `Wrote ${added.path} for ${address}, using the settings from ${template.path}.
The files contain secrets, so only you can read them.

Next steps:

  1. Install the files on the server, as root:
${describeInstall({ root, configDir }, added.name, address)}${added.files.has("agent.hcl") ? "" : missingConfig}  2. Start the server with an empty data directory. It becomes a voter in about 10 seconds:
       rollcall operator raft list-peers
  3. Add ${address} to retry_join on the other agents. No restart is needed.
     Other datacenters and automatically provisioned machines need the address too
     (docs/runbooks/servers.md#update-the-addresses).
${template.setting("bootstrap_expect") === "1" ? bootstrap : ""}`;
}

interface NewClient extends Directories {
  /** The name of its directory within `root`. */
  readonly name: string;
  /** Whether an earlier run of the command has completed the directory. */
  readonly isRepeated: boolean;
}

export function describeNewClient({ root, configDir, name, isRepeated }: NewClient): string {
  const result = isRepeated
    ? `${root}/${name} and its token already exist. Use them on only one machine.`
    : `Wrote ${root}/${name} with a token that can only write to this node.`;
  return `${result}

Next steps:

  1. Install the files on the machine, as root:
${describeInstall({ root, configDir }, name, "HOST")}  2. Start the agent, or reload it if it's already running.
`;
}

interface NewDatacenter extends Directories {
  readonly name: string;
  readonly servers: readonly string[];
}

export function describeNewDatacenter({ root, configDir, name, servers }: NewDatacenter): string {
  const installs = servers.map((server, at) =>
    describeInstall({ root, configDir }, `${name}-server-${at + 1}`, server),
  );
  return `Wrote the files for datacenter ${name} with ${countServers(servers)} to ${root}.
They use the rollcall secure init defaults and don't include any settings you've added.

Next steps:

  1. Open ports 8300 (TCP) and 8302 (TCP and UDP) between the servers in all
     datacenters.
  2. Install the files on each server, as root:
${installs.join("")}  3. Start the servers and check that they have joined:
       rollcall status -datacenter=${name}
  4. Add each client:
       rollcall secure add-client${directoryOption(root)} -datacenter=${name} NAME
`;
}

/** @param servers whose files contain the management token */
export function describeNewManagementToken(
  { root, configDir }: Directories,
  servers: readonly AgentDirectory[],
): string {
  const installs = servers.map(({ name, setting }) => {
    const address = setting("bind_addr");
    return describeInstall(
      { root, configDir },
      name,
      address === "" || address === "0.0.0.0" ? "HOST" : address,
    );
  });
  const install = `  2. Install the files on each server, as root. Until then, servers that lose their
     data will accept the old token again. Restart servers that still run Consul.
${installs.join("")}`;
  return `Replaced the management token in the cluster and in ${root}.

Next steps:

  1. Load the new token into your shell and share the file with the other operators:
       . ${root}/operator/environment.sh
${servers.length === 0 ? "" : install}`;
}

const describeAuthority = (output: string): string =>
  `Then move ${output}/authority to secure offline storage. Its key can
sign server certificates. You need it to add a server or a datacenter, and
to renew the certificates before they expire. Keep the other files too, because
all rollcall secure commands read them.
`;

const countServers = ({ length }: readonly unknown[]): string =>
  `${length} server${length === 1 ? "" : "s"}`;
