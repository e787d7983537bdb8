/** `rollcall secure create-tokens`: makes the tokens of a cluster match the files of its agents. */
import { checkArgumentCount, Failure, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { AclConnection, connectionFlags } from "./acl-connection.ts";
import { primaryDatacenterOf, readAgentDirectories } from "./agent-directories.ts";
import { createMissingTokens, tokensOf } from "./agent-tokens.ts";
import { findClusterDirectory } from "./cluster-directory.ts";
import { deleteReplacedTokens } from "./management-token.ts";

export const secureCreateTokens: Command = {
  name: "secure create-tokens",
  usage: `
Usage: rollcall secure create-tokens [options]

  Creates the tokens referenced by the agents' files in the directory created by
  "rollcall secure init". Run it after you first start the servers and after any
  restore. It waits for a leader, is safe to rerun, and succeeds only if all
  tokens exist. It also deletes any old management tokens that a restore brought
  back.

  If a token used to exist and is now missing, it may have been revoked on
  purpose. The command lists these tokens and fails unless you pass -recreate.

  Unless CONSUL_HTTP_ADDR is set, the command connects using the settings in
  operator/environment.sh.

      $ rollcall secure create-tokens`,
  flags: [
    ...connectionFlags,
    flag(
      "bool",
      "recreate",
      "Recreate tokens that used to exist, including revoked ones. Use this after a restore.",
    ),
  ],
  async run(context) {
    checkArgumentCount(context.args, 0);
    const root = await findClusterDirectory(context);
    const directories = await readAgentDirectories(context.platform.disk, root);
    if (directories.flatMap(tokensOf).length === 0) {
      throw new Failure(
        `The files in ${root} contain no tokens. Set -directory to the directory created by rollcall secure init.`,
      );
    }

    const primary = primaryDatacenterOf(directories);
    using acl = await AclConnection.open(context, { root, primary });
    await deleteReplacedTokens(context, acl, root);
    const recreates = context.flags.bool("recreate");
    await createMissingTokens(context, acl, { root, directories, recreates });
    context.stdout("All agent tokens exist.\n");
    return 0;
  },
};
