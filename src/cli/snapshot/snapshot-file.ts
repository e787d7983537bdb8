/**
 * The file that the snapshot commands name. They read it in slices, because they often share the
 * memory limit of a server.
 */
import type { Clock, DiskFile } from "../../platform/index.ts";
import { readArchive } from "../../server/snapshot/index.ts";
import { snapshotRecords, type SnapshotRecord } from "../../server/state/index.ts";
import { createDecrypter } from "../backup/backup-keys.ts";
import { checkArgumentCount, Failure, prefixErrors, type CommandContext } from "../base/command.ts";

type Archive = Parameters<typeof readArchive>[0];
type SnapshotMeta = Awaited<ReturnType<typeof readArchive>>;

export const READ_ERROR = "Error reading snapshot";

/**
 * Returns the only argument of the snapshot commands.
 *
 * @throws {Failure} if it is missing
 */
export function readFileArgument(args: readonly string[]): string {
  checkArgumentCount(args, 1);
  const [file] = args;
  if (file === undefined) throw new Failure("Missing FILE argument");
  return file;
}

/**
 * Opens the file that the only argument names.
 *
 * @throws {Failure}
 */
export function openSnapshotFile({ args, platform }: CommandContext): Promise<DiskFile> {
  const opening = platform.disk.open(readFileArgument(args), { isReadOnly: true });
  return prefixErrors("Error opening snapshot file", opening);
}

/** Returns a function that decrypts the file of the only argument, if it is an encrypted backup. */
export function createFileDecrypter(context: CommandContext): ReturnType<typeof createDecrypter> {
  const advice =
    'Load the environment.sh of your secure directory, or decrypt the file with "age -d -i backup-key.txt".';
  return createDecrypter(context, { name: readFileArgument(context.args), advice });
}

/**
 * Reads a whole archive to verify it, and returns its metadata.
 *
 * @throws {RollcallError} if the archive is incomplete or a checksum is wrong
 */
export function verifySnapshot(clock: Clock, archive: Archive): Promise<SnapshotMeta> {
  return readArchive(archive, { write: () => Promise.resolve() }, clock);
}

/**
 * Calls `visit` for each record, and then verifies the checksums. Returns the metadata.
 *
 * @throws {Failure} if the archive is invalid
 */
export async function readSnapshot(
  clock: Clock,
  archive: Archive,
  visit: (record: SnapshotRecord) => void,
): Promise<SnapshotMeta> {
  const records = snapshotRecords(visit);
  // Damage can look like an invalid record. So the error of a record skips all later ones, and
  // counts only if the checksums match.
  let failure: Error | undefined;
  const write = async (slice: Uint8Array): Promise<void> => {
    try {
      // The archive's buffer can change after the write.
      if (failure === undefined) records.push(Uint8Array.from(slice));
    } catch (error) {
      failure = error as Error;
    }
  };
  const finish = async (): Promise<void> => {
    if (failure !== undefined) throw failure;
    records.end();
  };

  const meta = await prefixErrors(READ_ERROR, readArchive(archive, { write }, clock));
  await prefixErrors("Error extracting snapshot data", finish());
  return meta;
}
