/** `rollcall acl bootstrap`: creates the first token. */
import { messageOf, RollcallError } from "../../errors/index.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { Failure, prefixErrors, type Command, readInputText } from "../base/command.ts";
import { formatFlag, openAclApi, printRecord } from "./record-output.ts";
import { tokenKind } from "./token-kind.ts";

export const aclBootstrap: Command = {
  name: "acl bootstrap",
  usage: `
Usage: rollcall acl bootstrap [options] [FILE]

  Creates the cluster's initial management token, which has all permissions. You
  can only do this once. The token's secret is random by default. To choose your
  own, pass a FILE containing a UUID, or - for standard input.

  If you've lost all management tokens, run the command again and note the reset
  index in the error message. Write that number to a file named
  acl-bootstrap-reset in the leader's data directory, and you can bootstrap one
  more time.

      $ rollcall acl bootstrap
      $ uuidgen | rollcall acl bootstrap -`,
  flags: [...clientFlags, ...serverFlags, formatFlag],
  async run(context) {
    const { args } = context;
    if (args.length > 1) throw new Failure("This command takes up to one argument");
    using api = await openAclApi(context);
    const [file] = args;
    const secret =
      file === undefined
        ? undefined
        : await prefixErrors(
            "Error reading provided token: Failed to read file",
            readInputText(file, context),
          );
    const BootstrapSecret = secret?.trim();
    const request =
      secret === undefined ? {} : { body: `${JSON.stringify({ BootstrapSecret })}\n` };
    const creating = api.call("PUT /v1/acl/bootstrap", request);
    const token = await prefixErrors(ERROR_PREFIX, creating.catch(addResetSteps));
    printRecord(context, tokenKind, token);
    return 0;
  },
};

const ERROR_PREFIX = "Failed ACL bootstrapping";

/**
 * Throws the error of a repeated bootstrap again, with the steps for a reset. Its first line stays
 * that of Consul, from which scripts read the index.
 */
function addResetSteps(error: unknown): never {
  const index = error instanceof RollcallError ? error.meaning.resetIndex : undefined;
  if (index === undefined) throw error;
  throw new Failure(`${ERROR_PREFIX}: ${messageOf(error)}

If you have lost all management tokens, allow one more bootstrap:
  1. Find the leader. GET /v1/status/leader returns its address and doesn't require a token.
  2. On the leader, run: echo ${index} > DATA_DIR/acl-bootstrap-reset
     DATA_DIR is that server's data_dir setting.
  3. Run this command again immediately, because anyone can now claim the new token.
Existing tokens stay valid. See docs/runbooks/tokens.md.`);
}
