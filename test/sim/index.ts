/** Entry point of scripts/sim/sim.ts. */
export { runCertificates } from "./security/certificates.ts";
export { runCores, runRestarts } from "./cores/core-run.ts";
export { DATACENTER_MUTANTS, datacenterViolationOf } from "./datacenter/datacenter-mutants.ts";
export {
  runDamagedDatacenter,
  runDatacenter,
  runLocks,
  shrinkDatacenter,
} from "./datacenter/datacenter-run.ts";
export { describeBounds, GATE_BOUNDS, NIGHTLY_BOUNDS } from "./cores/explore-bounds.ts";
export { explore } from "./cores/explore.ts";
export { runHostile } from "./security/hostile-run.ts";
export { WEAKNESSES } from "./security/hostile-weaknesses.ts";
export { MUTANTS, violationOf } from "./cluster/mutants.ts";
export {
  runCluster,
  runDamagedCluster,
  runReads,
  runRestores,
  shrinkCluster,
} from "./cluster/cluster-run.ts";
export { runOperator } from "./operator/operator-run.ts";
export { findDetectingSeed } from "./harness/seed-range.ts";
