/** `rollcall secure export`: prints the files that one machine needs, and no others. */
import { readUserText } from "../../limits/index.ts";
import type { Disk } from "../../platform/index.ts";
import { checkArgumentCount, checkFlagOrder, Failure, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import {
  directoryFlag,
  filesOf,
  findClusterDirectory,
  findMachine,
  prefixOf,
  readDirectory,
  type ClusterDirectory,
} from "./directory/index.ts";
import { encodeMachineFiles } from "./machine-files.ts";

export const secureExport: Command = {
  name: "secure export",
  usage: `
Usage: rollcall secure export [options] NAME

  Prints one machine's files for "rollcall secure install" to read. Use it if
  you deploy with another tool than "rollcall secure push". NAME is a machine in
  the directory created by "rollcall secure init", such as server-1 or
  nodes/app-1. The output includes the files that the machine shares with
  others. To export only the certificates, use server-1/tls or nodes/app-1/tls.
  The output contains secrets, but never the CA key.

      $ rollcall secure export server-1 | ssh 10.0.0.1 rollcall secure install`,
  flags: [
    flag("bool", "bootstrap", "No longer supported. Use rollcall backup restore -new-cluster."),
    directoryFlag,
  ],
  async run(context) {
    const { args, flags, platform, stdout, stderr } = context;
    if (flags.bool("bootstrap")) {
      throw new Failure(
        "-bootstrap is no longer supported, because it lets a server that loses its disk start an empty cluster. If you've lost all servers, run rollcall secure push -restore=LOCATION, or export without the flag and run rollcall backup restore -new-cluster (docs/runbooks/restore.md).",
      );
    }
    checkFlagOrder(args);
    checkArgumentCount(args, 1);
    const [given] = args;
    if (given === undefined) throw new Failure("Missing NAME argument");
    const directory = await readDirectory(platform.disk, await findClusterDirectory(context));
    const [, name = "", tls] = /^(.*?)(\/tls)?\/?$/s.exec(given) ?? [];

    const machine = findMachine(directory, name);
    const all = machine
      ? await filesOf(platform.disk, directory, machine)
      : await readShared(platform.disk, directory, name, tls !== undefined);
    const files = new Map([...all].filter(([path]) => !tls || path.startsWith("tls/")));
    if (context.terminalSize?.("stdout") !== undefined) {
      throw new Failure(
        `The output contains secrets. Pipe it to the machine: rollcall secure export ${given} | ssh HOST rollcall secure install`,
      );
    }
    if (machine?.awaitsTokens) {
      stderr(
        `Warning: the token for ${name} may not exist yet. Run rollcall secure create-tokens.\n`,
      );
    }

    // The configuration of `secure init -existing` is only a part of the machine's.
    const isComplete = machine !== undefined && files.has("agent.hcl");
    const { configDir } = directory;
    stdout(encodeMachineFiles({ configDir, files, ...(isComplete && { isComplete }) }));
    return 0;
  },
};

/**
 * Returns the files of a directory that belongs to no single machine, such as `client`.
 *
 * @throws {Failure} if no machine could use them
 */
async function readShared(
  disk: Disk,
  directory: ClusterDirectory,
  name: string,
  isOnlyTls: boolean,
): Promise<ReadonlyMap<string, string>> {
  const { root, datacenters, isUpgraded } = directory;
  const datacenterOf = (suffix: string): string | undefined =>
    datacenters.find((one) => name === prefixOf(directory, one) + suffix);
  const datacenter = datacenterOf("client");
  if (datacenter !== undefined && !isUpgraded) {
    return await filesOf(disk, directory, { name, role: "client", datacenter });
  }
  if (datacenter !== undefined) {
    throw new Failure(
      "Each client has its own certificate. Add the machine with rollcall secure add-client NAME, and export nodes/NAME or nodes/NAME/tls.",
    );
  }

  if (datacenterOf("auto-config") === undefined) {
    throw new Failure(
      `${root}/${name} is not an agent directory. Pass a name such as server-1 or nodes/app-1.`,
    );
  }
  if (isOnlyTls) {
    return new Map([["tls/ca.pem", await readUserText(disk, `${root}/${name}/tls/ca.pem`)]]);
  }
  throw new Failure(
    `${root}/${name} contains the signing key, which must not be on any agent's machine. To export the files for an automatically provisioned machine, run rollcall secure issue-jwt NAME.`,
  );
}
