/** `rollcall snapshot save`: saves the state of the servers to a file. */
import { requestOf } from "../../api/index.ts";
import { replaceWithSlices } from "../../platform/index.ts";
import { createApiClient, readAgentSelf, type ApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { prefixErrors, prefixStreamErrors, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { Progress } from "../output/progress.ts";
import { readFileArgument, verifySnapshot } from "./snapshot-file.ts";

const SAVE_ERROR = "Error saving snapshot";

export const snapshotSave: Command = {
  name: "snapshot save",
  usage: `
Usage: rollcall snapshot save [options] FILE

  Saves a consistent snapshot of the servers' state. The file is written after
  the checksums have been verified. If there is no leader, use "-stale" to save
  the state from any server. An existing FILE is overwritten.

      $ rollcall snapshot save backup.snap`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag(
      "text",
      "append-filename",
      "Comma-separated values to append to the filename: version (the leader's version), dc.",
      { value: "version,dc" },
    ),
  ],
  async run(context) {
    const { args, platform } = context;
    const given = readFileArgument(args);
    const parts = context.flags.text("append-filename").split(",");
    using api = await createApiClient(context);
    const file = insertBeforeExtension(given, await namePartsOf(api, parts));
    using progress = new Progress(context, "Waiting for the snapshot");
    const saving = api.stream(requestOf("GET /v1/snapshot"));
    const archive = prefixStreamErrors(SAVE_ERROR, await prefixErrors(SAVE_ERROR, saving));
    let index = 0;
    const slices = progress.track("Saving the snapshot", archive);
    const writing = replaceWithSlices(platform, file, slices, async (written) => {
      const verifying = verifySnapshot(
        platform.clock,
        progress.track("Verifying the snapshot", written),
      );
      index = (await prefixErrors("Error verifying snapshot file", verifying)).Index;
    });
    await prefixErrors("Error writing snapshot file", writing);
    progress.print(`Saved and verified snapshot to index ${index}\n`);
    return 0;
  },
};

/** Returns the values of the parts in Consul's order. Ignores unknown parts, as Consul does. */
async function namePartsOf(api: ApiClient, parts: readonly string[]): Promise<readonly string[]> {
  const values: string[] = [];
  if (parts.includes("version")) {
    // Status 429 only means that a server is unhealthy: the body is complete.
    const request = api.request("GET /v1/operator/autopilot/health").then((one) => one.value(429));
    const { Servers } = await prefixErrors(
      "Error fetching version of Consul agent Leader",
      request,
    );
    values.push(Servers?.find(({ Leader }) => Leader)?.Version ?? "");
  }
  if (parts.includes("dc")) values.push((await readAgentSelf(api)).Datacenter);
  return values;
}

/** Inserts values into a file name. For example, `backup.snap` becomes `backup-1.16.4-dc1.snap`. */
function insertBeforeExtension(file: string, values: readonly string[]): string {
  const extension = /\.[^./]*$/.exec(file)?.[0] ?? "";
  return [file.slice(0, file.length - extension.length), ...values].join("-") + extension;
}
