/** Prints the plans of undo, restore, copy and move. */
import type { Plan, PlanStep } from "@rollcall/client";
import { formatTime, timeAt } from "../../encoding/go/index.ts";
import type { CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { formatDifference, linesOf } from "../output/difference.ts";
import { formatLines, inline } from "../output/lines.ts";

export const valuesFlag = flag(
  "bool",
  "values",
  "Print a diff of each value even when the output isn't a terminal.",
);

/** Values can be secrets, and a pipe often leads to the log of a CI job. */
export const showsValues = ({ flags, terminalSize }: CommandContext): boolean =>
  flags.bool("values") || terminalSize?.("stdout") !== undefined;

/** @param style has the verb of a step that does not delete its record */
export function formatStep(
  step: PlanStep,
  style: Readonly<{ verb: string; showsValues: boolean }>,
): string {
  const { kind, name, current, restored, currentFlags, restoredFlags, restoredExpiresAt } = step;
  const expiry = restoredExpiresAt ? ` (expires ${formatTime(timeAt(restoredExpiresAt))})` : "";
  const title = `${restored === undefined ? "Delete" : style.verb} ${kind} ${inline(name)}${expiry}\n`;
  if (!style.showsValues) return title;
  return title + formatDifference(linesOf(current, currentFlags), linesOf(restored, restoredFlags));
}

/** Returns the lines that a person should read before the plan is applied. */
export function formatNotes({ warnings, leftOut, steps }: Plan): string {
  // Without steps there is nothing to confirm, and the result lists the same records.
  const missing = steps.length > 0 ? leftOut.map(({ message }) => `Left out: ${message}.`) : [];
  return formatLines([...warnings, ...missing]);
}
