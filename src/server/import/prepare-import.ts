/**
 * Starts the import of Consul's data (import/data-dir-import.ts). Only a server that needs it loads
 * its code.
 */
import { join } from "node:path";
import { onThreads } from "../../platform/index.ts";
import { findConsulData, type ImportOptions } from "./consul-data-dir.ts";

/**
 * Checks whether the data of Consul can be imported, if the directory has any. Changes nothing, so
 * call it before the directory is locked.
 *
 * @returns a function that imports the data, and needs the lock. It resolves with the last index
 *   that an import has ever taken from Consul, or 0
 * @throws {RollcallError} `config/invalid` if the directory is in use, damaged, or has unknown
 *   records; so does the returned function
 */
export async function prepareImport(options: ImportOptions): Promise<() => Promise<number>> {
  const { platform, config } = options;
  const found = await findConsulData(platform.disk, join(config.dataDir, "raft"));
  if (found !== "consul" && found?.isComplete !== false) return async () => found?.lastIndex ?? 0;
  options.onWaiting?.();
  const { DataDirImport } = await onThreads(platform.clock, import("./data-dir-import.ts"));
  const dataDirImport = new DataDirImport(options);
  const checked = found === "consul" ? await dataDirImport.check() : undefined;
  return () => dataDirImport.run(checked);
}
