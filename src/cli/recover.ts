/** `rollcall recover`: disaster recovery after the permanent loss of a majority of the servers. */
import { DisposableScope } from "../platform/index.ts";
import {
  describeEntry,
  compareDataDirs,
  inspectDataDir,
  recoverAsSingleServer,
} from "../server/index.ts";
import type { DataDirComparison, DivergentEntries, DataDirInspection } from "../server/index.ts";
import {
  checkFlagOrder,
  prefixErrors,
  Failure,
  type Command,
  type CommandContext,
} from "./base/command.ts";
import { flag } from "./base/flags.ts";

export const recover: Command = {
  name: "recover",
  usage: `
Usage: rollcall recover [options] DATA-DIR...

  Recovers a cluster that has permanently lost quorum and can't elect a leader.
  Pass the surviving data directories, or copies of them. The command reports
  each directory's last log index and any damage, which one is safest to recover
  from, and what you might lose. By default, it doesn't modify any files.

      $ rollcall recover /backup/server1 /backup/server2

  With "-apply", the safest directory becomes a new single-server cluster. Stop
  every server in the old cluster first, and never restart the others with their
  old data. Afterward, add new servers with empty data directories.

      $ rollcall recover -apply /var/lib/rollcall /backup/server2`,
  flags: [
    flag("bool", "apply", "Turn the safest directory into a new cluster. Asks for confirmation."),
    flag("bool", "yes", "Skip the confirmation prompt."),
    flag("text", "address", "New RPC address for the server. Default: its old address.", {
      value: "host:port",
    }),
  ],
  async run(context) {
    const { args, flags, platform, stdout } = context;
    if (args.length === 0) throw new Failure("Missing DATA-DIR argument");
    checkFlagOrder(args);

    const inspections: DataDirInspection[] = [];
    let safest: DataDirInspection | undefined;
    {
      await using scope = new DisposableScope();
      for (const dataDir of args) {
        const opened = inspectDataDir(platform, dataDir);
        inspections.push(scope.use(await prefixErrors(`Error reading ${dataDir}`, opened)));
      }
      requireOneCluster(inspections);
      const comparison = await compareDataDirs(inspections);
      stdout(
        `${[...inspections.map(describe), describeComparison(inspections, comparison)].join("\n\n")}\n`,
      );
      ({ safest } = comparison);
    }
    if (safest === undefined) return 1;
    return flags.bool("apply") ? apply(context, safest) : 0;
  },
};

/**
 * The indexes and terms of two clusters cannot be compared, so the directory of another cluster
 * could pass for the safest one.
 *
 * @throws {Failure} if two usable directories list no common server
 */
function requireOneCluster(inspections: readonly DataDirInspection[]): void {
  const directories = inspections
    .filter(({ isUsable }) => isUsable)
    .map(({ dataDir, content }) => ({
      dataDir,
      ids: content?.configuration.servers.map(({ id }) => id) ?? [],
    }))
    .filter(({ ids }) => ids.length > 0);

  for (const { dataDir, ids } of directories) {
    const other = directories.find((one) => !one.ids.some((id) => ids.includes(id)));
    if (other === undefined) continue;
    throw new Failure(
      `${dataDir} and ${other.dataDir} have no server in common, so they belong to different clusters, or one is outdated. Run "rollcall recover" on each of them to see its servers, and leave out the wrong one.`,
    );
  }
}

