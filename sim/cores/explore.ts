/**
 * Explores all states of a cluster of three Raft cores within bounds, breadth first: all orders and
 * losses of messages, all times of timeouts, disk writes and crashes.
 *
 * A cluster state consists of numbers: those of the servers' states, of the messages in flight and
 * of the history. Each distinct value is stored once, and the result of a step on a server's state
 * is computed once: there are thousands of server states, but millions of cluster states. States
 * are compared exactly, not by hashes.
 */
import { encodeConfiguration } from "../../src/raft/core/configuration.ts";
import { NO_DATA, type Entry } from "../../src/raft/core/entry.ts";
import { server, type Message } from "../../src/raft/core/testkit.ts";
import type { CoreMutation } from "./core-run.ts";
import {
  EMPTY_HISTORY,
  NUMBERS_MAX,
  ValueTable,
  decodeCluster,
  assertInvariants,
  encodeCluster,
  factsOf,
  extendHistory,
  type ClusterState,
  type ServerFacts,
  type History,
} from "./explore-cluster.ts";
import {
  ExploredServer,
  keyOf,
  plain,
  type ServerState,
  type ServerStep,
} from "./explore-server.ts";
import { Violation } from "../checkers/invariants.ts";

export interface Bounds {
  /** Initial log of each server, as the terms of its entries; [1] by default. */
  readonly logs?: readonly (readonly number[])[];
  /** Total number of election timeouts. */
  readonly timeouts: number;
  readonly proposals: number;
  readonly crashes: number;
  /**
   * When writes become durable. "slow": in separate steps, with any other steps between. "fast": in
   * the step that issues them, unless the server crashes in that step.
   */
  readonly disks: "slow" | "fast";
  /** Number of lost messages whose sender is notified. Any message may also stay undelivered. */
  readonly losses: number;
  /** Maximum number of messages in flight; states with more are skipped. */
  readonly messagesMax: number;
  /** The search stops after this number of states. */
  readonly statesMax: number;
}

export interface Explored {
  /** Whether all states within the bounds were explored. */
  readonly isDone: boolean;
  readonly violation: string | undefined;
  /** The shortest sequence of steps to the violation. */
  readonly trace: readonly string[];
  readonly states: number;
  readonly transitions: number;
  /** Number of steps from the initial state to the furthest one. */
  readonly depth: number;
  readonly serverStates: number;
  readonly messages: number;
  /** Steps skipped because of too many messages in flight. */
  readonly skipped: number;
}

const IDS = ["a", "b", "c"];
const NEW_CLUSTER = IDS.map(() => [1]);
const MEMBERS = encodeConfiguration({ servers: IDS.map((id) => server(id, "voter")) });

export function explore(bounds: Bounds, mutation: CoreMutation = {}): Explored {
  return new Explorer(bounds, mutation).run();
}

interface ExploredState {
  readonly state: ServerState;
  readonly facts: ServerFacts;
  readonly durableTerm: number;
  /** Results of the steps from this state, by code. */
  readonly steps: Map<number, Outcome>;
}
interface Outcome {
  readonly to: number;
  readonly sent: readonly number[];
}

/** Codes of steps, as keys of their results. */
const TIMEOUT = 0;
const TICK = 1;
const PROPOSE = 2;
const SYNC = 3;
const CRASH = 4;
const WRITES_MAX = 60;
const FIRST_MESSAGE_CODE = CRASH + WRITES_MAX;

class Explorer {
  readonly #bounds: Bounds;
  readonly #servers: readonly ExploredServer[];
  readonly #states = new ValueTable<ExploredState>();
  readonly #messages = new ValueTable<Message>();
  readonly #historyTable = new ValueTable<History>();
  readonly #histories = new Map<number, number>();
  readonly #visited = new Set<string>();
  readonly #keys: string[] = [];
  readonly #parents: number[] = [];
  readonly #depths: number[] = [];
  #expanding = -1;
  #transitions = 0;
  #skipped = 0;
  #onReached: ((key: string, step: string) => void) | undefined;
  /** Describes the current step. */
  #currentStep: () => string = () => "";

