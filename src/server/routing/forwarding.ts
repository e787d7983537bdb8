/**
 * Forwards calls to the leader (Consul: `forward` in agent/consul/rpc.go). The leader handles
 * writes, and the reads that this server cannot answer itself (answerer.ts, local-reads.ts).
 * Identical blocking queries share one forwarded call. If there is no leader, callers wait for an
 * election, for up to `rpc_hold_timeout`.
 */
import { RollcallError } from "../../errors/index.ts";
import {
  alignedDelayMs,
  clientOfToken,
  type Clock,
  type Random,
  type Scheduler,
} from "../../platform/index.ts";
import {
  callWithLeaderRetry,
  interruptionOf,
  isLeaderRateLimited,
  isNoLeader,
  isSilence,
  outcomeOf,
  priorityOf,
  returningEarly,
  routingOf,
  sharingDelegate,
  type LeaderRetryOptions,
} from "../../rpc/index.ts";
import type {
  CallOptions,
  Delegate,
  MethodName,
  Methods,
  QueryOptions,
  RemoteServer,
} from "../../rpc/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import type { ServerRules } from "../server-rules.ts";
import { answererOf, type IncomingCall } from "./answerer.ts";
import { CONDITION_CHANGED, usesOwnState, type ConditionGuard } from "./condition-guard.ts";
import type { LocalReads } from "./local-reads.ts";

/**
 * How long the answer to a forwarded blocking query waits for this server to catch up. Followers
 * apply an entry up to about 50 ms after the leader has committed it.
 */
const APPLY_WAIT_MS = 200;
const APPLY_POLL_MS = 10;
/**
 * The interval at which a follower forwards all updates of network coordinates, so that they wake
 * the leader only once. The delay is harmless, because the leader collects coordinates for seconds
 * before it stores them.
 */
const COORDINATES_EVERY_MS = 1000;

interface ForwardingOptions {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly holdTimeoutMs: number;
  readonly maxQueryTimeMs: number;
  readonly consensus: Consensus;
  readonly answersLocally: ServerRules["answersLocally"];
  /** Handles calls with this server's own store. */
  readonly local: Pick<ConditionGuard, "call">;
  readonly localReads: Pick<LocalReads, "prepare" | "call" | "blockUnprepared">;
  /** Returns the leader's RPC address; undefined if this server is the leader or knows none. */
  readonly leader: () => RemoteServer | undefined;
  readonly callRemote: <M extends MethodName>(
    server: RemoteServer,
    method: M,
    args: Methods[M]["args"],
    options: CallOptions,
  ) => Promise<Methods[M]["reply"]>;
  /**
   * Whether this server is the leader and has applied all writes acknowledged before its election.
   */
  readonly isReady: () => boolean;
  /** Resolves once `isReady` returns true. */
  readonly waitUntilReady: (signal: AbortSignal | undefined) => Promise<void>;
  /** Creates the error for callers that waited too long for a leader. */
  readonly noLeader: () => RollcallError;
  /**
   * Whether this server is leaving the cluster. Calls then fail at once instead of waiting for a
   * leader.
   */
  readonly isLeaving: () => boolean;
}

