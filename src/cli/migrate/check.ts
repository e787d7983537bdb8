/** `rollcall migrate check`: tells whether and how a datacenter can move from Consul. */
import { findCertificateFaults, requireStartable } from "../../agent/index.ts";
import { loadConfig, type RuntimeConfig } from "../../config/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { archiveMaxBytes, readUserBytes } from "../../limits/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags } from "../base/client-flags.ts";
import { Failure, prefixErrors, type Command, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import type { Facts } from "./facts.ts";
import { isAcceptable } from "./findings.ts";
import { downloadSnapshot, readCluster } from "./read-cluster.ts";
import { createReport, formatReport } from "./report.ts";
import { takeInventory } from "./snapshot-inventory.ts";

export const migrateCheck: Command = {
  name: "migrate check",
  usage: `
Usage: rollcall migrate check [options] [FILE_OR_DIRECTORY...]

  Checks whether you can migrate from Consul by inspecting a running datacenter
  or a snapshot, without changing anything. It reports blockers, behavior that
  will differ and the steps to follow. During the migration, it shows whether
  it's safe to stop the next server.

  Pass one agent's configuration files as arguments. If ACLs are enabled, your
  token needs acl = "write", operator = "read" and node_prefix "" { policy =
  "read" }.

  The exit code is 0 if there are no blockers, 2 if there are blockers or the
  servers aren't ready, and 1 on error.

      $ rollcall migrate check /etc/consul.d
      $ rollcall migrate check -snapshot=backup.snap`,
  flags: [
    ...clientFlags,
    flag(
      "list",
      "accept",
      "Accept the additional access reported by the finding with this ID, so it no longer blocks the migration. May be repeated.",
      { value: "ID" },
    ),
    flag("text", "format", "Output format: pretty or json. Default: pretty."),
    flag("text", "snapshot", "Snapshot file to read instead of a running datacenter."),
  ],
  async run(context) {
    const { flags, stdout } = context;
    const format = flags.text("format") || "pretty";
    if (format !== "pretty" && format !== "json") throw new Failure(`Unknown format: ${format}`);
    const accepted = flags.list("accept");
    const unknown = accepted.find((id) => !isAcceptable(id));
    if (unknown !== undefined) {
      throw new Failure(`-accept only applies to findings about additional access: ${unknown}`);
    }
    const state = await (flags.has("snapshot")
      ? prefixErrors("Error reading the snapshot", readFile(context))
      : prefixErrors("Error reading the cluster", readDatacenter(context)));
    const report = createReport(
      { ...state, host: context.platform.host, config: await checkConfig(context) },
      accepted,
    );
    stdout(format === "json" ? `${JSON.stringify(report, undefined, 4)}\n` : formatReport(report));
    return report.Ready ? 0 : 2;
  },
};

async function readFile({
  flags,
  platform,
}: CommandContext): Promise<Pick<Facts, "snapshot" | "cluster">> {
  const maxBytes = archiveMaxBytes(platform.host);
  const archive = await readUserBytes(platform.disk, flags.text("snapshot"), maxBytes);
  return { snapshot: await takeInventory(archive), cluster: undefined };
}

async function readDatacenter(
  context: CommandContext,
): Promise<Pick<Facts, "snapshot" | "cluster">> {
  using api = await createApiClient(context);
  const snapshot = await takeInventory(await downloadSnapshot(api));
  const alive = [...snapshot.agents].filter(([, isAlive]) => isAlive).map(([name]) => name);
  // The cluster is read last, so that the state of the servers is as recent as possible.
  return { snapshot, cluster: await readCluster(api, alive) };
}

/**
 * Placeholders for settings that agents often get as flags. The configuration files override them.
 */
export const USUAL_FLAGS = { data_dir: "/nonexistent", bind_addr: "127.0.0.1" };

async function checkConfig({ args, platform }: CommandContext): Promise<Facts["config"]> {
  if (args.length === 0) return undefined;
  const { memoryLimitBytes } = platform.host;
  let settings: RuntimeConfig | undefined;
  try {
    const argv = args.map((path) => `-config-dir=${path}`);
    const { config, warnings } = await loadConfig({ platform, argv, received: USUAL_FLAGS });
    settings = config;
    const all = [...warnings, ...(await requireStartable(platform, config))];
    // Omit the warnings about bootstrapping, because Consul prints them too.
    const own = all.filter((text) => !/^bootstrap/i.test(text));
    const certificateFaults = await findCertificateFaults(platform, config);
    return { errors: [], warnings: own, certificateFaults, settings, memoryLimitBytes };
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    const listed = [...error.message.matchAll(/^\t?\* (.+)$/gm)].map(([, text = ""]) => text);
    const errors = listed.length > 0 ? listed : [error.message];
    return { errors, warnings: [], certificateFaults: [], settings, memoryLimitBytes };
  }
}
