/** Recognizes the data directory of a Consul server, whose Raft log has another format. */
import { join } from "node:path";
import { RollcallError } from "../errors/index.ts";
import type { Disk } from "../platform/index.ts";

/** Files of Consul's log stores below `raft/`: BoltDB, and its write-ahead log. */
const LOG_FILES = [
  ["", "raft.db"],
  ["wal", "wal-meta.db"],
] as const;

/** Returns the path of Consul's Raft log in a data directory; undefined if there is none. Changes nothing. */
export async function findConsulLog(disk: Disk, dataDir: string): Promise<string | undefined> {
  for (const [folder, file] of LOG_FILES) {
    const directory = join(dataDir, "raft", folder);
    const entries = await disk.list(directory);
    if (entries?.some(({ name }) => name === file) === true) return join(directory, file);
  }
  return undefined;
}

/**
 * Without Consul's log, a server would start empty, or lose the writes after the last snapshot, and could vote twice in a term.
 * @throws {RollcallError} `config/invalid`
 */
export async function refuseConsulLog(disk: Disk, dataDir: string): Promise<void> {
  const path = await findConsulLog(disk, dataDir);
  if (path === undefined) return;
  throw new RollcallError(
    "config/invalid",
    `${path} is the Raft log of a Consul server, which Rollcall cannot read. Nothing was changed. ` +
      'If other servers have a quorum, make sure that "consul operator raft list-peers" does not list this one: ' +
      `"consul force-leave NODE" removes it. Then move ${join(dataDir, "raft")} away and start again: they send it all data. ` +
      'Otherwise start Consul again, run "consul snapshot save FILE", move that directory away on all servers, ' +
      'start Rollcall, and run "rollcall snapshot restore FILE".',
  );
}