async function apply(
  context: CommandContext,
  { dataDir, nodeId, content }: DataDirInspection,
): Promise<number> {
  const { flags, platform, stdout, readLine } = context;
  if (nodeId === undefined) {
    throw new Failure(
      `Error recovering ${dataDir}: the "node-id" file is missing or empty; copy it too`,
    );
  }
  const known = content?.configuration.servers.find(({ id }) => id === nodeId)?.address ?? "";
  const address = flags.text("address") || known;
  if (address === "") {
    throw new Failure(`Error recovering ${dataDir}: the address is unknown; set -address`);
  }
  if (!flags.bool("yes")) {
    stdout(
      `\nThis makes ${dataDir} a new cluster with one server: ${nodeId} at ${address}.\n` +
        "Stop all servers in the old cluster first. Never start the others again with their " +
        "old data.\n" +
        'Type "yes" to continue: ',
    );
    if ((await readLine()).trim() !== "yes") {
      stdout("\nNothing was changed.\n");
      return 1;
    }
  }
  const recovering = recoverAsSingleServer(platform, { dataDir, id: nodeId, address });
  const { id } = await prefixErrors(`Error recovering ${dataDir}`, recovering);
  stdout(
    `\nRecovered ${dataDir} with snapshot ${id}. Start the server as usual, with its configuration.\n` +
      `Then join new servers with empty data directories.\n`,
  );
  return 0;
}

function describe({ dataDir, nodeId, content, faults }: DataDirInspection): string {
  const rows: [string, string][] = [
    ["Server", nodeId ?? "unknown: the node-id file is missing or empty"],
  ];
  if (content !== undefined) {
    const { firstIndex, last, snapshot, configuration, configurationIndex } = content;
    const log = last.index >= firstIndex ? `entries ${firstIndex} to ${last.index}` : "no entries";
    rows.push(["Last index", `${last.index} of term ${last.term}`], ["Log", log]);
    const description =
      snapshot === undefined
        ? "none"
        : `${snapshot.id}, up to index ${snapshot.index} of term ${snapshot.term}, ${snapshot.sizeBytes} bytes`;
    rows.push(["Snapshot", description]);
    const servers = configuration.servers.map(({ id, address, suffrage }) => {
      return `${id} at ${address}${suffrage === "voter" ? "" : ", non-voter"}`;
    });
    rows.push(["Servers", `as of index ${configurationIndex}:`]);
    for (const server of servers) rows.push(["", server]);
  }
  rows.push(["Damage", faults[0] ?? "none"]);
  for (const fault of faults.slice(1)) rows.push(["", fault]);
  return [dataDir, ...rows.map(([name, value]) => `  ${name.padEnd(LABEL_WIDTH)}${value}`)].join(
    "\n",
  );
}

const LABEL_WIDTH = 12;

function describeComparison(
  inspections: readonly DataDirInspection[],
  { safest, divergent, missingVoters, hasMajority }: DataDirComparison,
): string {
  if (safest?.content === undefined) return "None of these directories is usable.";
  const { index, term } = safest.content.last;
  const parts = [
    `Safest: ${safest.dataDir}, with the most recent log: index ${index} of term ${term}.`,
  ];
  if (hasMajority) {
    parts.push(
      "These directories cover a majority of the servers. Start those servers together to " +
        "elect a\n" +
        "leader with no data loss. Recover only if that fails.",
    );
  }
  const unusable = inspections.filter(({ isUsable }) => !isUsable);
  const losses = [
    ...missingVoters.map(
      ({ id, address }) => `writes that only ${id} at ${address} had stored (missing)`,
    ),
    ...unusable.map(({ dataDir }) => `writes that only ${dataDir} had stored (unusable)`),
    ...safest.faults.map((fault) => `damage in ${safest.dataDir}: ${fault}`),
  ];
  if (losses.length > 0 && !hasMajority) {
    parts.push(
      `Possible losses, including acknowledged writes:\n${losses.map((loss) => `  - ${loss}`).join("\n")}`,
    );
  } else parts.push("No acknowledged writes will be lost.");
  parts.push(...divergent.map(describeDivergentEntries));
  return parts.join("\n\n");
}

function describeDivergentEntries({
  inspection,
  fromIndex,
  throughIndex,
  entries,
}: DivergentEntries): string {
  const lines = entries.map(
    (entry) => `  ${entry.index} of term ${entry.term}: ${describeEntry(entry)}`,
  );
  const more = throughIndex - fromIndex + 1 - entries.length;
  if (more > 0) lines.push(`  and ${more} more`);
  return (
    `Only ${inspection.dataDir} has entries ${fromIndex} to ${throughIndex}. ` +
    `A later leader continued without them, so they were never acknowledged:\n${lines.join("\n")}`
  );
}
