/**
 * Raft cores without drivers: tests control the disks and the network.
 *
 * Messages and writes are queued. `deliver`, `drop` and `sync` process one of them; `settle`
 * processes all in order, like a fast and healthy cluster.
 */
import { strict as assert } from "node:assert";
import type { Instant } from "../../platform/index.ts";
import { SimRandom } from "../../platform/sim/index.ts";
import {
  configurationOf,
  encodeConfiguration,
  type Change,
  type Configuration,
  type Server,
  type ServerId,
} from "./configuration.ts";
import type { CoreOptions } from "./core-state.ts";
import { RaftCore } from "./core.ts";
import type {
  CallId,
  Effect,
  HardState,
  Input,
  ReadSafety,
  RefusalReason,
  SentRequest,
} from "./effects.ts";
import { BEFORE_FIRST, type Entry, type Index, type Position } from "./entry.ts";
import type { Request, Response } from "./messages.ts";
import { NO_SNAPSHOT, type SnapshotMeta, type StoredLog } from "./raft-log.ts";
import { RULES } from "./rules.ts";

export const TIMINGS = {
  heartbeatTimeoutMs: 1000,
  electionTimeoutMs: 1000,
  leaseTimeoutMs: 500,
  commitTimeoutMs: 50,
} as const;
export const LIMITS = {
  batchEntriesMax: 4,
  batchBytesMax: 1_000_000,
  inflightMax: 4,
  recentBytesMax: 1_000_000,
  uncommittedEntriesMax: 1000,
  trailingLogs: 5,
} as const;

/** The commands that produced the state of a snapshot. */
export interface StoredSnapshot extends SnapshotMeta {
  readonly applied: readonly Entry[];
}
export type Write = Extract<Effect, { kind: "persist" | "restore" }>;

export type Message = Readonly<
  | {
      kind: "request";
      from: ServerId;
      to: ServerId;
      request: Request;
      sent: SentRequest;
      startCount: number;
    }
  | {
      kind: "response";
      from: ServerId;
      to: ServerId;
      response: Response;
      sent: SentRequest;
      startCount: number;
    }
  | { kind: "failure"; from: ServerId; to: ServerId; sent: SentRequest; startCount: number }
> & { readonly snapshot?: StoredSnapshot };

export type Answer =
  | Readonly<{ kind: "accepted"; at: Position }>
  | Readonly<{ kind: "refused"; reason: RefusalReason }>
  | Readonly<{ kind: "done"; index: Index }>;

export class TestServer {
  readonly id: ServerId;
  core: RaftCore;
  /** Counts starts, to ignore responses to requests from before a restart. */
  startCount = 1;
  isUp = true;
  /** The term and the vote on this server's simulated disk. */
  hardState: HardState;
  entries: Entry[];
  snapshot: StoredSnapshot = { ...NO_SNAPSHOT, applied: [] };
  /** The writes that the core has requested, and that are not durable yet. */
  writes: Write[] = [];
  /** Applied commands, in order; lost in a crash. */
  applied: Entry[] = [];
  appliedIndex: Index = 0;
  readonly answers = new Map<CallId, Answer>();
  /** Backups to restore, by call. */
  readonly restoreSources = new Map<CallId, readonly Entry[]>();
  /** Requests from other servers without a response. */
  readonly pendingRpcs = new Map<number, Message & { readonly kind: "request" }>();

  constructor(id: ServerId, entries: Entry[], options: CoreOptions, now: Instant) {
    this.id = id;
    this.entries = entries;
    this.hardState = { term: entries[0]?.term ?? 0, vote: "" };
    const start = { hardState: this.hardState, log: this.stored(), lost: BEFORE_FIRST };
    this.core = new RaftCore(options, start, now);
  }

  stored(): StoredLog {
    const { snapshot, entries } = this;
    const runs: Position[] = [];
    for (const { index, term } of entries) {
      if (runs.at(-1)?.term !== term) runs.push({ index, term });
    }
    return {
      snapshot,
      firstIndex: entries[0]?.index ?? snapshot.index + 1,
      lastIndex: entries.at(-1)?.index ?? snapshot.index,
      runs,
      configurationEntries: entries.filter((entry) => configurationOf(entry) !== undefined),
    };
  }

