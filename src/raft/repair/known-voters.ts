/**
 * `voters.json`: the IDs of the voters, outside of the log and the snapshots. If these are damaged,
 * it tells that this server has run, and whether another server can have a copy. Nothing waits for
 * its write.
 */
import { readReplaceable } from "../../platform/index.ts";
import type { ServerId } from "../core/configuration.ts";
import type { Location } from "./damage-mark.ts";
import { decodeCheckedJson, encodeCheckedJson } from "../wal/index.ts";

/**
 * Reads the IDs of the voters that this server knew last.
 *
 * @returns undefined if the file is missing or damaged
 */
export async function readKnownVoters({
  disk,
  directory,
}: Location): Promise<readonly ServerId[] | undefined> {
  const stored = decodeCheckedJson(await readReplaceable(disk, `${directory}/voters.json`));
  return (stored as { readonly voters: readonly ServerId[] } | undefined)?.voters;
}

/**
 * Writes the IDs of the voters, unless the file has them already.
 *
 * @param options.isRetry whether the previous write has failed. The file is then written in any
 *   case, because a write whose directory was not synced is readable, but not durable.
 */
export async function saveKnownVoters(
  location: Location,
  voters: readonly ServerId[],
  { isRetry = false } = {},
): Promise<void> {
  if (!isRetry && (await readKnownVoters(location))?.join() === voters.join()) return;
  await location.disk.replace(`${location.directory}/voters.json`, encodeCheckedJson({ voters }));
}
