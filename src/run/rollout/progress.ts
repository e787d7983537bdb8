/**
 * An instance's progress through its settings, which survives restarts in the state file, and the
 * pure functions that change it. Times are milliseconds since 1970.
 *
 *     target ──trial──► running, on probation ──ten minutes──► good
 *                          │ fails
 *                          ▼
 *                       previous, if that was still on probation ──fails──► good
 */
import type { Result, Settings } from "../../status/index.ts";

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
  /** What the app ran before its last turn, until the running settings are good. */
  readonly previous?: Settings | undefined;
  /** It is set from the start of a trial to the end of the probation. */
  readonly trial?: Trial | undefined;
  readonly target?: Target | undefined;
  readonly failingSince?: number | undefined;
  /**
   * Whether the app has exited with 0 within a probation's time with its good settings, and hasn't
   * run for longer since. Some workers do so after a number of jobs.
   */
  readonly isShortLived?: boolean | undefined;
}

interface Trial {
  /** The revision to which the result belongs; undefined if the keys have other settings now. */
  readonly revision: string | undefined;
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
  readonly result?: Omit<Result, "revision"> | undefined;
}

export const isSame = (a: Settings | undefined, b: Settings | undefined): boolean =>
  a?.version === b?.version;

/** A cluster that is rebuilt can give other values the same indexes, and so the same revision. */
export const areSameKeys = (a: Keys, b: Keys | undefined): boolean =>
  a.revision === b?.revision && isSame(a.settings, b.settings);

/** Takes note of keys. Attempts belong to one revision, so new keys start without any. */
export function withKeys(progress: Progress, keys: Keys): Progress {
  const { target: old, trial, running } = progress;
  const { revision, settings, note } = keys;
  const isKnown = old !== undefined && areSameKeys(keys, old);
  const attempts = isKnown ? old : { failureCount: 0, pauseMs: FIRST_PAUSE_MS, notBefore: 0 };
  let target: Target = { ...attempts, ...keys };
  if (settings === undefined) target = { ...target, result: { outcome: "rejected", reason: note } };

  const isOnTrial = trial !== undefined && settings !== undefined && isSame(settings, running);
  return { ...progress, target, trial: isOnTrial ? { ...trial, revision, counts: true } : trial };
}

export function beginTrial(progress: Progress, settings: Settings, isTurn: boolean): Progress {
  const { target, running, previous } = progress;
  const revision = isSame(settings, target?.settings) ? target?.revision : undefined;
  const trial = { revision, counts: isTurn, hasPassed: false };
  return { ...progress, trial, running: settings, previous: isTurn ? running : previous };
}

/**
 * Makes the saved settings those to return to, if an orderly stop has interrupted their probation.
 * The good ones can have a password that has been revoked since.
 */
export function keepRunning(progress: Progress): Progress {
  const { good, running } = progress;
  if (good === undefined || isSame(good, running)) return progress;
  return { ...progress, previous: running };
}

/** Starts the probation. An instance's first settings skip it: there is nothing to return to. */
export function passTrial(progress: Progress): Progress {
  const { good, running, trial } = progress;
  if (good === undefined || isSame(good, running)) return endProbation(progress);
  return { ...progress, trial: { revision: trial?.revision, counts: true, hasPassed: true } };
}

const endProbation = (progress: Progress): Progress => ({
  ...progress,
  good: progress.running,
  previous: undefined,
  trial: undefined,
});

/** Takes note of an app that is healthy after a probation's time, with any settings. */
export function outlastProbation(progress: Progress): Progress {
  if (progress.trial === undefined && progress.isShortLived !== true) return progress;
  return { ...endProbation(progress), isShortLived: undefined };
}

/**
 * Takes note of a healthy app that has exited with 0 within a probation's time. If it did the same
 * with its good settings, it would never complete a probation, so the exit completes it. Otherwise
 * the probation is left to fail, because the settings could end every instance.
 */
export function finishEarly(progress: Progress): Progress {
  const { trial, isShortLived = false } = progress;
  if (trial !== undefined) return isShortLived ? endProbation(progress) : progress;
  return isShortLived ? progress : { ...progress, isShortLived: true };
}

/** Continues the probation that an orderly stop has interrupted. */
export function resumeProbation(progress: Progress): Progress {
  const { trial, good, running, target } = progress;
  if (trial !== undefined || isSame(good, running)) return progress;
  const revision = isSame(running, target?.settings) ? target?.revision : undefined;
  return { ...progress, trial: { revision, counts: true, hasPassed: true } };
}

/**
 * Ends a trial or a probation that has failed, and selects the settings to return to.
 *
 * @param failure `random` is a number from 0 to 1
 */
export function goBack(
  progress: Progress,
  failure: Readonly<{ reason: string; now: number; random: number }>,
): Progress {
  const { good, previous, running, trial } = progress;
  const earlier = previous !== undefined && !isSame(previous, running) ? previous : good;
  const probation = { revision: undefined, counts: false, hasPassed: true };

  let { target } = progress;
  if (target !== undefined && target.revision === trial?.revision) {
    const notBefore = failure.now + target.pauseMs * (1 + PAUSE_SPREAD * failure.random);
    target = { ...target, notBefore, pauseMs: Math.min(2 * target.pauseMs, PAUSE_MAX_MS) };

    if (trial.counts) {
      const failureCount = target.failureCount + 1;
      const outcome = failureCount >= FAILURES_TO_REJECT ? "rejected" : "failed";
      target = { ...target, failureCount, result: { outcome, reason: failure.reason } };
    }
  }
  const nextTrial = isSame(earlier, good) ? undefined : probation;
  return { ...progress, target, running: earlier, trial: nextTrial };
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
