/** What the process check of `rollcall run` reports, and how it explains an instance's health. */
import type { FailingCheck } from "@rollcall/client";

/** Returns the ID of the process check, which the wrapper updates. */
export const runCheckId = (instanceId: string): string => `${instanceId}:run`;

/**
 * The word with which the output of a critical process check begins, in brackets. The sentence
 * after it is for people. An app that starts again after a crash stays `crashed` until it is
 * healthy.
 */
const STATE_WORD = /^\[(starting|restarting|stopping|crashed)\] /;

/** The outputs of a critical process check that report no fault. */
export const PLANNED_OUTPUTS = {
  starting: "[starting] The app is starting",
  restarting: "[restarting] Restarting with other settings",
  stopping: "[stopping] The app is stopping",
} as const;

/** Returns the output of a process check from a failed trial until the app is healthy again. */
export const formatRollback = (reason: string): string =>
  `Restarting, because new settings have failed: ${reason}`;

/**
 * The output of a process check that passes after a fault. The history records only changes of the
 * status, so nothing else in it tells a restart that went wrong from a planned one.
 */
export const RECOVERED_OUTPUT = "The app has recovered from a failure";

type ProcessState = keyof typeof PLANNED_OUTPUTS | "crashed" | "lost" | "failing";

/** The longest restart that is no problem. A killed wrapper never reports the end of one. */
export const PLANNED_MAX_MS = 180_000;

/** `RUN_META.crashes`. It is defined here, so the UI's first page needs no code for rollouts. */
export const CRASHES_META = "run-crashes";

/**
 * Returns a text such as "[crashed] The app exited with status 37 (4 times in 5 minutes)".
 *
 * @param ending how the app has ended, such as "exited with status 37"
 */
export const formatCrash = (ending: string, count: number): string =>
  `[crashed] The app ${ending} (${count === 1 ? "once" : `${count} times`} in 5 minutes)`;

/**
 * Returns the state that a critical process check publishes. It is `lost` if the wrapper has
 * stopped updating the check, and `failing` without a word, as for a failing check command.
 */
export function processStateOf(output: string): ProcessState {
  if (output.startsWith("TTL expired")) return "lost";
  return (STATE_WORD.exec(output)?.[1] as ProcessState | undefined) ?? "failing";
}

/** Whether the output of a critical process check reports a fault. A new check can have none. */
export const reportsFault = (output: string): boolean =>
  output !== "" && !(processStateOf(output) in PLANNED_OUTPUTS);

export const withoutStateWord = (output: string): string => output.replace(STATE_WORD, "");

type Check = Pick<FailingCheck, "Node" | "CheckID" | "Status" | "ServiceID" | "Output">;

export const isProcessCheck = ({ CheckID, ServiceID }: Check): boolean =>
  Boolean(ServiceID) && CheckID === runCheckId(ServiceID ?? "");

/** Whether a check reports that its app is starting, restarting or stopping. */
export const isPlannedCheck = (check: Check): boolean =>
  isProcessCheck(check) && processStateOf(check.Output ?? "") in PLANNED_OUTPUTS;

/**
 * Whether a text says only how an app has ended, so that it can't contain a secret. A colon would
 * introduce a quoted error.
 */
export const isPlainCrash = (text: string): boolean =>
  processStateOf(text) === "crashed" && !text.includes(":");

/**
 * Returns checks in the order in which they explain a failure: the faults that wrappers report,
 * other checks, and planned restarts. A probe only fails as a result of a critical process check,
 * so the probes of such instances are left out.
 */
export function byExplanation<T extends Check>(checks: readonly T[]): T[] {
  const down = checks.filter((check) => check.Status === "critical" && isProcessCheck(check));
  const downKeys = new Set(down.map(({ Node, ServiceID }) => `${Node}/${ServiceID}`));
  const isResult = (check: T): boolean =>
    downKeys.has(`${check.Node}/${check.ServiceID}`) &&
    check.CheckID.startsWith(`${runCheckId(check.ServiceID ?? "")}:`);

  const rank = (check: T): number => (isPlannedCheck(check) ? 2 : isProcessCheck(check) ? 0 : 1);
  return checks.filter((check) => !isResult(check)).toSorted((a, b) => rank(a) - rank(b));
}
