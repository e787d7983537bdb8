/**
 * A typed client of the HTTP API of Rollcall and Consul. Start with {@link Client}.
 *
 * @module @rollcall/client
 */
/// <reference lib="esnext.disposable" preserve="true" />
export type { ErrorReason, MissingPermission } from "./classify-error.ts";
export { Client, type ClientOptions } from "./client.ts";
export type * from "./endpoints.ts";
export {
  ApiError,
  InvalidConfigError,
  LockConflictError,
  NoAnswerError,
  NoInstanceError,
  PlanError,
  UndoError,
} from "./errors.ts";
export type { LiveConfig, LiveConfigOptions, StandardSchema } from "./live-config.ts";
export { LockLostError, type Fence, type Lock, type LockOptions } from "./lock.ts";
export type { CopyOptions, KeyChange, WriteKeysOptions } from "./plan/plan-keys.ts";
export type { RestoreKeyOptions, RestoreKeyPlan } from "./plan/plan-restore.ts";
export type { UndoOptions } from "./plan/plan-undo.ts";
export type {
  KeyContent,
  LeftOut,
  Plan,
  PlanOptions,
  PlanResult,
  PlanStep,
  UndoPlan,
  UndoStep,
} from "./plan/plan.ts";
export type { HealthReport, Registration, RegistrationOptions } from "./registration.ts";
export type { CallOptions, CallRequest, Consistency, Endpoint, Options } from "./request.ts";
export type { Instance } from "./resolve.ts";
export type { Resolver, ResolverOptions } from "./resolver.ts";
export type {
  Acl,
  AclAuthMethods,
  AclBindingRules,
  AclPolicies,
  AclRoles,
  AclTokens,
} from "./resources/acl.ts";
export type { Agent, CheckStatus, Pool } from "./resources/agent.ts";
export type { Catalog, ServiceTags } from "./resources/catalog.ts";
export type { Config, ConfigEntries, ConfigEntryInput, ConfigKind } from "./resources/config.ts";
export type { Coordinates } from "./resources/coordinate.ts";
export type { Events } from "./resources/event.ts";
export type { Health, InstanceOptions } from "./resources/health.ts";
export type { History } from "./resources/history.ts";
export type { Intentions } from "./resources/intention.ts";
export { KvEntry, type Flags, type Kv, type KvVersion, type Value } from "./resources/kv.ts";
export type { Operator } from "./resources/operator.ts";
export type { Peerings } from "./resources/peering.ts";
export type { Planner } from "./resources/planner.ts";
export type { Queries } from "./resources/query.ts";
export type { Sessions } from "./resources/session.ts";
export type { Snapshots } from "./resources/snapshot.ts";
export type { RaftStatus } from "./resources/status.ts";
export type { Operation, OperationResult, TxnOutcome } from "./resources/txn.ts";
export type { UsageReports } from "./resources/usage.ts";
export type { Runtime, Timer } from "./runtime.ts";
export type { ServiceFetch } from "./service-fetch.ts";
export type { TlsOptions } from "./node-fetch.ts";
export type { Answer } from "./transport.ts";
export type { Watch, WatchOptions } from "./watch.ts";
