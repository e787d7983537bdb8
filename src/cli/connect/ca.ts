/** `rollcall connect ca`: the configuration of the certificate authority of the service mesh. */
import { readUserText } from "../../limits/index.ts";
import { CaConfiguration, jsonDecoder } from "../../model/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { Failure, prefixErrors, type Command } from "../base/command.ts";
import { unmarshalJson } from "../base/unmarshal-json.ts";
import { flag } from "../base/flags.ts";

const decodeConfiguration = jsonDecoder(CaConfiguration, { unknown: "ignore" });

/**
 * Returns the file's text, so that the agent reports unknown fields.
 *
 * @throws {RollcallError} if it is not JSON
 */
async function toBody(json: string, isForced: boolean): Promise<string> {
  unmarshalJson(json, decodeConfiguration);
  const forced = { ...(JSON.parse(json) as object), ForceWithoutCrossSigning: true };
  return isForced ? JSON.stringify(forced) : json;
}

export const connectCaGetConfig: Command = {
  name: "connect ca get-config",
  usage: `
Usage: rollcall connect ca get-config [options]

  Prints the certificate authority (CA) configuration as JSON.`,
  flags: [...clientFlags, ...serverFlags],
  async run(context) {
    using api = await createApiClient(context);
    const request = api.request("GET /v1/connect/ca/configuration").then((one) => one.json());
    const json = await prefixErrors("Error querying CA configuration", request);
    context.stdout(`${JSON.stringify(json, undefined, "\t")}\n`);
    return 0;
  },
};

export const connectCaSetConfig: Command = {
  name: "connect ca set-config",
  usage: `
Usage: rollcall connect ca set-config -config-file=<path> [options]

  Replaces the certificate authority (CA) configuration. Changing the key or
  provider rotates the root certificate. Services start trusting the new root
  before the old one is removed. If the file has a ModifyIndex, it must be
  current. Remove that field to skip that check.

      $ rollcall connect ca get-config > ca.json
      $ rollcall connect ca set-config -config-file=ca.json`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag("text", "config-file", "JSON file containing the configuration."),
    flag(
      "bool",
      "force-without-cross-signing",
      "Don't cross-sign the new root with the old one. Connections fail until all services have the new root.",
    ),
  ],
  async run(context) {
    const path = context.flags.text("config-file");
    if (path === "") throw new Failure("The -config-file flag is required");
    const file = readUserText(context.platform.disk, path);
    const given = await prefixErrors("Error reading config file", file);
    const isForced = context.flags.bool("force-without-cross-signing");
    const body = await prefixErrors("Error parsing config file", toBody(given, isForced));
    using api = await createApiClient(context);
    await prefixErrors(
      "Error setting CA configuration",
      api.call("PUT /v1/connect/ca/configuration", { body }),
    );
    context.stdout("Configuration updated!\n");
    return 0;
  },
};
