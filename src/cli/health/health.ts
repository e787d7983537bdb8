/** `rollcall health`: prints the status of services or of their instances, with the reasons. */
import { refused, RollcallError } from "../../errors/index.ts";
import { isHalted, type Status } from "../../status/index.ts";
import { deadlineSignal, followQuery, pause } from "../../platform/index.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import {
  abortOnSignal,
  checkArgumentCount,
  checkFlagOrder,
  Failure,
  prefixErrors,
  type Command,
  type CommandContext,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { formatTable } from "../output/table.ts";
import { control, painterFor, styledTerminal, type Paint, type Style } from "../output/terminal.ts";
import { formatQueryAnswers, readQueryAnswers } from "./query-answers.ts";
import {
  readHealth,
  type HealthReport,
  type HealthRequest,
  type HealthResult,
} from "./read-health.ts";
import { inline } from "../output/lines.ts";

/**
 * The wait time of blocking queries. It is short, because a new fault of an agent or a sidecar does
 * not make such a query return.
 */
const WAIT = "5s";
const TIMEOUT_MS = 20_000;
/** The least time between the queries of a watch, which limits its load on a busy cluster. */
const PAUSE_MS = 1000;
const ERROR_PREFIX = "Error reading service health";
const PERMISSIONS = "service:read and node:read";

export const health: Command = {
  name: "health",
  usage: `
Usage: rollcall health [options] [SERVICE]

  Lists services with their health status and the reason for it, worst first.
  Pass a service name to list its instances. You only see services and nodes
  that your token can read (service:read and node:read).

      $ rollcall health
      $ rollcall health -watch web

  If you pass the name of a service or prepared query, the output also shows
  which datacenter is currently answering each query. Finding related queries
  with a different name requires query:read.

  The exit code is 1 if a request fails or there is nothing to list, and 0
  otherwise. For an exit code that reflects health, use "rollcall status".`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag("text", "format", "Output format: pretty (default) or json."),
    flag(
      "bool",
      "watch",
      "Print the result after every change until you press Ctrl-C. With -format=json, each result is one line.",
    ),
  ],
  async run(context) {
    const { args, flags, stdout } = context;
    checkFlagOrder(args);
    checkArgumentCount(args, 1);
    if (!["", "pretty", "json"].includes(flags.text("format"))) {
      throw new Failure("-format must be pretty or json");
    }

    using api = await createApiClient(context);
    const first = await prefixErrors(ERROR_PREFIX, readInTime(context, api, {}));
    if (flags.bool("watch")) return await watchHealth(context, api, first);

    const { report } = first;
    const isJson = flags.text("format") === "json";
    if (isJson) stdout(`${JSON.stringify(report, null, 2)}\n`);
    if (tableOf(report).rows.length === 0 && !hasQueryAnswer(report)) {
      throw new Failure(formatReport(report, painterFor(context, "stderr")).join("\n"));
    }
    if (!isJson) stdout(`${formatReport(report, painterFor(context, "stdout")).join("\n")}\n`);
    return 0;
  },
};

/**
 * Reads the report with a timeout, so that a watch does not show the last table of a hung agent
 * forever.
 */
async function readInTime(
  { args: [service], flags, platform }: CommandContext,
  api: ApiClient,
  blocking: HealthRequest["blocking"],
  interrupted?: AbortSignal,
): Promise<HealthResult> {
  using deadline = deadlineSignal(platform.clock, TIMEOUT_MS, {
    signal: interrupted,
    countsPauses: true,
  });
  const { signal } = deadline;
  const datacenter = flags.text("datacenter");
  try {
    const result = await readHealth({ api, service, datacenter, blocking, signal });
    if (service === undefined) return result;

    const Queries = await readQueryAnswers(api, service, { clock: platform.clock, signal });
    return Queries.length === 0 ? result : { ...result, report: { ...result.report, Queries } };
  } catch (error) {
    const isLate = signal.aborted && !interrupted?.aborted;
    throw isLate ? refused(`No response within ${TIMEOUT_MS / 1000}s`) : error;
  }
}

/** Prints each changed report or error until a signal arrives. */
async function watchHealth(
  context: CommandContext,
  api: ApiClient,
  first: HealthResult,
): Promise<number> {
  using interruption = abortOnSignal(context);
  const { signal } = interruption;
  const { clock } = context.platform;
  let printed = "";
  const printIfChanged = (update: HealthReport | string): void => {
    const text = JSON.stringify(update);
    if (text !== printed) printUpdate(context, update);
    printed = text;
  };

  printIfChanged(first.report);
  await pause(clock, PAUSE_MS, signal);
  await followQuery(clock, signal, {
    firstIndex: Number(first.index),
    gapMs: PAUSE_MS,
    retryMs: () => PAUSE_MS,
    read: async (minIndex) => {
      const blocking = minIndex === 0 ? {} : { index: minIndex, wait: WAIT };
      const { report, index } = await readInTime(context, api, blocking, signal);
      return { report, index: Number(index) };
    },
    onResult: ({ report }) => printIfChanged(report),
    onError: (error) => {
      if (!(error instanceof RollcallError)) throw error;
      printIfChanged(error.message);
    },
  });
  return 0;
}

