/** `rollcall reload`: makes the agent reload its configuration files. */
import { createApiClient } from "./api/api-client.ts";
import { clientFlags } from "./base/client-flags.ts";
import { prefixErrors, type Command } from "./base/command.ts";

export const reload: Command = {
  name: "reload",
  usage: `
Usage: rollcall reload

  Reloads the agent's configuration files, just like sending SIGHUP. If the
  files are invalid, the command prints the error and the agent keeps its
  current configuration.`,
  flags: clientFlags,
  async run(context) {
    using api = await createApiClient(context);
    await prefixErrors("Error reloading", api.call("PUT /v1/agent/reload"));
    context.stdout("Configuration reload triggered\n");
    return 0;
  },
};
