/** Receives an agent's metrics in each format, and reduces them to names, types and labels. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";
import { hostname } from "node:os";
import { createInterface } from "node:readline";
import { nextAddress } from "../../harness/index.ts";
import { addShape, type Shapes } from "./log-events.ts";

const PORT = 8125;

/** Replaces the parts of a name or tag that differ between machines, agents or runs. */
const generalize = (name: string): string =>
  name
    .replace(`consul.${hostname()}.`, "consul.HOST.")
    .replace(`consul_${hostname().replaceAll(/\W/g, "_")}_`, "consul_HOST_")
    .replaceAll(/[\da-f]{8}([_-][\da-f]{4}){3}[_-][\da-f]{12}/g, "ID")
    .replaceAll(/\b[sc]\d\b/g, "NODE");

/** Adds a line of StatsD, statsite or DogStatsD. Tags keep their values. */
function addLine(metrics: Shapes, line: string): void {
  if (line === "") return;
  const [, name = line, type = "malformed", tags = ""] =
    /^([^:]+):[^|]+\|(\w+)(?:\|#(.*))?$/.exec(line) ?? [];
  addShape(metrics, `${generalize(name)} ${type}`, generalize(tags).split(","));
}

interface Receiver extends Disposable {
  /** The `host:port` for both protocols. */
  readonly address: string;
  readonly udp: Shapes;
  readonly tcp: Shapes;
}

export async function startReceiver(): Promise<Receiver> {
  const host = nextAddress();
  const udp: Shapes = {};
  const tcp: Shapes = {};
  const socket = createSocket({ type: "udp4", recvBufferSize: 4 << 20 }, (packet) => {
    for (const line of packet.toString().split("\n")) addLine(udp, line);
  });
  const server = createServer((input) => {
    createInterface({ input })
      .on("line", (line) => addLine(tcp, line))
      // A killed agent can reset the connection.
      .on("error", () => {});
  });
  await once(socket.bind(PORT, host), "listening");
  await once(server.listen(PORT, host), "listening");

  const close = (): void => {
    socket.close();
    server.close();
  };
  return { address: `${host}:${PORT}`, udp, tcp, [Symbol.dispose]: close };
}

/** Adds the metrics of a response in Prometheus's format. */
export function addPrometheus(metrics: Shapes, text: string): void {
  for (const family of text.split("# TYPE ").slice(1)) {
    const [head = "", ...lines] = family.split("\n");
    for (const line of lines) {
      const [, labels = "", value] = /^\w+(?:\{(.*)\})? (\S+)$/.exec(line) ?? [];
      // Consul lists many metrics before their first measurement, without labels.
      const isEmpty = value === "NaN" || (value === "0" && labels === "");
      if (value === undefined || isEmpty) continue;
      addShape(metrics, generalize(head), labels.match(/\b(?!quantile)\w+(?==")/g) ?? []);
    }
  }
}

/** Adds the metrics of a JSON response of `/v1/agent/metrics`. */
export function addJson(metrics: Shapes, text: string): void {
  // Consul fails to encode an interval in which a gauge is NaN.
  if (text.startsWith("json: unsupported value")) return;
  const lists = JSON.parse(text) as Record<string, readonly { Name: string; Labels: object }[]>;
  for (const type of ["Gauges", "Counters", "Samples"]) {
    for (const { Name, Labels } of lists[type] ?? []) {
      addShape(metrics, `${generalize(Name)} ${type}`, Object.keys(Labels));
    }
  }
}
