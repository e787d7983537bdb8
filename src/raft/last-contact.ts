/**
 * The commit index and time of a server's last contact with a leader, for stale reads after a
 * restart without a quorum. The log alone does not tell which of its entries are committed.
 *
 * A server writes `last-contact.json` when it has lost its leader and when it stops, so that
 * replication never waits for this file. If the log has changed since, the file is ignored.
 */
import { readReplaceable, type Disk } from "../platform/index.ts";
import type { Index, Position } from "./core/entry.ts";

export interface LastContact {
  readonly commitIndex: Index;
  /** The last entry of the log, committed or not. */
  readonly last: Position;
  /** Time of the contact, in milliseconds since 1970 UTC. */
  readonly wallMs: number;
}

interface Location {
  readonly disk: Disk;
  readonly directory: string;
}

const pathOf = (directory: string): string => `${directory}/last-contact.json`;

/**
 * Stores the record of the last contact with a leader. The file contains it twice, so that a
 * flipped bit is detected, and cannot commit an entry.
 */
export async function saveLastContact(
  { disk, directory }: Location,
  contact: LastContact,
): Promise<void> {
  const line = `${JSON.stringify(contact)}\n`;
  await disk.replace(pathOf(directory), Buffer.from(line + line));
}

/**
 * Reads the record of the last contact with a leader.
 *
 * @returns undefined if there is no valid file for a log that ends with `last`
 */
export async function readLastContact(
  { disk, directory }: Location,
  last: Position,
): Promise<LastContact | undefined> {
  const bytes = await readReplaceable(disk, pathOf(directory));
  const [line = "", copy] = Buffer.from(bytes ?? [])
    .toString()
    .split("\n");
  if (line === "" || line !== copy) return undefined;
  const contact = JSON.parse(line) as LastContact;
  const isSameLog = contact.last.index === last.index && contact.last.term === last.term;
  return isSameLog ? contact : undefined;
}
