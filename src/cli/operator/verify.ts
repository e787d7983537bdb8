/** `rollcall operator verify`: compares the state of all servers. */
import { adviceFor, type ReplicaResult } from "../../model/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { prefixErrors, type Command } from "../base/command.ts";
import { Progress } from "../output/progress.ts";
import { formatTable } from "../output/table.ts";

export const operatorVerify: Command = {
  name: "operator verify",
  usage: `
Usage: rollcall operator verify [options]

  Compares every server's state at the same index and reports the first record
  that differs. Servers running Consul are compared using their snapshots. A
  server that disagrees with a majority of voters repairs itself. Requires
  acl:write.

  The exit code is 0 if all servers match, 2 if any server differs and 1 if a
  server couldn't be compared.

      $ rollcall operator verify`,
  flags: [...clientFlags, ...serverFlags.filter(({ name }) => name !== "stale")],
  async run(context) {
    using api = await createApiClient(context);
    using progress = new Progress(context, "Comparing the servers");
    const { Tables, Servers } = await prefixErrors(
      "Error verifying the servers",
      api.call("PUT /v1/operator/verify"),
    );
    const tables = (Tables ?? [])
      .filter(({ Records }) => Records > 0)
      .map(({ Name, Records, Hash }) => [Name, String(Records), Hash]);
    const isAlone = Servers?.filter(({ Status }) => Status !== "unknown").length === 1;
    const servers = (Servers ?? []).map((server) => [
      server.Name,
      server.Status === "unknown" ? "-" : String(server.Index),
      server.Status === "equal" && isAlone ? "not compared with any server" : describe(server),
    ]);
    progress.print(`${formatTable([["Table", "Records", "Hash"], ...tables])}\n\n`);
    progress.print(`${formatTable([["Server", "Index", "State"], ...servers])}\n`);
    for (const verdict of new Set(Servers?.map(({ Verdict }) => Verdict))) {
      const names = Servers?.filter(({ Verdict }) => Verdict === verdict).map(({ Name }) => Name);
      const advice = adviceFor(verdict);
      if (advice !== "") progress.print(`\n${names?.join(", ")}: ${advice}\n`);
    }
    const statuses = new Set(Servers?.map(({ Status }) => Status));
    if (statuses.has("different")) return 2;
    return statuses.has("unknown") ? 1 : 0;
  },
};

function describe(result: ReplicaResult): string {
  const { Status, ComparedWith, Table, Record, Difference } = result;
  if (Status === "equal") return "equal";
  if (Status === "unknown") return `not compared: ${result.Error}`;
  return `differs from ${ComparedWith}: ${Difference} record ${JSON.stringify(Record)} in ${Table}`;
}
