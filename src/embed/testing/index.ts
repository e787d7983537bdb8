/**
 * `rollcall/testing`: clusters with a simulated clock, for tests of programs that use Rollcall.
 *
 * @module rollcall/testing
 */
export { startCluster, type Cluster, type ClusterOptions } from "./cluster.ts";
export type { Latency, LinkConditions } from "../../platform/sim/index.ts";
