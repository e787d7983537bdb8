/**
 * The decisions on which a server's guarantees rest. They are in one table so that tests can
 * replace one with a wrong decision and check that the simulator detects it
 * (`test/sim/datacenter/datacenter-mutants.ts`).
 */
import type { Consensus } from "./consensus/consensus.ts";
import type { AcceptsFence } from "./endpoints/index.ts";
import { answererOf, type IncomingCall } from "./routing/answerer.ts";
import { faultOfCommand, Store } from "./state/index.ts";

export interface ServerRules {
  readonly newStore: () => Store;
  /** Returns why a server must not store a command that it receives, or undefined. */
  readonly faultOfCommand: typeof faultOfCommand;
  /** Whether the server answers from its own store, without asking the leader. */
  readonly answersLocally: (call: IncomingCall) => boolean;
  /**
   * Returns for how long the leader still refuses a lock.
   *
   * @param remainingMs remaining lock delay
   */
  readonly lockDelayMs: (remainingMs: number) => number;
  readonly acceptsFence: AcceptsFence;
  /** Whether an acquire waits for invalidations of sessions that are in flight. */
  readonly awaitsInvalidations: boolean;
  /**
   * Whether a change of the server's condition wakes its blocking queries, so that their callers
   * can leave it.
   */
  readonly wakesQueries: boolean;
  /** Whether a leader maintains the cluster. The read-only copy of `migrate compare` does not. */
  readonly runsLeaderTasks: boolean;
  /** How many secrets of deleted tokens the leader remembers, besides the permanent ones. */
  readonly temporaryMarksMax: number;
  /** Lets a simulation watch the condition and the configuration of the server. */
  readonly observe?: (consensus: Consensus) => void;
  /** Changes the server's gossip tags, so that other agents take it for another version. */
  readonly changeTags?: (tags: Readonly<Record<string, string>>) => Record<string, string>;
}

export const SERVER_RULES: ServerRules = {
  newStore: () => new Store(),
  faultOfCommand,
  answersLocally: (call) => answererOf(call) === "local",
  lockDelayMs: (remainingMs) => remainingMs,
  acceptsFence: (fence, lowest, highest) => fence >= lowest && fence <= highest,
  awaitsInvalidations: true,
  wakesQueries: true,
  runsLeaderTasks: true,
  temporaryMarksMax: 10_000,
};
