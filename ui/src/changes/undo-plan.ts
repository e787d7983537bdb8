/** Selects the records that the dialog of an undo reverts, and describes them. */
import type { Client, UndoPlan } from "@rollcall/client";
import { countOf } from "../components/count-of.ts";

/** The preview names what these options skip or assume, and the user confirms it. */
const OPTIONS = { skipChanged: true, ignoreGaps: true };

/**
 * Returns the undo of a request. If that request is only the last of the transactions that have
 * emptied `folder`, as in a large prune, the plan restores the keys that all of them have deleted.
 */
export async function planUndo(
  planner: Pick<Client["planner"], "planUndo" | "planTreeRestore">,
  index: number,
  folder: string | undefined,
): Promise<UndoPlan> {
  const single = await planner.planUndo(index, OPTIONS);
  const restoresFolder =
    folder !== undefined &&
    single.steps.some(({ name, current }) => name.startsWith(folder) && current === undefined);
  if (!restoresFolder) return single;
  const series = await planner.planTreeRestore(folder, OPTIONS);
  return series.index === index && series.requests.length > 1 ? series : single;
}

/** Returns `app/port`, `7 records`, or `6 of 7 records` if the plan skips some. */
export function objectOf({ steps, skipped }: UndoPlan): string {
  const total = countOf(steps.length + skipped.length, "record");
  if (skipped.length > 0) return `${steps.length.toLocaleString("en")} of ${total}`;
  return steps.length === 1 ? (steps[0]?.name ?? "") : total;
}

/** Returns a sentence that names the records that the plan skips, or "". */
export function describeSkipped({ skipped }: UndoPlan, namesMax = 3): string {
  if (skipped.length === 0) return "";
  const moreCount = skipped.length - namesMax;
  const more = moreCount > 0 ? [`${moreCount.toLocaleString("en")} more`] : [];
  const names = new Intl.ListFormat("en").format([...skipped.slice(0, namesMax), ...more]);
  return skipped.length === 1
    ? `${names} is locked or was changed later, so it stays as it is.`
    : `${names} are locked or were changed later, so they stay as they are.`;
}
