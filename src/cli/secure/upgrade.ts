/** `rollcall secure upgrade`: converts a directory that 3.0.0 wrote. */
import { messageOf, RollcallError } from "../../errors/index.ts";
import { checkArgumentCount, Failure, type Command, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { AclConnection, connectionFlags } from "./acl-connection.ts";
import { authorityFlag, daysFlag } from "./certificates/index.ts";
import {
  changeDirectory,
  checkSshDestination,
  findClusterDirectory,
  findMachine,
  readDirectory,
  recordSsh,
  requireUpgraded,
  revokeSharedKeys,
  writeRecord,
  type ClusterDirectory,
} from "./directory/index.ts";
import { offlineFlag } from "./new-machines.ts";
import { convertDirectory } from "./old-layout.ts";
import { describeUpgrade } from "./steps.ts";

export const secureUpgrade: Command = {
  name: "secure upgrade",
  usage: `
Usage: rollcall secure upgrade [options]

  Converts a directory created by Rollcall 3.0.0, so that "rollcall secure push"
  can manage its machines. The command renews the certificates, gives each
  client its own key, adds the backup keys and removes bootstrap_expect. It
  keeps your own settings, and changes nothing on the machines. It's safe to
  rerun, and needs the CA files only until the conversion has finished.

  The command also records how to reach each machine over SSH. It looks up the
  clients' addresses in the catalog, using the settings in
  operator/environment.sh unless CONSUL_HTTP_ADDR is set.

      $ rollcall secure upgrade -ssh=deploy@
      $ rollcall secure upgrade -ssh=app-1=admin@app-1.example.com`,
  flags: [
    ...connectionFlags,
    authorityFlag,
    daysFlag("as long as the CA"),
    { ...offlineFlag, help: "Don't look up the clients' addresses." },
    flag(
      "bool",
      "revoke-shared-key",
      "Revoke the key that the clients used to share. Pass this once every client runs with its own key. rollcall secure push does it automatically.",
    ),
    flag(
      "list",
      "ssh",
      "USER@ sets the SSH login for all machines, and NAME=DESTINATION sets the destination of one machine. Can be repeated.",
      { value: "destination" },
    ),
  ],
  async run(context) {
    const { args, flags, platform, stdout } = context;
    const { disk } = platform;
    checkArgumentCount(args, 0);
    const root = await findClusterDirectory(context);
    const before = await readDirectory(disk, root);
    // The directory of `secure init -existing` has only certificates.
    if (!before.machines.some(({ isServer }) => isServer)) requireUpgraded(before);
    const revokes = flags.bool("revoke-shared-key");
    if (revokes && !before.isUpgraded) {
      throw new Failure(
        "The clients still need the shared key. Run the command without -revoke-shared-key, and install each client's new files first.",
      );
    }
    const destinations = await readDestinations(context, before);

    await changeDirectory(platform, root, async (directory) => {
      if (!directory.isUpgraded) await convertDirectory(context, directory);
      await recordSsh(disk, directory, destinations);
      if (revokes) await writeRecord(disk, root, revokeSharedKeys);
    });

    stdout(before.isUpgraded ? `${root} is already converted.\n` : `Converted ${root}.\n`);
    if (revokes) stdout("Revoked the key that the clients used to share.\n");
    for (const [name, ssh] of destinations) stdout(`The SSH destination of ${name} is ${ssh}.\n`);
    const authority = flags.text("authority") || `${root}/authority`;
    stdout(describeUpgrade(await readDirectory(disk, root), authority));
    return 0;
  },
};

/** Returns the SSH destinations that change, by the paths of the machines' directories. */
async function readDestinations(
  context: CommandContext,
  directory: ClusterDirectory,
): Promise<ReadonlyMap<string, string>> {
  const named = new Map<string, string>();
  let login: string | undefined;
  for (const given of context.flags.list("ssh")) {
    const [, name = "", destination = ""] = /^([^=]+)=(.*)$/.exec(given) ?? [];
    const machine = name === "" ? undefined : findMachine(directory, name);
    if (machine !== undefined) named.set(machine.name, checkSshDestination(destination));
    else if (name === "" && given.endsWith("@")) login = given;
    else {
      throw new Failure(
        `-ssh must be USER@, or NAME=DESTINATION for a machine in ${directory.root}`,
      );
    }
  }

  const others = directory.machines.filter(({ name }) => !named.has(name));
  const addresses = await lookUpClients(context, { ...directory, machines: others });
  for (const { name, ssh } of others) {
    const current = ssh || addresses.get(name);
    if (current === undefined) continue;
    const wanted =
      login === undefined
        ? current
        : current.replace(/^(ssh:\/\/)?(.*@)?/, (_, scheme = "") => scheme + login);
    if (wanted !== ssh) named.set(name, checkSshDestination(wanted));
  }
  return named;
}

/** Returns the catalog's addresses of the clients that have no SSH destination, if it responds. */
async function lookUpClients(
  context: CommandContext,
  { root, machines }: ClusterDirectory,
): Promise<ReadonlyMap<string, string>> {
  const addresses = new Map<string, string>();
  const clients = context.flags.bool("offline") ? [] : machines.filter(({ ssh }) => ssh === "");
  for (const datacenter of new Set(clients.map((client) => client.datacenter))) {
    const own = clients.filter((client) => client.datacenter === datacenter);
    using acl = await AclConnection.open(context, { root, primary: datacenter });
    try {
      const nodes = new Map(
        (await acl.listNodes()).map((one) => [one.Node.toLowerCase(), one.Address]),
      );
      for (const { name, node } of own) {
        const address = nodes.get(node.toLowerCase());
        if (address !== undefined) addresses.set(name, address);
      }
    } catch (error) {
      if (!(error instanceof RollcallError)) throw error;
      context.stderr(`Warning: cannot look up the clients in ${datacenter}: ${messageOf(error)}\n`);
    }
  }
  return addresses;
}
