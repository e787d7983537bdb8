/**
 * Explores all states of a small cluster of Raft cores within bounds, breadth first: all orders and
 * losses of messages, and all times of timeouts, disk writes, faults and requests.
 *
 * A cluster state consists of numbers: those of the servers' states, of the messages in flight and
 * of the history. Each distinct value is stored once, and the result of a step on a server's state
 * is computed once: there are thousands of server states, but millions of cluster states. States
 * are compared exactly, not by hashes.
 */
import { encodeConfiguration } from "../../../src/raft/core/configuration.ts";
import { NO_DATA, type Entry } from "../../../src/raft/core/entry.ts";
import { server } from "../../../src/raft/core/testkit.ts";
import { Violation } from "../checkers/invariants.ts";
import type { Bounds } from "./explore-bounds.ts";
import {
  assertInvariants,
  decodeCluster,
  EMPTY_HISTORY,
  encodeCluster,
  extendHistory,
  factsOf,
  NUMBERS_MAX,
  ValueTable,
  type ClusterState,
  type History,
  type ServerFacts,
} from "./explore-cluster.ts";
import { EMPTY_DISK, type Disk, type ExploredMutation } from "./explore-disk.ts";
import {
  BUDGETS,
  keyOf,
  leaseKeyOf,
  plain,
  possibleSteps,
  type Budget,
  type Message,
  type PossibleStep,
  type ServerState,
  type ServerStep,
} from "./explore-server.ts";
import { startServer, takeStep } from "./explore-step.ts";

export interface Explored {
  /** Whether all states within the bounds were explored. */
  readonly isDone: boolean;
  readonly violation: string | undefined;
  /** The shortest sequence of steps to the violation. */
  readonly trace: readonly string[];
  readonly states: number;
}

/** The search stops after this number of states. A `Set` holds at most twice as many. */
const STATES_MAX = 8_000_000;

export function explore(bounds: Bounds, mutation: ExploredMutation = {}): Explored {
  return new Explorer(bounds, mutation).run();
}

interface Outcome {
  readonly to: number;
  readonly sent: readonly number[];
  readonly read: string | undefined;
}

/** A step from one state of a server. Its outcome is computed when it is first needed. */
interface Move extends PossibleStep {
  outcome?: Outcome;
}

interface ExploredState {
  readonly state: ServerState;
  readonly facts: ServerFacts;
  readonly durableTerm: number;
  /** The steps that need no message, without those that the bounds exclude altogether. */
  readonly moves: readonly Move[];
  readonly sync: Move | undefined;
  /** The steps that receive or lose a message, by the number of that message. */
  readonly receipts: Map<number, Move>;
  readonly losses: Map<number, Move>;
}

class Explorer {
  readonly #bounds: Bounds;
  readonly #mutation: ExploredMutation;
  readonly #ids: readonly string[];
  readonly #states = new ValueTable<ExploredState>();
  readonly #messages = new ValueTable<Message>();
  readonly #historyTable = new ValueTable<History>();
  readonly #histories = new Map<number, number>();
  readonly #visited = new Set<string>();
  readonly #keys: string[] = [];
  readonly #parents: number[] = [];
  #expanding = -1;
  #onReached: ((key: string) => void) | undefined;
  /** The steps of the current transition, and the index of the server that takes them. */
  #current: Readonly<{ at: number; steps: readonly ServerStep[] }> = { at: 0, steps: [] };

  constructor(bounds: Bounds, mutation: ExploredMutation) {
    this.#bounds = bounds;
    this.#mutation = { ...mutation, hasLeases: bounds.start === "contested" };
    this.#ids = (bounds.servers ?? "abc").split("");
  }

  run(): Explored {
    let violation: string | undefined;
    try {
      this.#arrive(this.#start());
      while (this.#expanding + 1 < this.#keys.length && this.#keys.length <= STATES_MAX) {
        this.#expand(this.#expanding + 1);
      }
    } catch (error) {
      violation = error instanceof Violation ? error.message : `${(error as Error).stack}`;
    }

    return {
      isDone: violation === undefined && this.#expanding + 1 === this.#keys.length,
      violation,
      states: this.#keys.length,
      trace: violation === undefined ? [] : this.#trace(),
    };
  }

