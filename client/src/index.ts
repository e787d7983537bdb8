/// <reference lib="esnext.disposable" preserve="true" />
export { Client, type ClientOptions } from "./client.ts";
export type * from "./endpoints.ts";
export {
  ApiError,
  InvalidConfigError,
  LockConflictError,
  NoAnswerError,
  NoInstanceError,
  UndoError,
} from "./errors.ts";
export type { LiveConfig, LiveConfigOptions, StandardSchema } from "./live-config.ts";
export { LockLostError, type Fence, type Lock, type LockOptions } from "./lock.ts";
export type { HealthReport, Registration, RegistrationOptions } from "./registration.ts";
export type { CallOptions, CallRequest, Consistency, Endpoint, Options } from "./request.ts";
export type { Instance } from "./resolve.ts";
export type { Resolver, ResolverOptions } from "./resolver.ts";
export type { CheckStatus } from "./resources/agent.ts";
export type { ConfigEntries, ConfigEntryInput, ConfigKind } from "./resources/config.ts";
export { KvEntry, type KvVersion, type Value } from "./resources/kv.ts";
export type { Operation, OperationResult, TxnOutcome } from "./resources/txn.ts";
export type { Runtime, Timer } from "./runtime.ts";
export type { ServiceFetch } from "./service-fetch.ts";
export type { TlsOptions } from "./node-fetch.ts";
export type { Answer } from "./transport.ts";
export type { UndoOptions, UndoPlan, UndoStep } from "./undo.ts";
export type { Watch, WatchOptions } from "./watch.ts";
