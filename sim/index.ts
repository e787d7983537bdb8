/** Entry point of scripts/sim.mjs. */
export { runCertificates } from "./certificates.ts";
export { runCores } from "./core-run.ts";
export { DATACENTER_MUTANTS, datacenterViolationOf } from "./datacenter-mutants.ts";
export {
  runDamagedDatacenter,
  runDatacenter,
  runLocks,
  shrinkDatacenter,
} from "./datacenter-run.ts";
export { BUILD_BOUNDS, LARGER_BOUNDS, explore } from "./explore.ts";
export { runHostile } from "./hostile-run.ts";
export { WEAKNESSES } from "./hostile-weaknesses.ts";
export { MUTANTS, violationOf } from "./mutants.ts";
export { runCluster, runDamagedCluster, runReads, shrinkCluster } from "./cluster-run.ts";
export { runMixedVersions } from "./mixed-versions.ts";
