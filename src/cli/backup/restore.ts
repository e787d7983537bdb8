/** Replaces the state of the servers with that of a backup, or restores the keys under a prefix. */
import type { DirEntry } from "../../model/index.ts";
import { secondsTimestamp } from "../../platform/index.ts";
import { scanBackup } from "../../server/backup/index.ts";
import { ReadView, type Tables } from "../../server/state/index.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { Failure, prefixErrors, type CommandContext } from "../base/command.ts";
import { confirmTarget, readTargetDatacenter } from "../api/confirm-target.ts";
import { formatCount } from "../kv/sync/key-folder.ts";
import { Progress } from "../output/progress.ts";
import { formatNotes, formatStep, showsValues } from "../plan/format-plan.ts";
import { applyPlan, connectPlanner, orRefusal } from "../plan/run-plan.ts";
import { selectBackup, type BackupChoice, type SelectedBackup } from "./backup-source.ts";

/** Restores the backup that the command line selects into a running cluster. */
export async function restoreBackup(context: CommandContext): Promise<void> {
  const backup = await readBackup(context);
  using api = await createApiClient(context);

  if (context.args.length === 0) {
    const target = await readTargetDatacenter(context, api);
    if (target !== backup.datacenter) {
      throw new Failure(
        `Nothing was restored: ${backup.name} is a backup of ${backup.datacenter}, but the agent is in ${target}. Check the agent's address, or pass the backup's name to restore it anyway.`,
      );
    }
  }

  await (context.flags.has("key") ? restoreKeys : restoreAll)(context, api, backup);
}

export interface VerifiedBackup extends SelectedBackup {
  readonly index: number;
  /** Whether the user has chosen it by its name. */
  readonly isNamed: boolean;
  /** The keys that `-key` selects. None may be written before the checksums are verified. */
  readonly entries: readonly DirEntry[];
}

/**
 * Selects a backup, and verifies it.
 *
 * @throws {Failure} if it is damaged, or if the user has not named it and may expect another one
 */
export async function readBackup(
  context: CommandContext,
  choice?: BackupChoice,
): Promise<VerifiedBackup> {
  const { args, flags, platform } = context;
  using progress = new Progress(context, "Looking for the backup");
  const backup = await selectBackup(context, choice);
  const { name } = backup;
  const isNamed = (choice === undefined ? args[0] : choice.name) !== undefined;
  if (backup.isDoubtful && !isNamed) {
    throw new Failure(`Nothing was restored. To restore ${name} anyway, pass its name.`);
  }

  // `-key=shop` must not include `shopping/`.
  const key = flags.text("key");
  const folder = key === "" || key.endsWith("/") ? key : `${key}/`;
  const entries: DirEntry[] = [];
  let hasData = false as boolean;
  const slices = progress.track("Verifying the backup", backup.read());
  const scanning = scanBackup(slices, platform, (part) => {
    hasData ||= hasUserData(part);
    for (const entry of flags.has("key") ? new ReadView(part).keysUnder(key) : []) {
      if (entry.Key === key || entry.Key.startsWith(folder)) entries.push(entry);
    }
  });
  const index = await prefixErrors(`${name} is damaged`, scanning);

  if (!hasData && !isNamed) {
    throw new Failure(
      `Nothing was restored: ${name} contains no keys, services or config entries, so it may be a new cluster's first backup. Pass -from to use other backups, or pass its name to restore it anyway.`,
    );
  }
  return { ...backup, index, isNamed, entries };
}

/** Returns whether a part of a backup has a key, service or config entry that new servers lack. */
function hasUserData({ kv, configEntries, services }: Tables): boolean {
  if (kv.size > 0 || configEntries.size > 0) return true;
  return [...services.rows.entries()].some(([, { Service }]) => Service.Service !== "consul");
}

async function restoreAll(
  context: CommandContext,
  api: ApiClient,
  { name, wallMs, index, read }: VerifiedBackup,
): Promise<void> {
  const effect = `This replaces all data with ${name}\nand discards every write since ${secondsTimestamp(wallMs)}`;
  await confirmTarget(context, api, effect);

  using progress = new Progress(context, "Connecting to the agent");
  const body = progress.track("Restoring the backup", read());
  await prefixErrors(`Error restoring ${name}`, api.call("PUT /v1/snapshot", { body }));
  progress.print(`Restored ${name}, index ${index}\n`);
}

async function restoreKeys(
  context: CommandContext,
  api: ApiClient,
  { name, entries }: VerifiedBackup,
): Promise<void> {
  if (entries.length === 0) {
    throw new Failure(`${name} has no key or folder named ${context.flags.text("key")}`);
  }

  const keys = entries.map(({ Key, Value, Flags: exactFlags, ExpiresAt }) => {
    return { Key, Value: Value ?? new Uint8Array(), exactFlags, ExpiresAt };
  });
  const planner = await connectPlanner(context, api);
  const planning = planner.planWrite(keys, { force: context.flags.bool("force") });
  const plan = await orRefusal(`restore keys from ${name}`, planning);

  const style = { verb: "Restore", showsValues: showsValues(context) };
  for (const step of plan.steps) context.stdout(formatStep(step, style));
  context.stdout(formatNotes(plan));
  const count = formatCount(plan.steps.length, "key");
  if (plan.steps.length > 0) await confirmTarget(context, api, `This restores ${count}`);

  using progress = new Progress(context, `Restoring ${count}`);
  await applyPlan(planner, plan, ({ length }) => `Restored ${formatCount(length, "key")}`);
  progress.print(`Restored ${count} from ${name}\n`);
}
