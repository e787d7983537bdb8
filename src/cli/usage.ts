/** `rollcall usage`: prints who uses a service, a key or a token, and what nobody uses. */
import type { Endpoint } from "../api/index.ts";
import { formatTime, timeAt, wallMsOf } from "../encoding/go/index.ts";
import type { UsageReport, Use, UsageVerdict } from "../model/index.ts";
import { createApiClient, type ApiClient } from "./api/api-client.ts";
import { clientFlags, serverFlags } from "./base/client-flags.ts";
import {
  checkArgumentCount,
  checkFlagOrder,
  Failure,
  prefixErrors,
  type Command,
} from "./base/command.ts";
import { flag, type CommandFlag } from "./base/flags.ts";
import { formatTable } from "./output/table.ts";
import { inline } from "./output/lines.ts";

type Time = UsageReport["Now"];

const UNITS = [
  ["day", 1440],
  ["hour", 60],
  ["minute", 1],
] as const;

const dateOf = (time: Time): string =>
  `${formatTime(timeAt(wallMsOf(time)))
    .slice(0, 16)
    .replace("T", " ")} UTC`;

function ago(time: Time, { Now }: UsageReport): string {
  const minutes = (wallMsOf(Now) - wallMsOf(time)) / 60_000;
  const [unit, size] = UNITS.find(([, length]) => minutes >= 2 * length) ?? [];
  return size === undefined ? "just now" : `${Math.floor(minutes / size)} ${unit}s ago`;
}

/** Returns a text such as `5 minutes ago from app-1`. */
export function lastUseOf({ LastUse, LastNode }: UsageVerdict, report: UsageReport): string {
  return LastUse === null ? "none recorded" : `${ago(LastUse, report)} from ${LastNode}`;
}

/** Returns the last use of each token, by its accessor ID. */
export async function fetchLastUses(api: ApiClient): Promise<ReadonlyMap<string, string>> {
  const request = api.call("GET /v1/usage/list", { query: { kind: "token" } });
  const report = await prefixErrors("Error reading the usage", request);
  const describe = (one: UsageVerdict): string =>
    inline(
      lastUseOf(one, report) + (one.Reason ? ` (may have been used since: ${one.Reason})` : ""),
    );
  return new Map(report.Verdicts?.map((one) => [one.Name, describe(one)]));
}

/** Returns a table and an empty line, or nothing without rows. */
export const tableOf = (
  titles: readonly string[],
  rows: readonly (readonly string[])[],
): string[] =>
  rows.length === 0 ? [] : [formatTable([titles, ...rows]).replaceAll(/ +$/gm, ""), ""];

function footerOf({ RecordedSince, Servers, ServerCount, Gaps }: UsageReport): string[] {
  const servers = `${Servers?.length ?? 0} of ${ServerCount} servers`;
  const gaps = (Gaps ?? []).map((gap) => `Gap: ${inline(gap)}`);
  return [`Recorded since ${dateOf(RecordedSince)} by ${servers}.`, ...gaps];
}

const timesOf = (use: Pick<Use, "IsWatching" | "LastUse" | "DaysUsed">, report: UsageReport) => [
  use.IsWatching ? "now (watch)" : ago(use.LastUse, report),
  `${use.DaysUsed} of ${report.PeriodDays}`,
];

/** Formats the uses in a report on one record. */
export function formatUseTable(report: UsageReport): string[] {
  const Kind = report.Verdicts?.[0]?.Kind;
  const isOnlyLookups = Kind === "service" && report.Verdicts?.[0]?.Verdict === "used";
  const subject = (use: Use): string =>
    `${use.Kind} ${use.Name}${use.IsPrefix ? "*" : ""}`.trim() || "(other calls)";
  const token = ({ AccessorID, TokenDescription }: Use): string =>
    TokenDescription ? `${TokenDescription} (${AccessorID.slice(0, 8)})` : AccessorID || "-";
  const columns: readonly (readonly [string, (use: Use) => string])[] = [
    ["Node", ({ Node }) => Node],
    ...(Kind === "token" ? [] : [["Token", token] as const]),
    ...(isOnlyLookups ? [] : [["Subject", subject] as const]),
    ["Via", ({ Via }) => Via],
  ];
  const rows = (report.Uses ?? []).map((use) => [
    ...columns.map(([, cell]) => cell(use)),
    ...timesOf(use, report),
  ]);
  return tableOf([...columns.map(([title]) => title), "Last use", "Days used"], rows);
}

