/**
 * The condition of a server: the one value that decides what it may do. Reads, elections,
 * autopilot, metrics and the UI obey it.
 *
 *     kind      cause                                           reads                 Raft
 *     current                                                   all                   all
 *     behind    no leader, or it does not keep up               stale ones            all
 *     stalled   the log's disk fails or hangs; a full heap      forwarded             hands the lead over, if a voter can take it
 *     damaged   a damaged log; an exception; a verdict          forwarded             never leads; see `CoreStart.lost` for votes
 *
 * Without a leader, a server in any condition answers stale reads if it `hasState`. Source:
 * Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018).
 */
export interface Condition {
  readonly kind: "current" | "behind" | "stalled" | "damaged";
  /**
   * Why the server is in this condition, as a text for operators that contains no file paths. It is
   * "" if the server is current.
   */
  readonly reason: string;
  /**
   * Whether the state machine has a correct state that follows the leader's, and is not older than
   * before the start. Otherwise the state can be wrong, empty, or go back: nothing may be answered
   * from it.
   */
  readonly hasState: boolean;
}

export interface ConditionCauses {
  readonly damage: string | undefined;
  readonly stall: string | undefined;
  readonly hasState: boolean;
  readonly hasLeader: boolean;
  /** Whether the state lacks entries that were committed long ago. */
  readonly isOld: boolean;
}

export const CURRENT: Condition = { kind: "current", reason: "", hasState: true };

export function conditionOf(causes: ConditionCauses): Condition {
  const { damage, stall, hasState, hasLeader, isOld } = causes;
  if (damage !== undefined) return { kind: "damaged", reason: damage, hasState };
  if (stall !== undefined) return { kind: "stalled", reason: stall, hasState };
  if (!hasLeader) return { kind: "behind", reason: "it has no leader", hasState };
  if (hasState && !isOld) return CURRENT;
  return { kind: "behind", reason: "it has not applied the leader's log", hasState };
}
