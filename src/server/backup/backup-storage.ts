/** The storage of backups, and its implementation in a directory. */
import { join } from "node:path";
import { refused } from "../../errors/index.ts";
import { withDiskDeadlines, type Platform } from "../../platform/index.ts";
import { parseBackupName, type BackupName } from "./backup-name.ts";

/** Files that are not backups are ignored. All functions throw an Error if the storage does not respond. */
export interface BackupStorage {
  list(): Promise<readonly BackupName[]>;
  /** Stores the backup completely or not at all. */
  write(name: BackupName, bytes: Uint8Array): Promise<void>;
  /** Returns undefined if there is no such backup. */
  read(name: BackupName): Promise<Uint8Array | undefined>;
  remove(name: BackupName): Promise<void>;
}

/** One call writes or reads a whole backup, possibly over a network. */
const DEADLINE_MS = 600_000;
const DIRECTORY_MODE = 0o700;
/** A file that a crash left while it was written (`Disk.replace`). */
const PARTIAL = /^(.*\.snap)\..*\.tmp$/;

export function directoryStorage(
  machine: Pick<Platform, "clock" | "disk">,
  directory: string,
): BackupStorage {
  const { disk } = withDiskDeadlines(machine, DEADLINE_MS);
  const namesIn = async (): Promise<readonly string[]> =>
    ((await disk.list(directory)) ?? []).map(({ name }) => name);
  return {
    list: async () => (await namesIn()).flatMap((name) => parseBackupName(name) ?? []),
    async write(name, bytes) {
      await disk.makeDirectory(directory, { mode: DIRECTORY_MODE });
      if (await disk.isOpenToOthers(directory)) {
        throw refused(
          `all users of this machine have access to ${directory}, and backups contain secrets. Run: chmod o= ${directory}`,
        );
      }
      for (const other of await namesIn()) {
        const partial = parseBackupName(PARTIAL.exec(other)?.[1] ?? "");
        if (partial?.server === name.server) await disk.remove(join(directory, other));
      }
      await disk.replace(join(directory, name.text), bytes, { mode: 0o600 });
    },
    read: (name) => disk.read(join(directory, name.text)),
    remove: (name) => disk.remove(join(directory, name.text)),
  };
}
