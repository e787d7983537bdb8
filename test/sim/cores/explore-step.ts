/**
 * Executes one step of an explored server, as src/raft/raft.ts would. A step returns a new state,
 * and does not change the given one.
 */
import { strict as assert } from "node:assert";
import type { Instant, Random } from "../../../src/platform/index.ts";
import type { ServerId } from "../../../src/raft/core/configuration.ts";
import type { CoreOptions } from "../../../src/raft/core/core-state.ts";
import { RaftCore } from "../../../src/raft/core/core.ts";
import type { Effect, EffectOf, Input, RpcId } from "../../../src/raft/core/effects.ts";
import { BEFORE_FIRST, latestOf, NO_DATA, type Index } from "../../../src/raft/core/entry.ts";
import { RULES } from "../../../src/raft/core/rules.ts";
import { LIMITS } from "../../../src/raft/core/testkit.ts";
import { isTermLost } from "../../../src/raft/repair/stored-log.ts";
import { nextPartner, partnerIn } from "../../../src/raft/repair/voting-partner.ts";
import {
  afterStart,
  afterWrite,
  EMPTY_DISK,
  EMPTY_SNAPSHOT,
  encodeEntry,
  endsWithBackup,
  storedLogOf,
  withSnapshot,
  type Disk,
  type ExploredMutation,
  type LogWrite,
} from "./explore-disk.ts";
import {
  currentLogOf,
  type Arrival,
  type CoreMessage,
  type Message,
  type ServerState,
  type ServerStep,
} from "./explore-server.ts";

/** The time of all steps that affect logs or votes. */
const NOW = 0 as Instant;
/** Time of failures: early enough for an immediate retry, and no heartbeat is due. */
const LONG_AGO = -1_000_000 as Instant;
const BEFORE_HEARTBEATS = -1 as Instant;
const TIMINGS = {
  heartbeatTimeoutMs: 1000,
  electionTimeoutMs: 1000,
  leaseTimeoutMs: Number.POSITIVE_INFINITY,
  commitTimeoutMs: -10,
};
const NO_RANDOM: Random = {
  float: () => 0,
  bytes: (count) => new Uint8Array(count),
  fork: () => NO_RANDOM,
};
/** The IDs of calls. The results of other calls than reads are ignored. */
const CALLS = { other: 1, read: 2, followerRead: 3 };

export interface Stepped {
  readonly state: ServerState;
  readonly sent: readonly Message[];
  /** The entries that a read has returned in this step. */
  readonly read: string | undefined;
}

/** Starts a server on a disk that needs no repair. */
export function startServer(
  id: ServerId,
  stored: Disk,
  mutation: ExploredMutation,
  startCount = 0,
): ServerState {
  const { hasLeases = false } = mutation;
  const rules = hasLeases
    ? RULES
    : { ...RULES, refusesVotes: () => false, refusesVotesAfterRestart: () => false };
  const options: CoreOptions = {
    ...TIMINGS,
    ...LIMITS,
    batchEntriesMax: 1,
    inflightMax: 1,
    trailingLogs: 0,
    id,
    random: NO_RANDOM,
    rules: { ...rules, ...mutation.rules },
    supportsPreVote: () => hasLeases,
  };
  const isDown = isTermLost(stored.lost) && mutation.driver !== "starts without its term";
  // The remaining files of a server that does not start have no effect.
  const disk = isDown ? { ...EMPTY_DISK, lost: stored.lost } : stored;
  const core = new RaftCore(options, { ...disk, log: storedLogOf(disk) }, NOW);

  // A start waits for the deletion of `partner.json`, but not for its write.
  const partner = partnerOf({ core, partner: disk.partner }, mutation);
  return {
    core,
    isDown,
    startCount,
    disk: partner === undefined ? { ...disk, partner } : disk,
    snapshot: disk.snapshots[0] ?? EMPTY_SNAPSHOT,
    writes: [],
    partner,
    partnerWrites: partner === undefined || partner === disk.partner ? [] : [partner],
    arrivals: [],
    requests: new Map(),
    readRequest: undefined,
    readIndex: undefined,
  };
}