  #start(): ClusterState {
    const { start } = this.#bounds;
    if (start === "elected") return this.#elect([0]);
    if (start !== "contested") return this.#first();
    return this.#afterSteps(this.#elect([0, 1]), [...this.#ids.keys()], { kind: "age" });
  }

  /** Lets each of these servers take a step that uses no budget. */
  #afterSteps(from: ClusterState, servers: readonly number[], step: ServerStep): ClusterState {
    return servers.reduce(
      (state, at) => this.#afterMove(state, at, { step, budget: undefined }),
      from,
    );
  }

  /** Returns the state before the first election. Servers that are not voters have empty disks. */
  #first(): ClusterState {
    const { start, voters = this.#ids.join("") } = this.#bounds;
    const servers = this.#ids.map((id, at) => {
      const terms = start === "figure 8" ? (FIGURE_8[at] ?? []) : [1];
      const disk = voters.includes(id)
        ? diskOf(voters, terms, start === "figure 8" ? 3 : 1)
        : EMPTY_DISK;
      return this.#stateNumber(startServer(id, disk, this.#mutation));
    });
    const history = this.#historyTable.number(JSON.stringify(EMPTY_HISTORY), () => EMPTY_HISTORY);
    return { servers, history, spent: 0, readFloor: 0, messages: [] };
  }

  /** Elects the first of the candidates, and continues without faults until all are idle. */
  #elect(candidates: readonly number[]): ClusterState {
    let state = this.#afterSteps(this.#first(), candidates, { kind: "timeout" });
    for (let before = ""; before !== encodeCluster(state);) {
      before = encodeCluster(state);
      for (const at of this.#ids.keys()) {
        const free = this.#serverAt(state, at).moves.findLast(({ budget }) => budget === undefined);
        if (free !== undefined) state = this.#afterMove(state, at, free);
      }
      const [id, ...messages] = state.messages;
      if (id === undefined) continue;
      const at = this.#ids.indexOf(this.#messages.at(id).to);
      state = this.#afterMove({ ...state, messages }, at, this.#receiptOf(state, at, id));
    }
    return state;
  }

  #expand(place: number): void {
    this.#expanding = place;
    const from = decodeCluster(this.#keys[place] as string, this.#ids.length);
    // The servers of a new cluster are equal, so only the first one needs to begin.
    const isSymmetric = place === 0 && this.#bounds.start === "new";
    for (const at of isSymmetric ? [0] : this.#ids.keys()) {
      for (const move of this.#serverAt(from, at).moves) this.#take(from, at, move);
    }

    for (const [position, id] of from.messages.entries()) {
      if (from.messages[position - 1] === id) continue;
      const message = this.#messages.at(id);
      const without = { ...from, messages: from.messages.filter((_, at) => at !== position) };
      const to = this.#ids.indexOf(message.to);
      this.#take(without, to, this.#receiptOf(from, to, id));
      if (this.#mutation.hasLeases === true) {
        this.#current = { at: to, steps: [] };
        this.#arrive(without);
      }

      // Nothing retries a read, so its lost message is the same as one that never arrives.
      if (!("sent" in message) || !this.#hasBudget(from, "losses")) continue;
      const sender = message.kind === "request" ? this.#ids.indexOf(message.from) : to;
      const { state, losses } = this.#serverAt(from, sender);
      if (state.startCount !== message.startCount) continue;
      if (!losses.has(id)) losses.set(id, { step: { kind: "lose", message }, budget: "losses" });
      this.#take(without, sender, losses.get(id) as Move);
    }
  }

  #serverAt({ servers }: ClusterState, at: number): ExploredState {
    return this.#states.at(servers[at] as number);
  }

  #receiptOf(from: ClusterState, at: number, id: number): Move {
    const { receipts } = this.#serverAt(from, at);
    let move = receipts.get(id);
    if (move === undefined) {
      move = { step: { kind: "receive", message: this.#messages.at(id) }, budget: undefined };
      receipts.set(id, move);
    }
    return move;
  }

  #hasBudget({ spent }: ClusterState, budget: Budget | undefined): boolean {
    return budget === undefined || ((spent >> shiftOf(budget)) & 3) < (this.#bounds[budget] ?? 0);
  }

  /**
   * Takes one transition. With fast disks, that includes the writes of the step, and the server can
   * crash before each of them.
   */
  #take(from: ClusterState, at: number, move: Move): void {
    if (!this.#hasBudget(from, move.budget)) return;
    const current = { at, steps: [move.step] };
    this.#current = current;
    let after = this.#afterMove(from, at, move);
    // A refused request must not use up its budget, which would only multiply the states.
    const isFutile = move.outcome?.to === from.servers[at] && move.outcome?.sent.length === 0;
    if (isFutile && move.step.kind !== "receive" && move.step.kind !== "lose") return;

    while (this.#bounds.disks !== "slow") {
      const { sync, moves } = this.#serverAt(after, at);
      if (sync === undefined) break;
      for (const crash of this.#hasBudget(after, "crashes") ? moves : []) {
        if (crash.step.kind !== "crash") continue;
        this.#current = { at, steps: [move.step, crash.step] };
        this.#arrive(this.#afterMove(after, at, crash));
      }
      this.#current = current;
      after = this.#afterMove(after, at, sync);
    }
    this.#arrive(after);
  }

  /** @throws {Violation} */
  #afterMove(from: ClusterState, at: number, move: Move): ClusterState {
    const { step, budget } = move;
    const { to, sent, read } = (move.outcome ??= this.#outcomeOf(this.#serverAt(from, at), step));
    const servers = from.servers.map((id, place) => (place === at ? to : id));
    const messages = [...from.messages, ...sent].filter((id) => this.#isRelevant(id, servers));
    if (sent.length > 0) messages.sort((a, b) => a - b);

    const { committed } = this.#historyTable.at(from.history);
    const readFloor = step.kind === "read" ? committed.length : from.readFloor;
    if (read?.startsWith(committed.slice(0, readFloor)) === false) {
      throw new Violation(`a read on ${this.#ids[at]} lacks entries that were committed before`);
    }
    return {
      servers,
      history: this.#extendHistory(from.history, to),
      spent: from.spent + (budget === undefined ? 0 : 1 << shiftOf(budget)),
      readFloor: read === undefined ? readFloor : 0,
      messages,
    };
  }

  #outcomeOf({ state: from }: ExploredState, step: ServerStep): Outcome {
    const { state, sent, read } = takeStep(from, step, this.#mutation);
    const numbers = sent.map((message) => this.#messages.number(plain(message), () => message));
    return { to: this.#stateNumber(state), sent: numbers, read };
  }

  /**
   * Whether a message can still have an effect. Responses to requests from before a restart have
   * none, nor have responses without new information for a server that left the term or is no
   * longer a candidate: terms never decrease.
   */
  #isRelevant(id: number, servers: readonly number[]): boolean {
    const message = this.#messages.at(id);
    const recipient = servers[this.#ids.indexOf(message.to)] as number;
    const { state, durableTerm } = this.#states.at(recipient);
    if (state.isDown) return false;
    if (message.kind === "request" || message.kind === "read request") return true;
    if (message.startCount !== state.startCount) return false;
    if (!("sent" in message)) return true;

    const { kind, term } = message.sent;
    if (message.kind === "response" && "term" in message.response) {
      if (message.response.term > durableTerm) return true;
    }
    if (kind === "vote") {
      return message.kind === "response" && durableTerm <= term && state.core.role === "candidate";
    }
    return durableTerm <= term;
  }

  /** Adds a state to the queue, unless it is known or has too many messages in flight. */
  #arrive(state: ClusterState): void {
    if (state.messages.length > this.#bounds.messagesMax) return;
    const key = encodeCluster(state);
    this.#onReached?.(key);
    if (this.#visited.has(key)) return;

    const facts = state.servers.map((id) => this.#states.at(id).facts);
    assertInvariants(this.#historyTable.at(state.history), facts);
    this.#visited.add(key);
    this.#keys.push(key);
    this.#parents.push(this.#expanding);
  }

  #stateNumber(state: ServerState): number {
    const key = keyOf(state) + (this.#mutation.hasLeases === true ? leaseKeyOf(state) : "");
    return this.#states.number(key, () => {
      const { hardState, entries } = state.disk;
      const moves = possibleSteps(state, this.#ids, this.#mutation).filter(
        ({ budget }) => budget === undefined || (this.#bounds[budget] ?? 0) > 0,
      );
      return {
        state,
        facts: factsOf(state, this.#mutation),
        durableTerm: Math.max(hardState.term, entries.at(-1)?.term ?? 0),
        moves,
        sync: moves.find(({ step }) => step.kind === "sync"),
        receipts: new Map(),
        losses: new Map(),
      };
    });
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

  /** Returns the steps to the current state, and the one that failed. */
  #trace(): readonly string[] {
    const describe = (): string => {
      const { at, steps } = this.#current;
      if (steps.length === 0) return `a message to ${this.#ids[at]} vanishes`;
      return steps.map((step) => describeStep(this.#ids[at] ?? "", step)).join("; then ");
    };
    const failed = describe();

    const path: number[] = [];
    for (let place = this.#expanding; place >= 0; place = this.#parents[place] as number) {
      path.unshift(place);
    }
    const trace = path.slice(1).map((next, at) => {
      let found: string | undefined;
      this.#onReached = (key) => {
        if (key === this.#keys[next]) found ??= describe();
      };
      this.#expand(path[at] as number);
      return found ?? "";
    });
    return [...trace, failed];
  }
}

/**
 * The terms of the logs in figure 8 (b) of the Raft paper: two servers have been leaders without
 * reaching any other.
 */
const FIGURE_8 = [[1, 2], [1, 3], [1]];

const SHIFTS = Object.fromEntries(BUDGETS.map((budget, at) => [budget, 2 * at]));
const shiftOf = (budget: Budget): number => SHIFTS[budget] as number;

/** Returns a disk whose entries have the given terms. The first entry lists the voters. */
function diskOf(voters: string, terms: readonly number[], currentTerm: number): Disk {
  const servers = voters.split("").map((id) => server(id, "voter"));
  const entries = terms.map((term, at): Entry =>
    at === 0
      ? { index: 1, term, type: "configuration", data: encodeConfiguration({ servers }) }
      : { index: at + 1, term, type: "noop", data: NO_DATA },
  );
  return { ...EMPTY_DISK, hardState: { term: currentTerm, vote: "" }, entries };
}

function describeStep(id: string, step: ServerStep): string {
  if (step.kind !== "receive" && step.kind !== "lose") {
    const { kind, ...details } = step;
    return `${id}: ${kind} ${plain(details)}`.replace(" {}", "");
  }
  const { message } = step;
  const { kind, from, to } = message;
  const request =
    "read" in message ? message.read : "request" in message ? message.request : message.sent;
  const response = "response" in message ? plain(message.response) : kind;
  return `${id} ${step.kind}s ${response} from ${from} to ${to}: ${plain(request)}`;
}