  /**
   * Deletes the entries that the stored snapshot replaces. They can remain if the server crashed
   * just after it stored the snapshot.
   */
  dropReplacedEntries(): void {
    const { snapshot, entries } = this;
    const last = entries.at(-1)?.index ?? 0;
    const own = entries.find(({ index }) => index === snapshot.index);
    const differs = own !== undefined && own.term !== snapshot.term;
    if (last < snapshot.index || differs) this.entries = [];
  }

  /** Returns the entries including pending writes, as the process sees its own files. */
  written(): readonly Entry[] {
    let { entries } = this;
    for (const write of this.writes) entries = after(entries, write);
    return entries;
  }
}

function after(entries: Entry[], write: Write): Entry[] {
  if (write.kind === "restore") return write.log === "reset" ? [] : entries;
  const { truncateFrom = Infinity, entries: added } = write;
  return [...entries.filter(({ index }) => index < truncateFrom), ...added];
}

export interface ClusterOptions extends Partial<Omit<CoreOptions, "id" | "random">> {
  readonly seed?: number | string;
  readonly nonvoters?: readonly ServerId[];
  /**
   * Whether followers say where their logs conflict. If false, they report only their last index,
   * like hashicorp/raft.
   */
  readonly reportsConflicts?: boolean;
  /** Servers that are not in the configuration yet. */
  readonly unconfigured?: readonly ServerId[];
}

export class TestCluster {
  now = 1_000_000 as Instant;
  readonly servers = new Map<ServerId, TestServer>();
  messages: Message[] = [];
  /** The directions in which no message arrives. "a>b" blocks the messages from a to b. */
  readonly blockedLinks = new Set<string>();
  readonly random: SimRandom;
  readonly #options: ClusterOptions;
  #nextCall = 1;
  #nextRpc = 1;

