/** The steps that `rollcall secure init` prints after it has written its files. */
import type { ExistingCluster } from "./existing-cluster.ts";

/** The directory of packaging/rollcall.service. */
export const DEFAULT_CONFIG_DIR = "/etc/rollcall.d";

export interface Paths {
  /** As given on the command line. */
  readonly output: string;
  readonly outputDir: string;
  /** On the machines of the agents. */
  readonly configDir: string;
}

const STEP_INDENT = "     ";

/** The unit of Consul's packages reads its own directory, with its own group. */
const groupOf = (configDir: string): string =>
  configDir.startsWith("/etc/consul.d") ? "consul" : "rollcall";

/** Copies keep the mode 0600, with which an agent of another user cannot read them. */
export const describeAccess = (configDir: string, indent = STEP_INDENT): string =>
  `${indent}On each machine, let only root and the group of the agent read the files:
${indent}  chown -R root:${groupOf(configDir)} ${configDir}
${indent}  chmod -R u=rwX,g=rX,o= ${configDir}
`;

export function describeNewCluster(
  { output, configDir }: Paths,
  servers: readonly string[],
): string {
  const copies = servers.map((server, at) => `       ${output}/server-${at + 1} to ${server}\n`);
  return `Wrote the files of a cluster with ${countServers(servers)} to ${output}. They contain secrets:
only you can read them.

Next steps:

  1. Copy the content of these directories to ${configDir}:
${copies.join("")}       ${output}/client to the machines of all client agents
${describeAccess(configDir)}  2. Start the servers with their systemd unit, or with this command:
       rollcall agent -config-dir=${configDir}
  3. Create the tokens of the agents, once:
       . ${output}/operator/environment.sh
       sh ${output}/operator/create-tokens.sh
  4. Start the clients in the same way as the servers.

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

const describeAuthority = (output: string): string =>
  `Then move ${output}/authority to a safe place without network access. Its key can
sign certificates for servers. You need it for new servers, and for rollcall
secure renew: the certificates are valid for a year.
`;

const countServers = ({ length }: readonly unknown[]): string =>
  `${length} server${length === 1 ? "" : "s"}`;
