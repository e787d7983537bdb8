/**
 * The rules that turn responses of the HTTP API into verdicts. The web UI, the command line
 * and the notifications share them, so they run in browsers too.
 */
export * from "./current-overview.ts";
export * from "./datacenters.ts";
export { demoDirectoryName, type DatacenterFacts, type Fact, type Facts } from "./facts.ts";
export { worstLevel, type Level, type Outcome, type Problem } from "./findings.ts";
export * from "./instances.ts";
export { UNREACHABLE_RUNBOOK } from "./link-topics.ts";
export * from "./member-faults.ts";
export {
  byExplanation,
  formatCrash,
  formatRollback,
  isPlannedCheck,
  PLANNED_MAX_MS,
  PLANNED_OUTPUTS,
  processStateOf,
  RECOVERED_OUTPUT,
  reportsFault,
  runCheckId,
} from "./process-checks.ts";
export * from "./read-facts.ts";
export * from "./rollouts.ts";
export { rolloutProblemsOf } from "./rollouts-topic.ts";
export * from "./rule-faults.ts";
export * from "./run-metadata.ts";
export { serversOf, type Server } from "./servers-topic.ts";
export * from "./servers.ts";
export * from "./services-overview.ts";
export * from "./settings-version.ts";
export * from "./similar-names.ts";
export * from "./status.ts";
export * from "./storage.ts";
export * from "./topics.ts";
