/**
 * Keeps a read from returning local data if the server's condition has changed since the read
 * started, for example to `damaged`. A change of the condition wakes every blocking query once, and
 * discards the results of all reads in progress, which are then routed again.
 */
import type { Clock } from "../../platform/index.ts";
import {
  routingOf,
  unknownOutcome,
  type CallOptions,
  type Delegate,
  type MethodName,
  type Methods,
} from "../../rpc/index.ts";
import type { Consensus } from "../consensus/consensus.ts";

/**
 * The time within which an ordinary election ends, to be multiplied by `raft_multiplier`. A server
 * that loses contact with the leader wakes its blocking queries, so that they are routed again. It
 * does so only once its state is older than this time, so that a short election does not wake them
 * all for nothing.
 */
const ELECTION_MS = 3000;

export const CONDITION_CHANGED = unknownOutcome("the server's condition changed");

/**
 * Returns whether this server uses its own store for reads that accept old data. If it does not,
 * the leader must answer them.
 */
export function usesOwnState(
  consensus: Pick<Consensus, "condition" | "isLeader" | "leader">,
): boolean {
  const { kind, hasState } = consensus.condition;
  if (!hasState || kind === "current" || kind === "behind") return hasState;
  return consensus.isLeader || consensus.leader === undefined;
}

interface ConditionGuardOptions {
  readonly clock: Clock;
  readonly consensus: Pick<Consensus, "condition" | "stateAgeMs" | "onCondition">;
  readonly raftMultiplier: number;
  /** Handles calls with this server's own store. */
  readonly local: Delegate;
  readonly wakeQueries: () => void;
}

export class ConditionGuard implements Disposable {
  readonly #options: ConditionGuardOptions;
  readonly #subscription: Disposable;
  /**
   * The server's health (`current`, `behind`, `stalled` or `damaged`) when blocking queries were
   * last woken. If this object is replaced while a read runs, the read's result is discarded,
   * because it may come from a wrong or outdated state.
   */
  #condition: Consensus["condition"];
  #timer: Disposable | undefined;

  constructor(options: ConditionGuardOptions) {
    this.#options = options;
    this.#condition = { ...options.consensus.condition };
    this.#subscription = options.consensus.onCondition(() => this.#update());
  }

  /**
   * Handles a call with this server's store.
   *
   * @param instead called in place of returning the result or error, if the server's health changed
   *   during a read, for example from `current` to `damaged`. By default, it throws
   *   `CONDITION_CHANGED`.
   */
  call<M extends MethodName>(
    method: M,
    args: Methods[M]["args"],
    options?: CallOptions,
    instead: () => Promise<Methods[M]["reply"]> = () => Promise.reject(CONDITION_CHANGED),
  ): Promise<Methods[M]["reply"]> {
    const replying = this.#options.local.call(method, args, options);
    if (routingOf(method) !== "by-consistency") return replying;
    const condition = this.#condition;
    return replying.then(
      (reply) => (condition === this.#condition ? reply : instead()),
      // If the server's health changed during the read, an error is discarded like a result. For
      // example, a store that was just emptied for a repair would wrongly report the caller's ACL
      // token as unknown.
      (error: unknown) =>
        condition === this.#condition || options?.signal?.aborted === true
          ? Promise.reject(error)
          : instead(),
    );
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
    this.#timer?.[Symbol.dispose]();
  }

  #update(): void {
    const { clock, consensus, raftMultiplier, wakeQueries } = this.#options;
    const { condition, stateAgeMs = Infinity } = consensus;
    const { kind, hasState } = condition;
    this.#timer?.[Symbol.dispose]();
    if (kind === this.#condition.kind && hasState === this.#condition.hasState) return;
    const leftMs = Math.ceil(ELECTION_MS * raftMultiplier - stateAgeMs);
    if (this.#condition.kind === "current" && kind === "behind" && hasState && leftMs > 0) {
      this.#timer = clock.after(leftMs, () => this.#update());
      return;
    }
    this.#condition = { ...condition };
    wakeQueries();
  }
}
