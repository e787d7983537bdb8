/** `rollcall status`: says on one screen whether the cluster is healthy, and names the runbook of each problem. */
import { messageOf, RollcallError } from "../../errors/index.ts";
import { clientFlags } from "../client-flags.ts";
import { Failure, type Command } from "../command.ts";
import { flag } from "../flags.ts";
import { formatTable, printable } from "../table.ts";
import { readFacts } from "./read-facts.ts";
import { serversOf, topicsOf, worstLevel, type Level, type Server, type Topic } from "./topics.ts";

/** The convention of Nagios, which most monitoring programs understand. */
const EXIT_CODES: Readonly<Record<Level, number>> = { ok: 0, warning: 1, critical: 2, unknown: 3 };
const DEFAULT_TIMEOUT_MS = 5000;
const SHOWN_PROBLEMS_MAX = 5;

export const status: Command = {
  name: "status",
  usage: `
Usage: rollcall status [options]

  Says whether the cluster is healthy: its servers, members, services, backups,
  certificates, storage quota and disks. Each problem names its runbook. The
  command also works without a leader. Needs operator:read, and node:read and
  service:read for all names. A topic that the token may not see is "unknown".

  The exit code is 0 for ok, 1 for a warning, 2 for a critical problem, and 3 if
  a topic is unknown and none is critical.

      $ rollcall status`,
  flags: [
    ...clientFlags,
    flag("bool", "all", "Print all problems. Default: the worst 5 of each topic."),
    flag("text", "format", "Output format: pretty (default) or json, which has all problems."),
    flag("duration", "timeout", "Time after which a missing response is unknown. Default: 5s."),
  ],
  async run(context) {
    const { args, flags, stdout } = context;
    const format = flags.text("format") || "pretty";
    if (args.length > 0) throw new Failure("The command takes no arguments", EXIT_CODES.unknown);
    if (format !== "pretty" && format !== "json")
      throw new Failure("-format must be pretty or json", EXIT_CODES.unknown);
    const timeoutMs = flags.has("timeout") ? flags.durationMs("timeout") : DEFAULT_TIMEOUT_MS;
    const facts = await readFacts(context, timeoutMs).catch((error: unknown) => {
      if (!(error instanceof RollcallError)) throw error;
      throw new Failure(`Error connecting to the agent: ${messageOf(error)}`, EXIT_CODES.unknown);
    });
    const [Topics, Servers] = [topicsOf(facts), serversOf(facts)];
    const Status = worstLevel(Topics);
    if (format === "json") stdout(`${JSON.stringify({ Status, Topics, Servers }, null, 2)}\n`);
    else {
      const max = flags.bool("all") ? Infinity : SHOWN_PROBLEMS_MAX;
      const topics = Topics.flatMap((topic) => formatTopic(topic, max));
      const lines = [`Status: ${Status}`, "", ...topics, ...formatServers(Servers)];
      stdout(lines.map((line) => `${printable(line).trimEnd()}\n`).join(""));
    }
    return EXIT_CODES[Status];
  },
};

/** Problems that follow each other and have the same runbook name it once. */
function formatTopic({ Name, Status, Summary, Problems }: Topic, max: number): string[] {
  const shown = Problems.slice(0, max);
  const restCount = Problems.length - shown.length;
  return [
    `${Name.padEnd(14)}${Status.padEnd(10)}${Summary}`,
    ...shown.flatMap(({ Text, Runbook }, at) =>
      shown[at + 1]?.Runbook === Runbook ? `  - ${Text}` : [`  - ${Text}`, `    See ${Runbook}`],
    ),
    ...(restCount > 0 ? [`  - and ${restCount} more, which -all prints`] : []),
  ];
}

function formatServers(servers: readonly Server[]): string[] {
  if (servers.length === 0) return [];
  const rows = servers.map(({ Name, Address, Role, Condition }) =>
    [Name, Address, Role, Condition].map(printable),
  );
  return ["", ...formatTable([["Server", "Address", "Role", "Condition"], ...rows]).split("\n")];
}
