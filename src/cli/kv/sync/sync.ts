/** `rollcall kv sync`: makes the keys under a prefix equal to the files of a directory. */
import type { DirEntry } from "../../../model/index.ts";
import { createApiClient, type ApiClient } from "../../api/api-client.ts";
import { clientFlags, serverFlags } from "../../base/client-flags.ts";
import {
  checkArgumentCount,
  checkFlagOrder,
  Failure,
  prefixErrors,
  type Command,
  type CommandContext,
} from "../../base/command.ts";
import { flag } from "../../base/flags.ts";
import { readKey, readPrefix } from "../../api/kv-api.ts";
import {
  applyBatches,
  findUndoIndex,
  outdatedPlan,
  splitIntoBatches,
  TRANSACTION_LIMITS,
  type Batch,
} from "./apply-changes.ts";
import { formatCount, parseFolderPrefix, readFolder, refusal } from "./key-folder.ts";
import { describeChangedKeys, findChangedKeys } from "./other-writers.ts";
import { readFiles, requireValidSyntax, type Files } from "./read-files.ts";
import { findRetryPrefixes, retryRollouts } from "./retry-rollouts.ts";
import { requireFollowable } from "./rollout-targets.ts";
import { formatPlan, planSync, validatePlan, type SyncPlan } from "./sync-plan.ts";
import { announceRollouts, waitForRollouts, type Synced } from "./wait-for-rollouts.ts";
import { inline } from "../../output/lines.ts";

/** The exit code of `-dry-run` if there are differences, as that of `kv diff`. */
const DIFFERENT = 2;

/** The state that a sync is to reach. */
interface Target {
  readonly files: Files;
  readonly prefix: string;
  readonly prunes: boolean;
}

export const kvSync: Command = {
  name: "kv sync",
  usage: `
Usage: rollcall kv sync [options] DIRECTORY PREFIX

  Syncs each file in DIRECTORY to the key with the same path under PREFIX,
  ignoring names that begin with a dot. The command checks JSON and YAML syntax,
  prints a plan, asks for confirmation and applies all changes in one
  transaction. It fails if another client changes the keys in the meantime. It
  refuses to change locked keys, or to prune without a PREFIX.

      + key   is created
      ~ key   is changed
      - key   is deleted

      $ rollcall kv sync -dry-run -prune ./config config/
      $ rollcall kv sync -yes -prune ./config config/

  With -wait, the command then follows the rollout to services that read these
  keys through "rollcall run", even if no key changed. It writes nothing unless
  there is such a service and the token can see all of them. It exits with code
  1 if an instance rejects the settings, another client changes them or the
  timeout expires, and with code 2 if the apps ignore or override a changed key.

  If a rollout stopped for a reason other than the settings, fix that cause and
  add -retry to try the same settings again.

  To create the directory from existing keys, use "rollcall kv export -dir".`,
  flags: [
    ...clientFlags,
    ...serverFlags.filter(({ name }) => name !== "stale"),
    flag(
      "bool",
      "batches",
      "Allow a change that spans several transactions and is therefore not atomic.",
    ),
    flag(
      "bool",
      "dry-run",
      "Print the plan without applying it. The exit code is 0 if nothing differs, 2 if there are differences and 1 on error.",
    ),
    flag("bool", "force", "Let -prune delete more than half of the keys."),
    flag("bool", "no-check", "Skip the syntax check for all files."),
    flag("bool", "prune", "Delete the keys under PREFIX that have no matching file."),
    flag(
      "bool",
      "retry",
      "Start a failed, rejected or blocked rollout again, even if no key changed.",
    ),
    flag(
      "list",
      "skip-check",
      "Skip the syntax check for files matching this pattern, such as appsettings*.json or templates/*. Can be repeated.",
      { value: "pattern" },
    ),
    flag(
      "duration",
      "timeout",
      "How long -wait waits for the next instance to apply the settings. Default: 10m.",
    ),
    flag("bool", "values", "Print a diff of each value even when the output isn't a terminal."),
    flag("bool", "wait", "Wait until every running instance is healthy with these settings."),
    flag("list", "yaml", "Also check files with this name as YAML. Can be repeated.", {
      value: "name",
    }),
    flag("bool", "yes", "Skip the confirmation prompt."),
  ],
  run: runSync,
};

async function runSync(context: CommandContext): Promise<number> {
  const { flags, stdout } = context;
  const { directory, prefix } = parseArguments(context);

  const { files, skippedCount } = await readFiles(context.platform, directory);
  const skipped = flags.bool("no-check") ? ["*"] : flags.list("skip-check");
  requireValidSyntax(files, directory, { yamlNames: flags.list("yaml"), skipped });

  using api = await createApiClient(context);
  const target = { files, prefix, prunes: flags.bool("prune") };
  const entries = await readFolder(api, prefix, { consistent: true });
  const plan = planSync(files, entries, target);
  await requireReadAccess(api, plan);

  const showsValues = flags.bool("values") || context.terminalSize?.("stdout") !== undefined;
  stdout(formatPlan(plan, { showsValues }));
  if (skippedCount > 0) {
    const skipped = skippedCount === 1 ? "1 file or folder" : `${skippedCount} files or folders`;
    stdout(`Skipping ${skipped} starting with a dot.\n`);
  }
  const writtenKeys = plan.changes.filter(({ value }) => value !== undefined).map(({ key }) => key);
  const retried = flags.bool("retry") ? await findRetryPrefixes(context, api, prefix) : [];
  if (flags.bool("wait") && (plan.changes.length > 0 || retried.length > 0)) {
    await requireFollowable(context, api, prefix);
  }
  if (plan.changes.length === 0) {
    if (!flags.bool("wait") && !flags.bool("retry")) return 0;
    return await followRollouts(context, api, { prefix, entries, writtenKeys }, retried);
  }

  // A dry run makes the same checks, so that a pull request fails before it is merged.
  const batches = splitIntoBatches(plan.changes);
  const problems = [...validatePlan(plan, { isForced: flags.bool("force") })];
  if (batches.length > 1 && !flags.bool("batches")) {
    problems.push(
      `the plan does not fit in one transaction of at most ${TRANSACTION_LIMITS}. Make smaller changes, or add -batches if your apps can tolerate reading a partial change`,
    );
  }
  if (problems.length > 0) throw refusal(problems);

  if (batches.length > 1) {
    stdout(
      `The change is not atomic: it takes ${batches.length} transactions, with deletes ` +
        "applied last.\n",
    );
  }
  if (flags.bool("dry-run")) return DIFFERENT;

  if (!flags.bool("yes")) {
    await requireConfirmation(context);
    const current = await readFolder(api, prefix, { consistent: true });
    const changed = findChangedKeys(prefix, entries, current);
    if (changed.length > 0) throw outdatedPlan(changed);
  }

  const written = await apply(context, api, target, { batches, unchanged: plan.unchanged });
  return await followRollouts(context, api, { prefix, entries: written, writtenKeys }, retried);
}