  constructor(bounds: Bounds, mutation: CoreMutation) {
    this.#bounds = bounds;
    this.#servers = IDS.map((id) => new ExploredServer(id, mutation));
  }

  run(): Explored {
    let violation: string | undefined;
    let isDone = true;
    const first = this.#first();
    this.#add(first, encodeCluster(first));
    try {
      for (let place = 0; place < this.#keys.length; place += 1) {
        if (this.#keys.length > this.#bounds.statesMax) {
          isDone = false;
          break;
        }
        this.#expanding = place;
        this.#expand(decodeCluster(this.#keys[place] as string));
      }
    } catch (error) {
      isDone = false;
      violation = error instanceof Violation ? error.message : `${(error as Error).stack}`;
    }
    return {
      isDone,
      violation,
      trace: violation === undefined ? [] : this.#trace(),
      states: this.#keys.length,
      transitions: this.#transitions,
      depth: this.#depths.at(-1) ?? 0,
      serverStates: this.#states.count,
      messages: this.#messages.count,
      skipped: this.#skipped,
    };
  }

  /** Returns the initial state: all servers in the highest term of all logs. */
  #first(): ClusterState {
    const { logs = NEW_CLUSTER } = this.#bounds;
    const hardState = { term: Math.max(...logs.flat()), vote: "" };
    const servers = this.#servers.map((explored, serverIndex) => {
      const entries = (logs[serverIndex] ?? []).map((term, at) => entryOf(at + 1, term));
      return this.#stateNumber(explored.started({ startCount: 0, hardState, entries }));
    });
    const history = this.#historyTable.number(JSON.stringify(EMPTY_HISTORY), () => EMPTY_HISTORY);
    return { servers, history, timeouts: 0, proposals: 0, crashes: 0, losses: 0, messages: [] };
  }

  #expand(from: ClusterState): void {
    const { timeouts, proposals, losses } = this.#bounds;
    for (const [at, id] of from.servers.entries()) {
      const { facts, state } = this.#states.at(id);
      // The initial states are equal, so only the first server's timeout is explored.
      const isFirst = this.#expanding === 0 && this.#bounds.logs === undefined;
      if (!facts.isLeader && from.timeouts < timeouts && (!isFirst || at === 0)) {
        this.#take({ ...from, timeouts: from.timeouts + 1 }, at, { kind: "timeout" }, TIMEOUT);
      }
      if (isFirst) continue;
      if (facts.isLeader) this.#take(from, at, { kind: "tick" }, TICK);
      if (facts.isLeader && from.proposals < proposals) {
        this.#take({ ...from, proposals: from.proposals + 1 }, at, { kind: "propose" }, PROPOSE);
      }
      if (state.writes.length > 0) this.#take(from, at, { kind: "sync" }, SYNC);
      this.#crash(from, at, "");
    }
    for (const [place, id] of from.messages.entries()) {
      if (from.messages[place - 1] === id) continue;
      const message = this.#messages.at(id);
      const messages = from.messages.filter((_id, at) => at !== place);
      this.#take(
        { ...from, messages },
        at(message.to),
        { kind: "receive", message },
        FIRST_MESSAGE_CODE + 2 * id,
      );
      if (from.losses >= losses) continue;
      const sender = message.kind === "request" ? message.from : message.to;
      if (
        this.#states.at(from.servers[at(sender)] as number).state.startCount !== message.startCount
      ) {
        continue;
      }
      const after = { ...from, messages, losses: from.losses + 1 };
      this.#take(after, at(sender), { kind: "lose", message }, FIRST_MESSAGE_CODE + 2 * id + 1);
    }
  }

  /**
   * Whether a message can still have an effect. Responses to requests from before a crash have
   * none, nor have responses without new information for a server that left the term or is no
   * longer a candidate: terms never decrease.
   */
  #isRelevant(id: number, servers: readonly number[]): boolean {
    const message = this.#messages.at(id);
    if (message.kind === "request") return true;
    const { state, durableTerm } = this.#states.at(servers[at(message.to)] as number);
    if (message.startCount !== state.startCount) return false;
    const { kind, term } = message.sent;
    if (message.kind === "response" && "term" in message.response) {
      if (message.response.term > durableTerm) return true;
    }
    if (kind === "vote") {
      return message.kind === "response" && durableTerm <= term && state.core.role === "candidate";
    }
    return durableTerm <= term;
  }

  #crash(from: ClusterState, serverIndex: number, trace: string): void {
    if (from.crashes >= this.#bounds.crashes) return;
    const before = { ...from, crashes: from.crashes + 1 };
    const { state } = this.#states.at(from.servers[serverIndex] as number);
    for (let synced = 0; synced <= state.writes.length; synced += 1) {
      const step: ServerStep = { kind: "crash", synced };
      this.#currentStep = () => `${trace}${this.#describe(serverIndex, step)}`;
      const after = this.#afterStep(before, serverIndex, step, CRASH + synced);
      this.#arrive(after);
    }
  }

  #take(from: ClusterState, serverIndex: number, step: ServerStep, code: number): void {
    const describe = (): string => this.#describe(serverIndex, step);
    this.#currentStep = describe;
    let after = this.#afterStep(from, serverIndex, step, code);
    while (this.#bounds.disks === "fast") {
      if (this.#states.at(after.servers[serverIndex] as number).state.writes.length === 0) break;
      this.#crash(after, serverIndex, `${this.#onReached === undefined ? "" : describe()}; then `);
      this.#currentStep = describe;
      after = this.#afterStep(after, serverIndex, { kind: "sync" }, SYNC);
    }
    this.#arrive(after);
  }

  #afterStep(
    from: ClusterState,
    serverIndex: number,
    step: ServerStep,
    code: number,
  ): ClusterState {
    const before = from.servers[serverIndex] as number;
    const { to, sent } = this.#outcome(before, serverIndex, step, code);
    const servers = from.servers.map((id, place) => (place === serverIndex ? to : id));
    const messages = [...from.messages, ...sent].filter((id) => this.#isRelevant(id, servers));
    if (sent.length > 0) messages.sort((a, b) => a - b);
    return { ...from, servers, messages, history: this.#extendHistory(from.history, to) };
  }

  #arrive(state: ClusterState): void {
    this.#transitions += 1;
    if (state.messages.length > this.#bounds.messagesMax) {
      this.#skipped += 1;
      return;
    }
    const key = encodeCluster(state);
    this.#onReached?.(key, this.#currentStep());
    this.#add(state, key);
  }

  #outcome(from: number, serverIndex: number, step: ServerStep, code: number): Outcome {
    const { state, steps } = this.#states.at(from);
    let outcome = steps.get(code);
    if (outcome === undefined) {
      const explored = this.#servers[serverIndex] as ExploredServer;
      const stepped = explored.step(state, step);
      outcome = {
        to: this.#stateNumber(stepped.state),
        sent: stepped.sent.map((message) => this.#messages.number(plain(message), () => message)),
      };
      steps.set(code, outcome);
    }
    return outcome;
  }

  #stateNumber(state: ServerState): number {
    const { hardState, entries } = state;
    return this.#states.number(keyOf(state), () => ({
      state,
      facts: factsOf(state),
      durableTerm: Math.max(hardState.term, entries.at(-1)?.term ?? 0),
      steps: new Map(),
    }));
  }

  #add(state: ClusterState, key: string): void {
    if (this.#visited.has(key)) return;
    this.#assertInvariants(state);
    this.#visited.add(key);
    this.#keys.push(key);
    this.#parents.push(this.#expanding);
    this.#depths.push((this.#depths[this.#expanding] ?? -1) + 1);
  }

  /**
   * Extends a history by a server's state. Arguments and result are numbers of table entries, and
   * results are cached.
   *
   * @throws {Violation}
   */
  #extendHistory(before: number, known: number): number {
    const pair = before * NUMBERS_MAX + known;
    let after = this.#histories.get(pair);
    if (after === undefined) {
      const history = extendHistory(this.#historyTable.at(before), this.#states.at(known).facts);
      after = this.#historyTable.number(JSON.stringify(history), () => history);
      this.#histories.set(pair, after);
    }
    return after;
  }

  /**
   * Checks the invariants of Raft in one state of the cluster.
   *
   * @throws {Violation}
   */
  #assertInvariants({ servers, history }: ClusterState): void {
    const facts = servers.map((id) => this.#states.at(id).facts);
    assertInvariants(this.#historyTable.at(history), facts);
  }

  #describe(serverIndex: number, step: ServerStep): string {
    const id = IDS[serverIndex];
    if (step.kind === "crash") return `${id} crashes with ${step.synced} of its writes done`;
    if (step.kind !== "receive" && step.kind !== "lose") return `${id}: ${step.kind}`;
    const { kind, from, to, sent } = step.message;
    const request = "request" in step.message ? step.message.request : sent;
    const response = "response" in step.message ? plain(step.message.response) : kind;
    return `${id} ${step.kind}s ${response} from ${from} to ${to}: ${plain(request)}`;
  }

  /** Returns the steps to the current state, and the one that failed. */
  #trace(): readonly string[] {
    const path: number[] = [];
    for (let place = this.#expanding; place >= 0; place = this.#parents[place] as number) {
      path.unshift(place);
    }
    const trace: string[] = [];
    for (const [at, place] of path.entries()) {
      const next = this.#keys[path[at + 1] ?? -1];
      let last = "";
      this.#expanding = place;
      this.#onReached = (key, step) => {
        if (key === next && last === "") last = step;
      };
      try {
        this.#expand(decodeCluster(this.#keys[place] as string));
      } catch {
        // The last step fails.
      }
      trace.push(next === undefined ? this.#currentStep() : last);
    }
    return trace;
  }
}

