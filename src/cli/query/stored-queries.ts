/** Finds and runs prepared queries through the HTTP API. */
import type { PreparedQueryExecuteResponse } from "@rollcall/client";
import type { ApiRequest } from "../../api/index.ts";
import { foldCase, parseQueryName, type PreparedQuery } from "../../model/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import { checkArgumentCount, Failure, prefixErrors, type CommandContext } from "../base/command.ts";

type RequestOptions = Pick<ApiRequest, "signal">;

/** Returns the command's only argument. */
export function nameArgument({ args }: CommandContext): string {
  checkArgumentCount(args, 1);
  if (!args[0]) throw new Failure("Missing NAME argument");
  return args[0];
}

/** Returns the queries that the token may read, sorted by name, and whether others are hidden. */
export async function listQueries(
  api: ApiClient,
  options: RequestOptions = {},
): Promise<Readonly<{ queries: readonly PreparedQuery[]; isPartial: boolean }>> {
  const response = await api.request("GET /v1/query", options);
  const queries = (response.value() ?? []).toSorted((a, b) => (a.Name < b.Name ? -1 : 1));
  return { queries, isPartial: response.isPartial };
}

/**
 * Returns the query with exactly this name, DNS name or ID, and never a template that only matches.
 *
 * @throws {Failure} if the token sees no such query
 */
export async function findQuery(api: ApiClient, nameOrId: string): Promise<PreparedQuery> {
  const { queries } = await prefixErrors("Error reading the queries", listQueries(api));
  const wanted = foldCase(nameOrId).replace(/(?<=.)\.query\.consul$/, "");
  const found = queries.find(({ ID, Name }) => ID === wanted || foldCase(Name) === wanted);
  if (found !== undefined) return found;

  throw new Failure(
    `No query named "${nameOrId}" is visible. "rollcall query list" shows all queries.\n` +
      "If the cluster uses ACLs, the token needs query:read.",
  );
}

/** Runs the query with a name, DNS name or ID. Returns undefined if there is none. */
export async function executeQuery(
  api: ApiClient,
  given: string,
  options: RequestOptions = {},
): Promise<PreparedQueryExecuteResponse | undefined> {
  const { name, datacenter } = parseQueryName(given) ?? { name: given, datacenter: "" };
  const request = { path: name, query: { dc: datacenter || undefined }, ...options };
  const response = await api.request("GET /v1/query/:query/execute", request);
  if (response.status === 404) return undefined;

  // If a datacenter answers after a peer was tried, Consul's servers still report that peer.
  const result = response.json();
  return result.Datacenter === "" ? result : { ...result, PeerName: "" };
}

/** Returns a text such as "2 instances of payments in dc2 (failover)". */
export function describeAnswer(result: PreparedQueryExecuteResponse): string {
  const { Service, Nodes, Datacenter, PeerName, Failovers } = result;
  const count = Nodes?.length ?? 0;
  if (count === 0) {
    return `No healthy instance of ${Service}${Failovers > 0 ? ", even after failover" : ""}`;
  }

  const instances = count === 1 ? "1 instance" : `${count} instances`;
  const place = PeerName ? `at peer ${PeerName}` : `in ${Datacenter}`;
  return `${instances} of ${Service} ${place}${Failovers > 0 ? " (failover)" : ""}`;
}
