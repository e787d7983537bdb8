/** Reserves the data directory for a starting agent, and brings its files to the current format. */
import { recordDataFormat } from "../../config/index.ts";
import { DISK_DEADLINE_MS, waitAtMost, type DisposableScope } from "../../platform/index.ts";
import type { StartAgentOptions } from "./agent-options.ts";
import type { PreparedStart } from "./prepare-start.ts";

/** The locked data directory of an agent. */
export interface DataDir {
  /** The last index of a log that was imported from Consul; undefined on a client agent. */
  readonly importedIndex: number | undefined;
  /**
   * Keeps the lock until `closing` has settled. If the disk hangs, the agent stops without waiting
   * for Raft, and no other agent may use the directory before Raft has closed its files.
   */
  readonly keepLockedUntil: (closing: PromiseLike<void>) => void;
}

/** A development agent stores nothing. */
const NO_DATA_DIR: DataDir = { importedIndex: undefined, keepLockedUntil: () => {} };

/**
 * Locks the data directory until the scope is disposed, and imports the data of Consul.
 *
 * @throws {RollcallError} `disk/failed` if another agent uses the directory
 */
export async function openDataDir(
  { platform: { clock, disk }, logger, loaded: { config }, onFailure }: StartAgentOptions,
  { importConsulData }: PreparedStart,
  scope: DisposableScope,
): Promise<DataDir> {
  if (config.devMode) return NO_DATA_DIR;

  await disk.makeDirectory(config.dataDir);
  const lock = await disk.lock(config.dataDir, onFailure);
  const release = (): PromiseLike<void> => lock[Symbol.asyncDispose]();
  let filesClosed: PromiseLike<void> | undefined;
  scope.defer(() =>
    waitAtMost(clock, DISK_DEADLINE_MS, filesClosed?.then(release, release) ?? release()),
  );

  const importedIndex = await importConsulData?.();
  await recordDataFormat(disk, logger, config.dataDir);
  return { importedIndex, keepLockedUntil: (closing) => void (filesClosed = closing) };
}
