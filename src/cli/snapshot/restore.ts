/** `rollcall snapshot restore`: replaces the state of the servers with that of a snapshot file. */
import { slicesOfFile } from "../../platform/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { prefixErrors, type Command } from "../base/command.ts";
import { Progress } from "../output/progress.ts";
import { createFileDecrypter, openSnapshotFile } from "./snapshot-file.ts";

export const snapshotRestore: Command = {
  name: "snapshot restore",
  usage: `
Usage: rollcall snapshot restore [options] FILE

  Restores a snapshot, replacing the servers' state. The snapshot can come from
  another cluster or from Consul, and the Raft configuration stays the same. If
  the leader fails before the command finishes, run it again. Agents re-register
  their services within two minutes. Only an earlier snapshot can undo a
  restore, so save one first.

      $ rollcall snapshot restore backup.snap`,
  flags: [...clientFlags, ...serverFlags],
  async run(context) {
    await using file = await openSnapshotFile(context);
    using api = await createApiClient(context);
    using progress = new Progress(context, "Connecting to the agent");
    const stored = progress.track("Restoring the snapshot", slicesOfFile(file), file.sizeBytes);
    const body = createFileDecrypter(context)(stored);
    const restoring = api.call("PUT /v1/snapshot", { body });
    await prefixErrors("Error restoring snapshot", restoring);
    progress.print("Restored snapshot\n");
    return 0;
  },
};
