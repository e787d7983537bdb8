/**
 * A server of the explorer: a Raft core, its disk, and the work that its driver has not finished.
 * This file lists the steps that a server can take, and explore-step.ts executes them.
 *
 * There are no clocks: a timeout is a step like any other and possible at any time. Therefore,
 * voters do not refuse votes because of a current leader, there is no pre-vote, and leaders stay
 * leaders without a quorum. This allows more behavior than real timers, so the invariants also hold
 * with them. A leadership transfer is such a timeout too. Only reads send heartbeats.
 *
 * An exploration with leases covers a moment that is shorter than any timeout. Earlier leases and
 * refusals of votes have ended, and those that begin in it never end. Servers use pre-votes, and
 * only a server that refuses no votes can reach its election timeout.
 */
import { serverOf, type Change, type ServerId } from "../../../src/raft/core/configuration.ts";
import type { Partner } from "../../../src/raft/core/core-state.ts";
import type { RaftCore } from "../../../src/raft/core/core.ts";
import type { RpcId } from "../../../src/raft/core/effects.ts";
import type { Position } from "../../../src/raft/core/entry.ts";
import type { InstallSnapshotRequest } from "../../../src/raft/core/messages.ts";
import { server, type Message as RaftMessage } from "../../../src/raft/core/testkit.ts";
import {
  afterWrite,
  damagesOf,
  logOf,
  type Damage,
  type Disk,
  type ExploredMutation,
  type LogWrite,
  type Snapshot,
} from "./explore-disk.ts";

/** A follower's request for a read index, or the leader's response with that index. */
export interface ReadMessage {
  readonly kind: "read request" | "read index";
  readonly from: ServerId;
  readonly to: ServerId;
  /** The `startCount` of the follower. */
  readonly startCount: number;
  /** The follower's term, and in a response also the read index. */
  readonly read: Position;
}

/** `content` is the snapshot that follows an InstallSnapshot request. */
export type CoreMessage = RaftMessage & { readonly content?: string };
export type Message = CoreMessage | ReadMessage;

/** A snapshot on its way through the `SnapshotGate`: onto the disk, and then into the core. */
export interface Arrival {
  readonly snapshot: Snapshot;
  readonly isStored: boolean;
  /** The leader's request. Undefined for the backup that this server restores itself. */
  readonly source: Readonly<{ rpc: RpcId; request: InstallSnapshotRequest }> | undefined;
}

export interface ServerState {
  readonly core: RaftCore;
  /** Whether the server has refused to start. */
  readonly isDown: boolean;
  /** Number of restarts. Responses to requests from before a restart are dropped. */
  readonly startCount: number;
  readonly disk: Disk;
  /** The snapshot after which the core's log continues. */
  readonly snapshot: Snapshot;
  /** Writes that are not durable yet. */
  readonly writes: readonly LogWrite[];
  /** The partner that the file will have once all `partnerWrites` are done. */
  readonly partner: Partner | undefined;
  readonly partnerWrites: readonly (Partner | undefined)[];
  readonly arrivals: readonly Arrival[];
  /** Received requests without a reply yet. */
  readonly requests: ReadonlyMap<RpcId, CoreMessage>;
  /** A follower's request for a read index that this leader has not answered yet. */
  readonly readRequest: ReadMessage | undefined;
  /** The read index that this follower must apply before it reads. */
  readonly readIndex: Position | undefined;
}

export type ServerStep =
  /** The election timeout expires: the server campaigns. */
  | Readonly<{ kind: "timeout" }>
  /** A restarted server asks the voters whether it was their leader. */
  | Readonly<{ kind: "ask" }>
  /** A long time passes. Only the initial state is built with this step. */
  | Readonly<{ kind: "age" }>
  /** Retries failed requests and sends the commit index. */
  | Readonly<{ kind: "tick" }>
  | Readonly<{ kind: "propose" }>
  | Readonly<{ kind: "change"; change: Change }>
  | Readonly<{ kind: "read" }>
  /** Stores a snapshot of the committed entries. The compaction of the log is a later write. */
  | Readonly<{ kind: "snapshot" }>
  /** Begins to restore a backup whose index exceeds the last index of the log by `ahead`. */
  | Readonly<{ kind: "restore"; ahead: number }>
  /** Takes one of the `arrivals` to its next stage. */
  | Readonly<{ kind: "arrive"; place: number }>
  /** The oldest write of the log becomes durable. */
  | Readonly<{ kind: "sync" }>
  /** The oldest write or deletion of `partner.json` becomes durable. */
  | Readonly<{ kind: "save partner" }>
  /** The server crashes and restarts with the first `synced` of its writes. */
  | Readonly<{ kind: "crash"; synced: number }>
  /** The server crashes and restarts with a damaged file. */
  | Readonly<{ kind: "damage"; damage: Damage }>
  /** The server discards its log and its snapshots for a repair, and restarts. */
  | Readonly<{ kind: "discard" }>
  | Readonly<{ kind: "receive"; message: Message }>
  /** The sender is notified that the message is lost. */
  | Readonly<{ kind: "lose"; message: CoreMessage }>;

/** The kinds of steps that an exploration may take only a given number of times. */
export const BUDGETS = [
  "timeouts",
  "proposals",
  "crashes",
  "losses",
  "damages",
  "changes",
  "snapshots",
  "restores",
  "reads",
] as const;
export type Budget = (typeof BUDGETS)[number];

export interface PossibleStep {
  readonly step: ServerStep;
  /** Undefined if the step is free. */
  readonly budget: Budget | undefined;
}

