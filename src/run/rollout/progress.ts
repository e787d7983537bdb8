/**
 * An instance's progress through its settings, which survives restarts in the state file, and the
 * pure functions that change it. Times are milliseconds since 1970.
 *
 *     target ──trial──► running, on probation ──ten minutes──► good
 *                │ fails      │ fails while a healthy peer has earlier settings
 *                ▼            ▼
 *             previous     that peer's: previous or good
 */
import { SEVERAL_CHANGES, type Result, type Settings } from "../../status/index.ts";

const FIRST_PAUSE_MS = 60_000;
const PAUSE_MAX_MS = 480_000;
/** The pause grows by up to this share at random, so that instances don't try together. */
const PAUSE_SPREAD = 0.5;
/** An instance rejects a revision at this many failures. One can be bad luck. */
const FAILURES_TO_REJECT = 2;

export interface Progress {
  /** The settings that the app runs, or is about to run. */
  readonly running?: Settings | undefined;
  /** The settings that were last healthy for a whole probation, or else the first healthy ones. */
  readonly good?: Settings | undefined;
  /** The settings that passed a trial before the running ones, until those are good. */
  readonly previous?: Settings | undefined;
  /** It is set from the start of a trial to the end of the probation. */
  readonly trial?: Trial | undefined;
  readonly target?: Target | undefined;
  readonly failingSince?: number | undefined;
}

interface Trial {
  /**
   * Whether a failure is evidence against the revision. That takes an app that was healthy before
   * its turn, or during the trial.
   */
  readonly counts: boolean;
  readonly hasPassed: boolean;
}

/** The latest keys that the instance has read. */
export type Keys = Readonly<{
  revision: string;
  /** Like `revision`, but without the keys that don't reach the app. Files of 3.0.0 lack it. */
  attempt?: string;
  /** The index of the last change to any key, and of the last earlier write to a setting. */
  listIndex?: number;
  priorIndex?: number;
  /** Hashes of the keys' names and creation indexes: of all, and without the last change's. */
  keySet?: string;
  priorKeySet?: string;
  /** It is undefined if the keys are no valid settings. */
  settings: Settings | undefined;
  /** Why the keys are invalid, or else which of them don't reach the app. */
  note: string;
}>;

/** The latest keys, with this instance's attempts at them. */
export interface Target extends Keys {
  readonly failureCount: number;
  /** The pause after the next failed trial. */
  readonly pauseMs: number;
  /** When the next trial may begin; 0 if there has been none. */
  readonly notBefore: number;
  /** Whether a peer has reported a failure, which the catalog loses while that peer restarts. */
  readonly hasPeerFailed?: boolean;
  /** The revision in that report, which a peer that is down can't bring up to date. */
  readonly peerRevision?: string | undefined;
  /** The index of the one change from applied settings to these, or else `SEVERAL_CHANGES`. */
  readonly change?: string | undefined;
  readonly result?: Omit<Result, "revision"> | undefined;
}

export const isSame = (a: Settings | undefined, b: Settings | undefined): boolean =>
  a?.version === b?.version;

/** Takes note of keys. Failures and pauses survive only writes that don't concern the app. */
export function withKeys(progress: Progress, keys: Keys): Progress {
  const { target: old, trial, running, previous, good } = progress;
  const { revision, attempt, listIndex = 0, priorIndex = 0, settings, note } = keys;
  // A cluster that is rebuilt can give other values the same indexes, and so the same revision.
  const isUnchanged = old !== undefined && isSame(settings, old.settings);
  const isKnown =
    isUnchanged &&
    (revision === old.revision || (attempt !== undefined && attempt === old.attempt));
  const attempts = isKnown ? old : { failureCount: 0, pauseMs: FIRST_PAUSE_MS, notBefore: 0 };

  // An undo of the last of several changes would lead to settings that were never healthy.
  // A listing doesn't show when a key was deleted, so any deletion may be a change of its own.
  const seenIndex = old?.listIndex ?? 0;
  const isNext = priorIndex <= seenIndex && seenIndex < listIndex;
  const isSingle = old?.result?.outcome === "applied" && isNext && keys.priorKeySet === old.keySet;
  const change = isSingle ? String(listIndex) : SEVERAL_CHANGES;
  let target: Target = { ...attempts, ...keys, change: isUnchanged ? old.change : change };
  if (settings === undefined) target = { ...target, result: { outcome: "rejected", reason: note } };

  // Values that are written again get a new revision, by which all instances must name them.
  const renamed = (one: Settings | undefined) => (isSame(one, settings) ? settings : one);
  return {
    ...progress,
    target,
    trial: trial && !isKnown && isSame(settings, running) ? { ...trial, counts: true } : trial,
    running: renamed(running),
    previous: renamed(previous),
    good: renamed(good),
  };
}

export function beginTrial(progress: Progress, settings: Settings, isTurn: boolean): Progress {
  const trial = { counts: isTurn, hasPassed: false };
  return { ...progress, trial, running: settings, previous: progress.good && progress.running };
}

/**
 * Starts the probation after a trial, or again after an orderly stop. An instance's first settings
 * skip it, because there is nothing to return to.
 */
export function passTrial(progress: Progress): Progress {
  const { good, running } = progress;
  if (good === undefined || isSame(good, running)) return endProbation(progress);
  return { ...progress, trial: { counts: true, hasPassed: true } };
}

export const endProbation = (progress: Progress): Progress => ({
  ...progress,
  good: progress.running,
  previous: undefined,
  trial: undefined,
});

/**
 * Ends a trial or a probation that has failed.
 *
 * @param failure `random` is a number from 0 to 1
 * @param earlier the settings to return to
 */
export function goBack(
  progress: Progress,
  failure: Readonly<{ reason: string; now: number; random: number }>,
  earlier = progress.previous ?? progress.good,
): Progress {
  const { good, running, trial } = progress;
  let { target } = progress;
  if (target !== undefined && isSame(target.settings, running)) {
    const notBefore = failure.now + target.pauseMs * (1 + PAUSE_SPREAD * failure.random);
    target = { ...target, notBefore, pauseMs: Math.min(2 * target.pauseMs, PAUSE_MAX_MS) };

    if (trial?.counts) {
      const failureCount = target.failureCount + 1;
      const outcome = failureCount >= FAILURES_TO_REJECT ? "rejected" : "failed";
      target = { ...target, failureCount, result: { outcome, reason: failure.reason } };
    }
  }
  const nextTrial = isSame(earlier, good) ? undefined : { counts: false, hasPassed: true };
  return { ...progress, target, running: earlier, previous: undefined, trial: nextTrial };
}

/** Corrects saved times that a clock which has jumped back would leave far in the future. */
export function withPlausibleTimes(progress: Progress, now: number): Progress {
  const { target, failingSince } = progress;
  const latest = now + PAUSE_MAX_MS * (1 + PAUSE_SPREAD);
  return {
    ...progress,
    failingSince: failingSince === undefined ? undefined : Math.min(failingSince, now),
    target: target && { ...target, notBefore: Math.min(target.notBefore, latest) },
  };
}
