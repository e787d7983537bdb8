export { metricsNaming, sendMetrics } from "./telemetry.ts";
export { dumpMetrics } from "./dump-metrics.ts";
