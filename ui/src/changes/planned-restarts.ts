/** Finds the planned starts, restarts and stops of apps under `rollcall run` in the history. */
import type { StateChange } from "@rollcall/client";
import {
  instanceKey,
  isPlannedCheck,
  PLANNED_MAX_MS,
  RECOVERED_OUTPUT,
  runCheckId,
} from "../../../src/status/index.ts";
import { parseTimeMs } from "../browser.ts";

/** The time for which one instance was out of discovery on purpose. */
export interface PlannedRestart {
  /** The instance, as `instanceKey` names it. */
  readonly instance: string;
  readonly fromMs: number;
  /** It is infinite while the restart lasts. */
  toMs: number;
  /** Whether the instance stayed registered, as opposed to one that was added or removed. */
  isInPlace: boolean;
  /** The changes of the instance's checks during the restart. */
  readonly changes: StateChange[];
}

/**
 * Returns the restarts that have ended in time, or still can. A restart of an instance that was
 * already failing belongs to that failure, and isn't planned.
 *
 * @param changes those of checks and instances, latest first
 */
export function plannedRestartsOf(
  changes: readonly StateChange[],
  nowMs: number,
): readonly PlannedRestart[] {
  const byInstance = new Map<string, StateChange[]>();
  for (const change of changes.toReversed()) {
    const { Node = "", ServiceID, Time, Count } = change;
    if (!ServiceID || Time === null || Count) continue;
    const own = byInstance.get(instanceKey(Node, ServiceID)) ?? [];
    byInstance.set(instanceKey(Node, ServiceID), own);
    own.push(change);
  }

  return [...byInstance]
    .flatMap(([instance, own]) => restartsOfInstance(instance, own))
    .filter(({ fromMs, toMs }) => Math.min(toMs, nowMs) - fromMs < PLANNED_MAX_MS)
    .filter((restart) => restart.changes.some(isOfWrapper));
}

const isOfWrapper = ({ CheckID = "", ServiceID = "" }: StateChange): boolean =>
  CheckID.startsWith(runCheckId(ServiceID));

/** @param changes those of one instance, oldest first */
function restartsOfInstance(instance: string, changes: readonly StateChange[]): PlannedRestart[] {
  const restarts: PlannedRestart[] = [];
  const failing = new Set<string>();
  let open: PlannedRestart | undefined;

  for (const change of changes) {
    const { Kind, Action, Node = "", ServiceID = "", CheckID = "", Status = "", Time } = change;
    const atMs = parseTimeMs(Time ?? "");
    const isCreated = Kind === "service" && Action === "created";
    const isPlanned = isPlannedCheck({ ...change, Node, CheckID, Status });
    if (isCreated || (isPlanned && failing.size === 0)) {
      open = { instance, fromMs: atMs, toMs: Infinity, isInPlace: !isCreated, changes: [] };
      restarts.push(open);
    }

    if (Kind === "check") {
      // A stop ends with the instance's removal, which the history lists before that of its checks.
      const justEnded = Action === "deleted" && restarts.at(-1)?.toMs === atMs;
      (justEnded ? restarts.at(-1) : open)?.changes.push(change);
      if (Status === "critical" || Status === "warning") failing.add(CheckID);
      else failing.delete(CheckID);
    } else if (Action !== "changed") failing.clear();
    if (open !== undefined && Kind === "service" && Action === "deleted") open.isInPlace = false;
    // The history omits the first result of a new instance, whose process check is critical.
    if (isCreated) failing.add(runCheckId(ServiceID));

    // An app that fails instead of starting makes the whole restart a failure.
    const isFault = Status === "critical" ? !isPlanned : change.Output === RECOVERED_OUTPUT;
    const hasFailed = CheckID === runCheckId(ServiceID) && isFault;
    if (open !== undefined && hasFailed) restarts.pop();
    else if (open !== undefined && failing.size === 0) open.toMs = atMs;
    else continue;
    open = undefined;
  }
  return restarts;
}
