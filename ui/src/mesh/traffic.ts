/**
 * Rates and errors on the edges of a service, from the metrics that Prometheus has of the calling
 * proxies.
 */
import type { CallOptions, Client } from "@rollcall/client";
import { keyOf } from "./topology.ts";

/** Events per second, in the last five minutes. */
export type Rates = Readonly<Partial<Record<keyof typeof METRICS, number>>>;
/** The rates of the edges on each side, by the key of the edge. */
export type Traffic = Readonly<Record<"downstreams" | "upstreams", ReadonlyMap<string, Rates>>>;

/** The name of each metric after `envoy_cluster_upstream_`, and the start of its selector. */
const METRICS = {
  requests: "rq_xx{",
  errors: 'rq_xx{envoy_response_code_class="5",',
  connections: "cx_total{",
  failures: "cx_connect_fail{",
} as const;
const LABELS = [
  "source_service",
  "source_datacenter",
  "destination_service",
  "destination_datacenter",
  "destination_peer",
];

interface QueryResponse {
  readonly data: {
    readonly result: readonly {
      readonly metric: Readonly<Record<string, string | undefined>>;
      readonly value: readonly [time: number, value: string];
    }[];
  };
}

/** Returns one query for all metrics and both directions. The label `metric` tells them apart. */
function queryOf(service: string, dc: string): string {
  const by = LABELS.map((label) => `consul_${label}`).join(",");
  const sides = ["source", "destination"].map(
    (side) =>
      `consul_${side}_service=${JSON.stringify(service)},consul_${side}_datacenter=${JSON.stringify(dc)}`,
  );
  return Object.entries(METRICS)
    .map(([name, metric]) => {
      const rates = sides.map((side) => `rate(envoy_cluster_upstream_${metric}${side}}[5m])`);
      return `label_replace(sum by(${by})(${rates.join(" or ")}),"metric","${name}","","")`;
    })
    .join(" or ");
}

export async function readTraffic(
  api: Client,
  options: CallOptions,
  { service, dc }: Readonly<Record<"service" | "dc", string>>,
): Promise<Traffic> {
  const request = { ...options, path: "api/v1/query", query: queryOf(service, dc) };
  const { text } = await api.call("GET /v1/internal/ui/metrics-proxy/:path", request);
  const traffic = { downstreams: new Map<string, Rates>(), upstreams: new Map<string, Rates>() };
  for (const { metric, value } of (JSON.parse(text) as QueryResponse).data.result) {
    const [source = "", from, name = "", to, peer] = LABELS.map(
      (label) => metric[`consul_${label}`],
    );
    const add = (side: Map<string, Rates>, key: string): void => {
      const [kind, rates] = [metric["metric"] as keyof Rates, side.get(key)];
      side.set(key, { ...rates, [kind]: (rates?.[kind] ?? 0) + Number(value[1]) });
    };
    const datacenter = peer || to === dc ? undefined : to;
    if (source === service && from === dc) {
      add(traffic.upstreams, keyOf({ name, peer, datacenter }));
    }
    // Intentions do not tell datacenters apart, so one edge has the calls from all of them.
    if (name === service && to === dc && !peer) add(traffic.downstreams, keyOf({ name: source }));
  }
  return traffic;
}

const formatNumber = (value: number): string =>
  value.toLocaleString(
    "en",
    value < 100 ? { maximumSignificantDigits: 2 } : { maximumFractionDigits: 0 },
  );

/**
 * Describes the requests of an edge, or the connections if it has none. `errors` is "" if there are
 * none.
 */
export function trafficText(rates: Rates): Readonly<Record<"rate" | "errors", string>> {
  const { requests = 0, errors = 0, connections = 0, failures = 0 } = rates;
  if (requests + connections === 0) return { rate: "No traffic", errors: "" };
  const [total, failed, unit] =
    requests > 0 ? [requests, errors, "requests"] : [connections, failures, "connections"];
  return {
    rate: `${formatNumber(total)} ${unit}/s`,
    errors: failed === 0 ? "" : `${formatNumber((100 * failed) / total)}% errors`,
  };
}
