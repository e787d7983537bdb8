/** `rollcall secure create-tokens`: creates a cluster, and makes its tokens match its directory. */
import { checkArgumentCount, checkFlagOrder, Failure, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { connectionFlags } from "./acl-connection.ts";
import { tokensOf } from "./agent-tokens.ts";
import { createDatacenters, newClusterFlag } from "./create-cluster.ts";
import { findClusterDirectory, readDirectory } from "./directory/index.ts";

export const secureCreateTokens: Command = {
  name: "secure create-tokens",
  usage: `
Usage: rollcall secure create-tokens [options] [NAME...]

  Creates the cluster and the tokens in the directory created by "rollcall
  secure init". Run it after you first start a datacenter's servers, and after
  any restore. It's safe to rerun, and never creates a cluster a second time. It
  refuses to run if your shell has loaded another cluster's environment.sh.

  The command deletes the tokens of removed names and old management tokens, and
  creates the tokens that are new or newer than a restored backup. Any other
  missing token may have been revoked, so the command lists it and fails. To
  make such a token valid again, pass -recreate and its NAME.

  Unless CONSUL_HTTP_ADDR is set, the command connects using the settings in
  operator/environment.sh.

      $ rollcall secure create-tokens
      $ rollcall secure create-tokens -recreate app-1`,
  flags: [
    ...connectionFlags,
    newClusterFlag,
    flag(
      "bool",
      "recreate",
      "Recreate the named tokens even if they were revoked. Also creates the tokens after you restore another cluster's backup.",
    ),
  ],
  async run(context) {
    const isRestored = context.flags.bool("recreate");
    checkFlagOrder(context.args);
    if (!isRestored) checkArgumentCount(context.args, 0);
    const directory = await readDirectory(
      context.platform.disk,
      await findClusterDirectory(context),
    );
    if (directory.directories.flatMap(tokensOf).length === 0) {
      throw new Failure(
        `The files in ${directory.root} contain no tokens. Set -directory to the directory created by rollcall secure init.`,
      );
    }

    const { args: recreate, flags } = context;
    const allowsEmpty = flags.bool("new-cluster");
    await createDatacenters(context, directory, { isRestored, recreate, allowsEmpty });
    context.stdout("All agent tokens exist.\n");
    return 0;
  },
};
