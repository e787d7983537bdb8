/** `rollcall secure rotate-backup-keys`: replaces both keys of the backups. */
import { basename } from "node:path";
import { checkArgumentCount, Failure, type Command, type CommandContext } from "../base/command.ts";
import { authorityFlag, readAuthority } from "./certificates/index.ts";
import {
  changeDirectory,
  directoryFlag,
  findClusterDirectory,
  readOptionalFile,
  requireUpgraded,
  writeFile,
} from "./directory/index.ts";
import {
  createBackupKeyFiles,
  OPERATOR_BACKUP_KEY,
  RECOVERY_BACKUP_KEY,
} from "../backup/backup-keys.ts";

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
    const { args, platform, stdout } = context;
    const { disk } = platform;
    checkArgumentCount(args, 1);
    const root = await findClusterDirectory(context, args[0]);
    const authority = authorityOf(context, root);

    await changeDirectory(platform, root, async (directory) => {
      requireUpgraded(directory);
      // Any other directory would get a recovery key that nobody takes offline.
      await readAuthority(context, directory);
      // A new file would lack the earlier keys, and then replace the copies that have them.
      const recoveryFile = `${authority}/${basename(RECOVERY_BACKUP_KEY)}`;
      if ((await disk.read(recoveryFile)) === undefined) {
        throw new Failure(
          `${recoveryFile} is missing. Copy it there, so that it keeps the earlier keys. If you've lost it, create an empty file.`,
        );
      }
      await addBackupKeys(context, root);
    });

    stdout(`Added new keys to backup-key.txt in ${root}/operator and in ${authority}.

Next:
  1. Replace all copies of these two files. The old copies can't open new backups.
  2. Install the servers' key: rollcall secure push
`);
    return 0;
  },
};

const authorityOf = ({ flags }: CommandContext, root: string): string =>
  flags.text("authority") || `${root}/authority`;

/** Adds new keys to a `secure` directory, and keeps earlier ones. Call it in `changeDirectory`. */
export async function addBackupKeys(context: CommandContext, root: string): Promise<void> {
  const { platform } = context;
  // The recovery key belongs beside the CA's key, wherever that is.
  const locate = (name: string): string =>
    name === RECOVERY_BACKUP_KEY
      ? `${authorityOf(context, root)}/${basename(name)}`
      : `${root}/${name}`;

  const earlier = new Map<string, string>();
  for (const name of [RECOVERY_BACKUP_KEY, OPERATOR_BACKUP_KEY]) {
    earlier.set(name, await readOptionalFile(platform.disk, locate(name)));
  }
  for (const [name, text] of await createBackupKeyFiles(platform, earlier)) {
    await writeFile(platform.disk, locate(name), text);
  }
}