function formatUses(report: UsageReport, since: string): string[] {
  const [verdict] = report.Verdicts ?? [];
  if (verdict === undefined) return footerOf(report);
  const { Kind, Name, Description, Verdict, Reason } = verdict;
  const name = `${Kind === "key" ? "key prefix" : Kind} ${JSON.stringify(Description || Name)}`;
  const [used, use] = Kind === "service" ? ["looked up", "lookup"] : ["used", "use"];
  const sentence = {
    used: `Used: ${name} was ${used} in the last ${since}.`,
    unused: `Unused: ${name} was not ${used} in the last ${since}. Last ${use}: ${lastUseOf(verdict, report)}.`,
    unknown: `Unknown: ${name} has no recorded ${use} in the last ${since}, but may still be needed. ${Reason}`,
  }[Verdict];
  return [...formatUseTable(report), inline(sentence), ...footerOf(report)];
}

function formatUnused(report: UsageReport, since: string): string[] {
  const all = report.Verdicts ?? [];
  const having = (verdict: string) => all.filter(({ Verdict }) => Verdict === verdict);
  const [unused, unknown] = [having("unused"), having("unknown")];
  const rows = [...unused, ...unknown].map((one) => [
    one.Verdict,
    one.Kind,
    one.Name,
    lastUseOf(one, report),
    one.Description,
  ]);
  const reasons = new Set(
    unknown.map(({ Reason }) => Reason).filter((reason) => !report.Gaps?.includes(reason)),
  );
  return [
    ...tableOf(["Verdict", "Kind", "Name", "Last use", "Description"], rows),
    `In the last ${since}: ${unused.length} unused, ${unknown.length} unknown, ${having("used").length} used.`,
    ...[...reasons].map((reason) => `Unknown: ${inline(reason)}`),
    ...footerOf(report),
  ];
}

/** What would turn a node in the graph into a service, by how the node has looked up. */
const CALLER_HINTS = {
  API: "To see services instead of nodes, give each service its own token (rollcall secure add-service), and run this command with acl:read.",
  DNS: "DNS lookups carry no token, so tokens won't identify those callers. To see them as services, have them call through rollcall run -upstream.",
};

function formatGraph(report: UsageReport): string[] {
  const rows = (report.Edges ?? []).map((edge) => [
    `${edge.FromKind} ${edge.From}`,
    edge.To,
    ...timesOf(edge, report),
  ]);
  const unnamed = (report.Edges ?? []).filter(({ FromKind }) => FromKind === "node");
  return [
    ...tableOf(["From", "Looks up", "Last use", "Days used"], rows),
    ...new Set(unnamed.map(({ Via }) => CALLER_HINTS[Via === "DNS" ? "DNS" : "API"])),
    ...footerOf(report),
  ];
}

/**
 * Formats a report as a graph in the language of Graphviz. Services are ellipses, and nodes are
 * boxes.
 */
function formatDot(report: UsageReport): string[] {
  const quote = (text: string): string => JSON.stringify(text);
  const lines = (report.Edges ?? []).flatMap(({ FromKind, From, To }) => {
    const from = quote(FromKind === "node" ? `node ${From}` : From);
    return [
      ...(FromKind === "node" ? [`  ${from} [shape=box];`] : []),
      `  ${from} -> ${quote(To)};`,
    ];
  });
  return [
    ...footerOf(report).map((line) => `// ${line}`),
    "digraph usage {",
    ...[...new Set(lines)].toSorted(),
    "}",
  ];
}

