/** The storage of backups, and its implementation in a directory. */
import { join } from "node:path";
import { refused } from "../../errors/index.ts";
import {
  replaceWithSlices,
  slicesOfFile,
  withDiskDeadlines,
  type Platform,
} from "../../platform/index.ts";
import { parseBackupName, type BackupName } from "./backup-name.ts";

/**
 * A place that stores backups. It ignores files that are not backups. All methods throw an Error if
 * the storage does not respond.
 */
export interface BackupStorage {
  list(): Promise<readonly BackupName[]>;
  /**
   * Stores the backup completely or not at all. Holds only a few megabytes of it at a time, as does
   * `read`.
   */
  write(name: BackupName, archive: AsyncIterable<Uint8Array>): Promise<void>;
  /** Reads the archive of a backup. Throws if the storage fails, or has no such backup. */
  read(name: BackupName): AsyncIterable<Uint8Array>;
  remove(name: BackupName): Promise<void>;
  /** Returns whether the backups outlive the file system of a directory. */
  isSeparateFrom(directory: string): Promise<boolean>;
}

/**
 * The deadline of each disk call. It is long, because the directory can be on a network file
 * system, which pauses for minutes while its server restarts.
 */
const DEADLINE_MS = 600_000;
const DIRECTORY_MODE = 0o700;
/**
 * Matches the temporary file that a crash leaves while a backup is written (`replaceWithSlices`).
 */
const PARTIAL = /^(.*\.snap)\..*\.tmp$/;

export function directoryStorage(
  machine: Pick<Platform, "clock" | "disk" | "random">,
  directory: string,
): BackupStorage {
  const { disk } = withDiskDeadlines(machine, DEADLINE_MS);
  const namesIn = async (): Promise<readonly string[]> =>
    ((await disk.list(directory)) ?? []).map(({ name }) => name);
  return {
    list: async () => (await namesIn()).flatMap((name) => parseBackupName(name) ?? []),
    async write(name, archive) {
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
      await replaceWithSlices(
        { disk, random: machine.random },
        join(directory, name.text),
        archive,
      );
    },
    async *read(name) {
      await using file = await disk.open(join(directory, name.text), { isReadOnly: true });
      yield* slicesOfFile(file);
    },
    isSeparateFrom: async (other) =>
      other === "" || (await disk.deviceOf(directory)) !== (await disk.deviceOf(other)),
    remove: (name) => disk.remove(join(directory, name.text)),
  };
}
