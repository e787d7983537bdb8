/**
 * Makes reads of this server's store obey its condition also after they have started. A change of the condition wakes every blocking
 * query once, and discards the results of all reads in progress: they are routed again.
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
import type { Consensus } from "../consensus.ts";

/** An ordinary election ends before the state has this age, times `raft_multiplier`. Until then, queries continue to block. */
const ELECTION_MS = 3000;

export const CONDITION_CHANGED = unknownOutcome("the condition of the server has changed");

/** Whether this server uses its own store where old data is acceptable. Otherwise the leader must answer. */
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
  /** The condition under which the reads in progress are valid. */
  #condition: Consensus["condition"];
  #timer: Disposable | undefined;

  constructor(options: ConditionGuardOptions) {
    this.#options = options;
    this.#condition = { ...options.consensus.condition };
    this.#subscription = options.consensus.onCondition(() => this.#update());
  }

  /**
   * Handles a call with this server's store.
   * @param instead replaces a result or an error after a change of the condition. Default: throws `CONDITION_CHANGED`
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
      // A store without the state does not know the token either.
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
