/**
 * The files with which a running cluster begins to encrypt its connections, without an outage.
 *
 *     authority/     signs further certificates; no agent needs it
 *     operator/      certificate for commands
 *     server-NAME/   certificate and HTTPS port of the server NAME
 *     client/        certificate of all client agents
 *     step-1.hcl     accept connections with and without encryption
 *     step-2.hcl     encrypt connections to others
 *     step-3.hcl     refuse connections without encryption
 *
 * Every agent must have completed a step before the next one: each step only needs what the
 * previous one allows. A cluster that already uses TLS gets only the certificates, with which it
 * replaces its authority.
 */
import { isSupportedConsul } from "../../model/index.ts";
import type { Platform } from "../../platform/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { readApiConfig } from "../api/api-config.ts";
import { Failure, prefixErrors, type CommandContext } from "../base/command.ts";
import { authorityFiles, createAuthority, issueCertificate } from "./certificates/index.ts";
import {
  certificateConfig,
  createGossipKey,
  environmentScript,
  httpsConfig,
  keyFiles,
  quote,
} from "./cluster-files.ts";

export interface ExistingCluster {
  readonly datacenter: string;
  readonly domain: string;
  readonly isGossipEncrypted: boolean;
  readonly usesTls: boolean;
  readonly servers: readonly Server[];
}
interface Server {
  readonly name: string;
  /** The advertised address, and another one at which this command has reached the server. */
  readonly addresses: readonly [string, ...string[]];
}

const IN_ALL_CERTIFICATES: ReadonlySet<string> = new Set(["localhost", "127.0.0.1"]);

/**
 * Reads what the files depend on from the agent of the command line.
 *
 * @throws {Failure} if it does not respond, or is too old
 */
export async function readExistingCluster(context: CommandContext): Promise<ExistingCluster> {
  using api = await createApiClient(context);
  const errorPrefix = "Error reading the cluster";
  const { Config, DebugConfig, Stats } = await prefixErrors(
    errorPrefix,
    api.call("GET /v1/agent/self"),
  );
  // An older agent reports its TLS settings in other fields, so the steps would turn TLS off.
  if (!isSupportedConsul(Config.Version.split(".", 2).join("."))) {
    throw new Failure(
      `The agent runs Consul ${Config.Version}. Point -http-addr at Rollcall or Consul 1.16.`,
    );
  }
  const datacenters = await prefixErrors(errorPrefix, api.call("GET /v1/catalog/datacenters"));
  if (datacenters !== null && datacenters.length > 1) {
    throw new Failure(
      `The cluster has several datacenters (${datacenters.join(", ")}), which must share a CA and gossip key. Create the certificates with rollcall tls.`,
    );
  }
  const members = await prefixErrors(errorPrefix, api.call("GET /v1/agent/members"));
  const { remote } = await readApiConfig(context);
  const used = "host" in remote && !IN_ALL_CERTIFICATES.has(remote.host) ? [remote.host] : [];
  const addressesOf = (name: string, address: string): Server["addresses"] => [
    address,
    ...used.filter((host) => name === Config.NodeName && host !== address),
  ];
  return {
    datacenter: Config.Datacenter,
    domain: DebugConfig.DNSDomain.replace(/\.$/, ""),
    isGossipEncrypted: Stats?.["serf_lan"]?.["encrypted"] === "true",
    usesTls:
      DebugConfig.TLS.InternalRPC.VerifyIncoming || DebugConfig.TLS.InternalRPC.VerifyOutgoing,
    servers: (members ?? [])
      .filter(({ Tags }) => Tags?.["role"] === "consul")
      .map(({ Name, Addr }) => ({ name: Name, addresses: addressesOf(Name, Addr) }))
      .sort((a, b) => (a.name < b.name ? -1 : 1)),
  };
}

/** Returns the content of each file by its path below `outputDir`. */
export function createReplacementFiles(
  platform: Pick<Platform, "clock" | "random">,
  { datacenter, domain, servers }: ExistingCluster,
  { outputDir, days }: Readonly<{ outputDir: string; days: number | undefined }>,
): Map<string, string> {
  if (servers.length === 0) throw new Failure("The agent doesn't know of any servers");
  const authority = createAuthority(platform);
  const files = new Map<string, string>();
  for (const [name, text] of authorityFiles(domain, authority)) {
    files.set(`authority/${name}`, text);
  }
  for (const { path, ...holder } of [
    { path: "operator", kind: "cli" } as const,
    { path: "client/tls", kind: "client" } as const,
    ...servers.map(
      ({ name, addresses }) => ({ path: `server-${name}/tls`, kind: "server", addresses }) as const,
    ),
  ]) {
    const pair = issueCertificate(platform, authority, { ...holder, datacenter, domain, days });
    files.set(`${path}/ca.pem`, authority.certificate);
    for (const [name, text] of keyFiles(path, pair)) files.set(name, text);
  }
  return files.set("operator/environment.sh", environmentScript("", `${outputDir}/operator`));
}

/** Returns the same files, and the settings that enable encryption and HTTPS. */
export function createEncryptionFiles(
  platform: Pick<Platform, "clock" | "random">,
  cluster: ExistingCluster,
  {
    configDir,
    outputDir,
    days,
  }: Readonly<{ configDir: string; outputDir: string; days: number | undefined }>,
): ReadonlyMap<string, string> {
  const { servers, isGossipEncrypted } = cluster;
  const files = createReplacementFiles(platform, cluster, { outputDir, days });
  for (const [at, { name, addresses }] of servers.entries()) {
    if (at === 0) {
      files.set(
        "operator/environment.sh",
        environmentScript(addresses[0], `${outputDir}/operator`),
      );
    }
    files.set(`server-${name}/https.hcl`, httpsConfig(addresses[0]).trimStart());
  }
  const gossipKey = isGossipEncrypted ? undefined : createGossipKey(platform);
  for (const [at, describe] of STEPS.entries()) {
    const text = stepConfig({ step: at + 1, describe, configDir, gossipKey });
    files.set(`step-${at + 1}.hcl`, text);
  }
  return files;
}

const STEPS = [
  "The agent accepts connections with and without encryption.",
  "The agent also encrypts its connections to other agents and verifies servers.",
  "The agent also rejects unencrypted connections.",
] as const;

interface Step {
  readonly step: number;
  readonly describe: string;
  readonly configDir: string;
  /** The new key for gossip. Undefined if gossip is already encrypted. */
  readonly gossipKey: string | undefined;
}

function stepConfig({ step, describe, configDir, gossipKey }: Step): string {
  const gossip = `
# Encrypts gossip.
encrypt = ${quote(gossipKey ?? "")}
encrypt_verify_outgoing = ${step >= 2}
encrypt_verify_incoming = ${step >= 3}
`;
  return `# Step ${step} of 3. ${describe}
${certificateConfig(configDir)}
verify_outgoing = ${step >= 2}
verify_server_hostname = ${step >= 2}
verify_incoming = ${step >= 3}
${gossipKey === undefined ? "" : gossip}`;
}
