/**
 * The consensus core: Raft as a state machine without I/O.
 *
 * `step` takes one input and the current time, changes the state, and returns effects for the
 * caller:
 *
 * 1. Perform the effects in order, "persist" and "restore" one after the other. Answer both with
 *    "persisted".
 * 2. Answer each "send" with "response" or "failed". Send each "reply" to the server that sent the
 *    request.
 * 3. Pass a "tick" when `nextDueAt` is reached. It can change with every step.
 * 4. Apply committed entries in log order, and continue after the snapshot of a "restore".
 *
 * Read effects.ts and core-state.ts first. The safety rules are in rules.ts.
 */
import { strict as assert } from "node:assert";
import { unreachable } from "../../errors/index.ts";
import type { Instant } from "../../platform/index.ts";
import { onAppendEntries } from "./append-entries.ts";
import {
  faultOfOrigin,
  faultOfRequest,
  faultOfResponse,
  revealsFailedRestore,
} from "./check-message.ts";
import type { Configuration, ServerId } from "./configuration.ts";
import { CoreState, type CoreOptions, type CoreStart } from "./core-state.ts";
import type {
  Effect,
  Input,
  Proposal,
  RaftStatus,
  Role,
  RpcId,
  SentRequest,
  Ticket,
} from "./effects.ts";
import {
  campaign,
  checkTransfer,
  countVotes,
  onHardStateSaved,
  onPreVote,
  onRequestVote,
  onTimeoutNow,
  onTransfer,
  onVoteFailed,
  onVoteResponse,
  sendTimeoutNow,
} from "./election.ts";
import type { Entry, Index, Term } from "./entry.ts";
import { handOver, onImpairment } from "./hand-over.ts";
import {
  onInstallSnapshot,
  onRestore,
  onRestoreStored,
  onSnapshotReceived,
  onSnapshotTaken,
} from "./install-snapshot.ts";
import { onChange, startChange } from "./membership.ts";
import { isHeartbeat, type Request, type Response } from "./messages.ts";
import {
  advanceCommit,
  onAppendResponse,
  onLoaded,
  onSendFailed,
  onSnapshotResponse,
} from "./progress.ts";
import { checkQuorum, completeReads, onFollowerRead, onRead, quorumTimeoutAt } from "./reads.ts";
import {
  replicateToAll,
  resendCommitIndex,
  retryDueAt,
  sendCommitIndex,
  sendHeartbeats,
  trimRecent,
} from "./replication.ts";
import { askFollowers, resumeIfConfirmed } from "./resume.ts";

/** Minimum number of heartbeats per heartbeat timeout. */
const HEARTBEATS_PER_TIMEOUT = 10;
/**
 * The time for which a leader is refused after an invalid request, in heartbeat timeouts. It is
 * longer than the leader waits before it repeats the request.
 */
const REFUSED_LEADER_TIMEOUTS = 2;

export class RaftCore {
  #state: CoreState;
  #announced: RaftStatus;
  #announcedCommit: Index;

  constructor(options: CoreOptions, start: CoreStart, now: Instant) {
    this.#state = new CoreState(options, start, now);
    this.#announced = this.#status();
    this.#announcedCommit = this.#state.commitIndex;
  }

  /** Returns an independent copy, to explore other continuations. */
  clone(): RaftCore {
    const { options, lost, term, vote, log, now } = this.#state;
    const copy = new RaftCore(options, { hardState: { term, vote }, log: log.clone(), lost }, now);
    copy.#state = this.#state.clone();
    copy.#announced = this.#announced;
    copy.#announcedCommit = this.#announcedCommit;
    return copy;
  }

  get role(): Role {
    return this.#state.role;
  }

  get term(): Term {
    return this.#state.term;
  }

  get leader(): ServerId | undefined {
    return this.#state.leader;
  }

  get lastContactAt(): Instant | undefined {
    return this.#state.lastContactAt;
  }

  get commitIndex(): Index {
    return this.#state.commitIndex;
  }

  get lastIndex(): Index {
    return this.#state.log.lastIndex;
  }

