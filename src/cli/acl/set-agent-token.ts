/** `rollcall acl set-agent-token`: changes the tokens that an agent uses itself. */
import { requireSecret } from "../api/token-file.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import {
  Failure,
  prefixErrors,
  readText,
  STDIN_NAME,
  type CliHost,
  type Command,
} from "../base/command.ts";

/** Types of tokens, with their names in the HTTP API. */
const TOKEN_TYPES: ReadonlyMap<string, string> = new Map([
  ["default", "default"],
  ["agent", "agent"],
  ["master", "agent_master"],
  ["recovery", "agent_recovery"],
  ["replication", "replication"],
  ["config_file_service_registration", "config_file_service_registration"],
  ["dns", "dns"],
]);

export const aclSetAgentToken: Command = {
  name: "acl set-agent-token",
  usage: `
Usage: rollcall acl set-agent-token [options] TYPE TOKEN

  Sets one of the agent's own tokens. Unless enable_token_persistence is set,
  the agent reverts to its configured token when it restarts. The command
  doesn't check that the token exists. TOKEN can be @file, or - for standard
  input. TYPE is one of:

      default        for requests without a token, and as the fallback
      agent          to register the node and its coordinates
      recovery       accepted by this agent when no server responds (called
                     master before Consul 1.11)
      replication    to replicate from the primary datacenter
      dns            for DNS requests
      config_file_service_registration
                     to register services from configuration files

      $ rollcall acl set-agent-token default c4d0f8df-3aba-4ab6-a7a0-35b760dc29a1`,
  flags: [...clientFlags, ...serverFlags],
  async run(context) {
    const [type, token, ...rest] = context.args;
    if (type === undefined) throw new Failure("Error! Missing TYPE and TOKEN arguments");
    if (token === undefined) {
      throw new Failure(
        `Error! ${TOKEN_TYPES.has(type) ? "Missing TOKEN" : "MISSING TYPE"} argument`,
      );
    }
    if (rest.length > 0) {
      throw new Failure(`Error! Too many arguments: expected 2 got ${context.args.length}`);
    }
    const slot = TOKEN_TYPES.get(type);
    if (slot === undefined) throw new Failure("Unknown token type");
    using api = await createApiClient(context);
    const body = `${JSON.stringify({ Token: await readToken(token, context) })}\n`;
    const setting = api.call("PUT /v1/agent/token/:slot", { path: slot, body });
    await prefixErrors(`Failed to set ACL token "${type}"`, setting);
    context.stdout(`ACL token "${type}" set successfully\n`);
    return 0;
  },
};

/** Checks the content of a file, because the agent accepts any text as a token. */
async function readToken(argument: string, host: CliHost): Promise<string> {
  const text = (await readText(argument, host)).trim();
  if (argument === "-") return requireSecret(text, STDIN_NAME);
  return argument.startsWith("@") ? requireSecret(text, argument.slice(1)) : text;
}
