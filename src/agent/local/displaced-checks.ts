/** A displaced check is one that its service keeps under a new ID, because another took its ID. */
import type { HealthCheck } from "../../model/index.ts";
import type { LocalState } from "./local-state.ts";

const ADVICE = "Give each service its own check ID.";

/** Returns the notes of a displaced check. They also tell it from others, after a restart too. */
export const displacedNotes = (checkId: string, takenBy: string): string =>
  `Service "${takenBy}" has taken this check's ID, "${checkId}". ${ADVICE}`;

export const isDisplaced = (check: HealthCheck | undefined): boolean =>
  check?.Notes.endsWith(ADVICE) === true && check.CheckID.endsWith(`@${check.ServiceID}`);

/**
 * Returns the ID under which a service keeps a displaced check. It is never that of another check,
 * which the caller may have no permission to replace.
 */
export function displacedCheckId(state: LocalState, checkId: string, serviceId: string): string {
  const id = `${checkId}@${serviceId}`;
  const known = state.checks.get(id)?.check;
  const isOwn = known?.ServiceID === serviceId && isDisplaced(known);
  return isOwn || !state.isCheckIdUsed(id) ? id : displacedCheckId(state, id, serviceId);
}
