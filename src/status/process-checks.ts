/** What the process check of `rollcall run` reports, and how it explains an instance's health. */
import type { FailingCheck } from "@rollcall/client";

/** Returns the ID of the process check, which the wrapper updates. */
export const runCheckId = (instanceId: string): string => `${instanceId}:run`;

/** The outputs of a critical process check that report no fault. */
export const PLANNED_OUTPUTS = {
  starting: "The app is starting",
  restarting: "Restarting with other settings",
  stopping: "The app is stopping",
} as const;

/** The longest restart that is no problem. A killed wrapper never reports the end of one. */
export const PLANNED_MAX_MS = 180_000;

/** `RUN_META.crashes`. It is defined here, so the UI's first page needs no code for rollouts. */
export const CRASHES_META = "run-crashes";

const CRASH_COUNT = / \((?:once|\d+ times) in 5 minutes\)$/;

/**
 * Returns a text such as "The app exited with status 37 (4 times in 5 minutes)".
 *
 * @param ending how the app has ended, such as "exited with status 37"
 */
export const formatCrash = (ending: string, count: number): string =>
  `The app ${ending} (${count === 1 ? "once" : `${count} times`} in 5 minutes)`;

/**
 * Classifies the output of a critical process check. An app that starts again after a crash stays
 * `crashed` until it is healthy. `lost` is a worker whose wrapper has stopped updating the check,
 * and `failing` is any other reason, such as a failing check command.
 */
export function classifyProcessOutput(
  output: string,
): keyof typeof PLANNED_OUTPUTS | "crashed" | "lost" | "failing" {
  const planned = Object.entries(PLANNED_OUTPUTS).find(([, text]) => text === output);
  if (planned !== undefined) return planned[0] as keyof typeof PLANNED_OUTPUTS;
  if (output.startsWith("TTL expired")) return "lost";
  return output.startsWith("The app ") && CRASH_COUNT.test(output) ? "crashed" : "failing";
}

type Check = Pick<FailingCheck, "Node" | "CheckID" | "Status" | "ServiceID" | "Output">;

export const isProcessCheck = ({ CheckID, ServiceID }: Check): boolean =>
  Boolean(ServiceID) && CheckID === runCheckId(ServiceID ?? "");

/** Whether a check reports that its app is starting, restarting or stopping. */
export const isPlannedCheck = (check: Check): boolean =>
  isProcessCheck(check) && classifyProcessOutput(check.Output ?? "") in PLANNED_OUTPUTS;

/**
 * Whether a text says only how an app has ended, so that it can't contain a secret. A colon would
 * introduce a quoted error.
 */
export const isPlainCrash = (text: string): boolean =>
  classifyProcessOutput(text) === "crashed" && !text.includes(":");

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
