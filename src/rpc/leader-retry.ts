/**
 * Repeats calls while there is no leader, instead of failing at once (Consul: `rpc_hold_timeout`).
 * A blocking query that loses its server returns early, with the current state.
 */
import type { RollcallError } from "../errors/index.ts";
import type { Clock, Random } from "../platform/index.ts";
import {
  hasUnknownEffect,
  isNoLeader,
  isSilence,
  outcomeOf,
  withUnknownEffect,
  type Outcome,
} from "./call-failure.ts";
import type { QueryOptions } from "./methods/query.ts";
import { isRepeatable, routingOf, type MethodName, type Methods } from "./methods/table.ts";

export interface RetriedCall<M extends MethodName> {
  readonly method: M;
  readonly args: Methods[M]["args"];
  readonly signal: AbortSignal | undefined;
  /** Makes the call; returns undefined if there is currently no server to call. */
  readonly attempt: (args: Methods[M]["args"]) => Promise<Methods[M]["reply"]> | undefined;
}
export interface LeaderRetryOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly holdTimeoutMs: number;
  /** Calls the listener when the leader may have changed. */
  readonly onChange: (listener: () => void) => Disposable;
  /** Whether this agent is shutting down: calls must not wait. */
  readonly isLeaving: () => boolean;
  /** Returns the outcome of a failed attempt, if another one may succeed. */
  readonly faultOf: (error: unknown, args: { readonly Datacenter?: string }) => Outcome | undefined;
  /**
   * Whether the pauses between attempts double after this error. Of the agents that a call passes,
   * only one doubles its pauses.
   */
  readonly isOverloaded: (error: unknown) => boolean;
  /**
   * Returns for how long a blocking query that fails with this error has waited for a leader
   * already. Default: 0.
   */
  readonly waitedMs?: (error: unknown) => number;
  /** Creates the error after the timeout, from that of the last attempt, if any. */
  readonly noLeader: (failure: unknown) => RollcallError;
}

const RETRIES_PER_TIMEOUT = 16;

/** Returns the arguments for the repetition of a call: a blocking query has waited already. */
export function returningEarly<A>(args: A): A {
  const { MinQueryIndex = 0 } = args as Partial<QueryOptions>;
  // Use the shortest wait time. 0 would select the server's default.
  return MinQueryIndex > 0 ? { ...args, MaxQueryTimeMs: 1 } : args;
}

/**
 * Makes a call, and repeats it for `rpc_hold_timeout` while there is no leader, or after a failure
 * that allows a retry. That time restarts once after an attempt that blocked or met a silent
 * server.
 *
 * @throws the error of the last attempt; `noLeader`; the signal's reason
 */
export async function callWithLeaderRetry<M extends MethodName>(
  options: LeaderRetryOptions,
  call: RetriedCall<M>,
): Promise<Methods[M]["reply"]> {
  const { clock, holdTimeoutMs, isLeaving, noLeader } = options;
  const { method, signal, attempt } = call;
  let { args } = call;
  let deadline = clock.now() + holdTimeoutMs;
  let hasRestarted = false;
  const isWrite = routingOf(method) === "leader";
  /** The last error after which a write may have taken effect. */
  let unknown: unknown;
  let pauseMaxMs = holdTimeoutMs / RETRIES_PER_TIMEOUT;

  for (;;) {
    signal?.throwIfAborted();
    let failure: unknown;
    try {
      const reply = attempt(args);
      if (reply !== undefined) return await reply;
    } catch (error) {
      if (isWrite && hasUnknownEffect(error)) unknown = error;
      if (!mayRetry(method, options.faultOf(error, args))) {
        throw error === unknown ? withUnknownEffect(error) : error;
      }
      if (options.isOverloaded(error)) pauseMaxMs *= 2;
      failure = error;

      const { MinQueryIndex = 0 } = args as Partial<QueryOptions>;
      const mayHaveBlocked =
        MinQueryIndex > 0 && (outcomeOf(error) === "unknown" || clock.now() >= deadline);
      // An attempt that blocked, or met a silent server, can use up all the time for retries, so
      // that no other server would be tried. The time therefore starts again, once.
      if (!hasRestarted && (mayHaveBlocked || isSilence(error))) {
        hasRestarted = true;
        args = returningEarly(args);
        deadline = clock.now() + Math.max(1, holdTimeoutMs - (options.waitedMs?.(error) ?? 0));
      }
    }

    const leftMs = deadline - clock.now();
    if (isLeaving() || leftMs <= 0) {
      if (unknown !== undefined) throw withUnknownEffect(unknown);
      const hasNoLeader = failure === undefined || isNoLeader(failure);
      throw hasNoLeader ? noLeader(failure) : failure;
    }
    await pauseFor(
      options,
      signal,
      Math.min(leftMs, Math.max(1, options.random.float() * pauseMaxMs)),
    );
  }
}

/** Whether the call was certainly not executed, or may be executed twice. */
const mayRetry = (method: MethodName, outcome: Outcome | undefined): boolean =>
  outcome === "not sent" || (outcome === "unknown" && isRepeatable(method));

/** Waits until the leader may have changed, at most for `pauseMs`. */
function pauseFor(
  { clock, onChange }: LeaderRetryOptions,
  signal: AbortSignal | undefined,
  pauseMs: number,
): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      timer[Symbol.dispose]();
      subscription[Symbol.dispose]();
      signal?.removeEventListener("abort", done);
      resolve();
    };
    const timer = clock.after(pauseMs, done);
    const subscription = onChange(done);
    signal?.addEventListener("abort", done);
  });
}
