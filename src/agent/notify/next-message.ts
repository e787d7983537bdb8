/**
 * Compares the open problems with those that a receiver has accepted, and returns the next message.
 * There is no queue: after a failed delivery, the next comparison uses the newest state, and the
 * problems that have opened since.
 */
import { TOOL_LIMITS } from "../../limits/index.ts";
import type { ClusterVerdict, Level } from "../../status/index.ts";
import {
  END_AFTER_MS,
  isBlindSpot,
  isUncertain,
  textOf,
  wantsWarnings,
  type Observation,
  type Selection,
  type ShownProblem,
  type Streak,
  type Streaks,
} from "./open-problems.ts";

/** The time after which the urgent problems are sent again. */
const REPEAT_MS = 4 * 3_600_000;

/** How long a new sender waits for the outages of a crash loop to add up. */
const CRASH_LOOP_WAIT_MS = 10 * 60_000;

/** Bounds the memory of a receiver that fails for months, while services come and go. */
const UNSENT_MAX = TOOL_LIMITS.notify_unsent.value;

/** A topic that the sender cannot read is urgent too, because it can hide a critical problem. */
const isUrgent = ({ id, level }: ShownProblem): boolean =>
  level === "critical" || isBlindSpot(id, level);

/** The end of the text for a topic that is no longer unknown. */
export const VISIBLE_AGAIN = "visible again";

export interface OpenProblem extends ShownProblem {
  readonly sinceMs: number;
  /** The time of the last message about the problem. */
  readonly sentAtMs: number;
  /** When the problem was last open, if no message about it has been delivered. */
  readonly unsentAtMs?: number;
}

/** The open problems that a receiver has been told, or that it has missed, by their IDs. */
export type Accepted = ReadonlyMap<string, OpenProblem>;

/**
 * One problem in a message. `open` repeats a known problem, `lowered` is no longer critical, and
 * the subject of a problem that is `gone` no longer exists.
 */
export interface Line extends ShownProblem {
  readonly state: "new" | "open" | "gone" | "lowered" | "resolved";
  /** The time since this sender first saw the problem. */
  readonly ageMs: number;
}

export interface Message {
  /** A `summary` lists all problems that are open for this sender, also the unchanged ones. */
  readonly kind: "summary" | "change" | "reminder" | "test";
  /** The problems, worst first. */
  readonly lines: readonly Line[];
  readonly openCount: number;
}

export interface Comparison {
  readonly observation: Observation;
  readonly selection: Selection;
  readonly streaks: Streaks;
  readonly accepted: Accepted;
  /** The time of this sender's first observation. */
  readonly startedAtMs: number;
  /** The result of the last delivery by this sender. */
  readonly lastDelivery: "none" | "accepted" | "failed";
}

/**
 * Returns the message that is due, and the problems that the receiver holds once it has accepted
 * that message. Returns undefined if there is nothing to say.
 */
export function nextMessage(
  comparison: Comparison,
): Readonly<{ message: Message; accepted: Accepted }> | undefined {
  const { observation, accepted, lastDelivery } = comparison;
  const { atMs } = observation;
  const open = openProblemsOf(comparison);
  if (lastDelivery === "none" && open.size === 0 && !isSureOfHealth(comparison)) return undefined;

  // A receiver may hold problems of an earlier sender, or of a delivery that only seemed to fail.
  const isSummary = lastDelivery !== "accepted";
  const isReminder = [...open.values()].some(
    (problem) => isUrgent(problem) && atMs - problem.sentAtMs >= REPEAT_MS,
  );
  const lines: Line[] = [];
  const next = new Map(open);
  for (const problem of open.values()) {
    const isRepeated = isSummary || (isReminder && isUrgent(problem));
    const state = changeOf(problem, accepted.get(problem.id)) ?? (isRepeated ? "open" : undefined);
    if (state === undefined) continue;
    lines.push(lineOf(problem, state, atMs));
    const { unsentAtMs: _unsentAtMs, ...sent } = problem;
    next.set(problem.id, { ...sent, sentAtMs: atMs });
  }
  for (const problem of accepted.values()) {
    if (!open.has(problem.id)) lines.push(endingOf(problem, comparison));
  }
  if (lines.length === 0 && !isSummary) return undefined;

  const hasChanges = lines.some(({ state }) => state !== "open");
  const kind = isSummary ? "summary" : hasChanges ? "change" : "reminder";
  const sorted = lines.toSorted((a, b) => rankOf(a) - rankOf(b));
  return { message: { kind, lines: sorted, openCount: open.size }, accepted: next };
}

/**
 * Adds the problems that are new to a receiver whose deliveries fail. It then learns of them later,
 * even if they have ended by then.
 */
export function withUnsent(comparison: Comparison): Accepted {
  const { accepted, observation } = comparison;
  const next = new Map(accepted);
  for (const [id, problem] of openProblemsOf(comparison)) {
    const hasRoom = next.has(id) || next.size < UNSENT_MAX;
    if (hasRoom && changeOf(problem, accepted.get(id)) === "new") {
      next.set(id, { ...problem, unsentAtMs: observation.atMs });
    }
  }
  return next;
}