  get configuration(): Configuration {
    return this.#state.log.configuration;
  }

  get hasRecoveredLostEntries(): boolean {
    const { options, log, lost, durableIndex } = this.#state;
    const durable = { index: durableIndex, term: log.termAt(durableIndex) ?? 0 };
    return options.rules.isUpToDate(durable, lost);
  }

  get state(): Readonly<CoreState> {
    return this.#state;
  }

  /** When the next "tick" is due. */
  get nextDueAt(): number {
    const core = this.#state;
    const { leadership } = core;
    if (leadership === undefined) {
      return Math.min(core.electionAt, core.resumption?.askAt ?? Number.POSITIVE_INFINITY);
    }
    const { heartbeatAt, commitAt, transfer, progress } = leadership;
    const transferEndsAt = transfer?.deadline ?? Number.POSITIVE_INFINITY;
    // Without followers there are no heartbeats, but a transfer to a removed server can be pending.
    if (progress.size === 0) return transferEndsAt;
    return Math.min(
      heartbeatAt,
      commitAt,
      transferEndsAt,
      retryDueAt(core, leadership),
      quorumTimeoutAt(core, leadership),
    );
  }

  step(input: Input, now: Instant): readonly Effect[] {
    const core = this.#state;
    core.now = now;
    core.effects = [];
    this.#dispatch(input);
    this.#settle();
    core.flush();
    this.#announce();
    return core.effects;
  }

