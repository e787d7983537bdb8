/** `rollcall snapshot restore`: replaces the state of the servers with that of a snapshot file. */
import { slicesOfFile } from "../../platform/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../client-flags.ts";
import { prefixErrors, type Command } from "../command.ts";
import { Progress } from "../output/progress.ts";
import { openSnapshotFile } from "./snapshot-file.ts";

export const snapshotRestore: Command = {
  name: "snapshot restore",
  usage: `
Usage: rollcall snapshot restore [options] FILE

  Replaces the state of the servers with that of a snapshot. The snapshot can
  come from another cluster, or from Consul. The Raft configuration does not
  change. If the leader fails before the command ends, run it again. Agents
  register their services again within two minutes.

      $ rollcall snapshot restore backup.snap`,
  flags: [...clientFlags, ...serverFlags],
  async run(context) {
    await using file = await openSnapshotFile(context);
    using api = await createApiClient(context);
    using progress = new Progress(context, "Connecting to the agent");
    const body = progress.track("Restoring the snapshot", slicesOfFile(file), file.sizeBytes);
    const restoring = api.fetch("PUT", "/v1/snapshot", { body });
    await prefixErrors("Error restoring snapshot", restoring);
    progress.print("Restored snapshot\n");
    return 0;
  },
};
