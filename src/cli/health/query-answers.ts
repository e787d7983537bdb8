/** The prepared queries of a service, and which datacenter answers each of them now. */
import { RollcallError } from "../../errors/index.ts";
import { foldCase, parseQueryName } from "../../model/index.ts";
import { deadlineSignal, type Clock } from "../../platform/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import { formatTable } from "../output/table.ts";
import type { Paint } from "../output/terminal.ts";
import { describeAnswer, executeQuery, listQueries } from "../query/stored-queries.ts";

/** A failover to an unreachable datacenter is slow, and must not hold back the local instances. */
const TIMEOUT_MS = 5000;

export interface QueryAnswer {
  /** The query's DNS name. */
  readonly Name: string;
  /** The result or the error, in one line. */
  readonly Answer: string;
  /** The number of instances returned. It is absent after an error. */
  readonly Healthy?: number;
  /** The place that has answered. Both are absent without an instance. */
  readonly Datacenter?: string;
  readonly Peer?: string;
}

/**
 * Runs the queries that look up a service, and the query with the service's name, which needs no
 * `query:read`.
 *
 * @param service a service's name, or a query's name or DNS name
 * @throws {RollcallError} if `signal` aborts
 */
export async function readQueryAnswers(
  api: ApiClient,
  service: string,
  { clock, signal }: Readonly<{ clock: Clock; signal: AbortSignal }>,
): Promise<readonly QueryAnswer[]> {
  const isService = (name: string): boolean => foldCase(name) === foldCase(service);
  using deadline = deadlineSignal(clock, TIMEOUT_MS, { signal });
  const answers: QueryAnswer[] = [];
  const reportError = (Name: string, error: unknown): void => {
    if (!(error instanceof RollcallError) || signal.aborted) throw error;
    const reason = deadline.signal.aborted
      ? `no response within ${TIMEOUT_MS / 1000}s`
      : error.message;
    answers.push({ Name, Answer: `Unknown: ${reason}` });
  };

  const listed = await listQueries(api, { signal: deadline.signal }).catch((error: unknown) =>
    reportError("*.query.consul", error),
  );
  if (listed === undefined) return answers;

  const candidates = listed.queries.flatMap(({ Name, Template, Service }) => {
    if (isService(Service.Service)) return [Name];
    return Template.Type !== "" && Service.Service.includes("${") ? [Name + service] : [];
  });
  const others = parseQueryName(service)
    ? []
    : candidates.filter((name) => name && !isService(name));

  for (const name of new Set([service, ...others])) {
    const Name = parseQueryName(name) ? name : `${name}.query.consul`;
    try {
      const result = await executeQuery(api, name, { signal: deadline.signal });
      if (result === undefined || (name !== service && !isService(result.Service))) continue;

      const Healthy = result.Nodes?.length ?? 0;
      const place = { Datacenter: result.Datacenter, Peer: result.PeerName };
      answers.push({ Name, Answer: describeAnswer(result), Healthy, ...(Healthy > 0 && place) });
    } catch (error) {
      reportError(Name, error);
    }
  }
  return answers;
}

/** Returns the lines of a table, or none without a query. */
export function formatQueryAnswers(
  answers: readonly QueryAnswer[],
  paint: Paint,
): readonly string[] {
  if (answers.length === 0) return [];

  const rows = answers.map(({ Name, Answer }) => [Name, Answer]);
  const style = (cell: string, row: number): string => (row === 0 ? paint("bold", cell) : cell);
  return formatTable([["Query", "Answer"], ...rows], style).split("\n");
}
