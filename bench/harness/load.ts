/** Measures rates with wrk and dnsperf, for clusters that run side by side. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Agent, Cluster } from "./cluster.ts";
import { runCommand } from "./processes.ts";
import type { HttpRequest } from "./requests.ts";
import type { Context, ProductName, Row } from "./workload.ts";
import { startWrk } from "./wrk.ts";

export const WARM_UP_SECONDS = 2;
export const SAMPLE_SECONDS = 1;

/** One sample of a case. Its other fields are saved as details. */
interface Measurement {
  readonly value: number;
}

/** A row that `measureInTurns` can measure. */
export interface Case extends Row {
  /** The products that lack the feature. */
  readonly without?: readonly ProductName[];
  readonly measure: (cluster: Cluster, seconds: number) => Promise<Measurement>;
}

/** Returns the fields of a load that make it go to this agent. */
export const httpLoadOf = ({ url, cluster, name }: Agent) => ({
  url,
  file: join(cluster.directory, `${name}.requests`),
  cpuSeconds: () => cluster.cpuSeconds(),
});

/** Repeats the requests, each connection one at a time. Rejects if any of them fails. */
export const loadHttp = (
  agent: Agent,
  requests: readonly HttpRequest[],
  connections: number,
  seconds: number,
) => startWrk({ ...httpLoadOf(agent), requests, connections }, seconds).result;

/**
 * Repeats a question over UDP with EDNS, 64 at a time. Rejects if a response is an error, or over 1
 * % are lost.
 */
export async function loadDns({ address, cluster }: Agent, question: string, seconds: number) {
  const file = join(cluster.directory, "questions");
  writeFileSync(file, `${question}\n`);
  const flags = `-p 8600 -l ${seconds} -t 1 -e -c 8 -q 64`.split(" ");
  const cpuBefore = cluster.cpuSeconds();
  const output = await runCommand(["dnsperf", "-s", address, "-d", file, ...flags]);
  const numberAfter = (label: string) =>
    Number(new RegExp(`${label}\\s+([\\d.]+)`).exec(output)?.[1]);
  const count = numberAfter("Queries completed:");
  if (numberAfter("NOERROR") !== count || numberAfter("Queries lost:") > count / 100) {
    throw new Error(`queries failed: ${output.slice(-500)}`);
  }
  const cpuUs = ((cluster.cpuSeconds() - cpuBefore) * 1e6) / count;
  return {
    value: numberAfter("Queries per second:"),
    count,
    cpuUs,
    bytes: numberAfter(", response"),
  };
}

/**
 * Measures one round: warms up the clusters with all cases, and then takes one sample of each. A
 * sample that fails is repeated once.
 *
 * @param clusters in the order of their turns
 * @param cases the cases, by the ID of their row
 */
export async function measureInTurns(
  { measuresAny, record, fail }: Context,
  clusters: readonly Cluster[],
  cases: Readonly<Record<string, Case>>,
) {
  const turns = Object.entries(cases)
    .filter(([id]) => measuresAny([id]))
    .flatMap(([id, { measure, without = [] }]) =>
      clusters
        .filter(({ product }) => !without.includes(product.name))
        .map((cluster) => ({ id, measure, cluster })),
    );

  for (const { measure, cluster } of turns) await measure(cluster, WARM_UP_SECONDS).catch(() => {});

  for (const { id, measure, cluster } of turns) {
    const { name } = cluster.product;
    await measure(cluster, SAMPLE_SECONDS)
      .catch(async ({ message }: Error) => ({
        ...(await measure(cluster, SAMPLE_SECONDS)),
        repeatedAfter: message,
      }))
      .then(
        ({ value, ...details }) => record(id, name, value, details),
        (error) => fail(id, name, error),
      );
  }
}
