/** `rollcall operator accept-source`: lets a replication follow a rebuilt datacenter. */
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import {
  checkArgumentCount,
  checkFlagOrder,
  Failure,
  prefixErrors,
  type Command,
} from "../base/command.ts";

export const operatorAcceptSource: Command = {
  name: "operator accept-source",
  usage: `
Usage: rollcall operator accept-source [options] SOURCE

  Resumes replication from the SOURCE datacenter after it was rebuilt without
  its data. Its keys, ACLs, config entries, intentions and service mesh CA then
  replace this datacenter's copies, so save a snapshot first. You don't need
  this command if you restore SOURCE from a backup. Requires operator:write.

      $ rollcall operator accept-source -datacenter=dc2 dc1`,
  flags: [...clientFlags, ...serverFlags.filter(({ name }) => name !== "stale")],
  async run(context) {
    checkFlagOrder(context.args);
    checkArgumentCount(context.args, 1);
    const [from] = context.args;
    if (!from) throw new Failure("Missing the name of the source datacenter");
    using api = await createApiClient(context);
    await prefixErrors(
      "Error accepting the source",
      api.call("PUT /v1/operator/replication/accept", { query: { from } }),
    );
    context.stdout(`Accepted ${from}. Replication resumes within two minutes.\n`);
    return 0;
  },
};
