/**
 * Decides which problems are open for one receiver. A problem opens when it has lasted for the
 * receiver's `after`, or keeps returning. It ends when it has been absent for a minute, so a check
 * that flaps causes no further messages. All functions are pure.
 */
import type { ReceiverConfig } from "../../config/index.ts";
import type { ClusterVerdict, Level, Problem, Topic } from "../../status/index.ts";

/** The time for which a problem must be absent before it ends. */
export const END_AFTER_MS = 60_000;

/** A problem that keeps returning opens when its time adds up to this multiple of `after`. */
const RECURRENCE_FACTOR = 3;

export type Selection = Pick<
  ReceiverConfig,
  "name" | "level" | "ignoredTopics" | "servicePrefixes" | "afterMs" | "includesOutput"
>;

/** A verdict, and the time on the monotonic clock at which the reading of its facts was due. */
export interface Observation {
  readonly verdict: ClusterVerdict;
  readonly atMs: number;
}

/** A problem in the form in which a receiver may see it. */
export interface ShownProblem {
  readonly id: string;
  /** The topic in lower case. */
  readonly topic: string;
  /** The service that has the problem; "" for a problem of something else. */
  readonly service: string;
  readonly level: Level;
  readonly text: string;
  readonly runbook: string;
}

/** The time during which a problem has been seen, with breaks of less than a minute. */
export interface Streak {
  readonly problem: ShownProblem;
  readonly sinceMs: number;
  /** When the problem was first seen after its last break. */
  readonly returnedAtMs: number;
  /** How long the problem had lasted before that, in total. */
  readonly earlierMs: number;
  readonly lastSeenMs: number;
  /** When the facts first showed that the problem is absent; undefined if it was seen since. */
  readonly absentSinceMs: number | undefined;
  readonly isOpen: boolean;
}

/**
 * The streaks by the IDs of their problems. The critical level has streaks of its own, because a
 * warning that becomes critical must last as long as any other critical problem.
 */
export interface Streaks {
  readonly critical: ReadonlyMap<string, Streak>;
  /** The problems of all levels that the receiver wants, including the critical ones. */
  readonly all: ReadonlyMap<string, Streak>;
}

export const NO_STREAKS: Streaks = { critical: new Map(), all: new Map() };

/** The level at which a receiver knows each open problem, by the problem's ID. */
type KnownLevels = ReadonlyMap<string, { readonly level: Level }>;

/** Returns the streaks after an observation. */
export function advanceStreaks(
  streaks: Streaks,
  { verdict, atMs }: Observation,
  selection: Selection,
  known: KnownLevels,
): Streaks {
  const seen = selectProblems(verdict, selection);
  const isPlanned = (id: string): boolean => {
    const outcome = verdict.outcomeOf(id);
    return outcome.kind === "open" && outcome.problem.IsPlanned === true;
  };
  const timing = { atMs, afterMs: selection.afterMs, isPlanned };
  return {
    critical: advance(streaks.critical, {
      ...timing,
      seen: seen.filter(({ level }) => level === "critical"),
      isKnown: (id) => known.get(id)?.level === "critical",
      isUncertain: (problem) => isUncertain(verdict, problem),
    }),
    all: advance(streaks.all, {
      ...timing,
      seen,
      isKnown: (id) => known.has(id),
      isUncertain: (problem) => isUncertain(verdict, problem),
    }),
  };
}

/**
 * Whether the facts fail to show that a problem has ended, or has become less severe. For example,
 * a failed server is only a warning while there is no leader to say that it is needed.
 */
export function isUncertain(verdict: ClusterVerdict, { id, topic }: ShownProblem): boolean {
  const { kind } = verdict.outcomeOf(id);
  return kind === "unknown" || (kind === "open" && verdict.outcomeOf(topic).kind === "unknown");
}

interface Step {
  readonly seen: readonly ShownProblem[];
  readonly atMs: number;
  readonly afterMs: number;
  /** Whether the receiver holds the problem as open. It then need not last again to stay open. */
  readonly isKnown: (id: string) => boolean;
  /** Whether the problem is a step of a rollout. These steps don't add up, however many follow. */
  readonly isPlanned: (id: string) => boolean;
  readonly isUncertain: (problem: ShownProblem) => boolean;
}

function advance(streaks: ReadonlyMap<string, Streak>, step: Step): ReadonlyMap<string, Streak> {
  const { seen, atMs } = step;
  const next = new Map(seen.map((one) => [one.id, extend(streaks.get(one.id), one, step)]));

  for (const [id, streak] of streaks) {
    if (next.has(id)) continue;
    if (step.isUncertain(streak.problem)) {
      // If every other reading fails, neither the problem nor the unknown topic would ever last
      // long enough. So a short gap in the facts does not end a streak that is not open yet.
      if (streak.isOpen || atMs - streak.lastSeenMs < END_AFTER_MS) next.set(id, streak);
    } else {
      const { absentSinceMs = atMs } = streak;
      if (atMs - absentSinceMs < END_AFTER_MS) next.set(id, { ...streak, absentSinceMs });
    }
  }
  return next;
}