/** Returns the delegate that answers a call on this server, or forwards it to the leader. */
export function forwardingDelegate(forwarding: ForwardingOptions): Delegate {
  const { clock, local, consensus, leader, answersLocally } = forwarding;
  const retryOptions = toRetryOptions(forwarding);
  const callAsFollower = createFollowerCall(forwarding);
  const forwarded = new ForwardedIndex(clock, consensus);
  const describe = (
    method: MethodName,
    args: unknown,
    leadership: IncomingCall["leader"],
  ): IncomingCall => ({
    method,
    consistency: (args as Partial<QueryOptions>).Consistency,
    minQueryIndex: (args as Partial<QueryOptions>).MinQueryIndex ?? 0,
    leader: leadership,
    condition: consensus.condition,
    knowsStateAge: consensus.stateAgeMs !== undefined,
    appliedIndex: consensus.appliedIndex,
    forwardedIndex: forwarded.value,
  });

  const delegate: Delegate = {
    call: (method, args, options = {}) => {
      const { Consistency: consistency, MinQueryIndex = 0 } = args as Partial<QueryOptions>;
      const routeAgain = () => delegate.call(method, returningEarly(args), options);
      if (answersLocally(describe(method, args, leaderOf(forwarding, method, consistency)))) {
        return local.call(method, args, options, routeAgain);
      }

      const { signal } = options;
      const answersWithoutLeader = () => answererOf(describe(method, args, "none")) === "local";
      /**
       * Answers a query that allows stale data from this server's own store, because the leader
       * cannot answer. When the leader fails, many queries get here at once, so each first waits
       * for the scheduler to keep the event loop responsive.
       */
      const answerStale = async (current: typeof args) => {
        await waitForTurn(forwarding, method, current, signal);
        if (!answersWithoutLeader()) throw new RollcallError("raft/no-leader");
        return local.call(method, current, options, routeAgain);
      };

      let attemptCount = 0;
      const attempt = (
        current: typeof args,
      ): ReturnType<typeof callAsLeader<typeof method>> | undefined => {
        attemptCount += 1;
        if (consensus.isLeader) {
          return callAsLeader(forwarding, method, current, options, attemptCount > 1);
        }
        if (leader() !== undefined) return callAsFollower(method, current, options);
        return answersWithoutLeader() ? answerStale(current) : undefined;
      };
      const reply = callWithLeaderRetry(retryOptions, { method, args, signal, attempt });
      if (consistency !== "stale") return reply;

      reply.then(forwarded.note, () => {});
      const answered = MinQueryIndex === 0 ? reply : reply.then(forwarded.waitUntilApplied);
      return answered.catch((error: unknown) => {
        const hasNoAnswer = isNoLeader(error) || outcomeOf(error) !== undefined;
        if (!hasNoAnswer || !answersWithoutLeader() || signal?.aborted === true) throw error;
        return answerStale(returningEarly(args));
      });
    },
  };
  return delegate;
}

/** Returns the rules by which a call waits for a leader, and is retried. */
function toRetryOptions(forwarding: ForwardingOptions): LeaderRetryOptions {
  const { consensus } = forwarding;
  return {
    ...forwarding,
    faultOf: (error) => {
      if (isLeaderRateLimited(error)) return "not sent";
      // If the leader has stopped responding, the call is not retried here. A change of leader
      // would have failed the call with another error, so a retry would go to the same unresponsive
      // leader. The error is returned instead, and a client agent can try another server.
      return isSilence(error) ? undefined : interruptionOf(error);
    },
    isOverloaded: isLeaderRateLimited,
    waitedMs: (error) =>
      error === CONDITION_CHANGED && consensus.condition.kind === "behind"
        ? (consensus.stateAgeMs ?? 0)
        : 0,
    onChange: (listener) =>
      consensus.subscribe(() => {
        if (consensus.leader !== undefined) listener();
      }),
  };
}

/**
 * Returns the function with which a follower handles a call while it knows a leader. The follower
 * answers a read itself once it has reached the leader's read index, and forwards all other calls.
 */
function createFollowerCall(forwarding: ForwardingOptions): Delegate["call"] {
  const { clock, scheduler, consensus, leader, callRemote, localReads } = forwarding;
  const callLeader = sharingDelegate(
    {
      call: (method, args, options = {}) => {
        const server = leader();
        if (server === undefined) return Promise.reject(new RollcallError("raft/no-leader"));
        return callRemote(server, method, args, options);
      },
    },
    forwarding,
  );

  const callPrepared: Delegate["call"] = (method, args, options = {}) => {
    const { Consistency, Token = "" } = args as Partial<QueryOptions>;
    const preparing = localReads.prepare(method, Consistency);
    if (preparing === undefined) return callLeader.call(method, args, options);
    return preparing.then((isCurrent) => {
      // While the read waits, this server can find its state damaged and discard it. So `hasState`
      // is checked just before the call, and the read goes to the leader if the state is gone.
      const call = () =>
        (isCurrent && consensus.condition.hasState ? localReads : callLeader).call(
          method,
          args,
          options,
        );
      // All reads that waited for the same read index become ready at once. They go through the
      // scheduler, so that they do not block the event loop together.
      const turn = scheduler.yield(priorityOf(method, args), clientOfToken(Token), options.signal);
      return turn === undefined ? call() : turn.then(call);
    });
  };

  return (method, args, options = {}) => {
    if (method === "Coordinate.Update") {
      const delayMs = alignedDelayMs(clock, COORDINATES_EVERY_MS);
      const batch = new Promise<void>((resolve) => clock.after(delayMs, resolve));
      return batch.then(() => callLeader.call(method, args, options));
    }
    return (
      localReads.blockUnprepared(method, args, options, () =>
        callPrepared(method, returningEarly(args), options),
      ) ?? callPrepared(method, args, options)
    );
  };
}

