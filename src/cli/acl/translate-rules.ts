/** `rollcall acl translate-rules`: translates the rules of legacy tokens. */
import { translateLegacyRules } from "../../acl/index.ts";
import { messageOf } from "../../errors/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../client-flags.ts";
import { Failure, readText, type Command } from "../command.ts";
import { flag } from "../flags.ts";
import { readLegacyRules } from "./legacy-rules.ts";

export const aclTranslateRules: Command = {
  name: "acl translate-rules",
  usage: `
Usage: rollcall acl translate-rules [options] RULES

  Translates the rules of legacy tokens to the syntax of policies. @FILE reads
  them from a file, - from standard input.

      $ rollcall acl translate-rules 'key "" { policy = "read" }'
      $ rollcall acl translate-rules @rules.hcl

  Translate the rules of a legacy token:

      $ rollcall acl translate-rules -token-accessor <accessor>`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag("bool", "token-accessor", "The argument is the accessor ID of a legacy token."),
    flag("bool", "token-secret", "The argument is the secret ID of a legacy token."),
  ],
  async run(context) {
    const { args, flags, stdout } = context;
    const [argument, ...rest] = args;
    if (flags.bool("token-secret") && flags.bool("token-accessor")) {
      throw new Failure("Error - cannot specify both -token-secret and -token-accessor");
    }
    if (argument === undefined) throw new Failure("Error! Missing TRANSLATE argument");
    if (rest.length > 0) {
      throw new Failure(`Error! Too many arguments: expected 1 got ${args.length}`);
    }
    const text = await readText(argument, context);
    if (flags.bool("token-secret") || flags.bool("token-accessor")) {
      using api = await createApiClient(context);
      const by = flags.bool("token-secret") ? "secret" : "accessor";
      stdout(`${await readLegacyRules(api, text.trim(), by)}\n`);
      return 0;
    }
    stdout(`${translate(text)}\n`);
    return 0;
  },
};

function translate(rules: string): string {
  try {
    return translateLegacyRules(rules);
  } catch (error) {
    throw new Failure(`Error translating rules: ${messageOf(error)}`);
  }
}
