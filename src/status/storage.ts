/** The verdicts on the backups and on the storage quota. */
import type { BackupStatus, StorageUsage } from "@rollcall/client";

/** Returns whether the leader has restored a snapshot since its newest backup. */
export const predatesRestore = ({ Index, RestoredIndex }: BackupStatus): boolean =>
  Index > 0 && Index < RestoredIndex;

/**
 * Returns the age of the newest backup in words, and whether the backups fail. The text does not
 * contain `LastError`.
 */
export function backupVerdict(status: BackupStatus) {
  const { Healthy, Newest, Age, LastError } = status;
  // Extracts the largest unit of a Go duration such as `1h2m3.4s`.
  const [, count = "0", unit = "s"] = /^(\d+)[.\d]*(h|m(?!s)|s)/.exec(Age) ?? [];
  const age = `${count} ${unit === "m" ? "min" : unit}`;
  const newest = Newest === "" ? "There is no backup yet." : `The newest backup is ${age} old.`;
  const isFailing = LastError !== "" || (!Healthy && Newest !== "");
  const delay = predatesRestore(status)
    ? "It does not include the restored data."
    : "The next one is overdue.";
  const error = status.IsBucketUnused
    ? "Nothing is uploaded to the bucket."
    : "The last attempt failed.";
  const failure = LastError === "" ? delay : error;
  return { isFailing, text: isFailing ? `${newest} ${failure}` : newest };
}

const UNITS = ["bytes", "kB", "MB", "GB", "TB"];

/** Returns a size with three digits: `1.25 MB`. */
export function sizeText(bytes: number): string {
  const power = Math.max(
    0,
    UNITS.findLastIndex((_, at) => bytes >= 1000 ** at),
  );
  return `${Number((bytes / 1000 ** power).toPrecision(3))} ${UNITS[power]}`;
}

/** The servers warn from this share of the quota on. */
const NEARLY_FULL = 0.8;

/**
 * Returns the used share of the quota. `QuotaBytes` must not be 0, as it is if the leader runs
 * Consul.
 */
export function quotaVerdict({ SizeBytes, QuotaBytes }: StorageUsage) {
  const share = SizeBytes / QuotaBytes;
  const text = `${sizeText(SizeBytes)} of ${sizeText(QuotaBytes)} used (${Math.floor(100 * share)}%).`;
  return { share, isNearlyFull: share >= NEARLY_FULL, text };
}
