/** `rollcall backup verify`: tests that a backup can be restored. */
import { scanBackup } from "../../server/backup/index.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { prefixErrors, type Command } from "../base/command.ts";
import { Progress } from "../output/progress.ts";
import { keyFileFlag } from "./backup-keys.ts";
import { fromFlag, selectBackup } from "./backup-source.ts";

export const backupVerify: Command = {
  name: "backup verify",
  usage: `
Usage: rollcall backup verify [options] [NAME]

  Verifies a backup's checksums, loads every record as a restore would, and
  summarizes the contents. Nothing changes on the servers. Defaults to the
  backup that "rollcall backup restore" would use.

      $ rollcall backup verify`,
  flags: [fromFlag, keyFileFlag, ...clientFlags, ...serverFlags],
  async run(context) {
    using progress = new Progress(context, "Looking for the backup");
    const { name, read } = await selectBackup(context);
    const nodeNames = new Set<string>();
    let [serviceCount, keyCount] = [0, 0];
    const slices = progress.track("Verifying the backup", read());
    const scanning = scanBackup(slices, context.platform, ({ nodes, services, kv }) => {
      for (const [nodeName] of nodes.rows.entries()) nodeNames.add(nodeName);
      serviceCount += services.size;
      keyCount += kv.size;
    });
    const index = await prefixErrors(`${name} is damaged`, scanning);
    const content = `${nodeNames.size} nodes, ${serviceCount} services, ${keyCount} keys`;
    progress.print(`Verified ${name}: index ${index}, ${content}\n`);
    return 0;
  },
};
