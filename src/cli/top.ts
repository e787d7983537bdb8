/** `rollcall top`: prints the callers that cause the most load. */
import type { Top, TopCounts } from "../model/index.ts";
import { createApiClient } from "./api/api-client.ts";
import { clientFlags, serverFlags } from "./base/client-flags.ts";
import { checkArgumentCount, Failure, prefixErrors, type Command } from "./base/command.ts";
import { flag } from "./base/flags.ts";
import { formatTable } from "./output/table.ts";
import { inline } from "./output/lines.ts";

export const top: Command = {
  name: "top",
  usage: `
Usage: rollcall top [options]

  Records the requests to all servers for 5 seconds and lists the 50 heaviest
  callers. Requires operator:read and works without a leader.

      $ rollcall top
      $ rollcall top -by=token -source=10.0.0.11

  Servers see each client agent as a single source. To see the apps behind it,
  run the command against that agent with -agent, which requires agent:read.`,
  flags: [
    ...clientFlags,
    ...serverFlags.filter(({ name }) => name !== "stale"),
    flag("bool", "agent", "Record HTTP and DNS requests on one agent instead of on the servers."),
    flag("text", "by", "Group by source (default), token (requires acl:read), method or subject."),
    flag("duration", "duration", "How long to record, up to 60s. Default: 5s."),
    flag("text", "source", "Record only requests from this IP address."),
  ],
  async run(context) {
    const { flags, stdout } = context;
    checkArgumentCount(context.args, 0);
    const isOfAgent = flags.bool("agent");
    if (isOfAgent && flags.has("datacenter")) {
      throw new Failure("-agent can't be combined with -datacenter");
    }
    const by = flags.text("by") || "source";
    const source = flags.has("source") ? flags.text("source") : undefined;
    const duration = flags.has("duration") ? `${flags.durationMs("duration")}ms` : undefined;
    const query = { by, source, duration };
    using api = await createApiClient(context);
    const request = api.call(isOfAgent ? "GET /v1/agent/top" : "GET /v1/operator/top", { query });
    stdout(formatTop(await prefixErrors("Error recording the calls", request), by));
    return 0;
  },
};

function formatTop(top: Top, by: string): string {
  const { DurationMs, Rows, Total, BetweenServers, MaxMissedCalls, Agents, Missing } = top;
  const rate = (count: number): string => {
    const perSecond = (1000 * count) / DurationMs;
    return count === 0 ? "0" : perSecond.toFixed(perSecond < 100 ? 1 : 0);
  };
  const cells = (name: string, counts: TopCounts, description = ""): string[] => {
    const rates = [counts.Calls, counts.Blocking, counts.Bytes, counts.Errors].map(rate);
    return [name, ...rates, description];
  };
  const title = by.replace(/^./, (letter) => letter.toUpperCase());
  const table = formatTable([
    [title, "Calls/s", "Blocking/s", "Bytes/s", "Errors/s", "Description"],
    ...(Rows ?? []).map((row) => cells(row.Name, row, row.Description)),
    cells("Total", Total),
    ...(BetweenServers.Calls > 0 ? [cells("Between servers", BetweenServers)] : []),
  ]);
  const lines = [
    table.replaceAll(/ +$/gm, ""),
    "",
    `Recorded for ${(DurationMs / 1000).toFixed(1)}s on ${(Agents ?? []).join(", ")}`,
    ...Object.entries(Missing ?? {}).map(([name, why]) => inline(`Missing: ${name}: ${why}`)),
  ];
  if (MaxMissedCalls > 0) {
    lines.push(
      `Each row may undercount by up to ${rate(MaxMissedCalls)} calls/s. The total is exact.`,
    );
  }
  return `${lines.join("\n")}\n`;
}
