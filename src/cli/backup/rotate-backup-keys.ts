/** `rollcall secure rotate-backup-keys`: replaces both keys of the backups. */
import { checkArgumentCount, Failure, type Command } from "../base/command.ts";
import { authorityFlag } from "../secure/certificates/index.ts";
import {
  changeDirectory,
  directoryFlag,
  findClusterDirectory,
  readOptionalFile,
  requireUpgraded,
  writeFile,
} from "../secure/directory/index.ts";
import { createBackupKeyFiles, OPERATOR_BACKUP_KEY, RECOVERY_BACKUP_KEY } from "./backup-keys.ts";

export const secureRotateBackupKeys: Command = {
  name: "secure rotate-backup-keys",
  usage: `
Usage: rollcall secure rotate-backup-keys [options] [DIRECTORY]

  Replaces both keys that encrypt the backups: the servers' key, and the
  recovery key in the CA's directory. The earlier keys stay in the same files,
  so you can still restore older backups.

      $ rollcall secure rotate-backup-keys -authority=/media/usb/authority
      $ rollcall secure push`,
  flags: [authorityFlag, directoryFlag],
  async run(context) {
    const { args, flags, platform, stdout } = context;
    const { disk } = platform;
    checkArgumentCount(args, 1);
    const root = await findClusterDirectory(context, args[0]);
    const authority = flags.text("authority") || `${root}/authority`;
    const locate = (name: string): string =>
      name === RECOVERY_BACKUP_KEY ? authority + name.slice(name.indexOf("/")) : `${root}/${name}`;

    await changeDirectory(platform, root, async (directory) => {
      requireUpgraded(directory);
      // A mistyped or unmounted path would get a recovery key that nobody takes offline.
      if (((await disk.list(authority)) ?? []).length === 0) {
        throw new Failure(
          `${authority} is missing or empty. Pass the CA's directory with -authority.`,
        );
      }
      const earlier = new Map<string, string>();
      for (const name of [RECOVERY_BACKUP_KEY, OPERATOR_BACKUP_KEY]) {
        earlier.set(name, await readOptionalFile(disk, locate(name)));
      }
      for (const [name, text] of await createBackupKeyFiles(platform, earlier)) {
        await writeFile(disk, locate(name), text);
      }
    });

    stdout(`Added new keys to ${locate(OPERATOR_BACKUP_KEY)} and ${locate(RECOVERY_BACKUP_KEY)}.

Next:
  1. Replace all copies of these two files. The old copies can't open new backups.
  2. Install the servers' key: rollcall secure push
`);
    return 0;
  },
};
