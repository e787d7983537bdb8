/** Looks up instances through a prepared query, for names such as `payments.query.consul`. */
import type { CheckServiceNode, PreparedQueryExecuteResponse } from "./endpoints.ts";
import type { InstanceOptions } from "./resources/health.ts";
import { pause } from "./runtime.ts";
import type { Answer, Transport } from "./transport.ts";
import { Watch, type WatchOptions } from "./watch.ts";

/** `NAME.query[.DATACENTER[.dc]].consul`, as in DNS. */
const QUERY_NAME = /^(.+)\.query(?:\.([\w-]+)(?:\.dc)?)?\.consul\.?$/;

/** The API cannot wait for a query's result to change, so a watch runs it at this interval. */
const POLL_MS = 2000;

/** The agent ignores these options for a query, and would return instances that they exclude. */
const FILTERS = ["tag", "filter", "node-meta", "passing", "peer"] as const;

type Entries = readonly CheckServiceNode[];

export const isQueryName = (name: string): boolean => QUERY_NAME.test(name);

/**
 * Runs a query. Like an unknown service, an unknown query has no instances.
 *
 * @throws {TypeError} if the options filter the instances
 */
export async function runQuery(
  transport: Transport,
  dnsName: string,
  options: InstanceOptions,
  attempts?: number,
): Promise<Answer<Entries>> {
  const filter = FILTERS.find((key) => options[key]);
  if (filter !== undefined) {
    throw new TypeError(`the ${filter} option does not apply to ${dnsName}: set it in the query`);
  }

  const [, name = "", dc] = QUERY_NAME.exec(dnsName) ?? [];
  const answer = await transport.call(
    "GET /v1/query/:query",
    { consistency: "stale", ...options, ...(dc !== undefined && { dc }), path: `${name}/execute` },
    attempts,
  );
  const found = answer.status === 404 ? [] : (answer.value as PreparedQueryExecuteResponse).Nodes;
  return { ...answer, value: found ?? [] };
}

/** Yields a query's instances at once, and again after each change. */
export function watchQuery(
  transport: Transport,
  dnsName: string,
  { onFailure, ...options }: InstanceOptions & Required<WatchOptions>,
): Watch<Entries> {
  return new Watch(
    transport,
    async ({ index, signal }) => {
      // The first request, and a retry after an error, have no index.
      if (index !== undefined) await pause(transport.runtime, POLL_MS, signal);
      const answer = await runQuery(transport, dnsName, { ...options, signal }, 1);

      // The servers shuffle each result, which must not count as a change.
      const texts = answer.value.map((entry) => JSON.stringify(entry));
      return { ...answer, text: texts.toSorted().join(), isIndexHidden: false };
    },
    { onFailure, signal: options.signal },
  );
}