export function takeStep(from: ServerState, step: ServerStep, mutation: ExploredMutation): Stepped {
  const restartOn = (disk: Disk): Stepped => ({
    state: startServer(from.core.state.options.id, disk, mutation, from.startCount + 1),
    sent: [...from.requests.values()].map(failureOf),
    read: undefined,
  });
  const afterWrites = (count: number): Disk =>
    from.writes.slice(0, count).reduce((disk, write) => written(disk, write, mutation), from.disk);

  if (step.kind === "crash") return restartOn(afterStart(afterWrites(step.synced), mutation));
  if (step.kind === "damage") return restartOn(afterStart(from.disk, mutation, step.damage));
  if (step.kind === "discard") {
    const { hardState, partner } = afterWrites(from.writes.length);
    const { lost, log } = from.core.state;
    return restartOn({ ...EMPTY_DISK, hardState, partner, lost: latestOf(lost, log.last) });
  }
  return new StepExecution(from, mutation).run(step);
}

function partnerOf(
  { core: { state }, partner }: Pick<ServerState, "core" | "partner">,
  { driver }: ExploredMutation,
): ServerState["partner"] {
  const next = nextPartner(partner, partnerIn(state.log.configuration, state.options.id), state);
  return driver === "keeps its partner after a change" ? (next ?? partner) : next;
}

function written(disk: Disk, write: LogWrite, { persisted }: ExploredMutation): Disk {
  return afterWrite(disk, write.kind === "compact" ? write : (persisted?.(write) ?? write));
}

function failureOf({ from, to, sent, startCount }: CoreMessage): CoreMessage {
  return { kind: "failure", from: to, to: from, sent, startCount };
}

/** Executes one step of a running server on a copy of its state. */
class StepExecution {
  readonly #mutation: ExploredMutation;
  readonly #core: RaftCore;
  readonly #requests: Map<RpcId, CoreMessage>;
  readonly #state: { -readonly [Field in keyof ServerState]: ServerState[Field] };
  readonly #sent: Message[] = [];
  #read: string | undefined;

  constructor(from: ServerState, mutation: ExploredMutation) {
    this.#mutation = mutation;
    this.#core = from.core.clone();
    this.#requests = new Map(from.requests);
    this.#state = { ...from, core: this.#core, requests: this.#requests };
  }

  run(step: Exclude<ServerStep, { kind: "crash" | "damage" | "discard" }>): Stepped {
    const core = this.#core;
    const call = CALLS.other;
    switch (step.kind) {
      case "timeout":
        this.#take({ kind: "tick" }, core.state.electionAt as Instant);
        break;
      case "ask":
        this.#take({ kind: "tick" });
        break;
      case "age":
        this.#age();
        break;
      case "tick":
        this.#take({ kind: "tick" }, BEFORE_HEARTBEATS);
        break;
      case "propose":
        this.#take({ kind: "propose", proposals: [{ call, type: "command", data: NO_DATA }] });
        break;
      case "change":
        this.#take({ kind: "change", call, change: step.change, latestIndex: 0 });
        // A change that waits for its turn is the same as a later step.
        core.state.leadership?.changes.pop();
        break;
      case "restore":
        this.#take({ kind: "restore", call, index: core.lastIndex + step.ahead });
        break;
      case "read":
        this.#beginRead();
        break;
      case "snapshot":
        this.#takeSnapshot();
        break;
      case "arrive":
        this.#advance(this.#state.arrivals[step.place] as Arrival);
        break;
      case "sync":
        this.#sync();
        break;
      case "save partner": {
        const [partner, ...later] = this.#state.partnerWrites;
        this.#state.disk = { ...this.#state.disk, partner };
        this.#state.partnerWrites = later;
        break;
      }
      case "receive":
        this.#receive(step.message);
        break;
      case "lose":
        this.#receive(
          failureOf(step.message.kind === "request" ? step.message : failureOf(step.message)),
        );
        break;
    }

    // The mark is deleted at the earliest moment, because a mark only makes a server refuse more.
    if (core.hasRecoveredLostEntries) {
      this.#state.disk = { ...this.#state.disk, lost: BEFORE_FIRST };
    }
    this.#endFollowerRead();
    return { state: this.#state, sent: this.#sent, read: this.#read };
  }

