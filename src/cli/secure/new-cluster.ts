/** Creates the files of a new cluster, and of a new datacenter. */
import type { KeyPair } from "../../mesh/ca/index.ts";
import type { Platform } from "../../platform/index.ts";
import { createBackupKeyFiles } from "../backup/backup-keys.ts";
import {
  authorityFiles,
  createAuthority,
  createIntermediate,
  encodeIntermediate,
  INTERMEDIATE_FILE,
  issueCertificate,
} from "./certificates/index.ts";
import {
  clientConfig,
  COMPLETE_RECORD_LINE,
  createGossipKey,
  createNodeTokens,
  createSecret,
  environmentScript,
  keyFiles,
  serverConfig,
  TOKEN_RECORD_FILE,
  type DatacenterOptions,
} from "./cluster-files.ts";
import { CURRENT_FORMAT, encodeRecord, RECORD_FILE } from "./directory/index.ts";

type Environment = Pick<Platform, "clock" | "random">;

export interface NewDatacenter extends DatacenterOptions {
  /** The addresses of the servers, by their names. */
  readonly servers: ReadonlyMap<string, string>;
  /** The secrets that its servers share, by their keys in `acl.tokens`. */
  readonly tokens: Readonly<Record<string, string>>;
  readonly authority: KeyPair;
  /** The content of `ca.pem`, which has two CAs during a rotation. */
  readonly trusted: string;
  readonly days: number | undefined;
}

/** Returns the files of each server, and then those of the clients, by their directories. */
export function createDatacenterFiles(
  platform: Environment,
  options: NewDatacenter,
): ReadonlyMap<string, Map<string, string>> {
  const { datacenter, domain, days, primary, authority, trusted } = options;
  const filesWith = (config: string) => new Map([["agent.hcl", config]]).set("tls/ca.pem", trusted);
  const directories = new Map<string, Map<string, string>>();
  for (const [node, address] of options.servers) {
    const tokens = { ...createNodeTokens(platform), ...options.tokens };
    const request = { kind: "server", datacenter, domain, days, addresses: [address] } as const;
    const files = [
      ...filesWith(serverConfig(options, { node, address, tokens })),
      ...keyFiles("tls", issueCertificate(platform, authority, request)),
    ];
    directories.set(node, new Map(files));
  }
  const clients = primary === "" ? "client" : `${datacenter}-client`;
  return directories.set(clients, filesWith(clientConfig(options)));
}

interface ClusterOptions extends Omit<DatacenterOptions, "primary" | "gossipKey" | "dnsToken"> {
  /** IP addresses or host names of the servers, without ports. */
  readonly servers: readonly [string, ...string[]];
  /** The SSH destinations that were given, by address. */
  readonly ssh: ReadonlyMap<string, string>;
  /** Absolute path of the directory to which the files will be written. */
  readonly outputDir: string;
  readonly days: number | undefined;
}

/** Returns the content of each file by its path below `outputDir`. */
export async function createClusterFiles(
  platform: Environment,
  options: ClusterOptions,
): Promise<ReadonlyMap<string, string>> {
  const { datacenter, domain, days, outputDir } = options;
  const authority = createAuthority(platform);
  const intermediate = createIntermediate(platform, authority, {
    domain,
    datacenters: [datacenter],
  });
  const operator = issueCertificate(platform, intermediate, {
    kind: "cli",
    datacenter,
    domain,
    days,
  });
  // The first leader creates the token "master", which has all permissions.
  const master = createSecret(platform);
  const servers = new Map(options.servers.map((address, at) => [`server-${at + 1}`, address]));
  const directories = createDatacenterFiles(platform, {
    ...options,
    primary: "",
    gossipKey: createGossipKey(platform),
    dnsToken: createSecret(platform),
    servers,
    tokens: { master },
    authority,
    trusted: authority.certificate,
  });

  const ssh: Record<string, string> = {};
  for (const [name, address] of servers) {
    const destination = options.ssh.get(address);
    if (destination !== undefined) ssh[name] = destination;
  }
  const below = (directory: string, files: ReadonlyMap<string, string>) =>
    [...files].map(([name, text]) => [`${directory}/${name}`, text] as const);
  return new Map([
    ...below("authority", authorityFiles(domain, authority)),
    [INTERMEDIATE_FILE, encodeIntermediate(intermediate)],
    ["operator/ca.pem", authority.certificate],
    ...keyFiles("operator", operator),
    [
      "operator/environment.sh",
      environmentScript(options.servers[0], `${outputDir}/operator`, master),
    ],
    [TOKEN_RECORD_FILE, `${COMPLETE_RECORD_LINE}\n`],
    ...(await createBackupKeyFiles(platform)),
    ...[...directories].flatMap(([name, files]) => below(name, files)),
    [RECORD_FILE, encodeRecord({ format: CURRENT_FORMAT, ssh })],
  ]);
}
