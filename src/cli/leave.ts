/** `rollcall leave`: makes the agent leave its cluster gracefully and stop. */
import { createApiClient } from "./api/api-client.ts";
import { clientFlags } from "./base/client-flags.ts";
import { prefixErrors, type Command } from "./base/command.ts";
import { formatCommandUsage } from "./base/command-usage.ts";

export const leave: Command = {
  name: "leave",
  usage: `
Usage: rollcall leave [options]

  Gracefully removes the agent from its cluster and shuts it down. The other
  members mark it as left rather than failed, and its services are removed from
  the catalog. Its sessions end and their locks are released. A server leaves
  only if the others keep a quorum.`,
  flags: clientFlags,
  async run(context) {
    const { args, stdout, stderr } = context;
    if (args.length > 0) {
      stderr(`Error found unexpected args: [${args.join(" ")}]\n`);
      stdout(formatCommandUsage(leave));
      return 1;
    }
    using api = await createApiClient(context);
    await prefixErrors("Error leaving", api.call("PUT /v1/agent/leave"));
    stdout("Graceful leave complete\n");
    return 0;
  },
};
