/**
 * The record of what was installed in a configuration directory. It is in a subdirectory, because
 * agents load or warn about each file beside their configuration. Only root can read it.
 */
import { parseSecretFile, withChecksum, type Disk } from "../../../platform/index.ts";
import { Failure } from "../../base/command.ts";
import { isInsidePath } from "../machine-files.ts";

export const RECORD_DIRECTORY = ".install";
const pathOf = (target: string): string => `${target}/${RECORD_DIRECTORY}/record`;

/** The SHA-256 of each file by its path. An unfinished install lists the old and the new one. */
type FileHashes = Readonly<Record<string, readonly string[]>>;

/** Later versions must read these fields. */
export interface InstallRecord {
  readonly hashes: FileHashes;
  /** Whether `hashes` has all installed files. Version 3.0.0 recorded none. */
  readonly isComplete: boolean;
  /** All keys that an install has ever revoked. */
  readonly revokedKeys: readonly string[];
  readonly pushId: string;
  /** What the agent still needs at least. "executable" marks an unfinished upgrade. */
  readonly pending: "nothing" | "reload" | "restart" | "executable";
  /** The SHA-256 of the unit that a push has installed, or "". */
  readonly unitSha256: string;
  /** The state before the last push. */
  readonly previous?: PreviousState | undefined;
}

export interface PreviousState {
  /** The text of each changed file, or null if it didn't exist. */
  readonly files: Readonly<Record<string, string | null>>;
  /** The format of the data directory, if the executable was replaced. */
  readonly dataFormat?: string | undefined;
}

const NO_RECORD: InstallRecord = {
  hashes: {},
  isComplete: false,
  revokedKeys: [],
  pushId: "",
  pending: "nothing",
  unitSha256: "",
};

/** @throws {Failure} if the record is damaged */
export async function readRecord(disk: Disk, target: string): Promise<InstallRecord> {
  const bytes = await disk.read(pathOf(target));
  if (bytes === undefined) return NO_RECORD;
  try {
    const record = { ...NO_RECORD, ...(parseSecretFile(bytes) as Partial<InstallRecord>) };
    const { hashes, previous } = record;
    // A former owner of the directory could have left a record that makes root delete other files.
    const paths = Object.keys({ ...hashes, ...previous?.files });
    if (paths.every(isInsidePath)) return record;
  } catch {
    // Reported below.
  }
  throw new Failure(
    `${pathOf(target)} is damaged. Nothing was installed. Delete the file, and run the command again.`,
  );
}

export const writeRecord = (disk: Disk, target: string, record: InstallRecord): Promise<void> =>
  disk.replace(pathOf(target), withChecksum(JSON.stringify(record)));
