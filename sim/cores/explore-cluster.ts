/**
 * A cluster state of the explorer, encoded as a short string so that millions of states can be
 * compared exactly, and the invariants of every state (Raft paper, figure 3): one leader per term;
 * logs that share an entry are equal before it; a leader has all entries committed in earlier
 * terms; committed entries never change and are durable on a majority.
 */
import { strict as assert } from "node:assert";
import type { Entry } from "../../src/raft/core/entry.ts";
import { logOf, type ServerState } from "./explore-server.ts";
import { Violation } from "../checkers/invariants.ts";

/** The number of values that one character of an encoded state can stand for. */
export const NUMBERS_MAX = 0x10000;

export interface ClusterState {
  readonly servers: readonly number[];
  readonly history: number;
  readonly timeouts: number;
  readonly proposals: number;
  readonly crashes: number;
  readonly losses: number;
  /** Numbers of the messages in flight, in ascending order. */
  readonly messages: readonly number[];
}

/** Stores each distinct value once and identifies it by a number. */
export class ValueTable<T> {
  readonly #numbers = new Map<string, number>();
  readonly #values: T[] = [];

  number(key: string, make: () => T): number {
    const known = this.#numbers.get(key);
    if (known !== undefined) return known;
    assert(this.#values.length < NUMBERS_MAX, "too many distinct values");
    this.#numbers.set(key, this.#values.length);
    this.#values.push(make());
    return this.#values.length - 1;
  }

  at(number: number): T {
    return this.#values[number] as T;
  }

  get count(): number {
    return this.#values.length;
  }
}

export function encodeCluster(state: ClusterState): string {
  const { servers, history, timeouts, proposals, crashes, losses, messages } = state;
  return String.fromCharCode(
    ...servers,
    history,
    timeouts,
    proposals,
    crashes,
    losses,
    ...messages,
  );
}

export function decodeCluster(key: string): ClusterState {
  const at = (place: number): number => key.charCodeAt(place);
  const messages: number[] = [];
  for (let place = 8; place < key.length; place += 1) messages.push(at(place));
  return {
    servers: [at(0), at(1), at(2)],
    history: at(3),
    timeouts: at(4),
    proposals: at(5),
    crashes: at(6),
    losses: at(7),
    messages,
  };
}

/**
 * Properties of a server's state. Logs are strings with one character per entry, for its term and
 * type.
 */
export interface ServerFacts {
  readonly id: string;
  readonly isLeader: boolean;
  readonly term: number;
  readonly log: string;
  readonly durableLog: string;
  readonly committed: string;
}

/** Facts about all earlier states, which later ones must not contradict. */
export interface History {
  /** The leader of each term, as one character per term. */
  readonly leaders: string;
  readonly committed: string;
  /** The term in which each entry was committed, as one character per entry. */
  readonly committedIn: string;
}
export const EMPTY_HISTORY: History = { leaders: "", committed: "", committedIn: "" };

const NO_LEADER = ".";
const TYPES = ["configuration", "noop", "command"];

export function factsOf(state: ServerState): ServerFacts {
  const { core, entries } = state;
  const log = encodeLog(logOf(state));
  return {
    id: core.state.options.id,
    isLeader: core.role === "leader",
    term: core.term,
    log,
    durableLog: encodeLog(entries),
    committed: log.slice(0, core.commitIndex),
  };
}

/**
 * Adds a server's leadership and committed entries to the history of the cluster.
 *
 * @throws {Violation} if a server's state contradicts the history
 */
export function extendHistory(
  history: History,
  { id, isLeader, term, committed }: ServerFacts,
): History {
  let { leaders } = history;
  if (isLeader) {
    leaders = leaders.padEnd(term + 1, NO_LEADER);
    const other = leaders[term] as string;
    if (other !== NO_LEADER && other !== id) {
      throw new Violation(`two leaders in term ${term}: ${other} and ${id}`);
    }
    leaders = leaders.slice(0, term) + id + leaders.slice(term + 1);
  }
  if (!committed.startsWith(history.committed) && !history.committed.startsWith(committed)) {
    throw new Violation(`${id} commits other entries than were committed before`);
  }
  const newCount = committed.length - history.committed.length;
  if (newCount <= 0) return { ...history, leaders };
  const committedIn = history.committedIn + String.fromCharCode(term).repeat(newCount);
  return { leaders, committed, committedIn };
}

/**
 * Checks the invariants of Raft that involve several servers.
 *
 * @throws {Violation} if the servers' states violate an invariant together
 */
export function assertInvariants(
  { committed, committedIn }: History,
  servers: readonly ServerFacts[],
): void {
  const holders = servers.filter(({ durableLog }) => durableLog.startsWith(committed));
  if (committed.length > 0 && 2 * holders.length <= servers.length) {
    throw new Violation("committed entries are not durable on a majority");
  }
  for (const [place, { id, isLeader, term, log }] of servers.entries()) {
    if (isLeader) {
      let required = committed.length;
      while (required > 0 && committedIn.charCodeAt(required - 1) >= term) required -= 1;
      if (!log.startsWith(committed.slice(0, required))) {
        throw new Violation(`${id} leads in term ${term} without all committed entries`);
      }
    }
    for (const other of servers.slice(place + 1)) assertLogsMatch(log, other.log);
  }
}

function assertLogsMatch(one: string, other: string): void {
  let index = Math.min(one.length, other.length) - 1;
  while (index >= 0 && one[index] !== other[index]) index -= 1;
  if (index > 0 && !one.startsWith(other.slice(0, index))) {
    throw new Violation("two logs share an entry, but not the ones before it");
  }
}

function encodeLog(log: readonly Entry[]): string {
  return log
    .map(({ term, type }) => String.fromCharCode(term * TYPES.length + TYPES.indexOf(type)))
    .join("");
}
