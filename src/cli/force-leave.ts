/** `rollcall force-leave`: forces a failed member into the `left` state. */
import { createApiClient } from "./api/api-client.ts";
import { clientFlags, partitionFlag } from "./base/client-flags.ts";
import { prefixErrors, type Command } from "./base/command.ts";
import { failWithUsage } from "./base/command-usage.ts";
import { flag } from "./base/flags.ts";

export const forceLeave: Command = {
  name: "force-leave",
  usage: `
Usage: rollcall force-leave [options] name

  Forces a failed member into the "left" state so that the cluster stops trying
  to reconnect to it. A member that is still alive will rejoin. The member's
  sessions end and their locks are released. A server loses its vote only if the
  others keep a quorum.

      $ rollcall force-leave web-7`,
  flags: [
    ...clientFlags,
    partitionFlag,
    flag("bool", "prune", "Remove the member from the member list entirely."),
    flag("bool", "wan", "Apply only to the WAN pool. Requires a server."),
  ],
  async run(context) {
    const [node, ...more] = context.args;
    if (node === undefined || more.length > 0) {
      const message = "A single node name must be specified to force leave.";
      return failWithUsage(context, forceLeave, message);
    }
    using api = await createApiClient(context);
    const [prune, wan] = ["prune", "wan"].map((name) => context.flags.bool(name) && ("1" as const));
    const leaving = api.call("PUT /v1/agent/force-leave/:node", {
      path: node,
      query: { prune, wan },
    });
    await prefixErrors("Error force leaving", leaving);
    return 0;
  },
};
