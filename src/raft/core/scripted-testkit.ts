/**
 * One Raft core with the ID "a", whose peers, disk and clock the test plays.
 *
 * Each input returns the effects of its step, in the notation of notation-testkit.ts. Time starts
 * at 0, and each random number is 0.5, so timers are exact. With `TIMINGS`, an election starts
 * after 1250 ms, and heartbeats are 150 ms apart.
 */
import { strict as assert } from "node:assert";
import type { Instant, Random } from "../../platform/index.ts";
import {
  encodeConfiguration,
  type Change,
  type Configuration,
  type ServerId,
} from "./configuration.ts";
import type { CoreOptions, CoreStart, Progress } from "./core-state.ts";
import { RaftCore } from "./core.ts";
import type { Impairment, Input, ReadSafety, SentRequest, Ticket } from "./effects.ts";
import { BEFORE_FIRST, type Entry, type Index, type Term } from "./entry.ts";
import type {
  AppendEntriesRequest,
  AppendEntriesResponse,
  InstallSnapshotRequest,
  Request,
  Response,
  VoteRequest,
} from "./messages.ts";
import { formatEffect } from "./notation-testkit.ts";
import { EMPTY_LOG, RaftLog, type SnapshotMeta } from "./raft-log.ts";
import { RULES } from "./rules.ts";
import { LIMITS, server, TIMINGS } from "./testkit.ts";

export interface Setup extends Partial<CoreOptions>, Partial<Omit<CoreStart, "log">> {
  /** The configuration in the first entry. By default, a, b and c are voters. */
  readonly voters?: readonly ServerId[];
  readonly nonvoters?: readonly ServerId[];
  /** The entries after the first one, which has term 1. */
  readonly entries?: readonly Entry[];
  /** The last index of a snapshot, if there is one. */
  readonly snapshotIndex?: Index;
  /** The last deleted entry. By default, all entries that the snapshot covers are deleted. */
  readonly deletedThrough?: Index;
}

const ALWAYS_HALF: Random = {
  float: () => 0.5,
  bytes: (count) => new Uint8Array(count),
  fork: () => ALWAYS_HALF,
};

export class ScriptedServer {
  core: RaftCore;
  #now: number;
  /** The requests of this server that have no response yet, oldest first. */
  readonly #unanswered: { readonly to: ServerId; readonly sent: SentRequest }[] = [];
  #lastCall = 0;

  constructor(setup: Setup = {}, now = 0) {
    const log = createLog(setup);
    const { hardState = { term: log.last.term, vote: "" }, lost = BEFORE_FIRST } = setup;
    const defaults = { id: "a", random: ALWAYS_HALF, rules: RULES, supportsPreVote: () => true };
    const options = { ...TIMINGS, ...LIMITS, ...defaults, ...setup };
    this.core = new RaftCore(options, { ...setup, hardState, log, lost }, now as Instant);
    this.#now = now;
  }

  /** Sets the clock, without a tick. */
  at(now: number): this {
    this.#now = now;
    return this;
  }

