/** Opens the storage of backups that a location names: a directory or a bucket. */
import type { BackupLocation } from "../../config/index.ts";
import type { Platform } from "../../platform/index.ts";
import { directoryStorage, type BackupStorage } from "./backup-storage.ts";

export type StoragePlatform = Pick<
  Platform,
  "clock" | "scheduler" | "random" | "network" | "host" | "disk"
>;

export async function openBackupStorage(
  platform: StoragePlatform,
  location: BackupLocation,
  signal: AbortSignal,
): Promise<BackupStorage> {
  if (location.kind === "directory") return directoryStorage(platform, location.path);
  const { s3Storage } = await import("./s3-storage.ts");
  return s3Storage({ platform, signal }, location);
}
