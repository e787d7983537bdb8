export { managementToken } from "./acl-login.ts";
export { AgentTasks } from "./agent-tasks.ts";
export { createBootstrapEntries } from "./config-entry.ts";
export { exportsOf } from "./exported-services.ts";
export { localMeshGateways } from "./federation-state.ts";
export type {
  AclContext,
  AutoConfigContext,
  BootstrapReset,
  CaContext,
  EndpointContext,
  Leadership,
  Locks,
  PeeringContext,
  PeeringWrites,
  Purges,
  Reports,
} from "./handler.ts";
export { valueOf } from "./handler.ts";
export { InstanceJoin } from "./instance-join.ts";
export { migrateIntentions } from "./legacy-intention-migration.ts";
export { localDelegate } from "./local-delegate.ts";
export { LockFences, type AcceptsFence } from "./lock-fences.ts";
export { LockQueues } from "./lock-queues.ts";
export { MissedRestores } from "./missed-restores.ts";
export { ServiceFeeds } from "./service-feeds.ts";
export { TimerBuckets } from "./timer-buckets.ts";
export {
  isDescribedAsInitial,
  isSecretMarked,
  markSecretPermanently,
  deleteTokens,
  markSecrets,
  pruneMarks,
} from "./deleted-secrets.ts";
export { isAutoConfigToken } from "./auto-config.ts";
