/**
 * `rollcall backup restore`: replaces the state of the servers with that of a backup, or restores
 * the keys under a prefix.
 */
import type { DirEntry } from "../../model/index.ts";
import { secondsTimestamp } from "../../platform/index.ts";
import { scanBackup } from "../../server/backup/index.ts";
import { ReadView, type Tables } from "../../server/state/index.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { Failure, prefixErrors, type Command, type CommandContext } from "../base/command.ts";
import { confirmTarget, confirmTargetFlag, readTargetDatacenter } from "../api/confirm-target.ts";
import { flag } from "../base/flags.ts";
import { putKey } from "../api/kv-api.ts";
import { Progress } from "../output/progress.ts";
import { fromFlag, selectBackup, type SelectedBackup } from "./backup-source.ts";

export const backupRestore: Command = {
  name: "backup restore",
  usage: `
Usage: rollcall backup restore [options] [NAME]

  Verifies a backup and restores it, replacing the servers' state. Defaults to
  the backup with the highest index, which holds the most recent state. You must
  pass a NAME if that backup is empty, comes from another datacenter or isn't
  the leader's newest. In a terminal, a full restore asks for confirmation.

  Use "-key" to restore only the keys under a prefix. This leaves other keys
  untouched and doesn't delete keys that are missing from the backup.

      $ rollcall backup restore
      $ rollcall backup restore -key=app/`,
  flags: [
    fromFlag,
    flag("text", "key", "Restore only the keys that start with this prefix."),
    confirmTargetFlag,
    ...clientFlags,
    ...serverFlags,
  ],
  async run(context) {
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
    return 0;
  },
};

interface VerifiedBackup extends SelectedBackup {
  readonly index: number;
  /** The keys that `-key` selects. None may be written before the checksums are verified. */
  readonly entries: readonly DirEntry[];
}

/**
 * Selects a backup, and verifies it.
 *
 * @throws {Failure} if it is damaged, or if the user has not named it and may expect another one
 */
async function readBackup(context: CommandContext): Promise<VerifiedBackup> {
  const { args, flags, platform } = context;
  using progress = new Progress(context, "Looking for the backup");
  const backup = await selectBackup(context);
  const { name } = backup;
  if (backup.isDoubtful && args.length === 0) {
    throw new Failure(`Nothing was restored. To restore ${name} anyway, pass its name.`);
  }

  const entries: DirEntry[] = [];
  let hasData = false as boolean;
  const slices = progress.track("Verifying the backup", backup.read());
  const scanning = scanBackup(slices, platform, (part) => {
    hasData ||= hasUserData(part);
    if (flags.has("key")) entries.push(...new ReadView(part).keysUnder(flags.text("key")));
  });
  const index = await prefixErrors(`${name} is damaged`, scanning);

  if (!hasData && args.length === 0) {
    throw new Failure(
      `Nothing was restored: ${name} contains no keys, services or config entries, so it may be a new cluster's first backup. Pass -from to use other backups, or pass its name to restore it anyway.`,
    );
  }
  return { ...backup, index, entries };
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
    throw new Failure(`${name} has no keys that start with ${context.flags.text("key")}`);
  }

  using progress = new Progress(context, "Connecting to the agent");
  for (const [at, { Key, Value, Flags }] of entries.entries()) {
    progress.set(`Restoring key ${at + 1} of ${entries.length}`);
    const writing = putKey(api, Key, Value ?? new Uint8Array(), { flags: Flags });
    await prefixErrors(`Error writing ${Key}`, writing);
  }
  const count = entries.length === 1 ? "1 key" : `${entries.length} keys`;
  progress.print(`Restored ${count} from ${name}\n`);
}
