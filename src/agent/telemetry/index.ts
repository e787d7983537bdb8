export { metricsNaming, sendMetrics, dumpMetrics } from "./telemetry.ts";
export { keyMetrics } from "./key-metrics.ts";
