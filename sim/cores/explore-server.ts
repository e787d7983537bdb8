/**
 * A server of the explorer: a Raft core and its disk. A step returns a new state and does not
 * change the given one.
 *
 * There are no clocks: a timeout is a step like any other and possible at any time. Therefore,
 * voters do not refuse votes because of a current leader, there is no pre-vote, and leaders stay
 * leaders without a quorum. This allows more behavior than real timers, so the invariants also hold
 * with them. Heartbeats are omitted, since they do not affect logs.
 */
import { strict as assert } from "node:assert";
import type { Instant, Random } from "../../src/platform/index.ts";
import { RaftCore } from "../../src/raft/core/core.ts";
import type { CoreOptions } from "../../src/raft/core/core-state.ts";
import type { Effect, HardState, Input } from "../../src/raft/core/effects.ts";
import { NO_DATA, BEFORE_FIRST, type Entry } from "../../src/raft/core/entry.ts";
import type { ServerId } from "../../src/raft/index.ts";
import { NO_SNAPSHOT } from "../../src/raft/core/raft-log.ts";
import { RULES } from "../../src/raft/core/rules.ts";
import { LIMITS, type Message, type Write } from "../../src/raft/core/testkit.ts";
import type { CoreMutation } from "./core-run.ts";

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

export interface ServerState {
  readonly core: RaftCore;
  /** Number of crashes. Responses to requests from before a crash are dropped. */
  readonly startCount: number;
  /** The term and the vote on the server's disk. */
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
  /** Writes that are not durable yet. */
  readonly writes: readonly Write[];
  /** Received requests without a reply yet. */
  readonly requests: ReadonlyMap<number, Message>;
}

export type ServerStep =
  /** The election timeout expires: the server campaigns. */
  | Readonly<{ kind: "timeout" }>
  /** Retries failed requests and sends the commit index. */
  | Readonly<{ kind: "tick" }>
  | Readonly<{ kind: "propose" }>
  /** The oldest write becomes durable. */
  | Readonly<{ kind: "sync" }>
  /** The server crashes and restarts with the first `synced` of its writes. */
  | Readonly<{ kind: "crash"; synced: number }>
  | Readonly<{ kind: "receive"; message: Message }>
  /** The sender is notified that the message is lost. */
  | Readonly<{ kind: "lose"; message: Message }>;

export interface Stepped {
  readonly state: ServerState;
  readonly sent: readonly Message[];
}

export class ExploredServer {
  readonly id: ServerId;
  readonly #options: CoreOptions;
  readonly #mutation: CoreMutation;

  constructor(id: ServerId, mutation: CoreMutation) {
    this.id = id;
    this.#mutation = mutation;
    this.#options = {
      ...TIMINGS,
      ...LIMITS,
      batchEntriesMax: 1,
      inflightMax: 1,
      id,
      random: NO_RANDOM,
      rules: {
        ...RULES,
        refusesVotes: () => false,
        refusesVotesAfterRestart: () => false,
        ...mutation.rules,
      },
      supportsPreVote: () => false,
    };
  }

  step(from: ServerState, step: ServerStep): Stepped {
    if (step.kind === "crash") return this.#crash(from, step.synced);
    const execution = new StepExecution(this.id, from, this.#mutation);
    switch (step.kind) {
      case "timeout":
        execution.take({ kind: "tick" }, from.core.nextDueAt as Instant);
        break;
      case "tick":
        execution.take({ kind: "tick" }, BEFORE_HEARTBEATS);
        break;
      case "propose":
        execution.take({
          kind: "propose",
          proposals: [{ call: 1, type: "command", data: NO_DATA }],
        });
        break;
      case "sync":
        execution.sync();
        break;
      case "receive":
        execution.receive(step.message);
        break;
      case "lose":
        execution.lose(step.message);
        break;
    }
    return execution.end();
  }

  #crash({ startCount, writes, requests, ...disk }: ServerState, synced: number): Stepped {
    const state = writes
      .slice(0, synced)
      .reduce((onDisk, write) => written(onDisk, write, this.#mutation), {
        hardState: disk.hardState,
        entries: disk.entries,
      });
    return {
      state: this.started({ startCount: startCount + 1, ...state }),
      sent: [...requests.values()].map((message) => failureOf(message)),
    };
  }

  started({
    startCount,
    hardState,
    entries,
  }: OnDisk & { readonly startCount: number }): ServerState {
    const runs = entries.filter((entry, at) => entries[at - 1]?.term !== entry.term);
    const log = {
      snapshot: NO_SNAPSHOT,
      firstIndex: 1,
      lastIndex: entries.length,
      runs,
      configurationEntries: entries.filter(({ type }) => type === "configuration"),
    };
    const core = new RaftCore(this.#options, { hardState, log, lost: BEFORE_FIRST }, NOW);
    return { core, startCount, hardState, entries, writes: [], requests: new Map() };
  }
}

export interface OnDisk {
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
}

/** Returns a server's log, including writes that are not durable yet. */
export function logOf({ entries, writes }: ServerState): readonly Entry[] {
  return writes.reduce(after, entries);
}

