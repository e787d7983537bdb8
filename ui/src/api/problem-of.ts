/** Describes the result of the planner. */
import type { PlanResult } from "@rollcall/client";

/** Returns what a job has left out, and why; undefined if the whole job is done. */
export function problemOf({ leftOut, error }: PlanResult): string | undefined {
  const [first, ...others] = leftOut;
  if (first === undefined) return undefined;
  const more = others.length > 0 ? `, and ${others.length.toLocaleString("en")} more left out` : "";
  return `${first.message}${more}${error === undefined ? "" : `: ${error.message}`}`;
}
