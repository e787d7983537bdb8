/**
 * `rollcall kv restore`: writes an earlier version of a key again, or reverts a deletion.
 */
import { formatTime } from "../../encoding/go/index.ts";
import { isRedirectedKey, type KeyVersion } from "../../model/index.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import {
  checkArgumentCount,
  Failure,
  prefixErrors,
  type Command,
  type CommandContext,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { runUndo, undoFlags } from "../history/undo.ts";
import { alignTabs } from "../output/table.ts";
import { readVersions, withoutLeadingSlash } from "../api/kv-api.ts";
import { applyPlan, connectPlanner, orRefusal } from "../plan/run-plan.ts";

export const kvRestore: Command = {
  name: "kv restore",
  usage: `
Usage: rollcall kv restore [options] KEY

  Restores the value that a key had before it was last changed or deleted. The
  servers keep recent versions of each key in their history. You need write
  access to the key to read them. If the last write already returned the key to
  an earlier value, you must choose a version with -index.

      $ rollcall kv restore config/app

  List the available versions, then restore one:

      $ rollcall kv restore -list config/app
      $ rollcall kv restore -index=844 config/app

  Revert the latest request that deleted keys under a prefix and hasn't been
  reverted yet, like "rollcall undo":

      $ rollcall kv restore -recurse config/`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag("uint", "index", "Index of the version to restore. Default: the previous version."),
    flag("bool", "list", "List the available versions, newest first, without restoring anything."),
    flag("bool", "recurse", "Treat KEY as a prefix and revert the latest deletion under it."),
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
    if (flags.bool("list")) return await listVersions(context, api, key);

    const planner = await connectPlanner(context, api);
    const version = Number(flags.uint("index")) || undefined;
    const plan = await orRefusal(
      `restore ${key}`,
      planner.planKeyRestore(key, { version }),
      ADVICE,
    );
    await applyPlan(planner, plan, () => `Did not restore ${key}`);
    stdout(`Success! Restored version ${plan.version} of: ${key}\n`);
    return 0;
  },
};

const CHOOSE = " Use -list to see the available versions, and -index to choose one.";
const ADVICE = { missing: CHOOSE, restored: CHOOSE };

async function listVersions(context: CommandContext, api: ApiClient, key: string): Promise<number> {
  const versions = await prefixErrors("Error querying Consul agent", readVersions(api, key));
  if (versions === undefined) {
    throw new Failure(
      "Error! The servers aren't configured to keep key versions (limits.kv_versions)",
    );
  }

  context.stdout(
    `${alignTabs(["Index\tTime\tBytes", ...versions.map(formatVersion)].join("\n"))}\n`,
  );
  if (versions.at(-1)?.HasWithheldEarlier) {
    context.stderr(
      "Earlier versions need a token with acl:write, because this token's policy is newer.\n",
    );
  }
  return 0;
}

async function restoreTree(context: CommandContext, prefix: string): Promise<number> {
  if (context.args.length === 0) throw new Failure("Error! Missing KEY argument");
  if (["index", "list", "stale"].some((name) => context.flags.has(name))) {
    throw new Failure("Error! -recurse can't be combined with -index, -list or -stale");
  }
  using api = await createApiClient(context);
  return await runUndo(context, api, `restore ${prefix || "the keys"}`, (planner, options) =>
    planner.planTreeRestore(prefix, options),
  );
}

function formatVersion({ Index, Time, IsDeleted, Value }: KeyVersion): string {
  const time = Time === null ? "-" : formatTime(Time);
  return `${Index}\t${time}\t${IsDeleted ? "deleted" : (Value?.length ?? 0)}`;
}
