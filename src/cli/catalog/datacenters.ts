/** `rollcall catalog datacenters`. */
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { prefixErrors, checkArgumentCount, type Command } from "../base/command.ts";

export const catalogDatacenters: Command = {
  name: "catalog datacenters",
  usage: `
Usage: rollcall catalog datacenters [options]

  Lists the known datacenters, one per line, sorted by the estimated round-trip
  time between their servers.`,
  flags: [...clientFlags, ...serverFlags],
  async run(context) {
    checkArgumentCount(context.args, 0);
    using api = await createApiClient(context);
    const names = await prefixErrors(
      "Error listing datacenters",
      api.call("GET /v1/catalog/datacenters"),
    );
    for (const name of names ?? []) context.stdout(`${name}\n`);
    return 0;
  },
};
