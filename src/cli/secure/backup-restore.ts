/** `rollcall backup restore`. It is here because `-new-cluster` reads the `secure` directory. */
import { readApiConfig } from "../api/api-config.ts";
import { confirmTargetFlag } from "../api/confirm-target.ts";
import { keyFileFlag } from "../backup/backup-keys.ts";
import { fromFlag } from "../backup/backup-source.ts";
import { readBackup, restoreBackup } from "../backup/restore.ts";
import { serverFlags } from "../base/client-flags.ts";
import {
  checkArgumentCount,
  Failure,
  prefixErrors,
  type Command,
  type CommandContext,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { valuesFlag } from "../plan/format-plan.ts";
import { connectionFlags } from "./acl-connection.ts";
import { createDatacenters } from "./create-cluster.ts";
import { FirstServer } from "./create-request.ts";
import { findClusterDirectory, readDirectory } from "./directory/index.ts";

export const backupRestore: Command = {
  name: "backup restore",
  usage: `
Usage: rollcall backup restore [options] [NAME]

  Verifies a backup and restores it, replacing the servers' state. Defaults to
  the backup with the highest index, which holds the most recent state. You must
  pass a NAME if that backup is empty, comes from another datacenter or isn't
  the leader's newest. In a terminal, the command asks for confirmation.

  Use -key to restore only one key or folder. This deletes nothing, and only
  overwrites existing keys if you pass -force. Otherwise, it restores the missing
  keys, lists those that differ from the backup, and exits with code 1.

  After losing all servers, start empty ones and pass -new-cluster and -from.
  This creates the cluster with the backup's data in place, and then updates the
  tokens as "rollcall secure create-tokens" does. Without a secure directory,
  also pass -servers, and one server's address and agent_recovery token.

      $ rollcall backup restore
      $ rollcall backup restore -key=app/
      $ rollcall backup restore -new-cluster -from=saved`,
  flags: [
    fromFlag,
    keyFileFlag,
    flag("text", "key", "Restore only this key, or the keys in this folder."),
    flag("bool", "force", "With -key, overwrite keys that differ from the backup."),
    flag("bool", "new-cluster", "Create the cluster from the backup, on servers without data."),
    flag(
      "text",
      "servers",
      "With -new-cluster, the node names of all servers, separated by commas. Default: the servers in the secure directory.",
    ),
    valuesFlag,
    confirmTargetFlag,
    ...connectionFlags,
    ...serverFlags,
  ],
  async run(context) {
    if (context.flags.bool("new-cluster")) return await restoreNewCluster(context);
    if (context.flags.has("servers")) throw new Failure("The -servers flag requires -new-cluster.");
    await restoreBackup(context);
    return 0;
  },
};

/** Creates a cluster from a backup. That replaces no data, so it needs no confirmation. */
async function restoreNewCluster(context: CommandContext): Promise<number> {
  const { args, flags, platform } = context;
  checkArgumentCount(args, 1);
  if (flags.has("key") || flags.text("from") === "") {
    throw new Failure("The -new-cluster flag requires -from, and can't be combined with -key.");
  }
  const choice = { from: flags.text("from"), name: args[0], keyFile: flags.text("key-file") };
  const wanted = flags.text("datacenter");

  if (flags.has("servers")) {
    const config = await prefixErrors("Error connecting to the server", readApiConfig(context));
    const names = flags.text("servers").split(",");
    using server = new FirstServer(context, { configs: [config], names });
    const datacenter = await server.readDatacenter();
    if (wanted !== "" && wanted !== datacenter) {
      throw new Failure(`Nothing was restored: the server is in ${datacenter}, not in ${wanted}.`);
    }
    const backup = await readBackup(context, { ...choice, datacenter });
    await server.create(backup);
    await server.waitForVoters([backup.name]);
    return 0;
  }

  const secureDir = await findClusterDirectory(context);
  const directory = await readDirectory(platform.disk, secureDir);
  if (directory.machines.length === 0) {
    throw new Failure(`${secureDir} lists no servers. Pass -directory or -servers.`);
  }
  const backup = await readBackup(context, { ...choice, secureDir, datacenter: wanted });
  const restore = { datacenter: wanted || backup.datacenter, backup };
  await createDatacenters(context, directory, { restore });
  return 0;
}
