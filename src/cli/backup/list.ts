/** `rollcall backup list`: prints the stored backups. */
import { secondsTimestamp } from "../../platform/index.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { checkArgumentCount, type Command } from "../base/command.ts";
import { alignTabs } from "../output/table.ts";
import { findBackups, fromFlag } from "./backup-source.ts";

export const backupList: Command = {
  name: "backup list",
  usage: `
Usage: rollcall backup list [options]

  Lists backups, newest first.

      $ rollcall backup list
      $ rollcall backup list -from=s3://backups/rollcall`,
  flags: [fromFlag, ...clientFlags, ...serverFlags],
  async run(context) {
    checkArgumentCount(context.args, 0);
    const { backups } = await findBackups(context);
    const rows = backups
      .toSorted((a, b) => b.wallMs - a.wallMs || b.index - a.index)
      .map(({ text, wallMs, index }) => `${text}\t${secondsTimestamp(wallMs)}\t${index}`);
    context.stdout(`${alignTabs(["Name\tTime\tIndex", ...rows].join("\n"))}\n`);
    return 0;
  },
};