/** Returns the exit code. */
async function followRollouts(
  context: CommandContext,
  api: ApiClient,
  synced: Synced,
  retriedPrefixes: readonly string[],
): Promise<number> {
  await retryRollouts(context, api, retriedPrefixes);
  if (context.flags.bool("wait")) return await waitForRollouts(context, api, synced);

  await announceRollouts(context, api, synced);
  return 0;
}

function parseArguments({ args, flags }: CommandContext) {
  checkFlagOrder(args);
  checkArgumentCount(args, 2);
  const [directory = "", given] = args;
  if (directory === "" || given === undefined) {
    throw new Failure("Error! Missing DIRECTORY or PREFIX argument");
  }

  const prefix = parseFolderPrefix(given);
  if (prefix === "" && flags.bool("prune")) {
    throw refusal(["-prune requires a PREFIX; otherwise it would delete every other app's keys"]);
  }
  if (flags.list("yaml").some((name) => /[/*]/.test(name))) {
    throw refusal(["-yaml takes a filename with no directory or wildcard, as in -yaml=data"]);
  }
  const following = ["wait", "retry"].find((name) => flags.bool(name));
  if (following !== undefined && flags.bool("dry-run")) {
    throw refusal([`-dry-run doesn't start a rollout, so it can't be combined with -${following}`]);
  }
  if (flags.has("timeout") && !(flags.bool("wait") && flags.durationMs("timeout") > 0)) {
    throw refusal(["-timeout requires -wait and a positive duration, as in -wait -timeout=5m"]);
  }
  return { directory, prefix };
}

/**
 * Agents do not report hidden keys to a request without a token, so a build job that lacks its
 * secret would plan to create all keys. The read of a single key fails in that case.
 */
async function requireReadAccess(api: ApiClient, plan: SyncPlan): Promise<void> {
  const created = plan.changes.find(({ entry }) => entry === undefined);
  if (created !== undefined) {
    await prefixErrors("Error querying Consul agent", readKey(api, created.key));
  }
}

async function requireConfirmation({ stdout, readLine }: CommandContext): Promise<void> {
  stdout("Apply? [y/N] ");
  if (!/^y(es)?$/i.test((await readLine()).trim())) {
    throw new Failure("\nNothing was written. In a script, pass -yes to skip the prompt.");
  }
}

/** Applies the plan, prints the result, and returns the entries that the prefix then has. */
async function apply(
  { flags, platform, stdout }: CommandContext,
  api: ApiClient,
  target: Target,
  { batches, unchanged }: Readonly<{ batches: readonly Batch[]; unchanged: readonly DirEntry[] }>,
): Promise<readonly DirEntry[]> {
  const options = { clock: platform.clock, maySplit: flags.bool("batches"), unchanged };
  const transactionCount = await applyBatches(api, batches, options);

  const changes = batches.flat();
  const applied = `Applied ${formatCount(changes.length, "change")}`;
  const entries = await requireSynced(api, target, applied);

  const success = flags.bool("wait") ? applied : `Success! ${applied}`;
  if (transactionCount > 1) {
    stdout(`${success} in ${transactionCount} transactions.\n`);
    return entries;
  }

  // The result is printed first, because reading the history can take long.
  stdout(`${success} in one transaction.\n`);
  const index = await findUndoIndex(api, changes);
  const datacenter = flags.has("datacenter") ? ` -datacenter=${flags.text("datacenter")}` : "";
  if (index !== undefined) stdout(`To revert: rollcall undo${datacenter} ${index}\n`);
  return entries;
}

/**
 * Reads the prefix after the write.
 *
 * @param applied tells in an error what was written
 * @throws {Failure} unless the keys are equal to the files
 */
async function requireSynced(
  api: ApiClient,
  target: Target,
  applied: string,
): Promise<readonly DirEntry[]> {
  const reading = readPrefix(api, target.prefix, { consistent: true });
  const { entries } = await prefixErrors(
    `Error! ${applied}, but could not verify the result`,
    reading,
  );

  const keys = planSync(target.files, entries, target).changes.map(({ key }) => key);
  if (keys.length === 0) return entries;
  throw new Failure(
    `Error! ${applied}, but ${inline(describeChangedKeys(keys))} in the meantime, so the keys differ from the files. Run the command again to see the new plan.`,
  );
}
