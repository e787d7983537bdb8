/**
 * `rollcall secure add-datacenter`: writes the files of a secondary datacenter, and creates its
 * tokens in the primary one.
 */
import { createAgentCertificate } from "../../mesh/ca/index.ts";
import { checkFlagOrder, Failure, type Command, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { AclConnection, connectionFlags } from "./acl-connection.ts";
import {
  addAgentDirectory,
  primaryDatacenterOf,
  readAgentDirectories,
  requireOneGossipKey,
  type AgentDirectory,
} from "./agent-directories.ts";
import { finishNewAgents, replicationDescription, tokensOf } from "./agent-tokens.ts";
import {
  addressesOf,
  authorityFlag,
  daysFlag,
  findClusterDirectory,
  readClusterDirectory,
  readTextFile,
  type ClusterDirectory,
} from "./cluster-directory.ts";
import {
  canonicalAddress,
  createSecondaryConfigs,
  createSecret,
  namesOfAddresses,
  quote,
  readServerAddresses,
} from "./cluster-files.ts";
import { describeNewDatacenter } from "./steps.ts";

/** A label of DNS names, in the lower case to which agents convert the name of a datacenter. */
const DATACENTER_NAME = /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/;

export const secureAddDatacenter: Command = {
  name: "secure add-datacenter",
  usage: `
Usage: rollcall secure add-datacenter [options] NAME SERVER-ADDRESS...

  Adds a datacenter to the directory created by "rollcall secure init". The
  command generates configuration and certificates for the new servers and their
  clients, then creates their tokens in the running cluster, which becomes the
  primary datacenter. You don't need to change any running agents. If the
  command is interrupted, run it again with the same arguments.

  To correct an address before you start the servers, delete the generated
  directories and run the command again. It will list the tokens left over from
  the earlier run.

  Requires the CA files. Unless CONSUL_HTTP_ADDR is set, the command connects
  using the settings in operator/environment.sh.

      $ rollcall secure add-datacenter dc2 10.2.0.1 10.2.0.2 10.2.0.3`,
  flags: [
    ...connectionFlags,
    authorityFlag,
    flag(
      "text",
      "backups",
      "Where to store backups: a directory on the servers or an s3:// URL. Default: same as the primary datacenter.",
      { value: "location" },
    ),
    daysFlag("same as the first server's certificate"),
  ],
  async run(context) {
    const { args, platform, stdout } = context;
    checkFlagOrder(args);
    const [name, ...addresses] = args;
    if (name === undefined) throw new Failure("Missing NAME argument");
    if (!DATACENTER_NAME.test(name)) {
      throw new Failure(
        `Invalid datacenter name ${quote(name)}: use lowercase letters, digits and hyphens`,
      );
    }
    const servers = readServerAddresses(addresses.map(canonicalAddress));
    const root = await findClusterDirectory(context);
    const cluster = await readClusterDirectory(context, root);
    const directories = await readAgentDirectories(platform.disk, root);
    const plan: Plan = { root, cluster, directories, name, servers };
    requireNoConflict(plan);
    requireOneGossipKey(directories);

    const created = await createDirectories(context, plan);
    await writeJoinFiles(context, plan);
    for (const [directory, files] of created) {
      if (directories.some((existing) => existing.name === directory)) continue;
      await addAgentDirectory(platform.disk, `${root}/${directory}`, files);
    }

    await finishNewAgents(context, root, [...created.keys()]);
    stdout(describeNewDatacenter({ root, configDir: cluster.configDir, name, servers }));
    await reportEarlierTokens(context, plan);
    return 0;
  },
};

interface Plan {
  readonly root: string;
  readonly cluster: ClusterDirectory;
  /** The directories that exist, which after an interruption include some of the new ones. */
  readonly directories: readonly AgentDirectory[];
  /** The name of the new datacenter. */
  readonly name: string;
  /** The addresses of its servers. */
  readonly servers: readonly [string, ...string[]];
}

function primaryServersOf(directories: readonly AgentDirectory[]): readonly AgentDirectory[] {
  const primary = primaryDatacenterOf(directories);
  return directories.filter(({ isServer, datacenter }) => isServer && datacenter === primary);
}

/**
 * Checks that the name and the addresses are new, unless an earlier run had the same arguments.
 *
 * @throws {Failure}
 */
function requireNoConflict({ root, cluster, directories, name, servers }: Plan): void {
  const first = directories.find((directory) => directory.name === `${name}-server-1`);
  const isRepeated = first?.setting("retry_join") === JSON.stringify(servers);
  if (!isRepeated && directories.some(({ datacenter }) => datacenter === name)) {
    throw new Failure(
      `${root} already contains datacenter ${name} with different servers. Add a server to it with rollcall secure add-server -datacenter=${name}. If an address was wrong and its servers have never run, delete ${root}/${name}-server-* and ${root}/${name}-client, and run this command again. Otherwise, remove the datacenter first (docs/datacenters/federation.md#remove-a-datacenter).`,
    );
  }
  for (const issued of cluster.issued.filter(({ request }) => request.datacenter !== name)) {
    const address = addressesOf(issued).find((one) => servers.includes(one));
    if (address === undefined) continue;
    throw new Failure(`${root}/${issued.name} already uses the address ${address}.`);
  }
}

/**
 * Gives the primary servers the addresses of the new ones. Call it before the directories are
 * written: without them, an existing file is left from an earlier attempt, and is replaced. With
 * them, it may have addresses that an operator has added since.
 */
async function writeJoinFiles(
  { platform, stdout }: CommandContext,
  { directories, name, servers }: Plan,
): Promise<void> {
  const isNew = !directories.some(({ datacenter }) => datacenter === name);
  const file = `join-${name}.hcl`;
  const text = `# These addresses let servers that have lost their data find datacenter ${name} again.
retry_join_wan = [${servers.map(quote).join(", ")}]
`;
  for (const { path, files } of primaryServersOf(directories)) {
    const earlier = files.get(file);
    if (earlier !== undefined && (earlier === text || !isNew)) continue;
    await platform.disk.replace(`${path}/${file}`, Buffer.from(text));
    if (earlier === undefined) continue;
    stdout(`Corrected ${path}/${file}. If you already installed this file, reinstall it.\n`);
  }
}

/**
 * Names the tokens of the datacenter that no file contains. It does not delete them, because
 * running servers could have them from another copy of the directory.
 */
async function reportEarlierTokens(context: CommandContext, { root, name }: Plan): Promise<void> {
  const directories = await readAgentDirectories(context.platform.disk, root);
  const current = new Set(directories.flatMap(tokensOf).map(({ token }) => token.SecretID));
  using acl = await AclConnection.open(context, {
    root,
    primary: primaryDatacenterOf(directories),
  });
  const tokens = await acl.retry("listing the tokens", () => acl.listTokens());

  const earlier = tokens.filter(({ SecretID, Description, NodeIdentities }) => {
    const isOfAgent = (NodeIdentities ?? []).some(
      ({ NodeName, Datacenter }) =>
        Datacenter === name && Description.toLowerCase() === `agent ${NodeName}`,
    );
    return (isOfAgent || Description === replicationDescription(name)) && !current.has(SecretID);
  });
  if (earlier.length === 0) return;
  const lines = earlier.map(
    ({ AccessorID, Description }) =>
      `  rollcall acl token delete -accessor-id=${AccessorID}  # ${Description}\n`,
  );
  context.stderr(
    `\nWarning: these tokens for ${name} are valid, but no file in ${root} contains them. A replication token can modify ACLs. If they are left over from an earlier attempt, delete them:\n${lines.join("")}`,
  );
}

/** Returns the files of the new servers and of the clients, by the names of their directories. */
async function createDirectories(
  { flags, platform }: CommandContext,
  { root, cluster, directories, name, servers }: Plan,
): Promise<ReadonlyMap<string, ReadonlyMap<string, string>>> {
  const primaryServers = primaryServersOf(directories);
  const certificates = cluster.issued.filter((issued) =>
    primaryServers.some((server) => server.name === issued.name),
  );
  const [template] = primaryServers;
  const [issued] = certificates;
  if (template === undefined || issued === undefined) {
    throw new Failure(
      `${root} contains no server configuration because the cluster predates this directory. Add the datacenter by hand (docs/datacenters/federation.md).`,
    );
  }

  const { setting } = template;
  const dataDir = setting("data_dir");
  const earlier = directories.find((directory) => directory.name === `${name}-server-1`);
  const configs = createSecondaryConfigs(platform, {
    servers,
    datacenter: name,
    domain: issued.request.domain,
    configDir: cluster.configDir,
    dataDir,
    backups:
      flags.text("backups") ||
      setting("backup.s3") ||
      setting("backup.path") ||
      `${dataDir}/backups`,
    gossipKey: setting("encrypt"),
    dnsToken: setting("acl.tokens.default"),
    replicationToken: earlier?.setting("acl.tokens.replication") ?? createSecret(platform),
    primary: {
      datacenter: template.datacenter,
      servers: certificates.flatMap((certificate) => addressesOf(certificate).slice(0, 1)),
    },
  });

  const trusted = await readTextFile(platform.disk, `${issued.path}/ca.pem`);
  const created = new Map<string, ReadonlyMap<string, string>>();
  for (const { directory, address, config } of configs) {
    const { certificate, privateKey } = createAgentCertificate(platform, cluster.authority, {
      ...issued.request,
      ...namesOfAddresses(address === undefined ? [] : [address]),
      kind: address === undefined ? "client" : "server",
      datacenter: name,
    });
    const files = new Map([["agent.hcl", config]]).set("tls/ca.pem", trusted);
    files.set("tls/certificate.pem", certificate).set("tls/key.pem", privateKey);
    created.set(directory, files);
  }
  return created;
}
