/** Selects the requests that the dialog of an undo reverts. */
import type { Client, UndoPlan } from "@rollcall/client";

/**
 * Returns the undo of a request. If that request is only the last of the transactions that have
 * emptied `folder`, as in a large prune, the plan restores the keys that all of them have deleted.
 */
export async function planUndo(
  planner: Pick<Client["planner"], "planUndo" | "planTreeRestore">,
  index: number,
  folder: string | undefined,
): Promise<UndoPlan> {
  const single = await planner.planUndo(index);
  const restoresFolder =
    folder !== undefined &&
    single.steps.some(({ name, current }) => name.startsWith(folder) && current === undefined);
  if (!restoresFolder) return single;
  const series = await planner.planTreeRestore(folder);
  return series.index === index && series.requests.length > 1 ? series : single;
}