  get #route(): Readonly<{ from: ServerId; startCount: number }> {
    return { from: this.#core.state.options.id, startCount: this.#state.startCount };
  }

  #take(input: Input, now: Instant = NOW): void {
    const state = this.#state;
    const effects = this.#core.step(input, now);
    const partner = partnerOf(state, this.#mutation);
    if (partner !== state.partner) state.partnerWrites = [...state.partnerWrites, partner];
    state.partner = partner;
    for (const effect of effects) this.#execute(effect);
  }

  /** Lets everything that this server has done so far lie further back than any timeout. */
  #age(): void {
    const { state } = this.#core;
    const never = Number.NEGATIVE_INFINITY;
    Object.assign(state, { refuseVotesUntil: never, hardStateAt: never });
    for (const peer of state.leadership?.progress.values() ?? []) peer.acceptedAt = never;
  }

  #sync(): void {
    const [write, ...later] = this.#state.writes;
    assert(write !== undefined, "there must be a write");
    this.#state.disk = written(this.#state.disk, write, this.#mutation);
    this.#state.writes = later;
    if (write.kind !== "compact") this.#take({ kind: "persisted", ticket: write.ticket });
  }

  #receive(message: Message): void {
    const { from } = message;
    switch (message.kind) {
      case "failure":
        return this.#take({ kind: "failed", to: from, sent: message.sent }, LONG_AGO);
      case "response":
        return this.#take({ ...message, kind: "response" });
      case "request": {
        let rpc = 1;
        while (this.#requests.has(rpc)) rpc += 1;
        this.#requests.set(rpc, message);
        return this.#take({ kind: "request", rpc, request: message.request });
      }
      case "read request": {
        this.#state.readRequest = message;
        const read = { follower: from, term: message.read.term, safety: "round" } as const;
        return this.#take({ kind: "followerRead", call: CALLS.followerRead, ...read });
      }
      case "read index":
        this.#state.readIndex = message.read;
    }
  }

  #beginRead(): void {
    const { role, leader: to = "", term } = this.#core;
    const safety = this.#mutation.hasLeases === true ? "lease" : "round";
    if (role === "leader") this.#take({ kind: "read", calls: [CALLS.read], safety });
    else this.#sent.push({ kind: "read request", ...this.#route, to, read: { index: 0, term } });
  }

  /** Handles the leader's result of a read. The index is undefined if the read was refused. */
  #onReadIndex(call: number, index: Index | undefined): void {
    const { readRequest } = this.#state;
    if (call === CALLS.read && index !== undefined) {
      this.#read = currentLogOf(this.#state).slice(0, index);
    }
    if (call !== CALLS.followerRead || readRequest === undefined) return;

    this.#state.readRequest = undefined;
    if (index === undefined) return;
    const { from, to, startCount, read } = readRequest;
    this.#sent.push({
      kind: "read index",
      from: to,
      to: from,
      startCount,
      read: { ...read, index },
    });
  }

  /** Answers a read as `FollowerReads` does, once the server has applied the read index. */
  #endFollowerRead(): void {
    const { readIndex } = this.#state;
    const { commitIndex: index, log, options, hasFailedRestore } = this.#core.state;
    if (readIndex === undefined || hasFailedRestore || !this.#core.hasRecoveredLostEntries) return;
    if (!options.rules.hasApplied({ index, term: log.termAt(index) ?? 0 }, readIndex)) return;
    this.#state.readIndex = undefined;
    this.#read = currentLogOf(this.#state).slice(0, index);
  }

  #takeSnapshot(): void {
    const state = this.#state;
    const { commitIndex: index, log } = this.#core.state;
    const { configuration, index: configurationIndex } = log.configurationAt(index);
    const snapshot = { index, term: log.termAt(index) ?? 0, configuration, configurationIndex };
    state.snapshot = { ...snapshot, content: currentLogOf(state).slice(0, index) };
    if (this.#mutation.driver !== "compacts the log without a snapshot") {
      state.disk = withSnapshot(state.disk, state.snapshot);
    }
    this.#take({ kind: "snapshotTaken", snapshot });
  }

  /** Stores, installs or removes a snapshot, as `SnapshotGate` does. */
  #advance(arrival: Arrival): void {
    const state = this.#state;
    const { snapshot, source, isStored } = arrival;
    const { options, term, leadership } = this.#core.state;
    const isWanted =
      source === undefined
        ? leadership?.restoring?.snapshot.term === snapshot.term
        : options.rules.mayInstallSnapshot(source.request.term, term);
    state.arrivals = state.arrivals.filter((other) => other !== arrival);

    if (isWanted && !isStored) {
      state.disk = withSnapshot(state.disk, snapshot);
      state.arrivals = [{ ...arrival, isStored: true }, ...state.arrivals];
      return;
    }
    if (!isWanted) {
      const snapshots = state.disk.snapshots.filter((stored) => stored !== snapshot);
      state.disk = { ...state.disk, snapshots };
    } else if (snapshot.index > this.#core.commitIndex) state.snapshot = snapshot;

    const outcome = isWanted ? "stored" : "failed";
    if (source !== undefined) this.#take({ kind: "snapshotReceived", ...source, outcome });
    else if (isWanted) this.#take({ kind: "restoreStored", call: CALLS.other, outcome });
  }

  #sendSnapshot({ to, term, sent }: EffectOf<"sendSnapshot">): void {
    const [newest = this.#state.snapshot] = this.#state.disk.snapshots;
    const { index: lastIndex, term: lastTerm, content, ...members } = newest;
    const position = { term, leader: this.#route.from, lastIndex, lastTerm, sizeBytes: 0 };
    const request = { kind: "installSnapshot", ...position, ...members } as const;
    const route = { ...this.#route, to };
    this.#sent.push({ kind: "request", ...route, request, sent: { ...sent, lastIndex }, content });
  }

  #answer(effect: EffectOf<"reply" | "drop">): void {
    const request = this.#requests.get(effect.rpc);
    assert(request !== undefined, "each request gets one answer");
    this.#requests.delete(effect.rpc);
    if (effect.kind === "reply") {
      this.#sent.push({ ...failureOf(request), kind: "response", response: effect.response });
      return;
    }

    // Only the backup of a failed restore can contradict a correct leader.
    assert(
      effect.fault === undefined || endsWithBackup(this.#state.snapshot.content),
      effect.fault,
    );
    this.#sent.push(failureOf(request));
  }

  #execute(effect: Effect): void {
    const state = this.#state;
    const expect = (snapshot: Arrival["snapshot"], source?: Arrival["source"]): void => {
      state.arrivals = [...state.arrivals, { snapshot, source, isStored: false }];
    };
    switch (effect.kind) {
      case "persist":
      case "restore":
      case "compact":
        state.writes = [...state.writes, effect];
        if (effect.kind === "persist" && this.#mutation.reports === "early") {
          this.#take({ kind: "persisted", ticket: effect.ticket });
        }
        return;
      case "send":
        return void this.#sent.push({ ...effect, ...this.#route, kind: "request" });
      case "reply":
      case "drop":
        return this.#answer(effect);
      case "load": {
        const { from, through, to } = effect;
        const { entries } = state.writes.reduce(afterWrite, state.disk);
        const loaded = entries.filter(({ index }) => index >= from && index <= through);
        return this.#take({ kind: "loaded", to, entries: loaded });
      }
      case "sendSnapshot":
        return this.#sendSnapshot(effect);
      case "receiveSnapshot": {
        const { rpc, request } = effect;
        const { lastIndex: index, lastTerm: term, configuration, configurationIndex } = request;
        const content = this.#requests.get(rpc)?.content ?? "";
        return expect(
          { index, term, configuration, configurationIndex, content },
          { rpc, request },
        );
      }
      case "storeSnapshot": {
        const { snapshot } = effect;
        const backup = encodeEntry({ term: snapshot.term, type: "backup" });
        return expect({ ...snapshot, content: currentLogOf(state).padEnd(snapshot.index, backup) });
      }
      case "done":
        return this.#onReadIndex(effect.call, effect.index);
      case "refused":
        return this.#onReadIndex(effect.call, undefined);
      case "commit":
      case "role":
      case "resuming":
      case "accepted":
      case "abortPending":
        return;
    }
  }
}