interface UsageCommand {
  /** The words after `rollcall usage`. A second word stands for the argument. */
  readonly call: string;
  readonly help: string;
  /** The command's argument, if it has one, becomes the parameter of the path. */
  readonly endpoint: Extract<Endpoint, `GET /v1/usage/${string}`>;
  /** The flags with these names become parameters of the request. */
  readonly filters?: readonly CommandFlag[];
  readonly formats: Readonly<Record<string, (report: UsageReport, since: string) => string[]>>;
}

function usageCommand({ call, help, endpoint, filters = [], formats }: UsageCommand): Command {
  const [word = "", argument] = call.split(" ");
  const names = [...Object.keys(formats), "json"];
  return {
    name: `usage ${word}`,
    usage: `\nUsage: rollcall usage ${word} [options]${argument ? ` ${argument}` : ""}\n${help}`,
    flags: [
      ...clientFlags,
      ...serverFlags.filter(({ name }) => name !== "stale"),
      flag("text", "since", "How far back to look, such as 12h or 7d, up to 90d. Default: 30d."),
      flag("text", "format", `Output format: ${names.join(", ")}. Default: pretty.`),
      ...filters,
    ],
    async run(context) {
      const { flags, args, stdout } = context;
      checkFlagOrder(args);
      checkArgumentCount(args, argument === undefined ? 0 : 1);
      const [format, since] = [flags.text("format") || "pretty", flags.text("since") || "30d"];
      if (!names.includes(format)) {
        throw new Failure(`Unknown format: ${format}. Use ${names.join(", ")}`);
      }
      const given = filters.filter(({ name }) => flags.has(name));
      const query = {
        since,
        ...Object.fromEntries(given.map(({ name }) => [name, flags.text(name)])),
      };
      using api = await createApiClient(context);
      const request = api
        .request(endpoint, { path: args[0] ?? "", query })
        .then((response) => formats[format]?.(response.value(), since) ?? [response.text().trim()]);
      stdout(`${(await prefixErrors("Error reading the usage", request)).join("\n")}\n`);
      return 0;
    },
  };
}

export const usageService = usageCommand({
  call: "service NAME",
  endpoint: "GET /v1/usage/service/:name",
  help: `
  Lists the nodes and tokens that have looked up a service, and reports the
  service as used, unused or unknown. It is unknown if a listing may have
  returned it, or if a stored record refers to it. Requires service:read.`,
  formats: { pretty: formatUses },
});

export const usageKey = usageCommand({
  call: "key PREFIX",
  endpoint: "GET /v1/usage/key/:name",
  help: `
  Lists the nodes and tokens that have read or written keys under a prefix.
  Servers record only the first two segments of a key, such as app/config/.
  Requires key:read on all keys under those segments.`,
  formats: { pretty: formatUses },
});

export const usageToken = usageCommand({
  call: "token ACCESSOR",
  endpoint: "GET /v1/usage/token/:id",
  help: `
  Shows which nodes used a token and which services and keys they accessed with
  it. Works even if the token has been deleted. Requires acl:read.`,
  formats: { pretty: formatUses },
});

export const usageUnused = usageCommand({
  call: "unused",
  endpoint: "GET /v1/usage/list",
  help: `
  Lists the tokens, services and keys that weren't used during the period, along
  with those whose usage is unknown. You only see what your token can read. JSON
  output also includes the records that are in use.`,
  filters: [
    flag("text", "kind", "Comma-separated kinds to list: token, service, key."),
    flag("text", "prefix", "List only the keys with this prefix."),
  ],
  formats: { pretty: formatUnused },
});

export const usageGraph = usageCommand({
  call: "graph",
  endpoint: "GET /v1/usage/graph",
  help: `
  Shows which services each service or node looks up. You can render the graph
  with Graphviz:

      $ rollcall usage graph -format=dot | dot -Tsvg > graph.svg`,
  formats: { pretty: formatGraph, dot: formatDot },
});
