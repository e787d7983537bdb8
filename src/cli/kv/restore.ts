/**
 * `rollcall kv restore`: writes an earlier version of a key again, or reverts a recursive delete.
 */
import { formatTime } from "../../encoding/go/index.ts";
import { isRedirectedKey, sameBytes, type DirEntry, type KeyVersion } from "../../model/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import {
  checkArgumentCount,
  Failure,
  prefixErrors,
  type Command,
  type CommandContext,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { readHistory } from "../history/history.ts";
import { runUndo, undoFlags } from "../history/undo.ts";
import { alignTabs } from "../output/table.ts";
import { putKey, readKey, readVersions, withoutLeadingSlash } from "../api/kv-api.ts";

const NO_BYTES = new Uint8Array();

export const kvRestore: Command = {
  name: "kv restore",
  usage: `
Usage: rollcall kv restore [options] KEY

  Restores the value that a key had before it was last changed or deleted. The
  servers keep recent versions of each key in their history. You need write
  access to the key to read them.

      $ rollcall kv restore config/app

  List the available versions, then restore one:

      $ rollcall kv restore -list config/app
      $ rollcall kv restore -index=844 config/app

  Revert the last recursive delete under a prefix, like "rollcall undo":

      $ rollcall kv restore -recurse config/`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag("uint", "index", "Index of the version to restore. Default: the previous version."),
    flag("bool", "list", "List the available versions, newest first, without restoring anything."),
    flag(
      "bool",
      "recurse",
      "Treat KEY as a prefix and restore the keys under it that the last recursive delete removed.",
    ),
    ...undoFlags,
  ],
  async run(context) {
    const { args, flags, stdout } = context;
    checkArgumentCount(args, 1);
    const key = withoutLeadingSlash(args[0] ?? "");
    if (flags.bool("recurse")) return restoreTree(context, key);
    if (key === "") throw new Failure("Error! Missing KEY argument");
    if (isRedirectedKey(key)) {
      throw new Failure(
        `Error! The API can't return versions of keys containing "//", "." or "..". Use "rollcall history" and "rollcall undo".`,
      );
    }
    using api = await createApiClient(context);
    const errorPrefix = "Error querying Consul agent";
    const { entry } = await prefixErrors(errorPrefix, readKey(api, key));
    const versions = await prefixErrors(errorPrefix, readVersions(api, key));
    if (versions === undefined) {
      throw new Failure(
        "Error! The servers aren't configured to keep key versions (limits.kv_versions)",
      );
    }
    if (flags.bool("list")) {
      stdout(`${alignTabs(["Index\tTime\tBytes", ...versions.map(formatVersion)].join("\n"))}\n`);
      return 0;
    }
    const index = flags.uint("index");
    const version =
      index === 0n
        ? previousVersionOf(entry, versions)
        : versions.find((one) => BigInt(one.Index) === index && !one.IsDeleted);
    if (version === undefined) {
      throw new Failure(
        `Error! No such version of ${key}. Use -list to see the available versions.`,
      );
    }
    const write = { flags: version.Flags, cas: BigInt(entry?.ModifyIndex ?? 0) };
    const writing = putKey(api, key, version.Value ?? NO_BYTES, write);
    if (!(await prefixErrors(`Error! Did not write to ${key}`, writing))) {
      throw new Failure(`Error! Another client changed ${key} in the meantime`);
    }
    stdout(`Success! Restored version ${version.Index} of: ${key}\n`);
    return 0;
  },
};

/**
 * Returns the last value before the current entry. The history lacks some deletions, such as that
 * of an expired key. So the first version is skipped only if it has the content of the current
 * entry.
 */
function previousVersionOf(
  current: DirEntry | undefined,
  versions: readonly KeyVersion[],
): KeyVersion | undefined {
  const isCurrent = ({ Flags, Value }: KeyVersion): boolean =>
    Flags === current?.Flags && sameBytes(Value ?? NO_BYTES, current.Value ?? NO_BYTES);
  return versions.find((version, at) => !version.IsDeleted && !(at === 0 && isCurrent(version)));
}

async function restoreTree(context: CommandContext, prefix: string): Promise<number> {
  if (context.args.length === 0) throw new Failure("Error! Missing KEY argument");
  if (["index", "list", "stale"].some((name) => context.flags.has(name))) {
    throw new Failure("Error! -recurse can't be combined with -index, -list or -stale");
  }
  using api = await createApiClient(context);
  const query = { kind: "key", prefix };
  const { Server, Changes } = await readHistory(api, query, {
    limit: 1,
    isWanted: (row) => row.IsRecursive,
  });
  const [last] = Changes ?? [];
  if (last === undefined) {
    throw new Failure(
      `Error! The history on ${Server} contains no recursive delete under ${prefix} that your token can read`,
    );
  }
  return await runUndo(context, api, last.Index, prefix);
}

function formatVersion({ Index, Time, IsDeleted, Value }: KeyVersion): string {
  const time = Time === null ? "-" : formatTime(Time);
  return `${Index}\t${time}\t${IsDeleted ? "deleted" : (Value?.length ?? 0)}`;
}
