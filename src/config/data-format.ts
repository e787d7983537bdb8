/**
 * The format version of a data directory, in its file `data-format`. A directory without the file
 * is new, or Consul has written it.
 *
 * Raise `FORMAT` with each change of the files that an earlier release would misread, and write it
 * before the first such file. Every later release must still open format 2.
 *
 * | Format | Change                                                                                  |
 * | ------ | --------------------------------------------------------------------------------------- |
 * | 2      | The manifest of the log always counts, so no release that ignores it may change the log |
 */
import { join } from "node:path";
import { messageOf, RollcallError } from "../errors/index.ts";
import { VERSION } from "../model/index.ts";
import { verifiedText, withChecksum, type Disk, type Logger } from "../platform/index.ts";

const FORMAT = 2;
/** The only release that converts a directory of format 1. */
const CONVERTING_VERSION = "1.2.0";

/** The content of the file `data-format`. All later releases must keep these fields. */
interface StoredFormat {
  readonly format: number;
  /** The release that has given the directory this format. */
  readonly written_by: string;
  /**
   * The last release that started on the directory and recorded itself. Older files lack the field.
   * It can also be missing or outdated after a start on a full disk.
   */
  readonly last_used_by?: string;
}

/**
 * Returns the path of the file. Its name has no extension, because a data directory can also be a
 * `-config-dir`, whose `.json` files are loaded.
 */
const pathOf = (dataDir: string): string => join(dataDir, "data-format");

/**
 * Checks that this program can use a data directory. Changes nothing on the disk.
 *
 * @returns the file's content, or undefined if there is no file
 * @throws {RollcallError} `config/invalid` if the files are too new or too old for this program, or
 *   their format is unknown; `disk/failed`
 */
export async function requireSupportedDataFormat(
  disk: Disk,
  dataDir: string,
): Promise<StoredFormat | undefined> {
  const bytes = await disk.read(pathOf(dataDir));
  if (bytes === undefined) return undefined;
  const stored = parseFormat(bytes);
  if (stored === undefined) {
    throw new RollcallError(
      "config/invalid",
      `${pathOf(dataDir)} is damaged. Nothing was changed. If no Rollcall after ${VERSION} has used this directory, delete the file`,
    );
  }
  // An upgrade leaves `written_by` as it is. A check of that field would refuse the directories
  // that were upgraded correctly, so only the format counts.
  if (stored.format === FORMAT) return stored;
  if (stored.format < FORMAT) {
    throw new RollcallError(
      "config/invalid",
      `the data directory ${dataDir} is from Rollcall ${stored.written_by}, which is too old for this version. Nothing was changed. ` +
        `Upgrade all agents to Rollcall ${CONVERTING_VERSION} first: see docs/deploy/upgrading.md#upgrade-from-an-older-version`,
    );
  }
  throw new RollcallError(
    "config/invalid",
    `the data directory ${dataDir} has format ${stored.format}, and Rollcall ${VERSION} reads formats up to ${FORMAT}. Nothing was changed. ` +
      `Use Rollcall ${stored.written_by} or later, or follow "Go back" in docs/deploy/upgrading.md of that version`,
  );
}

/**
 * Records the current format and release, unless the file has both. The caller holds the lock.
 *
 * @throws like `requireSupportedDataFormat`
 */
export async function recordDataFormat(disk: Disk, logger: Logger, dataDir: string): Promise<void> {
  const stored = await requireSupportedDataFormat(disk, dataDir);
  if (stored?.last_used_by === VERSION) return;

  const next: StoredFormat = {
    format: FORMAT,
    written_by: VERSION,
    ...stored,
    last_used_by: VERSION,
  };
  try {
    await disk.replace(pathOf(dataDir), withChecksum(JSON.stringify(next)));
  } catch (error) {
    if (stored === undefined) throw error;
    // The format is already recorded, and an upgraded agent must start even on a full disk.
    logger.warn("Could not record this version in the data directory; retrying at the next start", {
      error: messageOf(error),
    });
  }
}

function parseFormat(bytes: Uint8Array): StoredFormat | undefined {
  try {
    const stored = JSON.parse(verifiedText(bytes)) as StoredFormat;
    const isValid = Number.isInteger(stored.format) && typeof stored.written_by === "string";
    return isValid && stored.format >= 1 ? stored : undefined;
  } catch {
    return undefined;
  }
}
