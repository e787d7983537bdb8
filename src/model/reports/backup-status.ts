/** The state of scheduled backups, as one server reports it (docs/operate/backups.md). */
import { bool, duration, int, struct, text, type Static } from "../schema/schema.ts";

export const BackupStatus = struct("BackupStatus", {
  Location: text({
    description:
      "The directory or URL that the server writes backups to. Empty if backups aren't configured.",
  }),
  Healthy: bool({
    description:
      "True if the last attempt succeeded and the newest backup is neither overdue nor older than the last restore.",
  }),
  IsSeparate: bool({
    description:
      "True if `Location` is a bucket, or a directory in another file system than the server's data directory.",
  }),
  IsBucketUnused: bool({
    description:
      "True if the server has a bucket but no encryption key, and therefore keeps its backups in its data directory.",
  }),
  Newest: text({
    description: "The name of the newest verified backup. Empty if there is none.",
  }),
  Index: int({ description: "The Raft index up to which the newest backup contains all writes." }),
  RestoredIndex: int({
    description:
      "The Raft index of the last snapshot that replaced the server's data, during a restore or at startup, or 0 if there wasn't one. If `Index` is lower, the server takes a backup immediately.",
  }),
  Age: duration({ output: "string", description: "The time since the newest backup was made." }),
  LastError: text({
    description: "The error from the last attempt. Empty if it succeeded.",
  }),
});
export type BackupStatus = Static<typeof BackupStatus>;

/** The status of servers that make no backups. */
export const NO_BACKUPS: BackupStatus = {
  Location: "",
  Healthy: false,
  IsSeparate: false,
  IsBucketUnused: false,
  Newest: "",
  Index: 0,
  RestoredIndex: 0,
  Age: 0,
  LastError: "",
};