  constructor(voters: readonly ServerId[], options: ClusterOptions = {}) {
    this.#options = options;
    this.random = new SimRandom(options.seed ?? 1);
    const { nonvoters = [], unconfigured = [] } = options;
    const configuration: Configuration = {
      servers: [
        ...voters.map((id) => server(id, "voter")),
        ...nonvoters.map((id) => server(id, "nonvoter")),
      ],
    };
    const bootstrap: Entry = {
      index: 1,
      term: 1,
      type: "configuration",
      data: encodeConfiguration(configuration),
    };
    for (const id of [...voters, ...nonvoters, ...unconfigured]) {
      const entries = unconfigured.includes(id) ? [] : [bootstrap];
      this.servers.set(id, new TestServer(id, entries, this.#coreOptions(id), this.now));
    }
  }

  at(id: ServerId): TestServer {
    const found = this.servers.get(id);
    assert(found !== undefined, `unknown server ${id}`);
    return found;
  }

  get ids(): readonly ServerId[] {
    return [...this.servers.keys()];
  }

  get leaders(): readonly ServerId[] {
    return [...this.servers.values()]
      .filter(({ isUp, core }) => isUp && core.role === "leader")
      .map(({ id }) => id);
  }

  /** Returns the time of a server's clock. Subclasses can let it drift. */
  clockOf(_id: ServerId): Instant {
    return this.now;
  }

  step(id: ServerId, input: Input): void {
    const target = this.at(id);
    assert(target.isUp, "the server is not running");
    const effects = target.core.step(input, this.clockOf(id));
    this.onStep(target, input, effects);
    for (const effect of effects) {
      this.#perform(target, effect);
      this.onEffect(target, effect);
    }
  }

  /** Hook for subclasses, called after each step and before its effects are performed. */
  protected onStep(_server: TestServer, _input: Input, _effects: readonly Effect[]): void {}

  /** Hook for subclasses, called after each effect. */
  protected onEffect(_server: TestServer, _effect: Effect): void {}

  protected onApplied(_server: TestServer, _entry: Entry): void {}

  /** Returns the part of a write that the disk keeps. Hook for subclasses with faulty disks. */
  protected persisted(write: Write): Write {
    return write;
  }

  /** Hook, called when a server's state was replaced by its snapshot. */
  protected onRestored(_server: TestServer): void {}

  /** @returns the call's ID; see `answers` for its outcome */
  propose(id: ServerId, data: string): CallId {
    const call = this.#call();
    const proposals = [{ call, type: "command" as const, data: Buffer.from(data) }];
    this.step(id, { kind: "propose", proposals });
    return call;
  }

  change(id: ServerId, change: Change, latestIndex: Index = 0): CallId {
    const call = this.#call();
    this.step(id, { kind: "change", call, change, latestIndex });
    return call;
  }

  read(id: ServerId, safety: ReadSafety): CallId {
    const call = this.#call();
    this.step(id, { kind: "read", calls: [call], safety });
    return call;
  }

  /** Delivers the request of a follower for a read index, with its current term. */
  followerRead(id: ServerId, follower: ServerId, safety: ReadSafety): CallId {
    const call = this.#call();
    this.step(id, {
      kind: "followerRead",
      call,
      follower,
      term: this.at(follower).core.term,
      safety,
    });
    return call;
  }

  transfer(id: ServerId, to?: ServerId): CallId {
    const call = this.#call();
    this.step(id, { kind: "transfer", call, to });
    return call;
  }

  /** Replaces the state with that of `commands`. */
  restore(id: ServerId, commands: readonly Entry[], index: Index): CallId {
    const call = this.#call();
    this.at(id).restoreSources.set(call, commands);
    this.step(id, { kind: "restore", call, index });
    return call;
  }

  /** Completes the storage of a backup, if the leader still needs it. */
  storeRestored(id: ServerId, call: CallId): void {
    const target = this.at(id);
    const restoring = target.core.state.leadership?.restoring;
    if (restoring?.call !== call) return;
    target.snapshot = { ...restoring.snapshot, applied: target.restoreSources.get(call) ?? [] };
    this.step(id, { kind: "restoreStored", call, outcome: "stored" });
  }

  answer(id: ServerId, call: CallId): Answer | undefined {
    return this.at(id).answers.get(call);
  }

  tick(id: ServerId): void {
    if (this.at(id).isUp) this.step(id, { kind: "tick" });
  }

  /** Advances time until `id` campaigns, without triggering other servers. */
  triggerElection(id: ServerId): void {
    const { role, state, nextDueAt } = this.at(id).core;
    const dueAt = role === "leader" ? nextDueAt : state.electionAt;
    this.now = Math.max(this.now, dueAt, this.#voteRefusalEnd()) as Instant;
    this.tick(id);
  }

  /** Advances time, delivering everything at once. */
  run(durationMs: number): void {
    const end = this.now + durationMs;
    this.settle();
    for (;;) {
      const next = [...this.servers.values()]
        .filter(({ isUp }) => isUp)
        .sort((a, b) => a.core.nextDueAt - b.core.nextDueAt)[0];
      if (next === undefined || next.core.nextDueAt > end) break;
      this.now = Math.max(this.now, next.core.nextDueAt) as Instant;
      this.tick(next.id);
      this.settle();
    }
    this.now = end as Instant;
  }

  /** Processes all messages and writes. */
  settle(): void {
    for (let moves = 0; moves < 100_000; moves += 1) {
      const writer = [...this.servers.values()].find(
        ({ isUp, writes }) => isUp && writes.length > 0,
      );
      if (writer !== undefined) this.sync(writer.id);
      else if (this.messages[0] !== undefined) this.deliver(0);
      else return;
    }
    assert.fail("messages and writes never end");
  }

  /** Starts an election on a server, and asserts that the server wins it. */
  elect(id: ServerId): void {
    this.triggerElection(id);
    this.settle();
    assert.equal(this.at(id).core.role, "leader");
  }

  /** Completes the oldest write of `id`. */
  sync(id: ServerId): void {
    const target = this.at(id);
    const write = target.writes.shift();
    if (write === undefined) return;
    this.#keep(target, write);
    this.step(id, { kind: "persisted", ticket: write.ticket });
  }

  deliver(position: number): void {
    const [flight] = this.messages.splice(position, 1);
    if (flight === undefined) return;
    const target = this.at(flight.to);
    const arrives = target.isUp && !this.blockedLinks.has(`${flight.from}>${flight.to}`);
    if (flight.kind === "request") {
      if (!arrives) this.#fail(flight);
      else {
        const rpc = this.#nextRpc++;
        target.pendingRpcs.set(rpc, flight);
        this.step(target.id, { kind: "request", rpc, request: flight.request });
      }
    } else if (target.isUp && target.startCount === flight.startCount) {
      const { from, to, sent } = flight;
      if (flight.kind === "response" && arrives) {
        this.step(to, { kind: "response", from, sent, response: flight.response });
      } else this.step(to, { kind: "failed", to: from, sent });
    }
  }

  /** Loses a message; the sender is notified that no response will arrive. */
  drop(position: number): void {
    const [flight] = this.messages.splice(position, 1);
    if (flight?.kind === "request") this.#fail(flight);
    else if (flight !== undefined) {
      this.messages.push({
        kind: "failure",
        from: flight.from,
        to: flight.to,
        sent: flight.sent,
        startCount: flight.startCount,
      });
    }
  }

  /** Delivers a request again; the second response is ignored. */
  repeat(position: number): void {
    const flight = this.messages[position];
    if (flight?.kind === "request") this.messages.push({ ...flight, startCount: 0 });
  }

  isolate(id: ServerId): void {
    for (const other of this.ids) {
      this.blockedLinks.add(`${id}>${other}`);
      this.blockedLinks.add(`${other}>${id}`);
    }
  }

  heal(): void {
    this.blockedLinks.clear();
  }

  /** Crashes a server. Only the first `synced` of its pending writes survive. */
  crash(id: ServerId, synced = 0): void {
    const target = this.at(id);
    for (const write of target.writes.slice(0, synced)) this.#keep(target, write);
    target.writes = [];
    target.isUp = false;
    for (const flight of target.pendingRpcs.values()) this.#fail(flight);
    target.pendingRpcs.clear();
  }

  start(id: ServerId): void {
    const target = this.at(id);
    target.isUp = true;
    target.startCount += 1;
    target.dropReplacedEntries();
    target.applied = [...target.snapshot.applied];
    target.appliedIndex = target.snapshot.index;
    const start = { hardState: target.hardState, log: target.stored(), lost: BEFORE_FIRST };
    target.core = new RaftCore(this.#coreOptions(id), start, this.clockOf(id));
    this.onRestored(target);
  }

  /** Takes a snapshot of the applied state. */
  takeSnapshot(id: ServerId): void {
    const target = this.at(id);
    const { appliedIndex: index, core } = target;
    const { configuration, index: configurationIndex } = core.state.log.configurationAt(index);
    const term = core.state.log.termAt(index) ?? 0;
    const snapshot = { index, term, configuration, configurationIndex };
    target.snapshot = { ...snapshot, applied: [...target.applied] };
    this.step(id, { kind: "snapshotTaken", snapshot });
  }

  #keep(target: TestServer, given: Write): void {
    const write = this.persisted(given);
    target.entries = after(target.entries, write);
    if (write.kind === "persist") target.hardState = write.hardState ?? target.hardState;
  }

  #perform(target: TestServer, effect: Effect): void {
    switch (effect.kind) {
      case "persist":
        target.writes.push(effect);
        return;
      case "restore":
        target.writes.push(effect);
        target.applied = [...target.snapshot.applied];
        target.appliedIndex = effect.snapshot.index;
        this.onRestored(target);
        return;
      case "send":
        this.messages.push({
          kind: "request",
          from: target.id,
          to: effect.to,
          request: effect.request,
          sent: effect.sent,
          startCount: target.startCount,
        });
        return;
      case "sendSnapshot":
        this.#sendSnapshot(target, effect);
        return;
      case "reply":
        this.#reply(target, effect.rpc, effect.response);
        return;
      case "drop": {
        assert(effect.fault === undefined, effect.fault);
        const flight = target.pendingRpcs.get(effect.rpc);
        target.pendingRpcs.delete(effect.rpc);
        if (flight !== undefined) this.#fail(flight);
        return;
      }
      case "load": {
        const { from, through, to } = effect;
        const entries = target.written().filter(({ index }) => index >= from && index <= through);
        this.step(target.id, { kind: "loaded", to, entries });
        return;
      }
      case "receiveSnapshot":
        this.#receiveSnapshot(target, effect);
        return;
      case "commit":
        this.#apply(target, effect.index);
        return;
      case "compact":
        target.entries = target.entries.filter(({ index }) => index > effect.through);
        return;
      case "accepted":
      case "refused":
      case "done":
        target.answers.set(effect.call, effect);
        return;
      case "role":
      case "resuming":
      case "storeSnapshot":
      case "abortPending":
        return;
    }
  }

  #apply(target: TestServer, through: Index): void {
    for (const entry of target.written()) {
      if (entry.index !== target.appliedIndex + 1 || entry.index > through) continue;
      target.appliedIndex = entry.index;
      if (entry.type === "command") target.applied.push(entry);
      this.onApplied(target, entry);
    }
  }

  #sendSnapshot(
    target: TestServer,
    { to, sent, term }: Extract<Effect, { kind: "sendSnapshot" }>,
  ): void {
    const { snapshot, id: leader, startCount } = target;
    const { index: lastIndex, term: lastTerm, configuration, configurationIndex } = snapshot;
    const kind = "installSnapshot";
    const request = {
      kind,
      term,
      leader,
      lastIndex,
      lastTerm,
      configuration,
      configurationIndex,
      sizeBytes: 0,
    } as const;
    this.messages.push({
      kind: "request",
      from: leader,
      to,
      request,
      sent: { ...sent, lastIndex },
      startCount,
      snapshot,
    });
  }

