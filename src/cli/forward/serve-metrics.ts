/** The Prometheus endpoint of `rollcall forward` and `rollcall connect proxy`. */
import { createServer } from "node:http";
import { parseAddress, type TrafficTable } from "../../forward/index.ts";
import { processText, PROMETHEUS_TYPE } from "../../platform/index.ts";
import { prefixErrors, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";

export const metricsFlag = flag(
  "text",
  "metrics-addr",
  "Address for a Prometheus /metrics endpoint with connection and byte counts.",
);

/** Names, types and meanings of the metrics. */
const METRICS = [
  ["connections_total", "counter", "Accepted connections.", "connectionCount"],
  ["connections", "gauge", "Open connections.", "openCount"],
  ["denied_total", "counter", "Connections that no intention allows.", "deniedCount"],
  [
    "received_bytes_total",
    "counter",
    "Bytes received from the listener's clients.",
    "receivedBytes",
  ],
  ["sent_bytes_total", "counter", "Bytes sent to the listener's clients.", "sentBytes"],
] as const;

/**
 * Returns the metrics in the text format of Prometheus. The public listener has no label
 * `upstream`.
 */
function trafficText(traffic: TrafficTable): string {
  return METRICS.map(([metric, type, help, field]) => {
    const name = `rollcall_proxy_${metric}`;
    const lines = [...traffic.entries()].map(([upstream, counts]) => {
      const labels = upstream === "" ? "" : `{upstream=${JSON.stringify(upstream)}}`;
      return `${name}${labels} ${counts[field]}\n`;
    });
    return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join("")}`;
  }).join("");
}

/**
 * Serves the traffic metrics at the address of the `-metrics-addr` flag, if it is set.
 *
 * @throws {Failure} if the address is invalid or in use
 */
export async function serveMetrics(
  { platform: { network, host }, flags }: CommandContext,
  traffic: TrafficTable,
): Promise<AsyncDisposable | undefined> {
  const address = flags.text("metrics-addr");
  if (address === "") return undefined;
  const server = createServer((request, response) => {
    const isFound = request.method === "GET" && request.url === "/metrics";
    response.writeHead(isFound ? 200 : 404, { "content-type": PROMETHEUS_TYPE });
    response.end(isFound ? trafficText(traffic) + processText(host) : "");
  });

  const listen = async () =>
    network.listen(parseAddress(address, "127.0.0.1"), (stream) =>
      server.emit("connection", stream),
    );
  return prefixErrors("Error serving metrics", listen());
}