/** Tracks how far the leader's answers to forwarded stale queries are ahead of this server. */
class ForwardedIndex {
  /** The highest index that this server has returned for such a query. */
  value = 0;
  readonly #clock: Clock;
  readonly #consensus: Consensus;

  constructor(clock: Clock, consensus: Consensus) {
    this.#clock = clock;
    this.#consensus = consensus;
  }

  /** Raises `value` to the index of a reply. */
  readonly note = (reply: unknown): void => {
    const { meta } = reply as { readonly meta?: { readonly Index: number } };
    this.value = Math.max(this.value, meta?.Index ?? 0);
  };

  /**
   * Delays the answer to a forwarded blocking query until this server has applied the index of that
   * answer. Without the delay, the client's next query would be ahead of this server and be
   * forwarded too, and so would all its later queries.
   */
  readonly waitUntilApplied = async <R>(reply: R): Promise<R> => {
    const end = this.#clock.now() + APPLY_WAIT_MS;
    const isApplying = (): boolean =>
      this.#consensus.appliedIndex < this.value && usesOwnState(this.#consensus);
    while (isApplying() && this.#clock.now() < end) {
      await new Promise<void>((resolve) => this.#clock.after(APPLY_POLL_MS, resolve));
    }
    return reply;
  };
}

function leaderOf(
  { consensus, isReady, leader }: ForwardingOptions,
  method: MethodName,
  consistency: QueryOptions["Consistency"] | undefined,
): IncomingCall["leader"] {
  if (isReady() && !mustApplyFirst(consensus, method, consistency)) return "ready";
  if (consensus.isLeader) return "unready";
  return leader() === undefined ? "none" : "remote";
}

/**
 * Waits for a time slice of the scheduler. Calls that have waited for the same event, such as an
 * election, would otherwise all continue at once and block the event loop.
 */
function waitForTurn(
  { scheduler }: ForwardingOptions,
  method: MethodName,
  args: unknown,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { Token = "" } = args as Partial<QueryOptions>;
  return scheduler.wait(priorityOf(method, args), clientOfToken(Token), signal);
}

/**
 * Returns whether the leader must apply its committed entries before it answers a default read.
 * Followers may have applied these entries already, and the leader must not return an older state
 * than they do.
 */
const mustApplyFirst = (
  { appliedIndex, commitIndex }: Consensus,
  method: MethodName,
  consistency: QueryOptions["Consistency"] = "default",
): boolean =>
  appliedIndex < commitIndex && consistency === "default" && routingOf(method) === "by-consistency";

function callAsLeader<M extends MethodName>(
  forwarding: ForwardingOptions,
  method: M,
  args: Methods[M]["args"],
  options: CallOptions,
  isRetry: boolean,
): Promise<Methods[M]["reply"]> {
  const { Consistency } = args as Partial<QueryOptions>;
  const isReady = leaderOf(forwarding, method, Consistency) === "ready";
  return isReady && !isRetry && Consistency !== "consistent"
    ? forwarding.local.call(method, args, options)
    : callWhenReady(forwarding, method, args, options);
}

async function callWhenReady<M extends MethodName>(
  forwarding: ForwardingOptions,
  method: M,
  args: Methods[M]["args"],
  options: CallOptions,
): Promise<Methods[M]["reply"]> {
  const { local, consensus, waitUntilReady } = forwarding;
  const { Consistency, MinQueryIndex = 0 } = args as Partial<QueryOptions>;
  const isApplying = mustApplyFirst(consensus, method, Consistency);
  // A new leader has not applied all committed entries yet, so calls wait for that. Writes wait
  // too, because they check sessions and lock delays against the state.
  await waitUntilReady(options.signal);
  if (Consistency === "consistent") await consensus.confirm();
  else if (isApplying) await consensus.confirm("lease");
  await waitForTurn(forwarding, method, args, options.signal);
  // This server can lose its leadership during the wait.
  if (!forwarding.isReady()) throw new RollcallError("raft/no-leader");
  if (Consistency !== "consistent") return local.call(method, args, options);
  const reply = await local.call(method, args, options);
  // This server may have lost its leadership while the query was blocking.
  if (MinQueryIndex > 0) await consensus.confirm();
  return reply;
}
