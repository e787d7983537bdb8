/** `rollcall acl explain`: tells which rule allows or denies an access. */
import type { AclExplanation } from "../../model/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { failWithUsage } from "../base/command-usage.ts";
import { prefixErrors, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";

/** The exit code if the access is denied. 1 is an error. */
const DENIED = 2;

export const aclExplain: Command = {
  name: "acl explain",
  usage: `
Usage: rollcall acl explain [options] RESOURCE [NAME] ACCESS

  Shows whether a token has a permission, and which rule grants or denies it.
  The exit code is 0 if access is allowed and 2 if it is denied.

      $ rollcall acl explain -token=<SecretID> key app/config write

  With acl:read, you can check another token by accessor ID, or the anonymous
  token:

      $ rollcall acl explain -accessor=anonymous service web read

  List every token that has a permission:

      $ rollcall acl explain -who operator write`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag("text", "accessor", "The token's accessor ID, or anonymous. Default: your own token."),
    flag("bool", "who", "List the tokens that have this permission."),
  ],
  async run(context) {
    const { args, flags, stdout } = context;
    const [resource, access] = [args[0], args.at(-1)];
    if (args.length < 2 || args.length > 3 || resource === undefined || access === undefined) {
      return failWithUsage(
        context,
        aclExplain,
        "Expected a resource, its name and an access level",
      );
    }
    const name = args.length === 3 ? (args[1] ?? "") : "";
    using api = await createApiClient(context);
    const query = { resource, name, access };
    const errorPrefix = "Failed to explain the permission";
    if (flags.bool("who")) {
      const listing = api.call("GET /v1/acl/explain/tokens", { query });
      const tokens = (await prefixErrors(errorPrefix, listing)) ?? [];
      for (const token of tokens) stdout(`${describeToken(token)}\n    ${describeReason(token)}\n`);
      return tokens.length > 0 ? 0 : DENIED;
    }
    const accessor = flags.text("accessor");
    const request = api.call("GET /v1/acl/explain", { query: { ...query, accessor } });
    const explanation = await prefixErrors(errorPrefix, request);
    const { Allowed } = explanation;
    const subject = name === "" ? `${resource}:${access}` : `${resource}:${access} on "${name}"`;
    stdout(
      `${Allowed ? "Allowed:" : "Denied: "}  ${subject}\n` +
        `Token:    ${describeToken(explanation)}\n` +
        `Because:  ${describeReason(explanation)}\n`,
    );
    return Allowed ? 0 : DENIED;
  },
};

const describeToken = ({ AccessorID, Description }: AclExplanation): string =>
  Description === "" ? AccessorID : `${AccessorID} (${Description})`;

const describeReason = ({ Policy, Rule }: AclExplanation): string =>
  Rule === "" ? "no rule matches, so the default policy applies" : `${Rule} in policy ${Policy}`;
