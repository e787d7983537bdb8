/** Public interfaces of Raft: the server, its options, what its caller provides, and its errors. */
import type { Steps } from "../collections/index.ts";
import type { Clock, Disk, Logger, Random, Scheduler } from "../platform/index.ts";
import type { Condition } from "./condition.ts";
import type { Change, Configuration, ServerId } from "./core/configuration.ts";
import type { CoreOptions } from "./core/core-state.ts";
import type { RaftStatus, ReadSafety, RefusalReason } from "./core/effects.ts";
import type { Entry, Index, Position, Term } from "./core/entry.ts";
import type {
  InstallSnapshotRequest,
  InstallSnapshotResponse,
  Request,
  Response,
} from "./core/messages.ts";
import type { SnapshotMeta } from "./core/raft-log.ts";
import type { Rules } from "./core/rules.ts";
import type { Wal } from "./wal/index.ts";

export interface RaftOptions<Result> extends Omit<
  CoreOptions,
  "rules" | "random" | "supportsPreVote" | "faultOfCommand"
> {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  /**
   * Stores small files, such as the mark of a damaged server, next to `wal` and `snapshots`, which
   * the caller has opened.
   */
  readonly disk: Disk;
  readonly directory: string;
  readonly wal: Wal;
  readonly snapshots: SnapshotStore;
  readonly transport: Transport;
  readonly stateMachine: StateMachine<Result>;
  readonly snapshotIntervalMs: number;
  readonly snapshotThreshold: number;
  /**
   * Whether to take a snapshot before `snapshotThreshold`, once the new entries have outgrown the
   * last snapshot. This shortens the restart of a server with a small state. Default: false.
   */
  readonly takesEarlySnapshots?: boolean;
  /** Time between two passes that read all stored files. Default: a day. */
  readonly verifyIntervalMs?: number;
  /** Whether a server supports pre-votes: hashicorp/raft does since 1.7. Defaults to true. */
  readonly supportsPreVote?: (id: ServerId) => boolean;
  /**
   * Returns the current address of a server, which can be newer than the one in the configuration.
   */
  readonly addressOf?: (id: ServerId, configured: string | undefined) => string | undefined;
  /**
   * Calls `serveReadIndex` on the leader. Without this function, `followerRead` resolves to false.
   */
  readonly requestReadIndex?: (
    leader: Peer,
    request: ReadIndexRequest,
    limits: Readonly<{ signal: AbortSignal; timeoutMs: number }>,
  ) => Promise<Index>;
  readonly rules?: Rules;
}

export interface ReadIndexRequest {
  readonly follower: ServerId;
  /** The follower's term after its reads arrived. */
  readonly term: Term;
  readonly safety: ReadSafety;
}

export type RaftEvent =
  | Readonly<{ kind: "status" } & RaftStatus>
  /** The `kind` or `hasState` of the condition has changed. */
  | Readonly<{ kind: "condition"; condition: Condition }>
  /** The server has stopped for a repair. Call `startRaft` again with the same options. */
  | Readonly<{ kind: "restart" }>
  /** The server has stopped after an internal error. */
  | Readonly<{ kind: "failed"; error: Error }>;

export interface CommandChunk {
  readonly data: Uint8Array;
  readonly extensions?: Uint8Array | undefined;
}

export interface Raft<Result> extends AsyncDisposable {
  readonly status: RaftStatus;
  readonly configuration: Configuration;
  readonly configurationIndex: Index;
  readonly lastIndex: Index;
  readonly commitIndex: Index;
  readonly applied: Position;
  /**
   * Milliseconds since the last contact with a leader: 0 on the leader, undefined if there was
   * none.
   */
  readonly lastContactMs: number | undefined;
  /**
   * Milliseconds since the state machine was last known to have all committed entries; undefined if
   * never.
   */
  readonly stateAgeMs: number | undefined;
  readonly condition: Condition;
  readonly lastTerm: Term;
  leader(): Peer | undefined;
  /**
   * Returns the milliseconds since a follower's last response to this leader; Infinity if there was
   * none.
   */
  lastResponseMs(id: ServerId): number;
  subscribe(listener: (event: RaftEvent) => void): Disposable;
  /**
   * Marks this server as damaged, because its state differs from that of a majority. The mark takes
   * effect at once. Resolves once the mark is on disk.
   */
  markDamaged(reason: string): Promise<void>;
  /**
   * Reports why this server cannot keep up with the log, if the cause is outside of Raft, such as a
   * full heap. Undefined reports that the stall has ended.
   */
  setStall(reason: string | undefined): void;

