/** `/v1/agent/metrics`: the agent's metrics as JSON, or in the text format of Prometheus. */
import {
  any,
  float,
  int,
  jsonEncoder,
  list,
  map,
  struct,
  text,
  type Static,
} from "../../model/index.ts";
import {
  METRICS_INTERVAL_MS,
  processText,
  PROMETHEUS_TYPE,
  prometheusText,
  intervalTimestamp,
  standardDeviation,
  type Aggregate,
  type MetricsInterval,
} from "../../platform/index.ts";
import { ownNode } from "../permission.ts";
import { TOKEN_PARAMETERS } from "../query-options.ts";
import type { HttpRequest } from "../request.ts";
import {
  BACKLOG_MAX_BYTES,
  jsonBody,
  respond,
  respondEmpty,
  streamPiece,
  textBody,
  type HttpResponse,
} from "../response.ts";
import { defineRoute } from "../route.ts";

/** The descriptions of the fields that all kinds of metrics have. */
const MEANINGS = {
  Name: "The metric name, including the `telemetry.metrics_prefix` prefix.",
};

const LABELS = map(text(), {
  description: "The name/value labels that identify this series within the metric.",
});
const SampledValue = struct("SampledValue", {
  Name: text({ description: MEANINGS.Name }),
  Count: int({ description: "The number of measurements in the interval." }),
  Rate: float({
    description: "The sum of the measurements divided by the interval length in seconds.",
  }),
  Sum: float({
    description: "The sum of the measurements in the interval, in the metric's unit.",
  }),
  Min: float({ description: "The smallest measurement in the interval." }),
  Max: float({ description: "The largest measurement in the interval." }),
  Mean: float({ description: "The average of the measurements in the interval." }),
  Stddev: float({ description: "The standard deviation of the measurements in the interval." }),
  Labels: LABELS,
});
const MetricsSummary = struct("MetricsSummary", {
  Timestamp: text({
    description: "The start of the 10-second interval that these metrics cover.",
  }),
  Gauges: list(
    struct("GaugeValue", {
      Name: text({ description: MEANINGS.Name }),
      Value: float({ description: "The gauge's latest value, in the metric's unit." }),
      Labels: LABELS,
    }),
    { description: "Metrics that report a current value, such as memory usage." },
  ),
  Points: list(any(), {
    description: "Always empty. Included for client compatibility.",
  }),
  Counters: list(SampledValue, {
    description: "Metrics that count events. `Sum` is the count within the interval.",
  }),
  Samples: list(SampledValue, {
    description: "Metrics that measure individual events, such as request duration.",
  }),
});
const summaryBody = jsonBody(MetricsSummary);
const toPrettyJson = jsonEncoder(MetricsSummary, "pretty");

const ACCEPTS_PROMETHEUS = /application\/openmetrics-text|text\/plain;\s*version=0\.4\.0/;

function getMetrics(request: HttpRequest): HttpResponse {
  const { config, context, query } = request;
  const wantsText =
    query.get("format") === "prometheus" || ACCEPTS_PROMETHEUS.test(request.header("accept"));
  if (!wantsText) return respond(summaryBody(summarize(context.agent.metrics())));
  if (config.telemetry.prometheusRetentionMs > 0) {
    const text = prometheusText(context.agent.totalMetrics()) + processText(context.platform.host);
    return respond(textBody(text, PROMETHEUS_TYPE));
  }
  const text = "Prometheus is not enabled since its retention time is not positive";
  // Clients depend on this status of Consul: some read these metrics first, and give up after an
  // error.
  return respondEmpty(200, ["X-Consul-Reason", text]);
}

/** Writes the metrics of each interval, until the client disconnects. */
function streamMetrics({ context }: HttpRequest): HttpResponse {
  const { agent, platform } = context;
  return {
    status: 200,
    headers: [],
    body: undefined,
    stream: (sink) => {
      let timer: Disposable;
      const waitForInterval = (): void => {
        timer = platform.clock.after(METRICS_INTERVAL_MS, () => {
          if (sink.backlogBytes <= BACKLOG_MAX_BYTES) {
            sink.write(streamPiece(`${toPrettyJson(summarize(agent.metrics()))}\n`));
          }
          waitForInterval();
        });
      };
      waitForInterval();
      return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
    },
  };
}

function summarize(measured: MetricsInterval): Static<typeof MetricsSummary> {
  return {
    Timestamp: intervalTimestamp(measured),
    Gauges: measured.gauges.map(({ name, value, labels = [] }) => ({
      Name: name,
      Value: value,
      Labels: Object.fromEntries(labels),
    })),
    Points: [],
    Counters: measured.counters.map(sampledValue),
    Samples: measured.samples.map(sampledValue),
  };
}

function sampledValue(aggregate: Aggregate): Static<typeof SampledValue> {
  const { name, labels, count, sum, min, max } = aggregate;
  return {
    Name: name,
    Count: count,
    Rate: sum / (METRICS_INTERVAL_MS / 1000),
    Sum: sum,
    Min: min,
    Max: max,
    Mean: count === 0 ? 0 : sum / count,
    Stddev: standardDeviation(aggregate),
    Labels: Object.fromEntries(labels),
  };
}

export const agentMetricsRoutes = [
  defineRoute("/v1/agent/metrics", "Agent", {
    scope: "cluster",
    isVital: true,
    GET: {
      summary: "Get metrics for the last 10-second interval",
      permission: ownNode("agent", "read"),
      query: {
        ...TOKEN_PARAMETERS,
        format: {
          description:
            "Set to `prometheus` for the Prometheus text format, which requires `telemetry.prometheus_retention_time`. Default: JSON.",
          type: "text",
        },
      },
      responses: {
        200: {
          description:
            "The metrics; empty for Prometheus if telemetry.prometheus_retention_time is 0",
          schema: MetricsSummary,
          orText: PROMETHEUS_TYPE,
        },
      },
      handle: getMetrics,
    },
  }),
  defineRoute("/v1/agent/metrics/stream", "Agent", {
    scope: "cluster",
    isVital: true,
    GET: {
      summary: "Stream metrics every 10 seconds",
      permission: ownNode("agent", "read"),
      query: TOKEN_PARAMETERS,
      responses: {
        200: { description: "A JSON object for each interval", contentType: "application/json" },
      },
      handle: streamMetrics,
    },
  }),
];
