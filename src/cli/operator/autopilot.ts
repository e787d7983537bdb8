/** `rollcall operator autopilot`: prints and changes the Autopilot configuration. */
import { formatDuration, goQuote, MILLISECOND } from "../../encoding/go/index.ts";
import { AutopilotConfig, jsonEncoder } from "../../model/index.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { retryEdit } from "../api/retry-edit.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { prefixErrors, type Command } from "../base/command.ts";
import { flag, type CommandFlags } from "../base/flags.ts";

const encode = jsonEncoder(AutopilotConfig);

async function readConfig(api: ApiClient): Promise<AutopilotConfig> {
  const request = api.call("GET /v1/operator/autopilot/configuration");
  return await prefixErrors("Error querying Autopilot configuration", request);
}

export const operatorAutopilotGetConfig: Command = {
  name: "operator autopilot get-config",
  usage: `
Usage: rollcall operator autopilot get-config [options]

  Prints the Autopilot configuration.`,
  flags: [...clientFlags, ...serverFlags],
  async run(context) {
    using api = await createApiClient(context);
    const config = await readConfig(api);
    const rows = [
      ["CleanupDeadServers", config.CleanupDeadServers],
      ["LastContactThreshold", formatDuration(config.LastContactThreshold)],
      ["MaxTrailingLogs", config.MaxTrailingLogs],
      ["MinQuorum", config.MinQuorum],
      ["ServerStabilizationTime", formatDuration(config.ServerStabilizationTime)],
      ["RedundancyZoneTag", goQuote(config.RedundancyZoneTag)],
      ["DisableUpgradeMigration", config.DisableUpgradeMigration],
      ["UpgradeVersionTag", goQuote(config.UpgradeVersionTag)],
    ];
    context.stdout(rows.map(([name, value]) => `${name} = ${value}\n`).join(""));
    return 0;
  },
};

export const operatorAutopilotSetConfig: Command = {
  name: "operator autopilot set-config",
  usage: `
Usage: rollcall operator autopilot set-config [options]

  Updates the Autopilot configuration. Settings you omit keep their values.

      $ rollcall operator autopilot set-config -cleanup-dead-servers=false`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag("bool", "cleanup-dead-servers", "Remove dead servers when a new server is added.", {
      wording: "strconv",
      value: "true|false",
    }),
    flag("bool", "disable-upgrade-migration", "Disable upgrade migrations (Consul Enterprise).", {
      wording: "strconv",
      value: "true|false",
    }),
    flag(
      "duration",
      "last-contact-threshold",
      "How long a server can be out of contact with the leader and still be considered healthy.",
      { wording: "strconv", value: "200ms" },
    ),
    flag(
      "uint",
      "max-trailing-logs",
      "How many log entries a server can lag behind the leader and still be considered healthy.",
      { wording: "strconv", value: "value" },
    ),
    flag("uint", "min-quorum", "Minimum number of servers to keep when removing dead servers.", {
      wording: "strconv",
      value: "value",
    }),
    flag(
      "text",
      "redundancy-zone-tag",
      "Node metadata key that holds a server's redundancy zone (Consul Enterprise).",
      { value: "value" },
    ),
    flag(
      "duration",
      "server-stabilization-time",
      "How long a new server must be healthy before it becomes a voter.",
      { wording: "strconv", value: "10s" },
    ),
    flag(
      "text",
      "upgrade-version-tag",
      "Node metadata key that holds a server's version for upgrade migrations (Consul " +
        "Enterprise).",
      { value: "value" },
    ),
  ],
  async run(context) {
    const { flags, stdout } = context;
    using api = await createApiClient(context);
    const failure = "Configuration could not be atomically updated, please try again";
    await retryEdit(context, failure, async (edit) => {
      const current = await readConfig(api);
      const body = `${encode(withFlags(current, flags))}\n`;
      const writing = edit.write(current.ModifyIndex, (query) =>
        api.call("PUT /v1/operator/autopilot/configuration", { query, body }),
      );
      await prefixErrors("Error setting Autopilot configuration", writing);
    });
    stdout("Configuration updated!\n");
    return 0;
  },
};

function withFlags(current: AutopilotConfig, flags: CommandFlags): AutopilotConfig {
  const setting = <T>(name: string, current: T, read: (name: string) => T): T =>
    flags.has(name) ? read(name) : current;
  const bool = (name: string): boolean => flags.bool(name);
  const text = (name: string): string => flags.text(name);
  const uint = (name: string): bigint => flags.uint(name);
  const duration = (name: string): number => flags.durationMs(name) * MILLISECOND;
  return {
    ...current,
    CleanupDeadServers: setting("cleanup-dead-servers", current.CleanupDeadServers, bool),
    LastContactThreshold: setting("last-contact-threshold", current.LastContactThreshold, duration),
    MaxTrailingLogs: setting("max-trailing-logs", current.MaxTrailingLogs, uint),
    MinQuorum: setting("min-quorum", current.MinQuorum, uint),
    ServerStabilizationTime: setting(
      "server-stabilization-time",
      current.ServerStabilizationTime,
      duration,
    ),
    RedundancyZoneTag: setting("redundancy-zone-tag", current.RedundancyZoneTag, text),
    DisableUpgradeMigration: setting(
      "disable-upgrade-migration",
      current.DisableUpgradeMigration,
      bool,
    ),
    UpgradeVersionTag: setting("upgrade-version-tag", current.UpgradeVersionTag, text),
  };
}