  /**
   * Resolves with the result of the local state machine once the command is committed and applied.
   * Commands that are proposed without a pause enter the log in order, up to the first refused one.
   *
   * @throws {RaftError}
   */
  apply(data: Uint8Array): Promise<Result>;
  /**
   * Proposes a command that is split into several entries. Either all of them are accepted, in
   * order, or none is. Otherwise it behaves like `apply`.
   */
  applyAll(pieces: readonly CommandChunk[]): Promise<readonly Result[]>;
  /** Resolves once all preceding entries are applied here. */
  barrier(): Promise<void>;
  /** Resolves once the local state contains every write that was acknowledged before this call. */
  readIndex(safety: ReadSafety): Promise<Index>;
  /**
   * Waits until a server that does not lead can answer a linearizable read from its own state.
   * Resolves to false if no leader responds, or this server is too far behind: the caller must then
   * send its read to the leader.
   */
  followerRead(safety: ReadIndexRequest["safety"]): Promise<boolean>;
  /**
   * Returns the read index for a follower.
   *
   * @throws {RaftError} if this server does not lead in the term of the request
   */
  serveReadIndex(request: ReadIndexRequest): Promise<Index>;
  /**
   * Resolves once the change is committed.
   *
   * @param latestIndex if not 0, the change is refused unless the current configuration has this
   *   index
   */
  change(change: Change, latestIndex?: Index): Promise<Index>;
  transferLeadership(to?: ServerId): Promise<void>;
  snapshot(): Promise<StoredSnapshot>;
  /**
   * Removes the entries up to an applied index from this server's disk, with the snapshots before
   * it and the files that repairs have set aside. After an error, repeat the call.
   */
  eraseThrough(index: Index): Promise<void>;
  /**
   * Replaces the state of the whole cluster; leader only. Resolves once a majority has stored the
   * new state. Pending writes are rejected with "restored".
   *
   * @param index the last index in the snapshot; the index of the restored state is greater
   * @param install updates the local state machine; without it, the stored snapshot is read back
   * @throws {RaftError} after "leadershipLost", the state may still have been replaced
   */
  restore(slices: AsyncIterable<Uint8Array>, index: Index, install?: () => void): Promise<void>;
}

export interface StateMachine<Result> {
  /**
   * Applies a command. Called in log order on every server; must be deterministic. An exception
   * makes this server damaged.
   */
  apply(entry: Entry): Result;
  /**
   * Does the same as `apply`, and yields during a long command, so that heartbeats continue. Until
   * the last step, reads and `snapshot` must see the state before the entry. If Raft stops, it does
   * not run the remaining steps.
   */
  readonly applyInSteps?: (entry: Entry) => Steps<Result>;
  /**
   * Returns why a command from another server must not be stored, or undefined. Called for every
   * entry: must be fast.
   */
  faultOf?(entry: Entry): string | undefined;
  /**
   * Returns the current state in slices that are each produced quickly. Later changes must not
   * affect them.
   */
  snapshot(): Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  /** Replaces the state with that of a snapshot. If it throws, the state has not changed. */
  restore(slices: AsyncIterable<Uint8Array>): Promise<void>;
  /** Returns to the state before the first entry. */
  reset(): void;
  /**
   * Decodes a snapshot from another server before it is stored. Without this function it is not
   * checked.
   *
   * @returns a function that replaces the state by it
   * @throws {Error} if the snapshot is invalid
   */
  decode?(slices: AsyncIterable<Uint8Array>): Promise<() => void>;
}

