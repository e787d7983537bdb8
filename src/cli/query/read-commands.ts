/** `rollcall query list`, `read` and `run`. */
import { REDACTED_SECRET, type PreparedQuery } from "../../model/index.ts";
import { instanceOf } from "../../status/index.ts";
import { createApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import {
  checkArgumentCount,
  Failure,
  prefixErrors,
  type Command,
  type CommandContext,
} from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { formatTable } from "../output/table.ts";
import { describeFailover } from "./query-flags.ts";
import {
  describeAnswer,
  executeQuery,
  findQuery,
  listQueries,
  nameArgument,
} from "./stored-queries.ts";
import { inline } from "../output/lines.ts";

const readFlags = [
  ...clientFlags,
  ...serverFlags,
  flag("text", "format", "Output format: pretty (default) or json."),
];
const EXIT_NO_INSTANCE = 2;

type Rows = readonly (readonly string[])[];

export const queryList: Command = {
  name: "query list",
  usage: `
Usage: rollcall query list [options]

  Lists the datacenter's prepared queries. A * marks a template, which matches
  any name with that prefix. Requires query:read.`,
  flags: readFlags,
  async run(context) {
    const { args, stdout, stderr } = context;
    checkArgumentCount(args, 0);
    const isJson = wantsJson(context);

    using api = await createApiClient(context);
    const { queries, isPartial } = await prefixErrors(
      "Error reading the queries",
      listQueries(api),
    );
    const rows = queries.map(({ ID, Name, Template, Service }) => [
      Template.Type === "" ? Name : `${Name}*`,
      Service.Service,
      describeFailover(Service.Failover),
      ID,
    ]);

    if (isJson) stdout(formatJson(queries.map(hideToken)));
    else if (rows.length > 0) stdout(formatRows([["Name", "Service", "Failover", "ID"], ...rows]));

    if (isPartial) stderr("Some queries are hidden. To see them, the token needs query:read.\n");
    else if (rows.length === 0) {
      stderr("No queries are visible. If the cluster uses ACLs, the token needs query:read.\n");
    }
    return 0;
  },
};

export const queryRead: Command = {
  name: "query read",
  usage: `
Usage: rollcall query read NAME [options]

  Prints a prepared query's settings. NAME can also be the query's ID. You can
  pass the JSON output to "rollcall query update -file". Requires query:read.`,
  flags: readFlags,
  acceptsLateFlags: true,
  async run(context) {
    const name = nameArgument(context);
    const isJson = wantsJson(context);

    using api = await createApiClient(context);
    const query = await findQuery(api, name);
    context.stdout(isJson ? formatJson(hideToken(query)) : formatRows(settingsOf(query)));
    return 0;
  },
};

export const queryRun: Command = {
  name: "query run",
  usage: `
Usage: rollcall query run NAME [options]

  Runs a prepared query and prints the resulting instances and their datacenter.
  Requires service:read and node:read. The exit code is 2 if the query finds no
  healthy instances.

      $ rollcall query run payments`,
  flags: readFlags,
  acceptsLateFlags: true,
  async run(context) {
    const name = nameArgument(context);
    const isJson = wantsJson(context);

    using api = await createApiClient(context);
    const result = await prefixErrors("Error running the query", executeQuery(api, name));
    if (result === undefined) {
      throw new Failure(`No query is named "${name}". "rollcall query list" shows all queries.`);
    }
    if (isJson) context.stdout(formatJson(result));

    const answer = inline(describeAnswer(result));
    const rows = (result.Nodes ?? []).map(instanceOf).map((one) => [one.id, one.node, one.address]);
    if (rows.length === 0) {
      const advice = "If the cluster uses ACLs, the token needs service:read and node:read.";
      throw new Failure(`${answer}.\n${advice}`, EXIT_NO_INSTANCE);
    }

    if (!isJson) {
      context.stdout(`${answer}\n\n${formatRows([["Instance", "Node", "Address"], ...rows])}`);
    }
    if (result.ResultsFilteredByACLs) context.stderr("Some instances are hidden from the token.\n");
    return 0;
  },
};

function wantsJson({ flags }: CommandContext): boolean {
  const format = flags.text("format");
  if (!["", "pretty", "json"].includes(format)) throw new Failure("-format must be pretty or json");
  return format === "json";
}

/** Hides the secret even from an admin, because the output often ends up in Git or a CI log. */
const hideToken = (query: PreparedQuery): PreparedQuery => ({
  ...query,
  Token: query.Token && REDACTED_SECRET,
});

const formatJson = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`;
const formatRows = (rows: Rows): string => `${formatTable(rows)}\n`;
const formatPairs = (pairs: Readonly<Record<string, string>> | null): string =>
  Object.entries(pairs ?? {})
    .map((pair) => pair.join("="))
    .join(", ");

/** Returns the label and value of each setting that is in use, without the token's secret. */
function settingsOf({ ID, Name, Service, Template, DNS, Session, Token }: PreparedQuery): Rows {
  const settings = {
    Name,
    ID,
    Template: `${Template.Type} ${Template.Regexp}`.trim(),
    Service: Service.Service,
    Peer: Service.Peer,
    Failover: describeFailover(Service.Failover),
    Tags: Service.Tags?.join(", "),
    "Service metadata": formatPairs(Service.ServiceMeta),
    "Node metadata": formatPairs(Service.NodeMeta),
    "Only passing": Service.OnlyPassing && "yes",
    "Ignored checks": Service.IgnoreCheckIDs?.join(", "),
    "Mesh only": Service.Connect && "yes",
    Near: Service.Near,
    "DNS TTL": DNS.TTL,
    Session,
    Token: Token && "its own",
  };
  return Object.entries(settings).flatMap(([label, value]) =>
    value ? [[`${label}:`, value]] : [],
  );
}
