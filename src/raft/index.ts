/**
 * Raft consensus: a pure core (core/core.ts), and the server that runs it on a clock, a disk and a
 * network (raft.ts).
 */
export { RaftError } from "./api.ts";
export type {
  Handler,
  Peer,
  Raft,
  RaftErrorReason,
  RaftEvent,
  RaftOptions,
  ReadIndexRequest,
  SnapshotSink,
  SnapshotStore,
  StateMachine,
  StoredSnapshot,
  Transport,
} from "./api.ts";
export { CURRENT } from "./condition.ts";
export type { Condition } from "./condition.ts";
export { configurationOf, isVoter, serverOf, votersOf } from "./core/configuration.ts";
export type { Change, Configuration, Server, ServerId, Suffrage } from "./core/configuration.ts";
export type { RaftStatus, ReadSafety, Role } from "./core/effects.ts";
export { isMoreUpToDate, toWalEntry } from "./core/entry.ts";
export type { Entry, Index, Position, Term } from "./core/entry.ts";
export { isHeartbeat } from "./core/messages.ts";
export { recoverByPeersJson } from "./repair/peers-json.ts";
export type { PeersJsonOptions } from "./repair/peers-json.ts";
export { startRaft } from "./raft.ts";
export { prepareFirstState, type FirstSnapshot } from "./repair/create-log.ts";
export { bootstrap, recoverCluster } from "./repair/recover-cluster.ts";
export type { RecoveryOptions } from "./repair/recover-cluster.ts";
export { memorySnapshotStore, openSnapshotStore } from "./snapshots/snapshot-store.ts";
export { inspectStoredLog } from "./repair/stored-log.ts";
export type { StoredLogInspection } from "./repair/stored-log.ts";
export { StreamTransport } from "./transport/transport.ts";
export type { IncomingConnection, TransportOptions } from "./transport/transport.ts";
