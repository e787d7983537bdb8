export { metricsNaming, sendMetrics, dumpMetrics, telemetryWarnings } from "./telemetry.ts";
export { keyMetrics } from "./key-metrics.ts";
