/** `rollcall kv restore`: writes an earlier version of a key again. */
import { formatTime } from "../../go/index.ts";
import type { KeyVersion } from "../../model/index.ts";
import { createApiClient } from "../api-client.ts";
import { clientFlags, serverFlags } from "../client-flags.ts";
import { checkArgumentCount, Failure, prefixErrors, type Command } from "../command.ts";
import { flag } from "../flags.ts";
import { alignTabs } from "../table.ts";
import { putKey, readKey, readVersions, withoutLeadingSlash } from "./kv-api.ts";

export const kvRestore: Command = {
  name: "kv restore",
  usage: `
Usage: rollcall kv restore [options] KEY

  Writes the value that a key had before its last change, or before it was
  deleted. The servers keep the last versions of each key in memory.

      $ rollcall kv restore config/app

  Print the known versions, and restore one of them:

      $ rollcall kv restore -list config/app
      $ rollcall kv restore -index=844 config/app`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag("uint", "index", "Index of the version to restore. Default: the previous version."),
    flag("bool", "list", "Print the known versions, the latest first, and write nothing."),
  ],
  async run(context) {
    const { args, flags, stdout } = context;
    checkArgumentCount(args, 1);
    const key = withoutLeadingSlash(args[0] ?? "");
    if (key === "") throw new Failure("Error! Missing KEY argument");
    using api = await createApiClient(context);
    const errorPrefix = "Error querying Consul agent";
    const { entry } = await prefixErrors(errorPrefix, readKey(api, key));
    const versions = await prefixErrors(errorPrefix, readVersions(api, key));
    if (versions === undefined) {
      throw new Failure("Error! The servers keep no versions of keys (limits.kv_versions)");
    }
    if (flags.bool("list")) {
      stdout(`${alignTabs(["Index\tTime\tBytes", ...versions.map(formatVersion)].join("\n"))}\n`);
      return 0;
    }
    const index = flags.uint("index");
    const version =
      index === 0n
        ? versions.slice(1).find(({ IsDeleted }) => !IsDeleted)
        : versions.find((one) => BigInt(one.Index) === index && !one.IsDeleted);
    if (version === undefined) {
      throw new Failure(`Error! No such version of ${key} is known. -list prints all versions.`);
    }
    const write = { flags: version.Flags, cas: BigInt(entry?.ModifyIndex ?? 0) };
    const writing = putKey(api, key, version.Value ?? new Uint8Array(), write);
    if (!(await prefixErrors(`Error! Did not write to ${key}`, writing))) {
      throw new Failure(`Error! Another client has changed ${key} meanwhile`);
    }
    stdout(`Success! Restored the version ${version.Index} of: ${key}\n`);
    return 0;
  },
};

function formatVersion({ Index, Time, IsDeleted, Value }: KeyVersion): string {
  const time = Time === null ? "-" : formatTime(Time);
  return `${Index}\t${time}\t${IsDeleted ? "deleted" : (Value?.length ?? 0)}`;
}