/** Returns the streak of a problem that the current step has seen. */
function extend(last: Streak | undefined, problem: ShownProblem, step: Step): Streak {
  const { atMs, afterMs } = step;
  let { returnedAtMs = atMs, earlierMs = 0 } = last ?? {};
  if (last?.absentSinceMs !== undefined) {
    earlierMs = step.isPlanned(problem.id) ? 0 : earlierMs + last.absentSinceMs - returnedAtMs;
    returnedAtMs = atMs;
  }

  const unbrokenMs = atMs - returnedAtMs;
  const hasLasted = unbrokenMs >= afterMs || earlierMs + unbrokenMs >= RECURRENCE_FACTOR * afterMs;
  return {
    problem,
    sinceMs: last?.sinceMs ?? atMs,
    returnedAtMs,
    earlierMs,
    lastSeenMs: atMs,
    absentSinceMs: undefined,
    isOpen: last?.isOpen === true || hasLasted || step.isKnown(problem.id),
  };
}

/**
 * Whether a problem says that this server cannot read a topic. An unknown problem with a name in
 * its ID, such as that of a server which runs Consul, is about something that no other sender
 * sees.
 */
export const isBlindSpot = (id: string, level: Level): boolean =>
  level === "unknown" && !id.includes("/");

/**
 * Returns the reason why a verdict may lack problems that a receiver wants: this server has no
 * leader, or cannot read a topic. Returns "" if there is no such reason.
 */
export function findBlindReason(verdict: ClusterVerdict, selections: readonly Selection[]): string {
  if (verdict.outcomeOf("servers:no-leader").kind === "open") return "It has no leader";
  const wanted = verdict.topics.filter(({ Name }) =>
    selections.some(({ ignoredTopics }) => !ignoredTopics.includes(Name.toLowerCase())),
  );
  const problems = wanted.flatMap(({ Problems }) => Problems);
  return problems.find(({ ID, Status }) => isBlindSpot(ID, Status))?.Text ?? "";
}

/**
 * Whether a receiver gets the warnings of a topic, given in lower case. A halted rollout is only a
 * warning, because the service stays healthy. Every receiver gets it nevertheless: someone has made
 * a change that did not take effect, and nothing else would tell them.
 */
export const wantsWarnings = ({ level }: Selection, topic: string): boolean =>
  level === "warning" || topic === "rollouts";

/** Returns the problems that a receiver wants, in the order of `rollcall status`. */
function selectProblems({ topics }: ClusterVerdict, selection: Selection): ShownProblem[] {
  const { name, ignoredTopics, servicePrefixes } = selection;
  const isWanted = ({ ID, Status, Service }: Problem, { Name }: Topic): boolean =>
    (Status !== "warning" || wantsWarnings(selection, Name.toLowerCase())) &&
    // A receiver could only learn of its own failure after the failure has ended.
    ID !== `notifications/${name}` &&
    // The unknown topics already say that the sender is blind.
    ID !== "notifications:blind" &&
    (Service === undefined ||
      servicePrefixes.length === 0 ||
      servicePrefixes.some((prefix) => Service.startsWith(prefix)));

  return topics
    .filter(({ Name }) => !ignoredTopics.includes(Name.toLowerCase()))
    .flatMap((topic) =>
      topic.Problems.filter((problem) => isWanted(problem, topic)).map((problem) => ({
        id: problem.ID,
        topic: topic.Name.toLowerCase(),
        service: problem.Service ?? "",
        level: problem.Status,
        text: contextOf(problem, topic) + textOf(problem, selection),
        runbook: problem.Runbook,
      })),
    );
}

/** Returns the text of a problem, without the output of a check unless the receiver may see it. */
export const textOf = (problem: Problem, { includesOutput }: Selection): string =>
  includesOutput ? problem.Text : (problem.TextWithoutOutput ?? problem.Text);

/**
 * Returns the words that `rollcall status` prints above a problem, if the problem names no subject
 * of its own. Without them, the loss of the leader would only read "Writes fail".
 */
function contextOf({ ID, Status }: Problem, { Name, Summary }: Topic): string {
  if (Status === "unknown") return `${Name}: `;
  if (ID.includes("/")) return "";
  return Summary === "" ? `${Name}: ` : `${Name}: ${Summary.replace(/\.$/, "")}. `;
}