export interface StoredSnapshot extends SnapshotMeta {
  readonly id: string;
  readonly sizeBytes: number;
}
export interface SnapshotSink {
  write(bytes: Uint8Array): Promise<void>;
  /**
   * Ends the data and makes it durable, which is the slow part of `commit`. The snapshot does not
   * exist yet.
   */
  flush(): Promise<void>;
  /** Resolves once the snapshot is durable and can be the newest. */
  commit(): Promise<StoredSnapshot>;
  abort(): Promise<void>;
}
export interface SnapshotStore {
  readonly newest: StoredSnapshot | undefined;
  /** The stored snapshots, newest first. */
  readonly all: readonly StoredSnapshot[];
  create(meta: SnapshotMeta): Promise<SnapshotSink>;
  remove(snapshot: StoredSnapshot): Promise<void>;
  /**
   * Deletes the snapshots before an index, and the remains of incomplete and deleted ones.
   *
   * @throws {RollcallError} `disk/failed` if any of their files is left
   */
  removeBefore(index: Index): Promise<void>;
  /** Removes a snapshot from the store, but keeps its files for an operator if it can. */
  setAside(snapshot: StoredSnapshot): Promise<void>;
  /**
   * Reads the snapshot, and sets it aside if it is damaged.
   *
   * @returns whether it is still stored
   */
  verify(snapshot: StoredSnapshot): Promise<boolean>;
  /**
   * Reads the bytes of a snapshot in slices.
   *
   * @throws {RollcallError} `disk/failed`; if the checksum does not match, before the last slice
   */
  read(snapshot: StoredSnapshot): AsyncIterable<Uint8Array>;
}

export interface Peer {
  readonly id: ServerId;
  readonly address: string;
}
/**
 * Handles a request from another server. For InstallSnapshot, `body` has the bytes of the snapshot.
 */
export type Handler = (
  request: Request,
  body: AsyncIterable<Uint8Array> | undefined,
) => Promise<Response>;
/**
 * Carries requests between Raft servers. A request whose promise rejects may still have arrived.
 */
export interface Transport {
  send(to: Peer, request: Request): Promise<Response>;
  sendSnapshot(
    to: Peer,
    request: InstallSnapshotRequest,
    body: AsyncIterable<Uint8Array>,
  ): Promise<InstallSnapshotResponse>;
  /** Sets the handler of incoming requests. A request that it rejects is not answered. */
  serve(handler: Handler): Disposable;
}

export type RaftErrorReason =
  | RefusalReason
  | "shutdown"
  | "stopped"
  | "nothingToSnapshot"
  | "disk"
  | "diskOutage";

const TEXTS: Readonly<Record<RaftErrorReason, string>> = {
  notLeader: "node is not the leader",
  leadershipLost: "leadership lost while committing log",
  restored: "snapshot restored while committing log",
  restoreFailed: "failed to restore snapshot",
  transferring: "leadership transfer in progress",
  timeout: "leadership transfer timeout",
  noTarget: "cannot find peer",
  impairedTarget: "the server is stalled or damaged, and cannot lead",
  busy: "timed out enqueuing operation",
  configurationChanged: "configuration changed since prevIndex",
  invalidConfiguration: "need at least one voter in configuration",
  shutdown: "raft is already shutdown",
  stopped: "server stopped while committing log",
  nothingToSnapshot: "nothing new to snapshot",
  configurationPending: "cannot take snapshot now, wait until the configuration entry is committed",
  disk: "failed to write to the log",
  diskOutage: "failed to write while committing log",
};

/**
 * The error of a call to Raft. If its text contains `while committing log`, the command is in the
 * log, and may be applied or have been applied. After any other error, the command is never
 * applied.
 */
export class RaftError extends Error {
  readonly reason: RaftErrorReason;
  constructor(reason: RaftErrorReason, detail?: string) {
    super(detail === undefined ? TEXTS[reason] : `${TEXTS[reason]}: ${detail}`);
    this.name = "RaftError";
    this.reason = reason;
  }
}