/** Returns a key that is equal for states with the same future behavior. */
export function keyOf(state: ServerState): string {
  const { core, startCount, hardState, entries, writes, requests } = state;
  const { state: inner } = core;
  const { leadership, durableTicket } = inner;
  const progress = [...(leadership?.progress ?? [])].map(([id, peer]) => {
    const { matchIndex, nextIndex, mode, inflight, isLoading, sentCommit } = peer;
    return [id, matchIndex, nextIndex, mode, inflight, isLoading, sentCommit];
  });
  return plain([
    [
      startCount,
      hardState,
      entries,
      writes.map((write) => ({ ...write, ticket: 0 })),
      [...requests],
    ],
    [
      inner.options.id,
      inner.term,
      inner.vote,
      inner.role,
      inner.commitIndex,
      inner.durableIndex,
      inner.durableTerm,
    ],
    [...inner.votes.keys()].sort(),
    [leadership?.firstIndex, progress],
    inner.deferred.map(({ ticket, effect }) => [ticket - durableTicket, effect]),
    inner.unsynced.map(({ ticket, term, lastIndex }) => [ticket - durableTicket, term, lastIndex]),
  ]);
}

/** Encodes a value as JSON, without times. */
export function plain(value: unknown): string {
  return JSON.stringify(value, (name, part: unknown) => {
    if (name === "at" || name === "round") return undefined;
    return part instanceof Uint8Array ? part.byteLength : part;
  });
}

function after(entries: readonly Entry[], write: Write): readonly Entry[] {
  assert(write.kind === "persist", "the explorer takes no snapshots");
  const { truncateFrom = Number.POSITIVE_INFINITY, entries: added } = write;
  return [...entries.filter(({ index }) => index < truncateFrom), ...added];
}

function written({ hardState, entries }: OnDisk, given: Write, mutation: CoreMutation): OnDisk {
  const write = mutation.persisted?.(given) ?? given;
  assert(write.kind === "persist", "the explorer takes no snapshots");
  return { hardState: write.hardState ?? hardState, entries: after(entries, write) };
}

function failureOf({ from, to, sent, startCount }: Message): Message {
  return { kind: "failure", from: to, to: from, sent, startCount };
}

/** Executes one step on a copy of a state. */
class StepExecution {
  readonly #id: ServerId;
  readonly #mutation: CoreMutation;
  readonly #core: RaftCore;
  readonly #startCount: number;
  readonly #requests: Map<number, Message>;
  readonly #sent: Message[] = [];
  #disk: OnDisk;
  #writes: readonly Write[];

  constructor(id: ServerId, from: ServerState, mutation: CoreMutation) {
    this.#id = id;
    this.#mutation = mutation;
    this.#core = from.core.clone();
    this.#startCount = from.startCount;
    this.#requests = new Map(from.requests);
    this.#disk = { hardState: from.hardState, entries: from.entries };
    this.#writes = from.writes;
  }

  take(input: Input, now: Instant = NOW): void {
    for (const effect of this.#core.step(input, now)) this.#execute(effect);
  }

  sync(): void {
    const [write, ...others] = this.#writes;
    assert(write !== undefined, "there must be a write");
    this.#disk = written(this.#disk, write, this.#mutation);
    this.#writes = others;
    this.take({ kind: "persisted", ticket: write.ticket });
  }

  receive(message: Message): void {
    const { from, sent } = message;
    if (message.kind === "failure") this.#failed(message);
    else if (message.kind === "response") {
      this.take({ kind: "response", from, sent, response: message.response });
    } else {
      let rpc = 1;
      while (this.#requests.has(rpc)) rpc += 1;
      this.#requests.set(rpc, message);
      this.take({ kind: "request", rpc, request: message.request });
    }
  }

  lose(message: Message): void {
    this.#failed(message.kind === "request" ? failureOf(message) : message);
  }

  end(): Stepped {
    const state = { core: this.#core, startCount: this.#startCount, ...this.#disk };
    return {
      state: { ...state, writes: this.#writes, requests: this.#requests },
      sent: this.#sent,
    };
  }

  #failed({ from, sent }: Message): void {
    this.take({ kind: "failed", to: from, sent }, LONG_AGO);
  }

  #execute(effect: Effect): void {
    switch (effect.kind) {
      case "persist":
        this.#writes = [...this.#writes, effect];
        if (this.#mutation.reports === "early") {
          this.take({ kind: "persisted", ticket: effect.ticket });
        }
        return;
      case "send": {
        const { to, request, sent } = effect;
        this.#sent.push({
          kind: "request",
          from: this.#id,
          to,
          request,
          sent,
          startCount: this.#startCount,
        });
        return;
      }
      case "reply": {
        const message = this.#requests.get(effect.rpc);
        this.#requests.delete(effect.rpc);
        if (message === undefined) return;
        const { from: to, sent, startCount } = message;
        this.#sent.push({
          kind: "response",
          from: this.#id,
          to,
          response: effect.response,
          sent,
          startCount,
        });
        return;
      }
      case "drop": {
        assert(effect.fault === undefined, effect.fault);
        const message = this.#requests.get(effect.rpc);
        this.#requests.delete(effect.rpc);
        if (message !== undefined) this.#sent.push(failureOf(message));
        return;
      }
      case "load": {
        const { from, through, to } = effect;
        const log = this.#writes.reduce(after, this.#disk.entries);
        this.take({ kind: "loaded", to, entries: log.slice(from - 1, through) });
        return;
      }
      case "commit":
      case "role":
      case "accepted":
      case "refused":
      case "done":
        return;
      case "compact":
      case "restore":
      case "sendSnapshot":
      case "receiveSnapshot":
      case "abortPending":
      case "storeSnapshot":
        assert.fail("the explorer takes no snapshots");
    }
  }
}
