/**
 * All workloads, in the order of the page. A workload has:
 *
 * - `name`, and for the page `title` and `description`
 * - `rows`: `title`, `unit` and `better` ("higher" or "lower") by the ID of a row
 * - `compares`: the products that it measures besides Rollcall and Consul; "previous" is an earlier
 *   release of Rollcall
 * - `limitSeconds`: the time after which it counts as failed
 * - `fullRounds`: its number of rounds, if it is not 5
 * - `isOptional`: it runs only if it is named, and the page has only the rows that were measured
 * - `settings`: the defaults of the values that `--set` changes; `description` is then a function
 *   that takes them
 * - `run(context)`, which calls `record` once for each row, product and round;
 *   harness/run-workload.mjs has the context
 */
import cluster from "./cluster.mjs";
import cold from "./cold.mjs";
import failover from "./failover.mjs";
import fleet from "./fleet.mjs";
import idle from "./idle.mjs";
import mix from "./mix.mjs";
import overload from "./overload.mjs";
import server from "./server.mjs";
import sizing from "./sizing.mjs";
import small from "./small.mjs";
import start from "./start.mjs";

export const COMPARISONS = [
  mix,
  fleet,
  small,
  server,
  overload,
  cluster,
  failover,
  start,
  idle,
  cold,
];
export const WORKLOADS = [...COMPARISONS, sizing];
