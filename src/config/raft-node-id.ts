/**
 * The file `raft/node-id`: the ID of the server to which the Raft data belongs. It has a checksum,
 * which the format of `<data_dir>/node-id` does not allow. With another ID, a server would not be
 * in its own Raft configuration.
 */
import { join } from "node:path";
import { validateUuid } from "../model/index.ts";
import { readReplaceable, verifiedText, withChecksum, type Disk } from "../platform/index.ts";

const pathOf = (dataDir: string): string => join(dataDir, "raft", "node-id");

/**
 * Reads the node ID that is stored with the Raft data.
 *
 * @returns undefined if the file is missing or damaged
 * @throws {RollcallError} `disk/failed`
 */
export async function readRaftNodeId(disk: Disk, dataDir: string): Promise<string | undefined> {
  const bytes = await readReplaceable(disk, pathOf(dataDir));
  try {
    const id: unknown = bytes && JSON.parse(verifiedText(bytes));
    return typeof id === "string" && validateUuid(id) === undefined ? id : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Stores the node ID with the Raft data.
 *
 * @throws {RollcallError} `disk/failed`
 */
export async function writeRaftNodeId(disk: Disk, dataDir: string, id: string): Promise<void> {
  await disk.makeDirectory(join(dataDir, "raft"));
  await disk.replace(pathOf(dataDir), withChecksum(JSON.stringify(id)));
}