  #dispatch(input: Input): void {
    const core = this.#state;
    switch (input.kind) {
      case "tick":
        return this.#tick();
      case "request":
        return this.#request(input.rpc, input.request);
      case "response":
        return this.#response(input.from, input.sent, input.response);
      case "failed":
        onVoteFailed(core, input.to, input.sent);
        return onSendFailed(core, input.to, input.sent);
      case "propose":
        return this.#propose(input.proposals);
      case "change":
        return onChange(core, input);
      case "read":
        return onRead(core, input.calls, input.safety);
      case "followerRead":
        return onFollowerRead(core, input);
      case "transfer":
        return onTransfer(core, input.call, input.to);
      case "impairment":
        return onImpairment(core, input.impairment);
      case "persisted":
        return this.#persisted(input.ticket);
      case "loaded":
        return onLoaded(core, input.to, input.entries);
      case "snapshotTaken":
        return onSnapshotTaken(core, input.snapshot);
      case "erase":
        return core.log.compact(core.log.snapshot, input.through);
      case "restore":
        return onRestore(core, input.call, input.index);
      case "restoreStored":
        return onRestoreStored(core, input.call, input.outcome);
      case "snapshotReceived":
        return onSnapshotReceived(core, input.rpc, input.request, input.outcome);
      default:
        return unreachable(input);
    }
  }

  #persisted(ticket: Ticket): void {
    const core = this.#state;
    const wasSaving = core.isSavingHardState;
    core.persisted(ticket);
    if (wasSaving && !core.isSavingHardState) onHardStateSaved(core);
    trimRecent(core);
    countVotes(core);
  }

  /**
   * Lets a leader commit the entries, answer the reads and start the changes that have become
   * possible.
   */
  #settle(): void {
    const core = this.#state;
    do {
      if (core.leadership === undefined) return;
      advanceCommit(core, core.leadership);
      completeReads(core);
      // The new configuration can have a smaller majority, which may have all entries already.
    } while (startChange(core));
    sendTimeoutNow(core);
  }

  #tick(): void {
    const core = this.#state;
    const { leadership, now } = core;
    if (leadership === undefined) {
      if (now >= core.electionAt) campaign(core);
      else askFollowers(core);
      return;
    }
    checkQuorum(core);
    checkTransfer(core);
    if (core.leadership !== leadership) return;
    handOver(core);
    if (now >= leadership.heartbeatAt) {
      const { heartbeatTimeoutMs, contactMs = Number.POSITIVE_INFINITY, random } = core.options;
      const intervalMs = (heartbeatTimeoutMs / HEARTBEATS_PER_TIMEOUT) * (1 + random.float());
      leadership.heartbeatAt = now + Math.min(contactMs, intervalMs);
      sendHeartbeats(core);
      resendCommitIndex(core);
    }
    if (now >= leadership.commitAt) {
      leadership.commitAt = Number.POSITIVE_INFINITY;
      sendCommitIndex(core);
    }
    replicateToAll(core);
  }

  #request(rpc: RpcId, request: Request): void {
    const core = this.#state;
    const forgery = faultOfOrigin(core, request);
    if (forgery !== undefined) {
      core.emit({ kind: "drop", rpc, fault: forgery });
      return;
    }
    const fault = faultOfRequest(core, request);
    if (fault !== undefined) {
      core.emit({ kind: "drop", rpc, fault });
      if (revealsFailedRestore(core, request, fault)) core.hasFailedRestore = true;
      if (request.kind === "appendEntries" && !isHeartbeat(request)) {
        const { leader, term } = request;
        const until = core.now + REFUSED_LEADER_TIMEOUTS * core.options.heartbeatTimeoutMs;
        core.refusedLeader = { leader, term, fault, until };
      }
      return;
    }
    switch (request.kind) {
      case "appendEntries":
        return onAppendEntries(core, rpc, request);
      case "requestVote":
        return onRequestVote(core, rpc, request);
      case "preVote":
        return onPreVote(core, rpc, request);
      case "installSnapshot":
        return onInstallSnapshot(core, rpc, request);
      case "timeoutNow":
        core.emit({ kind: "reply", rpc, response: { kind: "timeoutNow" } });
        return onTimeoutNow(core, request);
      default:
        return unreachable(request);
    }
  }

  #response(from: ServerId, sent: SentRequest, response: Response): void {
    const core = this.#state;
    if (faultOfResponse(core, response) !== undefined) {
      return this.#dispatch({ kind: "failed", to: from, sent });
    }
    switch (response.kind) {
      case "appendEntries":
        return onAppendResponse(core, from, sent, response);
      case "requestVote":
        return onVoteResponse(core, from, sent, response);
      case "preVote":
        onVoteResponse(core, from, sent, response);
        return resumeIfConfirmed(core, response);
      case "installSnapshot":
        return onSnapshotResponse(core, from, sent, response);
      case "timeoutNow":
        return;
      default:
        return unreachable(response);
    }
  }

  #propose(proposals: readonly Proposal[]): void {
    const core = this.#state;
    const { refusal, log, term, leadership } = core;
    const room = core.options.uncommittedEntriesMax - (log.lastIndex - core.commitIndex);
    const entries: Entry[] = [];
    for (const { call, type, data, extensions } of proposals) {
      if (refusal !== undefined || entries.length >= room) {
        core.emit({ kind: "refused", call, reason: refusal ?? "busy" });
      } else {
        const index = log.lastIndex + 1 + entries.length;
        entries.push({ index, term, type, data, ...(extensions && { extensions }) });
        core.emit({ kind: "accepted", call, at: { index, term } });
      }
    }
    core.append(entries);
    // These entries arrive without a pause after the last commit, so they continue a series of
    // writes. The next entries will probably carry their commit index, so it gets no message of its
    // own at once, however long the commit takes.
    if (leadership !== undefined && core.now < leadership.promptCommitFrom) {
      leadership.promptCommitFrom = Number.POSITIVE_INFINITY;
    }
    replicateToAll(core);
  }

  #announce(): void {
    const { commitIndex: index, log } = this.#state;
    assert(index >= this.#announcedCommit, "the commit index never decreases");
    assert(index <= log.lastIndex, "committed entries are in the log");
    assert(this.#state.term >= this.#announced.term, "the term never decreases");
    if (index > this.#announcedCommit) this.#state.emit({ kind: "commit", index });
    this.#announcedCommit = index;
    const status = this.#status();
    const { role, term, leader } = this.#announced;
    if (role === status.role && term === status.term && leader === status.leader) return;
    this.#announced = status;
    this.#state.emit({ kind: "role", ...status });
  }

  #status(): RaftStatus {
    const { role, term, leader } = this.#state;
    return { role, term, leader };
  }
}
