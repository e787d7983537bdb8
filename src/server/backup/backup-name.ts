/**
 * Names of backups, and what follows from them: which backup is the newest, when the next one is
 * due, and which ones are deleted. Nothing else stores the schedule, so a restarted server and a
 * new leader continue it.
 *
 *     dc1-20261222T101405Z-12345-3f2a9c1b.snap.age
 *     datacenter, time, Raft index, start of the ID of the server that made it, `.age` if encrypted
 */
import { parseTime, wallMsOf } from "../../encoding/go/index.ts";
import { secondsTimestamp } from "../../platform/index.ts";

export interface BackupName {
  readonly text: string;
  readonly datacenter: string;
  /** When the backup was made, in milliseconds since 1970. It is rounded down to whole seconds. */
  readonly wallMs: number;
  readonly index: number;
  /** A short tag of the server that made the backup. See `serverTag`. */
  readonly server: string;
  readonly isEncrypted: boolean;
}

const NAME =
  /^([\w-]+)-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z-(\d{1,15})-([0-9a-f]{8})\.snap(\.age)?$/;

/** Returns the part of a server's ID that is in the names of its backups. */
export const serverTag = (id: string): string => id.slice(0, 8).toLowerCase();

export function backupName({
  datacenter,
  wallMs,
  index,
  server,
  isEncrypted,
}: Omit<BackupName, "text">): BackupName {
  const seconds = Math.floor(wallMs / 1000) * 1000;
  const time = secondsTimestamp(seconds).replace(/[-:]/g, "");
  const text = `${datacenter}-${time}-${index}-${server}.snap${isEncrypted ? ".age" : ""}`;
  return { text, datacenter, wallMs: seconds, index, server, isEncrypted };
}

/** Parses the file name of a backup. Returns undefined for the name of another file. */
export function parseBackupName(text: string): BackupName | undefined {
  const match = NAME.exec(text);
  if (match === null) return undefined;
  const [, datacenter = "", year, month, day, hour, minute, second, index, server = "", age] =
    match;
  const time = parseTime(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
  if (time === undefined) return undefined;
  const isEncrypted = age !== undefined;
  return { text, datacenter, wallMs: wallMsOf(time), index: Number(index), server, isEncrypted };
}

/** Returns the backup that was made last. */
export function newestBackup(backups: readonly BackupName[]): BackupName | undefined {
  return backups.toSorted((a, b) => b.wallMs - a.wallMs || b.index - a.index)[0];
}

/**
 * Returns the backup with the most recent state, which a restore uses. After the loss of a cluster,
 * the new servers may have made backups of their empty state already: those are newer, but have a
 * lower index.
 */
export function mostCompleteBackup(backups: readonly BackupName[]): BackupName | undefined {
  return backups.toSorted((a, b) => b.index - a.index || b.wallMs - a.wallMs)[0];
}

/**
 * Returns the time until the next backup is due.
 *
 * @returns between 0 and `intervalMs`, also if the clock was set back since the newest backup
 */
export function untilNextMs(
  newest: BackupName | undefined,
  { wallMs, intervalMs }: { readonly wallMs: number; readonly intervalMs: number },
): number {
  if (newest === undefined) return 0;
  return Math.min(intervalMs, Math.max(0, newest.wallMs + intervalMs - wallMs));
}

interface Retention {
  readonly server: string;
  /**
   * Whether the unencrypted backups of other servers expire too. They contain the tokens, and a
   * former leader would leave its own in a bucket forever.
   */
  readonly isEncrypting: boolean;
  readonly retain: number;
  readonly intervalMs: number;
  /** The current time. */
  readonly wallMs: number;
}

/**
 * Returns the backups of a server that exceed `retain`, except if it is 0.
 *
 * Each restore causes an extra backup. A few attempts to find the right snapshot would then delete
 * the backups that the operator still needs. So each backup stays for at least `retain` intervals.
 */
export function expiredBackups(
  backups: readonly BackupName[],
  { server, isEncrypting, retain, intervalMs, wallMs }: Retention,
): readonly BackupName[] {
  if (retain === 0) return [];
  return backups
    .filter((backup) => backup.server === server || (isEncrypting && !backup.isEncrypted))
    .toSorted((a, b) => b.wallMs - a.wallMs || b.index - a.index)
    .slice(retain)
    .filter((backup) => Math.abs(wallMs - backup.wallMs) >= retain * intervalMs);
}
