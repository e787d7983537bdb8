/** The steps that the `rollcall secure` commands print after they have written their files. */
import { AUTO_CONFIG_DIRECTORY } from "./auto-config-files.ts";
import { shellQuote, USUAL_CONFIG_DIRS } from "./cluster-files.ts";
import type { ClusterDirectory, Machine } from "./directory/index.ts";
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
  const sudo = /^(?!(ssh:\/\/)?root@).*@/.test(host) ? " sudo" : "";
  return `ssh ${host.includes("[") ? shellQuote(host) : host}${sudo} rollcall secure install${USUAL_CONFIG_DIRS.has(configDir) ? "" : option}`;
}

/**
 * Returns what the operator still has to do after a change of the directory.
 *
 * @param machines those whose files have changed most
 * @param needsTokens whether their tokens, or their cluster, do not exist yet
 */
export function describeNextSteps(
  directory: ClusterDirectory,
  machines: readonly Machine[],
  needsTokens = false,
): string {
  const { root, configDir, isUpgraded, directories } = directory;
  const option = directoryOption(root);
  const installs = machines.map(
    ({ name, ssh }) =>
      `       rollcall secure export${option} ${name} | ${installCommand(ssh || "HOST", configDir)}\n`,
  );
  const tokens = needsTokens ? `       rollcall secure create-tokens${option}\n` : "";
  const byHand = `install the files as root, and start or reload the agents:\n${installs.join("")}${tokens}`;
  if (!isUpgraded) {
    const advice = directories.some(({ isServer }) => isServer)
      ? `An earlier version created ${root}. To keep all agents' join addresses current, and to use\nrollcall secure push, convert it:\n       rollcall secure upgrade${option}\n`
      : "";
    return `\nNext, ${byHand}${advice}`;
  }

  const push = `       rollcall secure push${option}\n`;
  const unreachable = machines.filter(({ ssh }) => ssh === "");
  const destinations = unreachable.map(
    ({ node, datacenter }) =>
      `       rollcall secure add-client${option}${datacenter === directory.primary ? "" : ` -datacenter=${datacenter}`} -ssh=USER@HOST ${node}\n`,
  );
  const alternative = machines.length === 0 ? "" : `If you deploy with another tool, ${byHand}`;
  return `\nNext, update the machines:\n${destinations.join("")}${push}${alternative}`;
}

/** Returns how the other agents get the addresses of new servers, where no push delivers them. */
export function describeJoinAddresses(
  { root, isUpgraded, directories }: ClusterDirectory,
  added: readonly Machine[],
): string {
  const server = added.find(({ role }) => role === "server");
  if (server === undefined) return "";
  if (!isUpgraded) {
    return "The other agents need each new server in retry_join or retry_join_wan.\n";
  }
  const copies = directories
    .filter(({ name }) => name.endsWith(AUTO_CONFIG_DIRECTORY))
    .filter(({ datacenter }) => datacenter === server.datacenter)
    .map(({ name }) => `Give your provisioning tool a new copy of ${root}/${name}.\n`);
  return `Without push, also install the other machines' files again, for their join addresses.\n${copies.join("")}`;
}

export function describeNewCluster(directory: ClusterDirectory, backups: string): string {
  const { root, machines } = directory;
  const backupAdvice = backups.startsWith("s3://")
    ? "Give each server access to the bucket"
    : "Copy the backups to another machine regularly, unless they're on a shared disk";
  return `Wrote the files for a cluster with ${countServers(machines)} to ${root}. They contain secrets,
so only you can read them.
${describeNextSteps(directory, machines, true)}
Afterward:
  - Point the CLI at the cluster:
       . ${shellWord(root)}/operator/environment.sh
  - Add each client, and push again:
       rollcall secure add-client${directoryOption(root)} -ssh=USER@HOST NAME
  - To open the web UI, start this tunnel and go to http://localhost:8500/ui/:
       ssh -N -L 8500:127.0.0.1:8500 ${machines[0]?.ssh}
  - The servers save an encrypted backup every hour to ${backups}.
    ${backupAdvice} (docs/operate/backups.md).
  - Scrape the metrics with Prometheus and load the alerts (docs/operate/monitoring.md).
  - Move ${root}/authority to secure offline storage. It can sign server certificates
    and decrypt the backups. You need it to add a server or a datacenter.
`;
}

/** @param authority the directory of the CA's files */
export function describeUpgrade(
  { root, machines, record }: ClusterDirectory,
  authority: string,
): string {
  const option = directoryOption(root);
  const destinations = machines
    .filter(({ ssh }) => ssh === "")
    .map(({ name }) => `       rollcall secure upgrade${option} -ssh=${name}=USER@HOST\n`);
  const push = `${destinations.join("")}       rollcall secure push${option}`;
  // The shared key is revoked last, once all machines run with the converted files.
  if (record.sharedKeys.length === 0) {
    return `\nNext, update the machines, or install their exports:\n${push}\n`;
  }

  return `
Next, update the machines. Rollcall 3.0.0 can't read the new files, so pass the new release:
${push} -release=DIRECTORY
If you deploy with another tool, upgrade Rollcall on each machine, and then install its export.
Once every client runs with its own key, revoke the shared one, and export again:
       rollcall secure upgrade${option} -revoke-shared-key

Afterward:
  - Replace all copies of ${root}/operator, because their certificates still expire.
  - Backups are now encrypted, and can't be restored without a key. Keep an offline copy
    of ${authority}/backup-key.txt with the CA's key.
`;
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

/** @param names of the servers whose files contain the management token */
export function describeNewManagementToken(
  directory: ClusterDirectory,
  names: readonly string[],
): string {
  const servers = directory.machines.filter(({ name }) => names.includes(name));
  return `Replaced the management token in the cluster and in ${directory.root}.
Load it into your shell, and share the file with the other operators:
       . ${shellWord(directory.root)}/operator/environment.sh
Servers that lose their data accept the old token until they have the new files.
${describeNextSteps(directory, servers)}`;
}

const describeAuthority = (output: string): string =>
  `Then move ${output}/authority to secure offline storage. Its key can
sign server certificates. You need it to add a server. Keep the other files too,
because all rollcall secure commands read them.
`;

export const countServers = ({ length }: readonly unknown[]): string =>
  `${length} server${length === 1 ? "" : "s"}`;