/**
 * Whether a new sender may say that there are no open problems. A problem that the earlier sender
 * has reported is new to this one, and must not seem to end because it has not yet lasted for
 * `after`. The wait is limited, because a large cluster always has some short problem.
 */
function isSureOfHealth({ observation, selection, streaks, startedAtMs }: Comparison): boolean {
  const overdueMs = observation.atMs - startedAtMs - selection.afterMs;
  return (
    overdueMs >= 0 && [...streaks.all.values()].every((streak) => overdueMs >= extraWaitMs(streak))
  );
}

/** Returns how long a problem can delay a new sender's first summary beyond `after`. */
function extraWaitMs({ problem, isOpen, earlierMs, absentSinceMs }: Streak): number {
  // A service that is healthy right now may be between two crashes. Other short problems are
  // normal during the election that comes with a new sender.
  if (problem.service !== "") return earlierMs > 0 ? CRASH_LOOP_WAIT_MS : END_AFTER_MS;
  return isOpen || absentSinceMs === undefined ? END_AFTER_MS : 0;
}

function openProblemsOf({ observation, selection, streaks, accepted }: Comparison): Accepted {
  const { verdict, atMs } = observation;
  const open = new Map<string, OpenProblem>();
  for (const [id, streak] of streaks.all) {
    const critical = streaks.critical.get(id);
    const { sinceMs = streak.sinceMs, sentAtMs = atMs } = accepted.get(id) ?? {};
    const lower = streak.problem.level === "unknown" ? "unknown" : "warning";
    if (critical?.isOpen) {
      open.set(id, { ...critical.problem, sinceMs, sentAtMs });
    } else if (
      streak.isOpen &&
      (lower === "unknown" || wantsWarnings(selection, streak.problem.topic))
    ) {
      open.set(id, { ...streak.problem, level: lower, sinceMs, sentAtMs });
    }
  }

  for (const [id, known] of accepted) {
    const level = open.get(id)?.level;
    if (level === known.level || level === "critical") continue;
    // A problem that has passed through a warning to health is resolved without that step.
    const isEnding = level !== undefined && verdict.outcomeOf(id).kind !== "open";
    // An unknown problem that has become critical must not end while it waits for `after`.
    const isRising = streaks.critical.has(id);
    if (isEnding || isRising || isUncertain(verdict, known)) open.set(id, known);
  }
  return open;
}

function changeOf(now: OpenProblem, known: OpenProblem | undefined): Line["state"] | undefined {
  if (now.level === known?.level) return known.unsentAtMs === undefined ? undefined : "new";
  return known?.level === "critical" ? "lowered" : "new";
}

/** Returns the line for a problem that the receiver holds, and that is no longer open for it. */
function endingOf(known: OpenProblem, { observation, selection }: Comparison): Line {
  const { verdict, atMs } = observation;
  const { state, ...now } = describeOutcome(verdict, known, selection);
  if (known.unsentAtMs === undefined) return lineOf({ ...known, ...now }, state, atMs);

  const text = `${now.text.replace(/\.$/, "")}. Not delivered earlier: ${known.text}`;
  return lineOf({ ...known, ...now, text }, state, known.unsentAtMs);
}

function describeOutcome(
  verdict: ClusterVerdict,
  { id, topic, level, text }: OpenProblem,
  selection: Selection,
): Pick<Line, "state" | "level" | "text"> {
  const outcome = verdict.outcomeOf(id);
  switch (outcome.kind) {
    case "open":
      return {
        state: "lowered",
        level: outcome.problem.Status,
        text: textOf(outcome.problem, selection),
      };
    case "gone":
    case "resolved":
      if (isBlindSpot(id, level) || (level === "unknown" && outcome.kind === "resolved")) {
        const name = topic.charAt(0).toUpperCase() + topic.slice(1);
        return { state: "resolved", level: "ok", text: `${name}: ${VISIBLE_AGAIN}` };
      }
      return {
        state: outcome.kind,
        level: "ok",
        text: outcome.text || `No longer applies: ${text}`,
      };
    case "unknown":
      throw new Error(`the problem ${id} has ended, although its outcome is unknown`);
  }
}

function lineOf(problem: OpenProblem, state: Line["state"], atMs: number): Line {
  const { sinceMs, sentAtMs: _sentAtMs, unsentAtMs: _unsentAtMs, ...shown } = problem;
  return { ...shown, state, ageMs: atMs - sinceMs };
}

const LEVEL_RANKS: Readonly<Record<Level, number>> = { critical: 0, unknown: 2, warning: 4, ok: 6 };

/** Returns the place of a line in its message. Within a level, bad news comes first. */
const rankOf = ({ level, state }: Line): number =>
  LEVEL_RANKS[level] + (state === "new" || state === "gone" ? 0 : 1);
