/** `rollcall history`: who changed what, and when. */
import type { QueryOf } from "../../api/index.ts";
import { formatTime } from "../../encoding/go/index.ts";
import {
  HistoryPage,
  HISTORY_PAGE_ROWS_MAX,
  jsonEncoder,
  prettyJson,
  type HistoryGap,
  type StateChange,
} from "../../model/index.ts";
import { createApiClient, isPathRefused, type ApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import {
  checkArgumentCount,
  checkFlagOrder,
  Failure,
  prefixErrors,
  type Command,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { readKey } from "../api/kv-api.ts";
import { formatTable } from "../output/table.ts";
import { formatDifference, linesOf } from "../output/difference.ts";
import { formatLines } from "../output/lines.ts";

type Query = QueryOf<"GET /v1/history">;

const DEFAULT_ROWS = 100;

/**
 * The flags that select changes. They have the same names as the query parameters of the HTTP API.
 */
const FILTERS = [
  flag(
    "text",
    "author",
    "Show only changes made by the token with this accessor ID. Requires acl:read.",
  ),
  flag(
    "text",
    "kind",
    "Comma-separated kinds to show: key, config-entry, intention, service, check, node, acl, query.",
  ),
  flag(
    "text",
    "request",
    "Show only the changes made by the request at this index, one row per key.",
  ),
  flag("text", "service", "Show only changes to this service and to nodes."),
  flag(
    "text",
    "since",
    "Show only changes since this time, given as a duration (2h) or an RFC 3339 timestamp.",
  ),
  flag("text", "until", "Show only changes up to this time, in the same format as -since."),
];

export const history: Command = {
  name: "history",
  usage: `
Usage: rollcall history [options] [PREFIX]

  Shows who changed what, newest first. Pass a PREFIX to show only names that
  start with it. To erase past values, use "rollcall history purge".

  You also need node:read to see instances and checks, and acl:read to see
  authors. Using -diff requires write access to the record, except for policies,
  roles and binding rules, where acl:read is enough.

      $ rollcall history -since=2h -service=web
      $ rollcall history -kind=key -diff app/`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    ...FILTERS,
    flag(
      "bool",
      "diff",
      "Show how each value changed. In JSON output, include the previous values.",
    ),
    flag("text", "format", "Output format: pretty (default) or json."),
    flag("uint", "limit", "Maximum number of rows, or 0 for no limit. Default: 100."),
  ],
  async run(context) {
    const { args, flags, stdout } = context;
    checkFlagOrder(args);
    checkArgumentCount(args, 1);
    const format = flags.text("format") || "pretty";
    if (format !== "pretty" && format !== "json") {
      throw new Failure("-format must be pretty or json");
    }
    const given = FILTERS.filter(({ name }) => flags.has(name));
    const filters = Object.fromEntries(given.map(({ name }) => [name, flags.text(name)]));
    const query = { ...filters, prefix: args[0], values: flags.bool("diff") };
    using api = await createApiClient(context);
    const limit = flags.has("limit") ? Number(flags.uint("limit")) || Infinity : DEFAULT_ROWS;
    const found = await readHistory(api, query, { limit });
    if (format === "json") {
      stdout(`${jsonEncoder(HistoryPage, "pretty")(found)}\n`);
      return 0;
    }
    const rows = found.Changes ?? [];
    const differences = flags.bool("diff") ? await readDifferences(api, rows, args[0] ?? "") : [];
    const table = formatTable([
      ["Index", "Time", "Kind", "Action", "Name", "Author", "Details"],
      ...rows.map(cellsOf),
    ]);
    for (const [at, line] of table.split("\n").entries()) {
      stdout(`${line.trimEnd()}\n${differences[at - 1] ?? ""}`);
    }
    stdout(`\n${formatLines([...describeSource(found)])}`);
    return 0;
  },
};

/** Follows the cursors until it has `limit` rows that `isWanted` accepts, and joins the pages. */
export async function readHistory(
  api: ApiClient,
  query: Query,
  {
    limit = Infinity,
    isWanted,
  }: Readonly<{ limit?: number; isWanted?: (row: StateChange) => boolean }>,
): Promise<HistoryPage> {
  const [servers, gaps] = [new Set<string>(), new Map<string, HistoryGap>()];
  const Changes: StateChange[] = [];
  for (let cursor: Query = {}; ;) {
    const size = Math.min(isWanted ? Infinity : limit - Changes.length, HISTORY_PAGE_ROWS_MAX);
    const request = api.call("GET /v1/history", {
      query: { ...query, ...cursor, limit: size },
    });
    const page = await prefixErrors("Error reading the history", request);
    if (page.Server === "") {
      throw new Failure("Error! The server that responded is running Consul, which has no history");
    }
    servers.add(page.Server);
    for (const gap of page.Gaps ?? []) gaps.set(JSON.stringify(gap), gap);
    Changes.push(...(page.Changes ?? []).filter(isWanted ?? (() => true)));
    if (page.Next === "" || Changes.length >= limit) {
      return { ...page, Server: [...servers].join(", "), Gaps: [...gaps.values()], Changes };
    }
    cursor = { before: page.Next };
  }
}

const formatSeconds = (time: StateChange["Time"]): string =>
  time === null ? "-" : formatTime({ ...time, nanoseconds: 0 });

function cellsOf(row: StateChange): readonly string[] {
  const { Index, Kind, Action, Name, Count, Author, Before, Status } = row;
  const token = Author?.Description || Author?.AccessorID;
  const author = Author?.IsCallerUnknown
    ? [`unknown (${Author.Source || "an agent"} synced with token ${token})`]
    : [token, Author?.Source && `from ${Author.Source}`];
  const details = [
    row.IsRecursive && "recursive",
    Kind !== "node" && row.Node && `node ${row.Node}`,
    Kind === "check" && row.ServiceID && `service ${row.ServiceID}`,
    [Before, Status].filter(Boolean).join(" → "),
    row.Output.replaceAll(/\s+/g, " "),
  ];
  return [
    String(Index),
    formatSeconds(row.Time),
    Kind,
    Action,
    Count > 0 ? `${Name}* (${Count} ${Kind === "key" ? "keys" : "changes"})` : Name,
    author.filter(Boolean).join(" ") || "-",
    details.filter(Boolean).join(", "),
  ];
}

function* describeSource({ Server, Since, Gaps, Next }: HistoryPage): Generator<string> {
  yield `History from ${Server} since ${formatSeconds(Since)}`;
  for (const { FromIndex, ToIndex, From, To, Kinds, Reason } of Gaps ?? []) {
    // Skip a gap that only marks the start of the history, because the first line shows that start.
    if (ToIndex === 0 || (FromIndex === 0 && formatSeconds(To) === formatSeconds(Since))) continue;
    const range = `${FromIndex} (${formatSeconds(From)}) to ${ToIndex} (${formatSeconds(To)})`;
    yield `Gap from index ${range}, ${Kinds?.join(", ") || "all kinds"}: ${Reason}`;
  }
  if (Next !== "") yield "There may be older changes. Raise -limit or set -until to see them.";
}

/**
 * Returns the difference of each row. A new value is the `Previous` of a later change, or the
 * current record.
 */
async function readDifferences(
  api: ApiClient,
  rows: readonly StateChange[],
  prefix: string,
): Promise<readonly string[]> {
  const idOf = ({ Kind, Name, ID }: StateChange, index = 0): string =>
    `${index} ${Kind} ${ID || Name}`;
  const hasValue = ({ Kind, ID }: StateChange): boolean => ID !== "" || VALUE_KINDS.includes(Kind);
  const kinds = new Set(rows.filter(hasValue).map(({ Kind }) => Kind));
  const wanted = new Set(rows.filter(hasValue).map((row) => idOf(row, row.Index)));
  const query = {
    // A later change can have given a policy or role another name.
    prefix: kinds.has("acl") || kinds.has("query") ? "" : prefix,
    kind: [...kinds].join(),
    values: true,
    after: rows.at(-1)?.Index,
  };
  const isWanted = (row: StateChange): boolean => wanted.has(idOf(row, row.Previous?.Index));
  const later = wanted.size === 0 ? [] : (await readHistory(api, query, { isWanted })).Changes;
  const replaced = new Map(later?.map((row) => [idOf(row, row.Previous?.Index), row.Previous]));
  const differences: string[] = [];
  for (const row of rows) {
    differences.push(
      hasValue(row) ? await formatRow(api, row, replaced.get(idOf(row, row.Index)) ?? null) : "",
    );
  }
  return differences;
}

const VALUE_KINDS: readonly string[] = ["key", "config-entry", "intention"];
type Version = Omit<NonNullable<StateChange["Previous"]>, "ExpiresAt"> | null;

async function formatRow(api: ApiClient, row: StateChange, replaced: Version): Promise<string> {
  if (row.Withheld === "permission") {
    return "  (viewing the previous value requires write access)\n";
  }
  if (row.Withheld === "newer-policy") {
    return "  (your policy was created or edited after this change; a token with acl:write can view the previous value)\n";
  }
  if (row.Withheld) return "  (the previous value was not kept)\n";
  const next = row.Action === "deleted" ? null : (replaced ?? (await readCurrent(api, row)));
  if (next !== null && next?.Index !== row.Index) return "  (the new value is unknown)\n";
  const lines = (version: Version): readonly string[] => {
    if (!version) return [];
    const value = Buffer.from(version.Value ?? []);
    if (row.Kind === "key") return linesOf(value, version.Flags);
    // The rules of a policy follow its other fields, line by line.
    const { Rules } = JSON.parse(value.toString()) as { readonly Rules?: unknown };
    const rules = typeof Rules === "string" && Rules !== "" ? Rules.split("\n") : [];
    return prettyJson(value.toString())
      .split("\n")
      .filter((line) => !/^ {4}("(Hash|\w+Index)"|"Rules": ")/.test(line))
      .concat(rules);
  };
  return formatDifference(lines(row.Previous), lines(next));
}

async function readCurrent(
  api: ApiClient,
  { Kind, Name, ID }: StateChange,
): Promise<Version | undefined> {
  if (Kind === "key") {
    const { entry } = await readKey(api, Name);
    return entry && { ...entry, Index: entry.ModifyIndex };
  }
  const response = await (ID !== ""
    ? readById(api, Kind === "acl" ? Name : "query/", ID)
    : api.request("GET /v1/config/:kindAndName", {
        path: `${Kind === "intention" ? "service-intentions/" : ""}${Name}`,
      }));
  if (response.status === 404 || isPathRefused(response)) return undefined;

  const ModifyIndex = [response.value() ?? []].flat()[0]?.ModifyIndex ?? 0;
  // A development agent indents its responses.
  const compact = response.body.replaceAll(/\n\s*|("[^"\\]*(?:\\.[^"\\]*)*")| /g, "$1");
  return {
    Index: ModifyIndex,
    Flags: 0n,
    Value: Buffer.from(Kind === "query" ? hideToken(compact) : compact),
  };
}

/** Returns the only query of a list as the history has it. */
const hideToken = (list: string): string =>
  list
    .slice(1, list.lastIndexOf("]"))
    .replace(/"Token":"(?:[^"\\]|\\.)+"/, String.raw`"Token":"\u003chidden\u003e"`);

/** @param name the record's kind and name, such as `policy/web` */
function readById(api: ApiClient, name: string, path: string) {
  if (name === "query/") return api.request("GET /v1/query/:query", { path });
  if (name.startsWith("policy/")) return api.request("GET /v1/acl/policy/:policy", { path });
  if (name.startsWith("role/")) return api.request("GET /v1/acl/role/:role", { path });
  return api.request("GET /v1/acl/binding-rule/:rule", { path });
}