function entryOf(index: number, term: number): Entry {
  return index === 1
    ? { index, term, type: "configuration", data: MEMBERS }
    : { index, term, type: "noop", data: NO_DATA };
}

function at(id: string): number {
  return IDS.indexOf(id);
}

/**
 * The terms of the logs in figure 8 (b) of the Raft paper: two servers have been leaders without
 * reaching any other.
 */
export const FIGURE_8: NonNullable<Bounds["logs"]> = [[1, 2], [1, 3], [1]];

const NEW: Bounds = {
  timeouts: 2,
  proposals: 0,
  crashes: 0,
  losses: 0,
  messagesMax: 4,
  disks: "fast",
  statesMax: 1_000_000,
};
const LARGE: Bounds = { ...NEW, statesMax: 8_000_000 };

export const BUILD_BOUNDS: readonly Bounds[] = [
  { ...NEW, proposals: 1 },
  { ...NEW, crashes: 1 },
  { ...NEW, losses: 1 },
  { ...NEW, disks: "slow" },
  { ...NEW, timeouts: 1, proposals: 1, crashes: 1, losses: 1 },
];

export const LARGER_BOUNDS: readonly Bounds[] = [
  { ...LARGE, timeouts: 3 },
  { ...LARGE, timeouts: 1, proposals: 2, crashes: 1, losses: 1 },
  { ...LARGE, logs: FIGURE_8, crashes: 1 },
  { ...LARGE, logs: FIGURE_8, proposals: 1 },
  { ...LARGE, logs: FIGURE_8, disks: "slow" },
  { ...LARGE, proposals: 1, disks: "slow" },
  { ...LARGE, proposals: 1, crashes: 1 },
];
