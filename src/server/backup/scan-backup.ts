/** Verifies a backup while it is read, with little memory. */
import type { Platform } from "../../platform/index.ts";
import { decodeArchive } from "../snapshot/index.ts";
import { scanSnapshot, type Tables } from "../state/index.ts";

/**
 * Verifies the checksums of a backup, and loads each of its records as a restore does. Returns the
 * Raft index of its state.
 *
 * @param visit see `scanSnapshot`. The checksums are verified only after its last call
 * @throws {RollcallError} `request/refused` if the backup is damaged
 */
export async function scanBackup(
  archive: AsyncIterable<Uint8Array>,
  { clock, scheduler }: Pick<Platform, "clock" | "scheduler">,
  visit: (part: Tables) => void = () => {},
): Promise<number> {
  const scan = (state: AsyncIterable<Uint8Array>) => scanSnapshot(state, visit, { scheduler });
  const { meta } = await decodeArchive(archive, scan, undefined, clock);
  return meta.Index;
}
