/** Decides which server answers a call. `forwarding.ts` carries the decision out. */
import type { Condition } from "../../raft/index.ts";
import { routingOf, type MethodName, type QueryOptions } from "../../rpc/index.ts";

/** An RPC call and the state of the server that receives it. */
export interface IncomingCall {
  readonly method: MethodName;
  readonly consistency: QueryOptions["Consistency"] | undefined;
  /** The index that the client already has; 0 unless the query blocks. */
  readonly minQueryIndex: number;
  /**
   * The leader: this server (`ready` or `unready`), another server (`remote`), or nobody. A leader
   * is `unready` until it has applied all writes that a caller may already have seen.
   */
  readonly leader: "ready" | "unready" | "remote" | "none";
  readonly condition: Pick<Condition, "kind" | "hasState">;
  /**
   * Whether this server knows how old its state is. After a restart, the age is unknown until the
   * server has caught up with a leader, or has given up waiting for a leader and uses the time that
   * it stored on disk.
   */
  readonly knowsStateAge: boolean;
  readonly appliedIndex: number;
  /**
   * The highest index that this server has returned for a stale query that it forwarded to the
   * leader. While `appliedIndex` is lower, a client may already have newer data than this server's
   * store.
   */
  readonly forwardedIndex: number;
}

/**
 * Returns which server must answer a call:
 *
 * - `local`: this server answers from its own store.
 * - `leader`: the call needs the leader, or its read index. This server can be that leader.
 * - `wait`: nobody can answer until a leader is known, or until this server has caught up.
 */
export function answererOf(call: IncomingCall): "local" | "leader" | "wait" {
  const { consistency, leader, condition, appliedIndex } = call;
  const routing = routingOf(call.method);
  if (routing === "any-server") return "local";
  const isBehind = appliedIndex < call.forwardedIndex;
  // The client's blocking query names an index that this server has not applied yet, and this
  // server has passed on such newer results from the leader before. Answering from the local store
  // would take the client back to older data, so that is ruled out.
  const wouldGoBack = isBehind && call.minQueryIndex > appliedIndex;
  const mayAnswerStale =
    consistency === "stale" && condition.hasState && call.knowsStateAge && !wouldGoBack;
  if (leader === "none") return mayAnswerStale ? "local" : "wait";
  if (routing === "leader") return "leader";
  if (leader === "ready" && consistency !== "consistent") return "local";
  const isFaulty = condition.kind === "stalled" || condition.kind === "damaged";
  const prefersLeader = leader === "remote" && (isBehind || isFaulty);
  return mayAnswerStale && !prefersLeader ? "local" : "leader";
}
