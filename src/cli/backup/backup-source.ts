/** The common steps of the backup commands: find the storage, select a backup and read it. */
import { parseBackupLocation } from "../../config/index.ts";
import type { BackupStatus } from "../../model/index.ts";
import {
  mostCompleteBackup,
  openBackupStorage,
  parseBackupName,
  type BackupName,
  type BackupStorage,
} from "../../server/backup/index.ts";
import { createApiClient } from "../api/api-client.ts";
import {
  checkArgumentCount,
  Failure,
  prefixErrors,
  prefixStreamErrors,
  type CommandContext,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { createDecrypter, type KeyPlaces } from "./backup-keys.ts";

export const fromFlag = flag(
  "text",
  "from",
  "Directory or s3:// URL where the backups are stored. Default: the servers' `backup` setting.",
);

export interface BackupSource {
  readonly location: string;
  readonly storage: BackupStorage;
  readonly backups: readonly BackupName[];
  /** Whether the backup with the highest index differs from what the servers have reported. */
  readonly isDoubtful: boolean;
}

/**
 * Finds the storage of the backups: the one in `-from`, or else the one that the servers use.
 * Their directory is read on this machine, which need not share it, so this function warns if it
 * lacks the newest backup of a server.
 *
 * @throws {Failure} if the servers make no backups and there is no flag, or if the storage does not
 *   respond
 */
export async function findBackups(
  context: CommandContext,
  from = context.flags.text("from"),
): Promise<BackupSource> {
  const status = from === "" ? await fetchStatus(context) : undefined;
  const location = status?.Location ?? from;
  const { signal } = new AbortController();
  const prefix = `Error reading the backups in ${location}`;
  const opening = openBackupStorage(context.platform, parseBackupLocation(location), signal);
  const storage = await prefixErrors(prefix, opening);
  const backups = await prefixErrors(prefix, storage.list());

  const best = status && mostCompleteBackup(ofLeader(backups, status));
  let warning = status && describeDoubt(status, best?.index ?? 0);
  // The backup of a follower can be from before a restore that has not reached it yet.
  const mayBeCurrent = status?.Healthy && best !== undefined && best.index >= status.RestoredIndex;
  if (warning !== undefined && mayBeCurrent && (await isNewestOfServer(context, best))) {
    warning = undefined;
  }
  if (warning !== undefined) {
    context.stderr(`Warning: ${warning}. See docs/runbooks/restore.md#find-a-backup\n`);
  }
  return { location, storage, backups, isDoubtful: warning !== undefined };
}

/** Returns the backups of the leader's datacenter, or all if it has made none. */
function ofLeader(backups: readonly BackupName[], { Newest }: BackupStatus): readonly BackupName[] {
  const own = parseBackupName(Newest)?.datacenter;
  return backups.filter(({ datacenter }) => own === undefined || datacenter === own);
}

/** Returns a warning if the backup with this index may not be the latest of the current data. */
function describeDoubt(status: BackupStatus, index: number): string | undefined {
  const { Location, Newest, Index, RestoredIndex } = status;
  if (Index > index) {
    return `the leader's newest backup is ${Newest}, which is not in ${Location} on this machine`;
  }
  if (Index < RestoredIndex) {
    return "the leader restored a snapshot and hasn't backed up that data yet";
  }
  return Index > 0 && Index < index
    ? `the leader's newest backup is ${Newest}, but ${Location} has one with a higher index, from a lost or different cluster`
    : undefined;
}

/**
 * Returns whether a server reports a backup as its current one. Each server saves its own backups
 * in a directory, so their indexes differ from that of the leader's.
 */
async function isNewestOfServer(context: CommandContext, { text }: BackupName): Promise<boolean> {
  using api = await createApiClient(context);
  // Without the reports, the doubt remains.
  const reports = await api.call("GET /v1/operator/reports").catch(() => undefined);
  return reports?.Servers?.some(({ Backup }) => Backup.Healthy && Backup.Newest === text) === true;
}

async function fetchStatus(context: CommandContext): Promise<BackupStatus> {
  using api = await createApiClient(context);
  const request = api.call("GET /v1/operator/backup");
  const status = await prefixErrors("Error querying the servers' backup status", request);
  if (status.Location !== "") return status;
  throw new Failure(
    "Backups aren't configured on the servers. Pass -from=DIRECTORY or -from=s3://BUCKET",
  );
}

export interface SelectedBackup
  extends Pick<BackupSource, "isDoubtful">, Pick<BackupName, "datacenter" | "wallMs"> {
  readonly name: string;
  /**
   * Yields the snapshot archive, decrypted if necessary, each time from its start. Damage can show
   * as late as the end, so pass it to `scanBackup` before you use any of it.
   *
   * @throws {Failure} if the storage fails, or if no key opens the backup
   */
  readonly read: () => AsyncIterable<Uint8Array>;
}

export interface BackupChoice extends KeyPlaces {
  /** A directory or the URL of a bucket; "" for the place that the servers use. */
  readonly from: string;
  /** The name of a backup. Default: the one with the most recent state. */
  readonly name?: string | undefined;
  /** The datacenter whose backups count if there is no `name`; "" if there is only one. */
  readonly datacenter: string;
}

/** Returns the choice in the flags and the only argument of a `backup` command. */
function readChoice({ args, flags }: CommandContext): BackupChoice {
  checkArgumentCount(args, 1);
  const [from, datacenter] = [flags.text("from"), flags.text("datacenter")];
  return { from, datacenter, name: args[0], keyFile: flags.text("key-file") };
}

/** Returns the chosen backup, which can have either format. */
export async function selectBackup(
  context: CommandContext,
  choice = readChoice(context),
): Promise<SelectedBackup> {
  const wanted = choice.name;
  const { location, storage, backups, isDoubtful } = await findBackups(context, choice.from);
  const backup =
    wanted === undefined
      ? mostCompleteBackup(ofOneDatacenter(backups, choice.datacenter))
      : backups.find(({ text }) => text === wanted);
  if (backup === undefined) {
    throw new Failure(
      `There is no backup ${wanted === undefined ? "" : `${wanted} `}in ${location}`,
    );
  }

  const { text: name, datacenter, wallMs } = backup;
  const advice =
    "Pass -key-file with backup-key.txt from the operator or authority folder of your secure directory.";
  const decrypt = createDecrypter(context, { ...choice, name, advice });
  const read = () => decrypt(prefixStreamErrors(`Error reading ${name}`, storage.read(backup)));
  return { name, datacenter, wallMs, read, isDoubtful };
}

/**
 * Returns the backups among which the index may decide. Datacenters can share a bucket, and the
 * highest index of all could then be that of another datacenter's data.
 *
 * @param wanted the datacenter that the user has named, or ""
 * @throws {Failure} if only other datacenters have backups, or if several do and none is named
 */
function ofOneDatacenter(backups: readonly BackupName[], wanted: string): readonly BackupName[] {
  const datacenters = [...new Set(backups.map(({ datacenter }) => datacenter))].toSorted();
  const own = backups.filter(({ datacenter }) => datacenter === wanted.toLowerCase());
  if (own.length > 0 || backups.length === 0) return own;
  if (datacenters.length === 1) {
    if (wanted === "") return backups;
    throw new Failure(
      `There are only backups of ${datacenters.join("")}. To use one for ${wanted}, pass its name.`,
    );
  }
  throw new Failure(
    `There are backups of several datacenters (${datacenters.join(", ")}). Pass one of them with -datacenter, or pass the name of a backup.`,
  );
}