const CLEAR_SCREEN = "\u001b[H\u001b[J";
const [WRAP_OFF, WRAP_ON] = ["\u001b[?7l", "\u001b[?7h"];

/** Prints a report or the message of an error. In a terminal, it replaces the previous one. */
function printUpdate(context: CommandContext, update: HealthReport | string): void {
  const { flags, stdout, stderr } = context;
  const isJson = flags.text("format") === "json";
  const terminal = isJson ? undefined : styledTerminal(context, "stdout");
  if (terminal !== undefined) stdout(control(context, CLEAR_SCREEN));
  if (typeof update === "string") {
    return stderr(`${ERROR_PREFIX}: ${inline(update)}. Trying again.\n`);
  }
  if (isJson) return stdout(`${JSON.stringify(update)}\n`);

  const lines = formatReport(update, painterFor(context, "stdout"));
  if (terminal === undefined) return stdout(`${lines.join("\n")}\n\n`);

  // The worst rows are first, so they must not scroll out of the window.
  const shown = lines.slice(0, Math.max(2, terminal.rows - 3));
  const rest = shown.length < lines.length ? `… and ${lines.length - shown.length} more` : "";
  const screen = [...shown, rest, "Watching for changes. Press Ctrl-C to stop."];
  stdout(`${control(context, WRAP_OFF)}${screen.join("\n")}${control(context, WRAP_ON)}\n`);
}

const STATUS_STYLES: Readonly<Record<Status, Style>> = {
  critical: "red",
  warning: "yellow",
  maintenance: "magenta",
  restarting: "plain",
  passing: "green",
  none: "plain",
};

type Cells = readonly [name: string, status: Status, ...others: string[]];

function tableOf(report: HealthReport): { headings: readonly string[]; rows: readonly Cells[] } {
  if ("Services" in report) {
    return {
      headings: ["Service", "Status", "Passing", "Reason"],
      rows: report.Services.map(({ Name, Status, Passing, Total, Reason }) => {
        return [Name, Status, `${Passing} of ${Total}`, Reason];
      }),
    };
  }
  if (report.Rollouts !== undefined) {
    return {
      headings: ["Instance", "Status", "Node", "Address", "Settings", "Reason"],
      rows: report.Instances.map(({ ID, Status, Node, Address, SettingsVersion = "-", Reason }) => {
        return [ID, Status, Node, Address, SettingsVersion, Reason];
      }),
    };
  }
  return {
    headings: ["Instance", "Status", "Node", "Address", "Reason"],
    rows: report.Instances.map((row) => [row.ID, row.Status, row.Node, row.Address, row.Reason]),
  };
}

const hasQueryAnswer = ({ Queries = [] }: HealthReport): boolean =>
  Queries.some(({ Healthy = 0 }) => Healthy > 0);

function formatReport(report: HealthReport, paint: Paint): readonly string[] {
  const queries = formatQueryAnswers(report.Queries ?? [], paint);
  if (tableOf(report).rows.length === 0 && hasQueryAnswer(report)) return queries;

  const lines = formatStatuses(report, paint);
  return queries.length === 0 ? lines : [...lines, "", ...queries];
}

function formatStatuses(report: HealthReport, paint: Paint): readonly string[] {
  const { headings, rows } = tableOf(report);
  if (rows.length === 0) return explainEmpty(report);

  const table = formatTable([headings, ...rows], (cell, row, column) => {
    if (row === 0) return paint("bold", cell);
    return column === 1 ? paint(STATUS_STYLES[cell as Status], cell) : cell;
  });
  const lines = [
    ...table.split("\n").map((line) => line.trimEnd()),
    ...formatRollouts(report, paint),
  ];
  if (!report.FilteredByACLs) return lines;
  return [...lines, "", `Some entries are hidden. To see them, the token needs ${PERMISSIONS}.`];
}

function formatRollouts(report: HealthReport, paint: Paint): readonly string[] {
  if ("Services" in report || report.Rollouts === undefined) return [];

  const lines = report.Rollouts.flatMap(({ Prefixes, State, Text, Notes }) => {
    const line = inline(`Settings ${Prefixes.join(", ")}: ${Text}`);
    const notes = Notes.map((note) => paint("yellow", `  ${inline(note)}`));
    return [isHalted({ state: State }) ? paint("yellow", line) : line, ...notes];
  });
  return ["", ...lines];
}

/**
 * Names both causes of an empty list, because an agent does not tell anonymous callers that it
 * hides entries.
 */
function explainEmpty(report: HealthReport): readonly string[] {
  return [
    "Services" in report
      ? "No services are visible."
      : `No instance of "${report.Service}" is visible. "rollcall health" lists all services.`,
    `If the cluster uses ACLs, the token needs ${PERMISSIONS}.`,
  ];
}
