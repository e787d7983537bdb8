/** Counts an app's crashes across the restarts of its wrapper. Times are since 1970. */
import { formatCrash } from "../status/index.ts";

/** The period in which crashes are counted, which `formatCrash` names. */
const WINDOW_MS = 300_000;

export interface Crash {
  readonly atMs: number;
  /** How long the app had been running. */
  readonly ranMs: number;
  /** How the app has ended, such as "exited with status 37". */
  readonly ending: string;
}

/** Returns the crashes of the last five minutes. */
export const recentCrashes = (crashes: readonly Crash[], nowMs: number): readonly Crash[] =>
  crashes.filter(({ atMs }) => Math.abs(nowMs - atMs) < WINDOW_MS);

/** Returns the output of the process check after these crashes, if there are any. */
export function describeCrashes(crashes: readonly Crash[]): string | undefined {
  const last = crashes.at(-1);
  return last && formatCrash(last.ending, crashes.length);
}

/**
 * Returns whether an app is still in a crash loop, although it may be healthy at the moment. The
 * loop is over once the app has run twice as long as before each of its recent crashes.
 */
export function isCrashLoop(crashes: readonly Crash[], ageMs: number, settleMs: number): boolean {
  const longestMs = Math.max(...crashes.map(({ ranMs }) => ranMs).slice(1));
  return crashes.length > 1 && ageMs < Math.max(settleMs, Math.min(2 * longestMs, WINDOW_MS));
}
