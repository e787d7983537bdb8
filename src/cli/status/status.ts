/**
 * `rollcall status`: says on one screen whether the cluster is healthy, and names the runbook of
 * each problem.
 */
import { messageOf, RollcallError } from "../../errors/index.ts";
import {
  FactReader,
  judgeCluster,
  serversOf,
  TOPIC_NAMES,
  worstLevel,
  type Facts,
  type Level,
  type Server,
  type Topic,
} from "../../status/index.ts";
import { ApiClient } from "../api/api-client.ts";
import { readApiConfig } from "../api/api-config.ts";
import { clientFlags } from "../base/client-flags.ts";
import { Failure, type Command, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { formatTable } from "../output/table.ts";
import { painterFor, type Paint, type Style } from "../output/terminal.ts";
import { formatLines } from "../output/lines.ts";

/**
 * The exit code for each level, by the convention of Nagios, which most monitoring programs
 * understand.
 */
const EXIT_CODES: Readonly<Record<Level, number>> = { ok: 0, warning: 1, critical: 2, unknown: 3 };
const STYLES: Readonly<Record<Level, Style>> = {
  ok: "green",
  warning: "yellow",
  critical: "red",
  unknown: "magenta",
};
const DEFAULT_TIMEOUT_MS = 5000;
const SHOWN_PROBLEMS_MAX = 5;

export const status: Command = {
  name: "status",
  usage: `
Usage: rollcall status [options]

  Reports the health of the cluster's servers, members, services, backups,
  certificates, storage quota and disks, and warns about active tokens that
  expire soon. If you have other datacenters or peers, it also reports
  unreachable ones and replication failures.

  Each problem links to a runbook, and the command works even without a leader.
  Requires operator:read, plus node:read and service:read on all nodes and
  services. Topics that your token can't read are reported as "unknown".

  The exit code is 0 for ok, 1 for a warning, 2 for a critical problem, and 3 if
  a topic is unknown and none is critical.

      $ rollcall status

  If you use another tool for backups, exclude that topic from the overall
  status:

      $ rollcall status -ignore=backups

  To report a problem when a service has fewer than two healthy instances:

      $ rollcall status -expect=shop=2`,
  flags: [
    ...clientFlags,
    flag("bool", "all", "Print all problems. Default: the 5 worst per topic."),
    flag(
      "text",
      "datacenter",
      "Datacenter to check. Default: the agent's datacenter. Members can only be checked from an agent in the same datacenter.",
      { value: "name" },
    ),
    flag(
      "list",
      "expect",
      "Minimum number of healthy instances for a service, such as shop=2. The status is critical if there are fewer or the service doesn't exist. May be repeated.",
      { value: "service=count" },
    ),
    flag("text", "format", "Output format: pretty (default) or json, which includes all problems."),
    flag(
      "list",
      "ignore",
      "Topics to show but exclude from the overall status and exit code, such as backups,disks. May be repeated.",
    ),
    flag(
      "duration",
      "timeout",
      "How long to wait for a response before reporting unknown. Default: 5s.",
    ),
  ],
  async run(context) {
    const { args, flags, stdout } = context;
    const format = flags.text("format") || "pretty";
    if (args.length > 0) throw new Failure("The command takes no arguments", EXIT_CODES.unknown);
    if (format !== "pretty" && format !== "json") {
      throw new Failure("-format must be pretty or json", EXIT_CODES.unknown);
    }
    const expect = parseExpectations(flags.list("expect"));
    const timeoutMs = flags.has("timeout") ? flags.durationMs("timeout") : DEFAULT_TIMEOUT_MS;
    const facts = await readFacts(context, timeoutMs).catch((error: unknown) => {
      if (!(error instanceof RollcallError)) throw error;
      throw new Failure(`Error connecting to the agent: ${messageOf(error)}`, EXIT_CODES.unknown);
    });
    const [Topics, Servers] = [judgeCluster(facts, { expect }).topics, serversOf(facts)];
    // The members of another datacenter are always unknown, and would hide its other problems.
    const unseen = facts.remoteDatacenter === undefined ? [] : ["members"];
    const Ignored = ignoredNames(Topics, [...flags.list("ignore"), ...unseen]);
    const Status = worstLevel(Topics.filter(({ Name }) => !Ignored.includes(Name)));
    if (format === "json") {
      stdout(`${JSON.stringify({ Status, Ignored, Topics, Servers }, null, 2)}\n`);
    } else {
      const max = flags.bool("all") ? Infinity : SHOWN_PROBLEMS_MAX;
      const paint = painterFor(context, "stdout");
      const topics = formatTopics(Topics, paint, max);
      const note = Ignored.length === 0 ? "" : ` (ignoring ${Ignored.join(", ")})`;
      const verdict = `Status: ${paint(STYLES[Status], Status)}${note}`;
      const lines = [verdict, "", ...topics, ...formatServers(Servers)];
      stdout(formatLines(lines.map((line) => line.trimEnd())));
    }
    return EXIT_CODES[Status];
  },
};

/** @throws {Failure} for a value of `-expect` that is not `name=count` */
function parseExpectations(values: readonly string[]): Record<string, number> {
  const entries = values
    .flatMap((value) => value.split(","))
    .map((entry) => {
      const [, name, count] = /^(.+)=([1-9]\d{0,8})$/.exec(entry) ?? [];
      if (name !== undefined) return [name, Number(count)] as const;
      const text = `-expect takes a service and a number above 0, such as shop=2, not "${entry}"`;
      throw new Failure(text, EXIT_CODES.unknown);
    });
  return Object.fromEntries(entries);
}

/** @throws {RollcallError} if the settings of the connection are invalid */
async function readFacts(context: CommandContext, timeoutMs: number): Promise<Facts> {
  const { platform, flags } = context;
  const config = await readApiConfig(context);
  // Each request selects its datacenter, because some of them go to the other datacenters.
  const query = config.query.filter(([name]) => name !== "dc");
  using api = new ApiClient({ ...config, query }, platform, context.setAdvice);
  // Each connection error names its URL, but all requests go to one agent. The first error stands
  // for the others, so that the topics have the same reason.
  let connectionError: unknown;
  const reader = new FactReader({
    get: (request) =>
      api.send({ method: "GET", ...request }).catch((error: unknown) => {
        const isOfConnection = error instanceof RollcallError && error.code === "net/dial";
        throw isOfConnection && !request.signal.aborted ? (connectionError ??= error) : error;
      }),
    clock: platform.clock,
    isAnonymous: config.headers["X-Consul-Token"] === undefined,
    datacenter: flags.text("datacenter"),
  });
  return await reader.read({ timeoutMs }).complete;
}

/**
 * Returns the names of the topics that the values of `-ignore` select. The values may also name
 * topics that this cluster lacks, so that one command fits all clusters.
 *
 * @throws {Failure} for an unknown name, or if no topic remains
 */
function ignoredNames(topics: readonly Topic[], values: readonly string[]): string[] {
  const given = new Set(values.flatMap((value) => value.toLowerCase().split(",")));
  const names = topics.map(({ Name }) => Name);
  const ignored = names.filter((name) => given.has(name.toLowerCase()));
  const known = TOPIC_NAMES.map((name) => name.toLowerCase());
  const areAllKnown = [...given].every((name) => known.includes(name));
  if (areAllKnown && ignored.length < names.length) return ignored;
  const choices = known.join(", ");
  throw new Failure(`-ignore takes some, but not all, of: ${choices}`, EXIT_CODES.unknown);
}

/** Returns the text for each topic, with its worst problems. */
export function formatTopics(topics: readonly Topic[], paint: Paint, max = SHOWN_PROBLEMS_MAX) {
  return formatCommonFailure(topics) ?? topics.flatMap((topic) => formatTopic(topic, max, paint));
}

/** Returns the reason once if all topics are unknown for it, as when no agent is running. */
function formatCommonFailure(topics: readonly Topic[]): string[] | undefined {
  const [first] = topics[0]?.Problems ?? [];
  const isCommon = topics.every(
    ({ Status, Problems }) =>
      Status === "unknown" && Problems.every(({ Text }) => Text === first?.Text),
  );
  return first && isCommon ? [first.Text, `See ${first.Runbook}`] : undefined;
}

/** Problems that follow each other and have the same runbook name it once. */
function formatTopic(
  { Name, Status, Summary, Problems }: Topic,
  max: number,
  paint: Paint,
): string[] {
  const shown = Problems.slice(0, max);
  const restCount = Problems.length - shown.length;
  return [
    `${Name.padEnd(14)}${paint(STYLES[Status], Status.padEnd(10))}${Summary}`,
    ...shown.flatMap(({ Text, Runbook }, at) =>
      shown[at + 1]?.Runbook === Runbook ? `  - ${Text}` : [`  - ${Text}`, `    See ${Runbook}`],
    ),
    ...(restCount > 0 ? [`  - and ${restCount} more (use -all to show them)`] : []),
  ];
}

function formatServers(servers: readonly Server[]): string[] {
  if (servers.length === 0) return [];
  const rows = servers.map(({ Name, Address, Role, Condition }) => [
    Name,
    Address,
    Role,
    Condition,
  ]);
  return ["", ...formatTable([["Server", "Address", "Role", "Condition"], ...rows]).split("\n")];
}
