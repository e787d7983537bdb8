/** `rollcall join`: makes a running agent join a cluster. */
import { messageOf, RollcallError } from "../errors/index.ts";
import { createApiClient } from "./api/api-client.ts";
import { clientFlags, partitionFlag } from "./base/client-flags.ts";
import { Failure, type Command } from "./base/command.ts";
import { failWithUsage } from "./base/command-usage.ts";
import { flag } from "./base/flags.ts";

export const join: Command = {
  name: "join",
  usage: `
Usage: rollcall join [options] address ...

  Joins the agent to a cluster. You only need the address of one existing
  member.

      $ rollcall join 10.0.0.11 10.0.0.12`,
  flags: [
    ...clientFlags,
    partitionFlag,
    flag("bool", "wan", "Join a server in another datacenter through the WAN pool."),
  ],
  async run(context) {
    const { args, flags, stdout, stderr } = context;
    if (args.length === 0) {
      return failWithUsage(context, join, "At least one address to join must be specified.");
    }
    using api = await createApiClient(context);
    let joinedCount = 0;
    for (const address of args) {
      try {
        const query = flags.bool("wan") ? { wan: "1" } : {};
        await api.call("PUT /v1/agent/join/:address", { path: address, query });
        joinedCount += 1;
      } catch (error) {
        if (!(error instanceof RollcallError)) throw error;
        stderr(`Error joining address '${address}': ${messageOf(error)}\n`);
      }
    }
    if (joinedCount === 0) throw new Failure("Failed to join any nodes.");
    stdout(`Successfully joined cluster by contacting ${joinedCount} nodes.\n`);
    return 0;
  },
};
