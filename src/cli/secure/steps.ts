/** The steps that the `rollcall secure` commands print after they have written their files. */
import type { ClusterOptions } from "./cluster-files.ts";
import type { ExistingCluster } from "./existing-cluster.ts";

/** The configuration directory that packaging/rollcall.service uses. */
export const DEFAULT_CONFIG_DIR = "/etc/rollcall.d";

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
const groupOf = (configDir: string): string =>
  configDir.startsWith("/etc/consul.d") ? "consul" : "rollcall";

/**
 * Returns the step that lets the agent read its files. It is needed because copies keep the mode
 * 0600, with which an agent that runs as another user cannot read them.
 */
const describeAccess = (configDir: string, indent = STEP_INDENT): string =>
  `${indent}On each machine, let only root and the group of the agent read the files:
${indent}  chown -R root:${groupOf(configDir)} ${configDir}
${indent}  chmod -R u=rwX,g=rX,o= ${configDir}
`;

export function describeNewCluster(cluster: Paths & ClusterOptions): string {
  const { output, configDir, dataDir, servers, backups } = cluster;
  const backupAdvice = backups.startsWith("s3://")
    ? "Give each server access to the bucket"
    : "Copy them to another machine regularly, unless that is a shared disk";
  const copies = servers.map((server, at) => `       ${output}/server-${at + 1} to ${server}\n`);
  return `Wrote the files of a cluster with ${countServers(servers)} to ${output}. They contain secrets:
only you can read them.

Next steps:

  1. Copy the content of these directories to ${configDir}:
${copies.join("")}${describeAccess(configDir)}  2. Start the servers with their systemd unit, or with this command:
       rollcall agent -config-dir=${configDir}
  3. Create the tokens of the servers and of DNS, once:
       . ${output}/operator/environment.sh
       sh ${output}/operator/create-tokens.sh
  4. Add each client. This command creates its token, and prints what to copy:
       rollcall secure add-client NAME
  5. The leader saves a backup each hour in ${backups}.
     ${backupAdvice} (docs/operate/backups.md).
  6. Let Prometheus read the metrics, and load the alerts (docs/operate/monitoring.md).

Each agent writes an audit log to ${dataDir}/audit. While no server
responds, it accepts the token agent_recovery of its configuration.

${describeAuthority(output)}`;
}

export function describeEncryption(
  { output, configDir }: Paths,
  { servers }: ExistingCluster,
): string {
  const copies = servers.map(({ name }) => `       ${output}/server-${name} to ${name}\n`);
  return `Wrote the files to encrypt a running cluster with ${countServers(servers)} to ${output}. They
contain secrets: only you can read them.

Complete each step on all agents before the next one:

  1. Copy the content of these directories to ${configDir}:
${copies.join("")}       ${output}/client to the machines of all client agents
     Copy ${output}/step-1.hcl to ${configDir}/encryption.hcl on all machines.
${describeAccess(configDir)}     Restart the agents one after the other.
  2. Overwrite encryption.hcl with step-2.hcl, and run rollcall reload.
  3. Overwrite encryption.hcl with step-3.hcl, and run rollcall reload.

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
  return `Wrote the files to replace the authority of a cluster with ${countServers(servers)} to ${output}.
The cluster already uses TLS. The files contain secrets: only you can read them.

Complete each step on all agents before the next one, and run rollcall reload:

  1. Append ${output}/client/tls/ca.pem to the ca_file of all agents, and to the
     authorities of all commands and programs that use HTTPS.
  2. Replace cert_file and key_file by certificate.pem and key.pem:
${copies.join("")}       ${output}/client/tls to the machines of all client agents
     A server with other names needs a certificate of rollcall tls cert create.
${describeAccess(configDir)}     Commands use their new certificate with:
       . ${output}/operator/environment.sh
  3. Overwrite the ca_file of all agents with ${output}/client/tls/ca.pem.

${describeAuthority(output)}`;
}

export const describeRenewal = (configDir: string): string => `
Copy certificate.pem and key.pem of each tls directory to ${configDir}/tls on
its machines. Agents use them within 10 seconds, without a restart.
${describeAccess(configDir, "")}`;

interface NewServerFiles {
  readonly output: string;
  readonly address: string;
  readonly configDir: string;
  /** The directory of the server whose configuration was copied. */
  readonly templateDir: string;
  /**
   * Whether the files include a configuration. Those from a directory of `secure init -existing` do
   * not.
   */
  readonly hasConfig: boolean;
  readonly isTemplateBootstrapping: boolean;
  /** The script that creates the server's token; undefined if it has none. */
  readonly tokenScript: string | undefined;
}

export function describeNewServer(server: NewServerFiles): string {
  const { output, address, configDir, templateDir, tokenScript } = server;
  const token = `     Create its token, once, with the environment of the operator:
       sh ${tokenScript}
`;
  const missingConfig = `     These files contain no tokens and no gossip key, because the cluster is older
     than its directory. First copy the configuration of a running server, delete
     bootstrap and bootstrap_expect, and change the name and the addresses.
`;
  const bootstrap = `  4. Delete bootstrap_expect from ${templateDir}/agent.hcl, and on its machine.
     Otherwise that server starts a second cluster after the loss of its data.
`;
  return `Wrote ${output} for ${address}, with the settings of ${templateDir}.
The files contain secrets: only you can read them.

Next steps:

  1. Copy the content of ${output} to ${configDir} on ${address}.
${server.hasConfig ? "" : missingConfig}${describeAccess(configDir)}${tokenScript === undefined ? "" : token}  2. Start the server with an empty data directory. It votes after about 10 seconds:
       rollcall operator raft list-peers
  3. Add ${address} to retry_join of the other agents. They need no restart.
${server.isTemplateBootstrapping ? bootstrap : ""}`;
}

export const describeNewClient = ({
  root,
  output,
  configDir,
}: Readonly<
  Record<"root" | "output" | "configDir", string>
>): string => `Wrote ${output}, and created a token that writes only this node.

Next steps:

  1. Copy the content of ${root}/client and ${output} to ${configDir}.
${describeAccess(configDir)}  2. Start the agent, or reload it if it runs.
`;

const describeAuthority = (output: string): string =>
  `Then move ${output}/authority to a safe place without network access. Its key can
sign certificates for servers. You need it for rollcall secure add-server, and
for rollcall secure renew: the certificates are valid for a year. Keep the other
files too: both commands read them.
`;

const countServers = ({ length }: readonly unknown[]): string =>
  `${length} server${length === 1 ? "" : "s"}`;
