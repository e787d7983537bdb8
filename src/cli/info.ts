/** `rollcall info`: prints runtime statistics of the agent, for troubleshooting. */
import { sortedEntries } from "../collections/index.ts";
import { createApiClient } from "./api/api-client.ts";
import { clientFlags } from "./base/client-flags.ts";
import { prefixErrors, type Command } from "./base/command.ts";

export const info: Command = {
  name: "info",
  usage: `
Usage: rollcall info [options]

  Prints runtime statistics for the agent's process, checks and gossip, plus
  Raft statistics on a server.`,
  flags: clientFlags,
  async run(context) {
    using api = await createApiClient(context);
    const request = api.call("GET /v1/agent/self");
    const { Stats } = await prefixErrors("Error querying agent", request);
    for (const [section, values] of sortedEntries(Stats ?? {})) {
      context.stdout(`${section}:\n`);
      for (const [name, value] of sortedEntries(values ?? {})) {
        context.stdout(`\t${name} = ${value}\n`);
      }
    }
    return 0;
  },
};
