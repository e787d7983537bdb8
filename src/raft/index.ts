/** Raft consensus: a pure core (core.ts), and the server that runs it on a clock, a disk and a network (raft.ts). */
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
export { configurationOf, isVoter, serverOf, votersOf } from "./configuration.ts";
export type { Change, Configuration, Server, ServerId, Suffrage } from "./configuration.ts";
export type { RaftStatus, ReadSafety, Role } from "./effects.ts";
export { isMoreUpToDate, toWalEntry } from "./entry.ts";
export type { Entry, Index, Position, Term } from "./entry.ts";
export { isHeartbeat } from "./messages.ts";
export { recoverByPeersJson } from "./peers-json.ts";
export type { PeersJsonOptions } from "./peers-json.ts";
export { startRaft } from "./raft.ts";
export { bootstrap, recoverCluster } from "./recover-cluster.ts";
export type { RecoveryOptions } from "./recover-cluster.ts";
export { memorySnapshotStore, openSnapshotStore } from "./snapshot-store.ts";
export { inspectStoredLog } from "./stored-log.ts";
export type { StoredLogInspection } from "./stored-log.ts";
export { StreamTransport } from "./transport.ts";
export type { IncomingConnection, TransportOptions } from "./transport.ts";
