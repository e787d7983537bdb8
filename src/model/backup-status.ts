/** The state of scheduled backups, reported by the leader (docs/operate/backups.md). */
import { bool, duration, int, struct, text, type Static } from "./schema.ts";

export const BackupStatus = struct("BackupStatus", {
  Location: text({
    description: "Directory or URL of the backups; empty if the servers make none",
  }),
  Healthy: bool({
    description: "Whether the last attempt succeeded, and the newest backup is not overdue",
  }),
  Newest: text({ description: "Name of the newest verified backup; empty without one" }),
  Index: int({ description: "Raft index of the newest backup" }),
  Age: duration({ output: "string", description: "Age of the newest backup" }),
  LastError: text({ description: "Reason why the last attempt failed; empty if it succeeded" }),
});
export type BackupStatus = Static<typeof BackupStatus>;

/** The status of servers that make no backups. */
export const NO_BACKUPS: BackupStatus = {
  Location: "",
  Healthy: false,
  Newest: "",
  Index: 0,
  Age: 0,
  LastError: "",
};
