/** All workloads, in the order of the page. */
import type { Comparison, Workload } from "../harness/workload.ts";
import { surveyWorkload } from "../survey/survey.ts";
import { clusterWorkload } from "./cluster.ts";
import { coldWorkload } from "./cold.ts";
import { failoverWorkload, leaderRestartWorkload } from "./failover.ts";
import { fleetWorkload, largeFleetWorkload } from "./fleet.ts";
import { growthWorkload } from "./growth.ts";
import { idleWorkload } from "./idle.ts";
import { mixWorkload } from "./mix.ts";
import { overloadWorkload } from "./overload.ts";
import { scaleOutWorkload } from "./scale-out.ts";
import { serverWorkload } from "./server.ts";
import { sizingWorkload } from "./sizing.ts";
import { smallWorkload } from "./small.ts";
import { startWorkload } from "./start.ts";
import { wanWorkload } from "./wan.ts";
import { writesWorkload } from "./writes.ts";

export const COMPARISONS: readonly Comparison[] = [
  mixWorkload,
  fleetWorkload,
  largeFleetWorkload,
  smallWorkload,
  growthWorkload,
  wanWorkload,
  serverWorkload,
  overloadWorkload,
  writesWorkload,
  clusterWorkload,
  failoverWorkload,
  leaderRestartWorkload,
  startWorkload,
  idleWorkload,
  coldWorkload,
];
export const WORKLOADS: readonly Workload[] = [
  ...COMPARISONS,
  scaleOutWorkload,
  sizingWorkload,
  surveyWorkload,
];
