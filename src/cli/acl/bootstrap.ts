/** `rollcall acl bootstrap`: creates the first token. */
import { clientFlags, serverFlags } from "../client-flags.ts";
import { Failure, prefixErrors, readNamedFile, type Command } from "../command.ts";
import { formatFlag, openAclApi, printRecord } from "./record-output.ts";
import { tokenKind } from "./token-kind.ts";

export const aclBootstrap: Command = {
  name: "acl bootstrap",
  usage: `
Usage: rollcall acl bootstrap [options] [FILE]

  Creates the first token of a cluster, which has all permissions. This works
  once. FILE contains the secret of the token (UUID); - is standard input. By
  default, the secret is random.

      $ rollcall acl bootstrap
      $ uuidgen | rollcall acl bootstrap -`,
  flags: [...clientFlags, ...serverFlags, formatFlag],
  async run(context) {
    const { args, platform, readStdin } = context;
    if (args.length > 1) throw new Failure("This command takes up to one argument");
    using api = await openAclApi(context);
    const [file] = args;
    const secret =
      file === undefined
        ? undefined
        : await prefixErrors(
            "Error reading provided token: Failed to read file",
            file === "-" ? readStdin() : readNamedFile(file, platform.disk),
          );
    const BootstrapSecret = Buffer.from(secret ?? [])
      .toString("utf8")
      .trim();
    const request =
      secret === undefined ? {} : { body: `${JSON.stringify({ BootstrapSecret })}\n` };
    const creating = api.fetch("PUT", "/v1/acl/bootstrap", request).then(tokenKind.decode);
    printRecord(context, tokenKind, await prefixErrors("Failed ACL bootstrapping", creating));
    return 0;
  },
};
