/** `rollcall catalog datacenters`. */
import { jsonDecoder, list, text } from "../../model/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { prefixErrors, checkArgumentCount, type Command } from "../base/command.ts";

const decodeNames = jsonDecoder(list(text()), { unknown: "ignore" });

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
      api.fetch("GET", "/v1/catalog/datacenters").then(decodeNames),
    );
    for (const name of names ?? []) context.stdout(`${name}\n`);
    return 0;
  },
};
