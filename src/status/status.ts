/** The status of checks, instances and services, worst first. */
import type { FailingCheck, HealthCheck } from "@rollcall/client";
import { isProcessCheck, withoutStateWord } from "./process-checks.ts";

/** No check is `restarting`. `currentOverview` puts it in place of a planned `critical`. */
export const STATUSES = [
  "critical",
  "warning",
  "maintenance",
  "restarting",
  "passing",
  "none",
] as const;
export type Status = (typeof STATUSES)[number];

export const STATUS_WORDS: Readonly<Record<Status, string>> = {
  critical: "critical",
  warning: "warning",
  maintenance: "in maintenance",
  restarting: "restarting",
  passing: "passing",
  none: "no checks",
};

export const compareStatus = (a: Status, b: Status): number =>
  STATUSES.indexOf(a) - STATUSES.indexOf(b);

/** The checks with which agents implement maintenance mode. */
const NODE_MAINTENANCE = "_node_maintenance";
const SERVICE_MAINTENANCE = "_service_maintenance:";
/** The check that servers maintain for each node with an agent. */
const MEMBERSHIP_CHECK = "serfHealth";

type Check = Pick<HealthCheck, "CheckID" | "Status">;

export const isMaintenanceCheck = ({ CheckID }: Pick<Check, "CheckID">): boolean =>
  CheckID === NODE_MAINTENANCE || CheckID.startsWith(SERVICE_MAINTENANCE);
export const isUnreachable = ({ CheckID, Status }: Check): boolean =>
  CheckID === MEMBERSHIP_CHECK && Status === "critical";

export function statusOfCheck(check: Check): Status {
  if (isMaintenanceCheck(check)) return "maintenance";
  return check.Status === "critical" || check.Status === "warning" ? check.Status : "passing";
}

/**
 * Returns the combined status of checks. Maintenance mode hides other problems, because somebody
 * knows about them.
 */
export function statusOfChecks(checks: readonly Check[]): Status {
  if (checks.length === 0) return "none";
  const statuses = checks.map(statusOfCheck);
  return statuses.includes("maintenance") ? "maintenance" : worstOf(statuses);
}

export const worstOf = (statuses: readonly Status[]): Status =>
  statuses.reduce((worst, each) => (compareStatus(each, worst) < 0 ? each : worst), "none");

/**
 * Patterns for the outputs of HTTP and TCP checks, which begin with their target, and replacements
 * that begin with the result.
 */
const OUTPUTS: readonly (readonly [RegExp, string])[] = [
  [/^HTTP (\S+ \S+): (\d{3}.*?) {1,2}Output:\s*$/, "$2 ($1)"],
  [/^HTTP (\S+ \S+): (\d{3}.*?) {1,2}Output: (.*)$/s, "$2: $3 ($1)"],
  [/^(?:\w+ "\S+": )?dial \w+ (\S+): (?:connect: )?(.*)$/, "$2 ($1)"],
  [/^\w+ "(\S+)": (.*)$/, "$2 ($1)"],
];
/**
 * The number of characters of a check's output that are examined. A list shows less. The limit also
 * bounds the time of the patterns.
 */
const OUTPUT_MAX_CHARS = 500;

/**
 * Returns the output of a check as one line. A narrow list cuts off its end, so the result is
 * first.
 */
export function outputLine(output: string): string {
  const text = withoutStateWord(output.slice(0, OUTPUT_MAX_CHARS)).trim();
  const rule = OUTPUTS.find(([pattern]) => pattern.test(text));
  return rule ? text.replace(...rule).replaceAll(/\s+/g, " ") : (text.split("\n")[0] ?? "");
}

/** Returns the reason in a list. The default name of a check only repeats that of its service. */
export function reasonOf(check: FailingCheck): string {
  if (isUnreachable(check)) return `Node ${check.Node} is unreachable`;
  const line = outputLine(check.Output ?? "");
  if (isMaintenanceCheck(check)) return line;
  if (line === "") return check.Name;
  if (isProcessCheck(check)) return line;
  return check.Name === `Service '${check.ServiceName}' check` ? line : `${check.Name}: ${line}`;
}
