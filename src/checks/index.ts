export type {
  AliasedChecks,
  CatalogChecks,
  CheckResult,
  LocalChecks,
  RunningCheck,
} from "./check-context.ts";
export { decisiveChecks } from "./alias.ts";
export { daemonAddress } from "./docker.ts";
export { GRPC_HEALTH_PATH } from "./grpc.ts";
export { OutputSchedule } from "./output-schedule.ts";
export { startCheck } from "./start-check.ts";
export {
  criticalSince,
  deregisterAfterMs,
  dueForDeregistration,
  MIN_DEREGISTER_AFTER_MS,
  REAP_INTERVAL_MS,
  type ReapableCheck,
} from "./reaper.ts";
export { Timetable } from "./timetable.ts";
