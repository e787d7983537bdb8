/**
 * `rollcall maint`: lists, enables and disables the maintenance mode of a node and its services.
 */
import { createApiClient, readSelfIfAllowed, type ApiClient } from "./api/api-client.ts";
import { clientFlags } from "./base/client-flags.ts";
import { prefixErrors, Failure, type Command, type CommandContext } from "./base/command.ts";
import { flag } from "./base/flags.ts";
import { formatLines } from "./output/lines.ts";

const NODE_CHECK = "_node_maintenance";
const SERVICE_CHECK_PREFIX = "_service_maintenance:";

export const maint: Command = {
  name: "maint",
  usage: `
Usage: rollcall maint [options]

  Enables or disables maintenance mode, which drains traffic from a node or
  service. With no options, lists what is currently in maintenance mode.

  Maintenance mode adds a critical check to a node or service so that DNS and
  health queries exclude it. It persists across restarts until you disable it.

      $ rollcall maint -enable -reason="kernel upgrade"
      $ rollcall maint -disable
      $ rollcall maint -enable -service=web-1`,
  flags: [
    ...clientFlags,
    flag("bool", "disable", "Disable maintenance mode."),
    flag("bool", "enable", "Enable maintenance mode."),
    flag("text", "reason", "Reason to show in the list and in the check."),
    flag("text", "service", "ID of the service to act on. Default: the whole node."),
  ],
  async run(context) {
    const { flags } = context;
    const [enable, disable] = [flags.bool("enable"), flags.bool("disable")];
    const [reason, service] = [flags.text("reason"), flags.text("service")];
    if (enable && disable) {
      throw new Failure("Only one of -enable or -disable may be provided");
    }
    if (!enable && reason !== "") throw new Failure("Reason may only be provided with -enable");
    if (!enable && !disable && service !== "") {
      throw new Failure("Service requires either -enable or -disable");
    }
    using api = await createApiClient(context);
    if (!enable && !disable) return await listMaintenance(api, context);
    const target = service === "" ? "node" : "service";
    const query = enable ? { enable: "true", reason } : { enable: "false" };
    await prefixErrors(
      `Error ${enable ? "enabling" : "disabling"} ${target} maintenance`,
      service === ""
        ? api.call("PUT /v1/agent/maintenance", { query })
        : api.call("PUT /v1/agent/service/maintenance/:service", { path: service, query }),
    );
    const state = enable ? "enabled" : "disabled";
    context.stdout(
      service === ""
        ? `Node maintenance is now ${state}\n`
        : `Service maintenance is now ${state} for "${service}"\n`,
    );
    return 0;
  },
};

async function listMaintenance(api: ApiClient, { stdout }: CommandContext): Promise<number> {
  await readSelfIfAllowed(api);
  const checks = await prefixErrors("Error querying checks", api.call("GET /v1/agent/checks"));
  for (const check of Object.values(checks ?? {})) {
    if (check.CheckID === NODE_CHECK) {
      stdout(formatLines(["Node:", `  Name:   ${check.Node}`, `  Reason: ${check.Notes}`, ""]));
    } else if (check.CheckID.startsWith(SERVICE_CHECK_PREFIX)) {
      stdout(
        formatLines(["Service:", `  ID:     ${check.ServiceID}`, `  Reason: ${check.Notes}`, ""]),
      );
    }
  }
  return 0;
}