  #receiveSnapshot(
    target: TestServer,
    { rpc, request }: Extract<Effect, { kind: "receiveSnapshot" }>,
  ): void {
    const snapshot = target.pendingRpcs.get(rpc)?.snapshot;
    if (snapshot !== undefined && snapshot.index > target.snapshot.index) {
      target.snapshot = snapshot;
    }
    this.step(target.id, { kind: "snapshotReceived", rpc, request, outcome: "stored" });
  }

  #reply(target: TestServer, rpc: number, response: Response): void {
    const flight = target.pendingRpcs.get(rpc);
    target.pendingRpcs.delete(rpc);
    if (flight === undefined) return;
    const { from, sent, startCount } = flight;
    const sentResponse =
      this.#options.reportsConflicts === false ? withoutConflict(response) : response;
    this.messages.push({
      kind: "response",
      from: target.id,
      to: from,
      response: sentResponse,
      sent,
      startCount,
    });
  }

  #fail({ from, to, sent, startCount }: Message): void {
    this.messages.push({ kind: "failure", from: to, to: from, sent, startCount });
  }

  /** Returns when the servers no longer refuse votes because of an unreachable leader. */
  #voteRefusalEnd(): number {
    const ends = [...this.servers.values()].map(({ core }) => core.state.refuseVotesUntil);
    return Math.max(...ends.filter((end) => end <= this.now + TIMINGS.heartbeatTimeoutMs));
  }

  #coreOptions(id: ServerId): CoreOptions {
    return {
      ...TIMINGS,
      ...LIMITS,
      rules: RULES,
      supportsPreVote: () => true,
      ...this.#options,
      id,
      random: this.random.fork(id),
    };
  }

  #call(): CallId {
    return this.#nextCall++;
  }
}

function withoutConflict(response: Response): Response {
  if (response.kind !== "appendEntries") return response;
  const { conflict: _conflict, ...sentResponse } = response;
  return sentResponse;
}

export function server(id: ServerId, suffrage: Server["suffrage"]): Server {
  return { id, address: `${id}:8300`, suffrage };
}
