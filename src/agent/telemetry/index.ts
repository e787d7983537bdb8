export { metricsNaming, sendMetrics, dumpMetrics } from "./telemetry.ts";
