/** `rollcall notify test`: makes the servers send a test message to each receiver. */
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { Failure, prefixErrors, type Command } from "../base/command.ts";

export const notifyTest: Command = {
  name: "notify test",
  usage: `
Usage: rollcall notify test [options]

  Sends a test notification to every receiver in the servers' "notify" block,
  from the same server that sends real notifications. Each receiver is limited
  to one message every ten seconds, so there may be a short wait. Requires
  operator:write.

  The exit code is 0 if every receiver accepts the message, and 1 otherwise.

      $ rollcall notify test`,
  flags: [...clientFlags, ...serverFlags.filter(({ name }) => name !== "stale")],
  async run(context) {
    if (context.args.length > 0) {
      throw new Failure(
        "The command takes no arguments. Receiver URLs come from the server configuration",
      );
    }
    using api = await createApiClient(context);
    const { Server, Receivers } = await prefixErrors(
      "Error testing the receivers",
      api.call("PUT /v1/operator/notify/test"),
    );
    if (!Receivers?.length) {
      throw new Failure(
        'No server is ready to send. Add a "notify" block with a receiver to the servers and reload them. A server takes 30 seconds to become ready after it starts. See docs/operate/notifications.md',
      );
    }

    for (const { Name, StatusCode, Error } of Receivers) {
      const result =
        Error === ""
          ? `delivered by ${Server} (status ${StatusCode})`
          : `not delivered by ${Server}: ${Error}`;
      context.stdout(`${Name}: ${result}\n`);
    }
    return Receivers.every(({ Error }) => Error === "") ? 0 : 1;
  },
};
