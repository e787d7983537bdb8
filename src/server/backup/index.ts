/** Scheduled backups of the state, and their storage. */
export { BackupCipher } from "./backup-cipher.ts";
export {
  backupName,
  mostCompleteBackup,
  parseBackupName,
  serverTag,
  type BackupName,
} from "./backup-name.ts";
export { ServerBackups } from "./server-backups.ts";
export type { BackupStorage } from "./backup-storage.ts";
export { decryptBackup } from "./decrypt-backup.ts";
export { openBackupStorage } from "./open-storage.ts";
export { scanBackup } from "./scan-backup.ts";