  step(input: Input): readonly string[] {
    const effects = this.core.step(input, this.#now as Instant);
    for (const effect of effects) if ("sent" in effect) this.#unanswered.push(effect);
    return effects.map(formatEffect);
  }

  tick(): readonly string[] {
    return this.step({ kind: "tick" });
  }

  /** Completes the writes up to `ticket`; by default, all of them. */
  sync(ticket: Ticket = this.core.state.lastTicket): readonly string[] {
    return this.step({ kind: "persisted", ticket });
  }

  receive(request: Request): readonly string[] {
    return this.step({ kind: "request", rpc: 1, request });
  }

  /** Receives a request, completes all writes, and returns the effects of both steps. */
  receiveAndSync(request: Request): readonly string[] {
    return [...this.receive(request), ...this.sync()];
  }

  impair(impairment: Impairment | undefined): readonly string[] {
    return this.step({ kind: "impairment", impairment });
  }

  // Calls of clients. They get the numbers 1, 2, 3 and so on.

  propose(...commands: string[]): readonly string[] {
    const proposals = commands.map((data) => {
      return { call: ++this.#lastCall, type: "command", data: Buffer.from(data) } as const;
    });
    return this.step({ kind: "propose", proposals });
  }

  change(change: Change, latestIndex: Index = 0): readonly string[] {
    return this.step({ kind: "change", call: ++this.#lastCall, change, latestIndex });
  }

  read(safety: ReadSafety): readonly string[] {
    return this.step({ kind: "read", calls: [++this.#lastCall], safety });
  }

  readFor(follower: ServerId, term: Term = this.core.term): readonly string[] {
    const call = ++this.#lastCall;
    return this.step({ kind: "followerRead", call, follower, term, safety: "round" });
  }

  transfer(to?: ServerId): readonly string[] {
    return this.step({ kind: "transfer", call: ++this.#lastCall, to });
  }

  restore(index: Index): readonly string[] {
    return this.step({ kind: "restore", call: ++this.#lastCall, index });
  }

  // Responses of peers, each to the oldest unanswered request of its kind.

  answerPreVote(from: ServerId, granted: boolean, term = this.core.term): readonly string[] {
    return this.respond(from, this.take(from, "preVote"), { kind: "preVote", term, granted });
  }

  answerVote(from: ServerId, granted: boolean, term = this.core.term): readonly string[] {
    return this.respond(from, this.take(from, "vote"), { kind: "requestVote", term, granted });
  }

  answerHeartbeat(from: ServerId, fields: Partial<AppendEntriesResponse> = {}): readonly string[] {
    return this.respond(from, this.take(from, "heartbeat"), this.appendResponse(fields));
  }

  acceptAppend(from: ServerId): readonly string[] {
    return this.respond(from, this.take(from, "append"), this.appendResponse());
  }

  rejectAppend(from: ServerId, fields: Partial<AppendEntriesResponse>): readonly string[] {
    const response = this.appendResponse({ success: false, ...fields });
    return this.respond(from, this.take(from, "append"), response);
  }

  answerSnapshot(from: ServerId, success: boolean, term = this.core.term): readonly string[] {
    const sent = { ...this.take(from, "snapshot"), lastIndex: this.core.state.log.snapshot.index };
    return this.respond(from, sent, { kind: "installSnapshot", term, success });
  }

  fail(to: ServerId, kind: SentRequest["kind"]): readonly string[] {
    return this.step({ kind: "failed", to, sent: this.take(to, kind) });
  }

  /** Removes the oldest unanswered request of a kind, so that the test can answer it later. */
  take(to: ServerId, kind: SentRequest["kind"]): SentRequest {
    const request = this.#unanswered.find((other) => other.to === to && other.sent.kind === kind);
    assert(request !== undefined, `${to} has no unanswered request of the kind ${kind}`);
    this.#unanswered.splice(this.#unanswered.indexOf(request), 1);
    return request.sent;
  }

  respond(from: ServerId, sent: SentRequest, response: Response): readonly string[] {
    return this.step({ kind: "response", from, sent, response });
  }

  appendResponse(fields: Partial<AppendEntriesResponse> = {}): AppendEntriesResponse {
    return { kind: "appendEntries", term: this.core.term, success: true, lastIndex: 0, ...fields };
  }

  /** Completes all writes, and lets healthy peers agree to all requests, until `isDone`. */
  settle(isDone = (): boolean => false): this {
    this.sync();
    while (this.#unanswered[0] !== undefined && !isDone()) {
      const { to, sent } = this.#unanswered[0];
      if (sent.kind === "preVote") this.answerPreVote(to, true);
      else if (sent.kind === "vote") this.answerVote(to, true);
      else if (sent.kind === "heartbeat") this.answerHeartbeat(to);
      else this.acceptAppend(to);
      if (!isDone()) this.sync();
    }
    return this;
  }

  /** Returns the leader's record of a follower. */
  progress(id: ServerId): Progress | undefined {
    return this.core.state.leadership?.progress.get(id);
  }
}

/** Long enough for every timer of the start to have expired at time 0. */
const LONG_AGO = -10_000;

/** Returns a follower that has had no leader for a long time. Its next tick starts an election. */
export function leaderless(setup: Setup = {}): ScriptedServer {
  return new ScriptedServer(setup, LONG_AGO).at(0);
}

/** Returns a follower of b in term 2 that has had a heartbeat at time 0. Its log ends at 3@2. */
export function follower(setup: Setup = {}): ScriptedServer {
  const a = leaderless({ entries: commands(2, [2, 2]), ...setup });
  a.receiveAndSync(heartbeat({ term: Math.max(2, a.core.term) }));
  return a;
}

/** Returns a candidate of term 2 that has sent its requests for votes at time 0. */
export function candidate(setup: Setup = {}): ScriptedServer {
  const a = leaderless(setup);
  a.tick();
  a.settle(() => a.core.role === "candidate").sync();
  return a;
}

/** Returns a leader of term 2 that has just sent its no-op entry, 2@2. No disk has the entry. */
export function newLeader(setup: Setup = {}, electedAt = 0): ScriptedServer {
  const a = leaderless(setup).at(electedAt);
  a.tick();
  return a.settle(() => a.core.role === "leader");
}

/**
 * Returns an idle leader of term 2. All followers know that 2@2 is committed, and have answered a
 * heartbeat at time 0.
 */
export function leader(setup: Setup = {}): ScriptedServer {
  const a = newLeader(setup, -TIMINGS.commitTimeoutMs).settle();
  a.at(0).tick();
  return a.settle();
}

/** Returns consecutive entries with these terms, each with the command "x". */
export function commands(firstIndex: Index, terms: readonly Term[]): Entry[] {
  const data = Buffer.from("x");
  return terms.map((term, offset) => ({ index: firstIndex + offset, term, type: "command", data }));
}

export function configurationEntry(index: Index, term: Term, configuration: Configuration): Entry {
  return { index, term, type: "configuration", data: encodeConfiguration(configuration) };
}

export function configuration(
  voters: readonly ServerId[],
  nonvoters: readonly ServerId[] = [],
): Configuration {
  return {
    servers: [
      ...voters.map((id) => server(id, "voter")),
      ...nonvoters.map((id) => server(id, "nonvoter")),
    ],
  };
}

export function snapshotAt(index: Index, term: Term): SnapshotMeta {
  return { index, term, configuration: configuration(["a", "b", "c"]), configurationIndex: 1 };
}

// Requests that suit the result of `follower`: b leads term 2, and c campaigns for term 3.

export function heartbeat(fields: Partial<AppendEntriesRequest> = {}): AppendEntriesRequest {
  return append({ previousIndex: 0, previousTerm: 0, ...fields });
}

export function append(fields: Partial<AppendEntriesRequest> = {}): AppendEntriesRequest {
  const empty = { previousIndex: 3, previousTerm: 2, entries: [], commitIndex: 0 };
  return { kind: "appendEntries", term: 2, leader: "b", ...empty, ...fields };
}

export function vote(fields: Partial<VoteRequest> = {}): VoteRequest {
  const log = { lastIndex: 3, lastTerm: 2 };
  return { kind: "requestVote", term: 3, candidate: "c", ...log, reason: "timeout", ...fields };
}

export function preVote(fields: Partial<VoteRequest> = {}): VoteRequest {
  return vote({ kind: "preVote", ...fields });
}

export function installSnapshot(
  fields: Partial<InstallSnapshotRequest> = {},
): InstallSnapshotRequest {
  const { index: lastIndex, term: lastTerm, ...members } = snapshotAt(9, 2);
  const snapshot = { lastIndex, lastTerm, ...members, sizeBytes: 0 };
  return { kind: "installSnapshot", term: 2, leader: "b", ...snapshot, ...fields };
}

function createLog(setup: Setup): RaftLog {
  const { voters = ["a", "b", "c"], nonvoters, entries = [], snapshotIndex } = setup;
  const log = new RaftLog(EMPTY_LOG);
  log.append([configurationEntry(1, 1, configuration(voters, nonvoters)), ...entries]);
  if (snapshotIndex === undefined) return log;

  const { index: configurationIndex, configuration: members } = log.configurationAt(snapshotIndex);
  const position = { index: snapshotIndex, term: log.termAt(snapshotIndex) ?? 0 };
  const snapshot = { ...position, configuration: members, configurationIndex };
  log.compact(snapshot, setup.deletedThrough ?? snapshotIndex);
  return log;
}
