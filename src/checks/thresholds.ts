/**
 * Counts consecutive results against `success_before_passing`, `failures_before_warning` and
 * `failures_before_critical`. Passing and warning both count as success. Enough failures for a
 * warning, but not for critical, make the check a warning.
 *
 * Both counts start at their threshold, so that the first result always counts.
 */
import type { CheckDefinition, CheckStatus } from "../model/index.ts";

export interface Thresholds {
  readonly successBeforePassing: number;
  /**
   * The number of consecutive failures that make the check a warning. It is at most
   * `failuresBeforeCritical`. If the two are equal, the check becomes critical without a warning.
   */
  readonly failuresBeforeWarning: number;
  readonly failuresBeforeCritical: number;
}

/**
 * The numbers of consecutive successes and failures of a check. After the first result, one of the
 * counts is 0.
 */
export interface Streak {
  readonly successes: number;
  readonly failures: number;
}

export interface CountedResult {
  readonly streak: Streak;
  /** What to do with a result. With "ignore", the check keeps its previous status and output. */
  readonly decision: "accept" | "warn" | "ignore";
}

export function thresholdsOf(definition: CheckDefinition): Thresholds {
  const failuresBeforeCritical = Math.max(0, definition.FailuresBeforeCritical);
  const { FailuresBeforeWarning } = definition;
  return {
    successBeforePassing: Math.max(0, definition.SuccessBeforePassing),
    failuresBeforeWarning:
      FailuresBeforeWarning > 0 ? FailuresBeforeWarning : failuresBeforeCritical,
    failuresBeforeCritical,
  };
}

export function initialStreak(thresholds: Thresholds): Streak {
  return {
    successes: thresholds.successBeforePassing,
    failures: thresholds.failuresBeforeCritical,
  };
}

export function countResult(
  streak: Streak,
  status: CheckStatus,
  { successBeforePassing, failuresBeforeWarning, failuresBeforeCritical }: Thresholds,
): CountedResult {
  if (status !== "critical") {
    const successes = streak.successes + 1;
    const decision = successes >= successBeforePassing ? "accept" : "ignore";
    return { streak: { successes, failures: 0 }, decision };
  }
  const failures = streak.failures + 1;
  const isWarning = failures >= failuresBeforeWarning;
  const decision = failures >= failuresBeforeCritical ? "accept" : isWarning ? "warn" : "ignore";
  return { streak: { successes: 0, failures }, decision };
}
