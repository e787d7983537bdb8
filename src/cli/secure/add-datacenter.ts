/**
 * `rollcall secure add-datacenter`: writes the files of a secondary datacenter, and creates its
 * tokens in the primary one.
 */
import { readUserText } from "../../limits/index.ts";
import { checkFlagOrder, Failure, type Command, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { AclConnection, connectionFlags } from "./acl-connection.ts";
import { replicationDescription, tokensOf } from "./agent-tokens.ts";
import {
  authorityFlag,
  createIntermediate,
  daysFlag,
  encodeIntermediate,
  INTERMEDIATE_FILE,
  readAuthority,
  readCertificateDefaults,
  readDays,
} from "./certificates/index.ts";
import { createSecret, quote, readServerAddresses } from "./cluster-files.ts";
import {
  addAgentDirectory,
  changeDirectory,
  findClusterDirectory,
  readAgentDirectory,
  readDirectory,
  recordNew,
  recordSsh,
  requireOneGossipKey,
  serversOf,
  writeFile,
  type ClusterDirectory,
} from "./directory/index.ts";
import { createDatacenterFiles } from "./new-cluster.ts";
import { finishNewMachines, isOnline, offlineFlag } from "./new-machines.ts";
import { prepareOldDatacenter } from "./old-layout.ts";
import { readSshDestinations, sshFlag } from "./ssh-flag.ts";
import { countServers } from "./steps.ts";

/** A label of DNS names, in the lower case to which agents convert the name of a datacenter. */
const DATACENTER_NAME = /^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/;

export const secureAddDatacenter: Command = {
  name: "secure add-datacenter",
  usage: `
Usage: rollcall secure add-datacenter [options] NAME SERVER-ADDRESS...

  Adds a datacenter to the directory created by "rollcall secure init", whose
  first datacenter becomes the primary. The command generates configuration and
  certificates for the new servers. The next "rollcall secure push" or "rollcall
  secure create-tokens" creates the datacenter. If the command is interrupted,
  run it again with the same arguments. It refuses a name or an address that
  other servers use.

  Requires the CA files. If the cluster exists, the command creates the new
  servers' tokens. Unless CONSUL_HTTP_ADDR is set, it connects using the
  settings in operator/environment.sh.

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
    daysFlag("same as the operator's certificate"),
    offlineFlag,
    sshFlag,
  ],
  async run(context) {
    const { args, flags, platform } = context;
    checkFlagOrder(args);
    const [name, addresses] = [args[0]?.toLowerCase(), args.slice(1)];
    if (name === undefined) throw new Failure("Missing NAME argument");
    if (!DATACENTER_NAME.test(name)) {
      throw new Failure(`Invalid datacenter name ${quote(name)}: use letters, digits and hyphens`);
    }
    const servers = readServerAddresses(addresses);
    const plan: Plan = { name, servers, ssh: readSshDestinations(flags, servers) };
    const root = await findClusterDirectory(context);
    await changeDirectory(platform, root, (directory) => addDatacenter(context, directory, plan));

    const names = servers.map((_, at) => serverNameOf(name, at));
    const result = `Wrote the files for datacenter ${name} with ${countServers(servers)} to ${root}.
Open ports 8300 (TCP) and 8302 (TCP and UDP) between the servers in all datacenters.
`;
    await finishNewMachines(context, root, names, result);
    await reportEarlierTokens(context, root, name);
    return 0;
  },
};

interface Plan {
  /** The name of the new datacenter. */
  readonly name: string;
  /** The addresses of its servers. */
  readonly servers: readonly string[];
  /** Their SSH destinations, by address. */
  readonly ssh: ReadonlyMap<string, string>;
}

const serverNameOf = (datacenter: string, at: number): string => `${datacenter}-server-${at + 1}`;

/** Writes the directories that are missing. That of the clients is the last one. */
async function addDatacenter(
  context: CommandContext,
  directory: ClusterDirectory,
  plan: Plan,
): Promise<void> {
  const { flags, platform } = context;
  const { disk } = platform;
  const { root, primary, configDir, directories } = directory;
  const { name, servers, ssh } = plan;
  requireNoConflict(directory, plan);
  requireOneGossipKey(directory);
  const [template] = serversOf(directory, primary);
  if (!template?.isServer) {
    throw new Failure(
      `${root} contains no server configuration because the cluster predates this directory. Add the datacenter by hand (docs/datacenters/federation.md).`,
    );
  }

  const authority = await readAuthority(context, directory);
  const { domain, days } = await readCertificateDefaults(disk, directory);
  const { setting } = template;
  const dataDir = setting("data_dir");
  const [earlier] = serversOf(directory, name);
  const options = {
    datacenter: name,
    primary,
    domain,
    configDir,
    dataDir,
    backups:
      flags.text("backups") ||
      setting("backup.s3") ||
      setting("backup.path") ||
      `${dataDir}/backups`,
    gossipKey: setting("encrypt"),
    // The new clients get it too, and a server may have another default token than they may.
    dnsToken: (await readAgentDirectory(disk, root, "client")).setting("acl.tokens.default"),
    servers: new Map(servers.map((address, at) => [serverNameOf(name, at), address])),
    tokens: { replication: earlier?.setting("acl.tokens.replication") ?? createSecret(platform) },
    authority,
    trusted: await readUserText(disk, `${template.path}/tls/ca.pem`),
    days: readDays(flags) ?? days,
  };
  const created = createDatacenterFiles(platform, options);

  const destinations = [...options.servers].map(
    ([own, address]) => [own, ssh.get(address)] as const,
  );
  await recordSsh(disk, directory, new Map(destinations));
  if (directory.isUpgraded) {
    const datacenters = [...new Set([...directory.datacenters, name])];
    const intermediate = createIntermediate(platform, authority, { domain, datacenters });
    await writeFile(disk, `${root}/${INTERMEDIATE_FILE}`, encodeIntermediate(intermediate));
  } else await prepareOldDatacenter(context, directory, options, created);
  // The record still names a datacenter whose directories were deleted.
  if (!directory.datacenters.includes(name)) await recordNew(platform, root, name);
  for (const [own, files] of created) {
    if (directories.some((existing) => existing.name === own && existing.datacenter !== "")) {
      continue;
    }
    await addAgentDirectory(disk, `${root}/${own}`, files);
  }
}

/**
 * Checks that the name and the addresses are new, unless an earlier run had the same arguments.
 *
 * @throws {Failure}
 */
function requireNoConflict(directory: ClusterDirectory, { name, servers }: Plan): void {
  const { root, primary, machines, directories, record } = directory;
  const isComplete = directories.some(
    (one) => one.name === `${name}-client` && one.datacenter !== "",
  );
  const isDifferent = servers.some((address, at) => {
    const own = serverNameOf(name, at);
    const found = machines.find((machine) => machine.name === own);
    return found === undefined ? isComplete : found.address !== address;
  });
  if (name === primary || isDifferent) {
    throw new Failure(
      `${root} already contains datacenter ${name} with different servers. Change them with rollcall secure add-server -datacenter=${name} and rollcall secure remove (docs/datacenters/federation.md#correct-a-mistyped-address).`,
    );
  }
  if (record.removed.some((one) => servers.some((_, at) => one.name === serverNameOf(name, at)))) {
    throw new Failure(`A removed datacenter had the name ${name}. Choose another name.`);
  }
  const owner = machines.find((one) => one.datacenter !== name && servers.includes(one.address));
  if (owner !== undefined) {
    throw new Failure(`${owner.path} already uses the address ${owner.address}.`);
  }
}

/**
 * Names the tokens of the datacenter that no file contains. It does not delete them, because
 * running servers could have them from another copy of the directory.
 */
async function reportEarlierTokens(
  context: CommandContext,
  root: string,
  name: string,
): Promise<void> {
  const directory = await readDirectory(context.platform.disk, root);
  if (!isOnline(context, directory)) return;
  const { directories } = directory;
  const current = new Set(directories.flatMap(tokensOf).map(({ token }) => token.SecretID));
  using acl = await AclConnection.open(context, directory);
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