/** Returns the steps that a server can take without a message. */
export function possibleSteps(
  state: ServerState,
  ids: readonly ServerId[],
  mutation: ExploredMutation,
): readonly PossibleStep[] {
  if (state.isDown) return [];
  const { core, disk, writes, arrivals, partnerWrites, snapshot } = state;
  const { hasFailedRestore } = core.state;
  const steps: PossibleStep[] = [];
  const add = (step: ServerStep, budget?: Budget): void => void steps.push({ step, budget });

  if (core.role === "leader") {
    add({ kind: "tick" });
    add({ kind: "propose" }, "proposals");
    for (const change of changesOf(core, ids)) add({ kind: "change", change }, "changes");
    for (const ahead of [0, 1]) add({ kind: "restore", ahead }, "restores");
  } else {
    const { refuseVotesUntil, resumption } = core.state;
    const hasLeases = mutation.hasLeases === true;
    if (!hasLeases || refuseVotesUntil <= 0) add({ kind: "timeout" }, "timeouts");
    if (hasLeases && resumption?.askAt === 0) add({ kind: "ask" });
    // The failure of a restore has used its own budget already.
    if (core.lastIndex > 0) add({ kind: "discard" }, hasFailedRestore ? undefined : "damages");
  }
  if (core.leader !== undefined) add({ kind: "read" }, "reads");
  if (core.commitIndex > snapshot.index && !hasFailedRestore) {
    add({ kind: "snapshot" }, "snapshots");
  }

  if (canSync(state, mutation)) add({ kind: "sync" });
  if (partnerWrites.length > 0) add({ kind: "save partner" });
  // Snapshots pass the gate one at a time.
  const stored = arrivals.findIndex(({ isStored }) => isStored);
  for (const place of stored >= 0 ? [stored] : arrivals.keys()) add({ kind: "arrive", place });

  for (let synced = 0; synced <= writes.length; synced += 1) {
    add({ kind: "crash", synced }, "crashes");
  }
  for (const damage of damagesOf(disk)) add({ kind: "damage", damage }, "damages");
  return steps;
}

/** Whether a write of the log waits, and nothing holds back its report (`DiskWriter.holdUntil`). */
function canSync(
  { writes, arrivals, partnerWrites }: ServerState,
  { driver }: ExploredMutation,
): boolean {
  const isDeletingPartner =
    partnerWrites.includes(undefined) && driver !== "acknowledges before its partner is deleted";
  return writes.length > 0 && !isDeletingPartner && !arrivals.some(({ isStored }) => isStored);
}

function changesOf({ configuration }: RaftCore, ids: readonly ServerId[]): readonly Change[] {
  return ids.flatMap((id): Change[] => {
    const suffrage = serverOf(configuration, id)?.suffrage;
    const { address } = server(id, "voter");
    const toggle: Change =
      suffrage === "voter" ? { kind: "demote", id } : { kind: "addVoter", id, address };
    return suffrage === undefined ? [toggle] : [toggle, { kind: "remove", id }];
  });
}

/** Returns a server's log, including writes that are not durable yet. */
export function currentLogOf({ snapshot, disk, writes }: ServerState): string {
  return logOf(snapshot, writes.reduce(afterWrite, disk).entries);
}

/** Returns a key that is equal for states with the same future behavior. */
export function keyOf({ core: { state }, writes, requests, ...driver }: ServerState): string {
  const { options, term, vote, role, commitIndex, durableIndex, durableTerm, lost } = state;
  const { leadership, durableTicket, log, leader, partner, hasFailedRestore } = state;
  const progress = [...(leadership?.progress ?? [])].map(([id, peer]) => {
    const { matchIndex, nextIndex, mode, inflight, isLoading, sentCommit, removedBy } = peer;
    const rounds = [peer.heartbeats, peer.sentRound, peer.acceptedRound];
    const removal = removedBy && [removedBy, peer.failures > 0];
    return [id, matchIndex, nextIndex, mode, inflight, isLoading, sentCommit, rounds, removal];
  });
  const { firstIndex, round, reads, restoring, restoreIndex } = leadership ?? {};

  return plain([
    [driver, writes.map((write) => ({ ...write, ticket: 0 })), [...requests]],
    [options.id, term, vote, role, leader, commitIndex, durableIndex, durableTerm, log.firstIndex],
    [lost, partner, hasFailedRestore, state.refusedLeader?.term],
    [...state.votes].flatMap(([id, isGranted]) => (isGranted ? [id] : [])).sort(),
    [firstIndex, round, reads, restoring, restoreIndex, progress],
    state.deferred.map(({ ticket, effect }) => [ticket - durableTicket, effect]),
    state.unsynced.map(({ ticket, term, lastIndex }) => [ticket - durableTicket, term, lastIndex]),
  ]);
}

/** Returns the part of a key that matters only in an exploration with leases. */
export function leaseKeyOf({ core: { state } }: ServerState): string {
  const { refuseVotesUntil, hardStateAt, lastContactAt, resumption, returnedLeader } = state;
  const accepted = [...(state.leadership?.progress.values() ?? [])].map((peer) => peer.acceptedAt);
  const times = [hardStateAt, lastContactAt, ...accepted];
  return plain([times.map(Number.isFinite), refuseVotesUntil > 0, resumption, returnedLeader]);
}

/** Encodes a value as JSON, without times. */
export function plain(value: unknown): string {
  return JSON.stringify(value, function (this: Record<string, unknown>, name, part: unknown) {
    if (name === "at") return undefined;
    const original = this[name];
    return original instanceof Uint8Array ? Buffer.from(original).toString("latin1") : part;
  });
}
